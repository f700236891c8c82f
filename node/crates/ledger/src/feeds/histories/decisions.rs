//! Checks that the decisions of admins take effect whatever came before, and that a promotion changes none. It only puts
//! the promoted member's own hides and takedowns in effect.
//!
//! Each writer knows all earlier steps and has a correct clock, so every history has one right result.

use fastrand::Rng;
use horahora_protocol::{
    approval::{self, Approve, Reach, Ruling},
    entry::decode_accepted,
    group::Role,
    moderation::Action,
    step_limit::shrink_in_thread,
};
use horahora_system::clock;

use super::{
    archive::{Archive, Reader},
    steps::{Clock, Membership, Step, Write, Writers},
    world::{NEWCOMER, Nodes, OLD_MEMBER, VIDEOS, World},
};
use crate::{
    losses,
    objections::{Objection, objection},
};

const HISTORIES: u64 = 10;
const STEPS_PER_PROMOTION: usize = 20;
/// The nodes below this number are in the group. The first two start as admins, and the others are promoted in their order.
const MEMBERS: usize = 4;

#[derive(Default)]
struct History {
    writers: Writers,
    steps: Vec<Step>,
    /// The steps before this one do not tell which measure applies, because some are a member's.
    first_decisive: usize,
    /// The number of times that a decision of an admin was found in effect on a video.
    confirmed: usize,
}

#[tokio::test]
async fn decisions_of_admins_take_effect_and_outlast_promotions() {
    let (mut nodes, mut confirmed) = (Nodes::open().await, 0);
    for seed in 0..HISTORIES {
        let _shrunk = shrink_in_thread(seed);
        let world = World::new(nodes, seed, seed.is_multiple_of(2)).await;
        let mut history = History::default();
        let result = history.play(&world, &mut Rng::with_seed(seed)).await;
        assert_eq!(result, Ok(()), "seed {seed}: {:?}", history.steps);
        confirmed += history.confirmed;
        nodes = world.end().await;
    }
    assert!(confirmed > 0, "no decision covered an archived video");
}

#[tokio::test]
async fn a_promotion_confirms_no_earlier_deletion() {
    const MEMBER: usize = 2;
    let (world, mut history) = (World::new(Nodes::open().await, 0, false).await, History::default());
    history.take(&world, Step::Membership(OLD_MEMBER, Membership::Govern(true))).await;
    history.take(&world, Step::Write(MEMBER, Write::Capture(0), Clock::Right)).await;
    let catalogue = &world.node(OLD_MEMBER).catalogue;
    let video = catalogue.video(&world.video(0)).unwrap().unwrap();
    let captures = [video.capture.unwrap()];
    let is_given_up =
        || losses::removals(catalogue, &video, &world.group, &world.node(3).me()).unwrap().is_given_up;
    losses::publish(world.node(MEMBER), world.group, &captures).await.unwrap();
    world.sync(MEMBER, OLD_MEMBER).await;
    assert!(losses::unconfirmed_videos(catalogue).unwrap().contains(&video.id));

    history.promote(&world, MEMBER).await.unwrap();
    assert!(!is_given_up());

    world.sync(OLD_MEMBER, MEMBER).await;
    losses::publish(world.node(MEMBER), world.group, &captures).await.unwrap();
    world.sync(MEMBER, OLD_MEMBER).await;
    assert!(is_given_up(), "the new admin can confirm its own deletion");
}

