//! Playback state of a user's videos: positions and watched marks. The newest change wins, from whichever device it comes.

use std::collections::BTreeSet;

use horahora_protocol::{NodeId, Timestamp, VideoId};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::clock;
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast;

use super::{exists, personal_lists::is_history_paused, unfinished::Unfinished};

/// Positions and watched marks by account and video.
pub const PROGRESS: Table<Progress> = Table::named("progress");

/// Maximum number of videos per user. Beyond it, the ones with the oldest change are forgotten.
pub const MAX_POSITIONS: usize = 10_000;
/// Positions before this one count as the beginning. In short videos it is a twentieth of the duration.
const BEGUN_MS: u64 = 15_000;
/// Number of finished videos among which the home page looks for series. It covers some weeks of watching.
const LATEST_FINISHED: usize = 200;
/// Maximum number of changes that wait for a connection to an app.
const MAX_WAITING: usize = 64;

/// A position that playback reached.
#[derive(Debug, Clone)]
pub struct Playback {
    pub video: VideoId,
    pub position_ms: u64,
    /// Duration of the video, or 0 if it is unknown.
    pub duration_ms: u64,
    /// Time at which the position was reached.
    pub at: Timestamp,
}

/// A row of [`PROGRESS`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Progress {
    /// Position at which playback was stopped. 0 for a video that was watched to the end.
    pub position_ms: u64,
    /// Duration of the video, or 0 if it was unknown.
    pub duration_ms: u64,
    /// Whether the video was watched to the end at least once.
    pub watched: bool,
    /// Time of the last change.
    pub at: Timestamp,
}

impl Progress {
    /// The state after playback reached a position. `before` is the previous state.
    fn reached(before: Option<Self>, played: &Playback) -> Self {
        let Playback { position_ms, duration_ms, at, .. } = *played;
        let duration_ms = if duration_ms > 0 { duration_ms } else { before.map_or(0, |row| row.duration_ms) };
        // The last tenth is usually credits.
        let ends = duration_ms > 0 && position_ms > duration_ms - duration_ms / 10;
        let watched = ends || before.is_some_and(|row| row.watched);
        Self { position_ms: if ends { 0 } else { position_ms }, duration_ms, watched, at }
    }

    /// Position at which playback begins the next time.
    #[must_use]
    pub fn resume_ms(&self) -> u64 {
        let begun = if self.duration_ms > 0 { BEGUN_MS.min(self.duration_ms / 20) } else { BEGUN_MS };
        if self.position_ms >= begun { self.position_ms } else { 0 }
    }

    /// Watched part of the video, from 0 to 1. None if the video was not begun or its duration is unknown.
    #[must_use]
    pub fn share(&self) -> Option<f64> {
        let known = self.resume_ms() > 0 && self.duration_ms > 0;
        known.then(|| (self.position_ms as f64 / self.duration_ms as f64).min(1.0))
    }
}

fn progress_key(user: &NodeId, video: &str) -> Vec<u8> {
    [user.public_key().as_slice(), video.as_bytes()].concat()
}

/// The positions and watched marks of all users.
#[derive(Debug, Clone)]
pub struct Positions {
    store: Store,
    unfinished: Unfinished,
    changes: broadcast::Sender<(NodeId, VideoId)>,
}

impl Positions {
    pub(super) fn new(store: Store) -> Self {
        Self { store, unfinished: Unfinished::default(), changes: broadcast::Sender::new(MAX_WAITING) }
    }

    /// Notifies the user's apps that the web interface changed the position or a mark of a video.
    pub fn notify_apps(&self, user: &NodeId, video: &VideoId) {
        // Without a connected app, nobody receives it.
        let _ = self.changes.send((*user, video.clone()));
    }

    /// Receives the user and the video of each change in the web interface.
    #[must_use]
    pub fn changes(&self) -> broadcast::Receiver<(NodeId, VideoId)> {
        self.changes.subscribe()
    }

    /// The playback state of a video. None if the user never played it.
    pub fn get(&self, user: &NodeId, video: &VideoId) -> Result<Option<Progress>, StoreError> {
        self.store.get(&PROGRESS, &progress_key(user, video.as_str()))
    }

    /// The playback states of all videos, last changed first.
    pub fn all(&self, user: &NodeId) -> Result<Vec<(VideoId, Progress)>, StoreError> {
        let prefix = progress_key(user, "");
        let rows = self.store.scan(&PROGRESS, &prefix, None, usize::MAX)?;
        let video = |key: &[u8]| std::str::from_utf8(&key[prefix.len()..]).ok()?.parse::<VideoId>().ok();
        let mut rows: Vec<_> = rows.into_iter().filter_map(|(key, row)| Some((video(&key)?, row))).collect();
        rows.sort_by(|(a, row), (b, other)| other.at.cmp(&row.at).then_with(|| a.as_str().cmp(b.as_str())));
        Ok(rows)
    }

