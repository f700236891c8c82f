//! Mirrors videos of other members according to the groups' rules, where the placement chooses this node for a copy.
//!
//! Every node decides for itself, based on the copies that all nodes report (`copies`). No coordination is needed, and
//! no node moves the copies of another. A node that is offline or fails storage checks still counts for another hour by
//! default, so that a restart moves nothing.

use std::{
    collections::{BTreeMap, BTreeSet, BinaryHeap},
    sync::{Arc, atomic::AtomicUsize},
    time::Duration,
};

use horahora_archive::jobs::Jobs;
use horahora_ledger::{
    catalogue::{Catalogue, Version},
    feeds::Feeds,
    groups::{Groups, View},
    handovers::{self, Leaving},
};
use horahora_net::{Net, Peers};
use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    group::GroupId,
    limits,
    placement::{Member, Placing, takers},
    rank::Subject,
};
use horahora_storage::{
    db::{Store, StoreError},
    tables::{DROPPED, JobKey, OPEN_JOBS, State, VIDEOS, VideoRow},
};
use horahora_system::{clock, disk::StorageQuota, tasks::Tasks};
use parking_lot::Mutex;
use tokio::{sync::broadcast::error::RecvError, time::sleep};

mod make_way;
mod outlook;
mod scarce;
mod snapshot;

pub use make_way::make_way;
pub use outlook::{Outlook, Part, outlook};
use scarce::Search;
use snapshot::{Lacking, Snapshot};

/// Interval between full checks, in addition to those triggered by changes.
const ROUND_MS: u64 = 60_000;
/// Interval while more copies are waiting than can be fetched at once.
const SOON_MS: u64 = 3_000;
/// Interval while disk space is low and other nodes have not confirmed their copies.
const RETRY_INTERVAL_MS: u64 = 15_000;
/// Minimum pause between two checks, as a multiple of the duration of the last one.
const PAUSE_FACTOR: u64 = 20;
/// Delay before a failed fetch is retried.
const RETRY_MS: u64 = 3_600_000;
/// Maximum number of queued and running fetches. Further ones are added when these are done.
const WAITING: usize = 16;
/// Number of videos read from the database at once.
const PAGE: usize = 500;
/// Maximum number of videos in one list of missing copies. Another search follows when the list is done.
const MAX_LISTED: usize = 5_000;

/// Reason why a video is stored on this node or not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Why {
    /// No group of this node requires copies of the video.
    NoPolicy,
    /// The video was deleted or taken down on this node.
    Deleted,
    /// This node has a complete copy.
    Here,
    /// Enough other nodes have a copy: their number, and the number wanted.
    Enough(usize, usize),
    /// Other nodes were chosen for the missing copies.
    Others,
    /// This node was chosen for a copy.
    Placed,
    /// This node has too little disk space for a copy.
    NoRoom,
    /// No available member has a copy to fetch.
    NoHolder,
}

/// Handle to the mirror. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Mirror {
    deps: Arc<Deps>,
    /// Last time at which this node had no connections.
    alone: Arc<Mutex<Timestamp>>,
    /// Videos to fetch next. The one with the fewest copies is last.
    next: Arc<Mutex<Vec<VideoId>>>,
    /// Number of deletable videos to skip first, because no node confirmed copies of them last time.
    passed: Arc<AtomicUsize>,
}

#[derive(Debug)]
pub struct Deps {
    pub store: Store,
    pub catalogue: Catalogue,
    pub groups: Groups,
    pub feeds: Feeds,
    pub jobs: Jobs,
    pub net: Net,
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

impl Mirror {
    #[must_use]
    pub fn new(deps: Deps) -> Self {
        Self {
            deps: Arc::new(deps),
            alone: Arc::new(Mutex::new(clock::now())),
            next: Arc::default(),
            passed: Arc::default(),
        }
    }

