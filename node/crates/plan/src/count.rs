//! Counts the copies of a version. A group counts only those of its own members, because others can delete theirs at any time.

use std::str::FromStr;

use horahora_protocol::{NodeId, group::GroupId};
use serde::Serialize;

use crate::Standing;

/// One copy is never safe, whatever a group wants.
const MIN_COPIES: usize = 2;

/// How safe a video is. Earlier variants are worse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SafetyState {
    /// There is no complete copy.
    Lost,
    /// There is one copy, and no site offers the video. Or there are only encrypted copies.
    LastCopy,
    /// There is only one copy, or fewer than its groups want.
    TooFew,
    /// There are enough copies.
    Safe,
}

impl SafetyState {
    /// All states, the worst first.
    pub const ALL: [Self; 4] = [Self::Lost, Self::LastCopy, Self::TooFew, Self::Safe];

    /// The name in the API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Lost => "lost",
            Self::LastCopy => "last-copy",
            Self::TooFew => "too-few",
            Self::Safe => "safe",
        }
    }
}

impl FromStr for SafetyState {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        Self::ALL.into_iter().find(|state| state.name() == text).ok_or(())
    }
}

/// The other nodes as this one knows them.
pub trait Peers {
    fn me(&self) -> NodeId;
    fn standing(&self, group: &GroupId, node: &NodeId) -> Standing;
    /// Whether the copies of two nodes are one copy.
    fn share_storage(&self, one: &NodeId, other: &NodeId) -> bool;

    /// Keeps the first node of each storage.
    fn distinct(&self, nodes: &[NodeId]) -> Vec<NodeId> {
        let mut kept: Vec<NodeId> = Vec::new();
        for node in nodes {
            if !kept.iter().any(|earlier| earlier == node || self.share_storage(earlier, node)) {
                kept.push(*node);
            }
        }
        kept
    }
}

/// A group that has a version.
#[derive(Debug, Clone)]
pub struct CountedGroup {
    pub id: GroupId,
    pub is_joined: bool,
    /// Whether its capture is a copy that a mirror has made.
    pub is_mirror: bool,
    /// Its sources, if it has the video only because it mirrors them.
    pub sources: Vec<GroupId>,
    pub has_other_members: bool,
    /// Number of copies that it wants besides the first one.
    pub extra_copies: u32,
}

/// Groups whose members keep a version safe together.
#[derive(Debug, Clone, Default)]
pub struct Basis {
    pub groups: Vec<GroupId>,
    /// Their nodes with a copy. Nodes on the same storage are listed once.
    pub holders: Vec<NodeId>,
    /// Number of copies that make the version safe.
    pub wanted: usize,
}

/// The copies of one version.
#[derive(Debug, Clone, Default)]
pub struct Count {
    /// Nodes with a plain copy in the groups of this node, or in their sources. A mirror has not lost what its source still has.
    /// Nodes on the same storage are listed once.
    pub holders: Vec<NodeId>,
    /// The other nodes among them that are members of a source.
    pub at_source: Vec<NodeId>,
    /// Each group in which only one member has a plain copy, with that member. The group loses the version when the member goes,
    /// even if a source or another group has it.
    pub sole_holders: Vec<(GroupId, NodeId)>,
    /// The holders without those that are only members of a source.
    pub members: Vec<NodeId>,
    /// Nodes that had a copy, but have left, are offline for too long, or fail storage checks.
    pub former_holders: Vec<NodeId>,
    /// The copies on which the safety rests: those of the groups that lack the most.
    pub basis: Basis,
    /// Number of encrypted copies that count.
    pub encrypted_copies: usize,
    /// Whether this node can fetch an encrypted copy, even one that does not count.
    pub can_decrypt: bool,
    /// Whether the original site offers this version, as far as this node knows.
    pub on_site: bool,
}

impl Count {
    /// The number of copies that pages and commands show.
    #[must_use]
    pub fn copies(&self) -> usize {
        self.basis.holders.len() + self.encrypted_copies
    }

    #[must_use]
    pub fn state(&self) -> SafetyState {
        match self.holders.len() + self.encrypted_copies {
            _ if self.is_only_encrypted() => SafetyState::LastCopy,
            0 => SafetyState::Lost,
            1 if !self.on_site => SafetyState::LastCopy,
            _ if self.copies() < self.basis.wanted => SafetyState::TooFew,
            _ => SafetyState::Safe,
        }
    }

    /// Whether no node has a plain copy, but this node can fetch an encrypted one.
    #[must_use]
    pub fn is_only_encrypted(&self) -> bool {
        self.holders.is_empty() && self.can_decrypt
    }

    /// Whether there is a plain copy, or an encrypted one that this node can fetch.
    #[must_use]
    pub fn has_copy(&self) -> bool {
        !self.holders.is_empty() || self.can_decrypt
    }
}

