//! The copies on which the safety of a version rests: those of the group's own members. Another group can delete its copies at any
//! time, so neither a source nor a mirror counts for the other.

use horahora_ledger::{catalogue::Version, group_mirrors::mirror_of};
use horahora_protocol::{NodeId, group::GroupId};
use horahora_storage::{db::StoreError, tables::VideoRow};

use super::{Census, rules};

/// Groups whose members keep a version safe together.
#[derive(Debug, Clone, Default)]
pub struct Basis {
    pub groups: Vec<GroupId>,
    /// Their nodes with a copy. Nodes on the same storage are listed once.
    pub holders: Vec<NodeId>,
    /// Number of copies that make the version safe.
    pub wanted: usize,
}

/// The basis that lacks the most copies. `holders` are the nodes with a copy in any group of the version.
pub(super) fn weakest(
    census: &Census<'_>,
    video: &VideoRow,
    version: &Version,
    holders: &[NodeId],
) -> Result<Basis, StoreError> {
    let (catalogue, mut mirrors, mut bases) = (&census.safety.catalogue, Vec::new(), Vec::new());
    for capture in version.captures.iter().filter(|_| version.groups.len() > 1) {
        mirrors.extend(mirror_of(&catalogue.store, &capture.id, &capture.author)?);
    }
    let is_shared = |group: &GroupId| catalogue.members(group) > 1;
    for groups in partition(&version.groups, &census.joined, &mirrors, is_shared) {
        let mut extra_copies = Vec::new();
        for view in groups.iter().filter_map(|group| catalogue.groups().get(group)) {
            extra_copies.push(catalogue.copies_of(&view.group.rules, video)?);
        }
        let counts =
            |node: &NodeId| *node == catalogue.me() || groups.iter().any(|group| census.counts(group, node));
        let holders = catalogue.copies().stores.distinct(holders.iter().copied().filter(counts));
        bases.push(Basis { groups, holders, wanted: rules::wanted(&extra_copies) });
    }
    let lacking = |basis: &Basis| basis.wanted.saturating_sub(basis.holders.len());
    Ok(bases.into_iter().max_by_key(lacking).unwrap_or_default())
}

/// Divides the groups of a version into sets that each need enough copies; never empty. `mirrors` have a mirrored capture of it.
fn partition<G: Copy + PartialEq>(
    groups: &[G],
    joined: &[G],
    mirrors: &[G],
    is_shared: impl Fn(&G) -> bool,
) -> Vec<Vec<G>> {
    let own = groups.iter().copied().filter(|group| joined.contains(group));
    let (mirroring, others): (Vec<_>, Vec<_>) = own.partition(|group| mirrors.contains(group));
    if mirroring.is_empty() {
        return vec![if others.is_empty() { groups.to_vec() } else { others }];
    }
    let mut sets: Vec<_> = mirroring.into_iter().map(|group| vec![group]).collect();
    // A group without other members can never have a second copy.
    sets.extend(others.iter().any(is_shared).then_some(others));
    sets
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_own_groups_count_and_a_mirror_counts_alone() {
        // The groups of the version, those of the node, the mirrors, and the result. Group `l` has one member.
        for (groups, joined, mirrors, expected) in [
            ("", "l", "", ""),
            ("s", "l", "", "s"),
            ("ab", "ab", "", "ab"),
            ("sm", "m", "", "m"),
            ("sm", "m", "m", "m"),
            ("sm", "s", "m", "s"),
            ("sm", "sm", "m", "m s"),
            ("lsm", "lm", "m", "m"),
        ] {
            let sets =
                partition(groups.as_bytes(), joined.as_bytes(), mirrors.as_bytes(), |group| *group != b'l');
            assert_eq!(sets.join(&b' '), expected.as_bytes(), "{groups} {joined} {mirrors}");
        }
    }
}