    pub fn start(&self, tasks: &Tasks) {
        let mirror = self.clone();
        tasks.keep("mirror", async move { mirror.run().await });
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
        let mut due = soonest.plus_ms(SOON_MS);
        loop {
            let pause = Duration::from_millis(due.ms_since(clock::steady()));
            tokio::select! {
                () = sleep(pause) => {
                    let search = scarce::free_disk_space(self, ).await.unwrap_or_else(|error| {
                        tracing::error!("could not free disk space: {error}");
                        Search::default()
                    });
                    let begun = clock::steady();
                    let pause = match self.check().await {
                        Ok(true) => SOON_MS,
                        Ok(false) if search.unproven => RETRY_INTERVAL_MS,
                        Ok(false) => ROUND_MS,
                        Err(error) => {
                            tracing::error!("could not check for missing copies: {error}");
                            ROUND_MS
                        }
                    };
                    let now = clock::steady();
                    soonest = now.plus_ms((search.took + now.ms_since(begun)) * PAUSE_FACTOR);
                    due = soonest.max(now.plus_ms(pause));
                    continue;
                }
                _ = moved.changed() => { self.last_alone(); }
                _ = changes.changed() => {}
                received = learned.recv() => if matches!(received, Err(RecvError::Closed)) { return },
                _ = fed.changed() => {
                    // Feed entries matter here only if they change the rules or the members.
                    let members: Vec<_> = deps.groups.all().iter().map(|view| view.group.members.len()).collect();
                    let now = (deps.catalogue.approvals().numbers(), members, self.leaving());
                    if now == rules {
                        continue;
                    }
                    rules = now;
                }
            }
            due = due.min(soonest);
        }
    }

    /// Queues the fetches of missing copies. Returns whether there is more to do soon.
    async fn check(&self) -> Result<bool, StoreError> {
        let mirror = self.clone();
        let Ok(found) = tokio::task::spawn_blocking(move || mirror.find()).await else { return Ok(false) };
        let (videos, more) = found?;
        for video in &videos {
            tracing::info!(video = %video.id, "queued a copy of a video for this node");
            self.deps.jobs.mirror(video).await?;
        }
        Ok(more)
    }

    /// The next videos that this node should store and can fetch now, and whether there are more.
    fn find(&self) -> Result<(Vec<VideoRow>, bool), StoreError> {
        let mut found = Vec::new();
        if !self.deps.groups.all().iter().any(|view| self.keeps(view)) {
            return Ok((found, false));
        }
        // Wait until a writer has stored the changes that triggered this check.
        drop(self.deps.store.changing());
        let snapshot = self.snapshot();
        if snapshot.awaited {
            return Ok((found, true));
        }
        let (waiting, coming) = self.under_way()?;
        let mut free_bytes =
            self.deps.share.room(self.deps.catalogue.holdings.totals().bytes).saturating_sub(coming);
        let mut next = self.next.lock();
        let all = next.is_empty();
        if all && waiting < WAITING {
            *next = self.rarest(&snapshot)?;
        }
        while waiting + found.len() < WAITING {
            let Some(id) = next.pop() else { return Ok((found, !all)) };
            let Some(video) = self.deps.catalogue.video(&id)? else { continue };
            let size = self.missing_bytes(&video)?;
            // Skip videos of unknown size, because nobody can tell whether they fit.
            if size > 0 && size <= free_bytes && self.is_next(&video, &snapshot)? {
                free_bytes -= size;
                found.push(video);
            }
        }
        Ok((found, true))
    }

    /// Videos that this node should store and can fetch now, those with the fewest copies last.
    fn rarest(&self, snapshot: &Snapshot) -> Result<Vec<VideoId>, StoreError> {
        let mut rare = BinaryHeap::new();
        let mut taken_down = Vec::new();
        for page in self.deps.store.pages(&VIDEOS, b"", PAGE) {
            for (_, video) in page? {
                if taken_down.len() < limits::NEVER
                    && self.deps.catalogue.measures().is_taken_down(&video.id)?
                {
                    taken_down.extend(video.all_captures());
                }
                if self.is_next(&video, snapshot)? {
                    rare.push((self.deps.catalogue.holders(&video)?.len(), video.id));
                    if rare.len() > MAX_LISTED {
                        rare.pop();
                    }
                }
            }
        }
        self.deps.catalogue.holdings.set_taken_down(taken_down);
        Ok(rare.into_sorted_vec().into_iter().rev().map(|(_, id)| id).collect())
    }

