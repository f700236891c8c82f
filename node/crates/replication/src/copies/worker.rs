//! The one task that acts on plans. It plans the videos that events have marked, the open ones when time, connections or space
//! change, and all videos when the standing of a member changes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use horahora_archive::safety::{Assessment, SafetyState};
use horahora_ledger::{
    changed_videos::{ChangedVideos, Scope, slow_pause_ms},
    events::Event,
    group_mirrors::has_mirrored,
};
use horahora_plan::{Action, Needs, Release, Situation, Standing};
use horahora_protocol::{NodeId, Timestamp, VideoId, group::GroupId};
use horahora_storage::{
    db::{StoreError, if_readable},
    tables::VideoRow,
};
use horahora_system::{clock, tasks::spawn_blocking};
use tokio::time::sleep;

use super::{
    Parts, Snapshot, Survey, progress, queue,
    release::{self, BATCH},
    remaining::{Counter, Sizes},
    share::{Collector, Share},
    volunteering::{self, Round},
};

/// Minimum pause between two steps, so that a burst of events takes one.
const MIN_PAUSE: Duration = Duration::from_millis(200);
/// Maximum time between two steps. Members stop counting as time passes, and the disk fills up without an event.
const MAX_PAUSE_MS: u64 = 15_000;
/// Pause after work on all open videos, as a multiple of its duration.
const PAUSE_FACTOR: u64 = 20;
/// Minimum pause between two counts of the remaining copies, two searches, or two deletions.
const SOON_MS: u64 = 3_000;
/// Pause after deletions that no node has proved.
const RETRY_MS: u64 = 15_000;
const ERROR_PAUSE: Duration = Duration::from_secs(30);

/// The part of a situation on which the plans of all videos depend.
#[derive(Debug, Default, PartialEq, Eq)]
struct Basis {
    /// Whether each member counts, and whether it keeps its place.
    standings: Vec<((GroupId, NodeId), [bool; 2])>,
    neighbours: BTreeSet<(NodeId, NodeId)>,
    has_disk: bool,
}

/// The part on which only open plans depend. Space is rough, because it keeps changing.
#[derive(Debug, Default, PartialEq, Eq)]
struct Conditions {
    connected: BTreeSet<NodeId>,
    standings: Vec<Standing>,
    spaces: Vec<Option<u32>>,
    encrypted_senders: BTreeSet<NodeId>,
    is_settled: bool,
    awaits_reports: Vec<bool>,
}

/// Times by the steady clock.
#[derive(Debug, Default)]
struct Times {
    /// The earliest look at the open videos after a change, and the one without a change.
    open: [Timestamp; 2],
    review: Timestamp,
    count: Timestamp,
    observation: Timestamp,
    search: Timestamp,
    deletion: Timestamp,
}

struct Worker {
    parts: Arc<Parts>,
    changed: ChangedVideos,
    counter: Counter,
    basis: Basis,
    conditions: Conditions,
    /// For each limit, whether it needed space at the last pass, and whether it was exceeded.
    needs: Vec<bool>,
    /// Videos to plan that no event has marked.
    further: BTreeSet<VideoId>,
    are_open_stale: bool,
    is_review_due: bool,
    is_count_due: bool,
    times: Times,
    /// Number of deletable videos to skip first, because no node proved them last time.
    passed: usize,
    counts: [u64; 4],
    /// The groups of a volunteer, as the last pass has read them.
    shares: Vec<(Round, Share)>,
}

/// Copies to delete, and the needs that they serve.
type Deletions = (Needs, Vec<(VideoId, Release)>);

