//! Settings that apps for Jellyfin keep on the server, such as the order of their home screen. They belong to the account.

use std::collections::BTreeMap;

use horahora_protocol::NodeId;
use horahora_storage::db::{Batch, StoreError, Table};

use super::People;

/// Settings of apps, under the account and the app's name for them. The content is JSON.
const APP_SETTINGS: Table<String> = Table::named("app_settings");

/// Maximum number of settings per user. Each app has a few.
pub const SETTINGS_EACH: usize = 100;
/// Maximum length of settings with their name, in bytes.
pub const LONGEST_SETTINGS: usize = 16 << 10;

fn key(person: &NodeId, name: &str) -> Vec<u8> {
    [person.public_key().as_slice(), name.as_bytes()].concat()
}

impl People {
    /// The settings with this name.
    pub fn app_settings(&self, person: &NodeId, name: &str) -> Result<Option<String>, StoreError> {
        self.store.get(&APP_SETTINGS, &key(person, name))
    }

    /// All settings of a user by name.
    pub fn all_app_settings(&self, person: &NodeId) -> Result<BTreeMap<String, String>, StoreError> {
        let prefix = key(person, "");
        let rows = self.store.scan(&APP_SETTINGS, &prefix, None, usize::MAX)?.into_iter();
        let name = |key: Vec<u8>| String::from_utf8(key[prefix.len()..].to_vec()).ok();
        Ok(rows.filter_map(|(key, text)| Some((name(key)?, text))).collect())
    }

    /// Saves settings. Returns false if they are too long or the user has too many, and saves nothing then.
    pub fn set_app_settings(&self, person: &NodeId, name: &str, text: &str) -> Result<bool, StoreError> {
        let _changing = self.store.changing();
        let is_full = || {
            let all = self.all_app_settings(person)?;
            Ok::<_, StoreError>(all.len() >= SETTINGS_EACH && !all.contains_key(name))
        };
        if name.len() + text.len() > LONGEST_SETTINGS || is_full()? {
            return Ok(false);
        }
        // The account may have been deleted meanwhile.
        if self.get(person)?.is_some() {
            let mut batch = Batch::default();
            batch.put(&APP_SETTINGS, &key(person, name), &text.to_owned());
            self.store.write(batch)?;
        }
        Ok(true)
    }

    pub(super) fn clear_app_settings(&self, person: &NodeId, batch: &mut Batch) -> Result<(), StoreError> {
        let all = self.all_app_settings(person)?;
        all.keys().for_each(|name| batch.remove(&APP_SETTINGS, &key(person, name)));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use horahora_storage::db::Store;

    use super::*;
    use crate::Rank;

    #[tokio::test]
    async fn settings_belong_to_one_user_and_are_deleted_with_the_account() {
        let dir = tempfile::tempdir().unwrap();
        let people = People::new(Store::open(dir.path()).unwrap());
        let ada = people.make("ada", "correct horse", Rank::Admin).await.unwrap().id;
        let bob = people.make("bob", "correct horse", Rank::Viewer).await.unwrap().id;
        let set = |who, name: &str, text: &str| people.set_app_settings(who, name, text).unwrap();
        assert!(set(&bob, "home", "{}") && set(&bob, "home", "[1]"));
        assert_eq!(people.app_settings(&bob, "home").unwrap().as_deref(), Some("[1]"));
        assert!(people.app_settings(&ada, "home").unwrap().is_none());
        assert!(!set(&bob, "home", &" ".repeat(LONGEST_SETTINGS)));
        for number in 1..SETTINGS_EACH {
            assert!(set(&bob, &number.to_string(), "{}"));
        }
        assert!(!set(&bob, "one more", "{}") && set(&bob, "home", "{}"));
        people.remove(&bob).await.unwrap();
        assert!(set(&bob, "home", "{}"));
        assert!(people.all_app_settings(&bob).unwrap().is_empty());
    }
}
