//! The page of one group, and the page that creates a group.

use askama::Template;

use crate::{FollowedRow, Frame, GroupForms, GroupView};

#[derive(Debug, Clone, Default)]
pub struct GroupPage {
    pub frame: Frame,
    pub id: String,
    pub name: String,
    /// The group, if this node has a role in it.
    pub joined: Option<GroupView>,
    /// The group, if this node has none.
    pub followed: Option<FollowedRow>,
    pub forms: GroupForms,
}

#[derive(Debug, Clone, Default)]
pub struct NewGroupPage {
    pub frame: Frame,
    pub forms: GroupForms,
}

#[derive(Template)]
#[template(path = "group.html")]
struct Full<'a> {
    page: &'a GroupPage,
    here: &'static str,
}

pub fn group(page: &GroupPage) -> String {
    crate::render(&Full { page, here: "friends" })
}

#[derive(Template)]
#[template(path = "group_live.html")]
struct Live<'a> {
    page: &'a GroupPage,
}

/// The part that is updated while the page is open.
pub fn group_live(page: &GroupPage) -> String {
    crate::render(&Live { page })
}

#[derive(Template)]
#[template(path = "new_group.html")]
struct New<'a> {
    page: &'a NewGroupPage,
    here: &'static str,
}

pub fn new_group(page: &NewGroupPage) -> String {
    crate::render(&New { page, here: "friends" })
}
