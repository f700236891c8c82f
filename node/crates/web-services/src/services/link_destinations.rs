//! The group for each link that a person or a script adds. A paid feed or a watch history enters no group by default.

use horahora_archive::audience::{Audience, RequestGroup};
use horahora_protocol::group::GroupId;
use horahora_sources::sites::has_pasted_secret;

/// The pages on which sites list the videos that an account has watched.
const HISTORY_PAGES: [&str; 6] = [
    "youtube.com/feed/history",
    "music.youtube.com/history",
    "youtube.com/playlist?list=hl",
    "nicovideo.jp/my/history",
    "bilibili.com/history",
    "bilibili.com/account/history",
];

/// The groups for the links of one action.
#[derive(Debug, Clone, Copy)]
pub struct LinkDestination {
    /// The group of ordinary links. With `None`, the setting `publish` decides.
    pub chosen: Option<GroupId>,
    /// The local group, if nobody has named the chosen one.
    household: Option<GroupId>,
    /// Whether all links are personal.
    is_personal: bool,
    /// Whether all links stay in the household until the admin chooses their default.
    pub(super) needs_choice: bool,
}

impl LinkDestination {
    /// A group that the user has named gets every link.
    #[must_use]
    pub fn named(group: GroupId) -> Self {
        Self { chosen: Some(group), household: None, is_personal: false, needs_choice: false }
    }

    pub(super) fn by_default(audience: &Audience, chosen: Option<GroupId>) -> Self {
        let household = Some(audience.local()).filter(|local| chosen != Some(*local));
        Self { chosen, household, is_personal: false, needs_choice: false }
    }

    /// The same for links that are personal although they have no secret, such as those of a watch history.
    #[must_use]
    pub fn with_personal(self, is_personal: bool) -> Self {
        Self { is_personal, ..self }
    }

    /// The group for one link.
    #[must_use]
    pub fn of(&self, link: &str) -> RequestGroup {
        match (self.household, self.chosen) {
            (Some(household), _) if self.is_history(link) => RequestGroup::Named(household),
            (None, Some(group)) => RequestGroup::Named(group),
            (_, default) => RequestGroup::Default(default),
        }
    }

    /// The group that needs disk space for the videos of a text with links.
    #[must_use]
    pub fn storing(&self, text: &str) -> Option<GroupId> {
        if self.overrides(text) { self.household } else { self.chosen }
    }

    /// Whether a link in this text does not get the chosen audience. The response must then explain that.
    #[must_use]
    pub fn overrides(&self, text: &str) -> bool {
        self.household.is_some() && (self.is_history(text) || has_pasted_secret(text))
    }

    fn is_history(&self, text: &str) -> bool {
        self.is_personal || has_history_page(text)
    }

    /// The reason why a link stays in the household, for the API and the shell. Forms show the default themselves.
    #[must_use]
    pub fn notice(&self, text: &str) -> Option<String> {
        if self.needs_choice && !self.overrides(text) {
            return Some("New links stay in the household, because nobody has chosen their audience. `horahora audience --links --group NAME` chooses it. To share only this one, name a group: --group or --public in the shell, and `group` in the API.".to_owned());
        }
        let cause =
            if self.is_history(text) { "A watch history is personal" } else { "A link contains a secret" };
        self.overrides(text).then(|| {
            format!("{cause}, so its new videos stay in the household. To share later ones, name a group: --group or --public in the shell, and `group` in the API. `horahora audience VIDEO --group NAME` shares an archived one.")
        })
    }
}

pub(super) fn has_history_page(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    HISTORY_PAGES.iter().any(|page| text.contains(page))
}