#[tokio::test]
async fn a_tag_that_the_site_adds_after_its_block_hides_no_video() {
    let (world, mut history) = (World::new(Nodes::open().await, 0, false).await, History::default());
    let block = Write::Block { videos: 0, has_tag: true, reach: Reach::Group, covers_earlier: true };
    let rejected = |node: usize| -> Vec<u8> {
        let video = |number: u8| world.node(node).catalogue.video(&world.video(number)).unwrap().unwrap();
        (0..VIDEOS).filter(|number| video(*number).is_rejected_in(&world.group)).collect()
    };
    for (node, write) in [
        (2, Write::CaptureWithoutTag(0)),
        (2, Write::CaptureWithoutTag(1)),
        (2, Write::CaptureWithoutTag(2)),
        (2, Write::Capture(2)),
        (OLD_MEMBER, block.clone()),
        (2, Write::Capture(0)),
        (3, Write::Capture(1)),
        (2, Write::Capture(3)),
        (2, Write::CaptureWithoutTag(4)),
        (2, Write::Capture(4)),
    ] {
        history.take(&world, Step::Write(node, write, Clock::Right)).await;
        outlast_entries(&world).await;
    }
    world.add_newcomer(&mut Rng::with_seed(0)).await;
    world.sync_all().await;
    for node in (0..MEMBERS).chain([NEWCOMER]) {
        world.refresh(node).await;
        assert_eq!(rejected(node), [2, 3], "node {node}");
    }

    history.take(&world, Step::Write(OLD_MEMBER, block, Clock::Right)).await;
    world.refresh(OLD_MEMBER).await;
    assert_eq!(rejected(OLD_MEMBER), [0, 1, 2, 3, 4], "a new block covers the present tags");
}

impl History {
    async fn play(&mut self, world: &World, rng: &mut Rng) -> Result<(), String> {
        for video in 0..VIDEOS / 2 {
            self.take(world, Step::Write(rng.usize(..MEMBERS), Write::Capture(video), Clock::Right)).await;
        }
        for promoted in OLD_MEMBER + 1..MEMBERS {
            for _ in 0..STEPS_PER_PROMOTION {
                self.take(world, draw(rng, promoted)).await;
                self.check_effects(world, promoted)?;
            }
            self.promote(world, promoted).await?;
        }
        Ok(())
    }

    async fn take(&mut self, world: &World, step: Step) {
        let (Step::Write(node, ..) | Step::Membership(node, _)) = step else { unreachable!("{step:?}") };
        world.sync(OLD_MEMBER, node).await;
        self.writers.take(world, &step).await;
        world.sync(node, OLD_MEMBER).await;
        self.steps.push(step);
    }

    async fn promote(&mut self, world: &World, node: usize) -> Result<(), String> {
        let mut before = Archive::of(world, OLD_MEMBER, &self.writers, Reader::Member).await;
        let is_hidden =
            |number: u8| objection_to(world, number).map(|found| found >= Some(Objection::Hidden));
        let is_hidden_by_member = |number: u8| {
            let latest = self.latest_measure(number, self.first_decisive, node + 1);
            latest.is_some_and(|(action, is_about_video)| is_about_video && action > Action::Lift)
        };
        let hidden =
            (0..VIDEOS).filter(|number| is_hidden(*number) == Some(true) || is_hidden_by_member(*number));
        let hidden: Vec<_> = hidden.collect();
        outlast_entries(world).await;
        let promotion = Membership::SetRole { node, role: Some(Role::Admin), keeps_verdicts: false };
        self.take(world, Step::Membership(OLD_MEMBER, promotion)).await;
        assert_eq!(world.view(OLD_MEMBER).unwrap().group.role(&world.node(node).me()), Some(Role::Admin));
        let mut after = Archive::of(world, OLD_MEMBER, &self.writers, Reader::Member).await;
        world.node(OLD_MEMBER).catalogue.measures().refresh().unwrap();
        if let Some(shown) = hidden.into_iter().find(|number| is_hidden(*number) == Some(false)) {
            return Err(format!("video {shown} is shown after the promotion of node {node}"));
        }
        let has_hidden = |step: &Step| matches!(step, Step::Write(by, Write::Measure { action, .. }, _) if *by == node && *action > Action::Lift);
        self.first_decisive = self.steps.len();
        if self.steps.iter().any(has_hidden) {
            before.leave_out_measures();
            after.leave_out_measures();
        }
        after.equals(&before, &format!("after the promotion of node {node}"))
    }

