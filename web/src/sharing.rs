//! The videos that strangers can see, and the audience of one video.

use askama::Template;

use crate::{Frame, GroupChoice, SomeVideos};

/// The question before a personal video becomes public.
#[derive(Debug, Clone)]
pub struct PublishPage {
    pub frame: Frame,
    pub title: String,
    /// The address of the video's page.
    pub href: String,
    /// The value of the field `group`.
    pub group: String,
}

#[derive(Template)]
#[template(path = "publish.html")]
struct Publish<'a> {
    page: &'a PublishPage,
    here: &'static str,
}

pub fn publish(page: &PublishPage) -> String {
    crate::render(&Publish { page, here: "" })
}

/// The numbers of this node's videos and downloads in a group.
#[derive(Debug, Clone)]
pub struct SharedGroup {
    pub audience: String,
    pub is_public: bool,
    pub videos: u64,
    pub personal: u64,
    pub requests: u64,
    /// Address of the list of the group's videos.
    pub href: String,
}

impl PublicVideos {
    pub(crate) fn has_public_group(&self) -> bool {
        self.groups.iter().any(|group| group.is_public)
    }
}

/// The videos that a default group did not get.
#[derive(Debug, Clone)]
pub struct ShareOffer {
    /// ID of the group.
    pub group: String,
    pub audience: String,
    /// The first ones.
    pub videos: Vec<OfferedVideo>,
    pub total: usize,
}

#[derive(Debug, Clone)]
pub struct OfferedVideo {
    pub id: String,
    pub href: String,
    pub title: String,
}

/// The personal videos that other members have downloaded for the links of a release.
#[derive(Debug, Clone, Default)]
pub struct VideosOfOthers {
    /// The first ones, each with its next step.
    pub videos: Vec<(OfferedVideo, String)>,
    pub total: usize,
    /// Whether a group has links to them that this node can withdraw.
    pub has_links: bool,
}

#[derive(Debug, Clone, Default)]
pub struct PublicVideos {
    pub offers: Vec<ShareOffer>,
    /// Personal videos that a release has shared, perhaps unasked.
    pub shared_by_default: SomeVideos,
    pub shared_by_others: VideosOfOthers,
    /// The result of a withdrawal.
    pub done: Option<String>,
    /// Whether the numbers are outdated or still unknown.
    pub is_counting: bool,
    /// Number of public videos.
    pub videos: u64,
    /// Number of personal ones among them.
    pub personal: u64,
    /// Number of public requests.
    pub requests: u64,
    /// Some of the personal videos.
    pub examples: SomeVideos,
    /// Address of the list of all public videos.
    pub all_href: String,
    /// The other groups in which this node has published something.
    pub groups: Vec<SharedGroup>,
    /// The audiences that can be the default for links.
    pub link_choices: Vec<GroupChoice>,
    /// The widest default audience of files, in words.
    pub file_audience: String,
    /// Whether the admin has not decided about the videos from an earlier version.
    pub needs_review: bool,
    /// Whether strangers get no videos, because the node was restored.
    pub is_paused: bool,
}

/// The audience of a video.
#[derive(Debug, Clone, Default)]
pub struct AudienceView {
    /// Whether everybody can.
    pub is_public: bool,
    /// Whether this node shows the video to fewer people than its groups do.
    pub is_restricted: bool,
    /// The audience in a few words.
    pub short: String,
    /// The audience as a sentence.
    pub sentence: String,
    /// The limits of a change that the viewer can make.
    pub note: Option<String>,
    /// The changes that the viewer can make: the value of the field `group`, and the label.
    pub changes: Vec<(String, String)>,
    /// The label of the button that takes the video back from a group or from the public. `note` then has its limits.
    pub withdrawal: Option<String>,
}

/// Videos that stay on this node, unless the user adds them to the group too.
#[derive(Debug, Clone, Default)]
pub struct KeptVideos {
    pub text: String,
    /// The consequence of adding them.
    pub why: String,
    /// ID, address and title of the first videos.
    pub videos: Vec<(String, String, String)>,
    /// Number of further videos.
    pub more: usize,
    /// The address of the form that adds the selected videos.
    pub action: String,
    /// The query parameter that adds all of them.
    pub reply: &'static str,
    /// The group and its audience.
    pub label: String,
}
