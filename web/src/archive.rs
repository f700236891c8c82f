//! The row of a download, with its options and its group.

use crate::{
    StateView, Text,
    bar::{self, Part},
    tr,
};

/// The options of a request as form fields. Empty fields set no limit.
#[derive(Debug, Clone, Default)]
pub struct Wish {
    /// Suffix for element IDs, as a page can have several such forms.
    pub id: String,
    pub follow: bool,
    pub comments: bool,
    /// Archive only details and comments, without the videos.
    pub metadata_only: bool,
    pub newest: String,
    pub since: String,
    pub title: String,
    pub min_length: String,
    pub max_length: String,
    pub without_tags: String,
    pub max_height: String,
    pub max_size: String,
    /// `low`, `usual` or `high`.
    pub priority: String,
    /// The effect of the fields, if the user has asked for it.
    pub preview: Option<FilterPreview>,
}

/// The effect of options and filters on the first videos of a list.
#[derive(Debug, Clone, Default)]
pub struct FilterPreview {
    pub total: u64,
    pub kept: u64,
    /// Number of the kept videos whose length or tags are unknown, although a filter needs them.
    pub undecided: u64,
    pub first_kept: Vec<PreviewedVideo>,
    pub first_left_out: Vec<PreviewedVideo>,
}

impl FilterPreview {
    pub(crate) fn sections(&self) -> Vec<(Text, &[PreviewedVideo])> {
        vec![
            (tr("filter-preview-kept"), &self.first_kept),
            (tr("filter-preview-left-out"), &self.first_left_out),
        ]
    }
}

#[derive(Debug, Clone, Default)]
pub struct PreviewedVideo {
    pub title: String,
    pub length: Option<String>,
    /// The reason why it is left out.
    pub why: Option<String>,
}

/// A group in a select field.
#[derive(Debug, Clone, Default)]
pub struct GroupChoice {
    /// Value of the field `group`.
    pub id: String,
    /// The audience, in words.
    pub label: String,
    /// Whether everybody will see the videos.
    pub public: bool,
    pub chosen: bool,
}

/// The group of a video or request. Pages do not mention the node's own group.
#[derive(Debug, Clone, Default)]
pub struct GroupMark {
    pub id: String,
    pub name: String,
    pub private: bool,
}

/// A request with the state of its videos.
#[derive(Debug, Clone, Default)]
pub struct RequestRow {
    /// The numbers of a list, as sentences.
    pub completeness: Option<String>,
    /// Number of videos that the filters leave out.
    pub filtered: u64,
    /// Link to the copies on other nodes.
    pub find: Option<NextStep>,
    pub id: String,
    pub title: String,
    pub href: Option<String>,
    /// The thumbnail of one of its first videos.
    pub poster: Option<String>,
    pub url: String,
    /// `niconico video, requested 3 min ago`
    pub what: String,
    pub state: StateView,
    pub done: u64,
    pub deleted: u64,
    pub running: u64,
    pub failed: u64,
    /// Number of videos that are left out on purpose, for example by a block.
    pub skipped: u64,
    pub waiting: u64,
    /// 0 to 1.
    pub progress: f64,
    pub reason: Option<String>,
    /// The raw text of a site or tool behind the reason.
    pub details: Option<String>,
    /// Link to what helps against the reason.
    pub step: Option<NextStep>,
    /// The first videos that could not be archived.
    pub missing: Vec<MissingVideo>,
    /// Number of all videos that could not be archived.
    pub missing_count: u64,
    /// Whether the button "Try again" is shown.
    pub retry: bool,
    /// Whether the button "Remove" is shown.
    pub offers_removal: bool,
    /// Whether the videos come from a folder of the server.
    pub is_import: bool,
    pub paused: bool,
    /// Whether its videos need approval.
    pub decide: bool,
    /// Whether this node can add itself to the request.
    pub subscribe: bool,
    /// Whether the request can still get new videos.
    pub goes_on: bool,
    pub wish: Wish,
    pub group: Option<GroupMark>,
}

/// A video of a request that could not be archived.
#[derive(Debug, Clone, Default)]
pub struct MissingVideo {
    pub title: String,
    pub href: String,
    pub why: String,
    /// The raw text of a site or tool behind the reason.
    pub details: Option<String>,
    pub step: Option<NextStep>,
}

/// A link to what the viewer can do about a problem.
#[derive(Debug, Clone, Default)]
pub struct NextStep {
    pub text: String,
    pub href: String,
}

impl RequestRow {
    /// Segments of the progress bar. Empty for a single video, which has a simple bar.
    pub(crate) fn parts(&self) -> Vec<Part> {
        if self.videos() > 1 {
            bar::parts([self.done, self.running, self.failed, self.waiting, self.deleted, self.skipped])
        } else {
            Vec::new()
        }
    }

    /// Progress of a single video while it is being archived.
    pub(crate) fn single(&self) -> Option<f64> {
        let moves = self.running > 0 || (self.progress > 0.0 && self.failed + self.skipped + self.done == 0);
        (self.videos() <= 1 && moves && self.progress < 1.0).then_some(self.progress)
    }

    /// Link of the title: the only video, or the request's page. None on the request's page itself.
    pub(crate) fn link(&self, page: &str) -> Option<String> {
        let own = || (page != self.id).then(|| format!("/archive/{}", self.id));
        self.href.clone().or_else(own)
    }

    /// The original address, unless the title already shows it.
    pub(crate) fn origin(&self) -> Option<&str> {
        crate::text::link(&self.url).filter(|url| *url != self.title)
    }

    pub(crate) fn removal_help(&self) -> Text {
        if self.is_import { tr("request-remove-import-why") } else { tr("request-remove-why") }
    }

    /// `1 of 6 videos could not be archived`
    pub(crate) fn missing_words(&self) -> Text {
        tr("request-missing").with("n", self.missing_count).with("all", self.videos())
    }

    /// Number of missing videos that the list does not name.
    pub(crate) fn missing_more(&self) -> u64 {
        self.missing_count.saturating_sub(self.missing.len() as u64)
    }

    fn videos(&self) -> u64 {
        self.done + self.deleted + self.running + self.failed + self.skipped + self.waiting
    }
}