pub(super) async fn run(parts: Arc<Parts>) {
    let deps = &parts.deps;
    let groups = deps.catalogue.groups();
    let copies = deps.catalogue.copies();
    // The reports of former members show which videos were lost with them.
    let is_known = |group: &GroupId, node: &NodeId| {
        groups.get(group).is_some_and(|view| view.group.counts(node) || view.group.gone.contains_key(node))
    };
    if let Err(error) = copies.forget(is_known) {
        tracing::error!("could not update the stored copies of other nodes: {error}");
    }
    let mut peers = deps.net.peers_changed();
    let mut entries = deps.feeds.moved();
    let mut reports = copies.others_changed();
    let mut budgets = deps.catalogue.budgets.changed();
    let mut volunteers = deps.catalogue.volunteers.changed();
    let mut encrypted = deps.catalogue.encrypted.changed();
    let mut worker = Box::new(Worker::new(&parts));
    loop {
        let Ok(stepped) = spawn_blocking(move || (worker.step(), worker)).await else { return };
        let deletions;
        (deletions, worker) = stepped;
        if let Err(error) = async { worker.act(deletions?).await }.await {
            tracing::error!("could not look after the copies of videos: {error}");
            worker.changed.note_activity();
            sleep(ERROR_PAUSE).await;
        }
        sleep(MIN_PAUSE).await;
        tokio::select! {
            () = sleep(Duration::from_millis(worker.pause_ms())) => continue,
            () = deps.safety.summary_wanted() => {
                if worker.changed.pass_in_ms().is_some() {
                    worker.changed.request_pass();
                }
                continue;
            }
            () = worker.changed.some() => continue,
            () = parts.volunteering.requested.notified() => continue,
            _ = peers.changed() => continue,
            _ = budgets.changed() => worker.is_review_due = true,
            _ = volunteers.changed() => worker.are_open_stale = true,
            _ = encrypted.changed() => worker.are_open_stale = true,
            _ = reports.changed() => continue,
            _ = entries.changed() => {}
        }
        worker.changed.note_activity();
    }
}

impl Worker {
    fn new(parts: &Arc<Parts>) -> Self {
        Self {
            parts: Arc::clone(parts),
            changed: ChangedVideos::follow(&parts.deps.catalogue),
            counter: Counter::open(parts),
            basis: Basis::default(),
            conditions: Conditions::default(),
            needs: Vec::new(),
            further: BTreeSet::new(),
            are_open_stale: false,
            is_review_due: false,
            is_count_due: false,
            times: Times::default(),
            passed: 0,
            counts: [0; 4],
            shares: Vec::new(),
        }
    }

    fn pause_ms(&self) -> u64 {
        let has_open = !self.parts.agenda.lock().open.is_empty();
        let due = [
            has_open.then_some(self.times.open[usize::from(!self.are_open_stale)]),
            self.is_review_due.then_some(self.times.review),
            self.is_count_due.then_some(self.times.count),
            (!self.further.is_empty()).then(Timestamp::default),
        ];
        let pauses = due.into_iter().flatten().map(|at| at.ms_since(clock::steady()));
        pauses.chain(self.changed.pass_in_ms()).fold(MAX_PAUSE_MS, u64::min)
    }

    /// Plans the videos that are due, and queues their jobs. This blocks.
    fn step(&mut self) -> Result<Deletions, StoreError> {
        let parts = Arc::clone(&self.parts);
        let budgets = &parts.deps.catalogue.budgets;
        let views = parts.deps.catalogue.groups().all();
        let ended: BTreeMap<_, _> =
            views.iter().map(|view| (view.id, budgets.reserved(&view.id).uncounted)).collect();
        if parts.volunteering.has_rounds() {
            self.changed.request_pass();
        }
        let scope = self.changed.take()?;
        let mut snapshot = Snapshot::of(&parts.deps);
        // Jobs are also queued during a pause, so that they start at its end.
        snapshot.situation.is_paused = false;
        let survey = Survey::new(&parts, &snapshot);
        self.compare(&snapshot.situation, matches!(scope, Scope::All));
        match scope {
            Scope::All => self.plan_all(&survey)?,
            Scope::Videos(videos) => self.plan_some(&survey, videos)?,
        }
        let begun = clock::steady();
        if self.is_review_due && begun < self.times.review {
            return Ok(Deletions::default());
        }
        // A shortage has to be repeated, so the review also runs without a change.
        queue::report(&parts);
        self.is_review_due = snapshot.awaits_newcomer;
        if !snapshot.awaits_newcomer {
            queue::start_copies(&parts, &survey)?;
        }
        let deletable = release::choose(&parts, &snapshot.situation.needs)?;
        self.counter.reserve(&parts, &snapshot.situation, &ended);
        if begun >= self.times.count {
            if begun >= self.times.observation {
                let observed = progress::observe(&parts, &snapshot.situation);
                self.are_open_stale |= observed.changes_plans;
                self.times.observation = begun.plus_ms(observed.pause_ms);
            }
            self.counter.count(&parts, &snapshot.situation);
            self.is_count_due = false;
            self.times.count = begun.plus_ms(SOON_MS);
        }
        self.times.review = pause_after(begun);
        Ok((snapshot.situation.needs.clone(), deletable))
    }

