//! Gathers the state of this node and its groups, so that many videos are planned consistently.

use std::collections::BTreeMap;

use horahora_archive::safety::Census;
use horahora_ledger::{budgets::GroupSpace, groups::View};
use horahora_plan::{Need, Needs, NodeLimits, Peers, Roster, Situation, awaits_withheld_report};
use horahora_protocol::{Cid, NodeId, group::GroupId, holdings::mark, placement::Member};
use horahora_system::clock;

use super::Deps;

/// Time in which a newly connected member reports its copies. Until then no copy starts without it.
const INTRODUCTION_MS: u64 = 10_000;
/// Time after a start in which members can still connect and report their copies.
const SETTLE_MS: u64 = 120_000;

#[derive(Debug)]
pub(super) struct Snapshot {
    pub(super) situation: Situation,
    /// Whether a member connected a moment ago and has not reported its copies yet.
    pub(super) awaits_newcomer: bool,
    /// The sorted marks of the captures that members refuse to store.
    refusals: BTreeMap<GroupId, Vec<(NodeId, Vec<u64>)>>,
}

impl Snapshot {
    pub(super) fn of(deps: &Deps) -> Self {
        let Deps { catalogue, safety, share, .. } = deps;
        let peers = deps.net.peers();
        let encrypted = catalogue.budgets.encrypted();
        let situation = Situation {
            me: catalogue.me(),
            connected: peers.keys().copied().collect(),
            outdated: deps
                .net
                .readable_peers()
                .into_keys()
                .filter(|node| !peers.contains_key(node))
                .collect(),
            standings: BTreeMap::new(),
            neighbours: catalogue.copies().stores.pairs(),
            rosters: BTreeMap::new(),
            // A node that has used up its traffic takes no copies.
            room: if deps.quiet_hours.is_spent() { 0 } else { share.room(catalogue.holdings.totals().bytes) },
            awaited_encrypted_bytes: encrypted.awaited,
            encrypted_senders: encrypted.senders.iter().copied().collect(),
            needs: needs(deps),
            is_paused: deps.quiet_hours.now().is_some(),
            is_settled: safety.uptime_ms() > SETTLE_MS,
        };
        let mut snapshot = Self { situation, awaits_newcomer: false, refusals: BTreeMap::new() };
        let census = safety.census();
        for view in catalogue.groups().all().iter().filter(|view| view.id != catalogue.groups().local()) {
            let standing = |node: &NodeId| ((view.id, *node), census.standing(&view.id, node));
            snapshot.situation.standings.extend(view.group.members.keys().map(standing));
            if catalogue.groups().takes_part(view) {
                let is_new = |node: &NodeId| {
                    peers.get(node).is_some_and(|peer| clock::now().ms_since(peer.since) < INTRODUCTION_MS)
                };
                snapshot.add_roster(deps, view, &census, is_new);
            }
        }
        snapshot
    }

    fn add_roster(
        &mut self,
        deps: &Deps,
        view: &View,
        census: &Census<'_>,
        is_new: impl Fn(&NodeId) -> bool,
    ) {
        let space = deps.safety.space();
        let reports = deps.catalogue.copies().nodes(&view.id);
        let GroupSpace { capacity, room, .. } = space.of(&view.id);
        let room = room.min(self.situation.room);
        let mirror_room = space.mirror_room(&view.id).min(room);
        let mut roster = Roster { room, mirror_room, capacity, ..Roster::default() };
        let is_shared = self.situation.connected.iter().any(|node| {
            census.standing(&view.id, node).counts() && reports.contains_key(node) && !is_new(node)
        });
        for &node in view.group.members.keys() {
            let standing = census.standing(&view.id, &node);
            let member = match reports.get(&node) {
                _ if node == self.situation.me => {
                    Member { node, domain: deps.share.domain.clone(), capacity, room }
                }
                Some(row) => {
                    roster.awaits_report |= row.is_withheld
                        && awaits_withheld_report(
                            clock::now().ms_since(row.at),
                            census.absent_members(&view.id).contains(&node),
                            is_shared,
                        );
                    let mut marks: Vec<_> = row.refused_marks().collect();
                    marks.sort_unstable();
                    self.refusals.entry(view.id).or_default().push((node, marks));
                    Member { node, domain: row.domain.clone(), capacity: row.capacity, room: row.room }
                }
                None => {
                    roster.awaits_report |= standing.counts();
                    self.awaits_newcomer |= standing.counts() && is_new(&node);
                    Member { node, domain: String::new(), capacity: 0, room: 0 }
                }
            };
            roster.members.extend(standing.keeps_place().then_some(member));
        }
        self.situation.rosters.insert(view.id, roster);
    }

    /// The members that refuse to store one of these captures.
    pub(super) fn refusing(&self, group: &GroupId, captures: &[Cid]) -> Vec<NodeId> {
        let refuses =
            |marks: &[u64]| captures.iter().any(|capture| marks.binary_search(&mark(capture)).is_ok());
        let all = self.refusals.get(group).into_iter().flatten();
        all.filter(|(_, marks)| refuses(marks)).map(|(node, _)| *node).collect()
    }
}

fn needs(deps: &Deps) -> Needs {
    let Deps { catalogue, share, .. } = deps;
    let stored = catalogue.holdings.totals().bytes;
    let shortages = catalogue.budgets.shortages();
    let own = shortages.get(&None).map_or(0, |bytes| bytes.saturating_sub(share.writable()));
    // Copies in a bucket free nothing on the disk.
    let disk = share.space.room().ok().filter(|_| !catalogue.blobs().has_bucket());
    let (free, keep_free) = disk.map_or((0, 0), |disk| (disk.free, disk.keep_free));
    let limits = NodeLimits {
        beyond_quota: share.excess(stored),
        beyond_total: share.beyond_limit(),
        free,
        keep_free,
    };
    let node = Need { wanted: share.lacking(stored).max(own), excess: limits.excess() };
    let mut needs = Needs { node, disk_excess: limits.disk_excess(), ..Needs::default() };
    for view in catalogue.groups().all().iter().filter(|view| catalogue.groups().takes_part(view)) {
        let own = deps.safety.space().of(&view.id);
        let awaited = shortages.get(&Some(view.id)).copied().unwrap_or(0);
        // Space outside the group helps only as far as its budget allows.
        needs.node.wanted = needs.node.wanted.max(awaited.min(own.budget_left()).saturating_sub(own.room));
        needs.groups.insert(
            view.id,
            Need { wanted: awaited.saturating_sub(own.budget_left()), excess: own.excess() },
        );
    }
    needs
}
