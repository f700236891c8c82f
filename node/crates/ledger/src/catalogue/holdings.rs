//! Counts the stored blobs of each manifest, and the totals of each group.

use std::{collections::BTreeSet, sync::Arc};

use horahora_protocol::{Cid, group::GroupId, limits, manifest::Manifest};
use horahora_storage::blobs::packs::VideosByFolder;
use horahora_storage::{
    blobs::Blobs,
    db::{Batch, Store, StoreError},
    tables::{HOLDINGS, Holding, VIDEOS, VideoRow},
};
use horahora_system::{boxed, clock};
use parking_lot::Mutex;

use super::{
    Announcer, Captures, Version,
    capture_blobs::CaptureBlobs,
    totals::{Sums, Totals},
};
use crate::{copies::Copies, keeping, measures::EffectiveMeasures};

mod declined;
mod footprint;
mod measure;

use declined::Declined;
pub use footprint::Footprint;
use measure::{measure, media_of};

/// A capture or a manifest, with its groups.
type InGroups = (Vec<GroupId>, Cid);

/// The parts of captures that this node stores.
#[derive(Debug, Clone)]
pub struct Holdings {
    store: Store,
    blobs: Blobs,
    captures: Captures,
    measures: EffectiveMeasures,
    copies: Copies,
    announcer: Announcer,
    totals: Arc<Mutex<Sums>>,
    /// Captures of videos that were taken down on this node, as far as they were found.
    taken_down: Arc<Mutex<Vec<Cid>>>,
    /// The manifests of such videos that were complete here at the last recount.
    taken_down_copies: Arc<Mutex<Vec<InGroups>>>,
    /// Captures that this node stores and wants to hand over, those for which it has no space, and removed ones that others must copy.
    declined: Arc<Mutex<[Declined; 3]>>,
    /// The missing folders that the report to members reflects.
    unmounted: Arc<Mutex<VideosByFolder>>,
}

impl Holdings {
    pub(super) fn new(announcer: Announcer, measures: EffectiveMeasures, copies: Copies) -> Self {
        let Announcer { store, blobs, captures, .. } = announcer.clone();
        let (totals, taken_down) = Default::default();
        Self {
            store,
            blobs,
            captures,
            measures,
            copies,
            announcer,
            totals,
            taken_down,
            taken_down_copies: Arc::default(),
            declined: Arc::default(),
            unmounted: Arc::default(),
        }
    }

    /// Checks which imported folders are missing now, and leaves their videos out of the report to members. This blocks.
    pub fn check_mounts(&self) -> VideosByFolder {
        let mut reported = self.unmounted.lock();
        let found = self.blobs.packs().find_unmounted();
        if *reported != found {
            match self.recount() {
                Ok(()) => reported.clone_from(&found),
                Err(error) => tracing::error!("could not report the videos of a missing folder: {error}"),
            }
        }
        self.copies.caveats.set_mounts_checked();
        found
    }

    /// Recomputes all totals.
    pub fn recount(&self) -> Result<(), StoreError> {
        let mut totals = self.totals.lock();
        *totals = Sums::default();
        let (mut complete, mut replaced) = (Vec::new(), Batch::default());
        let (mut unmounted, mut taken_down) = (Vec::new(), Vec::new());
        for (key, row) in self.store.scan(&HOLDINGS, b"", None, usize::MAX)? {
            let cid = Cid::from_bytes(&key).ok();
            let made = cid.map(|cid| self.captures.manifest(&cid)).transpose()?.flatten();
            if let (Some(made), Some(cid)) = (&made, cid)
                && self.is_replaced(&cid, &made.capture)?
            {
                replaced.remove(&HOLDINGS, &key);
                continue;
            }
            let groups =
                made.as_ref().map_or(Ok(Vec::new()), |made| self.captures.groups_of(&made.capture))?;
            totals.change(&groups, None, Some(row));
            let Some((made, cid)) = made.zip(cid).filter(|_| row.is_whole()) else { continue };
            if self.measures.is_taken_down(&made.video)? {
                taken_down.push((groups, cid));
            } else if self.blobs.packs().is_unmounted(&made.video) {
                unmounted.push((groups, made.capture));
            } else {
                complete.push((groups, made.capture));
            }
        }
        *self.taken_down_copies.lock() = taken_down;
        self.store.write(replaced)?;
        self.copies.caveats.set_own_unmounted(&unmounted);
        self.copies.replace_own(&complete);
        self.announcer.request_pass();
        Ok(())
    }

