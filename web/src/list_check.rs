//! The check of a list for videos that are gone from their sites.

use crate::NextStep;

#[derive(Debug, Clone, Default)]
pub struct ListCheckView {
    /// The list that the user is about to check. Empty without one.
    pub source: String,
    pub source_name: String,
    /// State of the user's check, if there is one.
    pub status: Option<String>,
    pub is_running: bool,
    pub may_resume: bool,
    pub notes: Vec<String>,
    /// The last failure.
    pub problem: Option<String>,
    /// The effect of the button that recovers videos.
    pub recovery: Option<String>,
    pub sections: Vec<CheckSection>,
}

/// The videos with the same result.
#[derive(Debug, Clone, Default)]
pub struct CheckSection {
    pub title: String,
    pub is_open: bool,
    pub videos: Vec<NextStep>,
}
