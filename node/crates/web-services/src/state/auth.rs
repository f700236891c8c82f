//! Authentication: the node's token, access tokens of users, login links and sessions.

use std::{collections::BTreeSet, net::IpAddr};

use axum::http::{HeaderMap, StatusCode, header};
use horahora_accounts::{Accounts, Login, LoginId, Rank, UserRow};
use horahora_system::identity;
use horahora_user_actions::services::visibility::Viewer;
use parking_lot::Mutex;
use subtle::ConstantTimeEq;

use crate::{
    auth::{audit::OPERATOR, hosts, proxies::UntrustedProxies},
    error::ApiError,
    outside::is_near,
};

pub const COOKIE: &str = "horahora_session";
/// Maximum number of unused login links. Each start and each `horahora login` creates one.
const LINKS: usize = 100;

/// Authenticates requests.
#[derive(Debug)]
pub struct Auth {
    token: String,
    hosts: Vec<String>,
    pub accounts: Accounts,
    links: Mutex<BTreeSet<String>>,
    pub(crate) untrusted_proxies: UntrustedProxies,
}

/// The sender of a request.
#[derive(Debug, Clone, Default)]
pub struct Caller {
    /// Role. None without an account, or if the account is locked.
    pub rank: Option<Rank>,
    /// Account. An admin with the node's token or a login link may have none.
    pub person: Option<UserRow>,
    /// Whether the request has a token, either the node's or a user's.
    pub by_token: bool,
    /// Whether the token is read-only.
    pub reads: bool,
    /// The session or token.
    login: Option<LoginId>,
}

/// The session or token that a pass or an open connection belongs to. It is valid only while the account has the same role.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Owner {
    pub login: LoginId,
    /// Role of the account. A token can have fewer rights.
    pub role: Rank,
}

impl Caller {
    pub fn viewer(&self) -> Viewer {
        self.person.as_ref().map_or(Viewer::new(self.rank, None), |user| Viewer::of_account(self.rank, user))
    }

    /// None if the sender has no rights.
    pub fn owner(&self) -> Option<Owner> {
        let rights = self.rank?;
        Some(Owner { login: self.login?, role: self.person.as_ref().map_or(rights, |user| user.rank) })
    }

    /// The account, if the request comes from a browser session. Some actions are too dangerous for a stolen token.
    pub fn in_person(&self) -> Option<&UserRow> {
        self.person.as_ref().filter(|_| !self.by_token)
    }

    /// The account of the sender.
    pub fn account(&self) -> Result<UserRow, ApiError> {
        self.person.clone().ok_or_else(account_needed)
    }

    /// The account of the sender, if the request comes from a browser session. A stolen token must not be able to create more
    /// tokens.
    pub fn session_account(&self) -> Result<UserRow, ApiError> {
        let message = "Log in with a browser to do this. A token is not enough.";
        let refused = || ApiError::new(StatusCode::FORBIDDEN, "session-needed", message);
        self.account()?;
        self.in_person().cloned().ok_or_else(refused)
    }

    /// The name of the sender in the moderation log.
    pub fn name(&self) -> String {
        self.person.clone().map_or_else(|| OPERATOR.to_owned(), |user| user.name)
    }
}

pub(crate) fn account_needed() -> ApiError {
    let message = "You need an account to do this. Create one at /sign-up.";
    ApiError::new(StatusCode::FORBIDDEN, "account-needed", message)
}

impl Auth {
    /// Creates the authentication with the node's token and the host names of the web interface.
    #[must_use]
    pub fn new(token: String, hosts: Vec<String>, accounts: Accounts) -> Self {
        Self {
            token,
            hosts,
            accounts,
            links: Mutex::default(),
            untrusted_proxies: UntrustedProxies::default(),
        }
    }

    /// Creates a key for a login link. It works once.
    #[must_use]
    pub fn login_key(&self) -> String {
        let key = identity::token();
        let mut links = self.links.lock();
        if links.len() >= LINKS {
            links.clear();
        }
        links.insert(key.clone());
        key
    }

    pub(crate) fn redeem(&self, key: &str) -> bool {
        self.links.lock().remove(key)
    }

    /// Identifies the sender of a request from its headers.
    pub fn who(&self, headers: &HeaderMap) -> Caller {
        if self.has_token(headers) {
            return self.node_admin();
        }
        let token = |secret| Some((secret, Login::Token(self.accounts.tokens.find(secret).ok()??)));
        let session = |secret| Some((secret, Login::Session(self.accounts.sessions.find(secret).ok()??)));
        let found = bearer(headers).and_then(token).or_else(|| cookie(headers, COOKIE).and_then(session));
        found.map(|(secret, login)| self.user_of(LoginId::of(secret), &login)).unwrap_or_default()
    }

    /// Identifies the user of a session or token by its ID. The caller must have proof that the ID is the sender's.
    pub(crate) fn who_has(&self, id: LoginId) -> Caller {
        match self.accounts.login(id) {
            Ok(Some(login)) => self.user_of(id, &login),
            _ if id == LoginId::of(&self.token) => self.node_admin(),
            _ => Caller::default(),
        }
    }

    fn node_admin(&self) -> Caller {
        Caller {
            rank: Some(Rank::Admin),
            by_token: true,
            login: Some(LoginId::of(&self.token)),
            ..Caller::default()
        }
    }

    fn user_of(&self, id: LoginId, login: &Login) -> Caller {
        let (account, scope) = match login {
            Login::Token(row) => (Some(row.person), Some(row.scope)),
            Login::Session(row) => (row.person, None),
        };
        let person = account.and_then(|account| self.accounts.get(&account).ok().flatten());
        let role =
            if account.is_some() { person.as_ref().and_then(UserRow::allowed) } else { Some(Rank::Admin) };
        Caller {
            rank: role.map(|role| scope.map_or(role, |scope| role.min(scope.rank))),
            person,
            by_token: scope.is_some(),
            reads: scope.is_some_and(|scope| scope.reads),
            login: Some(id),
        }
    }

    fn has_token(&self, headers: &HeaderMap) -> bool {
        let sent = bearer(headers).unwrap_or_default();
        bool::from(sent.as_bytes().ct_eq(self.token.as_bytes()))
    }

    pub(crate) fn knows_host(&self, headers: &HeaderMap) -> bool {
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        hosts::is_known(host.unwrap_or_default(), &self.hosts)
    }

    /// Remembers a proxy that is not trusted, for the health check. Anyone can send its header, so a proxy on the internet
    /// counts only if an admin uses it. Otherwise strangers could make the node suggest their own address.
    pub fn notice_proxy(&self, proxy: IpAddr, headers: &HeaderMap) {
        if is_near(proxy) || self.who(headers).rank >= Some(Rank::Admin) {
            self.untrusted_proxies.record(proxy);
        }
    }

    pub fn viewer(&self, headers: &HeaderMap) -> Viewer {
        self.who(headers).viewer()
    }

    /// The same sender with the rights that its session or token has now.
    pub(crate) fn again(&self, caller: &Caller) -> Caller {
        caller.login.map(|login| self.who_has(login)).unwrap_or_default()
    }
}

/// The token in the `Authorization` header (RFC 6750).
fn bearer(headers: &HeaderMap) -> Option<&str> {
    let sent = headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    sent.strip_prefix("Bearer ").map(str::trim)
}

/// The value of a cookie.
pub fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let all = headers.get_all(header::COOKIE).iter().filter_map(|value| value.to_str().ok());
    all.flat_map(|value| value.split(';')).find_map(|pair| pair.trim().strip_prefix(name)?.strip_prefix('='))
}
