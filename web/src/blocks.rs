//! The blocks of groups: the form for a new one, the list of all, and the question after a rejection.

use askama::Template;

use crate::{Action, Frame, OfferedVideo, SomeVideos, StandingRow};

/// The form for a new block.
#[derive(Debug, Clone, Default)]
pub struct BlockPage {
    pub frame: Frame,
    /// Address of the page from which the user came.
    pub back: String,
    /// The hidden fields that name the subjects.
    pub fields: Vec<(&'static str, String)>,
    /// The ID and name of each group among which the user must choose first. Otherwise empty.
    pub groups: Vec<(String, String)>,
    pub title: String,
    /// The creators and tags.
    pub wide: Vec<String>,
    pub videos: SomeVideos,
    pub warnings: Vec<String>,
    /// Number of the group's videos that the creators and tags have already.
    pub earlier: u64,
    pub identical: Vec<OfferedVideo>,
}

/// The blocks and rejections that are in effect.
#[derive(Debug, Clone, Default)]
pub struct BlocksPage {
    pub frame: Frame,
    pub total: usize,
    pub rows: Vec<BlockRow>,
    /// Addresses of the neighbouring pages.
    pub newer: Option<String>,
    pub older: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub struct BlockRow {
    pub decision: StandingRow,
    pub href: Option<String>,
    /// `Keepers · Does not belong here · new videos only`
    pub effect: String,
    pub undo: Option<Action>,
}

/// The result of a rejection after which the group still shows videos.
#[derive(Debug, Clone, Default)]
pub struct StillShownPage {
    pub frame: Frame,
    pub videos: u64,
    /// The button that blocks them too. Only an admin of the group has it.
    pub block: Option<Action>,
    pub back: String,
}

/// The note on a watch page about a group that rejects the video.
#[derive(Debug, Clone, Default)]
pub struct BlockNote {
    pub title: String,
    pub reason: String,
    pub undo: Option<Action>,
}

#[derive(Template)]
#[template(path = "block.html")]
struct Form<'a> {
    page: &'a BlockPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "blocks.html")]
struct List<'a> {
    page: &'a BlocksPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "still_shown.html")]
struct Question<'a> {
    page: &'a StillShownPage,
    here: &'static str,
}

pub fn block(page: &BlockPage) -> String {
    crate::render(&Form { page, here: "" })
}

pub fn blocks(page: &BlocksPage) -> String {
    crate::render(&List { page, here: "" })
}

pub fn still_shown(page: &StillShownPage) -> String {
    crate::render(&Question { page, here: "" })
}
