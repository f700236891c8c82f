//! Plays months in the life of groups with default settings, in three parts that run side by side:
//!
//! - The group: sites change, members come and go, and disks fill up and fail. An outsider follows every node.
//! - The collections: users follow the manual with folders of their own files.
//! - The community: a public group has a careless member, a volunteer and a mirror.
//!
//! After each step a checker reads the disks and verifies the rules. The group has rules 1 to 4, the collections 2 and 4 to 8,
//! and the community 1 and 4 to 7.
//!
//! 1. No original is gone from all nodes, unless a user confirmed that, or its last disk failed before a copy could be made.
//! 2. The safety state that each node shows agrees with the disks, once the nodes have settled. Intact copies raise no alarm.
//! 3. The outsider gets nothing private.
//! 4. With members online and space free, every video of the group gets its copies.
//! 5. Nobody gets a video that its user did not give them, not even a member or a viewer of their own node.
//! 6. Whatever a user was told is stored can be read back, whatever other members do.
//! 7. No video is sent to a node that has it.
//! 8. A video follows its file. It keeps its ID, date and title, its newest version plays, and a deleted one stays deleted.
//!
//! The seed also makes the step limits of all nodes tiny, so that a few videos cross them.
//! The same seed causes the same steps. The videos that a step picks also depend on where the nodes have put their copies.

use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};
use fastrand::Rng;
use futures::future::join_all;
use horahora_system::clock;
use tempfile::TempDir;

pub(super) use self::collections::follow_readme;
use self::{
    checker::Checker,
    plan::{OPENING, Step},
    violations::Violations,
    world::World,
};
use super::{Figures, Options};
use crate::{cluster::binary, s3};

mod absence;
mod additions;
mod api;
mod checker;
mod collections;
mod community;
mod deletions;
mod disks;
mod membership;
mod outsider;
mod plan;
pub(super) mod reference;
mod safety;
mod site;
mod strain;
mod viewer;
mod violations;
mod world;

/// Number of random steps after the fixed ones, in each part.
const TIMES: usize = 10;

/// A part of `life`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Part {
    /// Sites change, members come and go, and disks fill up and fail
    Group,
    /// Users follow the manual with folders of their own files
    Collections,
    /// A public group has a careless member, a volunteer and a mirror
    Community,
}

pub(super) async fn run(chance: Rng, options: &Options, figures: &mut Figures) -> Result<()> {
    let times = options.times.unwrap_or(TIMES);
    let play = async |part| {
        let mut figures = Figures::new();
        let result = match part {
            _ if options.part.is_some_and(|only| only != part) => Ok(()),
            // Nodes with a bucket cannot import in place, and the checker of the community reads only disks.
            Part::Collections | Part::Community if s3::is_for_all() => Ok(()),
            Part::Group => run_group(chance.clone(), options, times, &mut figures).await,
            Part::Collections => collections::run(chance.clone(), options, times, &mut figures).await,
            Part::Community => community::run(chance.clone(), options, times, &mut figures).await,
        };
        (figures, result)
    };
    let mut problems = Vec::new();
    let parts = [Part::Group, Part::Collections, Part::Community].map(|part| Box::pin(play(part)));
    for (counted, result) in join_all(parts).await {
        counted.into_iter().for_each(|(name, number)| *figures.entry(name).or_default() += number);
        problems.extend(result.err().map(|error| format!("{error:#}")));
    }
    ensure!(problems.is_empty(), "{}", problems.join("\n     "));
    Ok(())
}

async fn run_group(chance: Rng, options: &Options, times: usize, figures: &mut Figures) -> Result<()> {
    let folder = TempDir::with_prefix("horahora-life-")?;
    let mut life = Life {
        world: World::new(folder.path(), program(options)?, options.seed).await?,
        checker: Checker::default(),
    };
    let played = life.play(chance, times).await;
    let Life { world, checker } = life;
    figures.extend([("days", u64::from(world.hour / 24)), ("videos", world.videos.len() as u64)]);
    figures.extend(checker.figures);
    drop(world);
    conclude(&checker.violations, played, folder, figures)
}

