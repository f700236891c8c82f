//! Waits until the nodes have settled after a step, verifies the four rules, and collects the violations. Two rules are here: an
//! original may only disappear from all disks in a step that allowed it, and every possible copy is made.

use std::{collections::BTreeSet, time::Duration};

use anyhow::Result;
use horahora_system::clock;
use serde_json::Value;

use super::{
    api,
    disks::{Disks, Original},
    outsider::{self, Outsider},
    safety::{self, Comparison, WANTED_COPIES},
    violations::Violations,
    world::{Source, World},
};
use crate::chaos::Figures;

/// Time between two checks of the nodes. Each check takes processor time from them.
const POLL: Duration = Duration::from_millis(300);
/// Maximum time to wait for jobs and feeds. No rule says that they end, so the run then continues without them.
const WORK_MS: u64 = 25_000;
/// Time without a new copy after which the missing ones are a violation. It covers two of the mirror's full checks.
const COPY_MS: u64 = 150_000;
/// Time after which a wrong safety state is a violation.
const AGREEMENT_MS: u64 = 120_000;
/// Lengths of the videos on the site.
const FULL_MS: u64 = 40_000;
const CUT_MS: u64 = 37_000;

#[derive(Debug, Default)]
pub(super) struct Checker {
    pub(super) disks: Disks,
    pub(super) outsider: Outsider,
    /// The originals that were part of a complete copy, and were still on a disk at the last reading.
    existing: BTreeSet<Original>,
    /// The originals that may disappear in the current step.
    allowed: BTreeSet<Original>,
    /// Each node with each video that it ever stored.
    ever_stored: BTreeSet<(usize, String)>,
    /// Work that did not end in time. Later steps do not wait for it again.
    overdue: BTreeSet<String>,
    /// The originals whose missing copies were reported.
    never_copied: BTreeSet<Original>,
    pub(super) violations: Violations,
    pub(super) figures: Figures,
}

impl Checker {
    pub(super) fn begin(&mut self, step: &str) {
        self.violations.begin(step);
        self.allowed.clear();
        *self.figures.entry("steps").or_default() += 1;
    }

    /// Records that a node lost its copy by damage. Unlike a deleted copy, it has to return.
    pub(super) fn expect_repair(&mut self, number: usize, video: &str) {
        self.ever_stored.remove(&(number, video.to_owned()));
    }

    /// Allows the loss of the version that a user confirmed.
    pub(super) fn allow_loss_of_capture(&mut self, capture: &str) {
        let Ok(capture) = capture.parse() else { return };
        let named = self.disks.versions.iter().filter(|(_, version)| version.captures.contains(&capture));
        self.allowed.extend(named.map(|(original, _)| original.clone()));
    }

    /// Allows the loss of the versions that their site offers now in the same length.
    pub(super) fn allow_loss_of_offered(&mut self, world: &World) {
        for (original, version) in &self.disks.versions {
            let is_offered = match world.videos.get(&version.video).map(|video| video.source) {
                Some(Source::Site | Source::PaidFeed) => version.has_length(FULL_MS),
                Some(Source::CutOnSite) => version.has_length(CUT_MS),
                Some(Source::Home | Source::HiddenOnSite | Source::DeletedOnSite) | None => false,
            };
            if is_offered {
                self.allowed.insert(original.clone());
            }
        }
    }

    /// Allows losses with a node that goes: its videos outside the group, and those of its originals that `is_allowed` picks.
    pub(super) fn allow_loss_with(
        &mut self,
        world: &World,
        number: usize,
        is_allowed: impl Fn(&Original) -> bool,
    ) {
        for (original, version) in &self.disks.versions {
            let is_own = world.videos.get(&version.video).is_some_and(|video| video.owner == Some(number));
            if self.disks.has_original(number, original) && (is_own || is_allowed(original)) {
                self.allowed.insert(original.clone());
            }
        }
    }

    /// The originals of the group with too few copies, although a member could take one.
    pub(super) fn missing_copies(&self, world: &World) -> BTreeSet<Original> {
        let mut missing = BTreeSet::new();
        for (original, version) in &self.disks.versions {
            let (copies, holders) = (self.disks.copies(version), self.disks.holders(&version.video));
            let can_copy = |number: usize| {
                // A node does not copy a video again that was deleted there.
                let has_deleted =
                    !holders.contains(&number) && self.ever_stored.contains(&(number, version.video.clone()));
                !copies.contains(&number) && !world.nodes[&number].refuses_copies && !has_deleted
            };
            let is_in_group = world.videos.get(&version.video).is_some_and(|video| video.owner.is_none());
            if is_in_group && (1..WANTED_COPIES).contains(&copies.len()) && world.members().any(can_copy) {
                missing.insert(original.clone());
            }
        }
        missing
    }

