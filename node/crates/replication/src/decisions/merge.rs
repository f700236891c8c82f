//! Applies the records that the database lacks, before the node starts. Every source only adds files, so their order is of no
//! concern, and no running part has to learn of a changed row.

use std::{collections::BTreeSet, path::Path, sync::Arc};

use anyhow::Result;
use horahora_files::places;
use horahora_ledger::{
    catalogue::{Catalogue, LogGaps, OutOfDate, PublicPause, TAGS},
    feeds::Feeds,
    group_viewers::CHOICES,
    groups::local_group,
    keeping, narrowings,
};
use horahora_protocol::{NodeKey, Timestamp};
use horahora_storage::{
    blobs::Blobs,
    db::{Batch, RESTORED, RESTORED_KEY, Record, Store, StoreError, Table, if_readable},
    tables::{
        ACTIONS, BACKUP_AT, BACKUP_KEY, ENTRIES, MEASURES, OWN_FEED, OWN_FEED_KEY, OWN_FEEDS, OwnFeed, PEERS,
    },
};
use horahora_system::clock;
use serde_bytes::ByteBuf;

use super::{
    batch::RecordBatch,
    entries,
    files::{self, AdaptSettings},
    folder::{BatchFolder, LOG, LOG_KEY, LogRow},
};
use crate::backup::{PEER_BACKUP, PEER_BACKUP_KEY, note_older_database};

/// Whether friends may have encrypted copies that this database does not know, under [`ASKS_FRIENDS_KEY`].
pub const ASKS_FRIENDS: Table<bool> = Table::named("meta");
pub const ASKS_FRIENDS_KEY: &[u8] = b"local/asks_friends";
/// The time of the last restore. The other marks of a restore end before a member of an unknown group may have connected.
const RESTORED_AT: Table<Timestamp> = Table::named("meta");
const RESTORED_AT_KEY: &[u8] = b"local/restored_at";
const RECENT_MS: u64 = 30 * clock::DAY_MS;
const ACCOUNTS: Table<()> = Table::named("people");
const SESSIONS: Table<()> = Table::named("sessions");
/// The keys of the sessions in a backup file. Any of them may have ended since, so they end when a newer source appears.
const OLD_SESSIONS: Table<Vec<ByteBuf>> = Table::named("meta");
const OLD_SESSIONS_KEY: &[u8] = b"local/old_sessions";
/// The last batch of release 0.3.
const LATEST_RECORDS: Table<(Timestamp, horahora_protocol::Cid)> = Table::named("meta");

/// The parts of a node that is not running.
#[derive(Debug, Clone, Copy)]
pub struct StoppedNode<'a> {
    /// The data folder.
    pub dir: &'a Path,
    pub store: &'a Store,
    pub key: &'a Arc<NodeKey>,
}

