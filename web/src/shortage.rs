//! The page that asks before a download is extended beyond the space of its group.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct ShortagePage {
    pub frame: Frame,
    pub shortage: String,
    /// Address and fields of the form that is sent again with the confirmation.
    pub action: String,
    pub fields: Vec<(&'static str, String)>,
    /// Address of the page with that form.
    pub back: String,
}

#[derive(Template)]
#[template(path = "shortage_page.html")]
struct Shortage<'a> {
    page: &'a ShortagePage,
    here: &'static str,
}

pub fn shortage(page: &ShortagePage) -> String {
    crate::render(&Shortage { page, here: "" })
}
