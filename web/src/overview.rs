//! The Overview page: the verdict, the things to do, the copies, the disk and the checks.

use askama::Template;

use crate::{Action, Chart, Finding, Frame, Lede, StateView};

/// Smallest share of the chart for a state with videos, so that a single lost video is visible.
const MIN_SHARE: f64 = 2.0;

#[derive(Debug, Clone, Default)]
pub struct OverviewPage {
    pub frame: Frame,
    /// The verdict.
    pub lede: Lede,
    pub todos: Vec<Todo>,
    /// All safety states, the worst first. Empty until the archive is counted.
    pub sections: Vec<SafetySection>,
    /// Sentences about the copies that members still have to make.
    pub copying: Vec<String>,
    /// Further figures as sentences.
    pub notes: Vec<String>,
    /// The number and size of the remains of others' videos, if there are any.
    pub leftovers: Option<String>,
    pub has_missing: bool,
    pub disk: Option<DiskView>,
    pub findings: Vec<Finding>,
    /// Whether the viewer has just repeated the checks.
    pub is_tested: bool,
    pub charts: Vec<Chart>,
    /// Date of the oldest value in the charts: `2026-12-01`.
    pub since: String,
}

/// A thing to do, with its button.
#[derive(Debug, Clone)]
pub struct Todo {
    pub urgency: Urgency,
    pub title: String,
    pub text: String,
    pub action: Action,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Urgency {
    Now,
    Soon,
    /// An improvement. Nothing is missing without it.
    Advice,
    /// The nodes do the work without anybody's help.
    Automatic,
}

#[derive(Debug, Clone)]
pub struct DiskView {
    pub text: String,
    /// The used part of the space that the node may take, 0 to 1.
    pub share: f64,
}

/// The videos in one state.
#[derive(Debug, Clone, Default)]
pub struct SafetySection {
    /// Name of the state in the API.
    pub name: &'static str,
    pub state: StateView,
    /// Meaning of the state.
    pub meaning: String,
    /// Number of videos.
    pub count: u64,
}

impl Urgency {
    fn class(self) -> &'static str {
        match self {
            Self::Now => "bad",
            Self::Soon => "warn",
            Self::Advice => "",
            Self::Automatic => "busy",
        }
    }

    fn icon(self) -> &'static str {
        match self {
            Self::Now | Self::Soon => "warn",
            Self::Advice => "info",
            Self::Automatic => "clock",
        }
    }
}

impl OverviewPage {
    fn has_copies(&self) -> bool {
        !self.notes.is_empty() || self.sections.iter().any(|section| section.count > 0)
    }

    /// The states with videos, each with its start and width in the chart, in percent.
    fn bars(&self) -> Vec<(&SafetySection, String, String)> {
        let total: u64 = self.sections.iter().map(|section| section.count).sum();
        let share = |section: &SafetySection| (100.0 * section.count as f64 / total as f64).max(MIN_SHARE);
        let shown = || self.sections.iter().filter(|section| section.count > 0);
        let (scale, mut start) = (100.0 / shown().map(share).sum::<f64>(), 0.0);
        let bar = |section| {
            let width = share(section) * scale;
            start += width;
            (section, format!("{:.2}", start - width), format!("{width:.2}"))
        };
        shown().map(bar).collect()
    }
}

#[derive(Template)]
#[template(path = "overview.html")]
struct Full<'a> {
    page: &'a OverviewPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "overview_live.html")]
struct Live<'a> {
    page: &'a OverviewPage,
}

pub fn overview(page: &OverviewPage) -> String {
    crate::render(&Full { page, here: "overview" })
}

/// Renders the part that changes.
pub fn overview_live(page: &OverviewPage) -> String {
    crate::render(&Live { page })
}