    /// Reads the disks and verifies the first rule.
    pub(super) fn read_disks(&mut self, world: &World) {
        let folders = || world.nodes.iter().map(|(number, peer)| (*number, peer.node.data()));
        self.disks.read(folders());
        // A copy that moves between two nodes can escape one reading.
        if !self.existing.iter().all(|original| self.disks.exists(original)) {
            self.disks.read(folders());
        }
        // Unfinished copies of a version whose loss was allowed need no protection.
        let is_protected = |original: &Original| {
            self.existing.contains(original)
                && !self.allowed.contains(original)
                && self.disks.exists(original)
        };
        let versions = self.disks.versions.iter();
        let existing = versions
            .filter(|(original, version)| is_protected(original) || !self.disks.copies(version).is_empty())
            .map(|(original, _)| original.clone())
            .collect();
        let before = std::mem::replace(&mut self.existing, existing);
        for original in &before - &self.existing {
            if self.allowed.contains(&original) {
                *self.figures.entry("allowed losses").or_default() += 1;
                continue;
            }
            let version = &self.disks.versions[&original];
            let (seconds, video) = (version.duration_ms / 1000, world.describe(&version.video));
            self.violations.report(1, format!("the {seconds} s original of {video} is gone from all nodes"));
        }
        for number in world.nodes.keys() {
            self.ever_stored.extend(self.disks.videos_on(*number).into_iter().map(|video| (*number, video)));
        }
    }

    /// Verifies all rules after a step.
    pub(super) async fn check(&mut self, world: &World) -> Result<()> {
        self.await_copies(world).await;
        let comparison = self.settle(world).await?;
        if comparison.lacks_field {
            self.violations.report(2, "the videos in the API have no field `safety`".to_owned());
        }
        for difference in comparison.differences {
            self.violations.report(2, difference);
        }
        for state in comparison.expected {
            *self.figures.entry(state).or_default() += 1;
        }
        for leak in self.outsider.find_leaks(world, &self.disks).await? {
            self.violations.report(3, leak);
        }
        Ok(())
    }

    /// Verifies the fourth rule. The second one then requires that the nodes show these videos as safe.
    async fn await_copies(&mut self, world: &World) {
        let (mut fewest, mut since) = (usize::MAX, clock::steady());
        let mut polls = tokio::time::interval(POLL);
        loop {
            polls.tick().await;
            self.read_disks(world);
            let missing = &self.missing_copies(world) - &self.never_copied;
            let Some(first) = missing.first() else { return };
            if missing.len() < fewest {
                (fewest, since) = (missing.len(), clock::steady());
            } else if clock::steady().ms_since(since) >= COPY_MS {
                let id = &self.disks.versions[first].video;
                let video = world.describe(id);
                let reasons = placement_reasons(world, id).await;
                let count = missing.len();
                self.violations.report(
                    4,
                    format!("{video} gets no second copy; versions without one: {count}; {reasons}"),
                );
                self.never_copied.extend(missing);
                return;
            }
        }
    }

    /// Waits until no work is left and the states agree with the disks. Returns the last comparison.
    async fn settle(&mut self, world: &World) -> Result<Comparison> {
        let (begun, mut was_quiet) = (clock::steady(), false);
        let mut polls = tokio::time::interval(POLL);
        polls.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            polls.tick().await;
            let waited_ms = clock::steady().ms_since(begun);
            self.read_disks(world);
            let work = self.open_work(world).await?;
            let is_quiet = work.is_subset(&self.overdue);
            // One job ends a moment before the next one appears, so a single quiet poll proves nothing.
            let has_settled = std::mem::replace(&mut was_quiet, is_quiet) && is_quiet;
            if !has_settled && waited_ms < WORK_MS {
                continue;
            }
            work.difference(&self.overdue)
                .for_each(|work| eprintln!("         not waiting any longer: {work}"));
            self.overdue = work;
            let comparison = safety::compare(world, &self.disks).await?;
            if waited_ms >= AGREEMENT_MS
                || comparison.differences.iter().all(|problem| self.violations.is_reported(problem))
            {
                return Ok(comparison);
            }
        }
    }

    /// One sentence for each active job, missing copy and unread feed.
    async fn open_work(&self, world: &World) -> Result<BTreeSet<String>> {
        let mut work = outsider::unread_feeds(world).await;
        for (number, peer) in &world.nodes {
            let jobs = peer.node.get_as_admin("/api/v1/jobs").await?;
            // A new member has queued jobs for the lists that others read before it joined. Steps wait for their own lists.
            let is_active = |job: &&Value| {
                job["state"] == "running" || (job["state"] == "queued" && job["kind"] != "list")
            };
            let active = api::array(&jobs["items"]).filter(is_active);
            work.extend(active.map(|job| format!("node {number} has the job {}", api::text(&job["id"]))));
        }
        for original in &self.missing_copies(world) - &self.never_copied {
            let version = &self.disks.versions[&original];
            work.insert(format!(
                "the {} s version of {:.20} has one copy",
                version.duration_ms / 1000,
                version.video
            ));
        }
        Ok(work)
    }
}

/// The reason that each member shows for storing a video or not. Later steps change it, so a violation has to record it.
async fn placement_reasons(world: &World, id: &str) -> String {
    let mut reasons = Vec::new();
    for number in world.members() {
        let video = world.node(number).get_as_admin(&api::video_path(id)).await;
        let reason = video.map_or_else(|error| error.to_string(), |video| video["why"].to_string());
        reasons.push(format!("node {number}: {reason}"));
    }
    reasons.join(", ")
}
