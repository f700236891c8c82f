//! User accounts of this node: names, passwords, roles and sign-up.
//!
//! Each user has an ed25519 key, which the node stores. It signs the user's posts, so they stay valid on other nodes and after
//! a move to another node. Anyone with the node's token or a login link is its operator, with or without an account.

use std::sync::Arc;

use horahora_protocol::{NodeId, NodeKey, Timestamp, VideoId};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{NAMES, REPORTS},
};
use horahora_system::{clock, text::fold};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use tokio::sync::broadcast;

mod app_settings;
mod error;

mod house;
mod invitations;
mod lists;
mod login_id;
mod marks;
mod moving;
mod names;
mod password;
mod progress;
mod rank;
mod sessions;
mod shelves;
mod throttle;
mod tokens;
mod unfinished;

pub use app_settings::{LONGEST_SETTINGS, SETTINGS_EACH};
pub use error::PeopleError;

pub use invitations::InvitationRow;
pub use lists::ListChange;
pub use login_id::{Login, LoginId};
pub use moving::AccountExport;
pub use progress::{MAX_POSITIONS, PROGRESS, Playback, Progress};
pub use rank::{Rank, RegistrationPolicy, SignUp, Uploaders};
pub use sessions::{SESSION_MS, SessionRow, SessionView};
pub use shelves::Shelf;
pub use tokens::{Scope, TOKEN_DAYS, TokenRow};

use names::{NAME, check_name};
use password::Passwords;
pub use throttle::Throttle;
use unfinished::Unfinished;

/// User accounts by public key.
pub const PEOPLE: Table<PersonRow> = Table::named("people");

/// Sessions by the hash of their cookie.
pub const SESSIONS: Table<SessionRow> = Table::named("sessions");

/// Invitations to sign up, by the hash of their code.
pub const INVITATIONS: Table<InvitationRow> = Table::named("invitations");

/// API tokens of users, by the hash of their secret.
pub const TOKENS: Table<TokenRow> = Table::named("tokens");

/// Time of the last change of a user's role, by public key. Apps that keep a copy of the library load it again then.
const ROLE_CHANGES: Table<Timestamp> = Table::named("role_changes");

/// The registration settings of the node, under [`HOUSE_KEY`].
pub const HOUSE: Table<RegistrationPolicy> = Table::named("meta");

/// Key of the only row in [`HOUSE`].
pub const HOUSE_KEY: &[u8] = b"house";

/// Pages that admins can write, with their titles.
pub const HOUSE_PAGES: [(&str, &str); 3] = [("about", "About"), ("terms", "Terms"), ("privacy", "Privacy")];

/// Length of a password in characters. NIST SP 800-63B requires at least 8.
const PASSWORD: std::ops::RangeInclusive<usize> = 8..=256;
/// Maximum number of sign-ups without an invitation per hour, for the whole node.
const NEW_AN_HOUR: u32 = 60;
const HOUR_MS: u64 = 3_600_000;

/// A row of [`PEOPLE`]: a user account.
#[derive(Clone, Serialize, Deserialize)]
pub struct PersonRow {
    /// The user's ID.
    pub id: NodeId,
    /// The user's name as entered.
    pub name: String,
    /// Hash of the password as a PHC string (Argon2id, RFC 9106).
    password: String,
    /// Role of the user.
    pub rank: Rank,
    /// The user's secret key.
    secret: ByteBuf,
    /// Time of the sign-up.
    pub since: Timestamp,
    /// Reason why the account is locked. None if it is not locked.
    pub banned: Option<String>,
}

impl std::fmt::Debug for PersonRow {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "PersonRow({}, {:?})", self.name, self.rank)
    }
}

impl PersonRow {
    /// The key that signs this user's posts. None if the row is damaged.
    #[must_use]
    pub fn key(&self) -> Option<NodeKey> {
        self.secret.as_slice().try_into().ok().map(|secret: &[u8; 32]| NodeKey::from_secret(secret))
    }

