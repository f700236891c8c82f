//! Snapshots of the log of decisions that members keep for each other. With its key, a node gets its own back from any of them,
//! also from one that stores no encrypted copies.
//!
//! A member keeps only the last one. So the node reads a snapshot that it does not know before it sends another.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use anyhow::{Result, bail, ensure};
use horahora_archive::safety::{Safety, keep_groups_logged, unshared};
use horahora_ledger::{catalogue::Catalogue, events::Event, feeds::Feeds};
use horahora_net::{Net, bootstrap, forget_peer_backups};
use horahora_protocol::{
    NodeId, NodeKey, Timestamp, limits,
    message::{Refusal, Request, Response},
};
use horahora_storage::{
    db::{Record, StoreError, if_readable},
    tables::PLACES,
};
use horahora_system::{
    boxed, clock,
    tasks::{Tasks, spawn_blocking},
};
use serde_bytes::ByteBuf;
use tokio::{
    sync::Mutex,
    time::{sleep, timeout},
};

use crate::{
    backup::{PEER_BACKUP, PEER_BACKUP_KEY, StoredBackup},
    decisions::{
        DecisionLog, RecordBatch, is_recently_restored, open_backup, pad, rules::MAX_URGENT_PAUSE_MS, seal,
    },
};

/// Number of members that should store the backup, if there are enough.
const KEEPERS: usize = 3;
/// Interval between two steps without news, and the time in which news are collected.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
const COLLECT_TIME: Duration = Duration::from_millis(250);
/// First and longest delay after a failure. A member refuses the backup until it has the entry that admits this node.
const RETRY_MS: [u64; 2] = [2_000, 600_000];
/// Time after which a member that does not answer is skipped.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// Backups that can wait use 10 kB/s of the uplink on average, and a twentieth of a core.
const BYTES_PER_MS: u64 = 10;
const PAUSE_FACTOR: u64 = 20;
/// The size that members accept, less the padding and the encryption.
const MAX_BYTES: usize = limits::DEPOSIT_PARTS * limits::DEPOSIT_BYTES - 64;

/// Handle to this node's backups on other members. Cheap to clone.
#[derive(Debug, Clone)]
pub struct PeerBackups {
    deps: Arc<Deps>,
    /// A member keeps the backup that arrives last, so only one is sent at a time.
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
pub struct Deps {
    pub dir: PathBuf,
    pub key: Arc<NodeKey>,
    pub catalogue: Catalogue,
    pub feeds: Feeds,
    pub safety: Safety,
    pub net: Net,
    pub log: DecisionLog,
}

/// All times are steady ones, except the starts of connections.
#[derive(Debug, Default)]
struct State {
    /// The start of the connection in which each node's backup was checked. The node may have lost its disk before it.
    checked: BTreeMap<NodeId, Timestamp>,
    /// The last delay of each node that has failed, and the time of the next attempt.
    failures: BTreeMap<NodeId, (u64, Timestamp)>,
    sent_at: Timestamp,
    pause_ms: u64,
}

impl State {
    fn is_due(&self, node: &NodeId) -> bool {
        self.failures.get(node).is_none_or(|(_, at)| *at <= clock::steady())
    }

    fn note_failure(&mut self, node: NodeId) {
        let delay_ms = self
            .failures
            .get(&node)
            .map_or(RETRY_MS[0], |(last, _)| clock::growing_pause_ms(*last, RETRY_MS[1], 1));
        self.failures.insert(node, (delay_ms, clock::steady().plus_ms(delay_ms)));
    }
}

impl PeerBackups {
    /// Starts the tasks that choose the entries in the backups, and check and renew the backups.
    #[must_use]
    pub fn start(deps: Deps, tasks: &Tasks) -> Self {
        tasks.keep("logged-groups", keep_groups_logged(deps.safety.clone(), deps.feeds.clone()));
        let backups = Self { deps: Arc::new(deps), state: Arc::default() };
        tasks.keep("deposits", backups.clone().run());
        backups
    }

    /// The last backup that was sent to members, with those that still have it.
    pub fn left(&self) -> Result<Option<StoredBackup>, StoreError> {
        let mut last = self.last()?;
        last.with.retain(|node| {
            self.deps.catalogue.groups().is_fellow(node) || self.deps.catalogue.out_of_date.lacks_members()
        });
        Ok((!last.with.is_empty()).then_some(last))
    }

