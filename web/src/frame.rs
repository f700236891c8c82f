//! The frame of every page: names, theme, navigation, the first sentence and the tools that are being installed.

use crate::{StateView, Text, tr};

/// Data about the node and the viewer for the frame of a page.
#[derive(Debug, Clone, Default)]
pub struct Frame {
    pub node_name: String,
    /// The name that visitors see instead of the node's: that of its only public archive, or of the one that the page is about.
    pub archive_name: Option<String>,
    pub group_name: String,
    pub version: String,
    /// `auto`, `light` or `dark`, from the cookie `theme`.
    pub theme: String,
    /// Whether the viewer is an admin of this node.
    pub logged_in: bool,
    /// Whether the viewer can request videos.
    pub asks: bool,
    /// Whether the viewer is a moderator.
    pub decides: bool,
    /// Whether the viewer is an admin of this node, and the node an admin of a group that it has created or joined.
    pub blocks_in_groups: bool,
    /// Whether the viewer is logged in.
    pub known: bool,
    /// Whether the viewer is a visitor of a node that has no videos for visitors.
    pub needs_login: bool,
    /// The viewer's account. An admin with a login link may have none.
    pub me: Option<Me>,
    /// Whether the viewer came by a login link although the node has accounts. Its password is then usually forgotten.
    pub may_need_password: bool,
    /// Whether the viewer has unread news about wanted videos.
    pub has_wanted_news: bool,
    /// Whether people without an account may watch. Known only for admins.
    pub has_visitors: bool,
    /// Whether adult videos are hidden from visitors.
    pub hides_adult: bool,
    /// Text in the search box.
    pub query: String,
    /// Tools that are being installed. Empty when all are ready.
    pub tools: Vec<ToolRow>,
}

/// The viewer's account.
#[derive(Debug, Clone, Default)]
pub struct Me {
    pub id: String,
    pub name: String,
    /// `viewer`, `trusted`, `moderator` or `admin`.
    pub rank: String,
}

/// A tool that the node installs, such as yt-dlp.
#[derive(Debug, Clone, Default)]
pub struct ToolRow {
    pub name: String,
    pub state: String,
    /// 0 to 1.
    pub progress: Option<f64>,
    pub message: String,
}

/// The first sentence of a page, with the most important information.
#[derive(Debug, Clone, Default)]
pub struct Lede {
    pub state: StateView,
    /// The part in bold.
    pub lead: String,
    pub rest: String,
}

impl Frame {
    /// The name for titles and link previews.
    pub(crate) fn site_name(&self) -> &str {
        self.archive_name.as_deref().unwrap_or(&self.node_name)
    }

    /// Whether the viewer is not logged in.
    pub(crate) fn is_visitor(&self) -> bool {
        !self.known && !self.asks
    }

    /// The theme of the cookie. Unknown values become `auto`.
    pub(crate) fn theme_name(&self) -> &'static str {
        match self.theme.as_str() {
            "light" => "light",
            "dark" => "dark",
            _ => "auto",
        }
    }

    pub(crate) fn theme_word(&self) -> Text {
        match self.theme_name() {
            "light" => tr("theme-light"),
            "dark" => tr("theme-dark"),
            _ => tr("theme-auto"),
        }
    }

    pub(crate) fn tools_state(&self) -> StateView {
        if self.tools.iter().any(ToolRow::has_failed) {
            StateView::new("warn", "warn", tr("tools-missing"))
        } else {
            StateView::new("busy", "spin", tr("tools-fetching"))
        }
    }
}

impl ToolRow {
    pub(crate) fn has_failed(&self) -> bool {
        self.state == "failed"
    }
}
