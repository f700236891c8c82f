//! Lets days pass, and verifies that the nodes run their periodic work without being asked: storage checks, backups and the scrub.

use anyhow::Result;
use horahora_protocol::Timestamp;
use horahora_system::{clock::DAY_MS, disk::entries};

use super::{
    checker::Checker,
    rules,
    world::{DAY_S, World},
};
use crate::chaos::{Figures, life::api};

/// A node checks one member, and its own backup, every 10 to 15 minutes.
const ROUND_MINUTES: u64 = 16;
/// A member gets an hour after it connects, and after it fails a check.
const GRACE_S: u64 = 61 * 60;
/// Number of rounds in which every member must have had its turn.
const MAX_ROUNDS: u64 = 6;
/// Seconds that the nodes skip at once. A request that starts during a skip has ten seconds to open its stream.
const SKIP_S: u64 = 8;
const SCRUB_INTERVAL_MS: u64 = 30 * DAY_MS;
const FAILED_CHECK: &str = "storage check failed";

/// The state of the users' files while days pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Files {
    Intact,
    /// A disk with files in place is missing, so a storage check may fail.
    Missing,
}

/// The computers are suspended for some days, and then run until the work of that day is done.
pub(super) async fn pass(
    world: &mut World,
    checker: &mut Checker,
    figures: &mut Figures,
    days: u64,
    files: Files,
) -> Result<()> {
    let failures = |world: &World| -> Vec<_> {
        world.homes.iter().map(|home| home.node.log().matches(FAILED_CHECK).count()).collect()
    };
    let failures_before = failures(world);
    world.suspend(days * DAY_S)?;
    let morning = world.now();
    let scrubbing = restart_for_scrub(world).await?;
    if !scrubbing.is_empty() {
        checker.check(world).await?;
    }
    let mut missing = Vec::new();
    for minute in 0..ROUND_MINUTES * if files == Files::Intact { MAX_ROUNDS } else { 1 } {
        if minute % ROUND_MINUTES == 0 {
            world.suspend(GRACE_S)?;
        }
        for _ in 0..60_u64.div_ceil(SKIP_S) {
            world.skip(SKIP_S).await?;
        }
        missing = missing_work(world, checker, &scrubbing, morning).await?;
        if missing.is_empty() || failures(world) != failures_before {
            break;
        }
    }
    if failures(world) != failures_before {
        // The next check of the rules then sees the effect of the failure.
        world.suspend(GRACE_S)?;
        missing.clear();
    }
    if files == Files::Missing {
        return Ok(());
    }
    for ((home, now), before) in world.homes.iter().zip(failures(world)).zip(failures_before) {
        missing
            .extend((now > before).then(|| format!("intact copies failed a storage check by {}", home.name)));
    }
    if missing.is_empty() {
        *figures.entry("storage checks").or_default() += checkable(world, checker).len() as u64;
        *figures.entry("scrubs").or_default() += scrubbing.len() as u64;
    }
    missing.into_iter().for_each(|problem| checker.violations.report(2, problem));
    Ok(())
}

/// The scrub sleeps for up to a day, which would take minutes to skip. A restart wakes it instead.
/// Returns the nodes whose scrub is due.
async fn restart_for_scrub(world: &mut World) -> Result<Vec<usize>> {
    let now = world.now();
    let mut due = Vec::new();
    for (number, home) in world.homes.iter_mut().enumerate() {
        let begun = home.node.get_as_admin("/api/v1/scrub").await?["begun"].as_u64().unwrap_or_default();
        if now.ms_since(Timestamp(begun)) > SCRUB_INTERVAL_MS {
            home.node.stop().await?;
            home.node.restart().await?;
            due.push(number);
        }
    }
    Ok(due)
}

/// One sentence for each piece of periodic work that has not succeeded since the morning.
async fn missing_work(
    world: &World,
    checker: &Checker,
    scrubbing: &[usize],
    morning: Timestamp,
) -> Result<Vec<String>> {
    let mut missing = Vec::new();
    for (member, video) in checkable(world, checker) {
        let home = &world.homes[member];
        let holders = home.node.get_as_admin(&format!("{}/holders", api::video_path(video))).await?;
        let has_passed = api::array(&holders).any(|holder| {
            holder["node"] == home.id
                && holder["audited_at"].as_u64() >= Some(morning.0)
                && holder["failing_since"].is_null()
        });
        missing
            .extend((!has_passed).then(|| format!("{} passes no daily storage check: {holders}", home.name)));
    }
    for home in world.members().map(|member| &world.homes[member]).filter(|_| world.members().count() > 1) {
        let folders: Vec<_> =
            world.homes.iter().map(|friend| friend.node.data().join("deposits").join(&home.id)).collect();
        let mut backups = folders.iter().flat_map(|folder| entries(folder));
        let is_renewed = backups
            .any(|path| path.file_name().and_then(|name| name.to_str()?.parse().ok()) >= Some(morning.0));
        missing.extend((!is_renewed).then(|| format!("no friend gets a daily backup of {}", home.name)));
    }
    for home in scrubbing.iter().map(|number| &world.homes[*number]) {
        let scrub = home.node.get_as_admin("/api/v1/scrub").await?;
        if scrub["begun"].as_u64() < Some(morning.0) || scrub["ended"].is_null() {
            missing.push(format!("{} completes no monthly scrub", home.name));
        } else if !home.has_damaged_files
            && (scrub["healed"] != 0 || api::array(&scrub["lost"]).next().is_some())
        {
            missing.push(format!(
                "the scrub of {} reports damage in intact copies: {}",
                home.name, scrub["lost"]
            ));
        }
    }
    Ok(missing)
}

/// Each member that stores a shared video together with a friend, with that video.
fn checkable<'a>(world: &World, checker: &'a Checker) -> Vec<(usize, &'a str)> {
    let shared = rules::clips(world).into_iter().filter(|clip| world.must_share(clip));
    let versions: Vec<_> = shared.filter_map(|clip| rules::version(&checker.disks, &clip)).collect();
    let with_video = |member| {
        versions.iter().find_map(|version| {
            let copies = checker.disks.copies(version);
            let has_friend = world.members().any(|friend| friend != member && copies.contains(&friend));
            (has_friend && copies.contains(&member)).then_some((member, version.video.as_str()))
        })
    };
    world.members().filter_map(with_video).collect()
}
