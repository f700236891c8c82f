//! Copies a capture from another node instead of downloading the video from its site again.

use horahora_ledger::apply;
use horahora_media::ladder::Plan;
use horahora_net::fetch::Source;
use horahora_protocol::{Cid, Codec, NodeId, VideoId, manifest::Manifest};
use horahora_storage::tables::{BROUGHT, CAPTURES, Code, Failure, JobRow};
use horahora_system::settings::Adopt;

use super::{Inner, disk, fetch_blobs::failure};

impl Inner {
    /// Gets a video: from other nodes if the settings allow it, otherwise from its site.
    pub(super) async fn obtain(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        let key = video.as_str().as_bytes();
        if let Some(manifest) = self.deps.store.get(&BROUGHT, key).map_err(disk)? {
            self.mirror(video, job, self.deps.catalogue.me(), manifest).await?;
            return self.end_brought(video, manifest).map_err(disk);
        }
        if apply::requests::is_local(&job.url) {
            return self.import(video, job).await;
        }
        if self.use_existing_copy(video, job, false).await? {
            return Ok(());
        }
        match self.capture(video, job).await {
            // As long as the site has the video, copies of untrusted nodes are not used.
            Err(failure) if matches!(failure.code, Code::Gone | Code::Legal) => {
                let adopted =
                    self.deps.adopt == Adopt::Any && self.use_existing_copy(video, job, true).await?;
                if adopted { Ok(()) } else { self.import_instead(video, job, failure) }
            }
            Err(failure) => self.import_instead(video, job, failure),
            Ok(()) => Ok(()),
        }
    }

    /// Tries to do without a download. Returns true if a capture from outside the groups was mirrored, or if none is
    /// needed. `anybody` also allows nodes that this one does not trust.
    async fn use_existing_copy(&self, video: &VideoId, job: &JobRow, anybody: bool) -> Result<bool, Failure> {
        let row = self.video(video)?;
        // If the video is only for this node's own group, the existing copies are enough: it can be watched and kept from
        // there.
        let mut found = self.deps.catalogue.others_captures(&row).map_err(disk)?;
        let lost = self.is_lost(&row).map_err(disk)?;
        if !found.is_empty() && row.groups == [self.deps.feeds.home()] && !lost {
            return Ok(true);
        }
        let private = row.groups.iter().any(|group| !self.deps.catalogue.is_public_group(group));
        if self.deps.adopt == Adopt::Never || private || self.has_begun(job)? {
            return Ok(false);
        }
        self.deps.live.progress(&job.key.text(), 0.0, "asks who has it already");
        let said = self.deps.fetch.elsewhere(video).await.into_iter();
        found.extend(said.filter(|(node, _)| anybody || self.deps.catalogue.trusts(node)));
        for (node, manifest) in found {
            // The groups have this capture already, and may have found it invalid.
            if self.deps.catalogue.is_in_groups(&manifest, &row.groups).map_err(disk)? {
                continue;
            }
            match self.mirror(video, job, node, manifest).await {
                Ok(()) => return Ok(true),
                Err(failure) if matches!(failure.code, Code::LocalIo | Code::DiskFull) => {
                    return Err(failure);
                }
                Err(failure) => {
                    tracing::info!(%video, %node, "could not mirror the copy of another node: {}", failure.reason);
                }
            }
        }
        Ok(false)
    }

    /// Whether this job has already started to process the site's own files. It then continues with them.
    fn has_begun(&self, job: &JobRow) -> Result<bool, Failure> {
        let (capture, _) = self.capture_id(job);
        Ok(self.deps.store.get(&CAPTURES, &capture.to_bytes()).map_err(disk)?.is_some())
    }

    /// Copies another node's capture to this node and publishes it as the result of this job.
    async fn mirror(&self, video: &VideoId, job: &JobRow, node: NodeId, cid: Cid) -> Result<(), Failure> {
        let text = job.key.text();
        let source = Source { manifest: Some(cid), capture: None, maker: Some(node) };
        self.deps.fetch.blob(cid, None, source, false).await.map_err(failure)?;
        let block = self.deps.blobs.read_verified(cid).await.map_err(disk)?;
        let theirs =
            Manifest::decode(&block).map_err(|error| Failure::new(Code::Damaged, error.to_string()))?;
        if theirs.video != *video || theirs.original.is_empty() {
            return Err(Failure::new(
                Code::Damaged,
                "The copy on the other node is incomplete or of a different video.",
            ));
        }
        let (capture, start) = self.capture_id(job);
        let (_, journal) = self.open_folder(&capture)?;
        // Some of the blobs may already be here for another video that is being deleted. The journal protects them.
        theirs.blobs().iter().try_for_each(|blob| journal.note(&blob.cid)).map_err(disk)?;
        self.fetch_blobs(&text, source, theirs.blobs(), || Ok(true)).await?;
        // A clip that becomes a separate video comes from a capture of this node.
        let origin = self.deps.store.get(&CAPTURES, &theirs.capture.to_bytes()).map_err(disk)?;
        let is_clip = origin.is_some_and(|origin| origin.by.is_none() && origin.video != *video);
        let ours = Manifest { capture, previous: None, adopted: (!is_clip).then_some(cid), ..theirs };
        let draft = self.begin(ours)?;
        self.deps.live.progress(&text, 0.98, "publishes");
        self.deps.blobs.put(Codec::DagCbor, start.into(), Some(&journal)).await.map_err(disk)?;
        tracing::info!(%video, %node, from = %cid, "video mirrored from another node instead of downloaded");
        let complete = Plan { first: Vec::new(), later: Vec::new() };
        self.publish_first(draft, &complete, &journal, job).await
    }
}
