//! The page that checks a list for videos that are gone from their sites.

use askama::Template;

use crate::{Frame, GroupChoice, NextStep};

#[derive(Debug, Clone, Default)]
pub struct ListCheckPage {
    pub frame: Frame,
    /// Value of the field `source`.
    pub source: String,
    /// Description of the source, if it is a list on this node.
    pub chosen: Option<String>,
    pub error: Option<String>,
    /// State of the user's check, if there is one.
    pub status: Option<String>,
    pub is_running: bool,
    pub may_resume: bool,
    pub notes: Vec<String>,
    /// The last failure.
    pub problem: Option<String>,
    /// The effect of the button that recovers videos.
    pub recovery: Option<String>,
    pub groups: Vec<GroupChoice>,
    pub sections: Vec<CheckSection>,
}

/// The videos with the same result.
#[derive(Debug, Clone, Default)]
pub struct CheckSection {
    pub title: String,
    pub is_open: bool,
    pub videos: Vec<NextStep>,
}

#[derive(Template)]
#[template(path = "list_check.html")]
struct Full<'a> {
    page: &'a ListCheckPage,
    here: &'static str,
}

pub fn list_check(page: &ListCheckPage) -> String {
    crate::render(&Full { page, here: "archive" })
}
