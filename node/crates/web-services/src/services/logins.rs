//! Sign-up, sessions, invitations and access tokens.

use std::{net::IpAddr, sync::Arc};

use axum::http::{HeaderMap, StatusCode};
use horahora_accounts::{AccountError, AccountExport, AccountSource, Accounts, Rank, Scope, UserRow};
use horahora_protocol::NodeId;
use horahora_storage::db::Store;
use horahora_system::boxed;
use horahora_system::settings::LiveSettings;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::{
    auth::{
        session::{agent, session_cookie},
        sign_up::Credentials,
    },
    error::ApiError,
    schemas::May,
    state::{
        NodeParts,
        auth::{self, Auth, Caller},
    },
};

/// Maximum validity of an invitation in days, and maximum number of uses.
const MAX_INVITATION_DAYS: u64 = 365;
const MAX_INVITATION_USES: u32 = 1_000;
pub const LOCK_REASON: &str = "The node's admin locked this account.";

/// Default validity of a token in days.
const DEFAULT_TOKEN_DAYS: u64 = 365;

#[derive(Debug, Default, Deserialize, ToSchema)]
pub struct NewToken {
    #[serde(default)]
    #[schema(required = true, min_length = 1)]
    pub name: String,
    #[serde(default)]
    #[schema(required = true, value_type = May)]
    pub may: String,
    #[schema(minimum = 1, maximum = 3650)]
    pub days: Option<u64>,
}

/// Creates accounts and logs their users in and out.
#[derive(Debug, Clone)]
pub struct Logins {
    auth: Arc<Auth>,
    accounts: Accounts,
    store: Store,
    settings: LiveSettings,
}

impl Logins {
    pub fn new(parts: &NodeParts) -> Self {
        Self {
            auth: Arc::clone(&parts.auth),
            accounts: parts.accounts.clone(),
            store: parts.store.clone(),
            settings: parts.config.settings.clone(),
        }
    }

    /// Creates an account and logs its owner in. Returns both the account and the session cookie.
    #[boxed]
    pub async fn create(
        &self,
        typed: &Credentials,
        headers: &HeaderMap,
    ) -> Result<(UserRow, String), ApiError> {
        let who = self.auth.who(headers);
        let operates = who.rank >= Some(Rank::Admin) && who.person.is_none();
        let door =
            if operates { AccountSource::Operator(Rank::Admin) } else { AccountSource::SignUp(&typed.code) };
        let luggage =
            typed.account.as_ref().map(|account| AccountExport::read(account.to_string().as_bytes()));
        let user = match (luggage.transpose()?, door) {
            (Some(luggage), door) => {
                luggage.import(&self.accounts, &typed.name, &typed.password, door).await?
            }
            (None, AccountSource::Operator(role)) => {
                self.accounts.make(&typed.name, &typed.password, role).await?
            }
            (None, AccountSource::SignUp(code)) => {
                self.accounts.sign_up(&typed.name, &typed.password, code).await?
            }
        };
        let cookie = self.start_session(&user, headers).await?;
        Ok((user, cookie))
    }

    #[boxed]
    pub async fn remove(&self, user: &UserRow, password: &str, from: IpAddr) -> Result<(), AccountError> {
        self.accounts.log_in(&user.name, password, from).await?;
        self.accounts.remove(&user.id).await
    }

    #[boxed]
    pub async fn log_in(
        &self,
        typed: &Credentials,
        from: IpAddr,
        headers: &HeaderMap,
    ) -> Result<(UserRow, String), ApiError> {
        let user = self.accounts.log_in(&typed.name, &typed.password, from).await?;
        let cookie = self.start_session(&user, headers).await?;
        Ok((user, cookie))
    }

    /// Starts a session and ends the previous one, so that an old cookie cannot be taken over.
    async fn start_session(&self, user: &UserRow, headers: &HeaderMap) -> Result<String, ApiError> {
        if let Some(old) = auth::cookie(headers, auth::COOKIE) {
            self.accounts.sessions.end(old).await?;
        }
        let secret = self.accounts.sessions.open(Some(user), agent(headers)).await?;
        Ok(session_cookie(&secret, headers))
    }