    /// Finds the plans that a new situation has made stale.
    fn compare(&mut self, situation: &Situation, is_pass: bool) {
        let standings =
            situation.standings.iter().map(|(key, one)| (*key, [one.counts(), one.keeps_place()]));
        let has_disk = self.parts.deps.share.space.missing().is_none();
        let basis =
            Basis { standings: standings.collect(), neighbours: situation.neighbours.clone(), has_disk };
        let needs = situation.needs.all().flat_map(|need| [need.wanted > 0, need.excess > 0]);
        let needs: Vec<_> = needs.chain([situation.needs.disk_excess > 0]).collect();
        let has_new_need =
            needs.iter().enumerate().any(|(index, now)| *now && self.needs.get(index) != Some(now));
        self.are_open_stale |= needs != self.needs;
        self.needs = needs;
        if (std::mem::replace(&mut self.basis, basis) != self.basis || has_new_need) && !is_pass {
            self.changed.request_pass();
        }
        let rosters = situation.rosters.values();
        let rooms = rosters
            .clone()
            .flat_map(|one| one.members.iter().map(|member| member.room).chain([one.mirror_room]));
        let conditions = Conditions {
            connected: situation.connected.union(&situation.outdated).copied().collect(),
            standings: situation.standings.values().copied().collect(),
            spaces: rooms
                .chain([situation.room, situation.awaited_encrypted_bytes])
                .map(u64::checked_ilog2)
                .collect(),
            encrypted_senders: situation.encrypted_senders.clone(),
            is_settled: situation.is_settled,
            awaits_reports: rosters.map(|roster| roster.awaits_report).collect(),
        };
        if !conditions.connected.is_subset(&self.conditions.connected) {
            self.parts.searches.restart();
        }
        self.are_open_stale |= std::mem::replace(&mut self.conditions, conditions) != self.conditions;
    }

    fn plan_some(&mut self, survey: &Survey<'_>, mut videos: BTreeSet<VideoId>) -> Result<(), StoreError> {
        let begun = clock::steady();
        let has_open = begun >= self.times.open[usize::from(!self.are_open_stale)];
        let mut is_chosen_again = false;
        videos.append(&mut self.further);
        if has_open {
            videos.extend(self.parts.agenda.lock().open.keys().cloned());
        }
        for id in &videos {
            let video = if_readable(self.parts.deps.catalogue.video(id))?;
            let assessment = video.as_ref().map_or(Ok(None), |video| if_readable(survey.assess(video)))?;
            let Some((video, assessment)) = video.zip(assessment) else {
                self.parts.agenda.lock().remove(id);
                continue;
            };
            self.parts.deps.safety.update_lists(&video, &assessment);
            let planned = plan_one(&self.parts, survey, &video, &assessment)?;
            is_chosen_again |= planned.is_chosen_again;
            // Notifications and pages need the new totals.
            if planned.is_newly_lost {
                self.changed.request_pass();
            }
        }
        if !videos.is_empty() {
            (self.is_review_due, self.is_count_due) = (true, true);
        }
        if has_open {
            self.note_open_planned(begun);
        }
        self.are_open_stale |= is_chosen_again;
        Ok(())
    }

