//! A public group with a careless member, a volunteer and a mirror. Whatever that member tries, the group keeps its videos.

use anyhow::{Context, Result};
use fastrand::Rng;
use horahora_system::clock;
use tempfile::TempDir;

use self::{steps::Step, world::World};
use super::{conclude, disks::Disks, program, violations::Violations};
use crate::chaos::{Figures, Options};

mod rules;
mod steps;
mod world;

pub(super) async fn run(chance: Rng, options: &Options, times: usize, figures: &mut Figures) -> Result<()> {
    let folder = TempDir::with_prefix("horahora-community-")?;
    let mut world = World::new(folder.path(), &program(options)?, options.seed).await?;
    let mut violations = Violations::default();
    let played = play(&mut world, &mut violations, chance, times).await;
    figures.insert("videos", world.videos.len() as u64);
    drop(world);
    conclude(&violations, played, folder, figures)
}

async fn play(world: &mut World, violations: &mut Violations, mut chance: Rng, times: usize) -> Result<()> {
    let begun = clock::steady();
    let mut disks = Disks::default();
    for (number, step) in Step::plan(&mut chance, times).into_iter().enumerate() {
        let title = format!("step {} of the community ({step:?})", number + 1);
        violations.begin(&title);
        let subject = step.act(world, &mut chance.fork()).await.with_context(|| title.clone())?;
        rules::check(world, &mut disks, violations).await;
        eprintln!("{:>5} s, {title}: {subject}", clock::steady().ms_since(begun) / 1000);
    }
    Ok(())
}
