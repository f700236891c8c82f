//! Regularly compares the videos that this node must store with those that it stores, and queues the difference. These are
//! its own videos, those that a user keeps, and those for which the placement of a group chooses this node.
//!
//! Every node decides for itself, based on the copies that all nodes report (`copies`). No coordination is needed, and
//! no node moves the copies of another. An offline node still counts for three days by default, so that a weekend moves nothing.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, atomic::AtomicUsize},
    time::Duration,
};

use horahora_archive::{
    deletion::Gate,
    jobs::Jobs,
    safety::{Safety, failure_grace_ms},
};
use horahora_ledger::{
    budgets::{GroupSpace, admits_revision},
    catalogue::{Catalogue, MAX_DECLINED},
    feeds::Feeds,
    group_mirrors,
    groups::{Groups, View},
    handovers::{
        Leaving, {self},
    },
};
use horahora_net::{Net, Peers, bandwidth::QuietHours, fetch::Fetch};
use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    group::GroupId,
    limits,
    placement::{Member, Placing, takers},
    rank::Subject,
};
use horahora_storage::{
    db::{Store, StoreError, if_readable},
    tables::{DROPPED, JobKey, JobRow, OPEN_JOBS, State, VIDEOS, VideoRow},
};
use horahora_system::{
    clock,
    disk::StorageQuota,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use tokio::{sync::broadcast::error::RecvError, time::sleep};

mod backlog;
mod gap;
mod make_way;
mod outlook;
mod pace;
mod remaining;
mod rooms;
mod rules;
mod scarce;
mod snapshot;
mod stored;
mod turns;
mod watchdog;

use backlog::{Candidate, Load, Rarest};
use gap::Gap;
pub use make_way::make_way;
pub use outlook::{Outlook, Part, outlook};
pub use pace::TimeLeft;
pub use remaining::Remaining;
use rooms::{Coming, Room, Rooms};
use rules::{Grace, GroupFacts, MemberFacts, Removal, TransferFacts, VideoFacts};
pub use rules::{Transfer, Why};
pub use scarce::LastCopies;
use scarce::Search;
use snapshot::{Lacking, Refusals, Snapshot};
use turns::{Turns, Waiting};
pub use watchdog::Stalled;

/// Interval between full checks, in addition to those triggered by changes.
const ROUND_MS: u64 = 60_000;
/// Interval while more copies are waiting than can be fetched at once.
const SOON_MS: u64 = 3_000;
/// Interval while disk space is low and other nodes have not confirmed their copies.
const RETRY_INTERVAL_MS: u64 = 15_000;
/// Minimum pause between two checks, as a multiple of the duration of the last one.
const PAUSE_FACTOR: u64 = 20;
/// The same between two searches for missing copies, while the last list is not done.
const SEARCH_PAUSE_FACTOR: u64 = 60;
/// Maximum space that is freed at once for copies without a place. Other members free space for them too.
const MAX_SHORTAGE_BYTES: u64 = 1 << 30;
/// Number of videos read from the database at once.
const PAGE: usize = 500;

/// The state of this node's copy of a video.
#[derive(Debug, Clone)]
pub struct CopyStatus {
    pub why: Why,
    /// State of the transfer, if this node must store data that it lacks.
    pub transfer: Option<Transfer>,
    /// The latest job for that transfer.
    pub job: Option<JobRow>,
    /// The part of the space for copies that the transfer needs.
    bytes: u64,
    /// The space that the transfer may use.
    room: Room,
    /// The groups in which a copy has no place for lack of space, each with the size of that copy.
    unplaced: Vec<(GroupId, u64)>,
    /// The connected members that have the missing data.
    sources: Vec<NodeId>,
    /// The member that is to copy the video first, even if this node no longer waits for it.
    predecessor: Option<NodeId>,
}

/// Handle to the mirror. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Mirror {
    deps: Arc<Deps>,
    /// The time since which this node has had connections.
    online_since: Arc<Mutex<Option<Timestamp>>>,
    /// Videos to fetch next. The one with the fewest copies is last.
    next: Arc<Mutex<Vec<Candidate>>>,
    /// The start and the duration in milliseconds of the search that made this list.
    searched: Arc<Mutex<(Timestamp, u64)>>,
    turns: Arc<Mutex<Turns>>,
    remaining: Arc<Mutex<Vec<Remaining>>>,
    /// Number of deletable videos to skip first, because no node confirmed copies of them last time.
    passed: Arc<AtomicUsize>,
    stalled: Arc<Mutex<Stalled>>,
    last_copies: Arc<Mutex<Option<LastCopies>>>,
}

