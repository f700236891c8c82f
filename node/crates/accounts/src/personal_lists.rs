//! Personal lists of a user: favourites, videos to watch later, watch history and followed searches. They are never sent to other nodes.

use horahora_protocol::{NodeId, Timestamp, VideoId};
use horahora_storage::{
    db::{Batch, Pace, Store, StoreError},
    tables::SHELVES,
};
use horahora_system::clock;

use super::{AccountError, Positions, exists};

/// A personal list of videos.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PersonalList {
    /// Videos that the user marked.
    Favourites,
    /// Videos that the user wants to watch later.
    Later,
    /// Videos that the user watched.
    History,
}

impl PersonalList {
    fn tag(self) -> u8 {
        match self {
            Self::Favourites => b'f',
            Self::Later => b'w',
            Self::History => b'h',
        }
    }

    /// Maximum number of videos.
    #[must_use]
    pub fn limit(self) -> usize {
        match self {
            Self::Favourites => 10_000,
            // The watch page lists all videos to watch later beside the player.
            Self::Later | Self::History => 1_000,
        }
    }
}

/// Maximum number of followed searches. All of them run when the user checks for new videos.
const MAX_FOLLOWED: usize = 50;
/// Letters for followed searches and for playlists in keys of the table `SHELVES`.
const SEARCHES: u8 = b's';
pub(super) const PLAYLISTS: u8 = b'l';

/// Key of a row that means that the watch history is paused. Video IDs are never empty.
const PAUSED: &[u8] = b"";

fn key(user: &NodeId, list: PersonalList, video: &[u8]) -> Vec<u8> {
    row_key(user, list.tag(), video)
}

pub(super) fn row_key(user: &NodeId, letter: u8, item: &[u8]) -> Vec<u8> {
    [user.public_key().as_slice(), &[letter], item].concat()
}

pub(super) fn latest_first(
    store: &Store,
    user: &NodeId,
    letter: u8,
) -> Result<Vec<(String, Timestamp)>, StoreError> {
    let prefix = row_key(user, letter, b"");
    let rows = store.scan(&SHELVES, &prefix, None, usize::MAX)?;
    let text = |key: Vec<u8>| String::from_utf8(key[prefix.len()..].to_vec()).ok();
    let mut rows: Vec<_> = rows.into_iter().filter_map(|(key, at)| Some((text(key)?, at))).collect();
    rows.sort_by(|(a, at), (b, bt)| bt.cmp(at).then_with(|| a.cmp(b)));
    Ok(rows)
}

pub(super) fn is_history_paused(store: &Store, user: &NodeId) -> Result<bool, StoreError> {
    Ok(store.get(&SHELVES, &key(user, PersonalList::History, PAUSED))?.is_some())
}

/// The personal lists of all users.
#[derive(Debug, Clone)]
pub struct PersonalLists {
    pub(super) store: Store,
    pub(super) positions: Positions,
}

impl PersonalLists {
    /// The videos in a list with the time at which they were added, newest first.
    pub fn videos(&self, user: &NodeId, list: PersonalList) -> Result<Vec<(VideoId, Timestamp)>, StoreError> {
        let rows = latest_first(&self.store, user, list.tag())?;
        Ok(rows.into_iter().filter_map(|(id, at)| Some((id.parse().ok()?, at))).collect())
    }

    /// The searches that a user follows, in the form of a URL query, newest first.
    pub fn followed(&self, user: &NodeId) -> Result<Vec<(String, Timestamp)>, StoreError> {
        latest_first(&self.store, user, SEARCHES)
    }

    /// Whether a user follows a search.
    pub fn follows(&self, user: &NodeId, search: &str) -> Result<bool, StoreError> {
        Ok(self.store.get(&SHELVES, &row_key(user, SEARCHES, search.as_bytes()))?.is_some())
    }

