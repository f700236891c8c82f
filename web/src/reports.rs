//! The page of reports, and the navigation of all moderation pages.

use askama::Template;

use crate::Frame;

/// The navigation of the moderation pages, with the number of open items.
#[derive(Debug, Clone, Default)]
pub struct Desk {
    /// The current page: `fetch`, `show`, `uploads`, `suggested`, `reports`, `measures` or `log`.
    pub here: String,
    pub uploads: usize,
    pub reports: usize,
    pub suggested: usize,
}

#[derive(Debug, Clone, Default)]
pub struct ReportsPage {
    pub frame: Frame,
    pub desk: Desk,
    /// Reports without an answer.
    pub open: Vec<ReportView>,
    pub answered: Vec<ReportView>,
    pub error: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub struct ReportView {
    pub id: String,
    /// Link to the video or the comment.
    pub href: Option<String>,
    pub title: String,
    /// Text of the reported comment. None for a reported video.
    pub comment: Option<String>,
    /// The selected reason.
    pub kind: String,
    /// The details that the user wrote.
    pub text: String,
    pub by: String,
    pub when: String,
    /// Name of the moderator, and the answer.
    pub answer: Option<(String, String)>,
}

#[derive(Template)]
#[template(path = "reports.html")]
struct Full<'a> {
    page: &'a ReportsPage,
    here: &'static str,
}

pub fn reports(page: &ReportsPage) -> String {
    crate::render(&Full { page, here: "moderate" })
}
