//! Gathers the situation and the facts from what one simulated node knows, as the product does from its database.

use std::collections::{BTreeMap, BTreeSet};

use horahora_plan::{
    Contact, CountedGroup, Facts, Gap, GapKind, GroupFacts, Job, Loss, MAX_OFFLINE_MS, Need, Needs,
    NodeLimits, Peers, Phase, Reason, Removal, Roster, Situation, VersionFacts, awaits_withheld_report,
    count, mirror, volunteer::Selection,
};
use horahora_protocol::{NodeId, placement::Member};

use super::{
    Fault, manifests,
    world::{DISK_BYTES, GROUPS, KEEP_FREE_BYTES, MINUTE_MS, NODES, Node, Video, World, node_id},
};

/// Time after which a node no longer waits for the copy of another.
const MAX_DEFERRED_MS: u64 = 20 * MINUTE_MS;

pub(super) struct Knowledge<'a> {
    world: &'a World,
    me: usize,
    node: &'a Node,
    group: Option<usize>,
    pub(super) situation: Situation,
}

impl<'a> Knowledge<'a> {
    pub(super) fn of(world: &'a World, me: usize) -> Self {
        let node = &world.nodes[me];
        let mut situation = Situation {
            me: node_id(me),
            connected: world.online().filter(|other| *other != me).map(node_id).collect(),
            outdated: BTreeSet::new(),
            standings: BTreeMap::new(),
            neighbours: BTreeSet::new(),
            rosters: BTreeMap::new(),
            room: DISK_BYTES,
            awaited_encrypted_bytes: 0,
            encrypted_senders: BTreeSet::new(),
            needs: Needs::default(),
            is_paused: false,
            is_settled: node.uptime_ms > 2 * MINUTE_MS,
        };
        for other in 0..NODES {
            let Some(group) = node.log.groups[other] else { continue };
            let is_missed = !world.nodes[other].is_online && !world.has_fault(Fault::CountsVanished);
            let contact = Contact {
                is_member: true,
                is_reporting: !node.reports[other].is_some_and(|report| report.is_withheld),
                is_leaving: node.log.is_leaving[other],
                offline_ms: is_missed.then_some(node.offline_ms[other]),
                failing_ms: None,
            };
            let standing = contact.standing(MAX_OFFLINE_MS, node.uptime_ms);
            situation.standings.insert((world.group_ids[group], node_id(other)), standing);
        }
        let mut knowledge = Self { world, me, node, group: node.log.groups[me], situation };
        knowledge.add_space();
        knowledge
    }

    fn add_space(&mut self) {
        let Self { world, me, node, .. } = *self;
        let room = world.room(me);
        let need = Need {
            wanted: node.shortage.saturating_sub(room),
            excess: world.used(me).saturating_sub(node.budget),
        };
        let Some(group) = self.group else {
            self.situation.needs.node = need;
            return;
        };
        let free = if node.is_disk_full && !world.has_fault(Fault::IgnoresFullDisk) { 0 } else { DISK_BYTES };
        let limits = NodeLimits { free, keep_free: KEEP_FREE_BYTES, ..NodeLimits::default() };
        self.situation.needs.node.excess = limits.excess();
        if !world.has_fault(Fault::KeepsOwnDownloads) {
            self.situation.needs.disk_excess = limits.disk_excess();
        }
        let id = world.group_ids[group];
        let is_careless = world.has_fault(Fault::FetchesWhileFreeing);
        let mirror_room = if is_careless { DISK_BYTES } else { room.saturating_sub(node.shortage) };
        let mut roster = Roster { room, mirror_room, capacity: node.capacity(), ..Roster::default() };
        for other in 0..NODES {
            let standing = self.situation.standing(&id, &node_id(other));
            let report = node.reports[other].filter(|report| report.group == group);
            roster.awaits_report |= other != me && report.is_none() && standing.counts();
            let offline_ms =
                if world.has_fault(Fault::AwaitsWithheldReport) { 0 } else { node.offline_ms[other] };
            roster.awaits_report |= report.is_some_and(|report| report.is_withheld)
                && awaits_withheld_report(offline_ms, offline_ms >= MAX_OFFLINE_MS, false);
            let space = if other == me {
                Some((node.capacity(), room))
            } else {
                report.map(|one| (one.capacity, one.room))
            };
            let (capacity, room) = space.unwrap_or_default();
            let member = Member { node: node_id(other), domain: String::new(), capacity, room };
            roster.members.extend(standing.keeps_place().then_some(member));
        }
        self.situation.rosters.insert(id, roster);
        self.situation.needs.groups.insert(id, need);
    }

