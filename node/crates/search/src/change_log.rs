//! Records when each video appeared in lists, changed, or disappeared. Apps that keep their own copy of the library read it.
//!
//! Only the latest change of each video is stored, so the log grows with the archive and not with time.

use horahora_ledger::groups::Visibility;
use horahora_protocol::{Timestamp, VideoId};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::VideoRow,
};
use horahora_system::clock;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

/// The latest state of each video that was ever listed, by video ID.
const LISTINGS: Table<Listing> = Table::named("listings");
/// The same videos by the time of their latest change, followed by their ID.
const CHANGES: Table<VideoId> = Table::named("listing_changes");
/// Videos per write. Their rows fit into a redo record, which costs less than a transaction.
const WRITTEN_VIDEOS: usize = 250;

/// The state of a video in lists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listed {
    /// The audience of the video.
    pub visibility: Visibility,
    /// Hash of everything that lists show.
    fingerprint: u64,
}

impl Listed {
    pub(super) fn fingerprint(row: &VideoRow, title: &str) -> u64 {
        let shown =
            (title, &row.creator, &row.creator_id, &row.tags, row.duration_ms, row.published_at, row.poster);
        // The manifest has the description, the thumbnail and the subtitles.
        let bytes = serde_ipld_dagcbor::to_vec(&(shown, row.manifest)).expect("a row has a DAG-CBOR form");
        super::number(&bytes)
    }

    pub(super) fn new(visibility: Visibility, fingerprint: u64) -> Self {
        Self { visibility, fingerprint }
    }
}

/// The history of a video in lists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listing {
    /// Time at which the video was listed first.
    pub added: Timestamp,
    /// Time of the latest change.
    pub changed: Timestamp,
    /// None if the video is hidden or gone.
    pub current: Option<Listed>,
    /// The widest audience that the video ever had. Nobody else may learn that it disappeared.
    pub widest: Visibility,
}

/// A reader's position in the log.
#[derive(Debug, Clone)]
pub struct Cursor(Vec<u8>);

impl Cursor {
    /// The position before all changes at or after a time.
    #[must_use]
    pub fn at(time: Timestamp) -> Self {
        Self(time.0.to_be_bytes().to_vec())
    }
}

/// Handle to the log. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ChangeLog {
    store: Store,
    /// Time of the newest change.
    newest: watch::Sender<Timestamp>,
}

impl ChangeLog {
    pub(super) fn open(store: Store) -> Result<Self, StoreError> {
        let last = store.ends(&CHANGES, b"", 1)?.pop();
        let newest = last.and_then(|(key, _)| key.first_chunk().copied()).map_or(0, u64::from_be_bytes);
        Ok(Self { store, newest: watch::Sender::new(Timestamp(newest)) })
    }

    /// Notifies after new changes.
    #[must_use]
    pub fn subscribe(&self) -> watch::Receiver<Timestamp> {
        self.newest.subscribe()
    }

    /// Reads up to `limit` changes, oldest first, and moves the cursor behind them.
    pub fn read(&self, cursor: &mut Cursor, limit: usize) -> Result<Vec<(VideoId, Listing)>, StoreError> {
        let mut changes = Vec::new();
        for (key, video) in self.store.scan(&CHANGES, b"", Some(&cursor.0), limit)? {
            let listing = self.store.get(&LISTINGS, video.as_str().as_bytes())?;
            changes.extend(listing.map(|listing| (video, listing)));
            cursor.0 = key;
        }
        Ok(changes)
    }

    /// Stores the states that differ from the known ones. Only one task may call this.
    pub(super) fn record(&self, states: &[(VideoId, Option<Listed>)]) -> Result<(), StoreError> {
        states.chunks(WRITTEN_VIDEOS).try_for_each(|states| self.write(states))
    }

    fn write(&self, states: &[(VideoId, Option<Listed>)]) -> Result<(), StoreError> {
        // Readers would miss a change before their cursor, so a clock that was set back does not count.
        let now = clock::now().max(self.newest.borrow().plus_ms(1));
        let mut batch = Batch::default();
        for (video, current) in states {
            let id = video.as_str().as_bytes();
            let key = |time: Timestamp| [&time.0.to_be_bytes(), id].concat();
            let old = self.store.get(&LISTINGS, id)?;
            let audiences = [old.map(|old| old.widest), current.map(|listed| listed.visibility)];
            let Some(widest) = audiences.into_iter().flatten().min() else { continue };
            if let Some(old) = old {
                if old.current == *current {
                    continue;
                }
                batch.remove(&CHANGES, &key(old.changed));
            }
            let added = old.map_or(now, |old| old.added);
            batch.put(&LISTINGS, id, &Listing { added, changed: now, current: *current, widest });
            batch.put(&CHANGES, &key(now), video);
        }
        if !batch.is_empty() {
            self.store.write(batch)?;
            self.newest.send_replace(now);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn readers_get_the_latest_change_of_each_video_once() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let log = ChangeLog::open(store.clone()).unwrap();
        let [first, second, hidden]: [VideoId; 3] = ["a:1", "a:2", "a:3"].map(|id| id.parse().unwrap());
        let public = Some(Listed::new(Visibility::Public, 1));
        let private = Some(Listed::new(Visibility::Trusted, 1));
        let mut cursor = Cursor::at(Timestamp(0));
        let mut unread = |log: &ChangeLog| -> Vec<_> {
            let changes = log.read(&mut cursor, 10).unwrap().into_iter();
            changes.map(|(video, listing)| (video, listing.current, listing.widest)).collect()
        };

        log.record(&[(first.clone(), public), (second.clone(), private), (hidden, None)]).unwrap();
        assert_eq!(
            unread(&log),
            [(first.clone(), public, Visibility::Public), (second.clone(), private, Visibility::Trusted)]
        );
        log.record(&[(first.clone(), public)]).unwrap();
        assert_eq!(unread(&log), []);

        let reopened = ChangeLog::open(store).unwrap();
        reopened.record(&[(first.clone(), private)]).unwrap();
        reopened.record(&[(first.clone(), None)]).unwrap();
        assert_eq!(unread(&reopened), [(first, None, Visibility::Public)]);
        assert_eq!(reopened.read(&mut Cursor::at(Timestamp(0)), 10).unwrap().len(), 2);
    }
}
