//! The stored check of a list, and the report that pages and the API show.

use horahora_protocol::{VideoId, limits};
use horahora_storage::tables::Code;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Maximum number of videos in a check.
pub const MAX_VIDEOS: usize = 5_000;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Phase {
    #[default]
    Checking,
    Recovering,
    Done,
    Cancelled,
    Interrupted,
}

/// The result for one video.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// Gone, and a trusted node has a copy.
    Recoverable,
    /// Gone, and only strangers have a copy.
    Unverified,
    NoCopy,
    GoneArchived,
    NotChecked,
    /// Archived, so the site was not asked.
    Archived,
    OnSite,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) video: VideoId,
    /// It can contain a secret, so reports leave it out.
    pub(super) link: Option<String>,
    pub(super) title: Option<String>,
    /// Whether the list, or an earlier download, shows that the video is gone.
    pub(super) is_gone: bool,
    pub(super) outcome: Outcome,
    pub(super) is_requested: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) at: u64,
    pub(super) phase: Phase,
    /// Links of lists that were not read to their end.
    pub(super) unread: Vec<String>,
    pub(super) entries: Vec<Entry>,
    pub(super) is_truncated: bool,
    /// The last failure, in English.
    pub(super) problem: Option<(Option<Code>, String)>,
}

// The descriptions of the fields are in `web/locales/api`.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ListCheck {
    pub at: u64,
    pub state: String,
    pub complete: bool,
    pub truncated: bool,
    pub problem: Option<String>,
    pub videos: Vec<CheckedVideo>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct CheckedVideo {
    pub id: String,
    pub title: Option<String>,
    pub result: String,
    pub requested: bool,
}

impl Phase {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Checking => "checking",
            Self::Recovering => "recovering",
            Self::Done => "done",
            Self::Cancelled => "cancelled",
            Self::Interrupted => "interrupted",
        }
    }
}

impl Outcome {
    /// In the order of the page.
    pub const ALL: [Self; 7] = [
        Self::Recoverable,
        Self::Unverified,
        Self::NoCopy,
        Self::GoneArchived,
        Self::NotChecked,
        Self::Archived,
        Self::OnSite,
    ];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Recoverable => "recoverable",
            Self::Unverified => "unverified",
            Self::NoCopy => "no-copy",
            Self::GoneArchived => "gone-archived",
            Self::NotChecked => "not-checked",
            Self::Archived => "archived",
            Self::OnSite => "on-site",
        }
    }

    /// Whether the video is neither on its site nor in the archive.
    pub(super) fn is_missing(self) -> bool {
        matches!(self, Self::Recoverable | Self::Unverified | Self::NoCopy)
    }
}

impl Entry {
    pub(super) fn new(video: VideoId, link: Option<String>, title: Option<&str>, is_gone: bool) -> Self {
        let title = title.map(|title| title[..title.floor_char_boundary(limits::NAME_BYTES)].to_owned());
        let link = link.filter(|link| link.len() <= limits::URL_BYTES);
        Self { video, link, title, is_gone, outcome: Outcome::NotChecked, is_requested: false }
    }
}

impl Record {
    /// Adds a video, unless the check has it or is full.
    pub(super) fn add(&mut self, entry: Entry) {
        if self.entries.iter().any(|known| known.video == entry.video) {
            return;
        }
        if self.entries.len() < MAX_VIDEOS {
            self.entries.push(entry);
        } else {
            self.is_truncated = true;
        }
    }
}
