//! The rules of a history. They judge by the true state of the disks, and share no code with the plan.

use horahora_plan::{Action, Cause, Fetch, Plan, SafetyState, Transfer, mirror, plan};

use super::{
    Fault,
    knowledge::Knowledge,
    world::{DAY_MS, GROUPS, MINUTE_MS, NODES, Video, World, node_number},
};

/// Number of rounds after which a calm world must be at rest.
const MAX_ROUNDS: usize = 100;
/// Pauses after a round without a change. They outlast every timer of the plan.
const PAUSES_MS: [u64; 3] = [10 * MINUTE_MS, 4 * DAY_MS, 90 * MINUTE_MS];

/// The first five are rules 1, 2, 4, 6 and 7 of `life`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rule {
    /// A node deletes a copy only while the nodes that it relies on have theirs.
    NothingIsLost,
    /// The safety that a node shows agrees with the disks of its group's members.
    SafetyIsTrue,
    /// With members online and space free, every video gets its copies, and a lost one returns from any connected node.
    CopiesAreMade,
    /// No copy goes while a reason needs it, no source hides what its mirror has requested, and a new request ends its node's deletion.
    ReasonsHold,
    /// No video is sent to a node that has it.
    NothingIsSentTwice,
    /// Nothing returns that was taken back, withdrawn, taken down or deleted on purpose. Leftovers get no further copies.
    RemovedStaysRemoved,
    /// A video that is not safe has an action on some node, or a cause that is shown.
    ActionOrCause,
    /// Once nothing happens any more, all fetching and deleting ends.
    WorkEnds,
    /// Every member of a mirror can take over its source, also when the source is gone.
    TakeoverIsPossible,
    /// A member with a full disk keeps no copy that the other members could store.
    CopiesLeaveFullDisks,
}

#[derive(Debug)]
pub struct Violation {
    pub rule: Rule,
    pub problem: String,
}

pub(super) fn ensure(holds: bool, rule: Rule, problem: impl FnOnce() -> String) -> Result<(), Violation> {
    if holds { Ok(()) } else { Err(Violation { rule, problem: problem() }) }
}

pub(super) fn check_not_in_use(world: &World, node: usize, index: usize) -> Result<(), Violation> {
    let local = world.nodes[node].videos[index];
    ensure(!local.is_pinned && !local.is_in_use, Rule::ReasonsHold, || {
        format!("node {node} deletes video {index}, which is in use")
    })
}

/// Checks a deletion for space against the disks, and against the entries that the node has.
pub(super) fn check_deletion(
    world: &World,
    node: usize,
    index: usize,
    gives_way: bool,
) -> Result<(), Violation> {
    check_not_in_use(world, node, index)?;
    let log = &world.nodes[node].log;
    let Some(video) = &log.videos[index] else { return Ok(()) };
    let is_own = world.nodes[node].videos[index].is_local || (video.is_upload && video.author == node);
    ensure(!is_own, Rule::ReasonsHold, || format!("node {node} deletes its own video {index}"))?;
    let group = log.groups[node].filter(|group| log.has(*group, video));
    let is_relied_on = |other: &usize| match group {
        Some(_) if gives_way => log.groups[*other] == video.origin,
        Some(group) if !log.is_mirrored(group, video) => log.groups[*other] == Some(group),
        _ => true,
    };
    let others =
        (0..NODES).filter(|other| *other != node && world.offers(*other, index)).filter(is_relied_on);
    let wanted = group.filter(|_| !gives_way).map_or(1, |group| log.extra_copies[group] as usize + 1);
    ensure(others.count() >= wanted, Rule::NothingIsLost, || {
        format!("node {node} deletes video {index} without {wanted} other copies")
    })
}

pub(super) fn check_deletion_holds(world: &World, node: usize, index: usize) -> Result<(), Violation> {
    let local = world.nodes[node].videos[index];
    ensure(local.deleted_at.is_some() || !local.must_stay_deleted, Rule::RemovedStaysRemoved, || {
        format!("node {node} ends the deletion of video {index}, although none of its users wants that")
    })
}

pub(super) fn check_request_ends_deletion(world: &World, node: usize, index: usize) -> Result<(), Violation> {
    ensure(world.nodes[node].videos[index].deleted_at.is_none(), Rule::ReasonsHold, || {
        format!("video {index} stays deleted on node {node} after a new request")
    })
}

pub(super) fn check_takeover(world: &World, node: usize, source: usize) -> Result<(), Violation> {
    let can_read = !world.nodes[node].has_removed[source] || world.has_online_member(source);
    ensure(can_read, Rule::TakeoverIsPossible, || {
        format!("node {node} has no entries of its source {source}")
    })
}

