//! Caches the unfinished and the latest finished videos of the users who were active last. The home page needs them, and finding
//! them in the database means reading all positions of the user.

use std::{num::NonZeroUsize, sync::Arc};

use horahora_protocol::{NodeId, VideoId};
use lru::LruCache;
use parking_lot::Mutex;

use super::Progress;

/// Maximum number of users in the cache.
const USERS: NonZeroUsize = NonZeroUsize::new(200).expect("it is not zero");
/// Maximum length of a cached list. Nearly all are shorter.
const LONGEST: usize = 1_000;

type Videos = Vec<(VideoId, Progress)>;

/// Lists of unfinished videos. Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct Unfinished(Arc<Mutex<All>>);

#[derive(Debug)]
struct All {
    users: LruCache<NodeId, Kept>,
    /// Number of changes so far.
    changes: u64,
}

#[derive(Debug, Clone)]
struct Kept {
    /// Number of the user's last change.
    change: u64,
    /// None if the list was not read again after this change.
    videos: Option<Videos>,
}

impl Default for Unfinished {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(All { users: LruCache::new(USERS), changes: 0 })))
    }
}

impl Unfinished {
    /// The list of a user. `read` reads it from the database.
    pub(super) fn of<E>(&self, user: &NodeId, read: impl FnOnce() -> Result<Videos, E>) -> Result<Videos, E> {
        let known = self.0.lock().users.get(user).cloned();
        let change = match known {
            Some(Kept { videos: Some(videos), .. }) => return Ok(videos),
            Some(Kept { change, .. }) => change,
            None => self.changed(user),
        };
        let videos = read()?;
        // A list that changed while it was read may be outdated.
        if videos.len() <= LONGEST
            && let Some(kept) = self.0.lock().users.get_mut(user).filter(|kept| kept.change == change)
        {
            kept.videos = Some(videos.clone());
        }
        Ok(videos)
    }

    /// Forgets the list of a user after a change in the database. Returns the number of the change.
    pub(super) fn changed(&self, user: &NodeId) -> u64 {
        let mut all = self.0.lock();
        all.changes += 1;
        let change = all.changes;
        all.users.put(*user, Kept { change, videos: None });
        change
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    #[test]
    fn a_list_that_changes_while_it_is_read_is_not_kept() {
        let (lists, user) = (Unfinished::default(), NodeId::from_public_key([7; 32]));
        let videos = |count: usize| {
            let video = |number| (format!("niconico:sm{number}").parse().unwrap(), Progress::default());
            Ok::<Videos, Infallible>((0..count).map(video).collect())
        };
        let changed_meanwhile = lists.of(&user, || {
            lists.changed(&user);
            videos(1)
        });
        assert_eq!(changed_meanwhile.unwrap().len(), 1);
        assert_eq!(lists.of(&user, || videos(2)).unwrap().len(), 2);
        assert_eq!(lists.of(&user, || videos(3)).unwrap().len(), 2, "the kept one");
        lists.changed(&user);
        assert_eq!(lists.of(&user, || videos(LONGEST + 1)).unwrap().len(), LONGEST + 1);
        assert_eq!(lists.of(&user, || videos(4)).unwrap().len(), 4, "long lists are not kept");
    }
}