    /// Whether a later revision is stored completely. Its count includes the blobs of this one.
    pub fn is_replaced(&self, cid: &Cid, capture: &Cid) -> Result<bool, StoreError> {
        let revisions = self.captures.revisions(capture)?;
        let last = revisions.last().filter(|last| *last != cid && revisions.contains(cid));
        last.map_or(Ok(false), |last| Ok(self.get(last)?.is_whole()))
    }

    #[must_use]
    pub fn totals(&self) -> Totals {
        self.totals.lock().of(None)
    }

    /// Totals of this node in a group.
    #[must_use]
    pub fn totals_in(&self, group: &GroupId) -> Totals {
        self.totals.lock().of(Some(*group))
    }

    /// Stored part of a manifest.
    pub fn get(&self, manifest: &Cid) -> Result<Holding, StoreError> {
        Ok(self.store.get(&HOLDINGS, &manifest.to_bytes())?.unwrap_or_default())
    }

    /// Stored part of the shown version of a video. Another capture of the same files is as good as the shown one.
    pub fn of_shown(&self, video: &VideoRow) -> Result<Holding, StoreError> {
        let Some(shown) = video.manifest else { return Ok(Holding::default()) };
        let stored = self.get(&shown)?;
        if stored.is_whole() || video.all_captures().nth(1).is_none() {
            return Ok(stored);
        }
        let versions = self.captures.versions(video)?.into_iter().map(|version| version.captures);
        let same = versions.filter(|all| all.iter().any(|capture| capture.manifest == shown)).flatten();
        Ok(same
            .filter_map(|capture| self.get(&capture.manifest).ok())
            .find(Holding::is_whole)
            .unwrap_or(stored))
    }

    /// A deletion leaves the blobs that other videos share, and they are no part of a copy. If all blobs are left, a crash has
    /// interrupted the deletion.
    fn without_remains(&self, video: &VideoRow, stored: Holding) -> Result<Holding, StoreError> {
        let is_partial = stored.blobs > 0 && !stored.is_whole();
        if is_partial && keeping::is_deleted(&self.store, &video.id)? {
            return Ok(Holding {
                of_blobs: stored.of_blobs,
                of_bytes: stored.of_bytes,
                ..Holding::default()
            });
        }
        Ok(stored)
    }

    /// Time since which a part of a manifest is stored here, in seconds since 1970.
    #[must_use]
    pub fn since(&self, manifest: &Cid) -> i64 {
        self.blobs.since(manifest)
    }

    /// Counts the stored blobs of a manifest and saves the result, which replaces those of older revisions.
    pub fn count(&self, cid: Cid, manifest: &Manifest) -> Result<Holding, StoreError> {
        self.count_up_to(cid, manifest, u64::MAX)
    }

    /// The same for a manifest for which nothing was fetched. Loose blobs that it shares with other videos take none of its space.
    pub fn count_unfetched(&self, cid: Cid, manifest: &Manifest) -> Result<Holding, StoreError> {
        let mut earlier_bytes = 0;
        for revision in self.captures.revisions(&manifest.capture)? {
            earlier_bytes = earlier_bytes.max(self.get(&revision)?.disk_bytes());
        }
        self.count_up_to(cid, manifest, earlier_bytes)
    }

