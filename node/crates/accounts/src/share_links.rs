//! Stored share links. The service `LinkSharing` decides which videos a link opens.

use data_encoding::HEXLOWER;
use horahora_protocol::{NodeId, Timestamp, VideoId};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::clock;
use serde::{Deserialize, Serialize};

use super::{Rank, exists};

/// Links by their ID.
const LINKS: Table<ShareLinkRow> = Table::named("share_links");
/// IDs of links by their user and ID.
const BY_USER: Table<String> = Table::named("share_links_by_user");

/// Maximum number of links per user. The watch page reads all links of its viewer.
pub const MAX_SHARE_LINKS: usize = 200;
/// Maximum lifetime. A forgotten link must not stay open for ever.
pub const MAX_SHARE_DAYS: u64 = 365;
const ID_CHARS: usize = 12;

/// The video or list that a link opens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShareTarget {
    Video(VideoId),
    List(String),
}

#[derive(Clone, Serialize, Deserialize)]
pub struct ShareLinkRow {
    pub id: String,
    /// 128 random bits. They are stored, so that the user can copy the link again.
    secret: String,
    /// None for the node's admin without an account.
    pub by: Option<NodeId>,
    /// The role with which the link was created. A token can have fewer rights than its account.
    pub role: Rank,
    pub target: ShareTarget,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
}

impl std::fmt::Debug for ShareLinkRow {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ShareLinkRow({})", self.id)
    }
}

impl ShareLinkRow {
    /// The secret part of the link's address.
    #[must_use]
    pub fn key(&self) -> String {
        format!("{}{}", self.id, self.secret)
    }

    #[must_use]
    pub fn has_expired(&self) -> bool {
        self.expires_at <= clock::now()
    }
}

/// The share links of all users.
#[derive(Debug, Clone)]
pub struct ShareLinks {
    pub(super) store: Store,
}

impl ShareLinks {
    /// Stores a new link and deletes the user's expired ones. None if the user has too many links, or was deleted.
    pub fn create(
        &self,
        by: Option<NodeId>,
        role: Rank,
        target: ShareTarget,
        expires_at: Timestamp,
    ) -> Result<Option<ShareLinkRow>, StoreError> {
        let _changing = self.store.changing();
        let (expired, valid): (Vec<_>, Vec<_>) =
            self.owned_by(by.as_ref())?.into_iter().partition(ShareLinkRow::has_expired);
        let has_account = by.map_or(Ok(true), |user| exists(&self.store, &user))?;
        if valid.len() >= MAX_SHARE_LINKS || !has_account {
            return Ok(None);
        }
        let mut id = new_id();
        while self.get(&id)?.is_some() {
            id = new_id();
        }
        let created_at = clock::now();
        let expires_at = expires_at.min(created_at.plus_ms(MAX_SHARE_DAYS * clock::DAY_MS));
        let secret = HEXLOWER.encode(&clock::random::<16>());
        let row = ShareLinkRow { id, secret, by, role, target, created_at, expires_at };
        let mut batch = Batch::default();
        expired.iter().for_each(|old| forget(old, &mut batch));
        batch.put(&LINKS, row.id.as_bytes(), &row);
        batch.put(&BY_USER, &user_key(by.as_ref(), row.id.as_bytes()), &row.id);
        self.store.write(batch)?;
        Ok(Some(row))
    }

    pub fn get(&self, id: &str) -> Result<Option<ShareLinkRow>, StoreError> {
        self.store.get(&LINKS, id.as_bytes())
    }

    /// The link with this [`ShareLinkRow::key`], unless it has expired.
    pub fn find(&self, key: &str) -> Result<Option<ShareLinkRow>, StoreError> {
        let Some((id, secret)) = key.split_at_checked(ID_CHARS) else { return Ok(None) };
        // Hashes are compared in constant time.
        let fits =
            |row: &ShareLinkRow| blake3::hash(row.secret.as_bytes()) == blake3::hash(secret.as_bytes());
        Ok(self.get(id)?.filter(|row| fits(row) && !row.has_expired()))
    }

    /// The links of one user, newest first.
    pub fn owned_by(&self, user: Option<&NodeId>) -> Result<Vec<ShareLinkRow>, StoreError> {
        let ids = self.store.scan(&BY_USER, &user_key(user, b""), None, MAX_SHARE_LINKS)?;
        ids.iter().filter_map(|(_, id)| self.get(id).transpose()).collect()
    }

    /// The links of all users after an ID, newest first.
    pub fn page(&self, after: Option<&[u8]>, limit: usize) -> Result<Vec<ShareLinkRow>, StoreError> {
        Ok(self.store.scan(&LINKS, b"", after, limit)?.into_iter().map(|(_, row)| row).collect())
    }

    pub fn remove(&self, row: &ShareLinkRow) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        forget(row, &mut batch);
        self.store.write(batch)
    }

    pub(super) fn clear(&self, user: &NodeId, batch: &mut Batch) -> Result<(), StoreError> {
        self.owned_by(Some(user))?.iter().for_each(|row| forget(row, batch));
        Ok(())
    }
}

/// A short ID that sorts before those of earlier seconds.
pub(super) fn new_id() -> String {
    let countdown = u64::from(u32::MAX).saturating_sub(clock::now().0 / 1000);
    format!("{countdown:08x}{}", HEXLOWER.encode(&clock::random::<2>()))
}

pub(super) fn user_key(user: Option<&NodeId>, id: &[u8]) -> Vec<u8> {
    let mut key = user.map_or_else(|| vec![0; 32], |user| user.public_key().to_vec());
    key.extend_from_slice(id);
    key
}

fn forget(row: &ShareLinkRow, batch: &mut Batch) {
    batch.remove(&LINKS, row.id.as_bytes());
    batch.remove(&BY_USER, &user_key(row.by.as_ref(), row.id.as_bytes()));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Accounts;

    #[tokio::test]
    async fn a_link_needs_its_secret_and_ends_with_its_time_or_account() {
        let dir = tempfile::tempdir().unwrap();
        let accounts = Accounts::new(Store::open(dir.path()).unwrap());
        let ada = accounts.make("ada", "correct horse", Rank::Trusted).await.unwrap().id;
        let links = &accounts.share_links;
        let create = |expires_at: Timestamp| {
            links.create(Some(ada), Rank::Trusted, ShareTarget::List("a".to_owned()), expires_at).unwrap()
        };
        let expired = create(Timestamp(1)).unwrap();
        assert!(links.find(&expired.key()).unwrap().is_none());
        let link = create(Timestamp(u64::MAX)).unwrap();
        assert!(link.expires_at <= clock::now().plus_ms(MAX_SHARE_DAYS * clock::DAY_MS));
        assert_eq!(links.owned_by(Some(&ada)).unwrap().len(), 1, "expired links are deleted");
        assert!(links.find(&link.key()).unwrap().is_some());
        for wrong in [link.id.clone(), format!("{}0", link.key()), "aあいうえお".to_owned(), String::new()]
        {
            assert!(links.find(&wrong).unwrap().is_none(), "{wrong}");
        }
        assert!((1..MAX_SHARE_LINKS).all(|_| create(link.expires_at).is_some()));
        assert!(create(link.expires_at).is_none());
        accounts.remove(&ada).await.unwrap();
        assert!(links.page(None, 1).unwrap().is_empty());
    }
}