#[derive(Debug)]
pub struct Deps {
    pub store: Store,
    pub catalogue: Catalogue,
    pub groups: Groups,
    pub feeds: Feeds,
    pub jobs: Jobs,
    pub gate: Gate,
    pub quiet_hours: QuietHours,
    pub net: Net,
    pub fetch: Fetch,
    pub safety: Safety,
    /// Disk space that this node provides for copies.
    pub share: StorageQuota,
    pub me: NodeId,
}

/// Time in which a newly connected node reports its copies. Until then no decision is made without it.
const INTRODUCED_MS: u64 = 10_000;

/// Placement of a video's copies.
struct Places {
    /// Number of existing copies.
    there: usize,
    wanted: usize,
    /// Size of one copy in bytes.
    size: u64,
    /// Nodes chosen for the missing copies.
    chosen: Vec<NodeId>,
}

/// The decision of one group, or of all groups together, about this node's copy of a video.
struct Decision {
    why: Why,
    /// The first of the chosen members that is online.
    first_taker: Option<NodeId>,
    unplaced: Vec<(GroupId, u64)>,
}

impl Decision {
    const NO_POLICY: Self = Self { why: Why::NoPolicy, first_taker: None, unplaced: Vec::new() };
}

impl Mirror {
    #[must_use]
    pub fn new(deps: Deps) -> Self {
        Self {
            deps: Arc::new(deps),
            online_since: Arc::default(),
            next: Arc::default(),
            searched: Arc::default(),
            turns: Arc::default(),
            remaining: Arc::default(),
            passed: Arc::default(),
            stalled: Arc::default(),
            last_copies: Arc::default(),
        }
    }

    pub fn start(&self, tasks: &Tasks) {
        let mirror = self.clone();
        tasks.keep("mirror", async move { mirror.run().await });
        tasks.keep("watchdog", watchdog::run(self.clone()));
        tasks.spawn(
            "member-feeds",
            crate::member_feeds::keep_current(
                self.deps.catalogue.clone(),
                self.deps.feeds.clone(),
                self.deps.jobs.recalls_collected(),
            ),
        );
        tasks.spawn("remaining-copies", remaining::run(self.clone()));
    }

    /// The members that still have copies to make. In a large archive, the figures may be some minutes old.
    #[must_use]
    pub fn remaining(&self) -> Vec<Remaining> {
        self.remaining.lock().clone()
    }

    /// Work that could proceed and did not at the last inspection.
    #[must_use]
    pub fn stalled(&self) -> Stalled {
        *self.stalled.lock()
    }

    /// The mirrored and volunteered copies that keep the node's own videos or groups waiting, because no other copy is known.
    #[must_use]
    pub fn last_copies(&self) -> Option<LastCopies> {
        self.last_copies.lock().clone()
    }