    /// Whether a member lacks a change of a file with settings, which the database does not show yet.
    pub fn lacks_files(&self) -> Result<bool, StoreError> {
        Ok(self.deps.log.has_unrecorded_files() && self.deps.safety.sent_until()?.is_some())
    }

    /// Creates a new backup and sends it to members now.
    ///
    /// # Errors
    /// When the backup cannot be created, or no member accepts it.
    #[boxed]
    pub async fn renew(&self) -> Result<StoredBackup> {
        let mut state = self.state.lock().await;
        state.failures.clear();
        let members = self.check_all(&mut state).await?;
        ensure!(!members.is_empty(), "no other member of this node's groups is connected");
        self.send(&mut state, &members).await
    }

    async fn run(self) {
        let Deps { dir, catalogue, feeds, net, log, .. } = &*self.deps;
        let mut peers = net.peers_changed();
        let mut entries = feeds.moved();
        let mut batches = log.batches();
        let mut cleaned = None;
        loop {
            let is_waiting = self.step().await.unwrap_or_else(|error| {
                tracing::debug!("could not store a backup of this node on other members: {error:#}");
                true
            });
            let today = Some(clock::maintenance_day(clock::now()));
            if std::mem::replace(&mut cleaned, today) != today {
                forget_peer_backups(dir, |node| catalogue.groups().is_fellow(node));
            }
            tokio::select! {
                Ok(()) = peers.changed() => {}
                Ok(()) = entries.changed() => {}
                Ok(()) = batches.changed() => {}
                () = sleep(if is_waiting { COLLECT_TIME * 3 } else { CHECK_INTERVAL }) => {}
            }
            sleep(COLLECT_TIME).await;
        }
    }

    /// Returns whether a backup waits for the end of a pause.
    async fn step(&self) -> Result<bool> {
        let Deps { catalogue, safety, log, .. } = &*self.deps;
        let mut state = self.state.lock().await;
        let members = self.check_all(&mut state).await?;
        let last = self.left()?.unwrap_or_default();
        let lacks_members = last.with.len() < KEEPERS && members.iter().any(|node| !last.with.contains(node));
        let is_old = clock::maintenance_day(last.at) < clock::maintenance_day(clock::now());
        if !members.is_empty() && (lacks_members || is_old || last.until < log.until()) {
            let is_urgent = safety.sent_until()? < Some(catalogue.store.decisions().latest().urgent);
            let pause_ms = if is_urgent { state.pause_ms.min(MAX_URGENT_PAUSE_MS) } else { state.pause_ms };
            if clock::steady().ms_since(state.sent_at) < pause_ms {
                return Ok(true);
            }
            self.send(&mut state, &members).await?;
        }
        Ok(state.failures.values().any(|(delay_ms, _)| u128::from(*delay_ms) < CHECK_INTERVAL.as_millis()))
    }

    /// Checks the nodes that have connected. Returns the members that can get a backup now, in the order in which they should.
    async fn check_all(&self, state: &mut State) -> Result<Vec<NodeId>> {
        let Deps { catalogue, net, safety, .. } = &*self.deps;
        let mut awaited = self.awaited_keepers().await?;
        // A member that needs an upgrade takes no backup, but the one that it has can end the wait.
        let peers = if catalogue.out_of_date.awaits_log() { net.readable_peers() } else { net.peers() };
        state.checked.retain(|node, since| peers.get(node).is_some_and(|peer| peer.since == *since));
        state.failures.retain(|node, _| peers.contains_key(node));
        let is_restored = is_recently_restored(&catalogue.store)?;
        let mut members = Vec::new();
        for (node, peer) in peers {
            let is_member = catalogue.groups().is_fellow(&node);
            // A restored node may not know yet that a node is a member.
            if !(is_member || peer.follow || is_restored) || !state.is_due(&node) {
                continue;
            }
            if !state.checked.contains_key(&node) {
                if let Err(error) = self.check(node).await {
                    tracing::debug!(%node, "could not check the backup of this node: {error:#}");
                    state.note_failure(node);
                    continue;
                }
                state.checked.insert(node, peer.since);
            }
            members.extend(is_member.then_some(node));
        }
        awaited.retain(|node| catalogue.groups().is_fellow(node));
        if members.iter().any(|node| awaited.is_empty() || awaited.contains(node)) {
            catalogue.out_of_date.confirm_log()?;
            self.awaited_keepers().await?;
        }
        members.retain(|node| !net.is_outdated(node));
        let unreachable = self.last()?.unreachable;
        let census = safety.census();
        members.sort_by_cached_key(|node| {
            let hash = *blake3::hash(format!("{}{node}", catalogue.me()).as_bytes()).as_bytes();
            (unreachable.contains(node), !census.is_friend(node), hash)
        });
        Ok(members)
    }

