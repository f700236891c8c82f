//! Title, description, tags and thumbnail of videos that come from files instead of a site.

use std::{path::Path, sync::Arc};

use horahora_media::{pictures, probe};
use horahora_protocol::{
    Cid, VideoId,
    manifest::{Manifest, Meta},
};
use horahora_sources::read_info;
use horahora_storage::tables::{Failure, JobKey, JobRow, UploadMetadata, VideoRow};
use horahora_system::{clock, tools::Tools};
use serde_json::json;

use super::{
    Deps,
    files::{store_bytes, store_file},
    kind::DETAILS,
    parts::Shared,
    publish::Publisher,
    rows::video_row,
    work_folder::WorkFolders,
};

/// Publishes changed details of this node's captures.
#[derive(Debug)]
pub(super) struct DetailsEditor {
    deps: Arc<Deps>,
    folders: Arc<WorkFolders>,
    publisher: Arc<Publisher>,
}

impl DetailsEditor {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { folders, publisher, .. } = shared.clone();
        Self { deps: deps.clone(), folders, publisher }
    }

    /// Publishes new details of a video that this node archived. Earlier revisions keep the old ones.
    pub(super) async fn describe(
        &self,
        video: &VideoId,
        details: &UploadMetadata,
        thumbnail: Option<&Path>,
    ) -> Result<(), Failure> {
        let video = video_row(&self.deps.store, video)?;
        for (capture, row) in self.deps.catalogue.captures.authored(&video)? {
            if !row.revisions.is_empty() {
                self.describe_capture(&video, capture, details, thumbnail).await?;
            }
        }
        Ok(())
    }

    async fn describe_capture(
        &self,
        video: &VideoRow,
        capture: Cid,
        details: &UploadMetadata,
        thumbnail: Option<&Path>,
    ) -> Result<(), Failure> {
        let (_, journal) = self.folders.open(&capture)?;
        let tools = self.deps.tools.ready().await;
        let mut images = None;
        if let Some(file) = thumbnail
            && let Some(jpeg) = pictures::poster(&tools, Some(file), None).await
        {
            let poster = store_bytes(&self.deps.blobs, "poster.jpg", "image/jpeg", jpeg, &journal).await?;
            images = Some((store_file(&self.deps.blobs, file, &journal).await?, poster));
        }
        let key = JobKey::Rendition { capture, rung: DETAILS.to_owned() };
        let id = Some(video.id.clone());
        let job = JobRow::queued(key, id, video.url.clone(), details.title.clone(), clock::now());
        // This shortens texts to the limits of a manifest.
        let info =
            json!({ "title": details.title, "description": details.description, "tags": details.tags });
        let (meta, _) = read_info(info.to_string().as_bytes());
        let change = |manifest: &mut Manifest| {
            let Meta { title, description, tags, .. } = meta;
            manifest.meta = Meta { title, description, tags, ..manifest.meta.clone() };
            if let Some((thumbnail, poster)) = images {
                (manifest.thumbnail, manifest.poster) = (Some(thumbnail), Some(poster));
            }
        };
        self.publisher.publish_changed(&capture, &journal, &job, change).await
    }
}

/// The title and the description that a program embedded in a file. Empty if there are none, or if the tools are not
/// installed yet.
pub(super) async fn embedded_details(tools: &Tools, file: &Path) -> (String, String) {
    let Some(tools) = tools.now() else { return Default::default() };
    let tags = probe::tags(&tools, file).await;
    let description = probe::description(&tags).unwrap_or_default().to_owned();
    (tags.get("title").cloned().unwrap_or_default(), description)
}