    /// Changes the password, which ends all sessions. Returns the cookie of a new session.
    #[boxed]
    pub async fn change_password(
        &self,
        user: &UserRow,
        old: &str,
        new: &str,
        from: IpAddr,
        headers: &HeaderMap,
    ) -> Result<String, ApiError> {
        self.accounts.change_password(&user.id, old, new, from).await?;
        let user = self.accounts.get(&user.id)?.ok_or(AccountError::Unknown)?;
        self.start_session(&user, headers).await
    }

    /// Ends the session and returns the cookie that removes it from the browser.
    #[boxed]
    pub async fn end_session(&self, headers: &HeaderMap) -> Result<String, ApiError> {
        if let Some(secret) = auth::cookie(headers, auth::COOKIE) {
            self.accounts.sessions.end(secret).await?;
        }
        Ok(session_cookie("", headers))
    }

    #[boxed]
    pub async fn invite(
        &self,
        caller: &Caller,
        role: &str,
        uses: u32,
        days: u64,
    ) -> Result<String, ApiError> {
        if !(1..=MAX_INVITATION_USES).contains(&uses) || !(1..=MAX_INVITATION_DAYS).contains(&days) {
            return Err(bad_invitation());
        }
        let by = caller.person.as_ref().map(|user| user.id);
        let code = self.accounts.invitations.create(read_rank(role)?, uses, days, by)?;
        self.store.durable().await?;
        Ok(code)
    }

    /// Revokes an invitation, given its ID or its code.
    #[boxed]
    pub async fn revoke_invitation(&self, invitation: &str) -> Result<(), ApiError> {
        if !self.accounts.invitations.revoke(invitation)? {
            return Err(ApiError::not_found(
                "unknown-invitation",
                "This invitation is not in the list any more.",
            ));
        }
        Ok(self.store.durable().await?)
    }

    /// Sets whether adult videos are hidden from an account. Hiding is refused where it would have no effect.
    pub fn set_hides_adult(&self, id: &NodeId, hides_adult: bool) -> Result<(), ApiError> {
        let user = self.accounts.get(id)?.ok_or(AccountError::Unknown)?;
        if hides_adult && (self.settings.now().shows_adult || user.rank != Rank::Viewer) {
            let message =
                "Adult videos can be hidden only from viewers, and only while the setting hide_adult is on.";
            return Err(ApiError::new(StatusCode::CONFLICT, "adult-not-hidden", message));
        }
        Ok(self.accounts.set_hides_adult(id, hides_adult)?)
    }

    #[boxed]
    pub async fn make_token(&self, caller: &Caller, wanted: &NewToken) -> Result<String, ApiError> {
        let me = caller.session_account()?;
        let scope = match wanted.may.as_str() {
            "read" => Scope { rank: me.rank, reads: true },
            role => {
                let role = Rank::of(role).ok_or_else(|| {
                    ApiError::bad("bad-token", "`may` must be read, viewer, trusted, moderator or admin.")
                })?;
                Scope { rank: role.min(me.rank), reads: false }
            }
        };
        Ok(self
            .accounts
            .tokens
            .create(&me, &wanted.name, scope, wanted.days.unwrap_or(DEFAULT_TOKEN_DAYS))
            .await?)
    }
}

pub fn person_id(text: &str) -> Result<NodeId, ApiError> {
    text.parse().map_err(|_| AccountError::Unknown.into())
}

pub fn read_rank(name: &str) -> Result<Rank, ApiError> {
    Rank::of(name)
        .ok_or_else(|| ApiError::bad("bad-rank", "The role must be viewer, trusted, moderator or admin."))
}

pub fn bad_invitation() -> ApiError {
    ApiError::bad("bad-invitation", "An invitation can be valid for 1 to 365 days and for 1 to 1,000 people.")
}
