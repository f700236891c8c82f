//! The picture and the description of a creator. They are stored in a video's info.json, so that they have its audience and copies.

use horahora_storage::tables::{Code, Failure};
use horahora_system::boxed;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use url::Url;

use super::{Child, Event, Order};
use crate::{Ingest, site};

const PICTURE_TYPES: [&str; 4] = ["jpeg", "png", "webp", "gif"];
const MAX_PICTURE_TEXT: usize = 160 << 10;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreatorProfile {
    id: String,
    pub description: String,
    /// A `data:` URL.
    picture: Option<String>,
}

impl CreatorProfile {
    /// The name of the field in info.json.
    pub const FIELD: &str = "creator_profile";

    /// Whether a link is the page of a creator on YouTube, Niconico or Bilibili.
    #[must_use]
    pub fn is_page(link: &str) -> bool {
        let Ok(url) = Url::parse(link) else { return false };
        let first = url.path_segments().and_then(|mut parts| parts.next()).unwrap_or_default();
        match site::main_domain(link) {
            Some("youtube.com") => first.starts_with('@') || ["channel", "c", "user"].contains(&first),
            Some("nicovideo.jp") => {
                first == "user" && !url.path().contains("/mylist") && !url.path().contains("/series")
            }
            _ => url.host_str() == Some("space.bilibili.com") && !url.path().contains("/favlist"),
        }
    }

    /// Reads such a page.
    #[boxed]
    pub async fn read(ingest: &Ingest, page: &str) -> Result<Self, Failure> {
        let tools = ingest.tools_for(page).await;
        let access = ingest.access();
        let dir = &ingest.workspace.temporary;
        let order = Order { mode: "creator", skip: 0, most: 1, dir, args: &[], urls: &[page] };
        let mut child =
            Child::start(ingest.tools.ytdlp(), &tools, &access.options, &ingest.workspace, order).await?;
        while let Some(event) = child.next().await? {
            match event {
                Event::Ask { url } => {
                    ingest.pace.ask(&access.options, &url).await?;
                    child.allow_request().await?;
                }
                Event::Creator(profile) => return Ok(profile),
                Event::Failure(reported) => return Err(reported.explain(&access, page)),
                _ => {}
            }
        }
        Err(Failure::new(Code::ToolBroken, "yt-dlp stopped without a result."))
    }

    #[must_use]
    pub fn of_info(json: &[u8]) -> Option<Self> {
        #[derive(Deserialize)]
        struct Info {
            creator_profile: Option<CreatorProfile>,
        }
        serde_json::from_slice::<Info>(json).ok()?.creator_profile
    }

    /// Adds the profile to the details of a video, unless that is by somebody else. Returns whether it did.
    pub fn add_to(&self, info: &mut Value) -> bool {
        let is_own = ["channel_id", "uploader_id"].iter().any(|field| info[field] == self.id.as_str());
        if is_own {
            info[Self::FIELD] = json!(self);
        }
        is_own
    }

    /// The picture, if it is an embedded raster image. Any member can write an info.json.
    #[must_use]
    pub fn picture(&self) -> Option<&str> {
        let picture = self.picture.as_deref().filter(|picture| picture.len() <= MAX_PICTURE_TEXT)?;
        let (kind, _) = picture.strip_prefix("data:image/")?.split_once(";base64,")?;
        PICTURE_TYPES.contains(&kind).then_some(picture)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_embedded_raster_images_are_pictures() {
        for (picture, is_shown) in [
            ("data:image/png;base64,AAAA", true),
            ("data:image/svg+xml;base64,AAAA", false),
            ("https://site.example/a.png", false),
        ] {
            let profile = CreatorProfile {
                id: String::new(),
                description: String::new(),
                picture: Some(picture.to_owned()),
            };
            assert_eq!(profile.picture().is_some(), is_shown, "{picture}");
        }
    }
}
