//! Takes a member out of a group, after the other members have copied what only that member has.
//!
//! An entry announces the handover. The mirror of each member then places copies as if the member were gone. This module waits
//! for their reports, and gives up when nothing moves. The member then stays, until a user decides to skip the handover.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_archive::safety::Safety;
use horahora_ledger::{
    catalogue::Catalogue,
    events::Event,
    feeds::{Feeds, FeedsError, MembershipError, membership},
    handovers::{self, MAX_HANDOVER_MS},
};
use horahora_net::{FeedSync, Net};
use horahora_protocol::{NodeId, VideoId, entry::Body, group::GroupId, handover::Handover};
use horahora_storage::{
    db::StoreError,
    tables::{VIDEOS, VideoRow},
};
use horahora_system::{clock, tasks::Tasks};
use parking_lot::Mutex;
use tokio::{sync::watch, task::spawn_blocking, time::timeout};
use tokio_util::sync::CancellationToken;

/// Interval between two checks, unless a report arrives sooner.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Time to wait for a connection between the member and the others.
const CONNECT_LIMIT_MS: u64 = 20_000;
/// Time without any progress after which the handover fails.
const STALL_LIMIT_MS: u64 = 120_000;
/// Number of videos read from the database at once.
const PAGE: usize = 500;

/// A member of a group.
pub type Membership = (GroupId, NodeId);

/// The state of a handover.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The other members are copying.
    Copying,
    /// The member is no longer in the group.
    Done,
    /// No other member is connected, or the member itself is offline.
    Offline,
    /// The other members copy nothing.
    Stalled,
    /// A user ended the handover, or the group refused the change.
    Cancelled,
}

/// The progress of a handover.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    pub stage: Stage,
    /// Number of videos that only the member had at the start.
    pub videos: usize,
    /// Their size in bytes.
    pub bytes: u64,
    /// The videos that still exist only on the member, with their sizes.
    pub remaining: Arc<Vec<(VideoId, u64)>>,
}

impl Progress {
    /// Size of the remaining videos in bytes.
    #[must_use]
    pub fn remaining_bytes(&self) -> u64 {
        bytes_of(&self.remaining)
    }
}

#[derive(Debug)]
pub struct Deps {
    pub catalogue: Catalogue,
    /// Entries of this node.
    pub feeds: Feeds,
    /// Counts copies.
    pub safety: Safety,
    pub net: Net,
    /// Reports of other members.
    pub sync: FeedSync,
    pub tasks: Tasks,
}

type Known = BTreeMap<Membership, (watch::Receiver<Progress>, CancellationToken)>;

/// Handle to the handovers that this node started. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Handovers {
    deps: Arc<Deps>,
    known: Arc<Mutex<Known>>,
}

impl Handovers {
    /// Creates the handle, and continues the handovers that a restart interrupted.
    pub fn start(deps: Deps) -> Result<Self, StoreError> {
        let all = Self { deps: Arc::new(deps), known: Arc::default() };
        let leaving = handovers::leaving(&all.deps.catalogue.store, all.deps.catalogue.groups())?;
        for one in leaving.into_iter().filter(|one| one.by == all.deps.feeds.me()) {
            let member = (one.group, one.node);
            all.spawn(member, all.deps.sole_copies(member)?);
        }
        Ok(all)
    }

    /// Starts to take a member out of its group, or returns the handover that is under way. Without `hand_over`, or if every
    /// video has another copy, the member is out when this returns.
    ///
    /// # Errors
    /// When this node may not do that, or the disk fails.
    pub async fn begin(
        &self,
        member: Membership,
        hand_over: bool,
    ) -> Result<watch::Receiver<Progress>, MembershipError> {
        let (group, node) = member;
        let view = self.deps.catalogue.groups().get(&group).ok_or(MembershipError::UnknownGroup)?;
        let me = self.deps.feeds.me();
        if node == me {
            membership::check_may_leave(&self.deps.feeds, &group).await?;
        }
        let has_others = view.group.members.keys().any(|other| *other != node && view.group.counts(other));
        let applies = hand_over && has_others && (node == me || view.group.may_rule(&me, &node));
        let remaining = if applies { self.sole_copies(member).await? } else { Vec::new() };
        if remaining.is_empty() {
            self.cancel(member).await?;
            self.deps.finish(member).await?;
            let done = Progress { stage: Stage::Done, videos: 0, bytes: 0, remaining: Arc::default() };
            return Ok(watch::channel(done).1);
        }
        if let Some((progress, _)) =
            self.known.lock().get(&member).filter(|(known, _)| known.borrow().stage == Stage::Copying)
        {
            return Ok(progress.clone());
        }
        self.deps.announce(member, true).await?;
        Ok(self.spawn(member, remaining))
    }

