//! The true state of all nodes, and the passing of time and messages.

use std::{collections::BTreeMap, rc::Rc};

use fastrand::Rng;
use horahora_plan::{
    Progress,
    mirror::{Choice, Fate, FateFacts, fate},
};
use horahora_protocol::{Cid, Codec, NodeId, Timestamp, group::GroupId, rank::Subject};

use super::{Fault, Violation, manifests, worker};

pub(super) const NODES: usize = 9;
pub(super) const GROUPS: usize = 3;
pub(super) const VIDEOS: usize = 8;
pub(super) const MINUTE_MS: u64 = 60_000;
pub(super) const DAY_MS: u64 = 24 * 60 * MINUTE_MS;
/// Free disk space of every node, besides its budget.
pub(super) const DISK_BYTES: u64 = 1_000;
pub(super) const KEEP_FREE_BYTES: u64 = 500;

/// Time between two observations of the others' progress.
const OBSERVATION_MS: u64 = 30 * MINUTE_MS;

/// The entries about one video.
#[derive(Debug, Clone, Copy)]
pub(super) struct Video {
    pub(super) subject: Subject,
    pub(super) bytes: u64,
    pub(super) author: usize,
    /// The group in which it was published. `None` for a household's video.
    pub(super) origin: Option<usize>,
    pub(super) is_upload: bool,
    pub(super) is_gone: bool,
    pub(super) is_recalled: bool,
    pub(super) is_withdrawn: bool,
    pub(super) is_hidden: bool,
    pub(super) is_taken_down: bool,
    pub(super) is_deleted: bool,
    /// The member of each group that has copied it for a mirror.
    pub(super) copiers: [Option<usize>; GROUPS],
    pub(super) is_requested: [bool; GROUPS],
    /// The time of each node's latest request for it.
    pub(super) requests: [Option<u64>; NODES],
}

/// All entries. Each node knows them up to some time.
#[derive(Debug, Clone, Default)]
pub(super) struct Log {
    pub(super) videos: [Option<Video>; VIDEOS],
    pub(super) groups: [Option<usize>; NODES],
    pub(super) is_leaving: [bool; NODES],
    pub(super) extra_copies: [u32; GROUPS],
    /// The latest decision of each group about each source.
    pub(super) mirrors: [[Option<Choice>; GROUPS]; GROUPS],
    /// Whether each group has taken over each source.
    pub(super) takeovers: [[bool; GROUPS]; GROUPS],
}

/// The rows and the data of one video on one node.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Local {
    pub(super) is_stored: bool,
    /// Whether the node has the manifest of each group's capture.
    pub(super) manifests: [bool; GROUPS],
    pub(super) is_accepted: bool,
    pub(super) is_pinned: bool,
    pub(super) is_in_use: bool,
    pub(super) deleted_at: Option<u64>,
    /// Whether no user of this node has wanted the video since its deletion. Only the rules read this.
    pub(super) must_stay_deleted: bool,
    /// Whether the node has made a capture, and has not handed it over.
    pub(super) is_archived: bool,
    /// Whether the copy has left its groups.
    pub(super) is_local: bool,
    pub(super) is_declined: bool,
    /// The friend with an encrypted copy.
    pub(super) keeper: Option<usize>,
    pub(super) failed_at: Option<u64>,
    pub(super) lost_since: Option<u64>,
    pub(super) deferred_since: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Report {
    pub(super) group: usize,
    /// `None` for the videos that the member did not know.
    pub(super) stored: [Option<bool>; VIDEOS],
    pub(super) refused: [bool; VIDEOS],
    /// Whether the member has refused a later report.
    pub(super) is_withheld: bool,
    pub(super) room: u64,
    pub(super) capacity: u64,
}

