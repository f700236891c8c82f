//! Personal lists of a user: favourites, videos to watch later, watch history and followed searches. They are never sent to other nodes.

use horahora_protocol::{NodeId, Timestamp, VideoId};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::SHELVES,
};
use horahora_system::clock;

use super::{
    People, PeopleError,
    progress::{PROGRESS, progress_key},
};

/// A personal list of videos.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shelf {
    /// Videos that the user marked.
    Favourites,
    /// Videos that the user wants to watch later.
    Later,
    /// Videos that the user watched.
    History,
}

impl Shelf {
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
const FOLLOWED: usize = 50;
/// Letters for followed searches and for playlists in keys of the table `SHELVES`.
const SEARCHES: u8 = b's';
pub(super) const LISTS_OF: u8 = b'l';

/// Key of a row that means that the watch history is paused. Video IDs are never empty.
const PAUSED: &[u8] = b"";

fn key(person: &NodeId, shelf: Shelf, video: &[u8]) -> Vec<u8> {
    row_key(person, shelf.tag(), video)
}

pub(super) fn row_key(person: &NodeId, letter: u8, what: &[u8]) -> Vec<u8> {
    [person.public_key().as_slice(), &[letter], what].concat()
}

impl People {
    /// The videos in a list with the time at which they were added, newest first.
    pub fn shelf(&self, person: &NodeId, shelf: Shelf) -> Result<Vec<(VideoId, Timestamp)>, StoreError> {
        let rows = self.latest_first(person, shelf.tag())?;
        Ok(rows.into_iter().filter_map(|(id, at)| Some((id.parse().ok()?, at))).collect())
    }

    pub(super) fn latest_first(
        &self,
        person: &NodeId,
        letter: u8,
    ) -> Result<Vec<(String, Timestamp)>, StoreError> {
        let prefix = row_key(person, letter, b"");
        let rows = self.store.scan(&SHELVES, &prefix, None, usize::MAX)?;
        let text = |key: Vec<u8>| String::from_utf8(key[prefix.len()..].to_vec()).ok();
        let mut rows: Vec<_> = rows.into_iter().filter_map(|(key, at)| Some((text(key)?, at))).collect();
        rows.sort_by(|(a, at), (b, bt)| bt.cmp(at).then_with(|| a.cmp(b)));
        Ok(rows)
    }

    /// The searches that a user follows, in the form of a URL query, newest first.
    pub fn followed(&self, person: &NodeId) -> Result<Vec<(String, Timestamp)>, StoreError> {
        self.latest_first(person, SEARCHES)
    }

    /// Whether a user follows a search.
    pub fn follows(&self, person: &NodeId, search: &str) -> Result<bool, StoreError> {
        Ok(self.store.get(&SHELVES, &row_key(person, SEARCHES, search.as_bytes()))?.is_some())
    }

    /// Follows or unfollows a search.
    ///
    /// # Errors
    /// If the user follows too many searches.
    pub fn set_followed(&self, person: &NodeId, search: &str, followed: bool) -> Result<(), PeopleError> {
        let _changing = self.store.changing();
        let key = row_key(person, SEARCHES, search.as_bytes());
        let mut batch = Batch::default();
        if !followed {
            batch.remove(&SHELVES, &key);
        } else if self.get(person)?.is_some() && !self.follows(person, search)? {
            if self.followed(person)?.len() >= FOLLOWED {
                return Err(PeopleError::FollowsMany(FOLLOWED));
            }
            batch.put(&SHELVES, &key, &clock::now());
        }
        Ok(self.store.write(batch)?)
    }

    /// Whether a list contains a video.
    pub fn is_on(&self, person: &NodeId, shelf: Shelf, video: &VideoId) -> Result<bool, StoreError> {
        Ok(self.store.get(&SHELVES, &key(person, shelf, video.as_str().as_bytes()))?.is_some())
    }

    /// Adds a video at the start of a list. In a full history, it replaces the oldest one. Does nothing if the history is
    /// paused.
    ///
    /// # Errors
    /// If the list is full.
    pub fn put_on(&self, person: &NodeId, shelf: Shelf, video: &VideoId) -> Result<(), PeopleError> {
        let _changing = self.store.changing();
        // The account may have been deleted meanwhile.
        if self.get(person)?.is_none() || (shelf == Shelf::History && self.is_paused(person)?) {
            return Ok(());
        }
        let mut batch = Batch::default();
        if !self.is_on(person, shelf, video)? {
            let there = self.shelf(person, shelf)?;
            if there.len() >= shelf.limit() {
                let Some((oldest, _)) = there.last().filter(|_| shelf == Shelf::History) else {
                    return Err(PeopleError::Full(shelf.limit()));
                };
                batch.remove(&SHELVES, &key(person, shelf, oldest.as_str().as_bytes()));
            }
        }
        batch.put(&SHELVES, &key(person, shelf, video.as_str().as_bytes()), &clock::now());
        Ok(self.store.write(batch)?)
    }

    /// Adds imported videos to an empty list, up to its maximum.
    pub fn fill(
        &self,
        person: &NodeId,
        shelf: Shelf,
        videos: &[(VideoId, Timestamp)],
    ) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        for (video, at) in videos.iter().take(shelf.limit()) {
            // The other node's clock may be wrong.
            let at = (*at).min(clock::now());
            batch.put(&SHELVES, &key(person, shelf, video.as_str().as_bytes()), &at);
        }
        self.store.write(batch)
    }

