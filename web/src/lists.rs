//! The users' lists of videos, and the list that is playing.

use askama::Template;

use crate::{Card, Frame};

/// The page of the user's lists.
#[derive(Debug, Clone, Default)]
pub struct ListsPage {
    pub frame: Frame,
    pub rows: Vec<ListRow>,
    pub error: Option<String>,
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
    /// Link to the first video.
    pub first: Option<String>,
    /// Link that plays the videos in a random order.
    pub shuffled: Option<String>,
    pub videos: Vec<InList>,
    pub share_links: crate::ShareLinkMenu,
}

/// A video of a list.
#[derive(Debug, Clone, Default)]
pub struct InList {
    pub id: String,
    /// None if the video was deleted, or is hidden from the viewer.
    pub card: Option<Card>,
}

/// One of the viewer's lists, in the menu of a video.
#[derive(Debug, Clone, Default)]
pub struct ListChoice {
    pub id: String,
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
    here: &'static str,
}

pub fn lists(page: &ListsPage) -> String {
    crate::render(&All { page, here: "library" })
}

pub fn list(page: &ListPage) -> String {
    crate::render(&One { page, here: "library" })
}
