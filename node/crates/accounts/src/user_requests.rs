//! The requests that each user made, and the unread news about their wanted videos. Neither is sent to other nodes.

use horahora_protocol::{Cid, NodeId, Timestamp, VideoId};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::clock;

use super::{exists, personal_lists::row_key};

/// The key is the user, a letter, and the request or video.
const USER_REQUESTS: Table<Timestamp> = Table::named("user_requests");
const REQUESTS: u8 = b'r';
const NEWS: u8 = b'n';
/// Maximum number of unread news per user. Later ones are dropped.
const MAX_NEWS: usize = 200;

/// The requests and news of all users.
#[derive(Debug, Clone)]
pub struct UserRequests {
    pub(super) store: Store,
}

impl UserRequests {
    /// Records that a user made these requests.
    pub fn add_requests(&self, user: &NodeId, requests: &[Cid]) -> Result<(), StoreError> {
        let _changing = self.store.changing();
        let mut batch = Batch::default();
        // The account may have been deleted meanwhile.
        if exists(&self.store, user)? {
            for request in requests {
                batch.put(
                    &USER_REQUESTS,
                    &row_key(user, REQUESTS, request.to_string().as_bytes()),
                    &clock::now(),
                );
            }
        }
        self.store.write(batch)
    }

    /// The ids of a user's requests.
    pub fn requests(&self, user: &NodeId) -> Result<Vec<String>, StoreError> {
        self.items(user, REQUESTS)
    }

    /// Whether a user made a request.
    pub fn has_requested(&self, user: &NodeId, request: &Cid) -> Result<bool, StoreError> {
        Ok(self
            .store
            .get(&USER_REQUESTS, &row_key(user, REQUESTS, request.to_string().as_bytes()))?
            .is_some())
    }

    /// Adds news about a video. The reader is a user, or the node itself for its admins.
    pub fn add_news(&self, reader: &NodeId, video: &VideoId) -> Result<(), StoreError> {
        if self.items(reader, NEWS)?.len() >= MAX_NEWS {
            return Ok(());
        }
        self.store.put(&USER_REQUESTS, &row_key(reader, NEWS, video.as_str().as_bytes()), &clock::now())
    }

    /// The videos with unread news.
    pub fn news(&self, reader: &NodeId) -> Result<Vec<VideoId>, StoreError> {
        Ok(self.items(reader, NEWS)?.into_iter().filter_map(|id| id.parse().ok()).collect())
    }

    /// Marks all news as read.
    pub fn clear_news(&self, reader: &NodeId) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        self.remove_all(&row_key(reader, NEWS, b""), &mut batch)?;
        self.store.write(batch)
    }

    pub(super) fn clear(&self, user: &NodeId, batch: &mut Batch) -> Result<(), StoreError> {
        self.remove_all(user.public_key().as_slice(), batch)
    }

    fn remove_all(&self, prefix: &[u8], batch: &mut Batch) -> Result<(), StoreError> {
        for (key, _) in self.store.scan(&USER_REQUESTS, prefix, None, usize::MAX)? {
            batch.remove(&USER_REQUESTS, &key);
        }
        Ok(())
    }

    fn items(&self, user: &NodeId, letter: u8) -> Result<Vec<String>, StoreError> {
        let prefix = row_key(user, letter, b"");
        let rows = self.store.scan(&USER_REQUESTS, &prefix, None, usize::MAX)?.into_iter();
        Ok(rows.filter_map(|(key, _)| String::from_utf8(key[prefix.len()..].to_vec()).ok()).collect())
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;
    use crate::{Accounts, Rank};

    #[tokio::test]
    async fn requests_belong_to_one_user_and_are_deleted_with_the_account() {
        let dir = tempfile::tempdir().unwrap();
        let accounts = Accounts::new(Store::open(dir.path()).unwrap());
        let ada = accounts.make("ada", "correct horse", Rank::Admin).await.unwrap().id;
        let bob = accounts.make("bob", "correct horse", Rank::Trusted).await.unwrap().id;
        let (user_requests, request) = (&accounts.user_requests, Cid::of(Codec::DagCbor, b"request"));
        user_requests.add_requests(&bob, &[request]).unwrap();
        user_requests.add_news(&bob, &"niconico:sm9".parse().unwrap()).unwrap();
        assert!(
            user_requests.has_requested(&bob, &request).unwrap()
                && user_requests.news(&bob).unwrap().len() == 1
        );
        assert!(
            !user_requests.has_requested(&ada, &request).unwrap()
                && user_requests.news(&ada).unwrap().is_empty()
        );
        accounts.remove(&bob).await.unwrap();
        assert!(
            user_requests.requests(&bob).unwrap().is_empty() && user_requests.news(&bob).unwrap().is_empty()
        );
    }
}
