//! Gives archived clips a page of their own when the whole video arrives under the same id. A capture cannot change its id, so
//! the clip's files are published again as a new video. Both share their blobs.

use horahora_protocol::{
    Cid, Codec, VideoId, codec,
    group::GroupId,
    manifest::{File, Manifest},
};

use super::{Failure, Inner, Local, disk, enlist, known::UPLOAD, note_local, separate::are_equal};
use crate::storage::{
    db::Batch,
    tables::{VIDEOS, VideoRow},
};

impl Inner {
    /// Makes this node's captures of a video separate videos if they are shorter than the whole of `whole_s` seconds.
    pub(super) async fn separate_clips(&self, video: &VideoId, whole_s: f64) -> Result<(), Failure> {
        let row = self.video(video)?;
        // A separate video would escape the decision of the moderators.
        if row.unseen.is_some() || self.deps.catalogue.standings().of_video(&row).map_err(disk)?.is_some() {
            return Ok(());
        }
        for (capture, made) in self.deps.catalogue.own_captures(&row).map_err(disk)? {
            if !self.is_kept(&row, &capture, &made).map_err(disk)? {
                continue;
            }
            let manifest = self.last_manifest(&made).await?;
            if self.is_clip(&manifest, whole_s).await {
                self.publish_clip(manifest, &made.groups).await?;
            }
        }
        Ok(())
    }

    /// Damaged copies are not clips. Neither are earlier versions from the site, which are as long as their metadata says.
    async fn is_clip(&self, manifest: &Manifest, whole_s: f64) -> bool {
        let seconds = manifest.meta.duration_ms as f64 / 1_000.0;
        let is_damaged = manifest.renditions.iter().any(|made| made.missing_ms > 0);
        if is_damaged || seconds >= whole_s || are_equal(seconds, whole_s) {
            return false;
        }
        let info = self.read_json(manifest.last_info()).await;
        !info["duration"].as_f64().is_some_and(|told| are_equal(told, seconds))
    }

    /// Starts the job that publishes a clip in the groups of its capture, under the id of its content.
    async fn publish_clip(&self, clip: Manifest, groups: &[GroupId]) -> Result<(), Failure> {
        let Some(file) = clip.original.first() else { return Ok(()) };
        let (id, url) = (self.id_of_stored(file).await?, format!("file:{}", file.name));
        let writable = self.deps.feeds.writable().await;
        let mut groups = groups.iter().copied().filter(|group| writable.contains(group));
        let first = groups.next().unwrap_or_else(|| self.deps.feeds.home());
        let title = clip.meta.title.clone();
        let manifest = Manifest { video: id.clone(), source_url: url.clone(), previous: None, ..clip };
        let block = codec::encode(&manifest).into();
        let cid: Cid = self.deps.blobs.put(Codec::DagCbor, block, None).await.map_err(disk)?;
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
            let (row, _): (VideoRow, _) = enlist(self, &id, (&title, url.clone()), &group, None, &mut batch)?;
            batch.put(&VIDEOS, id.as_str().as_bytes(), &row);
        }
        self.note_brought(&id, cid, false, &mut batch);
        self.deps.store.write(batch).map_err(disk)?;
        tracing::info!(video = %id, whole = %clip.video, "clip becomes a separate video");
        Ok(())
    }

    /// Returns the id that an import gives to a file with this content.
    async fn id_of_stored(&self, file: &File) -> Result<VideoId, Failure> {
        let mut hasher = blake3::Hasher::new();
        for chunk in &file.chunks {
            hasher.update(&self.deps.blobs.read_verified(chunk.cid).await.map_err(disk)?);
        }
        VideoId::new(UPLOAD, &hasher.finalize().to_hex()).map_err(disk)
    }
}