    /// Checks for missing copies after each change, but limits the share of time spent on it.
    async fn run(&self) {
        let deps = &self.deps;
        // The reports of former members show which videos were lost with them.
        let is_known = |group: &GroupId, node: &NodeId| {
            deps.groups
                .get(group)
                .is_some_and(|view| view.group.counts(node) || view.group.gone.contains_key(node))
        };
        if let Err(error) = deps.catalogue.copies().forget(is_known) {
            tracing::error!("could not update the stored copies of other nodes: {error}");
        }
        let (mut learned, mut moved) = (deps.catalogue.new_manifests(), deps.net.peers_changed());
        let (mut changes, mut fed) = (deps.catalogue.copies().others_changed(), deps.feeds.moved());
        let (mut rules, mut soonest) = (Default::default(), clock::steady());
        let mut stored = deps.catalogue.copies().own_changed();
        let mut budgets = deps.catalogue.budgets.changed();
        let mut due = soonest.plus_ms(SOON_MS);
        loop {
            let pause = Duration::from_millis(due.ms_since(clock::steady()));
            let is_copying = |view: &Arc<View>| deps.catalogue.budgets.reserved(&view.id).copying > 0;
            let has_backlog = !self.next.lock().is_empty() || deps.groups.all().iter().any(is_copying);
            tokio::select! {
                () = sleep(pause) => {
                    let search = scarce::free_disk_space(self).await.unwrap_or_else(|error| {
                        tracing::error!("could not free disk space: {error}");
                        Search::default()
                    });
                    let begun = clock::steady();
                    let pause = match self.check().await {
                        Ok(true) => SOON_MS,
                        Ok(false) if search.has_deleted => SOON_MS,
                        Ok(false) if search.unproven => RETRY_INTERVAL_MS,
                        Ok(false) => ROUND_MS,
                        Err(error) => {
                            tracing::error!("could not check for missing copies: {error}");
                            ROUND_MS
                        }
                    };
                    let now = clock::steady();
                    soonest = self.earliest_check(begun, now, search.took);
                    due = soonest.max(now.plus_ms(pause));
                    continue;
                }
                _ = moved.changed() => { self.online_ms(); }
                _ = changes.changed() => {}
                _ = budgets.changed() => {}
                _ = stored.changed(), if has_backlog => {}
                received = learned.recv() => if matches!(received, Err(RecvError::Closed)) { return },
                _ = fed.changed() => {
                    // Feed entries matter here only if they change the rules or the members.
                    let members: Vec<_> = deps.groups.all().iter().map(|view| view.group.members.len()).collect();
                    let now = (deps.catalogue.approvals().revision(), members, self.leaving());
                    if now == rules {
                        continue;
                    }
                    rules = now;
                }
            }
            due = due.min(soonest);
        }
    }

    /// The end of the pause after a check. The queue holds only a few copies and would run empty, so the pause for a search is
    /// postponed until its list is done.
    fn earliest_check(&self, begun: Timestamp, now: Timestamp, other_ms: u64) -> Timestamp {
        let (searched_at, search_ms) = *self.searched.lock();
        let check_ms = now.ms_since(begun).saturating_sub(if searched_at >= begun { search_ms } else { 0 });
        let earliest = now.plus_ms((other_ms + check_ms) * PAUSE_FACTOR);
        let next_search = searched_at.plus_ms(search_ms * (PAUSE_FACTOR + 1));
        if self.next.lock().is_empty() { earliest.max(next_search) } else { earliest }
    }

    /// Queues the fetches of missing copies. Returns whether there is more to do soon.
    async fn check(&self) -> Result<bool, StoreError> {
        let mirror = self.clone();
        let Ok(found) = spawn_blocking(move || mirror.find()).await else { return Ok(false) };
        let (videos, more) = found?;
        for (video, why) in &videos {
            tracing::info!(video = %video.id, "queued a copy of a video for this node");
            match why {
                Why::Placed => self.deps.jobs.pins().mirror(video)?,
                _ => self.deps.jobs.pins().restore(video, true).await?,
            }
        }
        Ok(more)
    }

    /// The next videos that this node should store and can fetch now, and whether there are more.
    fn find(&self) -> Result<(Vec<(VideoRow, Why)>, bool), StoreError> {
        let mut found = Vec::new();
        if self.deps.net.peers().is_empty() && !self.deps.groups.all().iter().any(|view| self.keeps(view)) {
            return Ok((found, false));
        }
        // Wait until a writer has stored the changes that triggered this check.
        drop(self.deps.store.changing());
        // Jobs are also queued during a pause, so that they start at its end.
        let snapshot = Snapshot { is_paused: false, ..self.snapshot() };
        if snapshot.awaited {
            return Ok((found, true));
        }
        let (mut load, mut coming) = self.under_way(&snapshot)?;
        let mut next = self.next.lock();
        let begun = clock::steady();
        // The list of a slow source lasts for weeks, while other members get new videos.
        let (searched_at, search_ms) = *self.searched.lock();
        let searches = next.is_empty() || searched_at.plus_ms(search_ms * SEARCH_PAUSE_FACTOR) <= begun;
        if searches {
            *next = self.rarest(&snapshot)?;
            *self.searched.lock() = (begun, clock::steady().ms_since(begun));
        }
        while let Some(id) = load.take_next(&mut next) {
            let Some(video) = self.deps.catalogue.video(&id)? else { continue };
            let status = self.status_at(&video, &snapshot)?;
            if status.transfer == Some(Transfer::Due) && coming.fits(status.bytes, status.room) {
                coming.add(status.bytes, status.room.group.as_slice());
                load.add(&status.sources);
                found.push((video, status.why));
            }
        }
        coming.reserve(&self.deps.groups.all());
        Ok((found, !searches || !next.is_empty()))
    }

