//! Title, description, tags and thumbnail of videos that come from files instead of a site.

use std::path::Path;

use horahora_media::{pictures, probe};
use horahora_protocol::{
    Cid, VideoId,
    manifest::{Manifest, Meta},
};
use horahora_sources::read_info;
use horahora_storage::tables::{Failure, JobKey, JobRow, VideoRow, Words};
use horahora_system::clock;
use serde_json::json;

use super::{Inner, Jobs, disk};

/// Name of the job that publishes changed details. It is stored as one of the rendition jobs of a capture.
pub(super) const DETAILS: &str = "details";

impl Jobs {
    /// The title and the description that a program embedded in a file. Empty if there are none, or if the tools are not
    /// installed yet.
    pub async fn embedded_details(&self, file: &Path) -> (String, String) {
        let Some(tools) = self.0.deps.tools.now() else { return Default::default() };
        let tags = probe::tags(&tools, file).await;
        let description = probe::description(&tags).unwrap_or_default().to_owned();
        (tags.get("title").cloned().unwrap_or_default(), description)
    }

    /// Publishes new details of a video that this node archived. Earlier revisions keep the old ones.
    ///
    /// # Errors
    /// If the disk or the database fails.
    pub async fn describe(
        &self,
        video: &VideoId,
        words: &Words,
        thumbnail: Option<&Path>,
    ) -> Result<(), Failure> {
        let video = self.0.video(video)?;
        for (capture, row) in self.0.deps.catalogue.own_captures(&video).map_err(disk)? {
            if !row.revisions.is_empty() {
                self.0.describe(&video, capture, words, thumbnail).await?;
            }
        }
        Ok(())
    }
}

impl Inner {
    async fn describe(
        &self,
        video: &VideoRow,
        capture: Cid,
        words: &Words,
        thumbnail: Option<&Path>,
    ) -> Result<(), Failure> {
        let (_, journal) = self.open_folder(&capture)?;
        let tools = self.deps.tools.ready().await;
        let mut images = None;
        if let Some(file) = thumbnail
            && let Some(jpeg) = pictures::poster(&tools, Some(file), None).await
        {
            let poster = self.keep_bytes("poster.jpg", "image/jpeg", jpeg, &journal).await?;
            images = Some((self.keep_file(file, &journal).await?, poster));
        }
        let key = JobKey::Rendition { capture, rung: DETAILS.to_owned() };
        let id = Some(video.id.clone());
        let job = JobRow::queued(key, id, video.url.clone(), words.title.clone(), clock::now());
        // This shortens texts to the limits of a manifest.
        let info = json!({ "title": words.title, "description": words.description, "tags": words.tags });
        let (meta, _) = read_info(info.to_string().as_bytes());
        let change = |manifest: &mut Manifest| {
            let Meta { title, description, tags, .. } = meta;
            manifest.meta = Meta { title, description, tags, ..manifest.meta.clone() };
            if let Some((thumbnail, poster)) = images {
                (manifest.thumbnail, manifest.poster) = (Some(thumbnail), Some(poster));
            }
        };
        self.publish_changed(&capture, &journal, &job, change).await
    }
}
