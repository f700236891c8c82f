//! The page of a user's suggested links.

use askama::Template;

use crate::{Frame, StateView};

#[derive(Debug, Clone, Default)]
pub struct SuggestedLinksPage {
    pub frame: Frame,
    /// Text in the form's field.
    pub url: String,
    pub error: Option<String>,
    pub links: Vec<SuggestedLinkView>,
}

#[derive(Debug, Clone, Default)]
pub struct SuggestedLinkView {
    pub id: String,
    /// Always an HTTP or HTTPS address.
    pub url: String,
    /// Whether the link is a watch history or has a secret. Its videos must not become public by default.
    pub is_personal: bool,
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

pub fn suggested_links(page: &SuggestedLinksPage) -> String {
    crate::render(&Own { page, here: "library" })
}