    /// The videos that the user began and did not finish, last watched first.
    pub fn unfinished(&self, user: &NodeId) -> Result<Vec<(VideoId, Progress)>, StoreError> {
        let mut rows = self.current(user)?;
        rows.retain(|(_, row)| row.resume_ms() > 0);
        Ok(rows)
    }

    /// The unfinished videos and the latest finished ones, last watched first.
    pub fn current(&self, user: &NodeId) -> Result<Vec<(VideoId, Progress)>, StoreError> {
        self.unfinished.of(user, || {
            let mut rows = self.all(user)?;
            let mut finished = 0;
            rows.retain(|(_, row)| {
                finished += usize::from(row.watched);
                row.resume_ms() > 0 || (row.watched && finished <= LATEST_FINISHED)
            });
            Ok(rows)
        })
    }

    /// Saves the positions that playback reached. Returns false while the watch history is paused, and saves nothing then.
    pub fn play(&self, user: &NodeId, played: &[Playback]) -> Result<bool, StoreError> {
        let _changing = self.store.changing();
        if is_history_paused(&self.store, user)? {
            return Ok(false);
        }
        let row = |played: &Playback| {
            let before = self.get(user, &played.video)?;
            Ok((played.video.clone(), Progress::reached(before, played)))
        };
        self.put(user, &played.iter().map(row).collect::<Result<Vec<_>, StoreError>>()?)?;
        Ok(true)
    }

    /// Marks a video as watched or not watched, and resets its position.
    pub fn set_watched(&self, user: &NodeId, video: &VideoId, watched: bool) -> Result<(), StoreError> {
        let _changing = self.store.changing();
        let duration_ms = self.get(user, video)?.map_or(0, |row| row.duration_ms);
        let row = Progress { position_ms: 0, duration_ms, watched, at: clock::now() };
        self.put(user, &[(video.clone(), row)])
    }

    /// Resets the position of a video, so that it is no longer unfinished. The watched mark stays.
    pub fn rewind(&self, user: &NodeId, video: &VideoId) -> Result<(), StoreError> {
        let watched = self.get(user, video)?.is_some_and(|row| row.watched);
        if watched { self.set_watched(user, video, true) } else { self.forget(user, Some(video)) }
    }

    /// Forgets the position and the watched mark of one video or of all videos.
    pub fn forget(&self, user: &NodeId, video: Option<&VideoId>) -> Result<(), StoreError> {
        let _changing = self.store.changing();
        let mut batch = Batch::default();
        self.clear(user, video, &mut batch)?;
        self.write(user, batch)
    }

    /// Writes a change of a user's positions.
    pub(super) fn write(&self, user: &NodeId, batch: Batch) -> Result<(), StoreError> {
        self.store.write(batch)?;
        self.unfinished.changed(user);
        Ok(())
    }

    pub(super) fn clear(
        &self,
        user: &NodeId,
        video: Option<&VideoId>,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        if let Some(video) = video {
            batch.remove(&PROGRESS, &progress_key(user, video.as_str()));
            return Ok(());
        }
        for (video, _) in self.all(user)? {
            batch.remove(&PROGRESS, &progress_key(user, video.as_str()));
        }
        Ok(())
    }