    /// Updates and returns [`StoredBackup::awaited`].
    async fn awaited_keepers(&self) -> Result<BTreeSet<NodeId>, StoreError> {
        let mut last = self.last()?;
        let awaited = match self.deps.catalogue.out_of_date.awaits_log() {
            true if last.awaited.is_empty() => last.with.clone(),
            true => last.awaited.clone(),
            false => BTreeSet::new(),
        };
        if awaited != last.awaited {
            last.awaited = awaited;
            self.save(&last).await?;
        }
        Ok(last.awaited)
    }

    /// Learns which backup a node has, and whether a new node could fetch it.
    async fn check(&self, node: NodeId) -> Result<()> {
        let Deps { catalogue, key, log, net, .. } = &*self.deps;
        let before = self.last()?;
        let mut last = before.clone();
        let at = part(net, &node, 0).await?.map(|first| first.at);
        let released_at = catalogue.store.decisions().snapshot_at()?.unwrap_or_default();
        let mut is_adopted = false;
        if at.is_some_and(|at| at > released_at && !last.known.contains(&(node, at))) {
            match withdraw(net, key, &node).await? {
                Some(Ok(batch)) => {
                    let warn = |error: &anyhow::Error| tracing::warn!(%node, "could not add later decisions: {error:#}");
                    is_adopted = log.adopt(batch).await.inspect_err(warn)?;
                }
                Some(Err(error)) => {
                    tracing::warn!(%node, "a member has an unreadable backup of this node: {error:#}")
                }
                None => {}
            }
        }
        last.known.retain(|(other, _)| *other != node);
        last.known.extend(at.map(|at| (node, at)));
        last.known.sort_unstable();
        if at != Some(last.at) {
            last.with.remove(&node);
        }
        // The awaited members may be gone, and this one has shown that it has a later backup.
        if is_adopted && !last.awaited.is_empty() {
            last.awaited.insert(node);
        }
        last.unreachable.remove(&node);
        if catalogue.groups().is_fellow(&node) && !bootstrap::is_dialable(net, &node).await {
            last.unreachable.insert(node);
        }
        if last != before {
            self.save(&last).await?;
        }
        if is_adopted {
            log.restart().await;
        }
        Ok(())
    }

    async fn send(&self, state: &mut State, members: &[NodeId]) -> Result<StoredBackup> {
        let begun = clock::steady();
        let deps = Arc::clone(&self.deps);
        let made = spawn_blocking(move || make(&deps)).await?;
        let Made { sealed, until, unnamed, bytes } = made.inspect_err(|error| {
            tracing::warn!("could not make a backup of this node for other members: {error:#}");
            members.iter().for_each(|node| state.note_failure(*node));
        })?;
        let took_ms = clock::steady().ms_since(begun);
        let mut last = StoredBackup { at: clock::now(), with: [].into(), until, unnamed, ..self.last()? };
        for node in members {
            if last.with.len() == KEEPERS {
                break;
            }
            if self.send_to(node, last.at, &sealed).await {
                state.failures.remove(node);
                last.with.insert(*node);
                last.known.retain(|(other, _)| other != node);
                last.known.push((*node, last.at));
            } else {
                state.note_failure(*node);
            }
        }
        ensure!(!last.with.is_empty(), "no member accepted the backup; they may run an older version");
        last.known.sort_unstable();
        state.sent_at = clock::steady();
        state.pause_ms = (bytes * last.with.len() as u64 / BYTES_PER_MS).max(took_ms * PAUSE_FACTOR);
        self.save(&last).await?;
        tracing::debug!(members = last.with.len(), bytes, "stored a backup of this node on other members");
        Ok(last)
    }