    /// Ends a handover. The member stays in the group.
    pub async fn cancel(&self, member: Membership) -> Result<(), FeedsError> {
        let Some((progress, stop)) = self.known.lock().remove(&member) else { return Ok(()) };
        stop.cancel();
        let is_running = progress.borrow().stage == Stage::Copying;
        if is_running { self.deps.announce(member, false).await } else { Ok(()) }
    }

    /// The handovers of a group that are under way or have failed.
    #[must_use]
    pub fn of(&self, group: &GroupId) -> Vec<(NodeId, Progress)> {
        let known = self.known.lock();
        let of_group = known
            .iter()
            .filter(|((of, node), _)| of == group && self.deps.catalogue.groups().counts(of, node));
        let all = of_group.map(|((_, node), (progress, _))| (*node, progress.borrow().clone()));
        all.filter(|(_, progress)| !matches!(progress.stage, Stage::Done | Stage::Cancelled)).collect()
    }

    /// The videos of a group with a version that only this member has, and the sizes of these versions.
    pub async fn sole_copies(&self, member: Membership) -> Result<Vec<(VideoId, u64)>, StoreError> {
        let deps = Arc::clone(&self.deps);
        spawn_blocking(move || deps.sole_copies(member))
            .await
            .unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
    }

    fn spawn(&self, member: Membership, remaining: Vec<(VideoId, u64)>) -> watch::Receiver<Progress> {
        let (videos, bytes) = (remaining.len(), bytes_of(&remaining));
        let (sender, progress) =
            watch::channel(Progress { stage: Stage::Copying, videos, bytes, remaining: Arc::new(remaining) });
        let (all, stop) = (self.clone(), CancellationToken::new());
        if let Some((_, earlier)) = self.known.lock().insert(member, (progress.clone(), stop.clone())) {
            earlier.cancel();
        }
        self.deps.tasks.spawn("handover", async move {
            let ended = match stop.run_until_cancelled(all.wait(member, &sender)).await {
                Some(waited) => all.deps.end(member, waited).await,
                None => Ok(Stage::Cancelled),
            };
            let stage = ended.unwrap_or_else(|error| {
                tracing::error!("could not complete the handover of a member's videos: {error}");
                Stage::Cancelled
            });
            sender.send_modify(|progress| progress.stage = stage);
            all.deps.catalogue.events.emit(Event::Nodes);
        });
        progress
    }

    /// Waits until no video exists only on the member, or until that is hopeless.
    async fn wait(&self, member: Membership, sender: &watch::Sender<Progress>) -> Result<Stage, StoreError> {
        let (deps, begun) = (&self.deps, clock::steady());
        let mut reports = deps.catalogue.copies().others_changed();
        let (mut connected, mut moved, mut before) = (begun, begun, (0, 0));
        loop {
            let known = Arc::clone(&sender.borrow().remaining);
            let mut remaining =
                deps.filter_sole(member, known.iter().filter_map(|(id, _)| deps.catalogue.video(id).ok()?))?;
            if remaining.is_empty() {
                // The member may have archived more meanwhile.
                remaining = self.sole_copies(member).await?;
            }
            let (now, activity) = (clock::steady(), (remaining.len(), deps.stored_by_others(member)));
            let is_done = remaining.is_empty();
            sender.send_modify(|progress| {
                progress.videos = progress.videos.max(remaining.len());
                progress.bytes = progress.bytes.max(bytes_of(&remaining));
                progress.remaining = Arc::new(remaining);
            });
            if std::mem::replace(&mut before, activity) != activity {
                moved = now;
                deps.catalogue.events.emit(Event::Nodes);
            }
            if deps.is_connected(member) {
                connected = now;
            }
            if is_done {
                return Ok(Stage::Done);
            } else if now.ms_since(connected) > CONNECT_LIMIT_MS {
                return Ok(Stage::Offline);
            } else if now.ms_since(moved) > STALL_LIMIT_MS || now.ms_since(begun) > MAX_HANDOVER_MS {
                return Ok(Stage::Stalled);
            }
            let _ = timeout(CHECK_INTERVAL, reports.changed()).await;
        }
    }
}

