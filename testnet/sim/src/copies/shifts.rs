//! Plays seeded months of a group whose members are online for a few hours a day, and of a volunteer that meets only some of them.
//!
//! The other histories skip days at a time, and all their online nodes know of each other. Here the plan measures each absence hour
//! by hour, and decides whose copies count. There is one video, and no copy of it moves.

use std::array::from_fn;

use fastrand::Rng;
use horahora_plan::{
    Absence, Contact, CountedGroup, MAX_OFFLINE_MS, Peers, SafetyState, Standing, Uptime, believed_holders,
    count,
};
use horahora_protocol::{Cid, Codec, NodeId, Timestamp, group::GroupId};

use super::{
    Rule, Violation,
    rules::ensure,
    world::{MINUTE_MS, node_id, node_number},
};

const MEMBERS: usize = 4;
const VOLUNTEER: usize = MEMBERS;
const NODES: usize = MEMBERS + 1;
const AUTHOR: usize = 0;
/// The member with the second copy. The volunteer has the third one.
const HOLDER: usize = 1;
const HOUR_MS: u64 = 60 * MINUTE_MS;
/// Enough for the shortest shift to outlast the absence of the last member that vanishes.
const HOURS: u64 = 45 * 24;

/// Faults that can be planted. Both were faults of the product.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// Only a direct connection ends an absence.
    IgnoresPassedReports,
    /// A volunteer counts an author that it has never met.
    CountsUnmetAuthor,
}

#[derive(Debug)]
struct Node {
    first_hour: u64,
    hours: u64,
    vanishes_at_hour: u64,
    uptime: Uptime,
    absences: [Absence; NODES],
    /// The time of the latest report that it has of each node.
    reports: [Option<Timestamp>; NODES],
    /// The hours for which it has run since each node vanished. Only the rules read this.
    hours_without: [u64; NODES],
}

impl Node {
    fn is_on_shift(&self, hour: u64) -> bool {
        (hour + 24 - self.first_hour) % 24 < self.hours
    }

    fn is_online(&self, hour: u64) -> bool {
        hour < self.vanishes_at_hour && self.is_on_shift(hour)
    }
}

struct World {
    fault: Option<Fault>,
    group: GroupId,
    nodes: [Node; NODES],
    /// The members to which the volunteer can connect.
    is_reachable: [bool; NODES],
    hour: u64,
}

/// The other nodes as one node knows them.
struct View<'a> {
    world: &'a World,
    me: usize,
}

impl Peers for View<'_> {
    fn me(&self) -> NodeId {
        node_id(self.me)
    }

    fn standing(&self, _: &GroupId, other: &NodeId) -> Standing {
        let (node, other) = (&self.world.nodes[self.me], node_number(other));
        let is_missed = node.reports[other].is_some() && !self.world.are_connected(self.me, other);
        let contact = Contact {
            is_member: other != VOLUNTEER,
            is_reporting: true,
            offline_ms: is_missed.then(|| node.absences[other].offline_ms(Timestamp(0), &node.uptime)),
            ..Contact::default()
        };
        contact.standing(MAX_OFFLINE_MS, HOUR_MS)
    }

    fn share_storage(&self, _: &NodeId, _: &NodeId) -> bool {
        false
    }
}

/// Plays one history.
///
/// # Errors
/// The first rule that it breaks.
pub fn play(seed: u64, fault: Option<Fault>) -> Result<(), Violation> {
    let mut world = World::new(seed, fault);
    for hour in 1..HOURS {
        world.hour = hour;
        let online: Vec<_> = (0..NODES).filter(|node| world.nodes[*node].is_online(hour)).collect();
        online.iter().for_each(|node| world.exchange(*node));
        online.iter().try_for_each(|node| world.check(*node))?;
    }
    Ok(())
}

impl World {
    /// The members have met at the start, and the volunteer has met the one that sent its copy.
    fn new(seed: u64, fault: Option<Fault>) -> Self {
        let mut rng = Rng::with_seed(seed);
        let vanishing_percent = [0, 30, 100][rng.usize(..3)];
        let nodes = from_fn(|me| {
            let vanishes = me != VOLUNTEER && rng.u8(..100) < vanishing_percent;
            let has_met = |other: usize| other != VOLUNTEER && (me != VOLUNTEER || other == HOLDER);
            Node {
                first_hour: rng.u64(..24),
                hours: [4, 6, 10, 16][rng.usize(..4)],
                vanishes_at_hour: if vanishes { rng.u64(24..15 * 24) } else { u64::MAX },
                uptime: Uptime::default(),
                absences: [Absence::default(); NODES],
                reports: from_fn(|other| has_met(other).then_some(Timestamp(0))),
                hours_without: [0; NODES],
            }
        });
        let is_reachable = from_fn(|member| member == HOLDER || rng.bool());
        Self { fault, group: Cid::of(Codec::DagCbor, b"group"), nodes, is_reachable, hour: 0 }
    }