pub(super) fn check_fetch(world: &World, node: usize, index: usize) -> Result<(), Violation> {
    let local = world.nodes[node].videos[index];
    ensure(!local.is_stored, Rule::NothingIsSentTwice, || format!("node {node} has video {index}"))?;
    let log = &world.nodes[node].log;
    let Some(video) = &log.videos[index] else { return Ok(()) };
    let group = log.groups[node];
    let helps = world.nodes[node].helps;
    let is_back = (0..NODES).any(|other| {
        let report = world.nodes[node].reports[other].filter(|_| other != node && log.groups[other] == group);
        report.is_some_and(|report| report.stored[index] != Some(false))
            || (report.is_none() && other == video.author && log.groups[other] == group)
    });
    let is_removed = video.is_taken_down
        || local.must_stay_deleted
        || (video.is_deleted && group == video.origin && !is_back && !local.is_pinned)
        || (video.is_withdrawn
            && !local.is_local
            && !group.or(helps).is_some_and(|group| log.has(group, video)));
    ensure(!is_removed, Rule::RemovedStaysRemoved, || {
        format!("node {node} fetches the removed video {index}")
    })
}

/// Lets the nodes come to rest, and checks what each member shows.
pub(super) fn check_when_calm(world: &mut World) -> Result<(), Violation> {
    world.nodes.iter_mut().for_each(|node| node.is_online = !node.has_vanished);
    come_to_rest(world)?;
    // A handover without progress fails, and the member stays.
    let writer = world.online().next().filter(|_| world.log.is_leaving.contains(&true));
    if let Some(writer) = writer {
        world.write(writer, |log| log.is_leaving.fill(false))?;
        come_to_rest(world)?;
    }
    for node in world.online() {
        let Some(group) = world.log.groups[node] else {
            check_volunteer(world, node)?;
            continue;
        };
        check_full_disk(world, node, group)?;
        let mut sources =
            (0..GROUPS).filter(|source| world.log.mirrors[group][*source] == Some(mirror::Choice::Allow));
        sources.try_for_each(|source| check_takeover(world, node, source))?;
    }
    for (index, video) in world.log.videos().filter(|(_, video)| !video.is_taken_down) {
        let plan_of = |node: usize| {
            let knowledge = Knowledge::of(world, node);
            Some((node, plan(&knowledge.facts(index)?, &knowledge.situation)))
        };
        let plans: Vec<_> = world.online().filter_map(plan_of).collect();
        for (node, plan) in &plans {
            let local = world.nodes[*node].videos[index];
            let is_leftover = local.is_local && video.author != *node && !local.is_pinned;
            ensure(!is_leftover || local.keeper.is_none(), Rule::RemovedStaysRemoved, || {
                format!("node {node} makes an encrypted copy of the leftover {index}")
            })?;
            let group =
                world.log.groups[*node].filter(|group| !local.is_local && world.log.has(*group, video));
            if let Some(group) = group {
                Checked { world, index, video, group, node: *node }.check(plan, &plans)?;
            }
        }
    }
    Ok(())
}

fn check_full_disk(world: &World, node: usize, group: usize) -> Result<(), Violation> {
    if !world.nodes[node].is_disk_full {
        return Ok(());
    }
    let wanted = world.log.extra_copies[group] as usize + 1;
    world.log.videos().try_for_each(|(index, video)| {
        let local = world.nodes[node].videos[index];
        let is_own = local.is_local || (video.is_upload && video.author == node);
        let may_move = local.is_stored && !(is_own || local.is_pinned || local.is_in_use);
        let can_store = |other: &usize| {
            world.log.groups[*other] == Some(group)
                && !world.nodes[*other].is_disk_full
                && (world.offers(*other, index) || world.room(*other) > video.bytes)
        };
        ensure(
            !may_move || world.online().filter(can_store).count() < wanted,
            Rule::CopiesLeaveFullDisks,
            || format!("node {node} keeps video {index} on its full disk"),
        )
    })
}

/// A volunteer at rest has no space for a further video that a member could send.
fn check_volunteer(world: &World, node: usize) -> Result<(), Violation> {
    let volunteer = &world.nodes[node];
    let Some(group) = volunteer.helps else { return Ok(()) };
    let videos = || world.log.videos().filter(|(_, video)| world.log.has(group, video));
    let is_coming = |index: usize| volunteer.videos[index].is_accepted && !volunteer.videos[index].is_stored;
    let coming: u64 = videos().filter(|(index, _)| is_coming(*index)).map(|(_, video)| video.bytes).sum();
    let free = volunteer.offer.min(volunteer.budget).saturating_sub(world.used(node) + coming);
    videos().try_for_each(|(index, video)| {
        let local = volunteer.videos[index];
        let is_left_out = video.is_hidden
            || video.is_taken_down
            || video.is_deleted
            || local.deleted_at.is_some()
            || local.is_in_use;
        let can_copy = video.bytes <= free
            && !world.is_hindered(node, index)
            && world.holders(group, index).next().is_some();
        ensure(local.is_stored || is_left_out || !can_copy, Rule::CopiesAreMade, || {
            format!("the volunteer {node} has space for video {index}")
        })
    })
}