    fn check_effects(&mut self, world: &World, admins: usize) -> Result<(), String> {
        world.node(OLD_MEMBER).catalogue.measures().refresh().unwrap();
        for number in 0..VIDEOS {
            let Some(found) = objection_to(world, number) else { continue };
            let video = world.video(number);
            if self.has_just_blocked(number) && found < Some(Objection::Unwanted) {
                return Err(format!("the objection to the blocked {video} is {found:?}"));
            }
            let Some((action, is_about_video)) = self.latest_measure(number, self.first_decisive, admins)
            else {
                continue;
            };
            let applied = match found {
                Some(Objection::TakenDown) => Action::TakeDown,
                Some(Objection::Hidden) => Action::Hide,
                _ => Action::Lift,
            };
            // A measure against the creator leaves a stronger one against the video in effect.
            if applied < action || (is_about_video && applied != action) {
                return Err(format!("the objection to {video} is {found:?} after {action:?}"));
            }
            self.confirmed += 1;
        }
        Ok(())
    }

    fn has_just_blocked(&self, video: u8) -> bool {
        match self.steps.last() {
            Some(Step::Write(_, Write::Block { videos, .. }, _)) => (videos >> video) & 1 == 1,
            _ => false,
        }
    }

    /// The latest action of the nodes below `writers` that covers a video, and whether it names that video instead of the creator.
    fn latest_measure(&self, number: u8, first_step: usize, writers: usize) -> Option<(Action, bool)> {
        self.steps[first_step..].iter().rev().find_map(|step| match step {
            Step::Write(by, Write::Measure { video, action }, _) if *by < writers => {
                video.is_none_or(|video| video == number).then_some((*action, video.is_some()))
            }
            _ => None,
        })
    }
}

/// Waits until the clock has passed all entries. A verdict follows the one that it replaces, so its time can be a few
/// milliseconds ahead.
async fn outlast_entries(world: &World) {
    let entries = world.stored(OLD_MEMBER).into_iter().flat_map(|(_, entries)| entries);
    let latest = entries.map(|blocks| decode_accepted(&blocks.entry).unwrap().at).max().unwrap();
    while clock::now() <= latest {
        tokio::task::yield_now().await;
    }
}

/// None if the video is not archived.
fn objection_to(world: &World, number: u8) -> Option<Option<Objection>> {
    let catalogue = &world.node(OLD_MEMBER).catalogue;
    let video = catalogue.video(&world.video(number)).unwrap().filter(|video| video.manifest.is_some())?;
    Some(objection(catalogue, &world.group, &video).unwrap())
}

/// The nodes below `admins` are admins. The next one to be promoted also writes measures.
fn draw(rng: &mut Rng, admins: usize) -> Step {
    let (admin, member) = (rng.usize(..admins), rng.usize(..MEMBERS));
    let (video, videos, has_tag) = (rng.u8(..VIDEOS), rng.u8(1..1 << VIDEOS), rng.u8(..4) == 0);
    let write = |node: usize, write: Write| Step::Write(node, write, Clock::Right);
    match rng.u8(..16) {
        0 => Step::Membership(admin, Membership::Govern(rng.bool())),
        1 => {
            let mut rule = || if rng.bool() { Approve::Always } else { Approve::Never };
            Step::Membership(admin, Membership::Require { approve: rule(), show: rule() })
        }
        2 | 3 => write(member, Write::Capture(video)),
        4 | 5 => {
            let reach = if rng.bool() { Reach::Group } else { Reach::Everywhere };
            write(admin, Write::Block { videos, has_tag, reach, covers_earlier: rng.bool() })
        }
        6..=10 => {
            let action = [Action::TakeDown, Action::Hide, Action::Lift, Action::Lift][rng.usize(..4)];
            write(rng.usize(..=admins), Write::Measure { video: (rng.u8(..3) > 0).then_some(video), action })
        }
        _ => {
            let ruling = [Ruling::Approved, Ruling::Refused, Ruling::Open][rng.usize(..3)];
            let step = if rng.bool() { approval::Step::Fetch } else { approval::Step::Show };
            write(member, Write::Verdict { videos, has_tag, ruling, step })
        }
    }
}