    /// The current role. None if the account is locked.
    #[must_use]
    pub fn allowed(&self) -> Option<Rank> {
        self.banned.is_none().then_some(self.rank)
    }
}

/// The way in which an account is created.
#[derive(Debug, Clone, Copy)]
pub enum AccountSource<'a> {
    /// The operator creates the account, with this role.
    Operator(Rank),
    /// A new user signs up with an invitation code, or with an empty text if none is needed.
    SignUp(&'a str),
}

/// Handle to the user accounts. Cheap to clone.
#[derive(Debug, Clone)]
pub struct People {
    store: Store,
    passwords: Passwords,
    tries: Arc<Throttle>,
    unfinished: Unfinished,
    marked: broadcast::Sender<(NodeId, VideoId)>,
}

impl People {
    /// Opens the accounts in this database.
    #[must_use]
    pub fn new(store: Store) -> Self {
        Self {
            store,
            passwords: Passwords::default(),
            tries: Arc::default(),
            unfinished: Unfinished::default(),
            marked: marks::channel(),
        }
    }

    /// One account.
    pub fn get(&self, id: &NodeId) -> Result<Option<PersonRow>, StoreError> {
        self.store.get(&PEOPLE, id.public_key())
    }

    /// The session or token with an ID, unless it has ended.
    pub fn login(&self, id: LoginId) -> Result<Option<Login>, StoreError> {
        id.find(&self.store)
    }

    /// Time of the last change of a user's role.
    pub fn role_changed(&self, id: &NodeId) -> Result<Option<Timestamp>, StoreError> {
        self.store.get(&ROLE_CHANGES, id.public_key())
    }

    /// All accounts, sorted by name.
    pub fn all(&self) -> Result<Vec<PersonRow>, StoreError> {
        let names = self.store.scan(&NAMES, b"", None, usize::MAX)?;
        let people = names.into_iter().map(|(_, id)| self.get(&id));
        Ok(people.collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect())
    }

    /// Creates an account for the operator.
    ///
    /// # Errors
    /// If the name or password is invalid, or the name is taken.
    pub async fn make(&self, name: &str, password: &str, rank: Rank) -> Result<PersonRow, PeopleError> {
        self.create(name, password, AccountSource::Operator(rank), clock::random()).await
    }

    /// Creates an account for a new user. `code` is the invitation code; it can be empty if sign-up is open.
    ///
    /// # Errors
    /// If the name or password is invalid, the name is taken, or the node does not allow this sign-up.
    pub async fn sign_up(&self, name: &str, password: &str, code: &str) -> Result<PersonRow, PeopleError> {
        self.create(name, password, AccountSource::SignUp(code), clock::random()).await
    }

    async fn create(
        &self,
        name: &str,
        password: &str,
        door: AccountSource<'_>,
        secret: [u8; 32],
    ) -> Result<PersonRow, PeopleError> {
        let name = check_name(name)?;
        if let AccountSource::SignUp(code) = door {
            // Hashing a password is slow, so check first whether the user may sign up.
            self.admits(code)?;
            if code.trim().is_empty() && !self.tries.allow("new", NEW_AN_HOUR, HOUR_MS) {
                return Err(PeopleError::SignUpRefused("Too many new accounts. Try again in an hour."));
            }
        }
        let password = self.hash(name, password).await?;
        let person = {
            let _changing = self.store.changing();
            let mut batch = Batch::default();
            let rank = match door {
                AccountSource::Operator(rank) => rank,
                AccountSource::SignUp(code) => self.redeem(code, &mut batch)?,
            };
            let person = self.insert(name, password, rank, secret, &mut batch)?;
            self.store.write(batch)?;
            person
        };
        self.store.durable().await?;
        Ok(person)
    }

