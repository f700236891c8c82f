//! Imports the watch history of another program. A file can have millions of entries, so only those stay in memory that can
//! still get a place.

use std::{
    cmp::Reverse,
    collections::{HashMap, HashSet},
};

use horahora_accounts::{Accounts, MAX_POSITIONS, PersonalList, Playback};
use horahora_import_readers::{FileError, HistoryEntry, Watched, fingerprint};
use horahora_protocol::{NodeId, VideoId};
use horahora_storage::db::StoreError;

/// Maximum number of different videos in a file. Counting them takes up to 60 MB.
const MAX_VIDEOS: usize = 2_000_000;

/// The import of a history into an account.
#[derive(Debug)]
pub struct HistoryImport {
    accounts: Accounts,
    person: NodeId,
    /// The videos in the history of the account.
    known: HashSet<VideoId>,
    /// Fingerprints of all other videos.
    missing: HashSet<u64>,
    /// The records that later lines of the file delete.
    deleted: HashSet<u64>,
    new: Candidates,
    played: Candidates,
}

/// The result of an import.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ImportedHistory {
    /// Number of videos in the file that the history did not have.
    pub missing: usize,
    /// Number of those for which it had space.
    pub added: usize,
}

impl HistoryImport {
    /// Begins an import.
    pub fn new(accounts: Accounts, person: NodeId) -> Result<Self, StoreError> {
        let known = accounts
            .lists
            .videos(&person, PersonalList::History)?
            .into_iter()
            .map(|(video, _)| video)
            .collect();
        Ok(Self {
            accounts,
            person,
            known,
            missing: HashSet::new(),
            deleted: HashSet::new(),
            new: Candidates::default(),
            played: Candidates::default(),
        })
    }

    /// Adds an entry. Archived videos get a place first, then recently watched ones.
    ///
    /// # Errors
    /// If the file has too many videos.
    pub fn add(
        &mut self,
        entry: HistoryEntry,
        is_archived: impl FnOnce(&VideoId) -> bool,
    ) -> Result<(), FileError> {
        match entry {
            HistoryEntry::Deleted(record) => _ = self.deleted.insert(record),
            HistoryEntry::Watched(watched) => {
                if let Some(record) = &watched.record {
                    self.deleted.remove(record);
                }
                if watched.position_ms > 0 {
                    self.played.add(watched.clone(), false);
                }
                if !self.known.contains(&watched.video) {
                    self.missing.insert(fingerprint(watched.video.as_str()));
                    let is_preferred = is_archived(&watched.video);
                    self.new.add(watched, is_preferred);
                }
            }
        }
        if self.missing.len() + self.deleted.len() > MAX_VIDEOS {
            return Err(FileError::TooMany { what: "videos", limit: MAX_VIDEOS });
        }
        Ok(())
    }

    /// Saves the videos and their positions.
    pub fn finish(mut self) -> Result<ImportedHistory, StoreError> {
        let is_deleted =
            |watched: &Watched| watched.record.is_some_and(|record| self.deleted.contains(&record));
        let played = self.played.take_best().filter(|watched| !is_deleted(watched));
        let playback = |Watched { video, at, position_ms, duration_ms, .. }| Playback {
            video,
            position_ms,
            duration_ms,
            at,
        };
        self.accounts.positions.play(&self.person, &played.map(playback).collect::<Vec<_>>())?;
        let (deleted, new): (Vec<_>, Vec<_>) = self.new.take_best().partition(is_deleted);
        let remaining = PersonalList::History
            .limit()
            .saturating_sub(self.accounts.lists.videos(&self.person, PersonalList::History)?.len());
        let added: Vec<_> =
            new.into_iter().take(remaining).map(|watched| (watched.video, watched.at)).collect();
        self.accounts.lists.fill(&self.person, PersonalList::History, &added)?;
        Ok(ImportedHistory { missing: self.missing.len().saturating_sub(deleted.len()), added: added.len() })
    }
}

/// The latest entry of each video, and whether it is preferred. Holds at least the best [`MAX_POSITIONS`].
#[derive(Debug, Default)]
struct Candidates(HashMap<VideoId, (Watched, bool)>);

impl Candidates {
    fn add(&mut self, watched: Watched, is_preferred: bool) {
        if self.0.get(&watched.video).is_none_or(|(known, _)| known.at <= watched.at) {
            self.0.insert(watched.video.clone(), (watched, is_preferred));
        }
        if self.0.len() >= 2 * MAX_POSITIONS {
            let mut ranks: Vec<_> = self.0.values().map(rank).collect();
            let (_, &mut (rank, video), _) = ranks.select_nth_unstable(MAX_POSITIONS);
            let first_dropped = (rank, video.clone());
            self.0.retain(|_, entry| self::rank(entry) < (first_dropped.0, &first_dropped.1));
        }
    }

    fn take_best(&mut self) -> impl Iterator<Item = Watched> + use<> {
        let mut all: Vec<_> = std::mem::take(&mut self.0).into_values().collect();
        all.sort_unstable_by(|a, b| rank(a).cmp(&rank(b)));
        all.into_iter().map(|(watched, _)| watched)
    }
}

/// The best entry has the lowest rank.
fn rank((watched, is_preferred): &(Watched, bool)) -> (Reverse<(bool, u64)>, &VideoId) {
    (Reverse((*is_preferred, watched.at.0)), &watched.video)
}

#[cfg(test)]
mod tests {
    use horahora_accounts::Rank;
    use horahora_protocol::Timestamp;
    use horahora_storage::db::Store;

    use super::*;

    #[tokio::test]
    async fn archived_and_recent_videos_of_a_long_history_are_added_but_deleted_ones_are_not() {
        let dir = tempfile::tempdir().unwrap();
        let accounts = Accounts::new(Store::open(dir.path()).unwrap());
        let ada = accounts.make("ada", "correct horse", Rank::Viewer).await.unwrap().id;
        let video = |number: u64| format!("niconico:sm{number}").parse::<VideoId>().unwrap();
        let watched = |number: u64| {
            let (video, at) = (video(number), Timestamp(number));
            HistoryEntry::Watched(Watched { video, at, position_ms: 0, duration_ms: 0, record: Some(number) })
        };
        let (mut import, last) =
            (HistoryImport::new(accounts.clone(), ada).unwrap(), 3 * MAX_POSITIONS as u64);
        for entry in (1..=last).chain([2]).map(watched).chain([HistoryEntry::Deleted(last)]) {
            import.add(entry, |id| *id == video(1)).unwrap();
        }
        assert!(import.new.0.len() < 2 * MAX_POSITIONS);
        assert_eq!(
            import.finish().unwrap(),
            ImportedHistory { missing: 3 * MAX_POSITIONS - 1, added: 1_000 }
        );
        let history =
            accounts.lists.videos(&ada, PersonalList::History).unwrap().into_iter().map(|(_, at)| at.0);
        assert!(history.eq((last - 999..last).rev().chain([1])));
    }
}
