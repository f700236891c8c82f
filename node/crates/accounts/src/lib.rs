//! User accounts of this node: names, passwords, roles and sign-up.
//!
//! Each user has an ed25519 key, which the node stores. It signs the user's posts, so they stay valid on other nodes and after
//! a move to another node. Anyone with the node's token or a login link is its operator, with or without an account.

use std::{collections::BTreeMap, net::IpAddr, sync::Arc};

use horahora_protocol::{NodeId, NodeKey, Timestamp, VideoId};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{NAMES, REPORTS},
};
use horahora_system::{boxed, clock, text::fold};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

mod about_pages;
mod app_settings;
mod error;
mod import;
mod import_links;
mod invitations;
mod login_id;
mod names;
mod password;
mod personal_lists;
mod playlists;
mod progress;
mod rank;
mod sessions;
mod share_links;
mod suggested_links;
mod throttle;
mod tokens;
mod unfinished;
mod user_requests;

pub use about_pages::{ABOUT_PAGES, AboutPages};
pub use app_settings::{AppSettings, LONGEST_SETTINGS, SETTINGS_EACH};
pub use error::AccountError;
pub use import::AccountExport;
pub use invitations::{InvitationRow, Invitations};
pub use login_id::{Login, LoginId};
use names::{NAME, check_name};
use password::Passwords;
pub use personal_lists::{PersonalList, PersonalLists};
pub use playlists::{ListChange, ListContent, MAX_LIST_VIDEOS, Playlists};
pub use progress::{MAX_POSITIONS, PROGRESS, Playback, Positions, Progress};
pub use rank::{Rank, RegistrationPolicy, SignUp, Uploaders};
pub use sessions::{SESSION_MS, SessionRow, SessionView, Sessions};
pub use share_links::{MAX_SHARE_DAYS, MAX_SHARE_LINKS, ShareLinkRow, ShareLinks, ShareTarget};
pub use suggested_links::{SuggestedLinks, SuggestionRow, SuggestionState};
pub use throttle::{Throttle, network_of};
pub use tokens::{Scope, TOKEN_DAYS, TokenRow, Tokens};
pub use user_requests::UserRequests;

/// User accounts by public key.
const USERS: Table<UserRow> = Table::named("people");

/// Sessions by the hash of their cookie.
pub const SESSIONS: Table<SessionRow> = Table::named("sessions");

/// Invitations to sign up, by the hash of their code.
pub const INVITATIONS: Table<InvitationRow> = Table::named("invitations");

/// API tokens of users, by the hash of their secret.
pub const TOKENS: Table<TokenRow> = Table::named("tokens");

/// Time of the last change of a user's role, by public key. Apps that keep a copy of the library load it again then.
const ROLE_CHANGES: Table<Timestamp> = Table::named("role_changes");

/// The last check of a list by each user. Only the deletion of an account uses it in this crate.
const LIST_CHECKS: Table<()> = Table::named("list_checks");

/// The rules for sign-up and access, in one row.
const ACCESS_POLICY: Table<RegistrationPolicy> = Table::named("meta");
const ACCESS_POLICY_KEY: &[u8] = b"house";

/// Length of a password in characters. NIST SP 800-63B requires at least 8.
const PASSWORD: std::ops::RangeInclusive<usize> = 8..=256;
/// Maximum number of sign-ups without an invitation per hour, for the whole node.
const MAX_SIGN_UPS_PER_HOUR: u32 = 60;
const HOUR_MS: u64 = 3_600_000;

/// A user account.
#[derive(Clone, Serialize, Deserialize)]
pub struct UserRow {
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
    /// Whether adult videos are hidden from the account. It has an effect only for viewers.
    #[serde(default)]
    pub hides_adult: bool,
    /// Whether the user signed up without an invitation, and no admin has set a role since. The user then sees only what
    /// visitors see.
    #[serde(default)]
    pub is_uninvited: bool,
}

impl std::fmt::Debug for UserRow {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "UserRow({}, {:?})", self.name, self.rank)
    }
}