#[derive(Debug, Clone)]
pub(super) struct Node {
    pub(super) is_online: bool,
    pub(super) has_vanished: bool,
    pub(super) is_paused: bool,
    /// The videos that it fails to copy.
    pub(super) is_stuck: [bool; VIDEOS],
    /// Whether it runs a release that passes no member over.
    pub(super) is_old: bool,
    /// The followed groups whose entries a user has removed.
    pub(super) has_removed: [bool; GROUPS],
    pub(super) progress: Progress,
    /// The videos that wait for a member, each with the nodes that have it.
    pub(super) open: Vec<(Subject, Vec<NodeId>)>,
    pub(super) uptime_ms: u64,
    pub(super) budget: u64,
    /// Whether other programs take all free space, including the reserve.
    pub(super) is_disk_full: bool,
    /// The group for which it volunteers.
    pub(super) helps: Option<usize>,
    /// The size that it gives to that group.
    pub(super) offer: u64,
    /// The free space for which a copy waits.
    pub(super) shortage: u64,
    pub(super) log: Rc<Log>,
    pub(super) videos: [Local; VIDEOS],
    pub(super) reports: [Option<Report>; NODES],
    pub(super) offline_ms: [u64; NODES],
}

/// The numbers of things that happened. They show what the histories have covered.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Figures {
    pub days: u64,
    pub plans: u64,
    pub copies: u64,
    pub rescues: u64,
    pub downloads: u64,
    pub deletions: u64,
    pub encrypted_copies: u64,
    /// The rescues from a mirror that the source does not follow.
    pub returns_from_mirrors: u64,
    pub remade_manifests: u64,
    /// The copies made in place of a member that was passed over.
    pub stand_ins: u64,
    pub volunteered_copies: u64,
    /// The copies that volunteers have given up for more endangered videos.
    pub replacements: u64,
    pub ended_deletions: u64,
    pub takeovers: u64,
}

impl Figures {
    pub(super) fn add(&mut self, other: &Self) {
        self.days += other.days;
        self.plans += other.plans;
        self.copies += other.copies;
        self.rescues += other.rescues;
        self.downloads += other.downloads;
        self.deletions += other.deletions;
        self.encrypted_copies += other.encrypted_copies;
        self.returns_from_mirrors += other.returns_from_mirrors;
        self.remade_manifests += other.remade_manifests;
        self.stand_ins += other.stand_ins;
        self.volunteered_copies += other.volunteered_copies;
        self.replacements += other.replacements;
        self.ended_deletions += other.ended_deletions;
        self.takeovers += other.takeovers;
    }
}

#[derive(Debug)]
pub(super) struct World {
    seed: u64,
    pub(super) rng: Rng,
    pub(super) fault: Option<Fault>,
    pub(super) now_ms: u64,
    pub(super) log: Rc<Log>,
    pub(super) nodes: Vec<Node>,
    /// The IDs of the groups, and then that of every node's local group.
    pub(super) group_ids: [GroupId; GROUPS + 1],
    /// Number of changes of entries, reports and disks.
    pub(super) changes: u64,
    pub(super) figures: Figures,
}

pub(super) fn node_id(node: usize) -> NodeId {
    NodeId::from_public_key([node as u8; 32])
}

pub(super) fn node_number(id: &NodeId) -> usize {
    usize::from(id.public_key()[0])
}

impl Node {
    pub(super) fn capacity(&self) -> u64 {
        if self.is_disk_full { 0 } else { self.budget }
    }
}

impl Log {
    pub(super) fn videos(&self) -> impl Iterator<Item = (usize, &Video)> {
        self.videos.iter().enumerate().filter_map(|(index, video)| Some((index, video.as_ref()?)))
    }

    /// The fate of a group's copy of a video, if it has mirrored it.
    pub(super) fn fate(&self, video: &Video, group: usize) -> Option<Fate> {
        video.copiers[group]?;
        let source = video.origin?;
        let end = self.mirrors[group][source].filter(|choice| *choice != Choice::Allow);
        Some(fate(FateFacts {
            is_mirrored: true,
            is_continuation: false,
            is_recalled: video.is_recalled,
            is_withdrawn: video.is_withdrawn,
            is_upload: video.is_upload,
            is_requested: video.is_requested[group],
            is_revoked: false,
            end: if self.takeovers[group][source] { Some(Choice::Keep) } else { end },
        }))
    }