    /// Follows or unfollows a search.
    ///
    /// # Errors
    /// If the user follows too many searches.
    pub fn set_followed(&self, user: &NodeId, search: &str, followed: bool) -> Result<(), AccountError> {
        let _changing = self.store.changing();
        let key = row_key(user, SEARCHES, search.as_bytes());
        let mut batch = Batch::default();
        if !followed {
            batch.remove(&SHELVES, &key);
        } else if exists(&self.store, user)? && !self.follows(user, search)? {
            if self.followed(user)?.len() >= MAX_FOLLOWED {
                return Err(AccountError::FollowsMany(MAX_FOLLOWED));
            }
            batch.put(&SHELVES, &key, &clock::now());
        }
        Ok(self.store.write(batch)?)
    }

    /// Whether a list contains a video.
    pub fn contains(&self, user: &NodeId, list: PersonalList, video: &VideoId) -> Result<bool, StoreError> {
        Ok(self.store.get(&SHELVES, &key(user, list, video.as_str().as_bytes()))?.is_some())
    }

    /// Adds a video at the start of a list. In a full history, it replaces the oldest one. Does nothing if the history is
    /// paused.
    ///
    /// # Errors
    /// If the list is full.
    pub fn add(&self, user: &NodeId, list: PersonalList, video: &VideoId) -> Result<(), AccountError> {
        let _changing = self.store.changing();
        // The account may have been deleted meanwhile.
        if !exists(&self.store, user)? || (list == PersonalList::History && self.is_paused(user)?) {
            return Ok(());
        }
        let mut batch = Batch::default();
        if !self.contains(user, list, video)? {
            let videos = self.videos(user, list)?;
            if videos.len() >= list.limit() {
                let Some((oldest, _)) = videos.last().filter(|_| list == PersonalList::History) else {
                    return Err(AccountError::Full(list.limit()));
                };
                batch.remove(&SHELVES, &key(user, list, oldest.as_str().as_bytes()));
            }
        }
        batch.put(&SHELVES, &key(user, list, video.as_str().as_bytes()), &clock::now());
        let pace = if list == PersonalList::History { Pace::Daily } else { Pace::Urgent };
        Ok(self.store.paced(pace).write(batch)?)
    }