    /// Videos that this node should store and can fetch now, those with the fewest copies last.
    fn rarest(&self, snapshot: &Snapshot) -> Result<Vec<Candidate>, StoreError> {
        let (catalogue, mut rarest, mut waiting) = (&self.deps.catalogue, Rarest::default(), Waiting::new());
        let (mut taken_down, census) = (Vec::new(), self.deps.safety.census());
        let (mut without_space, mut shortages) = (Vec::new(), BTreeMap::<GroupId, u64>::new());
        for page in self.deps.store.pages(&VIDEOS, b"", PAGE) {
            for (_, video) in page? {
                if taken_down.len() < limits::NEVER
                    && self.deps.catalogue.measures().is_taken_down(&video.id)?
                {
                    taken_down.extend(video.all_captures());
                }
                let status = self.status_at(&video, snapshot)?;
                for (group, bytes) in &status.unplaced {
                    let wanted = shortages.entry(*group).or_default();
                    *wanted = wanted.saturating_add(*bytes).min(MAX_SHORTAGE_BYTES).max(*bytes);
                }
                // The report of this node shows more space than this copy may use, so the others would wait for it.
                if status.room.is_reduced
                    && status.transfer == Some(Transfer::NoSpace)
                    && status.why == Why::Placed
                    && without_space.len() < MAX_DECLINED
                {
                    without_space.extend(video.all_captures());
                }
                if let Some(member) = status.predecessor {
                    status.sources.iter().for_each(|source| self.deps.fetch.spare(*source));
                    waiting.entry(member).or_default().insert(video.id.clone(), status.bytes);
                }
                if status.transfer == Some(Transfer::Due) && !status.sources.is_empty() {
                    let state = census.assess(&video)?.map(|found| found.state());
                    let copies = backlog::copies(catalogue.holders(&video)?.len(), state);
                    rarest.add((video.id, status.sources), copies);
                }
            }
        }
        catalogue.holdings.set_taken_down(taken_down);
        catalogue.holdings.set_without_space(without_space);
        for (group, bytes) in shortages {
            // Placement wants more than the size of a copy.
            catalogue.budgets.report_shortage(Some(group), bytes.saturating_add(1));
        }
        let has_copy = |member: &NodeId, id: &VideoId| {
            let video = catalogue.video(id).ok().flatten();
            video.is_some_and(|video| catalogue.holders(&video).is_ok_and(|all| all.contains(member)))
        };
        self.turns.lock().update(waiting, has_copy, clock::now());
        Ok(rarest.into_list())
    }

    /// The copies that are being fetched, and their missing bytes. Jobs that wait for an offline node do not count.
    fn under_way(&self, snapshot: &Snapshot) -> Result<(Load, Coming<'_>), StoreError> {
        let (mut jobs, mut coming) = (
            Vec::new(),
            Coming::new(&self.deps.catalogue.budgets, self.deps.safety.space(), snapshot.rooms.node),
        );
        for (_, key) in self.deps.store.scan(&OPEN_JOBS, &[JobKey::KEEP_LANE], None, usize::MAX)? {
            let Some(job) = self
                .deps
                .jobs
                .queue()
                .get(&key)?
                .filter(|job| matches!(job.state, State::Queued | State::Running))
            else {
                continue;
            };
            if let Some(video) = job.video.map(|id| self.deps.catalogue.video(&id)).transpose()?.flatten() {
                let gap = Gap::of(&self.deps.catalogue, &video, &snapshot.connected)?;
                coming.add(gap.bytes, &gap.groups());
                jobs.push(self.sources(&gap, snapshot));
            }
        }
        Ok((Load::of(jobs), coming))
    }

    fn sources(&self, gap: &Gap, snapshot: &Snapshot) -> Vec<NodeId> {
        gap.sources(&self.deps.catalogue)
            .into_iter()
            .filter(|node| snapshot.connected.contains(node))
            .collect()
    }

