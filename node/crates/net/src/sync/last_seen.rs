//! Records which members are online, and asks them how long the others have been offline. A new member, or one that is rarely
//! on, would otherwise count the copies of one that vanished long ago.

use std::{future::ready, time::Duration};

use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::{
    NodeId, Timestamp,
    last_seen::{LAST_SEEN, LastSeen, LastSeenRequest, MAX_NODES},
    step_limit::StepLimit,
};
use horahora_system::clock;
use libp2p::StreamProtocol;
use tokio::time::timeout;

use super::FeedSync;
use crate::preview::NoResponse;

const PROTOCOL: StreamProtocol = StreamProtocol::new(LAST_SEEN);
const RECORD_INTERVAL: Duration = Duration::from_secs(60);
pub(super) const REQUESTED_NODES: StepLimit = StepLimit::new("absent members", MAX_NODES, 1..=3);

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
    let mut peers = deps.net.peers_changed();
    let mut saved_day = clock::maintenance_day(clock::now());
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

/// Asks a member about those that this node has never met, and those whose copies count only because this node did not run.
pub(super) async fn compare_absences(sync: &FeedSync, member: NodeId) -> Result<(), NoResponse> {
    let deps = sync.deps();
    let mut nodes = deps.groups.fellows();
    nodes.retain(|node| {
        (is_unmet(sync, node) || is_in_doubt(sync, node)) && share_a_group(sync, &member, node)
    });
    for nodes in nodes.chunks(REQUESTED_NODES.get()) {
        request_absences(sync, member, LastSeenRequest { nodes: nodes.to_vec() }).await?;
    }
    Ok(())
}

async fn request_absences(
    sync: &FeedSync,
    member: NodeId,
    request: LastSeenRequest,
) -> Result<(), NoResponse> {
    let deps = sync.deps();
    let LastSeen { ages_ms } = deps.net.previews().exchange(&member, PROTOCOL, &request).await?;
    for (node, age_ms) in request.nodes.into_iter().zip(ages_ms) {
        let Some(age_ms) = age_ms else { continue };
        if is_unmet(sync, &node) {
            let seen = Timestamp(clock::now().0.saturating_sub(age_ms));
            deps.net.book().seen_by_member(&node, seen);
            deps.catalogue.absences.add_report(node, seen, age_ms);
        }
        if let Some(seen) = last_seen(sync, &node).filter(|_| is_in_doubt(sync, &node)) {
            deps.catalogue.absences.add_report(node, seen, age_ms);
        }
    }
    Ok(())
}

fn is_unmet(sync: &FeedSync, node: &NodeId) -> bool {
    sync.deps().net.book().get(node).is_none_or(|row| row.seen.0 == 0)
}

fn is_in_doubt(sync: &FeedSync, node: &NodeId) -> bool {
    last_seen(sync, node).is_some_and(|seen| sync.deps().catalogue.absences.is_in_doubt(node, seen))
}

fn last_seen(sync: &FeedSync, node: &NodeId) -> Option<Timestamp> {
    sync.deps().net.book().get(node)?.last_seen()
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
