//! Makes a node at home reachable: opens its port on the router, and finds its public address.
//!
//! `router` maps the port, `pinhole` opens an IPv6 firewall, and `stun` requests the address from a server. `facts` derives
//! addresses and the situation from their results, and `address` parses and selects addresses. `swarm/home` publishes them.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
    time::Duration,
};

use horahora_storage::db::{Store, Table};
use horahora_system::{clock, settings::LiveSettings, tasks::Tasks};
use libp2p::{Multiaddr, PeerId};
use parking_lot::Mutex;
use tokio::{
    sync::{Notify, watch},
    time::timeout,
};

use crate::behaviour::RELAYED_NODES;

mod address;
mod facts;
mod pinhole;
mod router;
mod stun;
mod upnp;

use address::{Endpoint, is_public_ip};
pub use address::{PublicAddress, for_ticket, is_public};
pub(crate) use address::{ip_of, usable};
pub(crate) use facts::Facts;
use facts::Remembered;
pub use facts::{Diagnosis, Situation};
use pinhole::Pinholes;
use router::Router;
pub(crate) use router::routed_ips;
pub use stun::stun_servers;

/// The results that survive a restart, under [`REMEMBERED_KEY`].
const REMEMBERED: Table<Remembered> = Table::named("meta");
const REMEMBERED_KEY: &[u8] = b"reach";
/// Requested lifetime of a mapping. After a crash, the port stays open for this time.
const LIFETIME_S: u32 = 3600;
/// Interval between renewals. Each also repairs the mapping after a restart of the router, and shows a new outer address.
const RENEW_INTERVAL: Duration = Duration::from_secs(40);
/// Interval between attempts while no router has ever opened the port.
const RETRY_INTERVAL: Duration = Duration::from_secs(300);
/// Maximum time that a user waits for the router and the STUN servers. The work continues afterwards.
const REACH_OUT_LIMIT: Duration = Duration::from_secs(6);
/// Maximum delay of the node's exit by a silent router.
const CLOSE_LIMIT: Duration = Duration::from_secs(2);

/// Ways in which a node may become reachable. By default it contacts neither a router nor a server.
#[derive(Debug, Clone, Default)]
pub struct ReachOptions {
    /// Whether the router may be asked to open the port.
    pub port_mapping: bool,
    /// The address that the admin has set.
    pub public_address: Option<PublicAddress>,
    /// The setting `stun_servers`.
    pub stun_servers: Vec<String>,
    /// The default STUN servers are used only while these settings have no proxy.
    pub settings: Option<LiveSettings>,
}

/// The view of this node from the internet. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct Outside(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    facts: watch::Sender<Facts>,
    /// Starts the next round at once.
    wake: Notify,
    openings: tokio::sync::Mutex<(Router, Pinholes)>,
    /// The only nodes that may reserve a relay slot. `None` allows all.
    relay_users: Mutex<Option<BTreeSet<PeerId>>>,
    /// The nodes that have a relay slot.
    relayed: Mutex<BTreeSet<PeerId>>,
}

impl Outside {
    /// Loads the remembered results, and keeps the port open if the user has invited or joined before.
    pub(crate) fn start(options: ReachOptions, store: &Store, tasks: &Tasks) -> Self {
        let outside = Self::default();
        let remembered: Remembered =
            store.get(&REMEMBERED, REMEMBERED_KEY).ok().flatten().unwrap_or_default();
        outside.change(|facts| {
            facts.remembered = remembered;
            facts.set = options.public_address;
            facts.may_map = options.port_mapping;
        });
        tasks.spawn("port mapping", outside.clone().keep_open(options.stun_servers, options.settings));
        tasks.spawn("public address", keep_stored(outside.subscribe(), store.clone(), remembered));
        outside
    }