impl UserRow {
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

    /// Fails if the account was deleted, locked or got a new password since this row was read.
    fn check_unchanged(&self, store: &Store) -> Result<(), AccountError> {
        let now = store.get(&USERS, self.id.public_key())?;
        let is_same = now.is_some_and(|now| now.password == self.password && now.allowed().is_some());
        if is_same { Ok(()) } else { Err(AccountError::Wrong) }
    }
}

fn exists(store: &Store, user: &NodeId) -> Result<bool, StoreError> {
    Ok(store.get(&USERS, user.public_key())?.is_some())
}

/// The way in which an account is created.
#[derive(Debug, Clone, Copy)]
pub enum AccountSource<'a> {
    /// The operator creates the account, with this role.
    Operator(Rank),
    /// A new user signs up with an invitation code, or with an empty text if none is needed.
    SignUp(&'a str),
}

/// Handle to the user accounts and everything that belongs to them. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Accounts {
    store: Store,
    passwords: Passwords,
    tries: Arc<Throttle>,
    pub sessions: Sessions,
    pub tokens: Tokens,
    pub invitations: Invitations,
    pub lists: PersonalLists,
    pub playlists: Playlists,
    pub share_links: ShareLinks,
    pub suggested_links: SuggestedLinks,
    pub positions: Positions,
    pub app_settings: AppSettings,
    pub about_pages: AboutPages,
    pub user_requests: UserRequests,
}

impl Accounts {
    #[must_use]
    pub fn new(store: Store) -> Self {
        let positions = Positions::new(store.clone());
        Self {
            passwords: Passwords::default(),
            tries: Arc::default(),
            sessions: Sessions { store: store.clone() },
            tokens: Tokens { store: store.clone() },
            invitations: Invitations { store: store.clone() },
            lists: PersonalLists { store: store.clone(), positions: positions.clone() },
            playlists: Playlists { store: store.clone() },
            share_links: ShareLinks { store: store.clone() },
            suggested_links: SuggestedLinks { store: store.clone() },
            app_settings: AppSettings { store: store.clone() },
            about_pages: AboutPages { store: store.clone() },
            user_requests: UserRequests { store: store.clone() },
            positions,
            store,
        }
    }

    /// The rules for sign-up and access.
    pub fn access_policy(&self) -> Result<RegistrationPolicy, StoreError> {
        Ok(self.store.get(&ACCESS_POLICY, ACCESS_POLICY_KEY)?.unwrap_or_default())
    }

    /// Changes the rules for sign-up and access.
    #[boxed]
    pub async fn set_access_policy(&self, policy: RegistrationPolicy) -> Result<(), StoreError> {
        self.store.put(&ACCESS_POLICY, ACCESS_POLICY_KEY, &policy)?;
        self.store.durable().await
    }