    /// Free disk space for copies on all members of this node's groups, in bytes. `None` if there are no other members.
    #[must_use]
    pub fn free(&self) -> Option<u64> {
        let snapshot = self.snapshot();
        let deps: BTreeMap<_, _> =
            snapshot.members.values().flatten().map(|member| (member.node, member.room)).collect();
        (deps.len() > 1).then(|| deps.values().fold(0_u64, |sum, free_bytes| sum.saturating_add(*free_bytes)))
    }

    /// Whether a video lacks a copy in a group, and every member that could store it has reported too little space.
    pub fn lacks_space(&self, view: &View, video: &VideoRow) -> Result<bool, StoreError> {
        let (snapshot, copies) = (self.snapshot(), self.deps.catalogue.copies_of(&view.group.rules, video)?);
        let (mut members, mut is_short) = (snapshot.members(&view.id).to_vec(), false);
        let reports = self.deps.catalogue.copies().nodes(&view.id);
        let is_unknown =
            |member: &&mut Member| member.node != self.deps.me && !reports.contains_key(&member.node);
        members.iter_mut().filter(is_unknown).for_each(|member| member.room = u64::MAX);
        self.places(view, video, copies, &snapshot, |placing| {
            let chosen = takers(&members, placing);
            members.iter_mut().for_each(|member| member.room = u64::MAX);
            is_short = chosen.is_empty() && !takers(&members, placing).is_empty();
            chosen
        })?;
        Ok(is_short)
    }

    /// The state of this node's copy of a video.
    pub fn status(&self, video: &VideoRow) -> Result<CopyStatus, StoreError> {
        self.status_at(video, &self.snapshot())
    }

    fn status_at(&self, video: &VideoRow, snapshot: &Snapshot) -> Result<CopyStatus, StoreError> {
        let catalogue = &self.deps.catalogue;
        let gap = Gap::of(catalogue, video, &snapshot.connected)?;
        let Decision { why, first_taker, unplaced } = self.why(video, &gap, snapshot)?;
        if !matches!(why, Why::Placed | Why::Incomplete) {
            return Ok(CopyStatus {
                why,
                transfer: None,
                job: None,
                bytes: 0,
                room: Room::default(),
                unplaced,
                sources: Vec::new(),
                predecessor: None,
            });
        }
        let key = JobKey::Keep { video: video.id.clone() };
        // The ended job of a copy that was given up does not delay a new one.
        let mut job = if_readable(self.deps.jobs.queue().get(&key))?
            .filter(|job| why == Why::Incomplete || !job.state.ended());
        // After a new revision the row is the next job, while a worker still runs the last one.
        let progress = catalogue.events.of(&key.text());
        if let Some(job) = job.as_mut().filter(|job| job.state == State::Queued && progress.is_some()) {
            job.state = State::Running;
        }
        // A node outside the group reports no copies, but can send a video that a user keeps.
        let is_arriving = progress.is_some_and(|progress| progress.fraction > 0.0);
        let bytes = if gap.is_own { 0 } else { gap.bytes };
        let (sources, now) = (self.sources(&gap, snapshot), clock::now());
        // Encrypted copies are for videos that cannot be replaced, so they come first.
        let gives_way = why == Why::Placed && video.gone.is_none() && video.url.starts_with("http");
        let room = snapshot.rooms.for_copy(catalogue, video, &gap.groups())?;
        let room = if gives_way { snapshot.rooms.after_encrypted_copies(room) } else { room };
        let facts = TransferFacts {
            job: job.as_ref(),
            is_paused: snapshot.is_paused,
            has_source: is_arriving || !sources.is_empty(),
            is_source_busy: gives_way
                && sources.iter().all(|source| snapshot.rooms.is_sending_encrypted(source)),
            fits: bytes <= room.bytes && (!gap.lacks_only_revisions() || admits_revision(catalogue, video)?),
        };
        let mut transfer = facts.decide(now);
        let predecessor = first_taker.filter(|node| {
            *node != self.deps.me && why == Why::Placed && transfer == Transfer::Due && sources.len() == 1
        });
        if predecessor.is_some_and(|node| !self.turns.lock().is_overdue(&node, &video.id, now)) {
            transfer = Transfer::Deferred;
        }
        Ok(CopyStatus { why, transfer: Some(transfer), job, bytes, room, unplaced, sources, predecessor })
    }