impl StoppedNode<'_> {
    /// Gives the rows their stamps, unless they have them. They count as decided `at` a time, or else at the last one that the
    /// database shows: a folder that was copied long ago must not outrank later decisions.
    pub fn stamp_rows(self, at: Option<Timestamp>) -> Result<()> {
        let Self { dir, store, key } = self;
        store.decisions().include_entries_of(&local_group(key));
        if store.decisions().snapshot_at()?.is_some() {
            return Ok(());
        }
        let derived = store.derived();
        keeping::logged::remove_guesses(store)?;
        files::note(dir, &derived)?;
        let me = key.node_id();
        // The decisions of other nodes' moderators come back with their feeds.
        let is_own = |record: &Record| {
            record.read(&MEASURES).is_none_or(|(_, row)| row.node == me)
                && record.read(&TAGS).is_none_or(|(_, row)| row.is_by(&me))
        };
        let is_new = store.get(&OWN_FEED, OWN_FEED_KEY)?.is_none();
        let at = if is_new { Timestamp::default() } else { at.map_or_else(|| last_activity(store), Ok)? };
        Ok(store.decisions().seed(at, &is_own)?)
    }

    /// Applies the batches in the blob folder and from other nodes that the database has not seen. Returns whether that has
    /// changed the settings. Without `adapt`, the files with settings stay as they are.
    pub async fn apply_found(
        self,
        blobs: &Blobs,
        name: &str,
        adapt: Option<AdaptSettings<'_>>,
    ) -> Result<bool> {
        let Self { dir, store, key } = self;
        if store.get(&RESTORED, RESTORED_KEY)? == Some(true) {
            files::note_created(dir, store)?;
        }
        let log = BatchFolder::of_log(dir, key.node_id());
        let inbox = BatchFolder::inbox(dir);
        let mut row = LogRow::read(store)?;
        let (mut batches, mut gaps) = (Vec::new(), Vec::new());
        for folder in [&log, &inbox] {
            for cid in folder.list().into_iter().filter(|cid| !row.knows(cid)) {
                match folder.read(&cid).and_then(|sealed| RecordBatch::open(key, &sealed)) {
                    Ok(batch) => batches.push((cid, batch)),
                    Err(error) => {
                        tracing::warn!("could not read a part of the log of decisions: {error:#}");
                        gaps.push(cid);
                    }
                }
            }
        }
        let read: BTreeSet<_> = batches.iter().map(|(cid, _)| *cid).collect();
        let predecessors = batches.iter().filter_map(|(_, batch)| batch.previous);
        gaps.extend(predecessors.filter(|cid| !read.contains(cid) && !row.knows(cid)));
        LogGaps::note_batches(store, &gaps)?;
        if batches.is_empty() {
            return Ok(false);
        }
        row.obsolete.extend(batches.iter().map(|(cid, _)| *cid));
        let mut union = RecordBatch::union(batches);
        let lacks_entries = entries::has_unknown(store, &union.records)?;
        if lacks_entries || has_later_rows(store, &union)? {
            tracing::info!("adding decisions that are newer than the database");
            self.note_restore()?;
        }
        let has_new_settings = self.apply_rows(&mut union, adapt)?;
        if lacks_entries {
            let catalogue = Catalogue::open(store.derived(), blobs.clone(), key).await?;
            let feeds = Feeds::open(Arc::clone(key), catalogue.clone(), name).await?;
            entries::apply(&catalogue, &feeds, &union.records).await?;
            LogGaps::note_entries(store, count_lost_entries(store, key, &union.records)?)?;
            // An old entry can undo a later row, if the entries after it are missing.
            store.decisions().merge(&union.records, union.snapshot_at)?;
        }
        row.start_over();
        store.put(&LOG, LOG_KEY, &row)?;
        store.durable().await?;
        inbox.list().iter().filter(|cid| row.knows(cid)).for_each(|cid| inbox.remove(cid));
        inbox.remove_if_empty();
        Ok(has_new_settings)
    }

    /// Makes a new database and its settings from the records of other nodes. Their entries wait for the first start, which has
    /// the blobs.
    pub(crate) fn create(self, mut union: RecordBatch) -> Result<()> {
        self.stamp_rows(None)?;
        BatchFolder::inbox(self.dir).write(self.key, &union)?;
        self.note_restore()?;
        self.apply_rows(&mut union, Some(&|_| Ok(())))?;
        Ok(PublicPause::begin(self.store, self.key)?)
    }

    /// Records that other nodes may know more than the database.
    pub(crate) fn note_restore(self) -> Result<(), StoreError> {
        self.store.put(&RESTORED, RESTORED_KEY, &true)?;
        self.store.put(&ASKS_FRIENDS, ASKS_FRIENDS_KEY, &true)?;
        self.store.put(&RESTORED_AT, RESTORED_AT_KEY, &clock::now())?;
        note_older_database(self.store)
    }

    /// Records that the present sessions are from a backup file.
    pub(crate) fn note_old_sessions(self) -> Result<(), StoreError> {
        let keys = self.store.keys(&SESSIONS, None, usize::MAX)?;
        self.store.put(&OLD_SESSIONS, OLD_SESSIONS_KEY, &keys.into_iter().map(ByteBuf::from).collect())
    }

    fn apply_rows(self, union: &mut RecordBatch, adapt: Option<AdaptSettings<'_>>) -> Result<bool> {
        let Self { dir, store, key } = self;
        let is_later = has_later_rows(store, union)?;
        end_old_sessions(store, union)?;
        let has_new_settings = files::restore(dir, store, &mut union.records, adapt)?;
        keep_local_parts(store, &mut union.records)?;
        narrowings::apply_unseen(store, &union.records)?;
        if store.decisions().merge(&union.records, union.snapshot_at)? {
            places::clear_index(store)?;
        }
        if is_later {
            let mut batch = Batch::default();
            union.names.iter().for_each(|video| video.put(&mut batch));
            for key in store.get(&OLD_SESSIONS, OLD_SESSIONS_KEY)?.unwrap_or_default() {
                batch.remove(&SESSIONS, &key);
            }
            store.write(batch)?;
            // The log beside the videos is as new as their entries, unlike a batch from another node.
            if !BatchFolder::inbox(dir).list().is_empty() {
                PublicPause::begin_if_new(store, key)?;
                OutOfDate::begin(store, key)?;
            }
            // The index has the audience of each video.
            _ = std::fs::remove_dir_all(dir.join("search"));
        }
        Ok(has_new_settings)
    }
}

