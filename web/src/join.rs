//! The page that shows a group before the node joins it.

use askama::Template;

use crate::{EncryptedView, Frame};

#[derive(Debug, Clone, Default)]
pub struct JoinPage {
    pub frame: Frame,
    /// Name of the group.
    pub name: String,
    /// Text of the ticket.
    pub ticket: String,
    /// Whether the node joins as a member, and can therefore set a budget.
    pub has_budget: bool,
    /// The name of the audience that new links have at present.
    pub links_audience: String,
    /// The question about encrypted copies. `None` for a public group and for a follower.
    pub encrypted: Option<EncryptedView>,
    /// Labels and values. Empty if no member provided the figures.
    pub facts: Vec<(String, String)>,
    /// Warnings about the group or the disk.
    pub warnings: Vec<String>,
}

#[derive(Template)]
#[template(path = "join.html")]
struct Full<'a> {
    page: &'a JoinPage,
    here: &'static str,
}

pub fn join(page: &JoinPage) -> String {
    crate::render(&Full { page, here: "friends" })
}
