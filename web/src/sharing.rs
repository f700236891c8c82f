//! The page with the videos that strangers can see, and the audience of one video.

use askama::Template;

use crate::{Frame, SafetyRow};

#[derive(Debug, Clone, Default)]
pub struct SharingPage {
    pub frame: Frame,
    /// The result of a withdrawal.
    pub done: Option<String>,
    /// Number of public videos.
    pub videos: u64,
    /// Number of personal ones among them.
    pub personal: u64,
    /// Number of public requests.
    pub requests: u64,
    /// Some of the personal videos.
    pub examples: Vec<SafetyRow>,
    /// Address of the list of all public videos.
    pub all_href: String,
    /// The rule for new videos, as a sentence.
    pub new_videos: String,
    /// Whether the admin has not decided about the videos from an earlier version.
    pub needs_review: bool,
}

/// The audience of a video.
#[derive(Debug, Clone, Default)]
pub struct AudienceView {
    /// Whether everybody can.
    pub is_public: bool,
    /// The audience in a few words.
    pub short: String,
    /// The audience as a sentence.
    pub sentence: String,
    /// The changes that the viewer can make: the value of the field `group`, and the label.
    pub changes: Vec<(String, String)>,
}

#[derive(Template)]
#[template(path = "sharing.html")]
struct Full<'a> {
    page: &'a SharingPage,
    here: &'static str,
}

pub fn sharing(page: &SharingPage) -> String {
    crate::render(&Full { page, here: "nodes" })
}
