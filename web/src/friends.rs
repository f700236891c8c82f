//! The Groups page: one row for each group, or for each member of a private one.

use askama::Template;

use crate::{Frame, GroupMark, JoinView, Lede, RepliesView, StateView};

mod group_page;
mod invite;

pub use group_page::{GroupPage, NewGroupPage, group, group_live, new_group};
pub use invite::{InvitePage, invite};

#[derive(Debug, Clone, Default)]
pub struct FriendsPage {
    pub frame: Frame,
    pub lede: Lede,
    pub rows: Vec<FriendRow>,
    /// Only admins get them.
    pub problems: Vec<FriendProblem>,
    /// Tickets with which this node has not joined yet.
    pub joins: Vec<JoinView>,
    /// Reply codes. Only admins get them.
    pub replies: Option<RepliesView>,
}

/// A member of a private group, or a whole group.
#[derive(Debug, Clone, Default)]
pub struct FriendRow {
    /// `friend-NODE` or `group-GROUP`
    pub anchor: String,
    pub name: String,
    /// The page with the details.
    pub href: Option<String>,
    pub detail: String,
    /// The private groups that a friend shares with this node.
    pub groups: Vec<GroupMark>,
    pub state: StateView,
    /// `last seen 2 h ago`
    pub since: String,
    /// The videos of this node that the other side stores: `16 videos, 3.1 GB`
    pub mine: String,
    /// The videos of the other side that this node stores.
    pub theirs: String,
}

/// A warning with a link to the page that has its remedy.
#[derive(Debug, Clone, Default)]
pub struct FriendProblem {
    /// The name of a group or a friend.
    pub subject: String,
    pub href: String,
    pub text: String,
}

#[derive(Template)]
#[template(path = "friends.html")]
struct Full<'a> {
    page: &'a FriendsPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "friends_fragment.html")]
struct Live<'a> {
    page: &'a FriendsPage,
}

pub fn friends(page: &FriendsPage) -> String {
    crate::render(&Full { page, here: "friends" })
}

/// The parts that are updated while the page is open.
pub fn friends_live(page: &FriendsPage) -> String {
    crate::render(&Live { page })
}
