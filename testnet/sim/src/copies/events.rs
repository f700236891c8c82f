//! The things that users, disks and networks do. An event that is impossible at its time does nothing, so any can be left out.

use fastrand::Rng;
use horahora_plan::{Removal, mirror::Choice};
use horahora_protocol::rank::Subject;

use super::{
    Fault, Violation,
    knowledge::Knowledge,
    manifests, requests, rules, volunteer,
    world::{DAY_MS, GROUPS, Local, MINUTE_MS, NODES, VIDEOS, Video, World, node_number},
};

const EVENTS: usize = 52;
/// Percentage of the messages that are lost, except while the world is calm.
const LOST_PERCENT: u8 = 25;

/// Nodes, groups and videos are given by their numbers.
#[derive(Debug, Clone, Copy)]
pub enum Event {
    Add {
        node: usize,
        video: usize,
        bytes: u64,
        is_upload: bool,
        is_household: bool,
    },
    Budget {
        node: usize,
        bytes: u64,
    },
    /// Other programs take all free space on a node's disk and keep doing so, or give it back.
    FullDisk {
        node: usize,
        is_full: bool,
    },
    Policy {
        group: usize,
        extra_copies: u32,
    },
    Mirror {
        group: usize,
        source: usize,
        choice: Choice,
    },
    Request {
        group: usize,
        video: usize,
    },
    /// A user requests the link of a video of the node's own group.
    RequestAgain {
        node: usize,
        video: usize,
    },
    /// A node applies the requests that it has applied before.
    RepeatRequests {
        node: usize,
        video: usize,
    },
    /// A user removes a followed group from a node.
    RemoveSource {
        node: usize,
        source: usize,
    },
    TakeOver {
        group: usize,
        source: usize,
    },
    /// A node that already volunteers changes only the size.
    Volunteer {
        node: usize,
        group: usize,
        bytes: u64,
    },
    Join {
        node: usize,
        group: usize,
    },
    Leave {
        node: usize,
    },
    /// A removal without a handover.
    Remove {
        node: usize,
    },
    Holiday {
        node: usize,
    },
    Return {
        node: usize,
    },
    Vanish {
        node: usize,
    },
    /// A member forgets its group without an entry, refuses its report to the online nodes, and vanishes.
    Forget {
        node: usize,
    },
    DeadDisk {
        node: usize,
    },
    /// A member of a mirror loses the mirror's manifest of a video, and keeps the bytes.
    LoseManifest {
        node: usize,
        video: usize,
    },
    Pause {
        node: usize,
    },
    /// The node also copies the videos on which it was stuck.
    Resume {
        node: usize,
    },
    /// Every copy of this video fails on this node.
    Stuck {
        node: usize,
        video: usize,
    },
    /// The node runs a release that passes no member over.
    OldRelease {
        node: usize,
    },
    Pin {
        node: usize,
        video: usize,
    },
    /// A user watches a video, and makes it a favourite.
    Favourite {
        node: usize,
        video: usize,
    },
    Delete {
        node: usize,
        video: usize,
    },
    /// An upload is recalled, and a video of a site is withdrawn.
    TakeBack {
        video: usize,
    },
    Hide {
        video: usize,
    },
    TakeDown {
        video: usize,
    },
    SiteDeletes {
        video: usize,
    },
    Minutes(u64),
    Days(u64),
    /// All nodes that still exist are online, and lose no message, until nothing happens any more.
    Calm,
}

