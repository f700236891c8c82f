//! Users keep folders of their own files, and follow the manual: they import, edit, invite, share, take back and restore.
//!
//! Each step uses the real commands and the forms of the pages. `record.rs` notes what it allowed, and `checker.rs` compares that
//! with the nodes.

use std::{fs, path::PathBuf};

use anyhow::{Context, Result};
use fastrand::Rng;
use horahora_protocol::Timestamp;
use horahora_system::clock;
use tempfile::TempDir;

use self::{
    checker::Checker,
    days::Files,
    expected::Expected,
    record::Fate,
    world::{DAY_S, World},
};
use super::{conclude, program};
use crate::chaos::{Figures, Options};

mod checker;
mod days;
mod details;
mod encrypted;
mod events;
mod expected;
mod home;
mod readme;
mod record;
mod rules;
mod samples;
mod steps;
mod traffic;
mod world;

/// Number of videos in the README's steps.
const VIDEOS: usize = 300;

/// Plays the steps in a random order, with `times` further ones.
pub(super) async fn run(chance: Rng, options: &Options, times: usize, figures: &mut Figures) -> Result<()> {
    play(options, &steps::NAMES, Some(options.seed), figures, async |story| {
        steps::play(story, chance, times).await
    })
    .await
}

/// Plays the README's steps in their order.
pub(in crate::chaos) async fn follow_readme(options: &Options, figures: &mut Figures) -> Result<()> {
    let videos = options.times.unwrap_or(VIDEOS);
    play(options, &readme::NAMES, None, figures, async |story| readme::play(story, videos).await).await
}

async fn play(
    options: &Options,
    names: &[&'static str],
    seed: Option<u64>,
    figures: &mut Figures,
    steps: impl AsyncFnOnce(&mut Story) -> Result<()>,
) -> Result<()> {
    let folder = TempDir::with_prefix("horahora-collections-")?;
    let mut story = Story {
        world: World::new(folder.path(), program(options)?, names, seed).await?,
        checker: Checker::default(),
        figures: Figures::new(),
        begun: clock::steady(),
        step: String::new(),
    };
    let played = steps(&mut story).await.with_context(|| story.step.clone());
    figures.extend(story.figures);
    figures.extend([
        ("days", story.world.elapsed_s / DAY_S),
        ("videos", rules::clips(&story.world).len() as u64),
    ]);
    drop(story.world);
    conclude(&story.checker.violations, played, folder, figures)
}

/// A run.
struct Story {
    world: World,
    checker: Checker,
    figures: Figures,
    begun: Timestamp,
    /// Title of the current step.
    step: String,
}

impl Story {
    fn begin(&mut self, title: &str) {
        let number = self.figures.entry("steps").or_default();
        *number += 1;
        self.step = format!("step {number} of the collections ({title})");
        self.checker.begin(&self.step);
    }

    /// Checks the result of a step, and prints its progress line.
    async fn end(&mut self, subject: Result<String>) -> Result<()> {
        let subject = subject?;
        self.check().await.with_context(|| format!("the check after {subject}"))?;
        let seconds = clock::steady().ms_since(self.begun) / 1000;
        eprintln!("{seconds:>5} s, day {:>3}, {} {subject}", self.world.elapsed_s / DAY_S, self.step);
        Ok(())
    }

    async fn check(&mut self) -> Result<()> {
        self.checker.check(&mut self.world).await
    }

    async fn pass_days(&mut self, days: u64, files: Files) -> Result<()> {
        days::pass(&mut self.world, &mut self.checker, &mut self.figures, days, files).await
    }

    /// `files` are files of the user that are lost together with the data folder. Videos with encrypted copies must come back.
    async fn lose_and_restore(&mut self, home: usize, files: &[PathBuf]) -> Result<()> {
        let friend = self.world.members().find(|friend| *friend != home).context("the user has no friend")?;
        let entries = &self.world.homes[home].record.entries;
        for (clip, entry) in entries.iter().filter(|(clip, _)| self.checker.encrypted.has(home, clip)) {
            let is_wanted = entry.is_stored && entry.fate == Fate::Current;
            self.checker.expected.extend(is_wanted.then_some(Expected::Kept { home, clip: *clip }));
        }
        let overhead = self.checker.encrypted.overhead_of(home);
        self.checker.traffic.entry(home).or_default().allow(overhead);
        self.world.homes[home].lose_data_folder().await?;
        for file in files {
            fs::remove_file(file)?;
            self.world.homes[home].record.set_file(file, None);
        }
        self.checker.read_disks(&self.world);
        self.checker.must_replay = true;
        self.world.restore(home, friend).await
    }
}