    fn insert(
        &self,
        name: &str,
        password: String,
        rank: Rank,
        secret: [u8; 32],
        batch: &mut Batch,
    ) -> Result<PersonRow, PeopleError> {
        let folded = fold(name);
        if self.store.get(&NAMES, folded.as_bytes())?.is_some() {
            return Err(PeopleError::Taken);
        }
        let id = NodeKey::from_secret(&secret).node_id();
        if self.get(&id)?.is_some() {
            return Err(PeopleError::Here);
        }
        let (name, secret) = (name.to_owned(), ByteBuf::from(secret));
        let person = PersonRow { id, name, password, rank, secret, since: clock::now(), banned: None };
        batch.put(&PEOPLE, id.public_key(), &person);
        batch.put(&NAMES, folded.as_bytes(), &id);
        Ok(person)
    }

    /// Returns the account with this name and password. `from` is the address of the client.
    ///
    /// # Errors
    /// If they are wrong, after too many failed attempts, or if the account is locked.
    pub async fn log_in(&self, name: &str, password: &str, from: &str) -> Result<PersonRow, PeopleError> {
        let name = name.trim();
        // No account has such a long name or password, and it should not take space in the list of attempts.
        if name.chars().count() > *NAME.end() || password.chars().count() > *PASSWORD.end() {
            return Err(PeopleError::Wrong);
        }
        let folded = fold(name);
        let keys = [format!("from {from}"), format!("as {folded}")];
        if let Some(wait) = keys.iter().find_map(|key| self.tries.blocked(key)) {
            return Err(PeopleError::TooMany(wait));
        }
        // Count the attempt before checking it. Otherwise many parallel attempts could exceed the limit.
        keys.iter().for_each(|key| self.tries.failed(key));
        let id = self.store.get(&NAMES, folded.as_bytes())?;
        let person = id.map(|id| self.get(&id)).transpose()?.flatten();
        let hash = person.as_ref().map(|person| person.password.clone());
        if !self.passwords.fits(password, hash).await? {
            return Err(PeopleError::Wrong);
        }
        self.tries.undo(&keys[0]);
        self.tries.forget(&keys[1]);
        let person = person.ok_or(PeopleError::Wrong)?;
        match &person.banned {
            Some(reason) => Err(PeopleError::Banned(reason.clone())),
            None => Ok(person),
        }
    }

    /// Changes the password of a user, ends all sessions and logs out all apps.
    ///
    /// # Errors
    /// If the old password is wrong or the new one is invalid.
    pub async fn change_password(
        &self,
        id: &NodeId,
        old: &str,
        new: &str,
        from: &str,
    ) -> Result<(), PeopleError> {
        let person = self.get(id)?.ok_or(PeopleError::Unknown)?;
        self.log_in(&person.name, old, from).await?;
        self.set_password(id, new).await
    }

    /// Sets a new password for a user who forgot the old one, ends all sessions and logs out all apps.
    ///
    /// # Errors
    /// If the password is invalid.
    pub async fn set_password(&self, id: &NodeId, new: &str) -> Result<(), PeopleError> {
        let name = self.get(id)?.ok_or(PeopleError::Unknown)?.name;
        let password = self.hash(&name, new).await?;
        self.change(id, |person, _| {
            person.password = password;
            Ok(())
        })?;
        self.end_sessions(id)?;
        self.end_apps(id)?;
        Ok(self.store.durable().await?)
    }

    /// Changes the role of a user.
    ///
    /// # Errors
    /// If no admin would be left.
    pub fn set_rank(&self, id: &NodeId, rank: Rank) -> Result<(), PeopleError> {
        self.change(id, |person, last| {
            if last && rank < Rank::Admin {
                return Err(PeopleError::LastAdmin);
            }
            person.rank = rank;
            Ok(())
        })
    }

    /// Locks or unlocks an account.
    ///
    /// # Errors
    /// If no admin would be left.
    pub fn set_banned(&self, id: &NodeId, reason: Option<String>) -> Result<(), PeopleError> {
        self.change(id, |person, last| {
            if last && reason.is_some() {
                return Err(PeopleError::LastAdmin);
            }
            person.banned = reason;
            Ok(())
        })
    }

