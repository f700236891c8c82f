//! Counts the stored blobs of each manifest, and the totals of each group.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::{Cid, group::GroupId, limits, manifest::Manifest, message::Presence};
use horahora_storage::{
    blobs::Blobs,
    db::{Batch, Store, StoreError},
    tables::{DROPPED, HOLDINGS, Holding, VIDEOS, VideoRow},
};
use parking_lot::Mutex;

use super::{Announcer, Captures, Version};
use crate::{copies::Copies, measures::EffectiveMeasures};

/// Totals of this node for each group, and for everything under `None`.
type Sums = BTreeMap<Option<GroupId>, Totals>;

/// Number and size of stored captures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Totals {
    /// Number of complete captures.
    pub whole: u64,
    /// Number of incomplete captures.
    pub part: u64,
    /// Size of their blobs in bytes.
    pub bytes: u64,
}

impl std::ops::Add for Totals {
    type Output = Self;

    fn add(self, more: Self) -> Self {
        Self {
            whole: self.whole.saturating_add(more.whole),
            part: self.part.saturating_add(more.part),
            bytes: self.bytes.saturating_add(more.bytes),
        }
    }
}

impl Totals {
    /// Totals of a group as reported by another node.
    #[must_use]
    pub fn of(presence: &Presence) -> Self {
        Self { whole: presence.videos, part: presence.parts, bytes: presence.bytes }
    }

    fn change(&mut self, old: Option<Holding>, new: Option<Holding>) {
        for (row, add) in [(old, false), (new, true)] {
            let Some(row) = row.filter(|row| row.blobs > 0) else { continue };
            let count = if row.is_whole() { &mut self.whole } else { &mut self.part };
            if add {
                *count += 1;
                self.bytes += row.bytes;
            } else {
                *count = count.saturating_sub(1);
                self.bytes = self.bytes.saturating_sub(row.bytes);
            }
        }
    }
}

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
}

impl Holdings {
    pub(super) fn new(announcer: Announcer, measures: EffectiveMeasures, copies: Copies) -> Self {
        let Announcer { store, blobs, captures, .. } = announcer.clone();
        let (totals, taken_down) = Default::default();
        Self { store, blobs, captures, measures, copies, announcer, totals, taken_down }
    }

    /// Recomputes all totals.
    pub fn recount(&self) -> Result<(), StoreError> {
        let mut totals = self.totals.lock();
        totals.clear();
        let (mut complete, mut replaced) = (Vec::new(), Batch::default());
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
            change(&mut totals, &groups, None, Some(row));
            if let Some(made) = made.filter(|_| row.is_whole())
                && !self.measures.is_taken_down(&made.video)?
            {
                complete.push((groups, made.capture));
            }
        }
        self.store.write(replaced)?;
        self.copies.replace_own(&complete);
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
        self.totals.lock().get(&None).copied().unwrap_or_default()
    }

    /// Totals of this node in a group.
    #[must_use]
    pub fn totals_in(&self, group: &GroupId) -> Totals {
        self.totals.lock().get(&Some(*group)).copied().unwrap_or_default()
    }

    /// Stored part of a manifest.
    pub fn get(&self, manifest: &Cid) -> Result<Holding, StoreError> {
        Ok(self.store.get(&HOLDINGS, &manifest.to_bytes())?.unwrap_or_default())
    }

    /// Time since which a part of a manifest is stored here, in seconds since 1970.
    #[must_use]
    pub fn since(&self, manifest: &Cid) -> i64 {
        self.blobs.since(manifest)
    }

    /// Counts the stored blobs of a manifest and saves the result, which replaces those of older revisions.
    pub fn count(&self, cid: Cid, manifest: &Manifest) -> Result<Holding, StoreError> {
        let mut totals = self.totals.lock();
        let mut row = Holding::default();
        for blob in manifest.blobs() {
            row.of_blobs += 1;
            row.of_bytes += blob.bytes;
            if self.blobs.has(&blob.cid) {
                row.blobs += 1;
                row.bytes += blob.bytes;
            }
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
        batch.put(&HOLDINGS, &cid.to_bytes(), &row);
        self.store.write(batch)?;
        let groups = self.captures.groups_of(&manifest.capture)?;
        for (old, new) in changes {
            change(&mut totals, &groups, old, new);
        }
        // An unpublished revision is not the latest one yet.
        if published {
            let complete = row.is_whole() && !self.measures.is_taken_down(&manifest.video)?;
            self.copies.set_own(&groups, &manifest.capture, complete);
        }
        drop(totals);
        self.announcer.announce(cid, manifest, &row)?;
        Ok(row)
    }

    /// Updates the counts after one more blob of a manifest was stored.
    pub fn add_blob(&self, manifest: &Cid, blob: &Cid, bytes: u64) -> Result<(), StoreError> {
        let mut totals = self.totals.lock();
        let Some(old) = self.store.get(&HOLDINGS, &manifest.to_bytes())? else { return Ok(()) };
        let new = Holding {
            blobs: (old.blobs + 1).min(old.of_blobs),
            bytes: (old.bytes + bytes).min(old.of_bytes),
            ..old
        };
        self.store.put(&HOLDINGS, &manifest.to_bytes(), &new)?;
        let groups = self.captures.groups_of_manifest(manifest)?;
        change(&mut totals, &groups, Some(old), Some(new));
        drop(totals);
        if let Some(made) = self.captures.manifest(manifest)? {
            if new.is_whole() && !self.measures.is_taken_down(&made.video)? {
                self.copies.set_own(&groups, &made.capture, true);
            }
            self.announcer.announce_video(&made.video, manifest)?;
        }
        self.announcer.announce_pieces(manifest, std::iter::once(*blob))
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

    /// Removes the counts of manifests whose blobs are about to be deleted. They are not announced to other nodes until they are
    /// recounted, even after a crash.
    pub fn uncount(&self, manifests: impl IntoIterator<Item = (Cid, Cid)>) -> Result<(), StoreError> {
        for (cid, capture) in manifests {
            let mut totals = self.totals.lock();
            let old = self.store.get(&HOLDINGS, &cid.to_bytes())?;
            self.store.remove(&HOLDINGS, &cid.to_bytes())?;
            let groups = self.captures.groups_of(&capture)?;
            change(&mut totals, &groups, old, None);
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

    /// Sets the captures that were taken down on this node.
    pub fn set_taken_down(&self, captures: Vec<Cid>) {
        let mut known = self.taken_down.lock();
        if *known != captures {
            *known = captures;
            self.copies.announce();
        }
    }

    /// Captures of a group that this node refuses to store: those taken down, then those deleted here, newest first.
    pub fn refused(&self, group: &GroupId) -> Result<Vec<Cid>, StoreError> {
        let mut rows = self.store.scan(&DROPPED, b"", None, usize::MAX)?;
        rows.sort_by_key(|(_, row)| std::cmp::Reverse(row.at));
        let mut all = self.taken_down.lock().clone();
        for (id, _) in rows.iter().take(limits::NEVER) {
            all.extend(self.store.get(&VIDEOS, id)?.iter().flat_map(VideoRow::all_captures));
        }
        let mut captures = Vec::new();
        for capture in all {
            if self.captures.groups_of(&capture)?.contains(group) {
                captures.push(capture);
            }
        }
        Ok(captures)
    }
}

fn change(sums: &mut Sums, groups: &[GroupId], old: Option<Holding>, new: Option<Holding>) {
    for group in groups.iter().copied().map(Some).chain([None]) {
        sums.entry(group).or_default().change(old, new);
    }
}
