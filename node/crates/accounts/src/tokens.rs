//! API tokens that users create for their programs. Each has a name, limited rights and an expiry date. The database contains
//! only a hash of the secret.

use horahora_protocol::{NodeId, Timestamp};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::session_key,
};
use horahora_system::{boxed, clock, identity};
use serde::{Deserialize, Serialize};

use super::{AccountError, Rank, TOKENS, UserRow, sessions::name_of};

/// Prefix of all secrets, so that scanners recognise leaked tokens.
const MARK: &str = "hh_";
/// Maximum number of tokens per user.
const TOKENS_EACH: usize = 50;
const MAX_NAME_CHARS: usize = 60;
/// Maximum lifetime of a token in days.
pub const TOKEN_DAYS: u64 = 3_650;
/// Text before the mark of a device at the end of a token's name, and the number of hex digits after it.
const APP: &str = " #";
const APP_DIGITS: usize = 6;
/// Minimum time between two updates of a token's last use.
const NOTED_MS: u64 = 3_600_000;

/// The rights of a token. It never has more rights than its user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scope {
    /// Maximum role.
    pub rank: Rank,
    /// Whether it can only read.
    pub reads: bool,
}

/// A row of [`TOKENS`]: an API token.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TokenRow {
    /// The user.
    pub person: NodeId,
    /// Name that the user chose.
    pub name: String,
    /// Rights.
    pub scope: Scope,
    /// Time of creation.
    pub made: Timestamp,
    /// Time at which it expires.
    pub until: Timestamp,
    /// Time of the last use, accurate to an hour.
    pub seen: Option<Timestamp>,
}

/// The API tokens of all users.
#[derive(Debug, Clone)]
pub struct Tokens {
    pub(super) store: Store,
}

impl Tokens {
    /// Creates a token and returns its secret, which is not stored.
    ///
    /// # Errors
    /// If the name is missing, the lifetime is invalid, or the user has too many tokens.
    #[boxed]
    pub async fn create(
        &self,
        user: &UserRow,
        name: &str,
        scope: Scope,
        days: u64,
    ) -> Result<String, AccountError> {
        let name: String =
            name.trim().chars().filter(|letter| !letter.is_control()).take(MAX_NAME_CHARS).collect();
        if name.is_empty() || !(1..=TOKEN_DAYS).contains(&days) {
            return Err(AccountError::Token);
        }
        let secret = format!("{MARK}{}", identity::token());
        {
            let _changing = self.store.changing();
            if self.rows(&user.id)?.len() >= TOKENS_EACH {
                return Err(AccountError::ManyTokens(TOKENS_EACH));
            }
            let made = clock::now();
            let until = made.plus_ms(days * clock::DAY_MS);
            let row = TokenRow { person: user.id, name, scope, made, until, seen: None };
            self.store.put(&TOKENS, &session_key(&secret), &row)?;
        }
        self.store.durable().await?;
        Ok(secret)
    }

    /// Creates the token of an app in which the user logged in. It replaces the earlier one of the same device, and never has the
    /// rights of a moderator: such devices are shared and get lost. `device` is the app's ID for the device.
    ///
    /// # Errors
    /// If the account was deleted, locked or got a new password meanwhile.
    #[boxed]
    pub async fn create_for_app(
        &self,
        user: &UserRow,
        name: &str,
        device: &str,
    ) -> Result<String, AccountError> {
        let mark = format!("{APP}{}", &blake3::hash(device.as_bytes()).to_hex()[..APP_DIGITS]);
        let name = name.chars().filter(|letter| !letter.is_control());
        let name: String = name.take(MAX_NAME_CHARS - mark.len()).chain(mark.chars()).collect();
        let (secret, made) = (format!("{MARK}{}", identity::token()), clock::now());
        {
            let _changing = self.store.changing();
            user.check_unchanged(&self.store)?;
            let mut batch = Batch::default();
            let mut apps = self.rows(&user.id)?;
            let others = apps.iter().filter(|(_, row)| !is_app(row)).count();
            apps.retain(|(key, row)| {
                let replaced = row.name.ends_with(&mark);
                if replaced {
                    batch.remove(&TOKENS, key);
                }
                is_app(row) && !replaced
            });
            apps.sort_by_key(|(_, row)| std::cmp::Reverse(row.seen.unwrap_or(row.made)));
            // Replace the app that was not used for the longest time.
            let places = TOKENS_EACH.saturating_sub(others + 1);
            apps.iter().skip(places).for_each(|(key, _)| batch.remove(&TOKENS, key));
            let scope = Scope { rank: Rank::Trusted, reads: false };
            let until = made.plus_ms(TOKEN_DAYS * clock::DAY_MS);
            let row = TokenRow { person: user.id, name, scope, made, until, seen: None };
            batch.put(&TOKENS, &session_key(&secret), &row);
            self.store.write(batch)?;
        }
        self.store.durable().await?;
        Ok(secret)
    }

