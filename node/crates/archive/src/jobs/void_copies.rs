//! Looks after the copies of void captures. Their holder reports them, and every member queues a new download. A copy is deleted
//! when the group has the video again or an admin discards it, and becomes a capture of its holder when an admin accepts it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use anyhow::Result;
use horahora_files::library::Library;
use horahora_ledger::{
    events::Event,
    group_mirrors::{
        self, index,
        rows::{self, FORWARDED, PROOFS},
        selection::original_of,
    },
    keeping,
    void_captures::{self, HiddenCopy},
    void_copies::{self, Decision, ReportedCopy},
};
use horahora_protocol::{
    Cid, Timestamp, codec,
    entry::CaptureStart,
    group_mirror::{MirrorChange, Original},
    manifest::Manifest,
    message::EntryBlocks,
    void_copy::{Description, VoidChange},
};
use horahora_storage::{
    db::StoreError,
    tables::{CaptureRow, ENCODE, JobKey, State},
};
use horahora_system::{clock, tasks::Tasks};
use tokio::time::sleep;

use super::{
    Deps, availability::download_again, own_copies::OwnCopy, package::rules::is_unpackaged, queue::Queue,
    shared::Shared,
};
use crate::{gc::GarbageCollector, safety::undecided};

/// Interval between two passes without a change. Members connect, and disks come back.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
const MIN_PAUSE_MS: u64 = 500;
/// Pause after a pass, as a multiple of its duration.
const PAUSE_FACTOR: u64 = 10;
const MAX_PAUSE_MS: u64 = 30_000;

#[derive(Debug)]
pub(super) struct VoidCopies {
    deps: Arc<Deps>,
    garbage: Arc<GarbageCollector>,
    queue: Arc<Queue>,
    library: Arc<Library>,
    /// The void revisions that this node's report of its copies reflects.
    counted: BTreeSet<Cid>,
    /// When each capture was last found complete, by the steady clock.
    verified: BTreeMap<Cid, Timestamp>,
}

impl VoidCopies {
    pub(super) fn start(deps: &Arc<Deps>, shared: &Shared, tasks: &Tasks) {
        let Shared { garbage, queue, library, .. } = shared.clone();
        let mut task = Self {
            deps: deps.clone(),
            garbage,
            queue,
            library,
            counted: BTreeSet::new(),
            verified: BTreeMap::new(),
        };
        tasks.spawn("void-copies", async move {
            let mut entries = task.deps.feeds.moved();
            let mut own = task.deps.catalogue.copies().own_changed();
            let mut others = task.deps.catalogue.copies().others_changed();
            loop {
                let begun = clock::steady();
                if let Err(error) = task.pass().await {
                    tracing::error!("could not look after the copies of former members' videos: {error:#}");
                }
                let pause_ms = clock::steady().ms_since(begun) * PAUSE_FACTOR;
                sleep(Duration::from_millis(pause_ms.clamp(MIN_PAUSE_MS, MAX_PAUSE_MS))).await;
                tokio::select! {
                    () = sleep(CHECK_INTERVAL) => {}
                    _ = entries.changed() => {}
                    _ = own.changed() => {}
                    _ = others.changed() => {}
                }
            }
        });
    }