    async fn send_to(&self, node: &NodeId, at: Timestamp, sealed: &[u8]) -> bool {
        let parts = sealed.chunks(limits::DEPOSIT_BYTES);
        let of = u32::try_from(parts.len()).unwrap_or(u32::MAX);
        for (part, bytes) in (0..).zip(parts) {
            let request = Request::Deposit { at, part, of, bytes: ByteBuf::from(bytes) };
            let response = timeout(RESPONSE_TIMEOUT, self.deps.net.ask(node, request)).await;
            if !matches!(response, Ok(Ok(Response::Heard))) {
                tracing::debug!(%node, "a member did not accept the backup of this node: {response:?}");
                return false;
            }
        }
        true
    }

    fn last(&self) -> Result<StoredBackup, StoreError> {
        Ok(if_readable(self.deps.catalogue.store.get(&PEER_BACKUP, PEER_BACKUP_KEY))?.unwrap_or_default())
    }

    async fn save(&self, last: &StoredBackup) -> Result<(), StoreError> {
        let catalogue = &self.deps.catalogue;
        catalogue.store.put(&PEER_BACKUP, PEER_BACKUP_KEY, last)?;
        catalogue.events.emit(Event::Copies(None));
        catalogue.store.durable().await
    }
}

struct Made {
    sealed: Vec<u8>,
    until: Timestamp,
    /// Number of unshared videos whose names did not fit.
    unnamed: usize,
    /// The size without the padding.
    bytes: u64,
}

fn make(Deps { key, log, safety, .. }: &Deps) -> Result<Made> {
    let mut batch = log.snapshot(!safety.has_taker_of_log())?;
    // A damaged record of a video must not prevent the backup of the accounts.
    batch.names = unshared::current(safety).unwrap_or_else(|error| {
        tracing::warn!("could not list unshared videos for the backup: {error}");
        Vec::new()
    });
    let names = batch.names.len();
    Record::group_by_video(&mut batch.records);
    let mut packed = batch.pack()?;
    // Accounts and audiences matter more than paths and names.
    while packed.len() > MAX_BYTES {
        if batch.records.extract_if(.., |record| record.is_in(&PLACES)).count() == 0 {
            ensure!(!batch.names.is_empty(), "the backup is too large ({} MB)", packed.len() / 1_000_000);
            batch.names.truncate(batch.names.len() / 2);
        }
        packed = batch.pack()?;
    }
    let bytes = packed.len() as u64;
    pad(&mut packed);
    Ok(Made { sealed: seal(key, &packed)?, until: batch.until, unnamed: names - batch.names.len(), bytes })
}

/// Fetches the backup of this key from a connected node, if it has one, and tries to open it.
///
/// # Errors
/// If the node does not respond.
#[boxed]
pub async fn withdraw(net: &Net, key: &NodeKey, node: &NodeId) -> Result<Option<Result<RecordBatch>>> {
    let Some(Part { at, of, bytes: mut sealed }) = part(net, node, 0).await? else { return Ok(None) };
    for number in 1..of.min(limits::DEPOSIT_PARTS as u32) {
        match part(net, node, number).await? {
            Some(next) if next.at == at => sealed.extend(next.bytes),
            _ => bail!("the backup was replaced during the download"),
        }
    }
    Ok(Some(open_backup(key, at, &sealed).map(|mut batch| {
        batch.at = at;
        batch
    })))
}

/// One part of the backup that a node stores.
struct Part {
    /// The time of the backup.
    at: Timestamp,
    /// Number of its parts.
    of: u32,
    bytes: Vec<u8>,
}

async fn part(net: &Net, node: &NodeId, part: u32) -> Result<Option<Part>> {
    match timeout(RESPONSE_TIMEOUT, net.ask(node, Request::Withdraw { part })).await?? {
        Response::Deposit { at, of, bytes } => Ok(Some(Part { at, of, bytes: bytes.into_vec() })),
        Response::Refused(Refusal::Busy) => bail!("the node is busy"),
        _ => Ok(None),
    }
}