    /// Returns the token for a secret, if it is valid.
    pub fn find(&self, secret: &str) -> Result<Option<TokenRow>, StoreError> {
        if !secret.starts_with(MARK) {
            return Ok(None);
        }
        let key = session_key(secret);
        let now = clock::now();
        let row = self.store.get(&TOKENS, &key)?;
        let Some(row) = row.filter(|row| row.until > now) else { return Ok(None) };
        if row.seen.is_none_or(|seen| now.ms_since(seen) > NOTED_MS) {
            // Read the row again, because the token may have been revoked meanwhile.
            let _changing = self.store.changing();
            if let Some(row) = self.store.get(&TOKENS, &key)? {
                // A full disk must not log anybody out. The store reports its failure itself.
                // Using a token on a restored node must not outrank its revocation.
                _ = self.store.derived().put(&TOKENS, &key, &TokenRow { seen: Some(now), ..row });
            }
        }
        Ok(Some(row))
    }

    /// The tokens of a user with their public IDs, newest first.
    pub fn list(&self, user: &NodeId) -> Result<Vec<(String, TokenRow)>, StoreError> {
        let mut all: Vec<_> = self.rows(user)?.into_iter().map(|(key, row)| (name_of(&key), row)).collect();
        all.sort_by_key(|(_, row)| std::cmp::Reverse(row.made));
        Ok(all)
    }

    /// Revokes a token of a user.
    ///
    /// # Errors
    /// If the user has no token with this ID.
    #[boxed]
    pub async fn revoke(&self, user: &NodeId, id: &str) -> Result<(), AccountError> {
        let all = self.rows(user)?;
        let found = all.iter().find(|(key, _)| name_of(key) == id);
        let (key, _) = found.ok_or(AccountError::UnknownToken)?;
        self.store.remove(&TOKENS, key)?;
        Ok(self.store.durable().await?)
    }

    /// Adds the end of the tokens of all apps of a user to the batch.
    pub(super) fn log_out_apps(&self, user: &NodeId, batch: &mut Batch) -> Result<(), StoreError> {
        let apps = self.rows(user)?.into_iter().filter(|(_, row)| is_app(row));
        apps.for_each(|(key, _)| batch.remove(&TOKENS, &key));
        Ok(())
    }

    pub(super) fn clear(&self, user: &NodeId, batch: &mut Batch) -> Result<(), StoreError> {
        self.rows(user)?.iter().for_each(|(key, _)| batch.remove(&TOKENS, key));
        Ok(())
    }

    fn rows(&self, user: &NodeId) -> Result<Vec<(Vec<u8>, TokenRow)>, StoreError> {
        let mut all = self.store.scan(&TOKENS, b"", None, usize::MAX)?;
        all.retain(|(_, row)| row.person == *user);
        Ok(all)
    }
}

/// Whether an app got this token at a login. Its name then ends with the mark of the device.
fn is_app(row: &TokenRow) -> bool {
    let mark = row.name.rsplit_once(APP).map_or("", |(_, mark)| mark);
    mark.len() == APP_DIGITS && mark.bytes().all(|digit| digit.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Accounts;

    #[tokio::test]
    async fn a_token_works_until_it_is_revoked() {
        let dir = tempfile::tempdir().unwrap();
        let accounts = Accounts::new(Store::open(dir.path()).unwrap());
        let ada = accounts.make("ada", "correct horse", Rank::Admin).await.unwrap();
        let bob = accounts.make("bob", "correct horse", Rank::Viewer).await.unwrap();
        let scope = Scope { rank: Rank::Trusted, reads: false };
        for (name, days) in [(" ", 7), ("x", 0), ("x", u64::MAX)] {
            assert!(matches!(
                accounts.tokens.create(&ada, name, scope, days).await,
                Err(AccountError::Token)
            ));
        }
        let secret = accounts.tokens.create(&ada, "backup", scope, 7).await.unwrap();
        let row = accounts.tokens.find(&secret).unwrap().unwrap();
        assert_eq!((row.person, row.scope), (ada.id, scope));
        for wrong in ["", "hh_", &secret[..secret.len() - 1], &secret[3..]] {
            assert!(accounts.tokens.find(wrong).unwrap().is_none(), "{wrong}");
        }
        let (id, row) = accounts.tokens.list(&ada.id).unwrap().remove(0);
        assert!(row.seen.is_some() && !secret.contains(&id));
        assert!(matches!(accounts.tokens.revoke(&bob.id, &id).await, Err(AccountError::UnknownToken)));
        accounts.tokens.revoke(&ada.id, &id).await.unwrap();
        assert!(accounts.tokens.find(&secret).unwrap().is_none());
        let phone = accounts.tokens.create_for_app(&bob, "Findroid, phone", "1").await.unwrap();
        let tablet = accounts.tokens.create_for_app(&bob, &"x".repeat(99), "2").await.unwrap();
        let again = accounts.tokens.create_for_app(&bob, "Findroid, phone", "1").await.unwrap();
        let works = |secret: &str| accounts.tokens.find(secret).unwrap().is_some();
        assert_eq!([&phone, &tablet, &again].map(|secret| works(secret)), [false, true, true]);
        let other = accounts.tokens.create(&bob, "script", scope, 7).await.unwrap();
        accounts.set_password(&bob.id, "battery staple").await.unwrap();
        assert_eq!([&tablet, &again, &other].map(|secret| works(secret)), [false, false, true]);
        assert!(
            matches!(accounts.tokens.create_for_app(&bob, "x", "1").await, Err(AccountError::Wrong)),
            "the old password"
        );
        let secret = accounts.tokens.create(&bob, "phone", scope, 7).await.unwrap();
        accounts.remove(&bob.id).await.unwrap();
        assert!(accounts.tokens.find(&secret).unwrap().is_none(), "tokens are deleted with the account");
    }
}