    pub fn get(&self, id: &NodeId) -> Result<Option<UserRow>, StoreError> {
        self.store.get(&USERS, id.public_key())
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
    pub fn all(&self) -> Result<Vec<UserRow>, StoreError> {
        let names = self.store.scan(&NAMES, b"", None, usize::MAX)?;
        let users = names.into_iter().map(|(_, id)| self.get(&id));
        Ok(users.collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect())
    }

    /// The last time at which any user watched each video. With `to_the_end`, only videos that a user finished.
    pub fn last_watched(&self, to_the_end: bool) -> Result<BTreeMap<VideoId, Timestamp>, StoreError> {
        let mut last = BTreeMap::new();
        let mut note = |video: VideoId, at: Timestamp| {
            let known = last.entry(video).or_insert(at);
            *known = at.max(*known);
        };
        for user in self.all()? {
            let rows =
                self.positions.all(&user.id)?.into_iter().filter(|(_, row)| row.watched || !to_the_end);
            rows.for_each(|(video, row)| note(video, row.at));
            if !to_the_end {
                let history = self.lists.videos(&user.id, PersonalList::History)?;
                history.into_iter().for_each(|(video, at)| note(video, at));
            }
        }
        Ok(last)
    }

    /// Creates an account for the operator.
    ///
    /// # Errors
    /// If the name or password is invalid, or the name is taken.
    #[boxed]
    pub async fn make(&self, name: &str, password: &str, rank: Rank) -> Result<UserRow, AccountError> {
        self.create(name, password, AccountSource::Operator(rank), clock::random()).await
    }

    /// Creates an account for a new user. `code` is the invitation code; it can be empty if sign-up is open.
    ///
    /// # Errors
    /// If the name or password is invalid, the name is taken, or the node does not allow this sign-up.
    #[boxed]
    pub async fn sign_up(&self, name: &str, password: &str, code: &str) -> Result<UserRow, AccountError> {
        self.create(name, password, AccountSource::SignUp(code), clock::random()).await
    }

    async fn create(
        &self,
        name: &str,
        password: &str,
        source: AccountSource<'_>,
        secret: [u8; 32],
    ) -> Result<UserRow, AccountError> {
        let name = check_name(name)?;
        let is_uninvited = matches!(source, AccountSource::SignUp(code) if code.trim().is_empty());
        if let AccountSource::SignUp(code) = source {
            // Hashing a password is slow, so check first whether the user may sign up.
            self.invitations.redeem(code, self.access_policy()?.sign_up, &mut Batch::default())?;
            if is_uninvited && !self.tries.allow("new", MAX_SIGN_UPS_PER_HOUR, HOUR_MS) {
                return Err(AccountError::SignUpRefused("Too many new accounts. Try again in an hour."));
            }
        }
        let password = self.hash(name, password).await?;
        let user = {
            let _changing = self.store.changing();
            let mut batch = Batch::default();
            let rank = match source {
                AccountSource::Operator(rank) => rank,
                AccountSource::SignUp(code) => {
                    self.invitations.redeem(code, self.access_policy()?.sign_up, &mut batch)?
                }
            };
            let folded = fold(name);
            if self.store.get(&NAMES, folded.as_bytes())?.is_some() {
                return Err(AccountError::Taken);
            }
            let id = NodeKey::from_secret(&secret).node_id();
            if exists(&self.store, &id)? {
                return Err(AccountError::Here);
            }
            let (name, secret) = (name.to_owned(), ByteBuf::from(secret));
            let user = UserRow {
                id,
                name,
                password,
                rank,
                secret,
                since: clock::now(),
                banned: None,
                hides_adult: false,
                is_uninvited,
            };
            batch.put(&USERS, id.public_key(), &user);
            batch.put(&NAMES, folded.as_bytes(), &id);
            self.store.write(batch)?;
            user
        };
        self.store.durable().await?;
        Ok(user)
    }

    /// Returns the account with this name and password. `from` is the address of the client.
    ///
    /// # Errors
    /// If they are wrong, after too many failed attempts, or if the account is locked.
    #[boxed]
    pub async fn log_in(&self, name: &str, password: &str, from: IpAddr) -> Result<UserRow, AccountError> {
        let name = name.trim();
        // No account has such a long name or password, and it should not take space in the list of attempts.
        if name.chars().count() > *NAME.end() || password.chars().count() > *PASSWORD.end() {
            return Err(AccountError::Wrong);
        }
        let folded = fold(name);
        self.tries.begin_login(&folded, from).map_err(AccountError::TooMany)?;
        let id = self.store.get(&NAMES, folded.as_bytes())?;
        let user = id.map(|id| self.get(&id)).transpose()?.flatten();
        let hash = user.as_ref().map(|user| user.password.clone());
        if !self.passwords.fits(password, hash).await? {
            return Err(AccountError::Wrong);
        }
        self.tries.accept_login(&folded, from);
        let user = user.ok_or(AccountError::Wrong)?;
        match &user.banned {
            Some(reason) => Err(AccountError::Banned(reason.clone())),
            None => Ok(user),
        }
    }

    /// Changes the password of a user, ends all sessions and logs out all apps.
    ///
    /// # Errors
    /// If the old password is wrong or the new one is invalid.
    #[boxed]
    pub async fn change_password(
        &self,
        id: &NodeId,
        old: &str,
        new: &str,
        from: IpAddr,
    ) -> Result<(), AccountError> {
        let user = self.get(id)?.ok_or(AccountError::Unknown)?;
        self.log_in(&user.name, old, from).await?;
        self.set_password(id, new).await
    }

    /// Sets a new password for a user who forgot the old one, ends all sessions and logs out all apps.
    ///
    /// # Errors
    /// If the password is invalid.
    #[boxed]
    pub async fn set_password(&self, id: &NodeId, new: &str) -> Result<(), AccountError> {
        let name = self.get(id)?.ok_or(AccountError::Unknown)?.name;
        let password = self.hash(&name, new).await?;
        self.change(id, |user, _| {
            user.password = password;
            Ok(())
        })?;
        let mut batch = Batch::default();
        self.sessions.clear(id, &mut batch)?;
        self.tokens.log_out_apps(id, &mut batch)?;
        self.store.write(batch)?;
        Ok(self.store.durable().await?)
    }

    /// Sets the role of a user. That also admits an uninvited user to the household.
    ///
    /// # Errors
    /// If no admin would be left.
    pub fn set_rank(&self, id: &NodeId, rank: Rank) -> Result<(), AccountError> {
        self.change(id, |user, last| {
            if last && rank < Rank::Admin {
                return Err(AccountError::LastAdmin);
            }
            (user.rank, user.is_uninvited) = (rank, false);
            Ok(())
        })
    }

    /// Locks or unlocks an account.
    ///
    /// # Errors
    /// If no admin would be left.
    pub fn set_banned(&self, id: &NodeId, reason: Option<String>) -> Result<(), AccountError> {
        self.change(id, |user, last| {
            if last && reason.is_some() {
                return Err(AccountError::LastAdmin);
            }
            user.banned = reason;
            Ok(())
        })
    }

    /// Sets whether adult videos are hidden from an account.
    ///
    /// # Errors
    /// If the account is unknown.
    pub fn set_hides_adult(&self, id: &NodeId, hides_adult: bool) -> Result<(), AccountError> {
        self.change(id, |user, _| {
            user.hides_adult = hides_adult;
            Ok(())
        })
    }

    /// Deletes an account with its sessions and its key.
    ///
    /// # Errors
    /// If no admin would be left.
    #[boxed]
    pub async fn remove(&self, id: &NodeId) -> Result<(), AccountError> {
        {
            let _changing = self.store.changing();
            if self.is_last_admin(id)? {
                return Err(AccountError::LastAdmin);
            }
            let user = self.get(id)?.ok_or(AccountError::Unknown)?;
            let mut batch = Batch::default();
            batch.remove(&USERS, id.public_key());
            batch.remove(&ROLE_CHANGES, id.public_key());
            batch.remove(&LIST_CHECKS, id.public_key());
            batch.remove(&NAMES, fold(&user.name).as_bytes());
            self.sessions.clear(id, &mut batch)?;
            self.lists.clear(id, &mut batch)?;
            self.playlists.clear(id, &mut batch)?;
            self.share_links.clear(id, &mut batch)?;
            self.suggested_links.clear(id, &mut batch)?;
            self.tokens.clear(id, &mut batch)?;
            self.positions.clear(id, None, &mut batch)?;
            self.app_settings.clear(id, &mut batch)?;
            self.user_requests.clear(id, &mut batch)?;
            for (key, _) in self
                .store
                .scan(&REPORTS, b"", None, usize::MAX)?
                .iter()
                .filter(|(_, row)| row.by == Some(*id))
            {
                batch.remove(&REPORTS, key);
            }
            self.positions.write(id, batch)?;
        }
        Ok(self.store.durable().await?)
    }

    /// Whether the user is the only admin while there are other users. The only account of a node can be deleted.
    fn is_last_admin(&self, id: &NodeId) -> Result<bool, StoreError> {
        let all = self.all()?;
        let admins: Vec<_> = all.iter().filter(|user| user.allowed() == Some(Rank::Admin)).collect();
        Ok(all.len() > 1 && admins.len() == 1 && admins[0].id == *id)
    }

    fn change(
        &self,
        id: &NodeId,
        change: impl FnOnce(&mut UserRow, bool) -> Result<(), AccountError>,
    ) -> Result<(), AccountError> {
        let _changing = self.store.changing();
        let mut user = self.get(id)?.ok_or(AccountError::Unknown)?;
        let old_rights = (user.rank, user.hides_adult, user.is_uninvited);
        change(&mut user, self.is_last_admin(id)?)?;
        let mut batch = Batch::default();
        if (user.rank, user.hides_adult, user.is_uninvited) != old_rights {
            batch.put(&ROLE_CHANGES, id.public_key(), &clock::now());
        }
        batch.put(&USERS, id.public_key(), &user);
        Ok(self.store.write(batch)?)
    }

    async fn hash(&self, name: &str, password: &str) -> Result<String, AccountError> {
        check_password(name, password)?;
        self.passwords.hash(password).await
    }

    /// Waits until all changes would survive a power cut.
    #[boxed]
    pub async fn durable(&self) -> Result<(), StoreError> {
        self.store.durable().await
    }
}

/// Checks the name and password of a new account, without creating it.
///
/// # Errors
/// If one of them is invalid.
pub fn check_credentials(name: &str, password: &str) -> Result<(), AccountError> {
    check_password(check_name(name)?, password)
}

fn check_password(name: &str, password: &str) -> Result<(), AccountError> {
    let fits = PASSWORD.contains(&password.chars().count()) && fold(password) != fold(name);
    if fits { Ok(()) } else { Err(AccountError::Password) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    fn accounts() -> (Accounts, tempfile::TempDir) {
        let dir = tempfile::tempdir().unwrap();
        (Accounts::new(Store::open(dir.path()).unwrap()), dir)
    }

    #[tokio::test]
    async fn logins_are_blocked_after_too_many_failed_attempts() {
        let (accounts, _dir) = accounts();
        let made = accounts.make("Tanuki", "correct horse", Rank::Admin).await.unwrap();
        assert!(matches!(
            accounts.make("ＴＡＮＵＫＩ", "another one", Rank::Viewer).await,
            Err(AccountError::Taken)
        ));
        assert!(matches!(accounts.make("short", "1234567", Rank::Viewer).await, Err(AccountError::Password)));
        assert!(matches!(
            accounts.make("longname", "LongName", Rank::Viewer).await,
            Err(AccountError::Password)
        ));
        assert_eq!(accounts.log_in("tanuki", "correct horse", HERE).await.unwrap().id, made.id);
        assert_eq!(made.key().unwrap().node_id(), made.id);
        for _ in 0..throttle::TRIES_PER_NAME {
            assert!(matches!(accounts.log_in("tanuki", "wrong", HERE).await, Err(AccountError::Wrong)));
        }
        assert!(matches!(
            accounts.log_in("tanuki", "correct horse", HERE).await,
            Err(AccountError::TooMany(_))
        ));
        assert!(matches!(accounts.log_in("nobody", "x", HERE).await, Err(AccountError::Wrong)));
    }

    #[tokio::test]
    async fn the_last_admin_stays_and_locked_users_cannot_log_in() {
        let (accounts, _dir) = accounts();
        let ada = accounts.make("ada", "correct horse", Rank::Admin).await.unwrap().id;
        let bob = accounts.make("bob", "correct horse", Rank::Viewer).await.unwrap().id;
        let eve = accounts.make("eve", "correct horse", Rank::Viewer).await.unwrap().id;
        accounts.remove(&eve).await.unwrap();
        assert!(matches!(accounts.set_rank(&ada, Rank::Viewer), Err(AccountError::LastAdmin)));
        assert!(matches!(accounts.remove(&ada).await, Err(AccountError::LastAdmin)));
        accounts.set_banned(&bob, Some("spam".to_owned())).unwrap();
        assert!(matches!(accounts.log_in("bob", "correct horse", HERE).await, Err(AccountError::Banned(_))));
        accounts.set_banned(&bob, None).unwrap();
        accounts.set_rank(&bob, Rank::Admin).unwrap();
        accounts.remove(&ada).await.unwrap();
        let names: Vec<_> = accounts.all().unwrap().into_iter().map(|user| user.name).collect();
        assert_eq!(names, ["bob"]);
        assert!(matches!(accounts.log_in("ada", "correct horse", HERE).await, Err(AccountError::Wrong)));
    }

    #[tokio::test]
    async fn an_invitation_works_only_while_its_creator_is_an_admin() {
        let (accounts, _dir) = accounts();
        let ada = accounts.make("ada", "correct horse", Rank::Admin).await.unwrap().id;
        let code = accounts.invitations.create(Rank::Admin, 1, 7, Some(ada)).unwrap();
        assert_eq!(accounts.invitations.valid().unwrap().len(), 1);
        accounts.set_rank(&ada, Rank::Moderator).unwrap();
        assert!(accounts.invitations.valid().unwrap().is_empty());
        accounts.remove(&ada).await.unwrap();
        let refused = accounts.sign_up("eve", "correct horse", &code).await;
        assert!(matches!(refused, Err(AccountError::SignUpRefused(_))));
    }

    #[tokio::test]
    async fn a_new_password_ends_all_sessions() {
        let (accounts, _dir) = accounts();
        let ada = accounts.make("ada", "correct horse", Rank::Viewer).await.unwrap().id;
        let user = accounts.get(&ada).unwrap().unwrap();
        let secret = accounts.sessions.open(Some(&user), "Firefox").await.unwrap();
        assert_eq!(accounts.sessions.find(&secret).unwrap().unwrap().person, Some(ada));
        assert!(matches!(
            accounts.change_password(&ada, "wrong", "battery staple", HERE).await,
            Err(AccountError::Wrong)
        ));
        accounts.change_password(&ada, "correct horse", "battery staple", HERE).await.unwrap();
        assert!(accounts.sessions.find(&secret).unwrap().is_none());
        let late = accounts.sessions.open(Some(&user), "Firefox").await;
        assert!(matches!(late, Err(AccountError::Wrong)), "the old password opens no session");
        assert!(accounts.log_in("ada", "battery staple", HERE).await.is_ok());
    }

    #[tokio::test]
    async fn sign_up_follows_the_registration_settings() {
        let (accounts, _dir) = accounts();
        let sign_up = async |name: &str, code: &str| {
            accounts.sign_up(name, "correct horse", code).await.map(|user| user.rank)
        };
        assert!(
            matches!(sign_up("one", "").await, Err(AccountError::SignUpRefused(_))),
            "an invitation is required by default"
        );
        let code = accounts.invitations.create(Rank::Trusted, 2, 7, None).unwrap();
        assert_eq!(sign_up("one", &code).await.unwrap(), Rank::Trusted);
        assert!(
            matches!(sign_up("ONE", &code).await, Err(AccountError::Taken)),
            "a failed attempt does not use the invitation"
        );
        assert_eq!(sign_up("two", &code).await.unwrap(), Rank::Trusted);
        assert!(matches!(sign_up("three", &code).await, Err(AccountError::SignUpRefused(_))));
        accounts
            .set_access_policy(RegistrationPolicy { sign_up: SignUp::Open, ..RegistrationPolicy::default() })
            .await
            .unwrap();
        assert_eq!(sign_up("three", "").await.unwrap(), Rank::Viewer);
        accounts
            .set_access_policy(RegistrationPolicy {
                sign_up: SignUp::Closed,
                ..RegistrationPolicy::default()
            })
            .await
            .unwrap();
        let code = accounts.invitations.create(Rank::Viewer, 1, 7, None).unwrap();
        assert!(matches!(sign_up("four", &code).await, Err(AccountError::SignUpRefused(_))));
    }
}
