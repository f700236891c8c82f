//! The page of encrypted copies, and the question about them in the forms for tickets.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct EncryptedPage {
    pub frame: Frame,
    pub encrypted: EncryptedView,
    /// The error of a form.
    pub problem: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub struct EncryptedView {
    /// `None` until the admin has chosen.
    pub choice: Option<bool>,
    /// Whether an option or a variable decides.
    pub is_fixed: bool,
    pub summary: String,
    /// The explanation with the sizes, for a new ticket.
    pub consent: String,
    pub at_friends: Vec<FriendCopiesRow>,
    pub for_friends: Vec<StoredCopiesRow>,
    /// ID, title and deadline of the latest deletions that can be undone.
    pub deletions: Vec<(String, String, String)>,
    /// Number of all deletions that can be undone.
    pub undoable: u64,
    /// Title and sentences of each restore.
    pub restores: Vec<(String, Vec<String>)>,
    pub may_close_restores: bool,
    pub left_out: Vec<String>,
    /// Paths of the imported folders, as suggestions.
    pub folders: Vec<String>,
    /// ID and name of the nodes to which copies can be released.
    pub friends: Vec<(String, String)>,
}

/// A friend who stores this node's copies, or could.
#[derive(Debug, Clone, Default)]
pub struct FriendCopiesRow {
    pub name: String,
    pub text: String,
    pub has_obstacle: bool,
}

/// The copies that this node stores for one friend.
#[derive(Debug, Clone, Default)]
pub struct StoredCopiesRow {
    pub node: String,
    pub name: String,
    pub text: String,
    pub folder: String,
    pub has_copies: bool,
    pub has_new_deletions: bool,
    pub is_locked: bool,
    /// Whether the admin has ended the arrangement. The copies may still be there.
    pub is_ending: bool,
}

impl EncryptedView {
    pub(crate) fn is_on(&self) -> bool {
        self.choice == Some(true)
    }
}

#[derive(Template)]
#[template(path = "encrypted.html")]
struct Full<'a> {
    page: &'a EncryptedPage,
    here: &'static str,
}

pub fn encrypted(page: &EncryptedPage) -> String {
    crate::render(&Full { page, here: "friends" })
}

#[derive(Template)]
#[template(path = "friends_encrypted.html")]
struct Live<'a> {
    page: &'a EncryptedPage,
}

/// The part that is updated while the page is open.
pub fn encrypted_live(page: &EncryptedPage) -> String {
    crate::render(&Live { page })
}
