//! Settings that apps for Jellyfin keep on the server, such as the order of their home screen. They belong to the account.

use std::collections::BTreeMap;

use horahora_protocol::NodeId;
use horahora_storage::db::{Batch, Store, StoreError, Table};

use super::exists;

/// Settings of apps, under the account and the app's name for them. The content is JSON.
const APP_SETTINGS: Table<String> = Table::named("app_settings");

/// Maximum number of settings per user. Each app has a few.
pub const SETTINGS_EACH: usize = 100;
/// Maximum length of settings with their name, in bytes.
pub const LONGEST_SETTINGS: usize = 16 << 10;

fn key(user: &NodeId, name: &str) -> Vec<u8> {
    [user.public_key().as_slice(), name.as_bytes()].concat()
}

/// The settings of the apps of all users.
#[derive(Debug, Clone)]
pub struct AppSettings {
    pub(super) store: Store,
}

impl AppSettings {
    /// The settings with this name.
    pub fn get(&self, user: &NodeId, name: &str) -> Result<Option<String>, StoreError> {
        self.store.get(&APP_SETTINGS, &key(user, name))
    }

    /// All settings of a user by name.
    pub fn all(&self, user: &NodeId) -> Result<BTreeMap<String, String>, StoreError> {
        let prefix = key(user, "");
        let rows = self.store.scan(&APP_SETTINGS, &prefix, None, usize::MAX)?.into_iter();
        let name = |key: Vec<u8>| String::from_utf8(key[prefix.len()..].to_vec()).ok();
        Ok(rows.filter_map(|(key, text)| Some((name(key)?, text))).collect())
    }

    /// Saves settings. Returns false if they are too long or the user has too many, and saves nothing then.
    pub fn set(&self, user: &NodeId, name: &str, text: &str) -> Result<bool, StoreError> {
        let _changing = self.store.changing();
        let is_full = || {
            let all = self.all(user)?;
            Ok::<_, StoreError>(all.len() >= SETTINGS_EACH && !all.contains_key(name))
        };
        if name.len() + text.len() > LONGEST_SETTINGS || is_full()? {
            return Ok(false);
        }
        // The account may have been deleted meanwhile.
        if exists(&self.store, user)? {
            self.store.put(&APP_SETTINGS, &key(user, name), &text.to_owned())?;
        }
        Ok(true)
    }

    pub(super) fn clear(&self, user: &NodeId, batch: &mut Batch) -> Result<(), StoreError> {
        let all = self.all(user)?;
        all.keys().for_each(|name| batch.remove(&APP_SETTINGS, &key(user, name)));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Accounts, Rank};

    #[tokio::test]
    async fn settings_belong_to_one_user_and_are_deleted_with_the_account() {
        let dir = tempfile::tempdir().unwrap();
        let accounts = Accounts::new(Store::open(dir.path()).unwrap());
        let ada = accounts.make("ada", "correct horse", Rank::Admin).await.unwrap().id;
        let bob = accounts.make("bob", "correct horse", Rank::Viewer).await.unwrap().id;
        let set = |user, name: &str, text: &str| accounts.app_settings.set(user, name, text).unwrap();
        assert!(set(&bob, "home", "{}") && set(&bob, "home", "[1]"));
        assert_eq!(accounts.app_settings.get(&bob, "home").unwrap().as_deref(), Some("[1]"));
        assert!(accounts.app_settings.get(&ada, "home").unwrap().is_none());
        assert!(!set(&bob, "home", &" ".repeat(LONGEST_SETTINGS)));
        for number in 1..SETTINGS_EACH {
            assert!(set(&bob, &number.to_string(), "{}"));
        }
        assert!(!set(&bob, "one more", "{}") && set(&bob, "home", "{}"));
        accounts.remove(&bob).await.unwrap();
        assert!(set(&bob, "home", "{}"));
        assert!(accounts.app_settings.all(&bob).unwrap().is_empty());
    }
}