    fn count_up_to(&self, cid: Cid, manifest: &Manifest, max_part_bytes: u64) -> Result<Holding, StoreError> {
        let mut totals = self.totals.lock();
        let mut row = self.measure(manifest)?;
        if !row.is_whole() && row.pack.is_none() {
            row.copy_bytes = row.copy_bytes.min(Some(max_part_bytes));
        }
        if !row.is_whole() && self.blobs.is_disk_missing() {
            return self.get(&cid);
        }
        let mut batch = Batch::default();
        let revisions = self.captures.revisions(&manifest.capture)?;
        // The counts of older revisions stay until the new revision is published.
        let published = revisions.contains(&cid);
        let mut changes = vec![(self.store.get(&HOLDINGS, &cid.to_bytes())?, Some(row))];
        for older in revisions.iter().filter(|_| published).take_while(|revision| **revision != cid) {
            let key = older.to_bytes();
            changes.push((self.store.get(&HOLDINGS, &key)?, None));
            batch.remove(&HOLDINGS, &key);
        }
        if let Some(last) = manifest.previous.filter(|_| !published && row.is_whole())
            && let Some(old) = self.store.get(&HOLDINGS, &last.to_bytes())?
        {
            // The two revisions share their blobs. A shared pack counts once, but loose blobs would count twice.
            let pack_bytes = old.pack.map_or(0, |(_, bytes)| bytes) + old.in_place_bytes;
            let new = Holding { copy_bytes: Some(pack_bytes), awaited_bytes: 0, ..old };
            changes.insert(0, (Some(old), Some(new)));
            batch.put(&HOLDINGS, &last.to_bytes(), &new);
        }
        batch.put(&HOLDINGS, &cid.to_bytes(), &row);
        if published {
            let capture = manifest.capture.to_bytes();
            CaptureBlobs::of(&self.store, &capture)?.add(&capture, cid, manifest, &mut batch);
        }
        self.store.write(batch)?;
        let groups = self.captures.groups_of(&manifest.capture)?;
        let was_awaiting = changes.iter().any(|(old, _)| old.is_some_and(|old| old.awaited_bytes > 0));
        for (old, new) in changes {
            totals.change(&groups, old, new);
        }
        if was_awaiting && row.awaited_bytes == 0 {
            // The reported space depends on it.
            self.copies.announce();
        }
        // An unpublished revision is not the latest one yet.
        if published {
            let complete = row.is_whole()
                && !self.measures.is_taken_down(&manifest.video)?
                && !self.blobs.packs().is_unmounted(&manifest.video);
            self.copies.set_own(&groups, &manifest.capture, complete);
        }
        drop(totals);
        self.announcer.announce(cid, manifest, &row)?;
        Ok(row)
    }

    fn measure(&self, manifest: &Manifest) -> Result<Holding, StoreError> {
        let rungs = self.captures.row(&manifest.capture)?.map(|row| row.rungs).unwrap_or_default();
        Ok(measure(&self.blobs, manifest, &rungs))
    }

    /// Measures the space of a complete copy again, after the form of its blobs has changed.
    pub fn update_size(&self, cid: &Cid, manifest: &Manifest) -> Result<(), StoreError> {
        let mut totals = self.totals.lock();
        let (old, new) = (self.get(cid)?, self.measure(manifest)?);
        if old.is_whole() && new.is_whole() && old != new {
            self.store.put(&HOLDINGS, &cid.to_bytes(), &new)?;
            totals.change(&self.captures.groups_of(&manifest.capture)?, Some(old), Some(new));
            // The free space and the size of the remaining copies depend on it.
            self.copies.announce();
        }
        Ok(())
    }

    /// Updates the counts after a manifest or one of its blobs was stored. Two transfers may bring the same blob, so only
    /// a count of the files makes a copy complete.
    #[boxed]
    pub async fn add_blob(&self, manifest: &Cid, blob: &Cid, bytes: u64) -> Result<(), StoreError> {
        if manifest != blob {
            self.increase(manifest, blob, bytes)?;
        }
        let row = self.get(manifest)?;
        if row.blobs + 1 == row.of_blobs
            && let Ok(block) = self.blobs.read_verified(*manifest).await
            && let Ok(decoded) = Manifest::decode(&block)
        {
            self.count(*manifest, &decoded)?;
        }
        Ok(())
    }

    fn increase(&self, manifest: &Cid, blob: &Cid, bytes: u64) -> Result<(), StoreError> {
        let mut totals = self.totals.lock();
        let old = self.get(manifest)?;
        if old.blobs + 1 >= old.of_blobs {
            return Ok(());
        }
        let new = Holding {
            blobs: old.blobs + 1,
            bytes: (old.bytes + bytes).min(old.of_bytes),
            copy_bytes: old.copy_bytes.map(|before| before + bytes),
            ..old
        };
        let mut batch = Batch::default();
        batch.put(&HOLDINGS, &manifest.to_bytes(), &new);
        self.store.write_progress(batch)?;
        let groups = self.captures.groups_of_manifest(manifest)?;
        totals.change(&groups, Some(old), Some(new));
        drop(totals);
        if let Some(made) = self.captures.manifest(manifest)? {
            self.announcer.announce_video(&made.video, manifest)?;
        }
        self.announcer.announce_pieces(manifest, std::iter::once(*blob))
    }

