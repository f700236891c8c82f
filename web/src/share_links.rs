//! Share links: the page that they open, the menu that creates them, and their list in the library.

use askama::Template;

use crate::{Frame, StateView, WatchPage};

/// The form that creates a link for a video or list, and the viewer's links for it.
#[derive(Debug, Clone, Default)]
pub struct ShareLinkMenu {
    /// The form's field for `id`: `video` or `list`. Empty without a form.
    pub field: &'static str,
    pub id: String,
    /// The reason why the viewer cannot create a link.
    pub refusal: Option<String>,
    /// The limit of the page's own address.
    pub page_warning: Option<String>,
    /// The limit of the address of share links.
    pub warning: Option<String>,
    /// The number of videos that the link leaves out, as a sentence.
    pub note: Option<String>,
    pub links: Vec<ShareLinkView>,
}

#[derive(Debug, Clone, Default)]
pub struct ShareLinkView {
    pub id: String,
    pub title: String,
    pub href: Option<String>,
    /// Name of the user who created the link.
    pub by: String,
    /// None if the link does not work.
    pub url: Option<String>,
    pub state: StateView,
    /// The expiry, or the reason why the link does not work.
    pub detail: String,
}

#[derive(Debug, Clone, Default)]
pub struct ShareLinksPage {
    pub frame: Frame,
    pub warning: Option<String>,
    pub links: Vec<ShareLinkView>,
    /// Cursor of the next page.
    pub next: Option<String>,
}

#[derive(Template)]
#[template(path = "share_links.html")]
struct Full<'a> {
    page: &'a ShareLinksPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "guest.html")]
struct Guest<'a> {
    page: &'a WatchPage,
    is_open: bool,
}

pub fn share_links(page: &ShareLinksPage) -> String {
    crate::render(&Full { page, here: "library" })
}

/// The page behind a share link, or the notice that the link opens nothing.
pub fn guest(page: Option<&WatchPage>) -> String {
    crate::render(&Guest { page: page.unwrap_or(&WatchPage::default()), is_open: page.is_some() })
}