    /// The member that copies first is that of the first group that chose this node.
    fn why(&self, video: &VideoRow, gap: &Gap, snapshot: &Snapshot) -> Result<Decision, StoreError> {
        let (mut groups, mut all) = (Vec::new(), Decision::NO_POLICY);
        if video.manifest.is_none() {
            return Ok(all);
        }
        for group in &gap.groups() {
            if let Some(view) = self.deps.groups.get(group).filter(|view| self.keeps(view)) {
                let Decision { why, first_taker, unplaced } = self.placed_in(&view, video, snapshot)?;
                all.first_taker = all.first_taker.or(first_taker.filter(|_| why == Why::Placed));
                all.unplaced.extend(unplaced);
                groups.push(why);
            }
        }
        let removal = if gap.is_empty() { None } else { self.removal(video, gap, snapshot)? };
        let facts = VideoFacts { is_stored: gap.missing.is_empty(), lacks_kept_data: gap.is_kept(), removal };
        all.why = facts.decide(&groups);
        all.unplaced.retain(|_| all.why == Why::NoRoom);
        Ok(all)
    }

    fn removal(
        &self,
        video: &VideoRow,
        gap: &Gap,
        snapshot: &Snapshot,
    ) -> Result<Option<Removal>, StoreError> {
        if self.deps.catalogue.measures().is_taken_down(&video.id)? {
            return Ok(Some(Removal::TakenDown));
        }
        Ok(self.deps.store.get(&DROPPED, video.id.as_str().as_bytes())?.map(|_| {
            let is_needed = gap.missing.iter().any(|version| {
                let holders = self.deps.catalogue.reported_holders(version);
                snapshot.has_no_taker(video, version, &holders, self.deps.me)
            });
            Removal::Deleted { is_needed }
        }))
    }

    fn placed_in(&self, view: &View, video: &VideoRow, snapshot: &Snapshot) -> Result<Decision, StoreError> {
        let copies = self.deps.catalogue.copies_of(&view.group.rules, video)?;
        if copies == 0 && !snapshot.leaving.iter().any(|one| one.group == view.id) {
            return Ok(Decision::NO_POLICY);
        }
        let members = snapshot.members(&view.id);
        let places = self.places(view, video, copies, snapshot, |placing| {
            takers(members, &Placing { refused: &[placing.refused, &snapshot.away].concat(), ..*placing })
        })?;
        let space = snapshot.rooms.of(&view.id);
        let facts = GroupFacts {
            copies: places.there,
            wanted: places.wanted,
            bytes: places.size,
            free_bytes: space.room,
            chosen: places.chosen.len(),
            is_chosen: places.chosen.contains(&self.deps.me),
        };
        let is_online = |node: &NodeId| *node == self.deps.me || snapshot.connected.contains(node);
        let why = facts.decide();
        let is_unplaced = why == Why::NoRoom
            && places.there + places.chosen.len() < places.wanted
            && places.size < space.capacity
            && !group_mirrors::is_mirrored(&self.deps.catalogue, &view.id, video)?;
        let unplaced = Vec::from_iter(is_unplaced.then_some((view.id, places.size)));
        Ok(Decision { why, first_taker: places.chosen.into_iter().find(is_online), unplaced })
    }

