//! Imports accounts from other nodes, with the user's key, lists and favourites. The key keeps old comments connected to the
//! user.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER_PERMISSIVE;
use horahora_protocol::{Timestamp, VideoId};
use serde::Deserialize;

use super::{
    AccountError, AccountSource, Accounts, ListChange, PersonalList, Progress, SETTINGS_EACH, UserRow,
    import_links,
};

/// Maximum number of searches and lists that are imported. No node allows more per user.
const MAX_SEARCHES: usize = 1_000;
const MAX_PLAYLISTS: usize = 100;

/// The imported parts of an account that another node exported.
#[derive(Deserialize)]
pub struct AccountExport {
    secret_key: Option<String>,
    #[serde(default)]
    shelves: PersonalLists,
    #[serde(default)]
    lists: Vec<List>,
    #[serde(default)]
    app_settings: BTreeMap<String, String>,
    #[serde(default)]
    requests: Vec<String>,
    #[serde(default)]
    share_links: Vec<import_links::ShareLink>,
    #[serde(default)]
    suggested_links: Vec<import_links::SuggestedLink>,
}

impl std::fmt::Debug for AccountExport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "AccountExport({} lists)", self.lists.len())
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PersonalLists {
    favourites: Vec<Item>,
    later: Vec<Item>,
    history: Vec<Item>,
    history_paused: bool,
    progress: Vec<Position>,
    searches: Vec<String>,
}

#[derive(Deserialize)]
struct Item {
    video: VideoId,
    #[serde(default)]
    at: Timestamp,
}

#[derive(Deserialize)]
struct Position {
    video: VideoId,
    #[serde(flatten)]
    progress: Progress,
}

#[derive(Deserialize)]
struct List {
    #[serde(default)]
    id: String,
    name: String,
    #[serde(default)]
    about: String,
    #[serde(default)]
    public: bool,
    #[serde(default)]
    videos: Vec<VideoId>,
}

impl AccountExport {
    /// Parses an exported account in JSON.
    ///
    /// # Errors
    /// If the text is not an exported account.
    pub fn read(json: &[u8]) -> Result<Self, AccountError> {
        serde_json::from_slice(json).map_err(|_| AccountError::NotAnExport)
    }

    fn secret(&self) -> Result<[u8; 32], AccountError> {
        let secret = self.secret_key.as_ref().ok_or(AccountError::NotAnExport)?;
        let secret = HEXLOWER_PERMISSIVE.decode(secret.as_bytes()).map_err(|_| AccountError::NotAnExport)?;
        secret.try_into().map_err(|_| AccountError::NotAnExport)
    }

    /// Creates an account with the key, lists, favourites and searches. Those above the limits of this node are skipped.
    ///
    /// # Errors
    /// The same as for a new account. Also if the account already exists.
    pub async fn import(
        self,
        accounts: &Accounts,
        name: &str,
        password: &str,
        source: AccountSource<'_>,
    ) -> Result<UserRow, AccountError> {
        let user = accounts.create(name, password, source, self.secret()?).await?;
        let fits = |done: Result<(), AccountError>| match done {
            Err(AccountError::Store(error)) => Err(AccountError::Store(error)),
            Ok(()) | Err(_) => Ok(()),
        };
        let PersonalLists { favourites, later, history, history_paused, progress, searches } = self.shelves;
        let lists = [
            (PersonalList::Favourites, favourites),
            (PersonalList::Later, later),
            (PersonalList::History, history),
        ];
        for (list, items) in lists {
            let items: Vec<_> = items.into_iter().map(|item| (item.video, item.at)).collect();
            accounts.lists.fill(&user.id, list, &items)?;
        }
        let progress: Vec<_> = progress.into_iter().map(|item| (item.video, item.progress)).collect();
        {
            let _changing = accounts.store.changing();
            accounts.positions.put(&user.id, &progress)?;
        }
        accounts.lists.set_paused(&user.id, history_paused)?;
        for search in searches.into_iter().take(MAX_SEARCHES) {
            fits(accounts.lists.set_followed(&user.id, &search, true))?;
        }
        let mut list_ids = BTreeMap::new();
        for List { id, name, about, public, videos } in self.lists.into_iter().take(MAX_PLAYLISTS).rev() {
            let (name, about, public, videos) = (Some(name), Some(about), Some(public), Some(videos));
            let list = ListChange { name, about, public, videos, ..ListChange::default() };
            let created = accounts.playlists.create(&user, list).await;
            fits(created.map(|new_id| list_ids.extend([(id, new_id)])))?;
        }
        import_links::share_links(accounts, &user, self.share_links, &list_ids)?;
        import_links::suggested_links(accounts, &user, &self.suggested_links)?;
        for (name, text) in self.app_settings.iter().take(SETTINGS_EACH) {
            accounts.app_settings.set(&user.id, name, text)?;
        }
        let requests: Vec<horahora_protocol::Cid> =
            self.requests.iter().filter_map(|id| id.parse().ok()).collect();
        accounts.user_requests.add_requests(&user.id, &requests)?;
        Ok(user)
    }
}