    /// Deletes an account with its sessions and its key.
    ///
    /// # Errors
    /// If no admin would be left.
    pub async fn remove(&self, id: &NodeId) -> Result<(), PeopleError> {
        {
            let _changing = self.store.changing();
            if self.is_last_admin(id)? {
                return Err(PeopleError::LastAdmin);
            }
            let person = self.get(id)?.ok_or(PeopleError::Unknown)?;
            let mut batch = Batch::default();
            batch.remove(&PEOPLE, id.public_key());
            batch.remove(&ROLE_CHANGES, id.public_key());
            batch.remove(&NAMES, fold(&person.name).as_bytes());
            for (key, _) in self.sessions(id)? {
                batch.remove(&SESSIONS, &key);
            }
            self.clear_shelves(id, &mut batch)?;
            self.clear_lists(id, &mut batch)?;
            self.clear_tokens(id, &mut batch)?;
            self.clear_progress(id, &mut batch)?;
            self.clear_app_settings(id, &mut batch)?;
            for (key, _) in
                self.store.scan(&REPORTS, b"", None, usize::MAX)?.iter().filter(|(_, row)| row.by == *id)
            {
                batch.remove(&REPORTS, key);
            }
            self.store.write(batch)?;
            self.unfinished.changed(id);
        }
        Ok(self.store.durable().await?)
    }

    /// Whether the user is the only admin while there are other users. The only account of a node can be deleted.
    fn is_last_admin(&self, id: &NodeId) -> Result<bool, StoreError> {
        let all = self.all()?;
        let admins: Vec<_> = all.iter().filter(|person| person.allowed() == Some(Rank::Admin)).collect();
        Ok(all.len() > 1 && admins.len() == 1 && admins[0].id == *id)
    }

    fn change(
        &self,
        id: &NodeId,
        change: impl FnOnce(&mut PersonRow, bool) -> Result<(), PeopleError>,
    ) -> Result<(), PeopleError> {
        let _changing = self.store.changing();
        let mut person = self.get(id)?.ok_or(PeopleError::Unknown)?;
        let old_role = person.rank;
        change(&mut person, self.is_last_admin(id)?)?;
        let mut batch = Batch::default();
        if person.rank != old_role {
            batch.put(&ROLE_CHANGES, id.public_key(), &clock::now());
        }
        batch.put(&PEOPLE, id.public_key(), &person);
        Ok(self.store.write(batch)?)
    }