fn program(options: &Options) -> Result<PathBuf> {
    match &options.program {
        Some(program) => program.canonicalize().with_context(|| format!("find {}", program.display())),
        None => binary(),
    }
}

/// Fails with all problems of a part, and then keeps its folder.
fn conclude(
    violations: &Violations,
    played: Result<()>,
    folder: TempDir,
    figures: &mut Figures,
) -> Result<()> {
    violations.count(figures);
    let mut problems = violations.lines();
    problems.extend(played.err().map(|error| format!("the run ended early: {error:#}")));
    if problems.is_empty() {
        return Ok(());
    }
    problems.push(format!("the data folders and logs are in {}", folder.keep().display()));
    bail!("{}", problems.join("\n     "))
}

/// A run. Steps change the world, and pass the confirmations of users on to the checker.
struct Life {
    world: World,
    checker: Checker,
}

impl Life {
    async fn play(&mut self, mut chance: Rng, times: usize) -> Result<()> {
        let begun = clock::steady();
        for number in 1..=OPENING.len() + times {
            // Each step has its own random numbers, so that its choices do not change later steps.
            let mut chance = chance.fork();
            let step =
                OPENING.get(number - 1).copied().unwrap_or_else(|| Step::draw(&mut chance, &self.world));
            let title = format!("step {number} ({})", step.title());
            self.world.step = number;
            self.checker.begin(&title);
            let subject = self.act(step, &mut chance).await.with_context(|| title.clone())?;
            self.checker.check(&self.world).await.with_context(|| format!("the check after {title}"))?;
            self.world.former.clear();
            let seconds = clock::steady().ms_since(begun) / 1000;
            eprintln!("{seconds:>5} s, day {:>3}, {title}: {subject}", self.world.hour / 24);
        }
        ensure!(self.checker.outsider.has_seen_public_video, "the outsider never listed a public video");
        Ok(())
    }

    /// Plays a step. Returns the nodes and videos that it concerned, for the progress line.
    async fn act(&mut self, step: Step, chance: &mut Rng) -> Result<String> {
        match step {
            Step::Archive => self.archive(chance).await,
            Step::Upload => self.upload(self.world.actor(chance)).await,
            Step::Import => self.import(chance).await,
            Step::PaidFeed => self.archive_paid_feed(chance).await,
            Step::Follow => self.follow().await,
            Step::NewUpload => self.await_new_upload().await,
            Step::Site(change) => self.change_site(change, chance).await,
            Step::CreateGroup => self.create_group().await,
            Step::NewNode => self.world.add_node().await,
            Step::Join => self.join().await,
            Step::Bring => self.bring().await,
            Step::Depart { how, force } => self.depart(how, force, chance).await,
            Step::Vanish => self.vanish(chance).await,
            Step::Restore => self.restore().await,
            Step::RemoveVanished => self.remove_vanished().await,
            Step::CleanUp { last_copies } => self.clean_up(last_copies, chance).await,
            Step::TotalLimit => self.reach_total_limit().await,
            Step::MirrorLimit => self.toggle_mirror_limit(chance).await,
            Step::Delete(confirmation) => self.delete(confirmation, chance).await,
            Step::Burst => self.import_burst(chance).await,
            Step::SlowLink => self.toggle_slow_link(chance).await,
            Step::Revise => self.revise_during_copy(chance).await,
            Step::BadSector(finder) => self.damage_sector(finder, chance).await,
            Step::Night => self.switch_off(10, chance).await,
            Step::Weekend => self.switch_off(64, chance).await,
            Step::Holiday => self.take_holiday(chance).await,
            Step::Days => self.world.pass_days(chance.u32(1..=30)),
        }
    }
}
