//! The page of subscriptions, and the button that follows a creator or a search.

use askama::Template;

use crate::{Card, Frame, GroupChoice};

#[derive(Debug, Clone, Default)]
pub struct SubscriptionsPage {
    pub frame: Frame,
    /// Recently archived videos of all subscriptions.
    pub videos: Vec<Card>,
    /// Whether the page has more videos instead of the list.
    pub only_videos: bool,
    /// Number of subscriptions, without the filter.
    pub total: usize,
    pub rows: Vec<SubscriptionRow>,
    pub filter: String,
    /// Number of this page of the list, from 1.
    pub number: usize,
    pub previous: Option<String>,
    pub next: Option<String>,
    /// Whether the viewer can follow a link.
    pub may_archive: bool,
    /// The audiences that a new subscription can have.
    pub groups: Vec<GroupChoice>,
    /// A link that was rejected, and the reason.
    pub url: String,
    pub error: Option<String>,
    /// The reason for a question before the existing videos of `url` are archived.
    pub shortage: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub struct SubscriptionRow {
    pub id: String,
    pub name: String,
    pub href: Option<String>,
    pub picture: Option<String>,
    /// Kind, number of videos and size.
    pub facts: Vec<String>,
    /// The numbers of its download, as sentences.
    pub completeness: Option<String>,
    /// Whether new uploads are archived, with the last check. Empty for a search.
    pub archiving: String,
    /// Reason why the check failed or is late, and the site's own message.
    pub problem: Option<String>,
    pub details: Option<String>,
    /// Links to the request and to the Atom feed.
    pub request: Option<String>,
    pub feed: Option<String>,
    pub archives: bool,
    /// Whether the viewer can change `archives`.
    pub may_switch: bool,
    pub may_unfollow: bool,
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
    /// Whether the viewer can follow without archiving.
    pub has_account: bool,
    /// The sentence that names who gets the new uploads. Empty for users who cannot archive.
    pub audience: String,
    /// Whether new uploads are archived, with the last and the next check.
    pub now: String,
    pub archives: bool,
    /// Whether the request includes the older videos.
    pub has_existing: bool,
    /// Whether unfollowing also stops the archiving.
    pub may_stop: bool,
    pub may_unfollow: bool,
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
    page: &'a SubscriptionsPage,
    here: &'static str,
}

pub fn subscriptions(page: &SubscriptionsPage) -> String {
    crate::render(&Full { page, here: "subscriptions" })
}