pub(super) fn history(seed: u64) -> Vec<Event> {
    let mut rng = Rng::with_seed(seed);
    let mut events = Vec::new();
    for step in 0..EVENTS {
        let node = rng.usize(..NODES);
        let video = rng.usize(..VIDEOS);
        let group = rng.usize(..GROUPS);
        let source = (group + rng.usize(1..GROUPS)) % GROUPS;
        let offer = [0, 40, 60, 200][rng.usize(..4)];
        let volunteer = Event::Volunteer { node: rng.usize(NODES - 2..NODES), group, bytes: offer };
        // A history begins with videos and mirrors, so that later events concern something.
        let event = match rng.u8(..if step < 12 { 20 } else { 93 }) {
            0..12 => Event::Add {
                node,
                video,
                bytes: rng.u64(10..40),
                is_upload: rng.bool(),
                is_household: rng.u8(..8) == 0,
            },
            12..19 => Event::Mirror { group, source, choice: Choice::Allow },
            19 => volunteer,
            20..28 => Event::Budget { node, bytes: [0, 30, 60, 200][rng.usize(..4)] },
            28..30 => Event::Policy { group, extra_copies: rng.u32(..3) },
            30..32 => Event::Mirror { group, source, choice: [Choice::End, Choice::Keep][rng.usize(..2)] },
            32..34 => Event::Request { group, video },
            34..36 => Event::Join { node, group },
            36 => Event::Leave { node },
            37..39 => Event::Remove { node },
            39..43 => Event::Holiday { node },
            43..45 => Event::Return { node },
            45..47 => Event::Vanish { node },
            47..51 => Event::DeadDisk { node },
            51 => Event::Pin { node, video },
            52..55 => Event::Favourite { node, video },
            55..59 => Event::Delete { node, video },
            59..61 => Event::TakeBack { video },
            61 => Event::Hide { video },
            62 => Event::TakeDown { video },
            63 => Event::SiteDeletes { video },
            64..67 => Event::Pause { node },
            67..69 => Event::Resume { node },
            69..71 => Event::Stuck { node, video },
            71 => Event::OldRelease { node },
            72..74 => Event::LoseManifest { node, video },
            74..76 => Event::RemoveSource { node, source },
            76 => Event::TakeOver { group, source },
            77 | 87 => volunteer,
            78..81 => Event::RequestAgain { node, video },
            81..83 => Event::RepeatRequests { node, video },
            // Requests and deletions would rarely meet by chance.
            83..87 => {
                let other = (node + rng.usize(..2)) % NODES;
                let mut steps = [Event::RequestAgain { node: other, video }, Event::Delete { node, video }];
                rng.shuffle(&mut steps);
                events.extend(steps);
                Event::RepeatRequests { node, video }
            }
            // The first members of a group lose their disks, and other nodes need space before they learn that.
            88..90 => {
                events.extend((3 * group..3 * group + 3).map(|node| Event::DeadDisk { node }));
                events.push(Event::Volunteer { node: NODES - 1, group, bytes: 0 });
                Event::Budget { node, bytes: 0 }
            }
            _ => Event::Calm,
        };
        events.push(event);
        match rng.u8(..6) {
            0..2 => events.push(Event::Minutes(rng.u64(1..30))),
            2 => events.push(Event::Days(rng.u64(1..5))),
            3 => events.push(Event::Days(rng.u64(5..250))),
            _ => {}
        }
    }
    events
}

/// A history of one group in which only the disks are short of space.
pub(super) fn history_of_full_disks(seed: u64) -> Vec<Event> {
    let mut rng = Rng::with_seed(seed);
    let members = &[0, 1, 2, NODES - 2, NODES - 1][..rng.usize(3..=5)];
    let mut events: Vec<_> = members[3..].iter().map(|node| Event::Join { node: *node, group: 0 }).collect();
    for step in 0..EVENTS / 4 {
        let (node, video) = (members[rng.usize(..members.len())], rng.usize(..VIDEOS));
        events.push(match rng.u8(..if step < 3 { 2 } else { 10 }) {
            0..2 => {
                Event::Add { node, video, bytes: rng.u64(10..20), is_upload: rng.bool(), is_household: false }
            }
            2..5 => Event::FullDisk { node, is_full: true },
            5 => Event::FullDisk { node, is_full: false },
            6 => Event::Holiday { node },
            7 => Event::Return { node },
            _ => Event::Calm,
        });
        events.push(Event::Minutes(rng.u64(1..30)));
    }
    events
}

/// A history of one mirrored group that loses members.
pub(super) fn history_of_departures(seed: u64) -> Vec<Event> {
    let mut rng = Rng::with_seed(seed);
    let mut events = vec![Event::Mirror { group: 1, source: 0, choice: Choice::Allow }];
    for video in 0..3 {
        let (node, bytes) = (rng.usize(..3), rng.u64(10..20));
        events.push(Event::Add { node, video, bytes, is_upload: rng.bool(), is_household: false });
    }
    events.push(Event::Calm);
    for _ in 0..2 {
        let node = rng.usize(..3);
        events.push(if rng.bool() { Event::Forget { node } } else { Event::Vanish { node } });
        events.push(Event::Minutes(rng.u64(1..30)));
    }
    events
}

