//! The form with which a volunteer gives disk space, and the question about its last known copies.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct OfferForm {
    /// Empty without an offer.
    pub keep_gb: String,
    pub uploads: bool,
    /// The stored videos and the state. `None` without an offer.
    pub status: Option<String>,
    /// Whether disk space is missing, or the group took down stored videos.
    pub needs_attention: bool,
}

#[derive(Debug, Clone, Default)]
pub struct LastCopiesPage {
    pub frame: Frame,
    /// ID of the group.
    pub group: String,
    /// Number of last known copies.
    pub count: usize,
    /// IDs and titles of the first ones.
    pub videos: Vec<(String, String)>,
    pub keep_gb: String,
    pub uploads: bool,
    /// Whether the node stops following the group afterwards.
    pub forget: bool,
    pub confirmation: String,
}

#[derive(Template)]
#[template(path = "volunteer_last_copies.html")]
struct LastCopies<'a> {
    page: &'a LastCopiesPage,
    here: &'static str,
}

pub fn last_copies(page: &LastCopiesPage) -> String {
    crate::render(&LastCopies { page, here: "friends" })
}
