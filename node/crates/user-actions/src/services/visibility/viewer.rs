//! Viewers, and the rule for the videos that they see.

use horahora_accounts::{Rank, UserRow};
use horahora_ledger::groups::Visibility;
use horahora_protocol::NodeId;

/// The person who gets a page or a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Viewer {
    /// None without an account, and for a locked or uninvited one.
    pub role: Option<Rank>,
    /// None for visitors, and for the node's admin without an account.
    pub user: Option<NodeId>,
    is_in_app: bool,
    hides_adult: bool,
}

/// Everything about a video that decides who sees it.
#[derive(Debug, Clone)]
pub struct VideoFacts {
    pub visibility: Visibility,
    /// The users who added it for themselves.
    pub owners: Vec<NodeId>,
    /// Whether it is hidden, taken down, or waits for approval.
    pub is_held_back: bool,
}

impl VideoFacts {
    /// The facts of an item without owners and without moderation.
    pub fn of(visibility: Visibility) -> Self {
        Self { visibility, owners: Vec::new(), is_held_back: false }
    }
}

impl Viewer {
    /// Somebody without an account.
    pub const VISITOR: Self = Self { role: None, user: None, is_in_app: false, hides_adult: false };

    pub fn new(role: Option<Rank>, user: Option<NodeId>) -> Self {
        Self { role, user: role.and(user), is_in_app: false, hides_adult: false }
    }

    /// The user of an account, with the role of their session or token. An uninvited user has a visitor's view, so every check
    /// that keeps something from visitors also covers strangers who sign up.
    pub fn of_account(role: Option<Rank>, user: &UserRow) -> Self {
        Self {
            role: role.filter(|_| !user.is_uninvited),
            hides_adult: user.hides_adult,
            ..Self::new(role, Some(user.id))
        }
    }

    /// The same person in a Jellyfin app. Apps cannot mark a video as hidden, so they never get one.
    #[must_use]
    pub fn in_app(self) -> Self {
        Self { is_in_app: true, ..self }
    }

    /// Whether the viewer is logged in, with or without an invitation.
    pub fn has_login(self) -> bool {
        self.role.is_some() || self.user.is_some()
    }

    /// Whether the viewer has at least this role.
    pub fn is(self, role: Rank) -> bool {
        self.role >= Some(role)
    }

    /// Whether the viewer sees all private groups, with their members.
    pub fn is_insider(self) -> bool {
        self.is(Rank::Trusted)
    }

    /// Whether the viewer sees videos that are hidden or wait for approval.
    pub fn sees_held_back(self) -> bool {
        self.is(Rank::Moderator) && !self.is_in_app
    }

    /// The narrowest visibility that the viewer's role includes.
    pub fn sees(self) -> Visibility {
        match self.role {
            None => Visibility::Public,
            Some(Rank::Viewer) if self.hides_adult => Visibility::Accounts,
            Some(Rank::Viewer) => Visibility::Adults,
            Some(Rank::Trusted | Rank::Moderator) => Visibility::Trusted,
            Some(Rank::Admin) => Visibility::Owner,
        }
    }

    /// Whether the viewer may see a video.
    pub fn may_see(self, video: &VideoFacts) -> bool {
        let is_owner = video.visibility == Visibility::Owner
            && self.user.is_some_and(|user| video.owners.contains(&user));
        (video.visibility <= self.sees() || is_owner) && (!video.is_held_back || self.sees_held_back())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROLES: [Option<Rank>; 5] =
        [None, Some(Rank::Viewer), Some(Rank::Trusted), Some(Rank::Moderator), Some(Rank::Admin)];

    /// One letter for each role that sees the video: guest or locked account, viewer, trusted, moderator, admin.
    fn roles(sees: impl Fn(Option<Rank>) -> bool) -> String {
        ROLES
            .into_iter()
            .zip("gvtma".chars())
            .filter(|(role, _)| sees(*role))
            .map(|(_, letter)| letter)
            .collect()
    }

    #[test]
    fn role_audience_ownership_and_measures_decide_who_sees_a_video() {
        let [me, other] = [1, 2].map(|byte| NodeId::from_public_key([byte; 32]));
        for (visibility, owner, shown_to, held_back_shown_to) in [
            (Visibility::Public, other, "gvtma", "ma"),
            (Visibility::Public, me, "gvtma", "ma"),
            (Visibility::Accounts, other, "vtma", "ma"),
            (Visibility::Accounts, me, "vtma", "ma"),
            (Visibility::Trusted, other, "tma", "ma"),
            (Visibility::Trusted, me, "tma", "ma"),
            (Visibility::Owner, other, "a", "a"),
            (Visibility::Owner, me, "vtma", "ma"),
        ] {
            for (is_held_back, on_pages, in_apps) in
                [(false, shown_to, shown_to), (true, held_back_shown_to, "")]
            {
                let video = VideoFacts { visibility, owners: vec![owner], is_held_back };
                assert_eq!(roles(|role| Viewer::new(role, Some(me)).may_see(&video)), on_pages, "{video:?}");
                assert_eq!(
                    roles(|role| Viewer::new(role, Some(me)).in_app().may_see(&video)),
                    in_apps,
                    "{video:?}"
                );
            }
        }
    }

    #[test]
    fn adult_videos_are_hidden_from_visitors_and_chosen_viewers() {
        let video = VideoFacts::of(Visibility::Adults);
        for (hides_adult, shown_to) in [(false, "vtma"), (true, "tma")] {
            assert_eq!(
                roles(|role| Viewer { hides_adult, ..Viewer::new(role, None) }.may_see(&video)),
                shown_to
            );
        }
    }

    #[test]
    fn video_without_owners_is_for_admins() {
        let video = VideoFacts::of(Visibility::Owner);
        assert_eq!(roles(|role| Viewer::new(role, None).may_see(&video)), "a");
    }
}