    fn is_next(&self, video: &VideoRow, snapshot: &Snapshot) -> Result<bool, StoreError> {
        Ok(self.why_at(video, snapshot)? == Why::Placed && self.can_come(video, snapshot)?)
    }

    /// Whether a video can be fetched now: a node with a copy is connected, and the video is neither being fetched nor
    /// failed recently.
    fn can_come(&self, video: &VideoRow, snapshot: &Snapshot) -> Result<bool, StoreError> {
        let versions = self.missing_versions(video)?;
        let mut holders = versions.iter().flat_map(|version| self.deps.catalogue.reported_holders(version));
        if !holders.any(|node| snapshot.connected.contains(&node)) {
            return Ok(false);
        }
        let tried = self.deps.jobs.kept(&video.id)?;
        Ok(tried.is_none_or(|job| job.state.ended() && clock::now().ms_since(job.updated) > RETRY_MS))
    }

    /// The versions of a video that this node has no complete copy of.
    fn missing_versions(&self, video: &VideoRow) -> Result<Vec<Version>, StoreError> {
        let mut missing = Vec::new();
        for version in self.deps.catalogue.captures.versions(video)? {
            if !self.deps.catalogue.holdings.is_stored(&version)? {
                missing.push(version);
            }
        }
        Ok(missing)
    }

    fn missing_bytes(&self, video: &VideoRow) -> Result<u64, StoreError> {
        Ok(self.missing_versions(video)?.iter().map(|version| version.bytes).fold(0, u64::saturating_add))
    }

    /// Number of copies that are being fetched, and their missing bytes. Jobs that wait for an offline node do not
    /// count.
    fn under_way(&self) -> Result<(usize, u64), StoreError> {
        let (mut jobs, mut bytes) = (0, 0);
        for (_, key) in self.deps.store.scan(&OPEN_JOBS, &[JobKey::KEEP_LANE], None, usize::MAX)? {
            let Some(job) = self.deps.jobs.get(&key)?.filter(|job| job.state != State::Waiting) else {
                continue;
            };
            jobs += 1;
            if let Some(video) = job.video.map(|id| self.deps.catalogue.video(&id)).transpose()?.flatten() {
                let stored = video.manifest.map(|cid| self.deps.catalogue.holdings.get(&cid)).transpose()?;
                let partial = stored.filter(|stored| !stored.is_whole()).map_or(0, |stored| stored.bytes);
                bytes += self.missing_bytes(&video)?.saturating_sub(partial);
            }
        }
        Ok((jobs, bytes))
    }

    /// Free disk space for copies on all members of this node's groups, in bytes. `None` if there are no other members.
    #[must_use]
    pub fn free(&self) -> Option<u64> {
        let snapshot = self.snapshot();
        let deps: BTreeMap<_, _> =
            snapshot.members.values().flatten().map(|member| (member.node, member.room)).collect();
        (deps.len() > 1).then(|| deps.values().fold(0_u64, |sum, free_bytes| sum.saturating_add(*free_bytes)))
    }

    /// Reason why a video is stored on this node or not.
    pub fn why(&self, video: &VideoRow) -> Result<Why, StoreError> {
        self.why_at(video, &self.snapshot())
    }

