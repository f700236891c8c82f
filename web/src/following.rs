//! The page of followed searches and their new videos.

use askama::Template;

use crate::{Card, Frame};

#[derive(Debug, Clone, Default)]
pub struct FollowingPage {
    pub frame: Frame,
    /// Recently archived videos of all followed searches.
    pub videos: Vec<Card>,
    pub searches: Vec<FollowedSearch>,
}

#[derive(Debug, Clone, Default)]
pub struct FollowedSearch {
    /// Description, such as `tag: 音MAD, without piano`.
    pub label: String,
    /// The search as a query string.
    pub search: String,
    pub href: String,
    pub feed: String,
    /// When the user followed it, such as `3 h ago`.
    pub since: String,
    /// Last and next check for new uploads, if they are archived automatically.
    pub archived: Option<String>,
    /// Link to the request that archives them.
    pub request: Option<String>,
}

/// The button that follows the search or creator of a page.
#[derive(Debug, Clone, Default)]
pub struct Follow {
    /// Whether the user already follows it.
    pub on: bool,
    pub search: String,
    /// The page with the button: `search`, `creator` or `watch/` and the ID of the video.
    pub at: String,
    /// Archiving of new uploads. None if the button follows a search.
    pub archive: Option<ArchiveNew>,
}

/// The part of the follow form that archives the new uploads of a creator.
#[derive(Debug, Clone, Default)]
pub struct ArchiveNew {
    /// Whether the viewer has to sign up first. Nothing else is shown then.
    pub needs_account: bool,
    /// Last and next check, if new uploads are archived already.
    pub now: Option<String>,
    /// Link to the request that archives them.
    pub request: Option<String>,
    /// Whether the site has an address with all uploads.
    pub possible: bool,
    /// Whether the viewer can request videos.
    pub may: bool,
    /// Names of users who can, if the viewer cannot.
    pub who: String,
    /// Estimated disk space per month.
    pub monthly: String,
    /// Estimated disk space of each video.
    pub each: String,
}

#[derive(Template)]
#[template(path = "following.html")]
struct Full<'a> {
    page: &'a FollowingPage,
    here: &'static str,
}

pub fn following(page: &FollowingPage) -> String {
    crate::render(&Full { page, here: "library" })
}