    /// Writes the states that are newer than the stored ones. The caller holds the lock of the store.
    pub(super) fn put(&self, user: &NodeId, rows: &[(VideoId, Progress)]) -> Result<(), StoreError> {
        // The account may have been deleted meanwhile.
        if !exists(&self.store, user)? {
            return Ok(());
        }
        let (now, mut batch, mut new) = (clock::now(), Batch::default(), BTreeSet::new());
        for (video, row) in rows.iter().take(MAX_POSITIONS) {
            let key = progress_key(user, video.as_str());
            // Clocks of devices and other nodes may be wrong. A time in the future would block all later changes.
            let row = Progress { at: row.at.min(now), ..*row };
            match self.store.get_after(&batch, &PROGRESS, &key)? {
                Some(old) if old.at.min(now) > row.at => continue,
                Some(_) => {}
                None => _ = new.insert(video),
            }
            batch.put(&PROGRESS, &key, &row);
        }
        if !new.is_empty() {
            for (video, _) in self.all(user)?.iter().skip(MAX_POSITIONS - new.len()) {
                batch.remove(&PROGRESS, &progress_key(user, video.as_str()));
            }
        }
        self.write(user, batch)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::{Accounts, Rank};

    fn video(number: usize) -> VideoId {
        format!("niconico:sm{number}").parse().unwrap()
    }

    #[test]
    fn a_finished_video_is_marked_and_begins_again() {
        let at = Timestamp(5);
        let reached = |before, position_ms, duration_ms| {
            Progress::reached(before, &Playback { video: video(1), position_ms, duration_ms, at })
        };
        let played = |before, position_ms| reached(before, position_ms, 100_000);
        let row = played(None, 40_000);
        assert_eq!((row.resume_ms(), row.share(), row.watched), (40_000, Some(0.4), false));
        assert!(!played(None, 90_000).watched);
        let row = played(Some(row), 90_001);
        assert_eq!((row.resume_ms(), row.share(), row.watched), (0, None, true));
        let again = played(Some(row), 20_000);
        assert_eq!((again.resume_ms(), again.watched), (20_000, true), "the mark stays");
        assert_eq!(played(None, 4_999).resume_ms(), 0, "hardly begun");
        let unknown = reached(None, 20_000, 0);
        assert_eq!((unknown.resume_ms(), unknown.share(), unknown.watched), (20_000, None, false));
        assert!(reached(Some(row), u64::MAX, 0).watched);
    }

    #[tokio::test]
    async fn the_newest_change_wins_and_all_go_with_the_account() {
        let dir = tempfile::tempdir().unwrap();
        let accounts = Accounts::new(Store::open(dir.path()).unwrap());
        let ada = accounts.make("ada", "correct horse", Rank::Admin).await.unwrap().id;
        let bob = accounts.make("bob", "correct horse", Rank::Viewer).await.unwrap().id;
        let played = |number, position_ms, at| Playback {
            video: video(number),
            position_ms,
            duration_ms: 100_000,
            at: Timestamp(at),
        };
        let play = |user: &NodeId, number, position_ms, at| {
            accounts.positions.play(user, &[played(number, position_ms, at)]).unwrap()
        };
        let at = |user: &NodeId, number| {
            accounts.positions.get(user, &video(number)).unwrap().unwrap().position_ms
        };
        play(&bob, 1, 30_000, 20);
        play(&bob, 1, 50_000, 10);
        assert_eq!(at(&bob, 1), 30_000, "an older change from another device");
        play(&bob, 2, 40_000, 30);
        play(&bob, 3, 95_000, 40);
        let left: Vec<_> =
            accounts.positions.unfinished(&bob).unwrap().into_iter().map(|(video, _)| video).collect();
        assert_eq!(left, [video(2), video(1)]);
        assert!(accounts.positions.unfinished(&ada).unwrap().is_empty());
        assert_eq!(accounts.last_watched(false).unwrap().len(), 3);
        assert_eq!(accounts.last_watched(true).unwrap(), BTreeMap::from([(video(3), Timestamp(40))]));

        play(&bob, 1, 60_000, u64::MAX);
        play(&bob, 1, 70_000, u64::MAX);
        assert_eq!(at(&bob, 1), 70_000, "a wrong clock blocks nothing");
        accounts.positions.rewind(&bob, &video(1)).unwrap();
        assert!(accounts.positions.get(&bob, &video(1)).unwrap().is_none());
        accounts.positions.rewind(&bob, &video(3)).unwrap();
        assert!(accounts.positions.get(&bob, &video(3)).unwrap().unwrap().watched);
        accounts.lists.set_paused(&bob, true).unwrap();
        play(&bob, 4, 50_000, 50);
        assert!(accounts.positions.get(&bob, &video(4)).unwrap().is_none(), "the history is paused");
        accounts.lists.set_paused(&bob, false).unwrap();

        let many: Vec<_> = (0..MAX_POSITIONS).map(|number| played(number + 10, 50_000, 100)).collect();
        accounts.positions.play(&bob, &many).unwrap();
        play(&bob, 5, 50_000, 200);
        assert_eq!(accounts.positions.all(&bob).unwrap().len(), MAX_POSITIONS);
        assert_eq!(at(&bob, 5), 50_000);
        assert!(accounts.positions.get(&bob, &video(2)).unwrap().is_none(), "the oldest ones are forgotten");

        accounts.remove(&bob).await.unwrap();
        play(&bob, 5, 50_000, 300);
        assert!(accounts.positions.all(&bob).unwrap().is_empty());
    }
}