/// Whether the node may still meet members of groups that it has joined after its backup.
pub(crate) fn is_recently_restored(store: &Store) -> Result<bool, StoreError> {
    let at = if_readable(store.get(&RESTORED_AT, RESTORED_AT_KEY))?;
    Ok(at.is_some_and(|at| clock::now().ms_since(at) < RECENT_MS))
}

/// Whether a batch has a decision that the database lacks.
pub(super) fn has_later_rows(store: &Store, batch: &RecordBatch) -> Result<bool, StoreError> {
    for record in &batch.records {
        if store.decisions().is_later(record)? {
            return Ok(true);
        }
    }
    Ok(batch.snapshot_at > store.decisions().snapshot_at()?.unwrap_or_default())
}

/// The recorded entries of the local group that follow a gap, or whose numbers other entries have taken.
fn count_lost_entries(store: &Store, key: &NodeKey, records: &[Record]) -> Result<usize, StoreError> {
    let local = local_group(key).to_bytes();
    let mut lost = 0;
    for (place, recorded) in records.iter().filter_map(|record| record.read(&ENTRIES)) {
        if place.starts_with(&local) {
            lost +=
                usize::from(store.get(&ENTRIES, place)?.is_none_or(|known| known.entry != recorded.entry));
        }
    }
    Ok(lost)
}

/// A later password or lock has ended sessions, which the log does not have.
fn end_old_sessions(store: &Store, batch: &RecordBatch) -> Result<(), StoreError> {
    for record in batch.records.iter().filter(|record| record.is_in(&ACCOUNTS)) {
        if store.decisions().is_later(record)? {
            let mut ended = Batch::default();
            store.keys(&SESSIONS, None, usize::MAX)?.iter().for_each(|key| ended.remove(&SESSIONS, key));
            return store.write(ended);
        }
    }
    Ok(())
}

/// Some rows mix a decision with facts that only this database has right.
fn keep_local_parts(store: &Store, records: &mut Vec<Record>) -> Result<(), StoreError> {
    let mut former_homes = Vec::new();
    // The entries of the record's feed are not in the database. Other nodes send them.
    let restarted = |own: OwnFeed| OwnFeed { head: None, incarnation: clock::now().0, ..own };
    for record in records.iter_mut() {
        if let Some((key, own)) = record.read(&OWN_FEEDS) {
            let known = if_readable(store.get(&OWN_FEEDS, key))?;
            record.set(&OwnFeed { left: own.left, ..known.unwrap_or_else(|| restarted(own)) });
        } else if let Some((_, own)) = record.read(&OWN_FEED).filter(|(key, _)| *key == OWN_FEED_KEY) {
            let known = store.get(&OWN_FEED, OWN_FEED_KEY)?;
            // A node that has started with only its key has founded another first group.
            let group = own.group.to_bytes();
            if known.as_ref().is_some_and(|known| known.group != own.group)
                && store.get(&OWN_FEEDS, &group)?.is_none()
            {
                let mut batch = Batch::default();
                batch.put(&OWN_FEEDS, &group, &restarted(own.clone()));
                former_homes.extend(Record::all_in(batch, record.at));
            }
            record.set(&known.unwrap_or_else(|| restarted(own)));
        } else if let Some((key, mut peer)) = record.read(&PEERS)
            && let Some(known) = if_readable(store.get(&PEERS, key))?
        {
            peer.addresses.retain(|address| !known.addresses.contains(address));
            peer.addresses.splice(..0, known.addresses);
            peer.seen = peer.seen.max(known.seen);
            record.set(&peer);
        } else if let Some((key, choices)) = record.read(&CHOICES)
            && let Some(known) = if_readable(store.get(&CHOICES, key))?
        {
            record.set(&choices.with_later_choice_of_group(known));
        }
    }
    records.extend(former_homes);
    Ok(())
}

/// A time after every snapshot that a release has made of this database.
fn last_activity(store: &Store) -> Result<Timestamp, StoreError> {
    let times = [
        if_readable(store.get(&BACKUP_AT, BACKUP_KEY))?,
        if_readable(store.get(&PEER_BACKUP, PEER_BACKUP_KEY))?.map(|backup| backup.at),
        if_readable(store.get(&LATEST_RECORDS, b"latest_records"))?.map(|(at, _)| at),
        store.scan(&ACTIONS, b"", None, 1).unwrap_or_default().first().map(|(_, action)| action.at),
        store.readable(&PEERS)?.iter().map(|(_, peer)| peer.seen).max(),
    ];
    Ok(times.into_iter().flatten().max().unwrap_or_default().min(clock::now()).plus_ms(1))
}