    pub(super) fn has(&self, group: usize, video: &Video) -> bool {
        (video.origin == Some(group) && !video.is_withdrawn)
            || matches!(self.fate(video, group), Some(Fate::Mirrored | Fate::Own))
    }

    /// Whether a group has a video only because of a mirror.
    pub(super) fn is_mirrored(&self, group: usize, video: &Video) -> bool {
        self.fate(video, group) == Some(Fate::Mirrored) && !video.is_requested[group]
    }
}

impl World {
    pub(super) fn new(seed: u64, fault: Option<Fault>) -> Self {
        let mut log = Log { extra_copies: [1; GROUPS], ..Log::default() };
        log.groups[..7].copy_from_slice(&[0, 0, 0, 1, 1, 1, 2].map(Some));
        let node = Node {
            is_online: true,
            has_vanished: false,
            is_paused: false,
            is_stuck: [false; VIDEOS],
            is_old: false,
            has_removed: [false; GROUPS],
            progress: Progress::default(),
            open: Vec::new(),
            uptime_ms: 0,
            budget: 200,
            is_disk_full: false,
            helps: None,
            offer: 0,
            shortage: 0,
            log: Rc::new(log),
            videos: [Local::default(); VIDEOS],
            reports: [None; NODES],
            offline_ms: [0; NODES],
        };
        Self {
            seed,
            rng: Rng::with_seed(seed),
            fault,
            now_ms: 0,
            log: Rc::clone(&node.log),
            nodes: vec![node; NODES],
            group_ids: std::array::from_fn(|number| Cid::of(Codec::DagCbor, &[number as u8])),
            changes: 0,
            figures: Figures::default(),
        }
    }

    /// Makes the next messages depend on one event only, so that a history still fails without the events that it does not need.
    pub(super) fn reseed(&mut self, number: u64) {
        self.rng.seed(self.seed ^ number);
    }

    pub(super) fn has_fault(&self, fault: Fault) -> bool {
        self.fault == Some(fault)
    }

    pub(super) fn online(&self) -> impl Iterator<Item = usize> {
        (0..NODES).filter(|node| self.nodes[*node].is_online)
    }

    pub(super) fn has_online_member(&self, group: usize) -> bool {
        self.online().any(|node| self.log.groups[node] == Some(group))
    }

    /// Whether a node cannot copy a video, although its report does not show that.
    pub(super) fn is_hindered(&self, node: usize, video: usize) -> bool {
        self.nodes[node].is_paused || self.nodes[node].is_stuck[video]
    }

    /// The online members of a group that have a copy for it.
    pub(super) fn holders(&self, group: usize, video: usize) -> impl Iterator<Item = usize> {
        self.online().filter(move |node| self.log.groups[*node] == Some(group) && self.offers(*node, video))
    }

    /// Whether a node sends a video to others now.
    pub(super) fn offers(&self, node: usize, video: usize) -> bool {
        let Node { is_online, videos, log, .. } = &self.nodes[node];
        let is_taken_down = log.videos[video].is_some_and(|known| known.is_taken_down);
        *is_online && videos[video].is_stored && !videos[video].is_local && !is_taken_down
    }

    /// The part of a node's budget that is in use.
    pub(super) fn used(&self, node: usize) -> u64 {
        let Node { log, videos, helps, .. } = &self.nodes[node];
        let Some(group) = log.groups[node].or(*helps) else { return 0 };
        let stored = log.videos().filter(|(index, video)| videos[*index].is_stored && log.has(group, video));
        let is_kept = |index: usize| self.nodes.iter().any(|owner| owner.videos[index].keeper == Some(node));
        let encrypted = self.log.videos().filter(|(index, _)| is_kept(*index));
        stored.chain(encrypted).map(|(_, video)| video.bytes).sum()
    }

