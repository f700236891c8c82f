//! The login, sign-up and account pages.

use askama::Template;

use crate::{Frame, ReportView};

#[derive(Debug, Clone, Default)]
pub struct LoginPage {
    pub frame: Frame,
    /// Whether only a login link can open the node, because it has no accounts.
    pub is_new: bool,
    /// The name that was entered before an error.
    pub name: String,
    pub error: Option<String>,
    /// Path to open after the login.
    pub next: String,
    /// The people who can sign up: `closed`, `invited` or `open`.
    pub sign_up: String,
    /// Whether visitors can watch without an account.
    pub visitors: bool,
}

#[derive(Debug, Clone, Default)]
pub struct SignUpPage {
    pub frame: Frame,
    pub name: String,
    pub code: String,
    pub error: Option<String>,
    pub sign_up: String,
    /// Whether this creates the account of the node's admin.
    pub is_admin: bool,
    /// Whether the form for an exported account is open, because it had an error.
    pub moving: bool,
}

/// The page of the user's own account.
#[derive(Debug, Clone, Default)]
pub struct AccountPage {
    pub frame: Frame,
    pub name: String,
    pub rank: String,
    /// Permissions of the user's role, as a sentence.
    pub may: String,
    pub since: String,
    /// The user's public key.
    pub id: String,
    pub sessions: Vec<SessionRow>,
    /// Address of this node, for apps.
    pub address: String,
    pub tokens: Vec<TokenRow>,
    /// The secret of a new token. It is shown only once.
    pub token: Option<String>,
    /// Reports by this user.
    pub reports: Vec<ReportView>,
    pub error: Option<String>,
    pub done: Option<String>,
}

/// An API token.
#[derive(Debug, Clone, Default)]
pub struct TokenRow {
    pub id: String,
    pub name: String,
    /// `permissions of the role trusted`
    pub may: String,
    pub until: String,
    pub seen: String,
}

/// A session of a browser.
#[derive(Debug, Clone, Default)]
pub struct SessionRow {
    pub id: String,
    pub agent: String,
    pub seen: String,
    pub here: bool,
}

#[derive(Template)]
#[template(path = "login.html")]
struct Login<'a> {
    page: &'a LoginPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "sign_up.html")]
struct SignUp<'a> {
    page: &'a SignUpPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "account.html")]
struct Account<'a> {
    page: &'a AccountPage,
    here: &'static str,
}

pub fn login(page: &LoginPage) -> String {
    crate::render(&Login { page, here: "login" })
}

pub fn sign_up(page: &SignUpPage) -> String {
    crate::render(&SignUp { page, here: "login" })
}

pub fn account(page: &AccountPage) -> String {
    crate::render(&Account { page, here: "account" })
}