    pub(crate) fn facts(&self) -> Facts {
        self.0.facts.borrow().clone()
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<Facts> {
        self.0.facts.subscribe()
    }

    /// Records the consent to open the port, now and after restarts.
    pub(crate) fn allow_mapping(&self) {
        self.change(|facts| {
            if facts.is_on_network() && facts.remembered.nonce.is_none() {
                facts.remembered.nonce = Some(std::array::from_fn(|_| u32::from_le_bytes(clock::random())));
            }
        });
    }

    /// Runs a round now, and waits until the swarm lists its addresses in `place`.
    pub(crate) async fn reach_out(&self, mut place: watch::Receiver<crate::Place>) {
        if !self.facts().is_on_network() {
            return;
        }
        self.change(|facts| {
            facts.remembered.is_wanted = true;
            facts.requested += 1;
        });
        let (request, mut changes) = (self.facts().requested, self.subscribe());
        self.0.wake.notify_one();
        let done = async {
            let _ = changes.wait_for(|facts| facts.answered >= request).await;
            let addresses = self.facts().addresses();
            let is_listed = |place: &crate::Place| {
                addresses
                    .iter()
                    .all(|address| place.addresses.iter().any(|listed| listed.starts_with(address)))
            };
            let _ = place.wait_for(is_listed).await;
        };
        let _ = timeout(REACH_OUT_LIMIT, done).await;
    }

    /// Records an address that a server or the mainline DHT has seen.
    pub(crate) fn report(&self, ip: Ipv4Addr) {
        if is_public_ip(ip.into()) {
            self.change(|facts| {
                facts.remembered.ip = Some(ip.to_bits());
                facts.reported_at = Some(clock::steady());
            });
        }
    }

    /// Makes the next [`Outside::reach_out`] ask a server, even if one has just responded.
    pub(crate) fn doubt_report(&self) {
        self.change(|facts| facts.reported_at = None);
    }

    /// Records the listen addresses of the swarm, and the address that a connected member sees.
    pub(crate) fn observe<'a>(&self, listeners: impl Iterator<Item = &'a Multiaddr>, seen: Option<Ipv4Addr>) {
        let listeners: BTreeSet<_> = listeners.filter_map(Endpoint::of).collect();
        let is_new = self.0.facts.borrow().listeners != listeners;
        self.change(|facts| {
            if let Some(ip) = seen.filter(|_| seen != facts.observed) {
                facts.remembered.ip = Some(ip.to_bits());
            }
            (facts.listeners, facts.observed) = (listeners, seen);
        });
        if is_new {
            self.0.wake.notify_one();
        }
    }

    pub(crate) fn limit_relaying(&self, users: Option<BTreeSet<PeerId>>) {
        *self.0.relay_users.lock() = users;
    }

    pub(crate) fn set_relayed(&self, peer: PeerId, has_slot: bool) {
        let mut relayed = self.0.relayed.lock();
        if has_slot {
            relayed.insert(peer);
        } else {
            relayed.remove(&peer);
        }
    }

    /// Whether a node may reserve a relay slot, or renew its own.
    pub(crate) fn relays_for(&self, peer: &PeerId) -> bool {
        let is_allowed = self.0.relay_users.lock().as_ref().is_none_or(|users| users.contains(peer));
        let relayed = self.0.relayed.lock();
        is_allowed && (relayed.len() < RELAYED_NODES || relayed.contains(peer))
    }

    /// Removes all mappings. The tasks must have stopped, or they would add them again.
    pub(crate) async fn close(&self) {
        let closed = async {
            let mut openings = self.0.openings.lock().await;
            let (router, pinholes) = &mut *openings;
            tokio::join!(router.close(), pinholes.close());
        };
        if timeout(CLOSE_LIMIT, closed).await.is_err() {
            tracing::info!("the router did not confirm that the port is closed");
        }
    }

    async fn keep_open(self, given: Vec<String>, settings: Option<LiveSettings>) {
        loop {
            let before = self.facts();
            self.open_port(&before).await;
            let has_proxy = settings.as_ref().is_none_or(|settings| settings.now().source.proxy.is_some());
            let stun_servers = stun_servers(&given, has_proxy).unwrap_or_default();
            if before.requested > before.answered
                && !self.facts().has_current_address(clock::steady())
                && let Some(response) = stun::request(&stun_servers).await
            {
                self.report(response.ip);
                self.change(|facts| facts.changes_ports = response.changes_ports);
            }
            self.change(|facts| facts.answered = before.requested);
            let now = self.facts();
            let has_worked = now.remembered.ports != [None; 2] || !now.pinholes.is_empty();
            let pause = if has_worked { RENEW_INTERVAL } else { RETRY_INTERVAL };
            let _ = timeout(pause, self.0.wake.notified()).await;
        }
    }

