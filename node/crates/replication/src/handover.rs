//! Takes a member out of a group or makes it a follower, after other members have proved a copy of everything that it stores for the group.
//!
//! An entry announces the handover. The plan of each member then places copies as if the member were gone. This module waits
//! for their reports, and then gets the proofs. That can take weeks, in which members come and go. It also waits for the owners of
//! the member's encrypted copies.

use std::{collections::BTreeMap, fmt::Debug, pin::Pin, sync::Arc, time::Duration};

use horahora_archive::{
    proofs::{Outcome, ProofProgress, Prover, Purpose},
    safety::{Safety, SoleCopies},
};
use horahora_ledger::{
    catalogue::Catalogue,
    events::Event,
    feeds::{Feeds, FeedsError, MembershipError, membership},
    handovers::{self, Departure, Leaving},
    reuse::Freshness,
};
use horahora_net::{FeedSync, Net};
use horahora_protocol::{NodeId, Timestamp, VideoId, entry::Body, group::GroupId, handover::Handover};
use horahora_storage::db::StoreError;
use horahora_system::{
    boxed, clock,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;

mod rules;
mod survey;

use rules::{Need, Times};
use survey::{OpenVersion, Survey};

/// Interval between two checks, unless a report arrives sooner.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The same while the handover has an obstacle.
const WAIT_INTERVAL: Duration = Duration::from_secs(30);
/// The same while it waits only for the owners of encrypted copies, who send no reports.
const OWNERS_INTERVAL: Duration = Duration::from_secs(5);
/// Minimum pause as a multiple of the duration of the last check, which reads all remaining videos.
const PAUSE_FACTOR: u64 = 20;
/// Time for which the start waits if only proofs are missing. Those of a small group end within it.
const QUICK_PROOFS: Duration = Duration::from_secs(5);

/// A member of a group.
pub type Membership = (GroupId, NodeId);

type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The encrypted copies that keep a member in its group. They belong to a higher layer.
pub trait EncryptedNeeds: Debug + Send + Sync {
    /// The owners that still need the member, each with its number of videos.
    fn waiting_for(&self, member: Membership) -> BoxFuture<'_, Vec<(NodeId, u64)>>;
}

/// The state of a handover.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The other members are copying, or proving their copies.
    Copying,
    /// The node is no longer a member.
    Done,
    /// Nothing was copied or proved for a month. The member stays.
    Expired,
    /// A user ended the handover, or the group refused the change.
    Cancelled,
}

/// The reason why a handover waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Obstacle {
    /// No other member is connected, or the member itself is offline.
    Offline,
    /// No other member has space for a video.
    NoSpace,
    /// The other members refuse a video.
    Declined,
    /// This node is to make a copy, but is paused.
    Paused,
    /// The other members copy nothing, and the plans name no cause.
    Stalled,
    /// The members with the other copies are offline, or prove nothing.
    Unproven,
    /// Only the owners of encrypted copies still need the member.
    Encrypted,
}

/// The progress of a handover.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    pub stage: Stage,
    /// Number of videos that only the member had at the start.
    pub videos: usize,
    /// Their size in bytes.
    pub bytes: u64,
    /// The videos that still wait for a copy, or in the end for their proof, with their sizes.
    pub remaining: Arc<Vec<(VideoId, u64)>>,
    /// Whether a video still waits for its copy.
    pub is_copying: bool,
    /// The owners that still need encrypted copies, each with its number of videos.
    pub owners: Vec<(NodeId, u64)>,
    /// The progress of the proofs, while they run.
    pub proof: Option<ProofProgress>,
    pub obstacle: Option<Obstacle>,
    /// The members that are not connected to this node.
    pub offline: Vec<NodeId>,
}

impl Progress {
    #[must_use]
    pub fn new(stage: Stage, remaining: Vec<(VideoId, u64)>) -> Self {
        Self {
            stage,
            videos: remaining.len(),
            bytes: bytes_of(&remaining),
            remaining: Arc::new(remaining),
            is_copying: false,
            owners: Vec::new(),
            proof: None,
            obstacle: None,
            offline: Vec::new(),
        }
    }

