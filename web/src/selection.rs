//! Actions for many videos at once: the bar above grids, the confirmation page and the progress page.

use askama::Template;

use crate::{Frame, StateView, Text, tr};

/// Maximum number of videos in a selection.
pub const MAX_SELECTED: usize = 10_000;

#[derive(Debug, Clone, Default)]
pub struct ConfirmationPage {
    pub frame: Frame,
    /// Address of the selection.
    pub href: String,
    /// Address of the page on which the videos were selected.
    pub back: String,
    pub title: String,
    pub size: String,
    pub videos: SomeVideos,
    pub consequence: String,
    pub warnings: Vec<String>,
    pub error: Option<String>,
    /// Whether the action applies to at least one video.
    pub is_possible: bool,
    pub needs_reason: bool,
    /// The text with which the field for the reason starts.
    pub reason: String,
    pub needs_tags: bool,
    /// The lists to choose from: value and label.
    pub lists: Vec<(String, String)>,
    /// The audiences to choose from: value and label.
    pub groups: Vec<(String, String)>,
    /// Checkboxes: name and label.
    pub boxes: Vec<(&'static str, String)>,
    pub button: String,
    /// Address of the exported file. It replaces the form.
    pub download: Option<String>,
    /// The command that exports the same videos to a folder.
    pub command: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub struct BulkProgressPage {
    pub frame: Frame,
    pub href: String,
    pub back: String,
    pub title: String,
    pub status: StateView,
    pub is_running: bool,
    /// Processed part of the videos, from 0 to 1.
    pub share: f64,
    pub counts: String,
    pub notes: Vec<String>,
    pub omissions: Vec<OmissionView>,
}

/// Videos that were skipped or failed for the same reason.
#[derive(Debug, Clone, Default)]
pub struct OmissionView {
    pub label: String,
    pub reason: String,
    pub videos: SomeVideos,
}

/// The first videos of a long list.
#[derive(Debug, Clone, Default)]
pub struct SomeVideos {
    /// Address and title.
    pub links: Vec<(String, String)>,
    /// Number of further videos.
    pub more: usize,
}

#[derive(Template)]
#[template(path = "selection_confirm.html")]
struct Confirmation<'a> {
    page: &'a ConfirmationPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "selection_progress.html")]
struct Progress<'a> {
    page: &'a BulkProgressPage,
    here: &'static str,
}

pub fn confirmation(page: &ConfirmationPage) -> String {
    crate::render(&Confirmation { page, here: "" })
}

pub fn bulk_progress(page: &BulkProgressPage) -> String {
    crate::render(&Progress { page, here: "" })
}

/// The label of the checkbox for all results of a search.
pub(crate) fn all_results(total: &u64) -> Text {
    if *total > MAX_SELECTED as u64 {
        tr("select-first-results").with("limit", MAX_SELECTED).with("n", *total)
    } else {
        tr("select-results").with("n", *total)
    }
}
