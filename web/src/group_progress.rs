//! The page of a public group for visitors.

use askama::Template;

use crate::{Card, Frame};

#[derive(Debug, Clone, Default)]
pub struct GroupProgressPage {
    pub frame: Frame,
    pub id: String,
    pub name: String,
    /// The numbers of videos and members. `None` if the viewer cannot watch the group on this node.
    pub summary: Option<String>,
    /// The newest videos that visitors may see.
    pub videos: Vec<Card>,
    pub rows: Vec<ProgressRow>,
    /// Number of further subscriptions.
    pub more: usize,
    /// The follow link. `None` while this node has no address.
    pub link: Option<String>,
}

/// A subscription of the group.
#[derive(Debug, Clone, Default)]
pub struct ProgressRow {
    pub name: String,
    /// The archived share of its videos, from 0 to 1.
    pub archived: f64,
    /// Its numbers, as sentences.
    pub numbers: String,
}

#[derive(Template)]
#[template(path = "group_progress.html")]
struct Full<'a> {
    page: &'a GroupProgressPage,
    here: &'static str,
}

pub fn group_progress(page: &GroupProgressPage) -> String {
    crate::render(&Full { page, here: "" })
}
