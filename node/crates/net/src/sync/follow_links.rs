//! Creates and previews follow links, and stays connected to the groups that this node follows through one.

use std::{collections::BTreeMap, time::Duration};

use futures::future::join_all;
use horahora_ledger::feeds::{follow_link, followed_links};
use horahora_protocol::{
    NodeId,
    follow_link::{FollowLink, MAX_ADDRESS_BYTES, MAX_ADDRESSES, MAX_NODES, Nodes},
    group::Group,
    preview::PublicPreview,
};
use horahora_storage::db::StoreError;
use horahora_system::{boxed, clock};
use tokio::time::sleep;

use super::{FeedSync, join::connect};
use crate::{
    Multiaddr,
    swarm::{Command, reach},
};

/// Pause between two checks of the connections.
const CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// Number of members of a followed group to stay connected to. With two, updates continue when one stops.
const CONNECTED_MEMBERS: usize = 2;

/// The widest area from which an address can be reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AddressScope {
    Computer,
    Network,
    Internet,
}

impl AddressScope {
    /// The scope of a multiaddr. `None` if the text is not one.
    #[must_use]
    pub fn of(address: &str) -> Option<Self> {
        Some(match reach(&address.parse::<Multiaddr>().ok()?) {
            0 => Self::Computer,
            1 => Self::Network,
            _ => Self::Internet,
        })
    }
}

/// Why there is no preview of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoPreview {
    /// No node of the link or ticket could be reached.
    Offline,
    /// The reached nodes no longer have the group, or decline the ticket.
    Unsupported,
}

/// The members for a new link, and the scope of their addresses. `None` if no address is known.
#[must_use]
pub fn nodes_for_link(sync: &FeedSync, group: &Group) -> Option<(Nodes, AddressScope)> {
    let net = &sync.deps().net;
    let (me, peers) = (net.me(), net.peers());
    let addresses_of = |node: &NodeId| match sync.presence(node) {
        _ if *node == me => net.addresses_for_strangers(),
        Some(presence) if !presence.addresses.is_empty() => presence.addresses,
        _ => net.book().get(node).unwrap_or_default().addresses,
    };
    let members = group.members.keys().filter(|node| group.counts(node));
    let mut members: Vec<_> = members.map(|node| (*node, addresses_of(node))).collect();
    members.sort_by_key(|(node, _)| (*node != me, !peers.contains_key(node)));
    let all = members.iter().flat_map(|(_, addresses)| addresses);
    let scope = all.filter_map(|address| AddressScope::of(address)).max()?;
    let nodes = members.iter().map(|(node, addresses)| (*node, best_addresses(node, addresses, scope)));
    Some((nodes.filter(|(_, addresses)| !addresses.is_empty()).take(MAX_NODES).collect(), scope))
}

/// Requests the preview from the nodes of a link, without following the group.
///
/// # Errors
/// If no node provides it.
#[boxed]
pub async fn preview_link(sync: &FeedSync, link: &FollowLink) -> Result<PublicPreview, NoPreview> {
    let reached = connect_once(sync, named_nodes(link).collect()).await;
    for node in &reached {
        if let Some(preview) = sync.deps().net.previews().ask_public(node, link.group()).await {
            return Ok(preview);
        }
    }
    Err(if reached.is_empty() { NoPreview::Offline } else { NoPreview::Unsupported })
}

/// Follows the group of a link, and connects to its nodes in the background. Returns false if this node has too many groups.
///
/// # Errors
/// When the disk fails.
#[boxed]
pub async fn follow_group(sync: &FeedSync, link: &FollowLink) -> Result<bool, StoreError> {
    let is_followed = follow_link(&sync.deps().feeds, link).await?;
    if is_followed {
        let named: BTreeMap<_, _> = named_nodes(link).collect();
        sync.spawn(move |sync| async move {
            connect_once(&sync, named).await;
        });
    }
    Ok(is_followed)
}

pub(super) async fn keep_following(sync: &FeedSync) {
    let deps = sync.deps();
    // A rebuilt database has the links, but not their groups.
    for link in followed_links(&deps.feeds).unwrap_or_default() {
        if deps.groups.get(&link.group()).is_none()
            && let Err(error) = follow_link(&deps.feeds, &link).await
        {
            tracing::error!("could not follow a group again: {error}");
        }
    }
    loop {
        let mut attempts = Vec::new();
        for link in followed_links(&deps.feeds).unwrap_or_default() {
            attempts.push(connect_once(sync, missing_nodes(sync, &link)));
        }
        join_all(attempts).await;
        sleep(CHECK_INTERVAL).await;
    }
}

/// Some nodes to connect to, if too few members of a group are connected. The selection changes with each call.
fn missing_nodes(sync: &FeedSync, link: &FollowLink) -> BTreeMap<NodeId, Vec<String>> {
    let net = &sync.deps().net;
    let Some(view) = sync.deps().groups.get(&link.group()) else { return BTreeMap::new() };
    let (group, peers) = (&view.group, net.peers());
    if group.members.keys().filter(|node| peers.contains_key(*node)).count() >= CONNECTED_MEMBERS {
        return BTreeMap::new();
    }
    let has_address = |node: &NodeId| net.book().get(node).is_some_and(|row| !row.addresses.is_empty());
    let mut all: BTreeMap<_, _> = named_nodes(link).collect();
    // Stored addresses are newer than those of the link.
    let known: Vec<NodeId> = group.members.keys().chain(all.keys()).copied().filter(has_address).collect();
    all.extend(known.into_iter().map(|node| (node, Vec::new())));
    all.retain(|node, _| *node != net.me() && !peers.contains_key(node) && !group.gone.contains_key(node));
    let mut all: Vec<_> = all.into_iter().collect();
    let turn = usize::from(u16::from_le_bytes(clock::random())) % all.len().max(1);
    all.rotate_left(turn);
    all.into_iter().take(MAX_NODES).collect()
}

/// Tries to connect to nodes for a limited time. Returns the reachable ones.
pub(super) async fn connect_once(sync: &FeedSync, mut named: BTreeMap<NodeId, Vec<String>>) -> Vec<NodeId> {
    let net = &sync.deps().net;
    named.remove(&net.me());
    if named.is_empty() {
        return Vec::new();
    }
    let reached = connect(sync, &named).await;
    for node in named.into_keys() {
        net.send(Command::EndCall(node)).await;
    }
    reached
}

/// The nodes of a link with their complete addresses.
fn named_nodes(link: &FollowLink) -> impl Iterator<Item = (NodeId, Vec<String>)> {
    link.nodes().iter().map(|(node, addresses)| {
        let complete = addresses.iter().map(|address| format!("{address}/p2p/{node}"));
        (*node, complete.filter(|address| crate::node_of(address) == Some(*node)).collect::<Vec<_>>())
    })
}

/// The addresses of a node for a link. One of them leads through a relay, if the node has one.
fn best_addresses(node: &NodeId, addresses: &[String], scope: AddressScope) -> Vec<String> {
    let suffix = format!("/p2p/{node}");
    let (relayed, mut best): (Vec<String>, Vec<String>) = addresses
        .iter()
        .filter(|address| AddressScope::of(address) == Some(scope))
        .map(|address| address.strip_suffix(suffix.as_str()).unwrap_or(address).to_owned())
        .filter(|address| address.len() <= MAX_ADDRESS_BYTES)
        .partition(|address| address.contains("/p2p-circuit"));
    best.truncate(MAX_ADDRESSES - usize::from(!relayed.is_empty()));
    best.extend(relayed);
    best.truncate(MAX_ADDRESSES);
    best
}
