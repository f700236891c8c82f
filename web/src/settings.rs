//! The settings page.

use askama::Template;

use crate::{Choice, Frame};

#[derive(Debug, Clone, Default)]
pub struct SettingsPage {
    pub frame: Frame,
    pub parts: Vec<SettingsPart>,
    /// Path of the configuration file.
    pub file: String,
    /// Whether settings were just saved.
    pub saved: bool,
    /// Whether a test notification failed after that.
    pub unsent: bool,
    /// Names of the settings that need a restart.
    pub waiting: String,
    pub error: Option<String>,
    pub cleanup: CleanupForm,
}

/// The clean-up rules as entered. An empty number means that the rule is off.
#[derive(Debug, Clone, Default)]
pub struct CleanupForm {
    /// Whether rules are on now.
    pub on: bool,
    /// Whether the rules were just changed.
    pub saved: bool,
    /// Days after a video was watched to the end.
    pub watched: String,
    /// Number of videos to keep of each followed source.
    pub newest: String,
    /// Days without a viewer.
    pub unwatched: String,
    /// Whether to delete videos that no other node has.
    pub last: bool,
    /// Whether to delete videos that are gone from their site.
    pub gone: bool,
    pub error: Option<String>,
    pub preview: Option<CleanupPreview>,
}

/// The videos that the rules would delete.
#[derive(Debug, Clone, Default)]
pub struct CleanupPreview {
    /// The previewed rules, which are sent back to turn exactly these on.
    pub seen: String,
    /// Number of videos.
    pub count: usize,
    /// Size of all videos.
    pub size: String,
    /// The first videos.
    pub rows: Vec<CleanupRow>,
    /// Sentences about videos that stay.
    pub kept: Vec<String>,
}

#[derive(Debug, Clone, Default)]
pub struct CleanupRow {
    pub href: String,
    pub title: String,
    pub size: String,
    pub why: String,
}

#[derive(Debug, Clone, Default)]
pub struct SettingsPart {
    pub title: String,
    pub fields: Vec<Field>,
}

#[derive(Debug, Clone, Default)]
pub struct Field {
    pub key: String,
    pub label: String,
    pub help: String,
    pub kind: FieldKind,
    /// Current value. `true` for a switch that is on.
    pub value: String,
    /// The options of a select field.
    pub choices: Vec<Choice>,
    /// Whether the command line or the environment sets it, so that it cannot be changed here.
    pub fixed: bool,
    /// Problem with the value that was entered.
    pub error: Option<String>,
    /// Current state, for example the space in use.
    pub note: Option<String>,
}

/// The kind of form field for a setting.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum FieldKind {
    #[default]
    Text,
    Number,
    Lines,
    Switch,
    Choice,
}

impl Field {
    pub(crate) fn on(&self) -> bool {
        self.value == "true"
    }
}

#[derive(Template)]
#[template(path = "settings.html")]
struct Full<'a> {
    page: &'a SettingsPage,
    here: &'static str,
}

pub fn settings(page: &SettingsPage) -> String {
    crate::render(&Full { page, here: "settings" })
}