    /// Chooses nodes for the missing copies of a video, if the group wants `copies` in addition to the first one.
    fn places(
        &self,
        view: &View,
        video: &VideoRow,
        copies: u32,
        snapshot: &Snapshot,
        choose: impl FnOnce(&Placing<'_>) -> Vec<NodeId>,
    ) -> Result<Places, StoreError> {
        let wanted = usize::try_from(copies).unwrap_or(usize::MAX).saturating_add(1);
        let Lacking { mut there, size } =
            Lacking::of(&self.deps.catalogue, video, &view.id, wanted, snapshot)?;
        if size == 0 {
            return Ok(Places { there: there.len(), wanted, size, chosen: Vec::new() });
        }
        let mut refused = Vec::new();
        if there.len() < wanted {
            refused = snapshot.refused(&view.id, video);
            // A missing disk gets as much time as an offline member. Its node fetches nothing meanwhile.
            let captures: Vec<_> = video.all_captures().collect();
            for (node, since) in self.deps.catalogue.copies().caveats.unmounted(&view.id, &captures) {
                let is_awaited = clock::now().ms_since(since) < self.deps.share.repair_after_ms
                    && snapshot.member(&view.id, &node).is_some();
                if is_awaited && !there.contains(&node) { there.push(node) } else { refused.push(node) }
            }
            // A member on the storage of a holder would add no copy.
            refused.extend(
                there.iter().flat_map(|node| self.deps.catalogue.copies().stores.neighbours_of(node)),
            );
        }
        let subject = Subject::named(video.id.as_str());
        let chosen = choose(&Placing { subject, bytes: size, wanted, there: &there, refused: &refused });
        Ok(Places { there: there.len(), wanted, size, chosen })
    }

    /// Whether this node stores copies for a group.
    fn keeps(&self, view: &View) -> bool {
        let is_needed =
            view.group.rules.wants_copies() || self.leaving().iter().any(|one| one.group == view.id);
        is_needed && self.deps.groups.takes_part(view)
    }

    fn leaving(&self) -> Vec<Leaving> {
        handovers::leaving(&self.deps.store, &self.deps.groups).unwrap_or_default()
    }

    /// Time for which this node has had connections. Before that, other nodes may only have seemed to be offline.
    fn online_ms(&self) -> u64 {
        let (mut since, now) = (self.online_since.lock(), clock::now());
        *since = (!self.deps.net.peers().is_empty()).then(|| since.unwrap_or(now).min(now));
        since.map_or(0, |since| now.ms_since(since))
    }

    /// Collects the state of all groups. Nodes count if they are or recently were connected and have not failed their
    /// storage checks for too long.
    fn snapshot(&self) -> Snapshot {
        let (now, peers): (_, Peers) = (clock::now(), self.deps.net.peers());
        let book = self.deps.net.book();
        let (online_ms, leaving) = (self.online_ms(), self.leaving());
        let (catalogue, share) = (&self.deps.catalogue, &self.deps.share);
        let grace = Grace { offline_ms: share.repair_after_ms, failure_ms: failure_grace_ms(share) };
        let facts = |node: &NodeId| MemberFacts {
            is_connected: peers.contains_key(node),
            offline_ms: book.get(node).map(|row| catalogue.absences.offline_ms(node, row.seen)),
            failing_ms: catalogue.reputation(node).failing.map(|since| now.ms_since(since)),
        };
        let there = |node: &NodeId| facts(node).is_available(online_ms, grace);
        let (mut members, mut refusals, mut awaited) = (BTreeMap::new(), BTreeMap::new(), false);
        let mut alive = BTreeSet::from([self.deps.me]);
        let mut rooms = Rooms::new(catalogue, share, self.deps.quiet_hours.is_spent());
        let (me, domain) = (self.deps.me, self.deps.share.domain.clone());
        let member = |view: &&Arc<View>| self.deps.groups.takes_part(view);
        for view in self.deps.groups.all().iter().filter(member) {
            let known = self.deps.catalogue.copies().nodes(&view.id);
            let GroupSpace { capacity, room, .. } = rooms.add(self.deps.safety.space(), view.id);
            awaited |= self.keeps(view)
                && peers.iter().any(|(node, peer)| {
                    view.group.counts(node)
                        && !known.contains_key(node)
                        && now.ms_since(peer.since) < INTRODUCED_MS
                });
            let here: Vec<_> = view.group.members.keys().filter(|node| **node == me || there(node)).collect();
            alive.extend(here.iter().copied());
            let of = |node: &NodeId| match known.get(node) {
                _ if *node == me => Member { node: me, domain: domain.clone(), capacity, room },
                Some(row) => {
                    Member { node: *node, domain: row.domain.clone(), capacity: row.capacity, room: row.room }
                }
                None => Member { node: *node, domain: String::new(), capacity: 0, room: 0 },
            };
            let stays = |node: &NodeId| !leaving.iter().any(|one| one.group == view.id && one.node == *node);
            let counted = here.into_iter().filter(|node| view.group.counts(node) && stays(node));
            members.insert(view.id, counted.map(of).collect::<Vec<_>>());
            refusals.insert(view.id, Refusals::of(&known));
        }
        let is_paused = self.deps.quiet_hours.now().is_some();
        Snapshot {
            is_paused,
            rooms,
            awaited,
            away: alive.iter().copied().filter(|node| *node != me && facts(node).is_away()).collect(),
            connected: peers.into_keys().collect(),
            alive,
            leaving,
            members,
            refusals,
        }
    }
}