    async fn open_port(&self, before: &Facts) {
        let Some(nonce) = before.remembered.nonce.filter(|_| before.needs_mapping()) else { return };
        let mut openings = self.0.openings.lock().await;
        let (router, pinholes) = &mut *openings;
        let (mapping, opened) = tokio::join!(
            router.open(&before.listeners, before.remembered.ports, nonce),
            pinholes.open(&before.listeners, nonce)
        );
        if mapping != before.mapping {
            let ([quic, tcp], outer) = (mapping.ports, mapping.outer);
            tracing::info!(?outer, ?tcp, ?quic, "the port mapping on the router has changed");
        }
        self.change(|facts| {
            if mapping.ports != [None; 2] {
                facts.remembered.ports = mapping.ports;
            }
            (facts.mapping, facts.pinholes) = (mapping, opened);
        });
    }

    fn change(&self, change: impl FnOnce(&mut Facts)) {
        self.0.facts.send_if_modified(|facts| {
            let before = facts.clone();
            change(facts);
            facts.remembered.ip = facts.public_ip().map(Ipv4Addr::to_bits);
            *facts != before
        });
    }
}

/// The IP address of a multiaddr, if it is a public IPv4 address.
pub(crate) fn public_ip4(address: &Multiaddr) -> Option<Ipv4Addr> {
    match ip_of(address) {
        Some(IpAddr::V4(ip)) if is_public_ip(ip.into()) => Some(ip),
        _ => None,
    }
}

async fn keep_stored(mut facts: watch::Receiver<Facts>, store: Store, mut stored: Remembered) {
    while facts.changed().await.is_ok() {
        let remembered = facts.borrow_and_update().remembered;
        if remembered == stored {
            continue;
        }
        let saved = async {
            store.put(&REMEMBERED, REMEMBERED_KEY, &remembered)?;
            store.durable().await
        };
        match saved.await {
            Ok(()) => stored = remembered,
            Err(error) => tracing::warn!("could not store the public address: {error}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listening(address: &str) -> Outside {
        let (outside, address) = (Outside::default(), address.parse::<Multiaddr>().unwrap());
        outside.change(|facts| facts.may_map = true);
        outside.observe([&address].into_iter(), None);
        outside
    }

    #[test]
    fn mapping_needs_consent_and_a_private_network() {
        let home = listening("/ip4/192.168.1.5/tcp/4150");
        assert!(!home.facts().needs_mapping());
        home.allow_mapping();
        assert!(home.facts().needs_mapping());
        for address in ["/ip4/127.0.0.1/tcp/4150", "/ip4/9.9.77.1/tcp/4150"] {
            let other = listening(address);
            other.allow_mapping();
            assert!(!other.facts().needs_mapping(), "{address}");
        }
    }

    #[test]
    fn only_public_addresses_are_remembered() {
        let home = listening("/ip4/192.168.1.5/tcp/4150");
        for ip in [[9, 9, 77, 11], [100, 64, 0, 1], [0; 4], [127, 0, 0, 1]] {
            home.report(ip.into());
        }
        assert_eq!(home.facts().public_ip(), Some(Ipv4Addr::new(9, 9, 77, 11)));
    }

    #[test]
    fn a_full_relay_refuses_only_new_nodes() {
        let (relay, newcomer) = (Outside::default(), PeerId::random());
        let relayed = [(); RELAYED_NODES].map(|()| PeerId::random());
        for peer in relayed {
            assert!(relay.relays_for(&peer));
            relay.set_relayed(peer, true);
        }
        assert!(relay.relays_for(&relayed[0]) && !relay.relays_for(&newcomer));
        relay.set_relayed(relayed[0], false);
        assert!(relay.relays_for(&newcomer));
    }
}
