//! The groups of this node, with their members, forms and tickets.

use crate::{RulesForm, StateView, Text, text, tr};

/// A group that this node is in.
#[derive(Debug, Clone, Default)]
pub struct GroupView {
    /// Number of copies of each video, including the first one.
    pub copies: u64,
    /// The group's disk space. Only admins of a member see it.
    pub budget: Option<crate::BudgetView>,
    /// Handovers that are under way or have failed.
    pub handovers: Vec<HandoverView>,
    pub mirrors: crate::MirrorsView,
    /// A problem of the group, with the next step.
    pub warning: Option<String>,
    /// The effect of leaving, if this node is the last admin.
    pub leave_warning: Option<String>,
    pub id: String,
    pub name: String,
    pub private: bool,
    /// This node's role: `admin`, `member` or `follower`.
    pub role: String,
    /// Whether it is the node's own group, which it cannot leave.
    pub own: bool,
    /// Whether it is still unknown which videos only one member has.
    pub is_counting: bool,
    /// All members, this node first.
    pub members: Vec<MemberRow>,
    /// Whether this node can invite others.
    pub may_invite: bool,
    /// Whether the group allows members that are not admins to invite.
    pub members_invite: bool,
    pub charter: CharterView,
    /// Whether viewers on this node see the group's videos.
    pub has_viewers: bool,
    /// The choice of the group's admins about viewers, if they made one.
    pub viewers_everywhere: Option<bool>,
    /// Whether this node lends its cookies to the group. `None` if it has none, or the viewer cannot change that.
    pub lends_cookies: Option<bool>,
    /// Whether the viewer is a visitor, who gets no details of members.
    pub hides_members: bool,
    /// Which videos need approval before download: `never`, `new-creators` or `always`.
    pub approve: String,
    /// Number of videos in the group.
    pub videos: u64,
    /// The videos of the group that have a copy.
    pub archived: Stored,
    /// The sentence about the copies on volunteers, if there are any.
    pub volunteers: Option<String>,
    /// `None` if this node cannot give disk space to the group.
    pub offer: Option<crate::OfferForm>,
    /// Number of other videos that this node knows.
    pub others: u64,
    /// None if the viewer cannot change the rules.
    pub rules: Option<RulesForm>,
}

/// A number of videos with their size.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Stored {
    pub videos: u64,
    pub bytes: u64,
}

impl std::iter::Sum for Stored {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        parts.fold(Self::default(), |sum, part| Self {
            videos: sum.videos.saturating_add(part.videos),
            bytes: sum.bytes.saturating_add(part.bytes),
        })
    }
}

/// The powers of a group's admins.
#[derive(Debug, Clone, Default)]
pub struct CharterView {
    pub is_governed: bool,
    /// False if this node has opted out.
    pub applies_takedowns: bool,
    /// This node's tickets that can still admit a node.
    pub tickets: Vec<OpenTicketRow>,
    /// Empty unless the viewer administers the group.
    pub curators: Vec<CuratorRow>,
}

/// A member that an admin can name, or whose changes an admin can undo or restore.
#[derive(Debug, Clone, Default)]
pub struct CuratorRow {
    pub id: String,
    pub name: String,
    /// Whether it may curate only if the admins name it.
    pub needs_naming: bool,
    pub is_named: bool,
    pub changes: usize,
    pub undone: usize,
}

#[derive(Debug, Clone, Default)]
pub struct OpenTicketRow {
    pub id: String,
    /// `Created 2 h ago. 3 left, valid until 2027-01-05.`
    pub text: String,
}

