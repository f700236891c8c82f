//! Runs yt-dlp to identify, list and download videos.

use std::sync::Arc;

use child::{Child, Event, Order};
use horahora_protocol::VideoId;
use horahora_storage::tables::{Code, Failure, VideoRow};
use horahora_system::{
    settings::SourceOptions,
    tools::{
        Toolset,
        ytdlp::{LoadedYtDlp, Workspace},
    },
};

use super::{Ingest, Kind, LinkInfo};

mod child;
mod creator;
mod download;
mod failure;
mod listed_item;
mod lister;
mod parts;
mod tries;

pub use creator::CreatorProfile;
pub(super) use download::Download;
pub use lister::Lister;
pub use parts::PartOptions;
pub(super) use parts::limits_danmaku;
pub(super) use tries::{Tries, UnsupportedSites};

/// Start of yt-dlp's filter for the earliest publication time. yt-dlp quotes it when it skips a video.
const SINCE_FILTER: &str = "timestamp>=?";

/// Access to source sites with fixed settings, which can differ from the node's.
#[derive(Debug, Clone)]
pub(super) struct SiteAccess<'a> {
    pub ingest: &'a Ingest,
    pub options: Arc<SourceOptions>,
}

/// Returns yt-dlp's information about these links, in the same order, without contacting any site.
///
/// # Errors
/// If yt-dlp does not run.
pub(super) async fn inspect(
    ytdlp: &LoadedYtDlp,
    tools: &Toolset,
    workspace: &Workspace,
    ytdlp_args: &[String],
    urls: &[&str],
) -> Result<Vec<LinkInfo>, Failure> {
    let mut found = Vec::new();
    let options = SourceOptions { ytdlp_args: extractor_choices(ytdlp_args), ..SourceOptions::default() };
    let order = Order { mode: "inspect", skip: 0, most: 1, dir: &workspace.temporary, args: &[], urls };
    let mut child = Child::start(ytdlp, tools, &options, workspace, order).await?;
    while let Some(event) = child.next().await? {
        if let (Event::Inspected { kind, extractor, site, id }, Some(url)) = (event, urls.get(found.len())) {
            found.push(LinkInfo { site, ..inspected(&kind, extractor, id, url) });
        }
    }
    child.finish().await?;
    Ok(found)
}

/// The arguments that decide which extractor handles a link. Others could open or rewrite a cookie file for every pasted link.
pub(super) fn extractor_choices(args: &[String]) -> Vec<String> {
    const OPTIONS: [&str; 3] = ["--plugin-dirs", "--use-extractors", "--ies"];
    let (mut args, mut choices) = (args.iter(), Vec::new());
    while let Some(arg) = args.next() {
        if OPTIONS.contains(&arg.as_str()) {
            choices.extend(args.next().map(|value| format!("{arg}={value}")));
        } else if arg.split_once('=').is_some_and(|(option, _)| OPTIONS.contains(&option)) {
            choices.push(arg.clone());
        }
    }
    choices
}

fn inspected(kind: &str, extractor: Option<String>, id: Option<String>, url: &str) -> LinkInfo {
    let kind = match kind {
        "video" => Kind::Video,
        "playlist" => Kind::Playlist,
        _ => Kind::Unsupported,
    };
    let site = extractor.as_deref().unwrap_or_default();
    let id = match kind {
        Kind::Video if site == "generic" => Some(by_address(url).to_string()),
        Kind::Video => id.and_then(|id| video_id(site, &id, url).ok()).map(|id| id.to_string()),
        Kind::Playlist => id.map(|id| format!("{site}:{id}")),
        Kind::Unsupported => None,
    };
    LinkInfo { extractor, site: None, kind, id, title: None, count: None, first: Vec::new() }
}

/// Whether a link leads to a video within a list. The user means the video.
fn video_of_list(url: &str) -> bool {
    url.contains("list=") && (url.contains("v=") || url.contains("youtu.be/"))
}

/// Whether a link is that of a list in which a person sets the order and new videos are mostly at the end. Other lists
/// start with the newest.
pub fn is_arranged(url: &str) -> bool {
    let signs = [
        "list=",
        "/playlist",
        "/series/",
        "/seriesdetail",
        "/mylist/",
        "/favlist",
        "/list/",
        "/lists/",
        "/collectiondetail",
    ];
    !url.contains("list=UU") && signs.iter().any(|sign| url.contains(sign))
}

/// Returns the id of a video. On sites whose ids are not unique, it is made from the URL.
pub fn video_id(site: &str, id: &str, url: &str) -> Result<VideoId, horahora_protocol::id::IdError> {
    match site {
        "generic" | "html5" => Ok(by_address(url)),
        // yt-dlp makes these ids from the last part of the address, and numbers the videos of a page.
        "html5mediaembed" | "wordpressminiaudioplayerembed" | "wordpressplaylistembed" => {
            Ok(VideoId::generic(&format!("{}#{id}", canonical(url))))
        }
        _ => VideoId::new(site, id),
    }
}

/// Returns the id of a video that is identified by its URL.
fn by_address(url: &str) -> VideoId {
    VideoId::generic(&canonical(url))
}

/// Converts yt-dlp's names of a video to ids, and skips invalid ones.
fn video_ids(names: &[(String, String)], url: &str) -> Vec<VideoId> {
    names.iter().filter_map(|(site, id)| video_id(site, id, url).ok()).collect()
}

/// Returns a URL in standard form, without its fragment.
fn canonical(url: &str) -> String {
    let Ok(mut parsed) = url::Url::parse(url) else { return url.to_owned() };
    parsed.set_fragment(None);
    parsed.into()
}

/// Whether a video was skipped because it is older than its requests allow.
#[must_use]
pub fn is_too_old(video: &VideoRow) -> bool {
    video.code == Some(Code::Unwanted)
        && video.reason.as_ref().is_some_and(|reason| reason.contains(SINCE_FILTER))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generic_ids_come_from_the_url() {
        let id = video_id("generic", "x", "http://A.example/v.mp4#t=1").unwrap();
        assert_eq!(id, VideoId::generic("http://a.example/v.mp4"));
        assert_eq!(video_id("niconico", "sm9", "").unwrap().as_str(), "niconico:sm9");
        let on_page = |id: &str, url: &str| video_id("html5mediaembed", id, url).unwrap();
        let first = on_page("index-1", "https://a.example/index.html");
        assert_ne!(first, on_page("index-1", "https://b.example/index.html"));
        assert_ne!(first, on_page("index-2", "https://a.example/index.html"));
    }

    #[test]
    fn links_are_inspected_with_the_plugins_of_the_user_but_without_cookies() {
        let args = ["--cookies", "jar", "--plugin-dirs", "a", "--plugin-dirs=b", "--ies"].map(str::to_owned);
        assert_eq!(extractor_choices(&args), ["--plugin-dirs=a", "--plugin-dirs=b"]);
    }
}