#[cfg(test)]
mod tests {
    use horahora_storage::db::Store;

    use super::*;
    use crate::Rank;

    #[tokio::test]
    async fn an_account_is_imported_once_with_its_key_and_lists() {
        let dir = tempfile::tempdir().unwrap();
        let accounts = Accounts::new(Store::open(dir.path()).unwrap());
        let secret = "07".repeat(32);
        let export = format!(
            r#"{{"id": "x", "secret_key": "{secret}", "rank": "admin",
                 "shelves": {{"favourites": [{{"video": "niconico:sm2", "at": 2}}, {{"video": "niconico:sm1", "at": 1}}],
                              "later": [{{"video": "niconico:sm3"}}], "history": [], "history_paused": true, "searches": ["q=piano"],
                              "progress": [{{"video": "niconico:sm1", "position_ms": 40000, "duration_ms": 90000, "watched": true, "at": 3}}]}},
                 "lists": [{{"name": "Kettles", "about": "", "public": true, "videos": ["niconico:sm1"]}}],
                 "app_settings": {{"home": "[1]"}}}}"#
        );
        let enter = async |name: &str| {
            let export = AccountExport::read(export.as_bytes()).unwrap();
            export.import(&accounts, name, "correct horse", AccountSource::Operator(Rank::Viewer)).await
        };
        let ada = enter("ada").await.unwrap();
        assert_eq!(
            (ada.key().unwrap().secret(), ada.rank),
            ([7; 32], Rank::Viewer),
            "the role is decided by this node"
        );
        let favourites = accounts.lists.videos(&ada.id, PersonalList::Favourites).unwrap();
        assert_eq!(
            favourites.iter().map(|(id, _)| id.as_str()).collect::<Vec<_>>(),
            ["niconico:sm2", "niconico:sm1"]
        );
        assert_eq!(accounts.lists.videos(&ada.id, PersonalList::Later).unwrap().len(), 1);
        let (video, progress) = accounts.positions.unfinished(&ada.id).unwrap().remove(0);
        assert_eq!((video.as_str(), progress.position_ms, progress.watched), ("niconico:sm1", 40_000, true));
        assert!(accounts.lists.is_paused(&ada.id).unwrap());
        assert!(accounts.lists.follows(&ada.id, "q=piano").unwrap());
        assert_eq!(accounts.playlists.owned_by(&ada.id).unwrap()[0].1.videos.len(), 1);
        assert_eq!(accounts.app_settings.get(&ada.id, "home").unwrap().as_deref(), Some("[1]"));
        assert!(matches!(enter("bob").await, Err(AccountError::Here)));
        assert!(matches!(AccountExport::read(b"[]"), Err(AccountError::NotAnExport)));
    }
}
