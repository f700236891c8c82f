//! Records which members are online, and asks them how long the others have been offline. A new member, or one that is rarely
//! on, would otherwise count the copies of one that vanished long ago.

use std::{future::ready, time::Duration};

use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::{
    NodeId, Timestamp,
    last_seen::{LAST_SEEN, LastSeen, LastSeenRequest, MAX_NODES},
};
use horahora_system::clock;
use libp2p::StreamProtocol;
use tokio::time::{sleep, timeout};

use super::FeedSync;

const PROTOCOL: StreamProtocol = StreamProtocol::new(LAST_SEEN);
const RECORD_INTERVAL: Duration = Duration::from_secs(60);
/// Time for other members to connect too.
const ASK_DELAY: Duration = Duration::from_secs(5);
const ASK_INTERVAL: Duration = Duration::from_secs(10 * 60);

pub(super) fn start(sync: &FeedSync) {
    let (deps, serving) = (sync.deps(), sync.clone());
    let respond = move |asker, request: LastSeenRequest| {
        ready(Some(LastSeen {
            ages_ms: request.nodes.iter().map(|node| age_ms(&serving, &asker, node)).collect(),
        }))
    };
    if let Err(error) = deps.net.previews().accept(PROTOCOL, respond, &deps.tasks) {
        tracing::error!("could not offer the times since which members are offline: {error}");
    }
    deps.tasks.keep("absences", record(sync.clone()));
    let sync = sync.clone();
    deps.tasks.spawn("absent-members", async move {
        let mut peers = sync.deps().net.peers_changed();
        loop {
            let _ = timeout(ASK_INTERVAL, peers.changed()).await;
            sleep(ASK_DELAY).await;
            for member in sync.deps().net.peers().into_keys() {
                ask_about_absent(&sync, member).await;
            }
        }
    });
}

/// Also saves when the node stops. An idle node that is switched off every night would otherwise forget that it ran.
struct Recorder {
    catalogue: Catalogue,
    connected: Vec<NodeId>,
}

impl Recorder {
    fn record(&self) {
        self.catalogue.absences.record(&self.catalogue.groups().fellows(), &self.connected);
    }

    fn save(&self) {
        if let Err(error) = self.catalogue.store.write_deferred() {
            tracing::warn!("could not save the times at which members were online: {error}");
        }
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        self.record();
        self.save();
    }
}

async fn record(sync: FeedSync) {
    let deps = sync.deps();
    let mut recorder = Recorder { catalogue: deps.catalogue.clone(), connected: Vec::new() };
    let (mut peers, mut saved_day) = (deps.net.peers_changed(), clock::maintenance_day(clock::now()));
    loop {
        recorder.connected = peers.borrow_and_update().keys().copied().collect();
        if let Ok(Err(_)) = timeout(RECORD_INTERVAL, peers.changed()).await {
            return;
        }
        recorder.record();
        let today = clock::maintenance_day(clock::now());
        if std::mem::replace(&mut saved_day, today) != today && !deps.groups.fellows().is_empty() {
            recorder.save();
        }
    }
}

/// Asks a member about the absences that this node cannot measure.
pub(super) async fn compare_absences(sync: &FeedSync, member: NodeId) {
    ask_about_unmet(sync, member).await;
    ask_about_absent(sync, member).await;
}

/// Asks a member about all members that this node has never met.
async fn ask_about_unmet(sync: &FeedSync, member: NodeId) {
    let book = sync.deps().net.book();
    for (node, age_ms) in ask(sync, member, |node| book.get(node).is_none_or(|row| row.seen.0 == 0)).await {
        let seen = Timestamp(clock::now().0.saturating_sub(age_ms));
        book.seen_by_member(&node, seen);
        sync.deps().catalogue.absences.add_report(node, seen, age_ms);
    }
}

/// Asks a member about those whose copies count only because this node did not run.
async fn ask_about_absent(sync: &FeedSync, member: NodeId) {
    for (node, age_ms) in ask(sync, member, |node| is_in_doubt(sync, node)).await {
        if let Some(seen) = last_seen(sync, &node) {
            sync.deps().catalogue.absences.add_report(node, seen, age_ms);
        }
    }
}

fn is_in_doubt(sync: &FeedSync, node: &NodeId) -> bool {
    last_seen(sync, node).is_some_and(|seen| sync.deps().catalogue.absences.is_in_doubt(node, seen))
}

fn last_seen(sync: &FeedSync, node: &NodeId) -> Option<Timestamp> {
    sync.deps().net.book().get(node)?.last_seen()
}

/// The absences that a member has measured, of the selected members.
async fn ask(sync: &FeedSync, member: NodeId, is_selected: impl Fn(&NodeId) -> bool) -> Vec<(NodeId, u64)> {
    let mut nodes = sync.deps().groups.fellows();
    nodes.retain(|node| is_selected(node) && share_a_group(sync, &member, node));
    nodes.truncate(MAX_NODES);
    if nodes.is_empty() {
        return Vec::new();
    }
    let request = LastSeenRequest { nodes };
    let Some(LastSeen { ages_ms }) = sync.deps().net.previews().request(&member, PROTOCOL, &request).await
    else {
        return Vec::new();
    };
    request.nodes.into_iter().zip(ages_ms).filter_map(|(node, age_ms)| Some((node, age_ms?))).collect()
}

fn age_ms(sync: &FeedSync, asker: &NodeId, node: &NodeId) -> Option<u64> {
    let net = &sync.deps().net;
    if !share_a_group(sync, asker, node) {
        return None;
    }
    if net.peers_changed().borrow().contains_key(node) {
        return Some(0);
    }
    // After a holiday, the short uptime would look like a recent connection to an asker that has never met the member.
    let seen = last_seen(sync, node).filter(|_| !is_in_doubt(sync, node))?;
    Some(sync.deps().catalogue.absences.offline_ms(node, seen))
}

fn share_a_group(sync: &FeedSync, one: &NodeId, other: &NodeId) -> bool {
    let groups = &sync.deps().groups;
    groups.joined().iter().any(|group| groups.counts(group, one) && groups.counts(group, other))
}
