//! Decides about this node's copy of a video. Nothing here reads, waits or uses the clock, so `testnet/sim` runs the same code.
//!
//! [`plan`] takes the [`Facts`] of one video and the [`Situation`] of the node. Every node plans for itself, from the copies that all
//! nodes report, and no node moves the copies of another. Space is shared among videos, so [`Needs::choose`] ranks the copies that
//! may go in a second step, and [`volunteer::choose`] the videos of a group that this node only follows.

mod absence;
mod count;
pub mod deletion;
mod facts;
mod fetch;
pub mod mirror;
mod needs;
mod placement;
mod progress;
mod release;
mod situation;
mod standing;
pub mod volunteer;
mod wish;

pub use absence::{Absence, Uptime};
pub use count::{Basis, Count, CountedGroup, Peers, SafetyState, believed_holders, count};
pub use facts::{Facts, Gap, GapKind, GroupFacts, Job, Loss, Phase, Reason, Removal, VersionFacts};
pub use fetch::{Fetch, Purpose, Transfer};
use horahora_protocol::group::GroupId;
pub use needs::{Choice, Need, Needs, NodeLimits};
pub use placement::Placement;
pub use progress::Progress;
pub use release::{Ending, Kind, Release, last_resort};
pub use situation::{Room, Roster, Situation};
pub use standing::{Contact, MAX_OFFLINE_MS, Standing, awaits_withheld_report, failure_grace_ms};
pub use wish::{Occasion, Wish};

/// The decision about one video.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub safety: SafetyState,
    /// All reasons for this node to keep its copy, in their order.
    pub reasons: Vec<Reason>,
    pub action: Action,
    /// The copies in each group of this node.
    pub placements: Vec<Placement>,
    /// The groups in which a copy has no place until this node frees this number of bytes.
    pub shortages: Vec<(GroupId, u64)>,
}

/// The next step of this node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// The video is safe, or not part of this node's archive.
    Nothing,
    Fetch(Fetch),
    /// The video is lost, and its site may still offer it.
    Download,
    /// The copy may go, because the node or a more endangered video needs its space.
    Release(Release),
    Wait(Cause),
}

/// The reason why this node does nothing for a video that is not safe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// No connected node has a copy.
    Lost,
    /// A member has deleted the last copy, and an admin has to decide.
    Undecided,
    /// The video is in no group of this node. Only an encrypted copy makes it safe.
    NoGroup,
    /// Its group keeps no extra copies.
    NoPolicy,
    /// Its group has fewer available members than it wants copies.
    FewMembers,
    /// The members without a copy use the storage of a holder.
    SharedStorage,
    /// No member has space for another copy.
    NoSpace,
    /// The members without a copy have deleted the video, or refuse it.
    Declined,
    /// The members that could make a copy have made no progress for a day.
    Stalled,
    /// A member that has a copy, or would make one, is offline.
    Offline,
    /// Other members make the missing copies.
    Others,
}

impl Action {
    /// The name in the API and in metrics.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Nothing => "nothing",
            Self::Fetch(_) => "fetch",
            Self::Download => "download",
            Self::Release(_) => "release",
            Self::Wait(_) => "wait",
        }
    }
}

impl Cause {
    /// The name in the API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Lost => "lost",
            Self::Undecided => "undecided",
            Self::NoGroup => "no-group",
            Self::NoPolicy => "no-policy",
            Self::FewMembers => "few-members",
            Self::SharedStorage => "shared-storage",
            Self::NoSpace => "no-space",
            Self::Declined => "declined",
            Self::Stalled => "stalled",
            Self::Offline => "offline",
            Self::Others => "others",
        }
    }
}

/// Plans the next step for a video.
#[must_use]
pub fn plan(facts: &Facts, situation: &Situation) -> Plan {
    let safety = facts.versions.iter().map(|one| one.count.state()).min().unwrap_or(SafetyState::Lost);
    let placements: Vec<_> =
        facts.groups.iter().filter_map(|group| Placement::of(facts, group, situation)).collect();
    let release::Retention { reasons, release } = release::assess(facts, &placements, situation);
    let fetch = fetch::decide(facts, &placements, situation);
    let is_fetching = matches!(facts.job, Some(Job { phase: Phase::Queued | Phase::Running, .. }));
    let is_replaced = facts.selection == Some(volunteer::Selection::Replaced);
    let release =
        release.filter(|release| !is_fetching && (is_replaced || situation.needs.are_served_by(release)));
    let shortages = match (&fetch, facts.removal) {
        (None, None) => placements.iter().filter_map(|one| one.shortage(facts, situation)).collect(),
        _ => Vec::new(),
    };
    let action = match (release, fetch) {
        (Some(release), _) => Action::Release(release),
        (_, fetch) if fetch::needs_download(facts, fetch.as_ref(), situation) => Action::Download,
        (_, Some(fetch)) => Action::Fetch(fetch),
        _ if safety == SafetyState::Safe || !facts.is_ours || facts.loss == Loss::Accepted => Action::Nothing,
        _ => Action::Wait(cause(facts, &placements, safety)),
    };
    Plan { safety, reasons, action, placements, shortages }
}

fn cause(facts: &Facts, placements: &[Placement], safety: SafetyState) -> Cause {
    match safety {
        SafetyState::Lost if facts.loss == Loss::Undecided => Cause::Undecided,
        SafetyState::Lost => Cause::Lost,
        _ if placements.is_empty() => Cause::NoGroup,
        // The placement can still wait for a member that the safety no longer counts.
        _ => placements.iter().filter_map(|one| one.cause).max().unwrap_or(Cause::Offline),
    }
}
