//! Checks that the decisions of admins take effect whatever came before, and that a promotion changes none.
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
    world::{Nodes, OLD_MEMBER, VIDEOS, World},
};
use crate::objections::{Objection, objection};

const HISTORIES: u64 = 10;
const STEPS_PER_PROMOTION: usize = 20;
/// The nodes below this number are in the group. The first two start as admins, and the others are promoted in their order.
const MEMBERS: usize = 4;

#[derive(Default)]
struct History {
    writers: Writers,
    steps: Vec<Step>,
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

impl History {
    async fn play(&mut self, world: &World, rng: &mut Rng) -> Result<(), String> {
        for video in 0..VIDEOS / 2 {
            self.take(world, Step::Write(rng.usize(..MEMBERS), Write::Capture(video), Clock::Right)).await;
        }
        for promoted in OLD_MEMBER + 1..MEMBERS {
            for _ in 0..STEPS_PER_PROMOTION {
                self.take(world, draw(rng, promoted)).await;
                self.check_effects(world)?;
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
        let before = Archive::of(world, OLD_MEMBER, &self.writers, Reader::Member).await;
        // A verdict follows the one that it replaces, so its time can be a few milliseconds ahead.
        let entries = world.stored(OLD_MEMBER).into_iter().flat_map(|(_, entries)| entries);
        let latest = entries.map(|blocks| decode_accepted(&blocks.entry).unwrap().at).max().unwrap();
        while clock::now() <= latest {
            tokio::task::yield_now().await;
        }
        let promotion = Membership::SetRole { node, role: Some(Role::Admin), keeps_verdicts: false };
        self.take(world, Step::Membership(OLD_MEMBER, promotion)).await;
        assert_eq!(world.view(OLD_MEMBER).unwrap().group.role(&world.node(node).me()), Some(Role::Admin));
        Archive::of(world, OLD_MEMBER, &self.writers, Reader::Member)
            .await
            .equals(&before, &format!("after the promotion of node {node}"))
    }

    fn check_effects(&mut self, world: &World) -> Result<(), String> {
        let catalogue = &world.node(OLD_MEMBER).catalogue;
        catalogue.measures().refresh().unwrap();
        for number in 0..VIDEOS {
            let video = catalogue.video(&world.video(number)).unwrap();
            let Some(video) = video.filter(|video| video.manifest.is_some()) else { continue };
            let found = objection(catalogue, &world.group, &video).unwrap();
            if self.has_just_blocked(number) && found < Some(Objection::Unwanted) {
                return Err(format!("the objection to the blocked {} is {found:?}", video.id));
            }
            let Some((action, is_about_video)) = self.latest_measure(number) else { continue };
            let applied = match found {
                Some(Objection::TakenDown) => Action::TakeDown,
                Some(Objection::Hidden) => Action::Hide,
                _ => Action::Lift,
            };
            // A measure against the creator leaves a stronger one against the video in effect.
            if applied < action || (is_about_video && applied != action) {
                return Err(format!("the objection to {} is {found:?} after {action:?}", video.id));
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

    /// The latest action that covers a video, and whether it names that video instead of the creator.
    fn latest_measure(&self, number: u8) -> Option<(Action, bool)> {
        self.steps.iter().rev().find_map(|step| match step {
            Step::Write(_, Write::Measure { video, action }, _) => {
                video.is_none_or(|video| video == number).then_some((*action, video.is_some()))
            }
            _ => None,
        })
    }
}

/// The nodes below `admins` are admins. Only they write measures, so that each one has an effect.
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
            write(admin, Write::Measure { video: (rng.u8(..3) > 0).then_some(video), action })
        }
        _ => {
            let ruling = [Ruling::Approved, Ruling::Refused, Ruling::Open][rng.usize(..3)];
            let step = if rng.bool() { approval::Step::Fetch } else { approval::Step::Show };
            write(member, Write::Verdict { videos, has_tag, ruling, step })
        }
    }
}
