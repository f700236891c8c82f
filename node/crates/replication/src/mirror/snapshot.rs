//! The members of all groups at one moment, and the copies of a video that they lack.

use std::collections::{BTreeMap, BTreeSet};

use horahora_archive::equal_captures::concealed;
use horahora_ledger::{
    catalogue::{Catalogue, Version},
    copies::CopiesRow,
    group_mirrors,
    handovers::Leaving,
};
use horahora_protocol::{Cid, NodeId, group::GroupId, holdings::mark, placement::Member};
use horahora_storage::{db::StoreError, tables::VideoRow};

use super::rooms::Rooms;

/// State of the groups and nodes, for checking many videos consistently.
pub(super) struct Snapshot {
    /// Free disk space for copies on this node.
    pub(super) rooms: Rooms,
    /// Whether this node starts no jobs at the moment.
    pub(super) is_paused: bool,
    /// Whether a node connected a moment ago and has not reported its copies yet.
    pub(super) awaited: bool,
    pub(super) connected: BTreeSet<NodeId>,
    pub(super) alive: BTreeSet<NodeId>,
    /// Offline members whose copies still count, but for which no new copy waits.
    pub(super) away: Vec<NodeId>,
    /// Members that are about to leave. They provide their copies, but these do not count.
    pub(super) leaving: Vec<Leaving>,
    /// Available members of each group whose copies count.
    pub(super) members: BTreeMap<GroupId, Vec<Member>>,
    pub(super) refusals: BTreeMap<GroupId, Refusals>,
}

/// The sorted marks of the captures that each member of a group refuses to store.
pub(super) struct Refusals(Vec<(NodeId, Vec<u64>)>);

impl Refusals {
    pub(super) fn of(reports: &BTreeMap<NodeId, CopiesRow>) -> Self {
        let mut all: Vec<(_, Vec<_>)> =
            reports.iter().map(|(node, row)| (*node, row.refused_marks().collect())).collect();
        all.retain(|(_, marks)| !marks.is_empty());
        all.iter_mut().for_each(|(_, marks)| marks.sort_unstable());
        Self(all)
    }
}

impl Snapshot {
    /// Members of a group whose copies count.
    pub(super) fn members(&self, group: &GroupId) -> &[Member] {
        self.members.get(group).map_or(&[], Vec::as_slice)
    }

    pub(super) fn member(&self, group: &GroupId, node: &NodeId) -> Option<&Member> {
        self.members(group).iter().find(|member| member.node == *node)
    }

    /// Whether a version exists only on members that are leaving, and no member other than `me` would store it.
    pub(super) fn has_no_taker(
        &self,
        video: &VideoRow,
        version: &Version,
        holders: &[NodeId],
        me: NodeId,
    ) -> bool {
        let mut leaving = self
            .leaving
            .iter()
            .filter(|one| version.groups.contains(&one.group) && holders.contains(&one.node));
        leaving.any(|one| {
            let refused = self.refused(&one.group, video);
            let would_store = |member: &Member| {
                member.node != me && member.room > version.bytes && !refused.contains(&member.node)
            };
            !self
                .members(&one.group)
                .iter()
                .any(|member| holders.contains(&member.node) || would_store(member))
        })
    }

    /// Members that refuse to store a video. One that still has a copy is handing it over.
    pub(super) fn refused(&self, group: &GroupId, video: &VideoRow) -> Vec<NodeId> {
        let has = |marks: &[u64], capture: Cid| marks.binary_search(&mark(&capture)).is_ok();
        let all = self.refusals.get(group).into_iter().flat_map(|refusals| &refusals.0);
        all.filter(|(_, marks)| video.all_captures().any(|capture| has(marks, capture)))
            .map(|(node, _)| *node)
            .collect()
    }
}

/// The versions of a video that have too few copies in a group, taken together.
pub(super) struct Lacking {
    /// Members that have all of them. If no version lacks copies, the members with the rarest version.
    pub(super) there: Vec<NodeId>,
    /// Their size in bytes. All nodes must use the same size, so it is the one that was published with the manifests.
    pub(super) size: u64,
}

impl Lacking {
    pub(super) fn of(
        catalogue: &Catalogue,
        video: &VideoRow,
        group: &GroupId,
        wanted: usize,
        snapshot: &Snapshot,
    ) -> Result<Self, StoreError> {
        let (mut available, refusing) = (Vec::new(), snapshot.refused(group, video));
        for version in
            catalogue.captures.versions(video)?.iter().filter(|version| version.groups.contains(group))
        {
            let mut holders = catalogue.reported_holders(version);
            // A copy that was taken down or is private is not reported, and all nodes must count the same copies.
            let counts_here = catalogue.holdings.is_stored(version)?
                && !catalogue.measures().is_taken_down(&video.id)?
                && concealed(catalogue, video, version)?.iter().all(|part| !part.groups.contains(group));
            holders.extend(counts_here.then(|| catalogue.me()));
            // A version that no available member has cannot be copied, and must not stop the others.
            // A mirrored video whose copies gave way is fetched from its source again.
            if holders.iter().any(|node| snapshot.alive.contains(node))
                || (holders.iter().any(|node| snapshot.connected.contains(node))
                    && (group_mirrors::is_mirrored(catalogue, group, video)?
                        || group_mirrors::takeover::is_in_source(catalogue, group, video)?))
            {
                holders.retain(|node| snapshot.member(group, node).is_some() && !refusing.contains(node));
                // All nodes must pick the same one of several members on one storage.
                holders.sort_unstable();
                available.push((catalogue.copies().stores.distinct(holders), version.bytes));
            }
        }
        Ok(Self::combine(available, wanted))
    }

    /// Combines versions, each given by its holders and its size.
    fn combine(mut available: Vec<(Vec<NodeId>, u64)>, wanted: usize) -> Self {
        available.sort_by_key(|(holders, _)| holders.len());
        let mut rarest_first = available.into_iter();
        let (mut there, mut size) = rarest_first.next().unwrap_or_default();
        for (holders, bytes) in rarest_first.filter(|(holders, _)| holders.len() < wanted) {
            there.retain(|node| holders.contains(node));
            size = size.saturating_add(bytes);
        }
        Self { there, size }
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;

    #[test]
    fn only_versions_with_too_few_copies_are_combined() {
        let [a, b] = [1, 2].map(|seed| NodeKey::from_secret(&[seed; 32]).node_id());
        for (versions, expected) in [
            (vec![], (vec![], 0)),
            (vec![(vec![a, b], 1)], (vec![a, b], 1)),
            (vec![(vec![a, b], 1), (vec![a], 2)], (vec![a], 2)),
            (vec![(vec![a], 1), (vec![a], 2)], (vec![a], 3)),
            (vec![(vec![a], 1), (vec![b], 2)], (vec![], 3)),
        ] {
            let Lacking { there, size } = Lacking::combine(versions, 2);
            assert_eq!((there, size), expected);
        }
    }
}
