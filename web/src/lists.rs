//! The lists of users and groups, and the list that is playing.

use askama::Template;

use crate::{Card, Frame, Pager};

/// The page of the lists of the user or of a group.
#[derive(Debug, Clone, Default)]
pub struct ListsPage {
    pub frame: Frame,
    pub rows: Vec<ListRow>,
    /// None for the user's own lists.
    pub group: Option<ListGroup>,
    pub may_create: bool,
}

/// A group that has lists, or can get some.
#[derive(Debug, Clone, Default)]
pub struct ListGroup {
    pub name: String,
    /// Address of the page of its lists.
    pub href: String,
}

#[derive(Debug, Clone, Default)]
pub struct ListRow {
    pub id: String,
    pub href: String,
    pub name: String,
    /// Name of its owner.
    pub by: String,
    /// Whether other users can see it.
    pub public: bool,
    /// `12 videos, changed 3 h ago`
    pub detail: String,
}

/// The page of a list.
#[derive(Debug, Clone, Default)]
pub struct ListPage {
    pub frame: Frame,
    pub list: ListRow,
    pub about: String,
    /// Whether the viewer owns the list.
    pub mine: bool,
    pub may_edit: bool,
    /// None for a user's list.
    pub group: Option<ListGroup>,
    /// The groups to which the viewer may copy the list.
    pub copy_targets: Vec<ListGroup>,
    /// Link to the first video.
    pub first: Option<String>,
    /// Link that plays the videos in a random order.
    pub shuffled: Option<String>,
    pub videos: Vec<InList>,
    /// Number of places, from the first one, whose videos can be moved.
    pub movable: usize,
    /// Number of this page. Only the lists of groups have several.
    pub number: usize,
    pub pager: Pager,
    pub share_links: crate::ShareLinkMenu,
}

/// A video of a list.
#[derive(Debug, Clone, Default)]
pub struct InList {
    pub id: String,
    /// Its place in the list, counted from 1.
    pub number: usize,
    /// None if the video was deleted, or is hidden from the viewer.
    pub card: Option<Card>,
}

/// A list that the viewer may edit, in the menu of a video.
#[derive(Debug, Clone, Default)]
pub struct ListChoice {
    pub href: String,
    pub name: String,
    /// Whether the video is in the list.
    pub on: bool,
}

/// The list that is playing, next to the player.
#[derive(Debug, Clone, Default)]
pub struct PlayList {
    pub href: String,
    pub name: String,
    /// `3 of 12`
    pub place: String,
    /// Index of the current video in `cards`.
    pub at: usize,
    pub cards: Vec<Card>,
    /// The first video, if the current one is the last and the list repeats.
    pub restart: Option<Card>,
    /// None for a list with a fixed order.
    pub shuffle: Option<PlaySwitch>,
    pub repeat: Option<PlaySwitch>,
}

/// An option of the list that is playing.
#[derive(Debug, Clone, Default)]
pub struct PlaySwitch {
    pub is_on: bool,
    /// Address of the same video with the option reversed.
    pub href: String,
}

impl PlayList {
    #[must_use]
    pub fn next(&self) -> Option<&Card> {
        self.cards.get(self.at + 1).or(self.restart.as_ref())
    }
}

#[derive(Template)]
#[template(path = "lists.html")]
struct All<'a> {
    page: &'a ListsPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "list.html")]
struct One<'a> {
    page: &'a ListPage,
    pager: &'a Pager,
    here: &'static str,
}

pub fn lists(page: &ListsPage) -> String {
    crate::render(&All { page, here: section(page.group.as_ref()) })
}

pub fn list(page: &ListPage) -> String {
    crate::render(&One { page, pager: &page.pager, here: section(page.group.as_ref()) })
}

/// The part of the navigation to which a list belongs.
fn section(group: Option<&ListGroup>) -> &'static str {
    if group.is_some() { "search" } else { "library" }
}