impl Deps {
    async fn announce(&self, (group, node): Membership, active: bool) -> Result<(), FeedsError> {
        let (handover, groups) = (Handover { v: 1, node, active }, [group]);
        let publish = self.feeds.publish(&groups, Body::Handover(handover.clone()), |_, batch| {
            handovers::apply(&group, (clock::now(), self.feeds.me()), &handover, batch);
        });
        publish.await.map(|_| ())
    }

    async fn end(
        &self,
        member: Membership,
        waited: Result<Stage, StoreError>,
    ) -> Result<Stage, MembershipError> {
        self.announce(member, false).await?;
        let stage = waited?;
        if stage == Stage::Done {
            self.finish(member).await?;
        }
        Ok(stage)
    }

    async fn finish(&self, (group, node): Membership) -> Result<(), MembershipError> {
        if node == self.feeds.me() {
            membership::leave(&self.feeds, &group).await
        } else {
            membership::rule(&self.feeds, &group, &node, None).await
        }
    }

    fn sole_copies(&self, member: Membership) -> Result<Vec<(VideoId, u64)>, StoreError> {
        let mut found = Vec::new();
        for page in self.catalogue.store.pages(&VIDEOS, b"", PAGE) {
            found.extend(self.filter_sole(member, page?.into_iter().map(|(_, video)| video))?);
        }
        Ok(found)
    }

    fn filter_sole(
        &self,
        (group, node): Membership,
        videos: impl Iterator<Item = VideoRow>,
    ) -> Result<Vec<(VideoId, u64)>, StoreError> {
        let (census, me, mut found) = (self.safety.census(), self.feeds.me(), Vec::new());
        let leaving = handovers::leaving(&self.catalogue.store, self.catalogue.groups())?;
        let stays = |other: &NodeId| {
            *other != node
                && (*other == me || census.counts(&group, other))
                && !leaving.iter().any(|one| one.group == group && one.node == *other)
        };
        for video in videos {
            let Some(assessment) = census.assess(&video)? else { continue };
            let sole = assessment.versions.iter().filter(|copies| {
                copies.version.groups.contains(&group)
                    && copies.holders.contains(&node)
                    && !copies.holders.iter().any(stays)
            });
            if let Some(bytes) = sole.map(|copies| copies.version.bytes).reduce(u64::saturating_add)
                && !self.catalogue.measures().is_taken_down(&video.id)?
            {
                found.push((video.id, bytes));
            }
        }
        Ok(found)
    }

    /// Whether the member can reach another one, as far as this node can tell.
    fn is_connected(&self, (group, node): Membership) -> bool {
        let peers = self.net.peers();
        match node == self.feeds.me() {
            true => peers.keys().any(|peer| self.catalogue.groups().counts(&group, peer)),
            false => peers.contains_key(&node),
        }
    }

    /// Bytes that the other members store for the group. This changes while a single large video is copied.
    fn stored_by_others(&self, (group, node): Membership) -> u64 {
        let Some(view) = self.catalogue.groups().get(&group) else { return 0 };
        let stored = |other: &NodeId| match *other == self.feeds.me() {
            true => self.catalogue.holdings.totals_in(&group).bytes,
            false => self.sync.presence_in(&group, other).map_or(0, |presence| presence.bytes),
        };
        view.group.members.keys().filter(|other| **other != node).map(stored).fold(0, u64::saturating_add)
    }
}

fn bytes_of(videos: &[(VideoId, u64)]) -> u64 {
    videos.iter().map(|(_, bytes)| *bytes).fold(0, u64::saturating_add)
}
