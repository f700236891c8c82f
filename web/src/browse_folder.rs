//! The page of an imported folder.

use askama::Template;

use crate::{Card, CollectionCard, Frame, Pager};

#[derive(Debug, Clone, Default)]
pub struct BrowseFolderPage {
    pub frame: Frame,
    /// Empty for the list of all imported folders.
    pub name: String,
    /// Name and address of each folder above this one.
    pub parents: Vec<(String, String)>,
    /// Link that plays the folder from the first video of the page.
    pub first: Option<String>,
    /// Link that plays the videos in a random order.
    pub shuffled: Option<String>,
    pub folders: Vec<CollectionCard>,
    pub videos: Vec<Card>,
    pub pager: Pager,
}

#[derive(Template)]
#[template(path = "browse_folder.html")]
struct Full<'a> {
    page: &'a BrowseFolderPage,
    pager: &'a Pager,
    tab: &'static str,
    here: &'static str,
}

pub fn browse_folder(page: &BrowseFolderPage) -> String {
    crate::render(&Full { page, pager: &page.pager, tab: "/browse/folders", here: "search" })
}