    fn why_at(&self, video: &VideoRow, snapshot: &Snapshot) -> Result<Why, StoreError> {
        if video.manifest.is_none() {
            return Ok(Why::NoPolicy);
        }
        let missing = self.missing_versions(video)?;
        if missing.is_empty() {
            return Ok(Why::Here);
        }
        if self.deps.catalogue.measures().is_taken_down(&video.id)? {
            return Ok(Why::Deleted);
        }
        if self.deps.store.get(&DROPPED, video.id.as_str().as_bytes())?.is_some() {
            // The deletion relied on another copy. This node takes the video back if that copy would otherwise go.
            let is_needed = missing.iter().any(|version| {
                let holders = self.deps.catalogue.reported_holders(version);
                snapshot.has_no_taker(video, version, &holders, self.deps.me)
            });
            return Ok(if is_needed { Why::Placed } else { Why::Deleted });
        }
        let mut why = Why::NoPolicy;
        for group in missing.iter().flat_map(|version| &version.groups).collect::<BTreeSet<_>>() {
            let Some(view) = self.deps.groups.get(group).filter(|view| self.keeps(view)) else { continue };
            match self.placed_in(&view, video, snapshot)? {
                Why::NoPolicy => {}
                Why::Placed => return Ok(Why::Placed),
                other => why = other,
            }
        }
        Ok(why)
    }

    fn placed_in(&self, view: &View, video: &VideoRow, snapshot: &Snapshot) -> Result<Why, StoreError> {
        let copies = self.deps.catalogue.copies_of(&view.group.rules, video)?;
        if copies == 0 && !snapshot.leaving.iter().any(|one| one.group == view.id) {
            return Ok(Why::NoPolicy);
        }
        let members = snapshot.members(&view.id);
        let places = self.places(view, video, copies, snapshot, |placing| takers(members, placing))?;
        Ok(match places.chosen.contains(&self.deps.me) {
            _ if copies == 0 && places.chosen.is_empty() => Why::NoPolicy,
            _ if places.there >= places.wanted => Why::Enough(places.there, places.wanted),
            _ if places.size == 0 => Why::NoHolder,
            true => Why::Placed,
            false if snapshot.room <= places.size => Why::NoRoom,
            false => Why::Others,
        })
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
        let Lacking { there, size } = Lacking::of(&self.deps.catalogue, video, &view.id, wanted, snapshot)?;
        if size == 0 {
            return Ok(Places { there: there.len(), wanted, size, chosen: Vec::new() });
        }
        let refused = if there.len() < wanted { snapshot.refused(&view.id, video) } else { Vec::new() };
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

    /// Last time at which this node had no connections. Until then, other nodes only seemed to be offline, which must not cause
    /// new copies.
    fn last_alone(&self) -> Timestamp {
        let mut last = self.alone.lock();
        if self.deps.net.peers().is_empty() {
            *last = clock::now();
        }
        *last
    }

    /// Collects the state of all groups. Nodes count if they are or recently were connected and have not failed their
    /// storage checks for too long.
    fn snapshot(&self) -> Snapshot {
        let (now, peers): (_, Peers) = (clock::now(), self.deps.net.peers());
        let book = self.deps.net.book();
        let excused = |since: Timestamp| now.ms_since(since) < self.deps.share.repair_after_ms;
        let (alone, leaving) = (self.last_alone(), self.leaving());
        let there = |node: &NodeId| {
            let met =
                peers.contains_key(node) || book.get(node).is_some_and(|row| excused(row.seen.max(alone)));
            met && self.deps.catalogue.reputation(node).failing.is_none_or(excused)
        };
        let (mut members, mut said, mut awaited) = (BTreeMap::new(), BTreeMap::new(), false);
        let mut alive = BTreeSet::from([self.deps.me]);
        let stored_bytes = self.deps.catalogue.holdings.totals().bytes;
        let capacity = self.deps.share.capacity(stored_bytes);
        let room =
            if self.deps.jobs.quiet_hours().is_spent() { 0 } else { self.deps.share.room(stored_bytes) };
        let (me, domain) = (self.deps.me, self.deps.share.domain.clone());
        let member = |view: &&Arc<View>| self.deps.groups.takes_part(view);
        for view in self.deps.groups.all().iter().filter(member) {
            let known = self.deps.catalogue.copies().nodes(&view.id);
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
            said.insert(view.id, known);
        }
        Snapshot { room, awaited, connected: peers.into_keys().collect(), alive, leaving, members, said }
    }
}