    /// Makes a copy incomplete whose manifest is lost, so that its blobs cannot be counted.
    pub(super) fn set_incomplete(&self, manifest: &Cid, capture: &Cid) -> Result<(), StoreError> {
        let mut totals = self.totals.lock();
        let old = self.get(manifest)?;
        if old.is_whole() {
            let (new, groups) = (Holding { blobs: old.blobs - 1, ..old }, self.captures.groups_of(capture)?);
            self.store.put(&HOLDINGS, &manifest.to_bytes(), &new)?;
            totals.change(&groups, Some(old), Some(new));
            self.copies.set_own(&groups, capture, false);
        }
        Ok(())
    }

    /// Whether parts of an earlier revision are stored here.
    pub fn has_earlier(&self, capture: &Cid, manifest: &Cid) -> Result<bool, StoreError> {
        for revision in self.captures.revisions(capture)?.iter().filter(|revision| *revision != manifest) {
            if self.get(revision)?.blobs > 0 {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// A manifest whose blobs are all stored. The counts cannot show this, because that of a later revision replaces them.
    #[boxed]
    pub async fn read_if_complete(&self, manifest: Cid) -> Option<Manifest> {
        let decoded = Manifest::decode(&self.blobs.read_verified(manifest).await.ok()?).ok()?;
        decoded.blobs().iter().all(|blob| self.blobs.has(&blob.cid)).then_some(decoded)
    }

    /// Whether this node stores more of a manifest than its thumbnails and texts, which any list of videos fetches. True if the
    /// manifest of stored blobs is unreadable.
    #[boxed]
    pub async fn has_media(&self, manifest: Cid) -> Result<bool, StoreError> {
        let stored = self.get(&manifest)?;
        if stored.blobs == 0 {
            return Ok(false);
        }
        if stored.is_whole() || stored.pack.is_some() {
            return Ok(true);
        }
        let block = self.blobs.read_verified(manifest).await.ok();
        let decoded = block.and_then(|block| Manifest::decode(&block).ok());
        Ok(decoded.is_none_or(|decoded| media_of(&decoded).iter().any(|cid| self.blobs.has(cid))))
    }

    /// The newest revision of a capture that counts as complete.
    pub fn complete_revision(&self, capture: &Cid) -> Result<Option<Cid>, StoreError> {
        for revision in self.captures.revisions(capture)?.into_iter().rev() {
            if self.get(&revision)?.is_whole() {
                return Ok(Some(revision));
            }
        }
        Ok(None)
    }

    /// Removes the counts of the incomplete revisions after a complete one. Their next recount would replace its count.
    pub fn fall_back_to(&self, capture: &Cid, manifest: &Cid) -> Result<(), StoreError> {
        let mut totals = self.totals.lock();
        if !self.get(manifest)?.is_whole() {
            return Ok(());
        }
        let groups = self.captures.groups_of(capture)?;
        for later in self.captures.revisions(capture)?.iter().skip_while(|revision| *revision != manifest) {
            if let Some(old) = self.store.get(&HOLDINGS, &later.to_bytes())?.filter(|row| !row.is_whole()) {
                self.store.remove(&HOLDINGS, &later.to_bytes())?;
                totals.change(&groups, Some(old), None);
            }
        }
        Ok(())
    }

    /// Removes the counts of manifests whose blobs are about to be deleted. They are not announced to other nodes until they are
    /// recounted, even after a crash.
    pub fn uncount(&self, manifests: impl IntoIterator<Item = (Cid, Cid)>) -> Result<(), StoreError> {
        for (cid, capture) in manifests {
            let mut totals = self.totals.lock();
            let old = self.store.get(&HOLDINGS, &cid.to_bytes())?;
            self.store.remove(&HOLDINGS, &cid.to_bytes())?;
            let groups = self.captures.groups_of(&capture)?;
            totals.change(&groups, old, None);
            self.copies.set_own(&groups, &capture, false);
        }
        Ok(())
    }

    /// Whether this node has a complete copy of a version.
    pub fn is_stored(&self, version: &Version) -> Result<bool, StoreError> {
        for capture in &version.captures {
            // The report of this node also covers the time until it has fetched a new revision.
            if self.get(&capture.manifest)?.is_whole()
                || !self.copies.holders(&capture.id, |_, node| *node == self.captures.me).is_empty()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Size of one copy of a version. The size that its author reports counts the originals and their segments separately.
    #[must_use]
    pub fn size_of(&self, version: &Version) -> u64 {
        let mut rows = version.captures.iter().filter_map(|capture| self.get(&capture.manifest).ok());
        rows.find(Holding::is_whole).map_or(version.bytes, |row| row.complete_bytes())
    }

    /// The newest revision of a version that is stored completely, or whose file is here while its additions arrive.
    pub fn latest_copy(&self, version: &Version) -> Result<Option<Holding>, StoreError> {
        let mut rows = Vec::new();
        for capture in &version.captures {
            for revision in self.captures.revisions(&capture.id)?.iter().rev() {
                let row = self.get(revision)?;
                if row.is_whole() || row.pack.is_some() {
                    rows.push(row);
                    break;
                }
            }
        }
        Ok(rows.into_iter().max_by_key(|row| (row.is_whole(), row.of_bytes)))
    }

    /// Space that the copies of a group take whose videos were taken down.
    pub fn taken_down_bytes(&self, group: &GroupId) -> Result<u64, StoreError> {
        let (manifests, mut sums) = (self.taken_down_copies.lock().clone(), Sums::default());
        for (_, manifest) in manifests.iter().filter(|(groups, _)| groups.contains(group)) {
            sums.change(&[], None, Some(self.get(manifest)?));
        }
        Ok(sums.of(None).bytes)
    }

    /// Sets the captures that were taken down on this node.
    pub fn set_taken_down(&self, captures: Vec<Cid>) {
        let mut known = self.taken_down.lock();
        if *known != captures {
            *known = captures;
            self.copies.announce();
        }
    }

    /// Sets the stored captures that this node wants to hand over. Members then count its copies as missing.
    pub fn set_handed_over(&self, captures: &[Cid]) {
        self.set_declined(0, captures);
    }

    /// Sets the captures that this node was chosen for and cannot take, although its report shows free space.
    pub fn set_without_space(&self, captures: &[Cid]) {
        self.set_declined(1, captures);
    }

    /// Sets the deleted and taken-down captures whose missing copy falls to another member. A report cannot list all removed
    /// captures, and members would wait for this node's copy of the others.
    pub fn set_left_to_others(&self, captures: &[Cid]) {
        self.set_declined(2, captures);
    }

    fn set_declined(&self, index: usize, captures: &[Cid]) {
        let mut known = self.declined.lock();
        if known[index].update(captures, clock::steady()) {
            self.copies.announce();
        }
    }

    /// Captures of a group that this node refuses to store. A report lists only the first, so those that hold up a copy come first.
    /// Then follow those deleted here, newest first, and those taken down.
    pub fn refused(&self, group: &GroupId) -> Result<Vec<Cid>, StoreError> {
        let mut rows = keeping::all_deleted(&self.store)?;
        rows.sort_by_key(|(_, row)| std::cmp::Reverse(row.at));
        let mut all: Vec<Cid> =
            self.declined.lock().iter().flat_map(|list| &list.reported).copied().collect();
        for (id, _) in rows.iter().take(limits::NEVER) {
            all.extend(
                self.store.get(&VIDEOS, id.as_str().as_bytes())?.iter().flat_map(VideoRow::all_captures),
            );
        }
        all.extend(self.taken_down.lock().iter());
        let (mut captures, mut seen) = (Vec::new(), BTreeSet::new());
        for capture in all {
            if seen.insert(capture) && self.captures.groups_of(&capture)?.contains(group) {
                captures.push(capture);
            }
        }
        Ok(captures)
    }
}
