//! Checks on a member with its own copies that only an approval or a lift shows a video that the group holds back.

use fastrand::Rng;
use horahora_protocol::{
    approval::{self, Reach, Ruling},
    moderation::Action,
};
use horahora_storage::{db::Batch, tables::VideoRow};

use super::{
    steps::{Clock, Membership, Step, Write, Writers},
    world::{Nodes, OLD_MEMBER, VIDEOS, World},
};
use crate::{
    keeping,
    objections::{Objection, objection},
};

const HISTORIES: u64 = 6;
const STEPS: usize = 30;
const ADMIN: usize = 0;
const AUTHOR: usize = 2;
/// The old member has published this video itself, before it added it to the group. The author has captured those below.
const PUBLISHED: u8 = VIDEOS - 1;

/// A video on the old member.
#[derive(Debug, Clone, Copy)]
struct Shown {
    is_held_back: bool,
    is_leftover: bool,
    objection: Option<Objection>,
}

#[tokio::test]
async fn only_an_approval_or_a_lift_shows_a_video_that_is_held_back() {
    let (mut nodes, mut hidden_leftovers) = (Nodes::open().await, 0);
    for seed in 0..HISTORIES {
        let (mut world, mut writers) = (World::new(nodes, seed, false).await, Writers::default());
        prepare(&mut world, &mut writers).await;
        let (mut rng, mut steps) = (Rng::with_seed(seed), Vec::new());
        let mut before = shown(&world).await;
        for _ in 0..STEPS {
            let (node, write) = draw(&mut rng);
            take(&world, &mut writers, node, write.clone()).await;
            steps.push(write.clone());
            let after = shown(&world).await;
            for (number, (old, new)) in (0..VIDEOS).zip(before.iter().zip(&after)) {
                assert!(
                    is_allowed(&write, number, *old, *new),
                    "seed {seed}, video {number}: {old:?} became {new:?} after {steps:?}"
                );
            }
            hidden_leftovers += after.iter().filter(|video| video.is_leftover && video.is_held_back).count();
            before = after;
        }
        nodes = world.end().await;
    }
    assert!(hidden_leftovers > 0, "no history had a blocked leftover");
}

fn is_allowed(write: &Write, number: u8, before: Shown, after: Shown) -> bool {
    let stays_hidden = after.is_held_back || !before.is_held_back;
    match *write {
        Write::Verdict { ruling: Ruling::Approved | Ruling::Open, .. }
        | Write::Measure { action: Action::Lift, .. } => true,
        Write::Block { videos, reach, .. } => {
            let must_hide = videos == 1 << number && (number != PUBLISHED || reach == Reach::Everywhere);
            stays_hidden && after.objection >= before.objection && (after.is_held_back || !must_hide)
        }
        _ => stays_hidden,
    }
}

async fn prepare(world: &mut World, writers: &mut Writers) {
    writers.take(world, &Step::Membership(ADMIN, Membership::Govern(true))).await;
    world.sync(ADMIN, OLD_MEMBER).await;
    let (group, home) = (world.group, world.node(OLD_MEMBER).home());
    for target in [home, group] {
        world.group = target;
        writers.take(world, &Step::Write(OLD_MEMBER, Write::Capture(PUBLISHED), Clock::Right)).await;
    }
    for number in 0..PUBLISHED {
        take(world, writers, AUTHOR, Write::Capture(number)).await;
        // The captures have no data, so only a pin makes them outlast a withdrawal.
        let mut batch = Batch::default();
        keeping::pin(&row(world, number), &mut batch);
        world.node(OLD_MEMBER).catalogue.store.write(batch).unwrap();
    }
}

async fn take(world: &World, writers: &mut Writers, node: usize, write: Write) {
    world.sync(OLD_MEMBER, node).await;
    writers.take(world, &Step::Write(node, write, Clock::Right)).await;
    world.sync(node, OLD_MEMBER).await;
}

fn row(world: &World, number: u8) -> VideoRow {
    world.node(OLD_MEMBER).catalogue.video(&world.video(number)).unwrap().unwrap()
}

async fn shown(world: &World) -> Vec<Shown> {
    world.refresh(OLD_MEMBER).await;
    let catalogue = &world.node(OLD_MEMBER).catalogue;
    let of_video = |video: VideoRow| Shown {
        is_held_back: video.unseen.is_some() || catalogue.measures().of_video(&video).unwrap().is_some(),
        is_leftover: !catalogue.captures.has_in(&video, &world.group, &Batch::default()).unwrap(),
        objection: objection(catalogue, &world.group, &video).unwrap(),
    };
    (0..VIDEOS).map(|number| row(world, number)).map(of_video).collect()
}

fn draw(rng: &mut Rng) -> (usize, Write) {
    let (video, videos) = (rng.u8(..PUBLISHED), 1_u8 << rng.u8(..VIDEOS));
    match rng.u8(..10) {
        0 => (AUTHOR, Write::Capture(video)),
        1..=3 => (AUTHOR, Write::Withdraw { video, is_recall: false }),
        4..=6 => {
            let reach = if rng.bool() { Reach::Group } else { Reach::Everywhere };
            (ADMIN, Write::Block { videos, has_tag: false, reach, covers_earlier: false })
        }
        7 => {
            let action = [Action::TakeDown, Action::Hide, Action::Lift][rng.usize(..3)];
            (ADMIN, Write::Measure { video: Some(video), action })
        }
        _ => {
            let ruling = [Ruling::Approved, Ruling::Refused, Ruling::Open][rng.usize(..3)];
            (ADMIN, Write::Verdict { videos, has_tag: false, ruling, step: approval::Step::Fetch })
        }
    }
}
