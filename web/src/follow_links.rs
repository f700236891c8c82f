//! The pages of follow links: a new link, and the group that a link leads to.

use askama::Template;

use crate::{Frame, OfferForm};

#[derive(Debug, Clone, Default)]
pub struct FollowLinkPage {
    pub frame: Frame,
    /// Name of the group.
    pub name: String,
    pub link: String,
    /// The link with an explanation, for a forum post.
    pub post: String,
    /// Warnings about addresses that do not work everywhere.
    pub warnings: Vec<String>,
}

#[derive(Debug, Clone, Default)]
pub struct FollowGroupPage {
    pub frame: Frame,
    /// ID of the group.
    pub id: String,
    pub name: String,
    /// The link without its web address.
    pub code: String,
    /// Whether this node follows the group or is a member.
    pub is_known: bool,
    /// Whether the preview was not requested yet.
    pub needs_preview: bool,
    /// Labels and values. Empty without a preview.
    pub facts: Vec<(String, String)>,
    /// Titles and durations of the newest videos.
    pub newest: Vec<(String, String)>,
    /// The reason why there is no preview.
    pub warning: Option<String>,
    /// The form for disk space, if this node follows the group without being a member.
    pub offer: Option<OfferForm>,
}

#[derive(Template)]
#[template(path = "follow_link.html")]
struct NewLink<'a> {
    page: &'a FollowLinkPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "follow_group.html")]
struct Group<'a> {
    page: &'a FollowGroupPage,
    here: &'static str,
}

pub fn follow_link(page: &FollowLinkPage) -> String {
    crate::render(&NewLink { page, here: "friends" })
}

pub fn follow_group(page: &FollowGroupPage) -> String {
    crate::render(&Group { page, here: "friends" })
}