    /// Adds imported videos to an empty list, up to its maximum.
    pub fn fill(
        &self,
        user: &NodeId,
        list: PersonalList,
        videos: &[(VideoId, Timestamp)],
    ) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        for (video, at) in videos.iter().take(list.limit()) {
            // The other node's clock may be wrong.
            let at = (*at).min(clock::now());
            batch.put(&SHELVES, &key(user, list, video.as_str().as_bytes()), &at);
        }
        self.store.write(batch)
    }

    /// Removes one video or all videos from a list. Videos that leave the watch history also lose their position and watched
    /// mark.
    pub fn remove(
        &self,
        user: &NodeId,
        list: PersonalList,
        video: Option<&VideoId>,
    ) -> Result<(), StoreError> {
        let _changing = self.store.changing();
        let mut batch = Batch::default();
        match video {
            Some(video) => batch.remove(&SHELVES, &key(user, list, video.as_str().as_bytes())),
            None => self.clear_list(user, list, &mut batch)?,
        }
        if list == PersonalList::History {
            self.positions.clear(user, video, &mut batch)?;
        }
        self.positions.write(user, batch)
    }

    /// Whether the watch history is paused.
    pub fn is_paused(&self, user: &NodeId) -> Result<bool, StoreError> {
        is_history_paused(&self.store, user)
    }

    /// Pauses or resumes the watch history.
    pub fn set_paused(&self, user: &NodeId, paused: bool) -> Result<(), StoreError> {
        let _changing = self.store.changing();
        let key = key(user, PersonalList::History, PAUSED);
        if paused { self.store.put(&SHELVES, &key, &clock::now()) } else { self.store.remove(&SHELVES, &key) }
    }

    pub(super) fn clear(&self, user: &NodeId, batch: &mut Batch) -> Result<(), StoreError> {
        batch.remove(&SHELVES, &key(user, PersonalList::History, PAUSED));
        for (search, _) in self.followed(user)? {
            batch.remove(&SHELVES, &row_key(user, SEARCHES, search.as_bytes()));
        }
        let all = [PersonalList::Favourites, PersonalList::Later, PersonalList::History];
        all.into_iter().try_for_each(|list| self.clear_list(user, list, batch))
    }

    fn clear_list(&self, user: &NodeId, list: PersonalList, batch: &mut Batch) -> Result<(), StoreError> {
        for (video, _) in self.videos(user, list)? {
            batch.remove(&SHELVES, &key(user, list, video.as_str().as_bytes()));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Accounts, Rank};

    #[tokio::test]
    async fn personal_lists_belong_to_one_user_and_are_deleted_with_the_account() {
        let dir = tempfile::tempdir().unwrap();
        let accounts = Accounts::new(Store::open(dir.path()).unwrap());
        let ada = accounts.make("ada", "correct horse", Rank::Admin).await.unwrap().id;
        let bob = accounts.make("bob", "correct horse", Rank::Viewer).await.unwrap().id;
        let video = |number: usize| format!("niconico:sm{number}").parse::<VideoId>().unwrap();
        let on = |user: &NodeId, list| {
            let list = accounts.lists.videos(user, list).unwrap();
            list.into_iter().map(|(video, _)| video.to_string()).collect::<Vec<_>>()
        };
        accounts.lists.add(&ada, PersonalList::Favourites, &video(9)).unwrap();
        accounts.lists.add(&ada, PersonalList::Later, &video(8)).unwrap();
        accounts.lists.add(&ada, PersonalList::History, &video(9)).unwrap();
        accounts.lists.add(&bob, PersonalList::History, &video(1)).unwrap();
        assert_eq!(on(&ada, PersonalList::Favourites), ["niconico:sm9"]);
        assert_eq!(on(&bob, PersonalList::History), ["niconico:sm1"]);
        assert_eq!(on(&ada, PersonalList::Later), ["niconico:sm8"]);
        assert!(on(&bob, PersonalList::Favourites).is_empty() && on(&bob, PersonalList::Later).is_empty());

        accounts.lists.set_paused(&bob, true).unwrap();
        accounts.lists.add(&bob, PersonalList::History, &video(2)).unwrap();
        assert_eq!(
            on(&bob, PersonalList::History),
            ["niconico:sm1"],
            "nothing is added while the history is paused"
        );
        accounts.lists.remove(&bob, PersonalList::History, None).unwrap();
        assert!(on(&bob, PersonalList::History).is_empty() && accounts.lists.is_paused(&bob).unwrap());
        accounts.lists.set_paused(&bob, false).unwrap();
        for number in 0..=PersonalList::History.limit() {
            accounts.lists.add(&bob, PersonalList::History, &video(number)).unwrap();
        }
        assert_eq!(on(&bob, PersonalList::History).len(), PersonalList::History.limit());

        for number in 0..MAX_FOLLOWED {
            accounts.lists.set_followed(&bob, &format!("q=a{number}"), true).unwrap();
        }
        accounts.lists.set_followed(&bob, "q=a0", true).unwrap();
        assert!(matches!(accounts.lists.set_followed(&bob, "q=b", true), Err(AccountError::FollowsMany(_))));
        accounts.lists.set_followed(&bob, "q=a0", false).unwrap();
        assert_eq!(accounts.lists.followed(&bob).unwrap().len(), MAX_FOLLOWED - 1);
        assert!(accounts.lists.followed(&ada).unwrap().is_empty());

        accounts.remove(&bob).await.unwrap();
        assert!(accounts.lists.followed(&bob).unwrap().is_empty());
        accounts.lists.add(&bob, PersonalList::History, &video(3)).unwrap();
        assert!(on(&bob, PersonalList::History).is_empty());
        assert_eq!(on(&ada, PersonalList::History), ["niconico:sm9"]);
    }
}