fn come_to_rest(world: &mut World) -> Result<(), Violation> {
    let mut pauses = PAUSES_MS.iter();
    world.reseed(0);
    let mut changes = world.changes;
    for _ in 0..MAX_ROUNDS {
        world.round(0)?;
        if std::mem::replace(&mut changes, world.changes) != world.changes {
            pauses = PAUSES_MS.iter();
            world.pass(MINUTE_MS);
        } else if let Some(pause_ms) = pauses.next() {
            world.pass(*pause_ms);
        } else {
            return Ok(());
        }
    }
    ensure(false, Rule::WorkEnds, || format!("the nodes still work after {MAX_ROUNDS} rounds"))
}

/// One video of a group on one of its members.
struct Checked<'a> {
    world: &'a World,
    index: usize,
    video: &'a Video,
    group: usize,
    node: usize,
}

impl Checked<'_> {
    fn check(&self, plan: &Plan, all: &[(usize, Plan)]) -> Result<(), Violation> {
        let Self { world, index, video, group, node } = *self;
        let describe = |problem: &str| {
            format!("video {index} on node {node} {problem}: {:?}, {:?}", plan.safety, plan.action)
        };
        let is_requested = video.origin != Some(group) && video.is_requested[group];
        let counts_request = is_requested && !world.has_fault(Fault::SourceHidesRequest);
        let is_hidden = mirror::hides(video.is_hidden, false, counts_request);
        ensure(!(is_requested && is_hidden), Rule::ReasonsHold, || describe("is hidden by its source"))?;

        let copies = world.holders(group, index).count();
        let wanted = world.log.extra_copies[group] as usize + 1;
        let source = video
            .origin
            .filter(|origin| world.log.is_mirrored(group, video) && world.log.has(*origin, video));
        let at_source = source.map_or(0, |source| world.holders(source, index).count());
        let is_true = (plan.safety == SafetyState::Safe) == (copies >= wanted.max(2))
            && (plan.safety == SafetyState::Lost) == (copies + at_source == 0);
        ensure(is_true, Rule::SafetyIsTrue, || describe(&format!("has {copies} copies")))?;
        if plan.safety == SafetyState::Safe
            || (video.is_deleted && video.origin == Some(group) && copies == 0)
        {
            return Ok(());
        }
        let can_copy = if plan.safety == SafetyState::Lost { self.can_be_rescued() } else { copies < wanted };
        ensure(!(can_copy && self.has_taker()), Rule::CopiesAreMade, || describe("could get a copy"))?;

        let is_blocked = |action: &Action| {
            matches!(action, Action::Fetch(Fetch { transfer: Transfer::NoSource | Transfer::NoSpace, .. }))
        };
        let is_unable = |other: usize| {
            let plan = all.iter().find(|(node, _)| *node == other);
            world.is_hindered(other, index)
                || world.nodes[other].is_old
                || plan.is_some_and(|(_, one)| is_blocked(&one.action))
        };
        let is_explained = match &plan.action {
            Action::Nothing | Action::Wait(Cause::Offline) => false,
            Action::Download => world.nodes[node].is_paused,
            Action::Wait(Cause::Others) => {
                world.nodes[node].is_old || all.iter().any(|(_, other)| is_blocked(&other.action))
            }
            Action::Wait(Cause::Stalled) => {
                plan.placements.iter().flat_map(|one| one.stalled()).map(node_number).all(is_unable)
            }
            Action::Wait(_) | Action::Release(_) => true,
            action @ Action::Fetch(_) => is_blocked(action) || world.is_hindered(node, index),
        };
        ensure(is_explained, Rule::ActionOrCause, || describe("waits without a true cause"))
    }

    /// Whether a member lacks the video, has space, has not deleted it, and can copy. An old release stands in for nobody.
    fn has_taker(&self) -> bool {
        let Self { world, index, video, group, .. } = *self;
        let members = || world.online().filter(|node| world.log.groups[*node] == Some(group));
        let needs_stand_in = members().any(|node| world.is_hindered(node, index));
        let can_copy =
            |node: &usize| !world.is_hindered(*node, index) && !(needs_stand_in && world.nodes[*node].is_old);
        members().filter(can_copy).any(|node| {
            let local = world.nodes[node].videos[index];
            let reserved = if world.log.is_mirrored(group, video) { world.nodes[node].shortage } else { 0 };
            !local.is_stored && local.deleted_at.is_none() && world.room(node) > video.bytes + reserved
        })
    }

    fn can_be_rescued(&self) -> bool {
        let Self { world, index, video, group, .. } = *self;
        let is_objected = video.is_hidden && video.origin == Some(group);
        // After a member's deletion, only the member that has lost the last copy can tell that this was an accident.
        let members = || world.online().filter(|node| world.log.groups[*node] == Some(group));
        let awaits_witness = members().any(|node| world.nodes[node].videos[index].deleted_at.is_some())
            && members().any(|node| world.is_hindered(node, index));
        !is_objected && !awaits_witness && world.online().any(|other| world.offers(other, index))
    }
}
