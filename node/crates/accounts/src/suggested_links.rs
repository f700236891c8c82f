//! Links that users suggest for the archive. They stay on this node until a moderator approves them.

use horahora_protocol::{Cid, NodeId, Timestamp};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::clock;
use serde::{Deserialize, Serialize};

use super::{
    exists,
    share_links::{new_id, user_key},
};

/// Suggestions by their user and ID.
const SUGGESTIONS: Table<SuggestionRow> = Table::named("suggested_links");
/// The user of each waiting suggestion, by its ID.
const WAITING: Table<NodeId> = Table::named("suggested_links_waiting");

/// Maximum number of waiting suggestions per user, so that nobody can fill the moderators' page.
const MAX_WAITING_PER_USER: usize = 10;
/// Maximum number of waiting suggestions of all users. They fit on one page.
const MAX_WAITING: usize = 500;
/// Maximum number of stored suggestions per user. The oldest decided ones are deleted.
pub(super) const MAX_STORED: usize = 100;
const MAX_TEXT_CHARS: usize = 300;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SuggestionState {
    Waiting,
    /// With the request, unless it was made on another node.
    Approved(Option<Cid>),
    /// With the reason, which can be empty.
    Declined(String),
}

impl SuggestionState {
    #[must_use]
    pub fn declined(reason: &str) -> Self {
        Self::Declined(one_line(reason))
    }

    /// The name in the API.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Approved(_) => "approved",
            Self::Declined(_) => "declined",
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SuggestionRow {
    pub id: String,
    pub by: NodeId,
    pub url: String,
    /// The user's message to the moderators.
    pub note: String,
    pub at: Timestamp,
    pub state: SuggestionState,
}

/// The suggested links of all users.
#[derive(Debug, Clone)]
pub struct SuggestedLinks {
    pub(super) store: Store,
}

impl SuggestedLinks {
    /// Stores a suggestion, or returns the user's waiting one for the same link. None if too many are waiting.
    pub fn add(
        &self,
        by: &NodeId,
        url: &str,
        note: &str,
        state: SuggestionState,
    ) -> Result<Option<SuggestionRow>, StoreError> {
        let _changing = self.store.changing();
        let (waiting, decided): (Vec<_>, Vec<_>) =
            self.owned_by(by)?.into_iter().partition(|row| row.state == SuggestionState::Waiting);
        if let Some(same) = waiting.iter().find(|row| row.url == url) {
            return Ok(Some(same.clone()));
        }
        let waits = state == SuggestionState::Waiting;
        let is_full = waiting.len() >= MAX_WAITING_PER_USER || self.waiting_count()? >= MAX_WAITING;
        if (waits && is_full) || !exists(&self.store, by)? {
            return Ok(None);
        }
        let mut id = new_id();
        while self.get_waiting(&id)?.is_some() || decided.iter().any(|row| row.id == id) {
            id = new_id();
        }
        let row =
            SuggestionRow { id, by: *by, url: url.to_owned(), note: one_line(note), at: clock::now(), state };
        let mut batch = Batch::default();
        let kept = MAX_STORED.saturating_sub(waiting.len() + 1);
        decided.iter().skip(kept).for_each(|old| batch.remove(&SUGGESTIONS, &key(old)));
        batch.put(&SUGGESTIONS, &key(&row), &row);
        if waits {
            batch.put(&WAITING, row.id.as_bytes(), by);
        }
        self.store.write(batch)?;
        Ok(Some(row))
    }

    /// The suggestions of a user, newest first.
    pub fn owned_by(&self, user: &NodeId) -> Result<Vec<SuggestionRow>, StoreError> {
        let rows = self.store.scan(&SUGGESTIONS, &user_key(Some(user), b""), None, MAX_STORED)?;
        Ok(rows.into_iter().map(|(_, row)| row).collect())
    }

    /// The waiting suggestions of all users, oldest first.
    pub fn waiting(&self) -> Result<Vec<SuggestionRow>, StoreError> {
        let all = self.store.scan(&WAITING, b"", None, MAX_WAITING)?;
        let rows = all.iter().rev().map(|(id, by)| self.store.get(&SUGGESTIONS, &user_key(Some(by), id)));
        rows.filter_map(Result::transpose).collect()
    }

    pub fn waiting_count(&self) -> Result<usize, StoreError> {
        Ok(self.store.keys(&WAITING, None, MAX_WAITING)?.len())
    }

    pub fn get_waiting(&self, id: &str) -> Result<Option<SuggestionRow>, StoreError> {
        let Some(by) = self.store.get(&WAITING, id.as_bytes())? else { return Ok(None) };
        self.store.get(&SUGGESTIONS, &user_key(Some(&by), id.as_bytes()))
    }

    /// Stores a moderator's decision. None if the suggestion no longer waits.
    pub fn decide(&self, id: &str, state: SuggestionState) -> Result<Option<SuggestionRow>, StoreError> {
        let _changing = self.store.changing();
        let Some(row) = self.get_waiting(id)? else { return Ok(None) };
        let row = SuggestionRow { state, ..row };
        let mut batch = Batch::default();
        batch.put(&SUGGESTIONS, &key(&row), &row);
        batch.remove(&WAITING, id.as_bytes());
        self.store.write(batch)?;
        Ok(Some(row))
    }

    pub(super) fn clear(&self, user: &NodeId, batch: &mut Batch) -> Result<(), StoreError> {
        for row in self.owned_by(user)? {
            batch.remove(&SUGGESTIONS, &key(&row));
            if row.state == SuggestionState::Waiting {
                batch.remove(&WAITING, row.id.as_bytes());
            }
        }
        Ok(())
    }
}

fn key(row: &SuggestionRow) -> Vec<u8> {
    user_key(Some(&row.by), row.id.as_bytes())
}

fn one_line(text: &str) -> String {
    text.trim().chars().filter(|letter| !letter.is_control()).take(MAX_TEXT_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Accounts, Rank};

    #[tokio::test]
    async fn waiting_suggestions_are_limited_and_deleted_with_the_account() {
        let dir = tempfile::tempdir().unwrap();
        let accounts = Accounts::new(Store::open(dir.path()).unwrap());
        let ada = accounts.make("ada", "correct horse", Rank::Viewer).await.unwrap().id;
        let links = &accounts.suggested_links;
        let add = |number: usize| {
            links.add(&ada, &format!("https://example.org/{number}"), "", SuggestionState::Waiting).unwrap()
        };
        let first = add(0).unwrap();
        assert_eq!(add(0).unwrap().id, first.id);
        assert!((1..MAX_WAITING_PER_USER).all(|number| add(number).is_some()));
        assert!(add(99).is_none());
        assert!(links.decide(&first.id, SuggestionState::declined("no")).unwrap().is_some());
        assert!(links.decide(&first.id, SuggestionState::Approved(None)).unwrap().is_none());
        assert!(add(99).is_some());
        assert_eq!(links.waiting().unwrap().len(), MAX_WAITING_PER_USER);
        accounts.remove(&ada).await.unwrap();
        assert!(links.waiting_count().unwrap() == 0 && links.owned_by(&ada).unwrap().is_empty());
    }
}
