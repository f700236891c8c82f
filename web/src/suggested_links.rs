//! The pages of suggested links: a user's own, and those that wait for a moderator.

use askama::Template;

use crate::{Desk, Frame, GroupChoice, StateView};

#[derive(Debug, Clone, Default)]
pub struct SuggestedLinksPage {
    pub frame: Frame,
    pub desk: Desk,
    /// Text in the form's field.
    pub url: String,
    pub error: Option<String>,
    pub links: Vec<SuggestedLinkView>,
    /// The audiences that a moderator can choose.
    pub groups: Vec<GroupChoice>,
}

#[derive(Debug, Clone, Default)]
pub struct SuggestedLinkView {
    pub id: String,
    /// Always an HTTP or HTTPS address.
    pub url: String,
    pub note: String,
    pub by: String,
    pub when: String,
    pub state: StateView,
    /// Path of the request's page.
    pub request: Option<String>,
    pub reason: Option<String>,
}

#[derive(Template)]
#[template(path = "suggested_links.html")]
struct Own<'a> {
    page: &'a SuggestedLinksPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "suggested_links_queue.html")]
struct Queue<'a> {
    page: &'a SuggestedLinksPage,
    here: &'static str,
}

pub fn suggested_links(page: &SuggestedLinksPage) -> String {
    crate::render(&Own { page, here: "library" })
}

pub fn suggested_links_queue(page: &SuggestedLinksPage) -> String {
    crate::render(&Queue { page, here: "moderate" })
}
