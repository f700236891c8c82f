//! A page with a single message, such as an error or the result of an action.

use askama::Template;

use crate::{Frame, StateView};

#[derive(Debug, Clone, Default)]
pub struct MessagePage {
    pub frame: Frame,
    pub title: String,
    pub message: String,
    /// Label and address of a button.
    pub action: Option<(String, String)>,
    pub state: StateView,
    /// Path to open when the restarting node answers again.
    pub again: Option<String>,
}

#[derive(Template)]
#[template(path = "message.html")]
struct Full<'a> {
    page: &'a MessagePage,
    here: &'static str,
}

pub fn message(page: &MessagePage) -> String {
    crate::render(&Full { page, here: "" })
}

#[derive(Template)]
#[template(path = "unknown_host.html")]
struct UnknownHost<'a> {
    name: &'a str,
}

/// The page for a host name that the node refuses. Another site may be reading it, so it has no frame and no facts of the node.
pub fn unknown_host(name: &str) -> String {
    crate::render(&UnknownHost { name })
}
