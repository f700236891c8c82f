//! The list of the videos in one safety state, or of those that only one member has.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct SafetyPage {
    pub frame: Frame,
    pub title: String,
    pub about: Option<String>,
    pub rows: Vec<SafetyRow>,
    /// The videos that wait for an admin of their group, and the number of those that are not shown.
    pub undecided: Vec<UndecidedRow>,
    pub more_undecided: usize,
    pub can_get_all_back: bool,
    /// Title and original link of each video that a restore did not bring back.
    pub unrestored: Vec<(String, Option<String>)>,
    /// Address of the next page.
    pub next: Option<String>,
}

/// A link, or a form with one button.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Action {
    pub label: String,
    pub href: String,
    /// Hidden fields. A link has none.
    pub fields: Vec<(&'static str, String)>,
}

/// A video with its copies.
#[derive(Debug, Clone, Default)]
pub struct SafetyRow {
    pub title: String,
    pub href: String,
    /// The nodes with a copy, or the cause of the loss.
    pub copies: String,
    /// The page that looks for copies of a lost video.
    pub find: Option<String>,
    /// A button for this video alone.
    pub action: Option<Action>,
    /// The question that the button asks first.
    pub question: Option<String>,
}

/// A video that waits for an admin of its group.
#[derive(Debug, Clone, Default)]
pub struct UndecidedRow {
    pub video: String,
    pub title: String,
    pub reason: String,
    /// The label of the button that gets it back.
    pub get_back: Option<String>,
    pub give_up: Option<GiveUpButton>,
}

/// The button that gives a video up for its whole group.
#[derive(Debug, Clone)]
pub struct GiveUpButton {
    pub label: String,
    pub effect: String,
}

#[derive(Template)]
#[template(path = "safety.html")]
struct Full<'a> {
    page: &'a SafetyPage,
    here: &'static str,
}

pub fn safety(page: &SafetyPage) -> String {
    crate::render(&Full { page, here: "overview" })
}
