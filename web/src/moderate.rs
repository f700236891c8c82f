//! The page on which moderators approve videos, with the current decisions and the group's rules.

use askama::Template;

use crate::{Desk, Frame, Text, tr};

#[derive(Debug, Clone, Default)]
pub struct ModeratePage {
    pub frame: Frame,
    pub desk: Desk,
    /// `fetch` for approval before download, `show` for approval before publishing.
    pub step: String,
    /// ID of the group.
    pub group: String,
    /// Groups in which this node is a member.
    pub groups: Vec<Choice>,
    /// `7 videos need approval, the oldest found 3 h ago`
    pub lead: String,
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
    pub rules: RulesForm,
    pub error: Option<String>,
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

/// A group's rules as a form.
#[derive(Debug, Clone, Default)]
pub struct RulesForm {
    /// Whether this node can change the rules.
    pub may: bool,
    /// `never`, `new-creators` or `always`.
    pub approve: String,
    /// Approval before publishing: `never`, `new-creators` or `always`.
    pub show: String,
    /// Number of nodes that must approve.
    pub needed: String,
    /// Number of extra copies of each video.
    pub copies: String,
    /// Exceptions to the number of copies, one per line: `3 tag:音MAD`.
    pub exceptions: String,
    /// Estimate of the disk space and time for these copies. Empty until requested.
    pub outlook: Vec<String>,
    /// Functions that users can have, such as comments.
    pub talk: Vec<Choice>,
    /// Categories, one per line: `Music: vocaloid, utau`.
    pub categories: String,
}

impl ModeratePage {
    fn shows(&self) -> bool {
        self.step == "show"
    }

    fn title(&self) -> Text {
        tr(if self.shows() { "desk-show" } else { "desk-fetch" })
    }

    fn for_whom(&self) -> Text {
        tr(if self.shows() { "mod-reason-looker" } else { "mod-reason-asker" })
    }

    fn why_none(&self) -> Text {
        tr(match (self.search.is_empty(), self.shows()) {
            (false, _) => "mod-none-words",
            (true, true) => "mod-none-show",
            (true, false) => "mod-none-fetch",
        })
    }
}

impl WaitingRow {
    fn origin(&self) -> Option<&str> {
        let safe = self.origin.starts_with("https://") || self.origin.starts_with("http://");
        safe.then_some(self.origin.as_str())
    }
}

impl StandingRow {
    fn word(&self) -> Text {
        tr(if self.approved { "verdict-approved" } else { "verdict-refused" })
    }
}

#[derive(Template)]
#[template(path = "moderate.html")]
struct Full<'a> {
    page: &'a ModeratePage,
    here: &'static str,
}

pub fn moderate(page: &ModeratePage) -> String {
    crate::render(&Full { page, here: "moderate" })
}