    async fn hash(&self, name: &str, password: &str) -> Result<String, PeopleError> {
        let fits = PASSWORD.contains(&password.chars().count()) && fold(password) != fold(name);
        if !fits {
            return Err(PeopleError::Password);
        }
        self.passwords.hash(password).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn people() -> (People, tempfile::TempDir) {
        let dir = tempfile::tempdir().unwrap();
        (People::new(Store::open(dir.path()).unwrap()), dir)
    }

    #[tokio::test]
    async fn logins_are_blocked_after_too_many_failed_attempts() {
        let (people, _dir) = people();
        let made = people.make("Tanuki", "correct horse", Rank::Admin).await.unwrap();
        assert!(matches!(
            people.make("ＴＡＮＵＫＩ", "another one", Rank::Viewer).await,
            Err(PeopleError::Taken)
        ));
        assert!(matches!(people.make("short", "1234567", Rank::Viewer).await, Err(PeopleError::Password)));
        assert!(matches!(
            people.make("longname", "LongName", Rank::Viewer).await,
            Err(PeopleError::Password)
        ));
        assert_eq!(people.log_in("tanuki", "correct horse", "here").await.unwrap().id, made.id);
        assert_eq!(made.key().unwrap().node_id(), made.id);
        for _ in 0..throttle::TRIES {
            assert!(matches!(people.log_in("tanuki", "wrong", "there").await, Err(PeopleError::Wrong)));
        }
        for (name, from) in [("tanuki", "elsewhere"), ("nobody", "there")] {
            let said = people.log_in(name, "correct horse", from).await;
            assert!(matches!(said, Err(PeopleError::TooMany(_))), "{name} from {from}");
        }
        assert!(matches!(people.log_in("nobody", "x", "elsewhere").await, Err(PeopleError::Wrong)));
    }

    #[tokio::test]
    async fn the_last_admin_stays_and_locked_users_cannot_log_in() {
        let (people, _dir) = people();
        let ada = people.make("ada", "correct horse", Rank::Admin).await.unwrap().id;
        let bob = people.make("bob", "correct horse", Rank::Viewer).await.unwrap().id;
        let eve = people.make("eve", "correct horse", Rank::Viewer).await.unwrap().id;
        people.remove(&eve).await.unwrap();
        assert!(matches!(people.set_rank(&ada, Rank::Viewer), Err(PeopleError::LastAdmin)));
        assert!(matches!(people.remove(&ada).await, Err(PeopleError::LastAdmin)));
        people.set_banned(&bob, Some("spam".to_owned())).unwrap();
        assert!(matches!(people.log_in("bob", "correct horse", "x").await, Err(PeopleError::Banned(_))));
        people.set_banned(&bob, None).unwrap();
        people.set_rank(&bob, Rank::Admin).unwrap();
        people.remove(&ada).await.unwrap();
        let names: Vec<_> = people.all().unwrap().into_iter().map(|person| person.name).collect();
        assert_eq!(names, ["bob"]);
        assert!(matches!(people.log_in("ada", "correct horse", "x").await, Err(PeopleError::Wrong)));
    }

    #[tokio::test]
    async fn a_new_password_ends_all_sessions() {
        let (people, _dir) = people();
        let ada = people.make("ada", "correct horse", Rank::Viewer).await.unwrap().id;
        let person = people.get(&ada).unwrap().unwrap();
        let secret = people.open_session(Some(&person), "Firefox").await.unwrap();
        assert_eq!(people.session(&secret).unwrap().unwrap().person, Some(ada));
        assert!(matches!(
            people.change_password(&ada, "wrong", "battery staple", "x").await,
            Err(PeopleError::Wrong)
        ));
        people.change_password(&ada, "correct horse", "battery staple", "x").await.unwrap();
        assert!(people.session(&secret).unwrap().is_none());
        let late = people.open_session(Some(&person), "Firefox").await;
        assert!(matches!(late, Err(PeopleError::Wrong)), "the old password opens no session");
        assert!(people.log_in("ada", "battery staple", "x").await.is_ok());
    }

    #[tokio::test]
    async fn sign_up_follows_the_registration_settings() {
        let (people, _dir) = people();
        let come = async |name: &str, code: &str| {
            people.sign_up(name, "correct horse", code).await.map(|person| person.rank)
        };
        assert!(
            matches!(come("one", "").await, Err(PeopleError::SignUpRefused(_))),
            "an invitation is required by default"
        );
        let code = people.invite(Rank::Trusted, 2, 7, None).unwrap();
        assert_eq!(come("one", &code).await.unwrap(), Rank::Trusted);
        assert!(
            matches!(come("ONE", &code).await, Err(PeopleError::Taken)),
            "a failed attempt does not use the invitation"
        );
        assert_eq!(come("two", &code).await.unwrap(), Rank::Trusted);
        assert!(matches!(come("three", &code).await, Err(PeopleError::SignUpRefused(_))));
        people
            .set_house(RegistrationPolicy { sign_up: SignUp::Open, ..RegistrationPolicy::default() })
            .await
            .unwrap();
        assert_eq!(come("three", "").await.unwrap(), Rank::Viewer);
        people
            .set_house(RegistrationPolicy { sign_up: SignUp::Closed, ..RegistrationPolicy::default() })
            .await
            .unwrap();
        let code = people.invite(Rank::Viewer, 1, 7, None).unwrap();
        assert!(matches!(come("four", &code).await, Err(PeopleError::SignUpRefused(_))));
    }
}