    fn can_connect(&self, one: usize, other: usize) -> bool {
        one.max(other) != VOLUNTEER || self.is_reachable[one.min(other)]
    }

    fn are_connected(&self, one: usize, other: usize) -> bool {
        self.can_connect(one, other) && [one, other].iter().all(|node| self.nodes[*node].is_online(self.hour))
    }

    /// A node gets the reports of the connected members. A member also gets those that they have of the others.
    fn exchange(&mut self, me: usize) {
        let (hour, now) = (self.hour, Timestamp(self.hour * HOUR_MS));
        let connected: Vec<_> = (0..MEMBERS).filter(|other| self.are_connected(me, *other)).collect();
        let passed: [_; MEMBERS] = from_fn(|other| {
            let all = connected.iter().filter_map(|member| self.nodes[*member].reports[other]);
            all.max().filter(|_| me != VOLUNTEER)
        });
        let is_gone: [_; NODES] = from_fn(|other| self.nodes[other].vanishes_at_hour < hour);
        let ignores_passed = self.fault == Some(Fault::IgnoresPassedReports);
        let node = &mut self.nodes[me];
        node.uptime.advance(now);
        let has_run = node.is_online(hour - 1);
        for (hours, is_gone) in node.hours_without.iter_mut().zip(is_gone) {
            *hours += u64::from(is_gone && has_run);
        }
        for (other, signed) in passed.into_iter().enumerate() {
            if connected.contains(&other) {
                node.absences[other] = Absence::connected(&node.uptime);
                node.reports[other] = Some(now);
            } else if let Some(at) = signed.filter(|_| !ignores_passed) {
                node.absences[other].note_signed(at, &node.uptime);
                node.reports[other] = signed;
            }
        }
    }

    /// Whether two members are online together every day, or each of them with a third one.
    fn are_in_touch(&self, one: usize, other: usize) -> bool {
        let meet = |one: usize, other: usize| {
            let both = [&self.nodes[one], &self.nodes[other]];
            both.iter().all(|node| self.hour < node.vanishes_at_hour)
                && (0..24).any(|hour| both.iter().all(|node| node.is_on_shift(hour)))
        };
        (0..MEMBERS).any(|third| meet(one, third) && meet(third, other))
    }

    fn check(&self, me: usize) -> Result<(), Violation> {
        let node = &self.nodes[me];
        let groups = [CountedGroup {
            id: self.group,
            is_joined: me != VOLUNTEER,
            is_mirror: false,
            sources: Vec::new(),
            has_other_members: true,
            extra_copies: 1,
        }];
        let is_here = matches!(me, AUTHOR | HOLDER | VOLUNTEER);
        let others = || [AUTHOR, HOLDER].into_iter().filter(move |other| *other != me);
        let mut reported: Vec<_> = others().map(node_id).collect();
        if self.fault != Some(Fault::CountsUnmetAuthor) {
            let has_report = |_: &GroupId, other: &NodeId| node.reports[node_number(other)].is_some();
            reported = believed_holders(&groups, reported, is_here, has_report, |_, _| true);
        }
        let count = count(&groups, &reported, is_here, &View { world: self, me });

        let day = self.hour / 24;
        for other in others().filter(|other| !count.holders.contains(&node_id(*other))) {
            ensure(me == VOLUNTEER || !self.are_in_touch(me, other), Rule::SafetyIsTrue, || {
                format!(
                    "on day {day}, node {me} does not count the copy of node {other}, which is online daily"
                )
            })?;
        }
        let may_exist = |other: &usize| node.hours_without[*other] * HOUR_MS <= MAX_OFFLINE_MS;
        let copies = usize::from(is_here) + others().filter(may_exist).count();
        ensure(copies >= 2 || count.state() != SafetyState::Safe, Rule::SafetyIsTrue, || {
            format!("on day {day}, node {me} calls a video with {copies} copies safe")
        })
    }
}
