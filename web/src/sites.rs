//! The section of video sites, with their request limits, pauses and cookies.

use crate::StateView;

#[derive(Debug, Clone, Default)]
pub struct SitesView {
    pub rows: Vec<SiteRow>,
    /// The link that was tested, and the result: whether it works, and a text.
    pub tried: String,
    pub outcome: Option<(bool, String)>,
}

#[derive(Debug, Clone, Default)]
pub struct SiteRow {
    pub name: String,
    /// `Requests in the last minute: 7 of 20. Requests today: 312, data today: 1.20 GB`
    pub usage: String,
    pub state: StateView,
    /// Why requests to the site are paused.
    pub reason: Option<String>,
    /// `Cookies are there.`
    pub cookies: Option<String>,
    /// Whether the button "Resume now" is shown.
    pub resumes: bool,
}
