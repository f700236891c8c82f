//! The pages of all creators, tags and archived playlists, and the page of one playlist.

use askama::Template;

use crate::{Choice, Frame, Pager, Results};

/// The page of all creators, tags or playlists.
#[derive(Debug, Clone, Default)]
pub struct CollectionsPage {
    pub frame: Frame,
    /// Path of the page, which also selects its tab.
    pub path: &'static str,
    pub title: String,
    /// `12 creators`
    pub count: String,
    /// The explanation if the archive has no entries for the viewer.
    pub empty: Option<String>,
    /// Text of the name filter.
    pub text: String,
    pub sorts: Vec<Choice>,
    pub cards: Vec<CollectionCard>,
    pub pager: Pager,
}

/// A creator, a tag or a playlist.
#[derive(Debug, Clone, Default)]
pub struct CollectionCard {
    pub href: String,
    pub name: String,
    /// Address of the thumbnail of one of its videos.
    pub poster: Option<String>,
    /// `12 videos · 3 GB`
    pub totals: String,
    pub site: Option<String>,
}

/// The page of an archived playlist.
#[derive(Debug, Clone, Default)]
pub struct PlaylistPage {
    pub frame: Frame,
    pub name: String,
    /// `12 videos · 3 GB`
    pub totals: Option<String>,
    /// Link that plays the playlist from its first video.
    pub first: Option<String>,
    /// Link that plays the videos in a random order.
    pub shuffled: Option<String>,
    /// Link to the request, which also lists the videos that are not archived.
    pub request: String,
    pub results: Results,
}

#[derive(Template)]
#[template(path = "collections.html")]
struct All<'a> {
    page: &'a CollectionsPage,
    pager: &'a Pager,
    tab: &'static str,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "playlist.html")]
struct One<'a> {
    page: &'a PlaylistPage,
    results: &'a Results,
    pager: &'a Pager,
    here: &'static str,
}

pub fn collections(page: &CollectionsPage) -> String {
    crate::render(&All { page, pager: &page.pager, tab: page.path, here: "search" })
}

pub fn playlist(page: &PlaylistPage) -> String {
    crate::render(&One { page, results: &page.results, pager: &page.results.pager, here: "search" })
}
