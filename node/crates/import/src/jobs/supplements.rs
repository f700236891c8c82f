//! Adds the files next to an imported video to its archived capture, if they were not there when it was imported.

use std::sync::Arc;

use horahora_archive::jobs::{
    Deps,
    for_imports::{
        Publisher, WorkFolders, capture_id, capture_row, last_manifest, local_io, read_json, store_file,
        store_later_files,
    },
};
use horahora_protocol::{Cid, manifest::Manifest};
use horahora_sources::{add_details, read_info};
use horahora_storage::tables::{Failure, JobRow, VideoRow};

use super::additions::{Additions, find_additions, replace_info, with_comments};
use crate::{local::prepare::LocalFiles, shared::Shared};

/// Adds metadata and other small files to captures that lack them.
#[derive(Debug)]
pub(super) struct Supplements {
    deps: Arc<Deps>,
    folders: Arc<WorkFolders>,
    local_files: Arc<LocalFiles>,
    publisher: Arc<Publisher>,
}

impl Supplements {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { folders, local_files, publisher, .. } = shared.clone();
        Self { deps: deps.clone(), folders, local_files, publisher }
    }

    /// Publishes an archived capture again with the files next to the video that it lacks. Returns false if there are none.
    pub(super) async fn add_missing(
        &self,
        video: &VideoRow,
        capture: &Cid,
        job: &JobRow,
    ) -> Result<bool, Failure> {
        let (making, _) = capture_id(self.deps.me(), job);
        let (dir, journal) = self.folders.open(&making)?;
        let files = self.local_files.prepare_side_files(&video.id, &dir).await?;
        let link = Some(video.url.as_str()).filter(|link| !link.starts_with("file:"));
        let json = files.info.as_ref().and_then(|info| std::fs::read(info).ok()).unwrap_or_default();
        let additions = find_additions(&self.deps, capture, &files, link, &read_info(&json).0.title).await?;
        if additions.is_empty() {
            return Ok(false);
        }
        let Additions { info, thumbnail, text_tracks, has_link, .. } = additions;
        let mut details = None;
        if let Some(path) = &info {
            let last = last_manifest(&self.deps.blobs, &capture_row(&self.deps.store, capture)?).await?;
            let json = with_comments(json, read_json(&self.deps.blobs, last.last_info()).await);
            std::fs::write(path, &json).map_err(local_io)?;
            let (meta, chapters) = read_info(&json);
            details = Some((store_file(&self.deps.blobs, path, &journal).await?, meta, chapters));
        }
        let last = last_manifest(&self.deps.blobs, &capture_row(&self.deps.store, capture)?).await?;
        let later = store_later_files(
            &self.deps.blobs,
            &self.deps.tools,
            &last,
            thumbnail.as_deref(),
            &text_tracks,
            &journal,
        )
        .await?;
        let change = |manifest: &mut Manifest| {
            if let Some((file, meta, chapters)) = details {
                replace_info(manifest, file);
                add_details(&mut manifest.meta, meta);
                if manifest.chapters.is_empty() {
                    let length_ms = manifest.meta.duration_ms;
                    manifest.chapters =
                        chapters.into_iter().filter(|chapter| chapter.at_ms < length_ms).collect();
                }
            }
            if has_link {
                manifest.source_url.clone_from(&video.url);
            }
            later.add_to(manifest);
        };
        self.publisher.publish_changed(capture, &journal, job, change).await?;
        Ok(true)
    }
}