    /// Also makes the summary of the archive, and measures the space that mirroring groups use for their own videos.
    fn plan_all(&mut self, survey: &Survey<'_>) -> Result<(), StoreError> {
        let begun = clock::steady();
        let parts = Arc::clone(&self.parts);
        let catalogue = &parts.deps.catalogue;
        let mut unmirrored = BTreeMap::new();
        for group in survey.snapshot.situation.rosters.keys() {
            if has_mirrored(&catalogue.store, group)? {
                unmirrored.insert(*group, catalogue.holdings.totals_in(group).bytes);
            }
        }
        let mut gone: BTreeSet<_> = parts.agenda.lock().open.keys().cloned().collect();
        let mut archive = Sizes::default();
        let mut is_chosen_again = false;
        let rounds = parts.volunteering.take_rounds();
        let mut collectors: Vec<_> = rounds.iter().map(|round| round.collector(&parts)).collect();
        let summary = parts.deps.safety.count_all(&mut |video, assessment| {
            gone.remove(&video.id);
            collectors.iter_mut().try_for_each(|collector| collector.add(video))?;
            let planned = plan_one(&parts, survey, video, assessment)?;
            archive.add(planned.sizes);
            is_chosen_again |= planned.is_chosen_again;
            for (group, bytes) in planned.mirrored {
                unmirrored.entry(group).and_modify(|left| *left = left.saturating_sub(bytes));
            }
            Ok(())
        })?;
        let shares: Vec<_> = collectors.into_iter().map(Collector::finish).collect();
        self.shares = rounds.into_iter().zip(shares).collect();
        self.further = gone;
        self.counter.archive = archive;
        catalogue.budgets.set_unmirrored(unmirrored);
        let counts = SafetyState::ALL.map(|state| summary.count(state));
        parts.lost.send_if_modified(|lost| std::mem::replace(lost, counts[0]) < counts[0]);
        if std::mem::replace(&mut self.counts, counts) != counts {
            catalogue.events.emit(Event::Copies(None));
        }
        self.changed.passed(begun, summary.rows());
        (self.is_review_due, self.is_count_due) = (true, true);
        self.note_open_planned(clock::steady());
        self.are_open_stale |= is_chosen_again;
        Ok(())
    }

    fn note_open_planned(&mut self, begun: Timestamp) {
        let open = self.parts.agenda.lock().open.len();
        self.are_open_stale = false;
        self.times.open = [pause_after(begun), clock::steady().plus_ms(slow_pause_ms(open))];
    }

    /// Takes the steps that wait for other nodes.
    async fn act(&mut self, (needs, mut copies): Deletions) -> anyhow::Result<()> {
        let parts = &*self.parts;
        for (round, share) in std::mem::take(&mut self.shares) {
            Box::pin(volunteering::carry_out(parts, round, share)).await?;
        }
        if clock::steady() >= self.times.search {
            let mut searched = parts.searches.search(&parts.deps).await;
            if !searched.is_empty() {
                self.times.search = clock::steady().plus_ms(SOON_MS);
            }
            self.further.append(&mut searched);
        }
        if copies.is_empty() || clock::steady() < self.times.deletion {
            return Ok(());
        }
        let skipped = self.passed % copies.len();
        copies.rotate_left(skipped);
        copies.truncate(BATCH.get());
        let is_proved = release::free_space(parts, needs, copies).await?;
        self.passed = if is_proved { 0 } else { skipped + BATCH.get() };
        self.times.deletion = clock::steady().plus_ms(if is_proved { SOON_MS } else { RETRY_MS });
        Ok(())
    }
}

/// The figures of a planned video.
struct Planned {
    is_newly_lost: bool,
    /// Whether a member that was passed over has copied it, which changes the plans of other videos.
    is_chosen_again: bool,
    sizes: Sizes,
    /// Its space on this node, for each group that mirrors it.
    mirrored: Vec<(GroupId, u64)>,
}

fn plan_one(
    parts: &Parts,
    survey: &Survey<'_>,
    video: &VideoRow,
    assessment: &Assessment,
) -> Result<Planned, StoreError> {
    let deps = &parts.deps;
    let look = survey.plan(video, assessment)?;
    if look.plan.action == Action::Download && deps.jobs.download_again(&video.id, false)? {
        tracing::warn!(video = %video.id, "the last copy of a video is gone; downloading it again");
    }
    let is_chosen_again = parts.progress.lock().note(deps.catalogue.me(), &look.facts, &look.plan);
    let sizes = Sizes::of(assessment, deps.catalogue.me());
    let mirrored = look.facts.groups.iter().filter(|group| group.is_mirrored);
    let mirrored = mirrored.map(|group| (group.id, look.facts.stored_bytes)).collect();
    let stored_since = |manifest| deps.catalogue.holdings.since(manifest);
    let stored_since = || video.manifest.as_ref().map_or(0, stored_since);
    let is_newly_lost =
        parts.agenda.lock().update(video, look, (sizes, stored_since), &survey.snapshot.situation);
    Ok(Planned { is_newly_lost, is_chosen_again, sizes, mirrored })
}

fn pause_after(begun: Timestamp) -> Timestamp {
    let now = clock::steady();
    now.plus_ms(now.ms_since(begun) * PAUSE_FACTOR)
}
