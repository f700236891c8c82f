//! The page of a file that waits for its import. It leads to the watch page as soon as the file is a video.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct ListedPage {
    pub frame: Frame,
    pub href: String,
    pub title: String,
    /// Length and date, as far as they are known.
    pub facts: Vec<String>,
    /// Why the video does not play yet, and what to do.
    pub message: String,
    /// Link to the page of the import.
    pub import: Option<String>,
    /// Link to the video that the file has become.
    pub video: Option<String>,
}

#[derive(Template)]
#[template(path = "listed.html")]
struct Full<'a> {
    page: &'a ListedPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "listed_live.html")]
struct Live<'a> {
    page: &'a ListedPage,
}

pub fn listed(page: &ListedPage) -> String {
    crate::render(&Full { page, here: "" })
}

/// The part that is updated while the page is open.
pub fn listed_live(page: &ListedPage) -> String {
    crate::render(&Live { page })
}
