//! Gives archived clips a page of their own when the whole video arrives under the same id. A capture cannot change its id, so
//! the clip's files are published again as a new video. Both share their blobs.

use std::path::Path;

use horahora_ledger::catalogue::{id_of_clip, is_excerpt};
use horahora_protocol::{Codec, VideoId, codec, group::GroupId, manifest::Manifest};
use horahora_storage::{db::Batch, tables::VIDEOS};

use super::{Failure, IMPORTS, Inner, Local, disk, enlist, name, note_local, separate::are_equal};

impl Inner {
    /// Makes this node's captures of a video separate videos if they are shorter than the whole of `whole_s` seconds.
    pub(super) async fn separate_clips(&self, video: &VideoId, whole_s: f64) -> Result<(), Failure> {
        let row = self.video(video)?;
        // A separate video would escape the decision of the moderators.
        if row.unseen.is_some() || self.deps.catalogue.standings().of_video(&row).map_err(disk)?.is_some() {
            return Ok(());
        }
        for (capture, made) in self.deps.catalogue.own_captures(&row).map_err(disk)? {
            if !self.is_kept(&row, &capture).map_err(disk)? {
                continue;
            }
            let manifest = self.last_manifest(&made).await?;
            if self.is_clip(&manifest, whole_s).await? {
                self.publish_clip(manifest, &made.groups).await?;
            }
        }
        Ok(())
    }

    /// Damaged copies are not clips. Neither are earlier versions from the site, which have an info.json that fits their length.
    async fn is_clip(&self, manifest: &Manifest, whole_s: f64) -> Result<bool, Failure> {
        let is_damaged = manifest.renditions.iter().any(|made| made.missing_ms > 0);
        if is_damaged || !is_excerpt(manifest.meta.duration_ms, (whole_s * 1_000.0) as u64) {
            return Ok(false);
        }
        let info = self.read_json(manifest.last_info()).await;
        if let Some(told) = info["duration"].as_f64() {
            return Ok(!are_equal(told, manifest.meta.duration_ms as f64 / 1_000.0));
        }
        // Imports create an info.json for files that have none. Only that of the latest import is recorded.
        let latest = self.deps.store.get(&IMPORTS, manifest.video.as_str().as_bytes()).map_err(disk)?;
        let is_original = |file: &Path| manifest.original.iter().any(|original| original.name == name(file));
        let had_info = latest
            .is_some_and(|files| files.info.is_some() && files.media.iter().any(|file| is_original(file)));
        Ok(!had_info && ["_type", "extractor"].iter().all(|field| info[field].is_null()))
    }

    /// Starts the job that publishes a clip in the groups of its capture.
    async fn publish_clip(&self, clip: Manifest, groups: &[GroupId]) -> Result<(), Failure> {
        let Some(file) = clip.original.first() else { return Ok(()) };
        let (id, url) = (id_of_clip(&clip.capture), format!("file:{}", file.name));
        let writable = self.deps.feeds.writable().await;
        let mut groups = groups.iter().copied().filter(|group| writable.contains(group));
        let first = groups.next().unwrap_or_else(|| self.deps.audience.local());
        let title = clip.meta.title.clone();
        let manifest = Manifest { video: id.clone(), source_url: url.clone(), previous: None, ..clip };
        let block = codec::encode(&manifest).into();
        let cid = self.deps.blobs.put(Codec::DagCbor, block, None).await.map_err(disk)?;
        self.deps.blobs.sync().await.map_err(disk)?;

        let _changing = self.deps.store.changing();
        // The clip is already separate, or somebody has deleted it.
        if self.deps.catalogue.video(&id).map_err(disk)?.is_some() {
            return Ok(());
        }
        let mut batch = Batch::default();
        let local = Local {
            title: title.clone(),
            url: url.clone(),
            source: format!("file:///{cid}"),
            is_further: false,
        };
        note_local(self, &id, local, &first, &mut batch)?;
        for group in groups {
            let (row, _) = enlist(self, &id, (&title, url.clone()), &group, None, &mut batch)?;
            batch.put(&VIDEOS, id.as_str().as_bytes(), &row);
        }
        self.note_brought(&id, cid, false, &mut batch);
        self.deps.store.write(batch).map_err(disk)?;
        tracing::info!(video = %id, whole = %clip.video, "clip becomes a separate video");
        Ok(())
    }
}