pub(super) fn apply(world: &mut World, event: Event) -> Result<(), Violation> {
    // No two events have the same time.
    world.now_ms += 1;
    match event {
        Event::Add { node, video, bytes, is_upload, is_household } => {
            return add(world, (node, video), bytes, is_upload, is_household);
        }
        Event::Budget { node, bytes } => world.nodes[node].budget = bytes,
        Event::FullDisk { node, is_full } => world.nodes[node].is_disk_full = is_full,
        Event::Volunteer { node, group, bytes } if world.log.groups[node].is_none() => {
            world.nodes[node].helps.get_or_insert(group);
            return volunteer::change_offer(world, node, bytes);
        }
        Event::Holiday { node } => world.nodes[node].is_online = false,
        Event::Return { node } => world.nodes[node].is_online = !world.nodes[node].has_vanished,
        Event::Vanish { node } => {
            world.nodes[node].is_online = false;
            world.nodes[node].has_vanished = true;
        }
        Event::Forget { node } if world.nodes[node].is_online => {
            let online = world.nodes.iter_mut().filter(|other| other.is_online);
            online.filter_map(|other| other.reports[node].as_mut()).for_each(|one| one.is_withheld = true);
            return apply(world, Event::Vanish { node });
        }
        Event::DeadDisk { node } => {
            for local in &mut world.nodes[node].videos {
                *local = Local { is_stored: false, manifests: [false; GROUPS], ..*local };
            }
            let all = world.nodes.iter_mut().flat_map(|owner| &mut owner.videos);
            all.for_each(|local| _ = local.keeper.take_if(|keeper| *keeper == node));
        }
        Event::LoseManifest { node, video } => {
            let is_adopted =
                |group: &usize| world.log.videos[video].is_some_and(|one| one.origin != Some(*group));
            if let Some(group) = world.log.groups[node].filter(is_adopted) {
                world.nodes[node].videos[video].manifests[group] = false;
            }
        }
        Event::Pause { node } => world.nodes[node].is_paused = true,
        Event::Resume { node } => {
            world.nodes[node].is_paused = false;
            world.nodes[node].is_stuck = [false; VIDEOS];
        }
        Event::Stuck { node, video } => world.nodes[node].is_stuck[video] = true,
        Event::OldRelease { node } => world.nodes[node].is_old = true,
        Event::RequestAgain { node, video } => return requests::make(world, node, video),
        Event::RepeatRequests { node, video } => return requests::repeat(world, node, video),
        Event::RemoveSource { node, source } => remove_source(world, node, source),
        Event::Pin { node, video } if knows(world, node, video) => {
            return requests::pin(world, node, video);
        }
        Event::Favourite { node, video }
            if knows(world, node, video) && world.nodes[node].videos[video].deleted_at.is_none() =>
        {
            if world.online().any(|other| world.offers(other, video)) {
                manifests::store(world, node, video);
            }
            world.nodes[node].videos[video].is_in_use = true;
        }
        Event::Delete { node, video } => return delete(world, node, video),
        Event::Minutes(minutes) => return wait(world, minutes * MINUTE_MS),
        Event::Days(days) => return wait(world, days * DAY_MS),
        Event::Calm => return rules::check_when_calm(world),
        _ => return write(world, event),
    }
    Ok(())
}

/// Applies an event that is an entry. It needs an online member of its group.
fn write(world: &mut World, event: Event) -> Result<(), Violation> {
    let origin = |video: usize| world.log.videos[video].filter(|video| !video.is_withdrawn)?.origin;
    let group = match event {
        Event::Policy { group, .. }
        | Event::Mirror { group, .. }
        | Event::Request { group, .. }
        | Event::TakeOver { group, .. }
        | Event::Join { group, .. } => Some(group),
        Event::Leave { node } | Event::Remove { node } => world.log.groups[node],
        Event::TakeBack { video } | Event::Hide { video } | Event::TakeDown { video } => origin(video),
        Event::SiteDeletes { video } => origin(video),
        _ => None,
    };
    let member = world.online().find(|node| group.is_some() && world.log.groups[*node] == group);
    let Some(writer) = member else { return Ok(()) };
    match event {
        Event::Policy { group, extra_copies } => {
            world.write(writer, |log| log.extra_copies[group] = extra_copies)
        }
        Event::Mirror { group, source, choice } => match (world.log.mirrors[group][source], choice) {
            (None, Choice::Allow) | (Some(Choice::Allow), Choice::Keep) => {
                world.write(writer, |log| log.mirrors[group][source] = Some(choice))
            }
            // The admin's entry keeps the requested videos.
            (Some(Choice::Allow), Choice::End) if !has_requested(world, group, source) => {
                world.write(writer, |log| log.mirrors[group][source] = Some(choice))
            }
            _ => Ok(()),
        },
        Event::TakeOver { group, source } if world.log.mirrors[group][source] == Some(Choice::Allow) => {
            rules::check_takeover(world, writer, source)?;
            world.figures.takeovers += 1;
            world.write(writer, |log| log.takeovers[group][source] = true)
        }
        Event::Request { group, video }
            if world.log.videos[video].is_some_and(|one| world.log.has(group, &one)) =>
        {
            world.change_video((writer, video), |video| video.is_requested[group] = !video.is_upload)
        }
        Event::Join { node, group } if world.log.groups[node].is_none() && world.nodes[node].is_online => {
            world.nodes[node].helps = None;
            world.write(node, |log| log.groups[node] = Some(group))
        }
        Event::Leave { node } => world.write(writer, |log| log.is_leaving[node] = true),
        Event::Remove { node } => world.write(writer, |log| {
            log.groups[node] = None;
            log.is_leaving[node] = false;
        }),
        Event::TakeBack { video } => take_back(world, video),
        Event::Hide { video } => world.change_video((writer, video), |video| video.is_hidden = true),
        Event::TakeDown { video } => world.change_video((writer, video), |video| video.is_taken_down = true),
        Event::SiteDeletes { video } => world.change_video((writer, video), |video| video.is_gone = true),
        _ => Ok(()),
    }
}

