//! The pages of the user's own videos: favourites, videos to watch later, unfinished and watched ones.

use askama::Template;

use crate::{Card, Frame, Text, tr};

#[derive(Debug, Clone, Default)]
pub struct LibraryPage {
    pub frame: Frame,
    pub list: OwnVideos,
    /// Whether the watch history is paused.
    pub paused: bool,
    /// Number of videos on all pages of the list.
    pub total: usize,
    pub rows: Vec<LibraryRow>,
    /// Result of an import.
    pub message: Option<String>,
    pub newer: Option<String>,
    pub older: Option<String>,
}

/// A list of the user's own videos.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum OwnVideos {
    #[default]
    Favourites,
    /// Videos to watch later.
    Later,
    /// Videos that were begun and not finished.
    Unfinished,
    /// The watch history.
    Watched,
}

/// A video on the list.
#[derive(Debug, Clone, Default)]
pub struct LibraryRow {
    pub id: String,
    pub card: Card,
    /// When the video was added, such as `3 h ago`.
    pub when: String,
}

impl LibraryPage {
    pub(crate) fn history(&self) -> bool {
        self.list == OwnVideos::Watched
    }

    /// Link to the first video of the list "Watch later", which then plays as a list.
    pub(crate) fn play(&self) -> Option<&str> {
        let first = self.rows.first().filter(|_| self.list == OwnVideos::Later);
        first.map(|row| row.card.href.as_str())
    }

    /// The name of this list on the page that checks for lost videos, if the viewer may use that page.
    pub(crate) fn check_source(&self) -> Option<&'static str> {
        match self.list {
            _ if !self.frame.asks => None,
            OwnVideos::Favourites => Some("favourites"),
            OwnVideos::Later => Some("later"),
            OwnVideos::Watched => Some("history"),
            OwnVideos::Unfinished => None,
        }
    }

    /// The current item of the navigation.
    pub(crate) fn here(&self) -> &'static str {
        match self.list {
            OwnVideos::Favourites => "favourites",
            OwnVideos::Later => "later",
            OwnVideos::Unfinished | OwnVideos::Watched => "watched",
        }
    }

    pub(crate) fn title(&self) -> Text {
        tr(match self.list {
            OwnVideos::Favourites => "own-favourites",
            OwnVideos::Later => "own-later",
            OwnVideos::Unfinished => "home-continue",
            OwnVideos::Watched => "own-watched",
        })
    }

    pub(crate) fn icon(&self) -> &'static str {
        match self.list {
            OwnVideos::Favourites => "heart",
            OwnVideos::Unfinished => "play",
            OwnVideos::Later => "plus",
            OwnVideos::Watched => "clock",
        }
    }

    /// Explains how videos get into an empty list.
    pub(crate) fn how(&self) -> Text {
        tr(match self.list {
            OwnVideos::Favourites => "library-heart-how",
            OwnVideos::Later => "library-later-how",
            OwnVideos::Unfinished => "library-unfinished-how",
            OwnVideos::Watched => "library-history-how",
        })
    }

    /// The button that removes a video: its value and its label.
    pub(crate) fn remove(&self) -> (&'static str, Text) {
        match self.list {
            OwnVideos::Favourites => ("drop", tr("library-drop")),
            OwnVideos::Later => ("not-later", tr("library-not-later")),
            OwnVideos::Unfinished => ("rewind", tr("home-continue-drop")),
            OwnVideos::Watched => ("forget", tr("library-forget")),
        }
    }

    pub(crate) fn rest_icon(&self) -> &'static str {
        if self.paused { "play" } else { "pause" }
    }
}

#[derive(Template)]
#[template(path = "library.html")]
struct Full<'a> {
    page: &'a LibraryPage,
    here: &'static str,
}

pub fn library(page: &LibraryPage) -> String {
    crate::render(&Full { page, here: "library" })
}