    /// Whether this node reads the entries of a group.
    fn follows(&self, group: usize) -> bool {
        self.node.helps == Some(group)
            || self.group == Some(group)
            || (self.group.is_some_and(|own| self.node.log.mirrors[own][group].is_some())
                && !self.node.has_removed[group])
    }

    /// `None` if this node does not know the video.
    pub(super) fn facts(&self, index: usize) -> Option<Facts> {
        self.facts_with(index, None)
    }

    /// The same for a video of a volunteer's choice.
    pub(super) fn facts_with(&self, index: usize, selection: Option<Selection>) -> Option<Facts> {
        let Self { world, me, node, .. } = *self;
        let local = node.videos[index];
        let video = node.log.videos[index].as_ref()?;
        let version = self.version(index, video)?;
        let own_group = self.group.filter(|group| !local.is_local && node.log.has(*group, video));
        let is_leftover = local.is_local
            && video.author != me
            && mirror::is_leftover(local.is_pinned, false)
            && !world.has_fault(Fault::AdoptsLeftover);
        let is_imported = video.is_upload && video.author == me;
        let reasons = [
            (local.is_pinned, Reason::Pinned),
            (local.is_in_use, Reason::InUse),
            (is_leftover, Reason::Leftover),
            (video.is_taken_down, Reason::TakenDown),
            (local.is_archived && (own_group.is_none() || is_imported), Reason::Own),
            (local.is_local && !is_leftover, Reason::Own),
            (local.is_archived, Reason::Archived),
        ];
        let is_deleted = video.is_deleted
            && own_group == video.origin
            && !version.count.has_copy()
            && !world.has_fault(Fault::ForgetsDeletion);
        let age = |since: Option<u64>| since.map(|at| world.now_ms - at);
        let is_overdue = age(local.deferred_since) >= Some(MAX_DEFERRED_MS);
        Some(Facts {
            subject: video.subject,
            groups: own_group.iter().map(|group| self.group_facts(*group, index, video)).collect(),
            is_ours: !is_leftover && (own_group.is_some() || local.is_local || local.is_stored),
            reasons: reasons.into_iter().filter(|(applies, _)| *applies).map(|(_, reason)| reason).collect(),
            is_accepted: local.is_accepted,
            selection,
            removal: match (video.is_taken_down, local.deleted_at) {
                (true, _) => Some(Removal::TakenDown),
                (false, deleted_at) => deleted_at.map(|_| Removal::Deleted),
            },
            stored_bytes: if local.is_stored { video.bytes } else { 0 },
            author: Some(node_id(own_group.and_then(|group| video.copiers[group]).unwrap_or(video.author))),
            is_requested: local.is_archived && video.author == me && !video.is_upload,
            has_site: !video.is_gone,
            admits_revision: true,
            job: age(local.failed_at).map(|age_ms| Job {
                phase: Phase::Retrying,
                age_ms,
                is_receiving: false,
            }),
            overdue: (0..NODES).filter(|_| is_overdue).map(node_id).collect(),
            passed_over: if node.is_old || world.has_fault(Fault::WaitsForPaused) {
                Vec::new()
            } else {
                node.progress.passed_over(video.subject)
            },
            loss: if is_deleted || video.is_taken_down { Loss::Accepted } else { Loss::Unwanted },
            lost_ms: age(local.lost_since).unwrap_or(0),
            is_searched: true,
            can_download: !video.is_gone
                && !version.count.has_copy()
                && (own_group.is_some() || local.is_local),
            versions: vec![version],
        })
    }