    async fn pass(&mut self) -> Result<()> {
        let deps = self.deps.clone();
        let Deps { catalogue, feeds, store, .. } = &*deps;
        let hidden = void_captures::hidden(store)?;
        let reported = void_copies::reported(catalogue)?;
        if hidden.is_empty() && reported.is_empty() && self.counted.is_empty() {
            return Ok(());
        }
        // The index has the take-backs.
        index::catch_up(feeds, catalogue).await?;
        self.recount(&hidden).await?;
        let is_holder = |copy: &ReportedCopy| ((copy.group, copy.capture), copy.holders.contains(&deps.me()));
        let mut own: BTreeMap<_, _> =
            reported.iter().filter(|copy| copy.is_reported_here).map(is_holder).collect();
        for copy in &hidden {
            let is_reported = own.remove(&(copy.group, copy.capture)) == Some(true);
            if let Err(error) = self.look_after(copy, is_reported).await {
                let video = &copy.description.video;
                tracing::error!(%video, "could not look after the copy of a former member's video: {error:#}");
            }
            tokio::task::yield_now().await;
        }
        for released in own.into_keys() {
            void_copies::publish(feeds, released, VoidChange::Released).await?;
        }
        for copy in &reported {
            self.forward_take_back(copy).await?;
        }
        let missing = undecided::missing_copies(&deps.safety.census())?;
        for copy in missing {
            if void_copies::want(catalogue, &copy)? {
                self.queue.wake();
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Takes new void captures out of this node's report. The data of a void revision may complete an earlier, valid one.
    async fn recount(&mut self, hidden: &[HiddenCopy]) -> Result<()> {
        let Deps { catalogue, fetch, .. } = &*self.deps;
        let revisions: BTreeSet<_> = hidden.iter().flat_map(|copy| &copy.revisions).copied().collect();
        for copy in hidden {
            let is_new = copy.revisions.iter().any(|revision| !self.counted.contains(revision));
            if let Some(valid) = catalogue.captures.revisions(&copy.capture)?.pop().filter(|_| is_new)
                && let Ok(manifest) = fetch.manifest(valid).await
            {
                catalogue.holdings.count(valid, &manifest)?;
            }
        }
        if revisions != self.counted {
            catalogue.holdings.recount()?;
            self.counted = revisions;
        }
        Ok(())
    }

    async fn look_after(&mut self, copy: &HiddenCopy, is_reported: bool) -> Result<()> {
        let deps = self.deps.clone();
        let Deps { catalogue, feeds, safety, store, .. } = &*deps;
        let group = &copy.group;
        let video = &copy.description.video;
        if self.deps.blobs.is_disk_missing() {
            return Ok(());
        }
        if is_reported && !self.is_complete(copy).await {
            tracing::warn!(%video, "the hidden copy of a former member's video is no longer on the disk");
            return Ok(void_copies::publish(feeds, (*group, copy.capture), VoidChange::Lost).await?);
        }
        // After a restore, the entries that end a copy may still be missing.
        if catalogue.public_pause.is_on() {
            return Ok(());
        }
        let original = self.original_of(copy)?;
        let is_taken_back = original.is_none()
            && group_mirrors::adoption(store, &copy.capture, &copy.description.author)?.is_none();
        let decision = void_copies::decision(catalogue, group, &copy.capture)?;
        let replacements = undecided::replacements(&safety.census(), group, &copy.description)?;
        let mut is_replaced = false;
        for copies in &replacements {
            for valid in &copies.version.captures {
                // A report names no revision, so other holders of this capture may have only the void one too.
                let is_elsewhere = !copies.version.has(&copy.capture)
                    && copies.holders.iter().any(|node| self.deps.fetch.is_connected(node));
                is_replaced |= is_elsewhere || catalogue.holdings.get(&valid.manifest)?.is_whole();
            }
        }
        if is_replaced || is_taken_back || decision == Some(Decision::Discard) {
            return self.release(copy);
        }
        let Some(view) = catalogue.groups().get(group) else {
            // Like the other videos of a forgotten group, a complete copy stays. It may be the last one.
            return if self.is_complete(copy).await { Ok(()) } else { self.release(copy) };
        };
        let is_accepted = decision == Some(Decision::Accept);
        let Some(original) = original.filter(|_| replacements.is_empty() && (is_accepted || !is_reported))
        else {
            return Ok(());
        };
        if !catalogue.groups().takes_part(&view)
            || undecided::is_taken_down(&safety.census(), group, &copy.description)?
        {
            return Ok(());
        }
        let Some((cid, manifest)) = self.complete_revision(copy).await else { return Ok(()) };
        if is_accepted {
            return self.adopt(copy, original, (cid, manifest)).await;
        }
        tracing::warn!(%video, "a former member's entry of a stored video is void; the copy stays hidden");
        let description = Description { original, manifest: cid, ..copy.description.clone() };
        let change = VoidChange::Stored(Box::new(description));
        void_copies::publish(feeds, (*group, copy.capture), change).await?;
        // The group still has a capture if only later revisions are void.
        download_again(&self.deps, &self.queue, video, false)?;
        Ok(())
    }

    /// `None` if the author has taken the capture back, or had copied it from a private group.
    fn original_of(&self, copy: &HiddenCopy) -> Result<Option<Original>, StoreError> {
        let row = CaptureRow {
            video: copy.description.video.clone(),
            started: copy.since,
            draft: None,
            rungs: Vec::new(),
            revisions: Vec::new(),
            by: Some(copy.description.author),
            groups: vec![copy.group],
            disputed: false,
        };
        original_of(&self.deps.catalogue, &copy.capture, &row, &copy.group)
    }

    /// A complete copy is checked only once a day, so that its disk can sleep.
    async fn is_complete(&mut self, copy: &HiddenCopy) -> bool {
        self.verified.get(&copy.capture).is_some_and(|at| clock::steady().ms_since(*at) < clock::DAY_MS)
            || self.complete_revision(copy).await.is_some()
    }

    async fn complete_revision(&mut self, copy: &HiddenCopy) -> Option<(Cid, Manifest)> {
        let mut complete = Vec::new();
        for revision in &copy.revisions {
            let manifest = self.deps.catalogue.holdings.read_if_complete(*revision).await;
            // The admin decides on the description, so the manifest must be about the same video.
            let matches = |manifest: &Manifest| {
                manifest.video == copy.description.video && !manifest.original.is_empty()
            };
            complete.extend(manifest.filter(matches).map(|manifest| (*revision, manifest)));
        }
        if complete.is_empty() {
            self.verified.remove(&copy.capture);
        } else {
            self.verified.insert(copy.capture, clock::steady());
        }
        complete.into_iter().max_by_key(|(_, manifest)| manifest.blobs().len())
    }

    fn release(&self, copy: &HiddenCopy) -> Result<()> {
        void_captures::release(&self.deps.store, copy)?;
        // This wakes the task that deletes the blobs.
        self.deps.feeds.notify();
        Ok(())
    }

    /// Publishes the copy as a capture of this node.
    async fn adopt(
        &self,
        copy: &HiddenCopy,
        original: Original,
        (cid, theirs): (Cid, Manifest),
    ) -> Result<()> {
        let Deps { catalogue, store, .. } = &*self.deps;
        let video = theirs.video.clone();
        let job = self.queue.get(&JobKey::Capture { video: video.clone() })?;
        let (capture, start) =
            codec::block(&CaptureStart { v: 1, node: self.deps.me(), video: video.clone(), at: copy.since });
        if job.as_ref().is_some_and(|job| job.state == State::Running)
            || catalogue.captures.row(&capture)?.is_some()
            || keeping::is_deleted(store, &video)?
        {
            return Ok(());
        }
        let ours = Manifest { capture, previous: None, adopted: Some(cid), ..theirs };
        let is_personal = copy.description.url.is_none();
        let ended_job = job.filter(|job| job.state.ended());
        let own = OwnCopy { group: copy.group, original, start, manifest: &ours, is_personal, ended_job };
        own.publish(&self.deps, &self.garbage).await?;
        if is_unpackaged(&ours) {
            self.queue.add_rungs(&capture, &[ENCODE.to_owned()])?;
        }
        self.library.queue(&video)?;
        self.deps.events.emit(Event::Videos);
        tracing::info!(%video, "an admin accepted the copy of a former member's video");
        Ok(())
    }

    /// Repeats the author's take-back, which is usually void too. The holder may never have received it.
    async fn forward_take_back(&self, copy: &ReportedCopy) -> Result<()> {
        let Deps { catalogue, feeds, store, .. } = &*self.deps;
        let Some(proof) = void_copies::take_back(catalogue, &copy.description)? else { return Ok(()) };
        let key = rows::forwarded_key(&copy.group, &proof.entry);
        if store.get(&FORWARDED, &key)?.is_none()
            && let Some(EntryBlocks { entry, body: Some(body) }) =
                store.get(&PROOFS, &rows::proof_key(&proof.entry))?
        {
            let change = MirrorChange::Forward { entry, body };
            feeds.publish(&[copy.group], change.into(), |_, tx| tx.put(&FORWARDED, &key, &true)).await?;
        }
        Ok(())
    }
}
