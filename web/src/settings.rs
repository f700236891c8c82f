//! The settings page.

use askama::Template;

use crate::{Choice, Frame, ImportedFolderRow, SitesView, StorageRow, Text, tr};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettingsSection {
    General,
    Storage,
    Sites,
    Remote,
    Backup,
    Advanced,
    Logs,
}

impl SettingsSection {
    pub const ALL: [Self; 7] =
        [Self::General, Self::Storage, Self::Sites, Self::Remote, Self::Backup, Self::Advanced, Self::Logs];

    /// The section with this name in its address.
    pub fn of(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|section| section.name() == name)
    }

    pub fn href(self) -> String {
        format!("/settings?section={}", self.name())
    }

    pub(crate) fn title(self) -> Text {
        tr(self.labels().1)
    }

    fn name(self) -> &'static str {
        self.labels().0
    }

    fn icon(self) -> &'static str {
        self.labels().2
    }

    /// The name, the key of the title, and the icon.
    fn labels(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::General => ("general", "settings-general", "home"),
            Self::Storage => ("storage", "settings-storage", "disk"),
            Self::Sites => ("sites", "sites", "down"),
            Self::Remote => ("remote", "settings-remote", "globe"),
            Self::Backup => ("backup", "health-backup", "key"),
            Self::Advanced => ("advanced", "settings-advanced", "gear"),
            Self::Logs => ("logs", "settings-logs", "list"),
        }
    }
}

#[derive(Debug, Clone)]
pub struct SectionStatus {
    pub section: SettingsSection,
    pub text: String,
    pub needs_attention: bool,
    pub remedies: Vec<String>,
}

#[derive(Debug, Clone, Default)]
pub struct SettingsPage {
    pub frame: Frame,
    /// None for the index.
    pub section: Option<SettingsSection>,
    /// The state of this section, or of all sections in the index.
    pub statuses: Vec<SectionStatus>,
    pub fields: Vec<Field>,
    /// Fields that few people need.
    pub folded: Vec<Field>,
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
    pub folders: Vec<ImportedFolderRow>,
    pub storage: Vec<StorageRow>,
    pub sites: SitesView,
    pub backup: BackupView,
}

impl SettingsPage {
    fn has_folded_error(&self) -> bool {
        self.folded.iter().any(|field| field.error.is_some())
    }
}

#[derive(Debug, Clone, Default)]
pub struct BackupView {
    /// Whether other members can store a backup.
    pub has_friends: bool,
    /// Whether a member has accepted one.
    pub is_stored: bool,
    /// Empty until the admin has entered the password.
    pub phrase: String,
    pub password_error: Option<String>,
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

impl CleanupForm {
    /// Rules that delete videos are never hidden.
    fn is_open(&self) -> bool {
        self.on || self.saved || self.error.is_some() || self.preview.is_some()
    }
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
    /// Result of a test notification.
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