/// A node in a group.
#[derive(Debug, Clone, Default)]
pub struct MemberRow {
    /// Whether only this member connects the group to a private source of its mirror.
    pub is_last_connecting: bool,
    /// The warning that an admin confirms before this member departs.
    pub departure_warning: Option<String>,
    /// Number of the group's videos that only this member has.
    pub only_here: u64,
    pub id: String,
    pub name: String,
    pub role: String,
    pub here: bool,
    pub reach: Link,
    pub state: StateView,
    /// `last seen 2 h ago`. Empty while it is online.
    pub since: String,
    /// `Horahora 0.2.0`
    pub version: String,
    /// Its complete videos of the group. None until it reports them.
    pub stored: Option<Stored>,
    /// These and the encrypted copies together: `16 videos, 3.1 GB`
    pub holds: Option<String>,
    /// The encrypted copies that it stores for this node, or this node for the group's members. Only admins see them.
    pub encrypted: Option<String>,
    /// Free disk space.
    pub free: Option<String>,
    /// Whether it has a conflicting history (a fork of its feed).
    pub forked: bool,
    /// Whether it runs a release that counts as offline.
    pub needs_upgrade: bool,
    /// Whether this node can change its role or remove it.
    pub can_rule: bool,
    /// Whether it has approved or rejected something, so that a demotion or removal needs a choice.
    pub has_verdicts: bool,
    pub invitees_have_verdicts: bool,
    /// Names of the members that joined through it.
    pub invitees: String,
}

/// The connection from this node to a member.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Link {
    /// The member is this node.
    #[default]
    Here,
    Direct,
    Relayed,
    /// There is no connection, but other nodes pass on its messages.
    Others,
    /// No node has had a message from it recently.
    Lost,
}

/// A group that this node follows without being a member.
#[derive(Debug, Clone, Default)]
pub struct FollowedRow {
    pub id: String,
    pub name: String,
    /// `Public, 12 members; followed since 2026-12-18.`
    pub what: String,
    /// Whether a member is connected. Empty for a private group.
    pub state: StateView,
    /// Its videos on this node.
    pub stored: Stored,
    /// A void admission of this node, with the next step.
    pub warning: Option<String>,
    /// The name of the group of this node that mirrors it. It cannot be removed then.
    pub mirrored_by: Option<String>,
    /// `None` if this node cannot give disk space to the group.
    pub offer: Option<crate::OfferForm>,
}

impl FollowedRow {
    /// Whether this node gives disk space to the group.
    #[must_use]
    pub fn has_offer(&self) -> bool {
        self.offer.as_ref().is_some_and(|offer| offer.status.is_some())
    }
}

/// A ticket with which this node has not joined yet.
#[derive(Debug, Clone, Default)]
pub struct JoinView {
    pub id: String,
    /// Name of the group in the ticket.
    pub group: String,
    pub since: String,
    pub reason: String,
    /// Whether the ticket can no longer work.
    pub ended: bool,
}

/// A new ticket.
#[derive(Debug, Clone, Default)]
pub struct TicketView {
    pub text: String,
    pub group: String,
    /// `The ticket admits one member. It is valid for 7 days.`
    pub what: String,
    pub link: String,
    /// Changes that the node has made on the router.
    pub notes: Vec<String>,
    /// Reasons why the ticket may not work, and the next steps.
    pub warnings: Vec<String>,
}

/// Input of the group forms, to show it again after an error, and the errors.
#[derive(Debug, Clone, Default)]
pub struct GroupForms {
    pub make_name: String,
    /// Whether to add the existing videos to the new group. None if there are none.
    pub make_videos: Option<bool>,
    /// Whether a new group is preselected as the default for links.
    pub takes_links: bool,
    /// The names of the boxes that were ticked in a refused form.
    pub ticked: Option<Vec<&'static str>>,
    /// ID of the group that the user chose for a ticket.
    pub invite_group: String,
    /// Whether the user chose a ticket for a follower.
    pub invite_follower: bool,
    pub invite_days: Option<u32>,
    pub invite_error: Option<String>,
    /// A new ticket.
    pub ticket: Option<TicketView>,
    /// Result of another form.
    pub done: Option<String>,
    /// The videos that were not added to a group, by their reason.
    pub kept: Vec<crate::KeptVideos>,
    /// Error of another form.
    pub problem: Option<String>,
}