    fn group_facts(&self, group: usize, index: usize, video: &Video) -> GroupFacts {
        let refuses = |other: &usize| self.node.reports[*other].is_some_and(|report| report.refused[index]);
        GroupFacts {
            id: self.world.group_ids[group],
            extra_copies: self.node.log.extra_copies[group],
            is_mirrored: self.node.log.is_mirrored(group, video),
            objects: video.is_hidden && video.origin == Some(group),
            refusing: (0..NODES).filter(|other| *other != self.me).filter(refuses).map(node_id).collect(),
            unmounted: Vec::new(),
        }
    }

    fn version(&self, index: usize, video: &Video) -> Option<VersionFacts> {
        let Self { world, me, node, .. } = *self;
        let local = node.videos[index];
        let mut groups: Vec<_> =
            (0..GROUPS).filter(|group| self.follows(*group) && node.log.has(*group, video)).collect();
        groups.retain(|_| !local.is_local);
        let reports = |other: &usize| match node.reports[*other].filter(|one| groups.contains(&one.group)) {
            Some(report) => report.stored[index].unwrap_or(*other == video.author),
            None => *other == video.author && video.origin.is_some_and(|origin| groups.contains(&origin)),
        };
        let reported: Vec<_> = (0..NODES).filter(|other| *other != me).filter(reports).map(node_id).collect();
        groups.extend(local.is_local.then_some(GROUPS));
        let counted: Vec<_> = groups.iter().map(|group| self.counted_group(*group, video)).collect();
        if counted.is_empty() {
            return None;
        }
        let mut count = count(&counted, &reported, local.is_stored, &self.situation);
        let is_friend = |keeper: &usize| {
            self.group
                .is_some_and(|own| self.situation.standing(&world.group_ids[own], &node_id(*keeper)).counts())
        };
        count.encrypted_copies = local.keeper.iter().copied().filter(is_friend).count();
        count.can_decrypt = count.encrypted_copies > 0;
        count.on_site = !video.is_gone;
        let groups: Vec<_> = counted.iter().map(|group| group.id).collect();
        let gap = (!local.is_stored).then(|| Gap {
            kind: GapKind::Copy,
            bytes: video.bytes,
            is_own: local.is_archived,
            sources: self.sources(index, &count.holders),
        });
        Some(VersionFacts {
            reported_in: if manifests::is_reported(world, me, index) { groups.clone() } else { Vec::new() },
            groups,
            reported,
            bytes: video.bytes,
            is_current: true,
            is_authored: video.author == me || video.copiers.contains(&Some(me)),
            is_refused: node.reports.iter().flatten().any(|report| report.refused[index]),
            count,
            gap,
        })
    }

    /// For a lost video, the search asks all connected nodes for the manifests that this node knows.
    fn sources(&self, index: usize, holders: &[NodeId]) -> Vec<NodeId> {
        let local = self.node.videos[index];
        if local.is_local || !holders.is_empty() {
            return holders.iter().copied().chain(local.keeper.map(node_id)).collect();
        }
        // A mirror's entries name the manifest of its source.
        let origin = self.node.log.videos[index].and_then(|video| video.origin);
        let knows = |group| self.follows(group) || origin == Some(group);
        let found =
            self.world.online().filter(|other| manifests::offers_under(self.world, *other, index, knows));
        found.filter(|_| !self.world.has_fault(Fault::NoRescue)).map(node_id).collect()
    }

    fn counted_group(&self, group: usize, video: &Video) -> CountedGroup {
        let log = &self.node.log;
        let is_local = group == GROUPS;
        let source = video.origin.filter(|_| !is_local && log.is_mirrored(group, video));
        CountedGroup {
            id: self.world.group_ids[group],
            is_joined: is_local || self.group == Some(group) || self.world.has_fault(Fault::CountsMirror),
            is_mirror: !is_local && video.origin != Some(group),
            sources: source.iter().map(|source| self.world.group_ids[*source]).collect(),
            has_other_members: log.groups.iter().filter(|one| **one == Some(group)).count() > 1,
            extra_copies: log.extra_copies.get(group).copied().unwrap_or(0),
        }
    }
}
