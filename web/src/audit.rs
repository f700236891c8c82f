//! The moderation log.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct AuditPage {
    pub frame: Frame,
    /// Newest first.
    pub actions: Vec<ActionView>,
    /// Link to older entries.
    pub older: Option<String>,
}

/// An entry of the log.
#[derive(Debug, Clone, Default)]
pub struct ActionView {
    pub who: String,
    pub what: String,
    pub when: String,
}

#[derive(Template)]
#[template(path = "audit.html")]
struct Full<'a> {
    page: &'a AuditPage,
    here: &'static str,
}

pub fn audit(page: &AuditPage) -> String {
    crate::render(&Full { page, here: "settings" })
}
