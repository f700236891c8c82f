//! The name of a session or token in addresses, which must not contain its secret.

use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{SESSION_PREFIX, session_key},
};
use horahora_system::clock;

use super::{SESSIONS, SessionRow, TOKENS, TokenRow};

/// The start of the hash of a session's or token's secret. It cannot be used to log in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LoginId(pub [u8; 8]);

/// A session or token that has not ended.
#[derive(Debug, Clone)]
pub enum Login {
    /// The session of a browser.
    Session(SessionRow),
    /// The token of an app or script.
    Token(TokenRow),
}

impl LoginId {
    /// The ID of the session or token with a secret.
    #[must_use]
    pub fn of(secret: &str) -> Self {
        let mut id = [0; 8];
        id.copy_from_slice(&session_key(secret)[SESSION_PREFIX.len()..][..8]);
        Self(id)
    }

    pub(super) fn find(self, store: &Store) -> Result<Option<Login>, StoreError> {
        let now = clock::now();
        if let Some(row) = self.row(store, &TOKENS)? {
            return Ok((row.until > now).then_some(Login::Token(row)));
        }
        Ok(self.row(store, &SESSIONS)?.filter(|row| row.is_valid_at(now)).map(Login::Session))
    }

    fn row<V: serde::de::DeserializeOwned>(
        self,
        store: &Store,
        table: &Table<V>,
    ) -> Result<Option<V>, StoreError> {
        let prefix = [SESSION_PREFIX, &self.0].concat();
        Ok(store.scan(table, &prefix, None, 1)?.pop().map(|(_, row)| row))
    }
}