impl GroupForms {
    /// The state of a refused form with these boxes. An error must not restore a wider audience than the user chose.
    #[must_use]
    pub fn refused(boxes: &[(&'static str, bool)]) -> Self {
        let ticked = boxes.iter().filter(|(_, is_ticked)| *is_ticked).map(|(name, _)| *name);
        Self { ticked: Some(ticked.collect()), ..Self::default() }
    }

    pub(crate) fn ticks_links(&self) -> bool {
        self.is_ticked("links", self.takes_links)
    }

    pub(crate) fn is_ticked(&self, name: &str, by_default: bool) -> bool {
        self.ticked.as_ref().map_or(by_default, |ticked| ticked.contains(&name))
    }
}

impl GroupView {
    pub(crate) fn has_encrypted_copies(&self) -> bool {
        self.members.iter().any(|row| row.encrypted.is_some())
    }

    /// This node's row.
    #[must_use]
    pub fn own_row(&self) -> Option<&MemberRow> {
        self.members.iter().find(|row| row.here)
    }

    /// Whether it is the node's own group without other members.
    #[must_use]
    pub fn is_quiet(&self) -> bool {
        self.own && self.members.len() < 2
    }

    /// Whether to explain how the group gets videos.
    pub(crate) fn is_empty(&self) -> bool {
        self.videos == 0 && !self.own
    }

    pub(crate) fn is_admin(&self) -> bool {
        self.role == "admin"
    }

    #[must_use]
    pub fn is_member(&self) -> bool {
        matches!(self.role.as_str(), "admin" | "member")
    }

    pub(crate) fn approve_words(&self) -> Text {
        tr(match self.approve.as_str() {
            "always" => "approve-always",
            "new-creators" => "approve-new",
            _ => "approve-never",
        })
    }

    pub(crate) fn has_forks(&self) -> bool {
        self.members.iter().any(|row| row.forked)
    }

    /// Names of the members with a conflicting history: `kiln and gecko`
    pub(crate) fn forked(&self) -> String {
        let names: Vec<_> = self.members.iter().filter(|row| row.forked).map(MemberRow::title).collect();
        match names.as_slice() {
            [first @ .., last] if !first.is_empty() => {
                tr("names-and").with("first", first.join(", ")).with("last", last).into()
            }
            _ => names.concat(),
        }
    }

    /// `2 members`
    pub(crate) fn count(&self) -> String {
        tr("members").with("n", self.members.len()).into()
    }

    /// Number of videos that only one member has.
    pub(crate) fn single_copies(&self) -> u64 {
        self.members.iter().map(|row| row.only_here).sum()
    }

    /// Whether the rules were submitted and not saved.
    pub(crate) fn is_editing_rules(&self) -> bool {
        self.rules.as_ref().is_some_and(RulesForm::is_submitted)
    }
}

impl MemberRow {
    /// Its name, or a short ID if the name is not known.
    #[must_use]
    pub fn title(&self) -> String {
        if self.name.trim().is_empty() { text::short(&self.id) } else { self.name.clone() }
    }

    /// `member, this node`
    pub(crate) fn what(&self) -> String {
        let role = role(&self.role);
        let text = match self.reach {
            Link::Here => "member-here",
            Link::Direct => "member-direct",
            Link::Relayed => "member-relayed",
            Link::Others => "member-others",
            Link::Lost => return role,
        };
        tr(text).with("role", role).into()
    }

    /// The roles that it can be changed to.
    /// The roles that it can get at once. A member becomes a follower only after a handover.
    pub(crate) fn other_roles(&self) -> Vec<&'static str> {
        ["admin", "member"].into_iter().filter(|role| *role != self.role).collect()
    }
}

/// `an admin`, `a member`
pub(crate) fn a(role: &str) -> String {
    match role {
        "admin" => tr("role-an-admin").into(),
        "member" => tr("role-a-member").into(),
        "follower" => tr("role-a-follower").into(),
        other => other.to_owned(),
    }
}

fn role(role: &str) -> String {
    match role {
        "admin" => tr("role-admin").into(),
        "member" => tr("role-member").into(),
        "follower" => tr("role-follower").into(),
        other => other.to_owned(),
    }
}

/// A member that hands over its videos before it leaves.
#[derive(Debug, Clone, Default)]
pub struct HandoverView {
    /// Id of the member.
    pub node: String,
    /// Whether the member is this node.
    pub here: bool,
    /// Whether this node runs the handover, and so can cancel or skip it.
    pub is_run_here: bool,
    /// Whether the handover cannot end without an admin.
    pub needs_action: bool,
    /// Whether no other member has space for a video.
    pub lacks_space: bool,
    /// Whether the member stays as a follower.
    pub is_demotion: bool,
    /// The progress, or the reason for the failure.
    pub text: String,
    /// Progress from 0 to 1. `None` after a failure.
    pub progress: Option<f64>,
    /// Number of videos that only the member has.
    pub sole_videos: u64,
}