/// The other nodes whose copies to [`count`]. An author of which this node has no report may have given its copy up long ago. It
/// keeps a video from counting as lost, but adds nothing to other copies.
#[must_use]
pub fn believed_holders(
    groups: &[CountedGroup],
    mut holders: Vec<NodeId>,
    is_here: bool,
    has_report: impl Fn(&GroupId, &NodeId) -> bool,
    is_member: impl Fn(&GroupId, &NodeId) -> bool,
) -> Vec<NodeId> {
    let has_reported = |node: &NodeId| groups.iter().any(|group| has_report(&group.id, node));
    let is_known =
        |node: &NodeId| has_reported(node) && groups.iter().any(|group| is_member(&group.id, node));
    let is_joined = groups.iter().any(|group| group.is_joined);
    // A follower gets no passed reports, so only its own copy makes it doubt the author. Captures without groups have no reports.
    if (is_here && !groups.is_empty()) || (is_joined && holders.iter().any(is_known)) {
        holders.retain(has_reported);
    }
    holders
}

/// Counts the plain copies of a version in these groups. `reported` are the other nodes that had one at their latest report.
#[must_use]
pub fn count(groups: &[CountedGroup], reported: &[NodeId], is_here: bool, peers: &impl Peers) -> Count {
    let has_joined = groups.iter().any(|group| group.is_joined);
    // A video of followed groups is as safe as their members keep it.
    let own: Vec<_> = groups.iter().filter(|group| group.is_joined || !has_joined).collect();
    let counts_in = |group: &GroupId, node: &NodeId| peers.standing(group, node).counts();
    let mut count = Count { holders: Vec::from_iter(is_here.then(|| peers.me())), ..Count::default() };
    for node in reported {
        let is_at_source = own.iter().flat_map(|group| &group.sources).any(|source| counts_in(source, node));
        count.at_source.extend(is_at_source.then_some(*node));
        if is_at_source || own.iter().any(|group| counts_in(&group.id, node)) {
            count.holders.push(*node);
        } else if !groups.iter().any(|group| counts_in(&group.id, node)) {
            count.former_holders.push(*node);
        }
    }
    // This node's copy does not lapse, because it needs no report.
    let is_member = |group: &CountedGroup, node: &NodeId| match *node == peers.me() {
        true => !group.has_other_members || peers.standing(&group.id, node) != Standing::Outside,
        false => counts_in(&group.id, node),
    };
    for group in &own {
        let members: Vec<_> = count.holders.iter().copied().filter(|node| is_member(group, node)).collect();
        if let [only] = peers.distinct(&members)[..] {
            count.sole_holders.push((group.id, only));
        }
    }
    let mut members = count.holders.clone();
    members.retain(|node| *node == peers.me() || own.iter().any(|group| counts_in(&group.id, node)));
    count.members = peers.distinct(&members);
    let basis = |set: Vec<&CountedGroup>| {
        let mut holders = count.holders.clone();
        holders.retain(|node| *node == peers.me() || set.iter().any(|group| counts_in(&group.id, node)));
        Basis {
            groups: set.iter().map(|group| group.id).collect(),
            holders: peers.distinct(&holders),
            wanted: set.iter().map(|group| group.extra_copies as usize + 1).fold(MIN_COPIES, usize::max),
        }
    };
    let lacking = |basis: &Basis| basis.wanted.saturating_sub(basis.holders.len());
    let basis = partition(own).into_iter().map(basis).max_by_key(lacking).unwrap_or_default();
    Count { holders: peers.distinct(&count.holders), basis, ..count }
}

/// Divides groups into sets that each need enough copies; never empty. A mirror counts alone.
fn partition(groups: Vec<&CountedGroup>) -> Vec<Vec<&CountedGroup>> {
    let (mirrors, others): (Vec<_>, Vec<_>) =
        groups.into_iter().partition(|group| group.is_joined && group.is_mirror);
    let mut sets: Vec<_> = mirrors.into_iter().map(|group| vec![group]).collect();
    // A group without other members can never have a second copy.
    if sets.is_empty() || others.iter().any(|group| group.has_other_members) {
        sets.push(others);
    }
    sets
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::*;

    /// This node is the first member.
    struct Members(Vec<(GroupId, NodeId)>);

    impl Peers for Members {
        fn me(&self) -> NodeId {
            self.0[0].1
        }

        fn standing(&self, group: &GroupId, node: &NodeId) -> Standing {
            if self.0.contains(&(*group, *node)) { Standing::Present } else { Standing::Outside }
        }

        fn share_storage(&self, _: &NodeId, _: &NodeId) -> bool {
            false
        }
    }

    #[test]
    fn the_copy_of_a_source_leaves_the_holder_in_a_mirror_alone() {
        let [mirror, source] = [b"m", b"s"].map(|name| Cid::of(Codec::DagCbor, name));
        let [me, friend, stranger] = [1, 2, 3].map(|seed| NodeId::from_public_key([seed; 32]));
        let peers = Members(vec![(mirror, me), (mirror, friend), (source, stranger)]);
        let group = |id| CountedGroup {
            id,
            is_joined: id == mirror,
            is_mirror: id == mirror,
            sources: Vec::from_iter((id == mirror).then_some(source)),
            has_other_members: true,
            extra_copies: 1,
        };
        for (reported, is_here, sole) in [
            (vec![stranger], false, None),
            (vec![stranger], true, Some(me)),
            (vec![stranger, friend], false, Some(friend)),
            (vec![stranger, friend], true, None),
        ] {
            let count = count(&[group(mirror), group(source)], &reported, is_here, &peers);
            assert_eq!(count.sole_holders, Vec::from_iter(sole.map(|node| (mirror, node))));
            assert!(count.holders.contains(&stranger) && !count.members.contains(&stranger));
        }
    }
}