    pub(super) fn room(&self, node: usize) -> u64 {
        self.nodes[node].capacity().saturating_sub(self.used(node))
    }

    /// Adds an entry. Its writer has all earlier ones.
    pub(super) fn write(&mut self, writer: usize, change: impl FnOnce(&mut Log)) -> Result<(), Violation> {
        change(Rc::make_mut(&mut self.log));
        worker::receive_entries(self, writer)
    }

    pub(super) fn change_video(
        &mut self,
        (writer, video): (usize, usize),
        change: impl FnOnce(&mut Video),
    ) -> Result<(), Violation> {
        self.write(writer, |log| log.videos[video].as_mut().map_or((), change))
    }

    /// Only the time in which a node runs counts against the others.
    pub(super) fn pass(&mut self, ms: u64) {
        // Nobody works meanwhile, so more than the last two hours would add nothing to the observations.
        for steps_left in (0..(ms / OBSERVATION_MS).min(5)).rev() {
            (0..NODES).for_each(|node| self.observe(node, self.now_ms + ms - steps_left * OBSERVATION_MS));
        }
        self.now_ms += ms;
        self.figures.days = self.now_ms / DAY_MS;
        let is_online: [bool; NODES] = std::array::from_fn(|node| self.nodes[node].is_online);
        for node in &mut self.nodes {
            node.uptime_ms = if node.is_online { node.uptime_ms + ms } else { 0 };
            for (offline_ms, is_online) in
                node.offline_ms.iter_mut().zip(is_online).filter(|_| node.is_online)
            {
                *offline_ms = if is_online { 0 } else { *offline_ms + ms };
            }
        }
    }

    /// A node checks the progress of the other members.
    pub(super) fn observe(&mut self, me: usize, at_ms: u64) {
        let node = &self.nodes[me];
        if !node.is_online || node.progress.size() == 0 {
            return;
        }
        let is_connected = self.online().nth(1).is_some();
        let can_send = |holder: &NodeId| is_connected && self.nodes[node_number(holder)].is_online;
        let open: BTreeMap<_, _> =
            node.open.iter().map(|(subject, holders)| (*subject, holders.iter().any(can_send))).collect();
        self.changes += u64::from(self.nodes[me].progress.observe(Timestamp(at_ms), &open));
    }

    /// The nodes exchange messages, of which this percentage is lost, and then each one works.
    pub(super) fn round(&mut self, lost_percent: u8) -> Result<(), Violation> {
        let mut online: Vec<_> = (0..NODES).collect();
        self.rng.shuffle(&mut online);
        online.retain(|node| self.nodes[*node].is_online);
        let mut arrives = || self.rng.u8(..100) >= lost_percent;
        let arrivals: [[bool; NODES]; NODES] = std::array::from_fn(|_| std::array::from_fn(|_| arrives()));
        let reports: Vec<_> = online.iter().filter_map(|node| Some((*node, self.report(*node)?))).collect();
        for node in &online {
            if !arrivals[*node][*node] {
                continue;
            }
            worker::receive_entries(self, *node)?;
            for group in 0..GROUPS {
                self.nodes[*node].has_removed[group] &= !self.has_online_member(group);
            }
            for (member, report) in &reports {
                let known = &mut self.nodes[*node].reports[*member];
                if arrivals[*node][*member] && known.replace(*report) != Some(*report) {
                    self.changes += 1;
                }
            }
        }
        online.into_iter().try_for_each(|node| worker::work(self, node, lost_percent > 0))
    }

    fn report(&self, member: usize) -> Option<Report> {
        let node = &self.nodes[member];
        Some(Report {
            group: node.log.groups[member]?,
            stored: std::array::from_fn(|video| {
                node.log.videos[video].map(|_| manifests::is_reported(self, member, video))
            }),
            refused: node.videos.map(|local| local.deleted_at.is_some() || local.is_declined),
            is_withheld: false,
            room: self.room(member),
            capacity: node.capacity(),
        })
    }
}
