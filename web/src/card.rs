//! The card of a video, for grids, lists and the column next to the player.

use crate::StateView;

#[derive(Debug, Clone, Default)]
pub struct Card {
    /// The video's ID.
    pub id: String,
    /// Whether it is a file that has no ID of a video yet. It cannot be selected or put into a list.
    pub is_listed: bool,
    pub href: String,
    pub title: String,
    pub creator: Option<String>,
    /// Link to the creator's page.
    pub creator_href: Option<String>,
    /// `4:12`
    pub duration: Option<String>,
    /// Address of the thumbnail.
    pub poster: Option<String>,
    /// The day of publication or recording.
    pub date: Option<String>,
    pub audio_only: bool,
    /// Set only if the video is not complete.
    pub state: Option<StateView>,
    /// Set only if it differs from the audience of the videos around it.
    pub audience: Option<String>,
    /// `Hidden`, or another reason why this node shows it to fewer people. It replaces the audience.
    pub restriction: Option<String>,
    /// Whether the original site has deleted the video, and this archive still has it.
    pub rescued: bool,
    pub why: Option<String>,
    /// Set only in search results.
    pub matched: Option<Matched>,
    /// `12 views`
    pub views: Option<String>,
    pub own: Own,
}

/// The sentence in which a search found its keywords.
#[derive(Debug, Clone, Default)]
pub struct Matched {
    /// `Subtitles`
    pub kind: String,
    /// `4:12`
    pub time: Option<String>,
    /// Opens the video at that time.
    pub href: String,
    /// The complete sentence.
    pub text: String,
    /// The shown text in parts, each with whether it is a keyword.
    pub parts: Vec<(String, bool)>,
}

/// The viewer's own state of a video.
#[derive(Debug, Clone, Default)]
pub struct Own {
    pub kept: Kept,
    /// Position at which playback begins, in seconds.
    pub left_s: f64,
    /// Time of the last change of the position (Unix time in ms).
    pub left_at: u64,
    /// Watched part of an unfinished video, from 0 to 1.
    pub share: Option<f64>,
    /// Whether the viewer watched the video to the end.
    pub watched: bool,
    /// Whether the video is in the list "Watch later".
    pub later: bool,
}

/// The place where playback positions are stored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Kept {
    /// In the browser, because the viewer has no account.
    #[default]
    Browser,
    /// In the browser until the tab is closed, because the watch history is paused.
    Tab,
    /// In the account.
    Account,
}

impl Own {
    pub(crate) fn has_account(&self) -> bool {
        self.kept != Kept::Browser
    }

    pub(crate) fn place(&self) -> &'static str {
        match self.kept {
            Kept::Browser => "browser",
            Kept::Tab => "tab",
            Kept::Account => "account",
        }
    }
}

impl Card {
    /// Icon for videos without a thumbnail.
    pub(crate) fn symbol(&self) -> &'static str {
        if self.audio_only { "note" } else { "play" }
    }

    pub(crate) fn why_class(&self) -> &str {
        self.state.as_ref().map_or("", |state| match state.class.as_str() {
            class @ ("bad" | "warn") => class,
            _ => "",
        })
    }
}
