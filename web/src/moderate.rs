//! The uploads, links and videos that wait for a moderator, and the current decisions.

use crate::{NextStep, SuggestedLinkView, Text, UploadRow, tr};

#[derive(Debug, Clone, Default)]
pub struct Approvals {
    pub uploads: Vec<UploadRow>,
    pub links: Vec<SuggestedLinkView>,
    /// Waiting videos of other groups or of the other step.
    pub other_queues: Vec<NextStep>,
    pub is_filtered: bool,
    /// `fetch` for approval before download, `show` for approval before publishing.
    pub step: String,
    /// ID of the group.
    pub group: String,
    /// Groups in which this node is a member.
    pub groups: Vec<Choice>,
    /// `7 videos need approval, the oldest found 3 h ago`
    pub lead: Option<String>,
    /// A sentence about the group's rules.
    pub policy: String,
    pub categories: Vec<Choice>,
    /// Keywords of the filter.
    pub search: String,
    /// The most frequent creators and tags of the waiting videos.
    pub creators: Vec<Choice>,
    pub tags: Vec<Choice>,
    /// Number of videos that match the filter. The page may show fewer.
    pub found: u64,
    pub more: bool,
    pub videos: Vec<WaitingRow>,
    pub decisions: Vec<StandingRow>,
    /// The page with all decisions, if older ones may be left out.
    pub all_decisions: Option<String>,
}

/// An option of a select field.
#[derive(Debug, Clone, Default)]
pub struct Choice {
    pub value: String,
    pub label: String,
    pub chosen: bool,
}

/// A video that needs approval.
#[derive(Debug, Clone, Default)]
pub struct WaitingRow {
    pub id: String,
    pub title: String,
    pub href: String,
    /// Address on the original site. Only http and https addresses become links.
    pub origin: String,
    pub site: String,
    pub creator: Option<String>,
    pub creator_href: Option<String>,
    /// `site/id` of the creator, for a decision on all of their videos.
    pub creator_value: Option<String>,
    pub duration: Option<String>,
    pub category: String,
    pub tags: Vec<String>,
    /// `found in YTPMV, 3 min ago`
    pub requested: String,
    /// `1 of 2 approvals`. None if one approval is enough.
    pub approvals: Option<String>,
}

/// A decision that applies now.
#[derive(Debug, Clone, Default)]
pub struct StandingRow {
    /// Kind of target: `video`, `creator` or `tag`.
    pub name: String,
    pub value: String,
    /// Name of the target.
    pub what: String,
    pub approved: bool,
    /// `by hinoki, 3 min ago: re-uploads`
    pub summary: String,
}

impl Approvals {
    pub(crate) fn shows(&self) -> bool {
        self.step == "show"
    }

    pub(crate) fn title(&self) -> Text {
        tr(if self.shows() { "desk-show" } else { "desk-fetch" })
    }

    pub(crate) fn for_whom(&self) -> Text {
        tr(if self.shows() { "mod-reason-looker" } else { "mod-reason-asker" })
    }

    pub(crate) fn why_none(&self) -> Text {
        tr(match (self.search.is_empty(), self.shows()) {
            (false, _) => "mod-none-words",
            (true, true) => "mod-none-show",
            (true, false) => "mod-none-fetch",
        })
    }
}

impl WaitingRow {
    pub(crate) fn origin(&self) -> Option<&str> {
        let safe = self.origin.starts_with("https://") || self.origin.starts_with("http://");
        safe.then_some(self.origin.as_str())
    }
}

impl StandingRow {
    pub(crate) fn word(&self) -> Text {
        tr(if self.approved { "verdict-approved" } else { "verdict-refused" })
    }
}
