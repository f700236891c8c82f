//! The People page: accounts, share links, public videos, reports and blocks.

use askama::Template;

use crate::{Frame, Measures, PublicVideos, Reports, ShareLinkView};

#[derive(Debug, Clone, Default)]
pub struct PeoplePage {
    pub frame: Frame,
    /// Only admins get the accounts, the share links and the public videos.
    pub accounts: Option<AccountsView>,
    pub share_links: Option<Vec<ShareLinkView>>,
    pub public: Option<PublicVideos>,
    pub reports: Reports,
    pub measures: Measures,
    pub error: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub struct AccountsView {
    pub people: Vec<PersonRow>,
    pub invitations: Vec<InvitationRow>,
    /// A new invitation. It is shown only once.
    pub invited: Option<Invited>,
    /// The rule for signing up: `closed`, `invited` or `open`.
    pub sign_up: String,
    /// Whether visitors can watch without an account.
    pub visitors: bool,
    /// Whether search engines may list what visitors see.
    pub search_engines: bool,
    /// The people who can upload files: `nobody` (but admins), `trusted` or `everybody`.
    pub uploads: String,
    /// The reason why no invitation was created.
    pub invite_error: Option<String>,
    /// Whether the admin has just set a password.
    pub has_new_password: bool,
}

#[derive(Debug, Clone, Default)]
pub struct PersonRow {
    pub id: String,
    pub name: String,
    pub rank: String,
    pub since: String,
    /// Number of videos that the user sees.
    pub videos: u64,
    /// The reason, if the account is locked.
    pub banned: Option<String>,
    /// Whether adult videos are hidden from the account. None if that cannot be chosen.
    pub hides_adult: Option<bool>,
    /// Whether the user sees only what visitors see, until an admin sets a role.
    pub is_uninvited: bool,
    /// Whether it is the viewer's own account.
    pub me: bool,
}

/// A new invitation for a user.
#[derive(Debug, Clone, Default)]
pub struct Invited {
    pub code: String,
    /// Full address of the sign-up page, with the code.
    pub link: String,
    /// Whether only this computer can open the link.
    pub closed: bool,
}

/// A valid invitation.
#[derive(Debug, Clone, Default)]
pub struct InvitationRow {
    pub id: String,
    pub rank: String,
    pub uses: u32,
    pub until: String,
}

impl PersonRow {
    fn rank_name(&self) -> String {
        crate::tr_find(&format!("rank-name-{}", self.rank)).unwrap_or_default()
    }
}

impl PeoplePage {
    /// The roles, the common ones first, with the keys of their names.
    fn ranks(&self) -> [(&'static str, &'static str); 4] {
        [
            ("viewer", "rank-name-viewer"),
            ("admin", "rank-name-admin"),
            ("trusted", "rank-name-trusted"),
            ("moderator", "rank-name-moderator"),
        ]
    }
}

#[derive(Template)]
#[template(path = "people.html")]
struct Full<'a> {
    page: &'a PeoplePage,
    here: &'static str,
}

pub fn people(page: &PeoplePage) -> String {
    crate::render(&Full { page, here: "people" })
}