    /// Removes one video or all videos from a list. Videos that leave the watch history also lose their position and watched
    /// mark.
    pub fn take_off(&self, person: &NodeId, shelf: Shelf, video: Option<&VideoId>) -> Result<(), StoreError> {
        let _changing = self.store.changing();
        let mut batch = Batch::default();
        match video {
            Some(video) => batch.remove(&SHELVES, &key(person, shelf, video.as_str().as_bytes())),
            None => self.clear(person, shelf, &mut batch)?,
        }
        match (shelf, video) {
            (Shelf::History, Some(video)) => batch.remove(&PROGRESS, &progress_key(person, video.as_str())),
            (Shelf::History, None) => self.clear_progress(person, &mut batch)?,
            _ => {}
        }
        self.write_progress(person, batch)
    }

    /// Whether the watch history is paused.
    pub fn is_paused(&self, person: &NodeId) -> Result<bool, StoreError> {
        Ok(self.store.get(&SHELVES, &key(person, Shelf::History, PAUSED))?.is_some())
    }

    /// Pauses or resumes the watch history.
    pub fn set_paused(&self, person: &NodeId, paused: bool) -> Result<(), StoreError> {
        let _changing = self.store.changing();
        let mut batch = Batch::default();
        let key = key(person, Shelf::History, PAUSED);
        match paused {
            true => batch.put(&SHELVES, &key, &clock::now()),
            false => batch.remove(&SHELVES, &key),
        }
        self.store.write(batch)
    }

    pub(super) fn clear_shelves(&self, person: &NodeId, batch: &mut Batch) -> Result<(), StoreError> {
        batch.remove(&SHELVES, &key(person, Shelf::History, PAUSED));
        for (search, _) in self.followed(person)? {
            batch.remove(&SHELVES, &row_key(person, SEARCHES, search.as_bytes()));
        }
        let all = [Shelf::Favourites, Shelf::Later, Shelf::History];
        all.into_iter().try_for_each(|shelf| self.clear(person, shelf, batch))
    }

    fn clear(&self, person: &NodeId, shelf: Shelf, batch: &mut Batch) -> Result<(), StoreError> {
        for (video, _) in self.shelf(person, shelf)? {
            batch.remove(&SHELVES, &key(person, shelf, video.as_str().as_bytes()));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use horahora_storage::db::Store;

    use super::*;
    use crate::Rank;

    #[tokio::test]
    async fn personal_lists_belong_to_one_user_and_are_deleted_with_the_account() {
        let dir = tempfile::tempdir().unwrap();
        let people = People::new(Store::open(dir.path()).unwrap());
        let ada = people.make("ada", "correct horse", Rank::Admin).await.unwrap().id;
        let bob = people.make("bob", "correct horse", Rank::Viewer).await.unwrap().id;
        let video = |number: usize| format!("niconico:sm{number}").parse::<VideoId>().unwrap();
        let on = |who: &NodeId, shelf| {
            let shelf = people.shelf(who, shelf).unwrap();
            shelf.into_iter().map(|(video, _)| video.to_string()).collect::<Vec<_>>()
        };
        people.put_on(&ada, Shelf::Favourites, &video(9)).unwrap();
        people.put_on(&ada, Shelf::Later, &video(8)).unwrap();
        people.put_on(&ada, Shelf::History, &video(9)).unwrap();
        people.put_on(&bob, Shelf::History, &video(1)).unwrap();
        assert_eq!(on(&ada, Shelf::Favourites), ["niconico:sm9"]);
        assert_eq!(on(&bob, Shelf::History), ["niconico:sm1"]);
        assert_eq!(on(&ada, Shelf::Later), ["niconico:sm8"]);
        assert!(on(&bob, Shelf::Favourites).is_empty() && on(&bob, Shelf::Later).is_empty());

        people.set_paused(&bob, true).unwrap();
        people.put_on(&bob, Shelf::History, &video(2)).unwrap();
        assert_eq!(
            on(&bob, Shelf::History),
            ["niconico:sm1"],
            "nothing is added while the history is paused"
        );
        people.take_off(&bob, Shelf::History, None).unwrap();
        assert!(on(&bob, Shelf::History).is_empty() && people.is_paused(&bob).unwrap());
        people.set_paused(&bob, false).unwrap();
        for number in 0..=Shelf::History.limit() {
            people.put_on(&bob, Shelf::History, &video(number)).unwrap();
        }
        assert_eq!(on(&bob, Shelf::History).len(), Shelf::History.limit());

        for number in 0..FOLLOWED {
            people.set_followed(&bob, &format!("q=a{number}"), true).unwrap();
        }
        people.set_followed(&bob, "q=a0", true).unwrap();
        assert!(matches!(people.set_followed(&bob, "q=b", true), Err(PeopleError::FollowsMany(_))));
        people.set_followed(&bob, "q=a0", false).unwrap();
        assert_eq!(people.followed(&bob).unwrap().len(), FOLLOWED - 1);
        assert!(people.followed(&ada).unwrap().is_empty());

        people.remove(&bob).await.unwrap();
        assert!(people.followed(&bob).unwrap().is_empty());
        people.put_on(&bob, Shelf::History, &video(3)).unwrap();
        assert!(on(&bob, Shelf::History).is_empty());
        assert_eq!(on(&ada, Shelf::History), ["niconico:sm9"]);
    }
}