/// The entries of a source stay until its mirror has ended.
fn remove_source(world: &mut World, node: usize, source: usize) {
    let log = &world.nodes[node].log;
    let Some(choice) = log.groups[node].and_then(|group| log.mirrors[group][source]) else { return };
    if choice != Choice::Allow || world.has_fault(Fault::RemovesSource) {
        world.nodes[node].has_removed[source] = true;
    }
}

fn has_requested(world: &World, group: usize, source: usize) -> bool {
    world.log.videos().any(|(_, video)| video.origin == Some(source) && video.is_requested[group])
}

/// Whether a user finds the page of a video.
fn knows(world: &World, node: usize, video: usize) -> bool {
    let facts = Knowledge::of(world, node).facts(video);
    world.nodes[node].is_online && facts.is_some_and(|facts| facts.removal != Some(Removal::TakenDown))
}

fn wait(world: &mut World, ms: u64) -> Result<(), Violation> {
    world.reseed(ms);
    world.round(LOST_PERCENT)?;
    world.pass(ms);
    world.round(LOST_PERCENT)
}

fn add(
    world: &mut World,
    (node, index): (usize, usize),
    bytes: u64,
    is_upload: bool,
    is_household: bool,
) -> Result<(), Violation> {
    let Some(group) = world.log.groups[node].filter(|_| world.nodes[node].is_online) else { return Ok(()) };
    if world.log.videos[index].is_some() || (!is_upload && world.room(node) < bytes) {
        return Ok(());
    }
    let video = Video {
        subject: Subject::named(&format!("{index} {bytes}")),
        bytes,
        author: node,
        origin: (!is_household).then_some(group),
        is_upload,
        is_gone: is_upload,
        is_recalled: false,
        is_withdrawn: false,
        is_hidden: false,
        is_taken_down: false,
        is_deleted: false,
        copiers: [None; GROUPS],
        is_requested: [false; GROUPS],
        requests: std::array::from_fn(|other| (other == node).then_some(world.now_ms)),
    };
    world.nodes[node].videos[index] = Local { is_archived: true, is_local: is_household, ..Local::default() };
    world.write(node, |log| log.videos[index] = Some(video))?;
    manifests::store(world, node, index);
    Ok(())
}

/// An author needs a complete copy, and its membership.
fn take_back(world: &mut World, index: usize) -> Result<(), Violation> {
    let Some(Video { author, origin, .. }) = world.log.videos[index] else { return Ok(()) };
    if !world.offers(author, index) || world.log.groups[author] != origin {
        return Ok(());
    }
    let local = &mut world.nodes[author].videos[index];
    *local = Local { is_local: true, is_archived: true, ..*local };
    world.change_video((author, index), |video| {
        video.is_withdrawn = true;
        video.is_recalled = video.is_upload;
    })
}

/// A member of the video's first group deletes its copy, even the last one. That is deliberate if no other copy counts.
fn delete(world: &mut World, node: usize, index: usize) -> Result<(), Violation> {
    let origin = world.nodes[node].log.videos[index].and_then(|video| video.origin);
    if !world.offers(node, index) || origin != world.nodes[node].log.groups[node] {
        return Ok(());
    }
    let Some(facts) = Knowledge::of(world, node).facts(index) else { return Ok(()) };
    let is_refuted = |other: usize| world.nodes[other].is_online && !world.offers(other, index);
    let mut holders = facts.versions[0].count.holders.iter().map(node_number);
    let is_last = holders.all(|other| other == node || is_refuted(other));
    world.nodes[node].videos[index] =
        Local { deleted_at: Some(world.now_ms), must_stay_deleted: true, ..Local::default() };
    world.change_video((node, index), |video| video.is_deleted |= is_last)
}
