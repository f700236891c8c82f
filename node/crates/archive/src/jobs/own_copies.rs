//! Publishes a stored capture of another member as a capture of this node, with the same blobs.

use anyhow::{Result, ensure};
use horahora_ledger::{audiences::Action, catalogue::Transaction, group_mirrors::index};
use horahora_protocol::{
    Codec, Verified, codec,
    entry::{Body, Entry},
    group::GroupId,
    group_mirror::{Adoption, MirrorChange, Original},
    manifest::Manifest,
};
use horahora_storage::tables::JobRow;
use horahora_system::clock;

use super::{Deps, publish::capture_entry};
use crate::gc::GarbageCollector;

/// A capture of this node that is not published yet.
pub(super) struct OwnCopy<'a> {
    pub(super) group: GroupId,
    pub(super) original: Original,
    /// The block whose address is the capture's ID.
    pub(super) start: Vec<u8>,
    pub(super) manifest: &'a Manifest,
    /// Whether nothing shows that the video is public on its site.
    pub(super) is_personal: bool,
    /// An ended download of the video, whose failure the video would otherwise keep as its state.
    pub(super) ended_job: Option<JobRow>,
}

impl OwnCopy<'_> {
    /// Unlike a download, the capture enters no other group that wants the video.
    pub(super) async fn publish(self, deps: &Deps, garbage: &GarbageCollector) -> Result<()> {
        let Deps { audience, blobs, catalogue, feeds, store, .. } = deps;
        let Self { group, original, start, manifest: ours, is_personal, ended_job } = self;
        // This lets the author's take-back reach the new capture.
        let adoption = Adoption { capture: ours.capture, original, terms: None };
        feeds.publish(&[group], MirrorChange::Adoption(Box::new(adoption)).into(), |_, _| ()).await?;
        index::catch_up(feeds, catalogue).await?;
        let _revisions = garbage.lock_revisions().await;
        let _groups = audience.lock_groups().await;
        ensure!(ours.blobs().iter().all(|blob| blobs.has(&blob.cid)), "the copy was deleted meanwhile");
        blobs.put(Codec::DagCbor, start.into(), None).await?;
        let manifest = blobs.put(Codec::DagCbor, codec::encode(ours).into(), None).await?;
        blobs.sync().await?;
        audience.records().store(&ours.video, is_personal)?;
        {
            let mut tx = Transaction::begin(store);
            audience.records().record(&ours.video, group, Action::Request, &mut tx)?;
            tx.commit()?;
        }
        catalogue.holdings.count(manifest, ours)?;
        let body = Body::Capture(capture_entry(deps, ours, manifest, &[])?);
        let mut applied = Ok(());
        let write = |entry: Option<&Verified<Entry>>, tx: &mut Transaction| {
            let Some((entry, view)) = entry.zip(catalogue.groups().get(&group)) else { return };
            applied = catalogue.apply(&view, entry, &body, tx);
            if let Some(job) = ended_job {
                job.done(clock::now()).put(tx);
            }
        };
        feeds.publish(&[group], body.clone(), write).await?;
        applied?;
        catalogue.holdings.count(manifest, ours)?;
        store.durable().await?;
        Ok(())
    }
}