    /// Number of the videos whose encrypted copies are still needed.
    #[must_use]
    pub fn encrypted_videos(&self) -> u64 {
        self.owners.iter().map(|(_, videos)| *videos).fold(0, u64::saturating_add)
    }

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
    pub prover: Prover,
    pub net: Net,
    /// Reports of other members.
    pub sync: FeedSync,
    pub encrypted: Arc<dyn EncryptedNeeds>,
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
            all.spawn((one.group, one.node), Progress::new(Stage::Copying, Vec::new()));
        }
        Ok(all)
    }

    /// Starts the departure of a member, or gives the handover that is under way this result. Without `hand_over`, or if it
    /// stores nothing for the group, the node is no longer a member when this returns.
    ///
    /// # Errors
    /// When this node may not do that, or the disk fails.
    #[boxed]
    pub async fn begin(
        &self,
        member: Membership,
        departure: Departure,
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
        handovers::set_departure(&self.deps.catalogue.store, member, departure)?;
        if let Some((progress, _)) = self
            .known
            .lock()
            .get(&member)
            .filter(|(known, _)| applies && known.borrow().stage == Stage::Copying)
        {
            return Ok(progress.clone());
        }
        let open = if applies { Survey::new(&self.deps, member).open(None).await? } else { Vec::new() };
        let owners = if applies { self.deps.encrypted.waiting_for(member).await } else { Vec::new() };
        if open.is_empty() && owners.is_empty() {
            self.cancel(member).await?;
            self.deps.finish(member, departure).await?;
            return Ok(watch::channel(Progress::new(Stage::Done, Vec::new())).1);
        }
        self.deps.announce(member, true).await?;
        let needs_only_proofs = owners.is_empty() && survey::is_provable(&open);
        let obstacle = open.is_empty().then_some(Obstacle::Encrypted);
        let is_copying = survey::needs(&open).contains(&Need::Copy);
        let awaited = survey::awaited(&open);
        let first = Progress { is_copying, owners, obstacle, ..Progress::new(Stage::Copying, awaited) };
        let mut progress = self.spawn(member, first);
        if needs_only_proofs {
            let _ =
                timeout(QUICK_PROOFS, progress.wait_for(|progress| progress.stage != Stage::Copying)).await;
        }
        Ok(progress)
    }

    /// Ends a handover. The member stays in the group.
    #[boxed]
    pub async fn cancel(&self, member: Membership) -> Result<(), FeedsError> {
        let Some((progress, stop)) = self.known.lock().remove(&member) else { return Ok(()) };
        stop.cancel();
        self.deps.prover.forget(&purpose(member))?;
        let is_running = progress.borrow().stage == Stage::Copying;
        if is_running { self.deps.announce(member, false).await } else { Ok(()) }
    }

    /// The result of a member's handover that is under way or has failed.
    pub fn departure(&self, (group, node): Membership) -> Result<Option<Departure>, StoreError> {
        let is_known = self.of(&group).iter().any(|(known, _)| *known == node);
        is_known.then(|| handovers::departure(&self.deps.catalogue.store, (group, node))).transpose()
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

    /// The handovers of a group that other nodes run: the member, the node that runs it, and the progress as far as this node
    /// can see it.
    pub fn of_others(&self, group: &GroupId) -> Result<Vec<(Leaving, Progress)>, StoreError> {
        let deps = &self.deps;
        let mut all = handovers::leaving(&deps.catalogue.store, deps.catalogue.groups())?;
        all.retain(|one| one.group == *group && one.by != deps.feeds.me());
        let progress = |one: &Leaving| Progress {
            obstacle: (!deps.is_connected((one.group, one.node))).then_some(Obstacle::Offline),
            offline: deps.offline_members(group),
            ..Progress::new(Stage::Copying, Vec::new())
        };
        Ok(all.iter().map(|one| (*one, progress(one))).collect())
    }

    /// The videos that a group would lose with a member now.
    #[boxed]
    pub async fn sole_copies(&self, member: Membership) -> Result<SoleCopies, StoreError> {
        let safety = self.deps.safety.clone();
        let summary = spawn_blocking(move || safety.summary_with(Freshness::Current));
        Ok(summary.await.map_err(std::io::Error::other)??.sole_copies(member))
    }

    fn spawn(&self, member: Membership, first: Progress) -> watch::Receiver<Progress> {
        let (sender, progress) = watch::channel(first);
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

    /// Waits until every version of the member has a proven copy elsewhere, or until the handover expires.
    async fn wait(
        &self,
        member: Membership,
        sender: &watch::Sender<Progress>,
    ) -> Result<Stage, MembershipError> {
        let (deps, mut survey) = (&self.deps, Survey::of_running(&self.deps, member));
        let (mut reports, mut peers) = (deps.catalogue.copies().others_changed(), deps.net.peers_changed());
        let announced = deps.announced(member)?.unwrap_or_else(clock::now);
        let (mut times, mut before) = (Times { announced, moved: announced }, None);
        loop {
            let begun = clock::steady();
            let known = sender.borrow().remaining.iter().map(|(id, _)| id.clone()).collect();
            let mut open = survey.open(Some(known)).await?;
            if survey::is_provable(&open) {
                // The member may have archived more meanwhile, and holders may have lost copies.
                open = survey.open(None).await?;
            }
            // Old proofs are repeated only at the end, so that a long wait reads no disk twice.
            if open.is_empty() && rules::drop_old_proofs(&mut survey.proofs, clock::now()) {
                open = survey.open(None).await?;
            }
            let pause = Duration::from_millis(clock::steady().ms_since(begun) * PAUSE_FACTOR);
            let (remaining, mut needs) = (survey::awaited(&open), survey::needs(&open));
            let owners = deps.encrypted.waiting_for(member).await;
            needs.extend((!owners.is_empty()).then_some(Need::Owner));
            let (is_announced, now) = (deps.announced(member)?.is_some(), clock::now());
            let activity =
                (remaining.len(), survey.proofs.len(), deps.stored_by_others(member), owners.clone());
            if before.replace(activity.clone()).is_some_and(|before| before != activity) {
                times.moved = now;
            }
            let obstacle = rules::obstacle(&needs, deps.is_connected(member), now.ms_since(times.moved));
            let shown = sender.borrow().clone();
            let progress = Progress {
                videos: shown.videos.max(remaining.len()),
                bytes: shown.bytes.max(bytes_of(&remaining)),
                is_copying: needs.contains(&Need::Copy),
                owners,
                obstacle,
                offline: deps.offline_members(&member.0),
                ..Progress::new(Stage::Copying, remaining)
            };
            if progress != shown {
                sender.send_replace(progress);
                deps.catalogue.events.emit(Event::Nodes);
            }
            let stage = rules::stage(&needs, is_announced, times, now);
            if stage != Stage::Copying {
                return Ok(stage);
            }
            if times.needs_renewal() {
                deps.announce(member, true).await?;
                times.announced = now;
            }
            if rules::is_provable(&needs) {
                let has_moved = tokio::select! {
                    biased;
                    proved = self.prove(member, &open, &mut survey) => proved?,
                    () = self.show_proofs(member, sender) => false,
                };
                sender.send_modify(|progress| progress.proof = None);
                if has_moved {
                    times.moved = clock::now();
                }
            }
            if survey.proofs.len() == activity.1 {
                sleep(pause).await;
                let interval = match obstacle {
                    None => CHECK_INTERVAL,
                    Some(Obstacle::Encrypted) => OWNERS_INTERVAL,
                    Some(_) => WAIT_INTERVAL,
                };
                tokio::select! {
                    () = sleep(interval) => {}
                    _ = reports.changed() => {}
                    Ok(()) = peers.changed() => {}
                }
            }
        }
    }

    /// Gets one proof for each version. Returns whether a repair has started, which needs time of its own.
    async fn prove(
        &self,
        member: Membership,
        open: &[OpenVersion],
        survey: &mut Survey,
    ) -> Result<bool, StoreError> {
        let mut run = self.deps.prover.begin(purpose(member), bytes_of(&survey::videos_of(open.iter())));
        let (mut silent, mut is_repairing) = (Vec::new(), false);
        for one in open {
            for holder in &one.provers {
                if silent.contains(holder) {
                    continue;
                }
                match run.prove(&one.version, *holder).await? {
                    Outcome::Proven(manifest) => {
                        survey.proofs.insert((*holder, manifest), clock::now());
                        break;
                    }
                    Outcome::Damaged => is_repairing |= survey.damaged.insert(one.version.id()),
                    // Each further request would wait for its time limit.
                    Outcome::Unknown | Outcome::Interrupted => silent.push(*holder),
                    Outcome::Absent => {}
                }
            }
        }
        Ok(is_repairing)
    }

    /// Updates the progress until it is dropped.
    async fn show_proofs(&self, member: Membership, sender: &watch::Sender<Progress>) {
        loop {
            sender.send_modify(|progress| progress.proof = self.deps.prover.progress(&purpose(member)));
            self.deps.catalogue.events.emit(Event::Nodes);
            sleep(CHECK_INTERVAL).await;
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
        waited: Result<Stage, MembershipError>,
    ) -> Result<Stage, MembershipError> {
        self.announce(member, false).await?;
        let stage = waited?;
        if stage == Stage::Done {
            self.finish(member, handovers::departure(&self.catalogue.store, member)?).await?;
        }
        Ok(stage)
    }

    async fn finish(&self, (group, node): Membership, departure: Departure) -> Result<(), MembershipError> {
        match departure {
            // Another admin may have removed the node meanwhile, and a role would admit it again.
            Departure::Demotion if !self.catalogue.groups().counts(&group, &node) => {}
            Departure::Demotion => membership::rule(&self.feeds, &group, &node, departure.role()).await?,
            Departure::Exit if node == self.feeds.me() => membership::leave(&self.feeds, &group).await?,
            Departure::Exit => {
                membership::rule(&self.feeds, &group, &node, None).await?;
                self.sync.notify_removed(group, node);
            }
        }
        Ok(self.prover.forget(&purpose((group, node)))?)
    }

    /// The time of the latest entry that announced the handover, unless it has ended or expired.
    fn announced(&self, member: Membership) -> Result<Option<Timestamp>, StoreError> {
        let leaving = handovers::leaving(&self.catalogue.store, self.catalogue.groups())?;
        Ok(leaving.iter().find(|one| (one.group, one.node) == member).map(|one| one.since))
    }

    fn offline_members(&self, group: &GroupId) -> Vec<NodeId> {
        let (groups, peers) = (self.catalogue.groups(), self.net.peers());
        groups
            .fellows()
            .into_iter()
            .filter(|node| groups.counts(group, node) && !peers.contains_key(node))
            .collect()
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

fn purpose((group, node): Membership) -> Purpose {
    Purpose::Handover(group, node)
}

fn bytes_of(videos: &[(VideoId, u64)]) -> u64 {
    videos.iter().map(|(_, bytes)| *bytes).fold(0, u64::saturating_add)
}
