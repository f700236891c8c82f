//! Chooses the addresses for a contact, and explains why two lists of addresses give no connection.

use horahora_protocol::rendezvous::{Contact, MAX_ADDRESS_BYTES, MAX_ADDRESSES};
use libp2p::{Multiaddr, multiaddr::Protocol};
use serde_bytes::ByteBuf;

use crate::swarm::reach;

/// Scope of an address on the internet. See [`reach`].
pub(super) const PUBLIC: u8 = 2;
/// Maximum number of addresses per IP version, so that many IPv6 addresses leave space for IPv4.
const MAX_PER_VERSION: usize = 3;

/// Probable reason why two nodes could not connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Obstacle {
    OwnAddressUnknown,
    OtherAddressUnknown,
    NoCommonIpVersion,
    /// The other node is off, a router picks random ports, or a firewall blocks UDP.
    NoResponse,
}

/// This node's QUIC addresses for a contact. Loopback addresses are included only if there are no others.
pub(super) fn for_contact(own: &[String]) -> Vec<ByteBuf> {
    let mut all = parse(own);
    all.sort_by_key(|address| std::cmp::Reverse(reach(address)));
    if all.iter().any(|address| reach(address) > 0) {
        all.retain(|address| reach(address) > 0);
    }
    let mut chosen: Vec<Multiaddr> = Vec::new();
    for address in all {
        let similar = chosen.iter().filter(|other| versions(other) == versions(&address)).count();
        if similar < MAX_PER_VERSION && address.len() <= MAX_ADDRESS_BYTES && !chosen.contains(&address) {
            chosen.push(address);
        }
    }
    chosen.iter().take(MAX_ADDRESSES).map(|address| ByteBuf::from(address.to_vec())).collect()
}

/// The QUIC addresses of a contact, as text.
pub(super) fn from_contact(contact: &Contact) -> Vec<String> {
    let all = contact.addresses.iter().filter_map(|bytes| Multiaddr::try_from(bytes.to_vec()).ok());
    all.filter_map(|address| direct_quic(&address)).map(|address| address.to_string()).collect()
}

/// Adds the public address of a QUIC connection to those that the peer reported. A node behind a router may not have
/// that address, and only that address works after a restart. The first two stay in place, because tickets use them.
pub(crate) fn keep_observed(reported: &mut Vec<String>, remote: Option<&Multiaddr>) {
    let observed = remote.and_then(direct_quic).filter(|address| reach(address) == PUBLIC);
    if let Some(text) = observed.map(|address| address.to_string()).filter(|text| !reported.contains(text)) {
        reported.insert(reported.len().min(2), text);
    }
}

pub(super) fn obstacle(own: &[String], theirs: &[String]) -> Obstacle {
    let public = |texts: &[String]| {
        let all = parse(texts);
        all.iter().filter(|address| reach(address) == PUBLIC).fold(0, |sum, address| sum | versions(address))
    };
    match (public(own), public(theirs)) {
        (0, _) => Obstacle::OwnAddressUnknown,
        (_, 0) => Obstacle::OtherAddressUnknown,
        (own, theirs) if own & theirs == 0 => Obstacle::NoCommonIpVersion,
        _ => Obstacle::NoResponse,
    }
}

fn parse(texts: &[String]) -> Vec<Multiaddr> {
    texts.iter().filter_map(|text| direct_quic(&text.parse::<Multiaddr>().ok()?)).collect()
}

/// The address without its `/p2p/` part, if it is a QUIC address without a relay.
fn direct_quic(address: &Multiaddr) -> Option<Multiaddr> {
    let parts: Vec<_> = address.iter().filter(|part| !matches!(part, Protocol::P2p(_))).collect();
    let is_quic = matches!(parts.as_slice(), [_, Protocol::Udp(_), Protocol::QuicV1]);
    (is_quic && versions(address) != 0).then(|| parts.into_iter().collect())
}

/// IP versions of an address as bits: 1 for IPv4, 2 for IPv6.
fn versions(address: &Multiaddr) -> u8 {
    match address.iter().next() {
        Some(Protocol::Ip4(_) | Protocol::Dns4(_)) => 1,
        Some(Protocol::Ip6(_) | Protocol::Dns6(_)) => 2,
        Some(Protocol::Dns(_)) => 3,
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn quic(host: &str) -> Vec<String> {
        vec![format!("{host}/udp/4150/quic-v1")]
    }

    #[test]
    fn the_obstacle_names_the_missing_address() {
        let (private, v4, v6) = (quic("/ip4/10.0.0.2"), quic("/ip4/203.0.113.1"), quic("/ip6/2001:db8::1"));
        assert_eq!(obstacle(&private, &v4), Obstacle::OwnAddressUnknown);
        assert_eq!(obstacle(&v4, &private), Obstacle::OtherAddressUnknown);
        assert_eq!(obstacle(&v4, &v6), Obstacle::NoCommonIpVersion);
        assert_eq!(obstacle(&v4, &v4), Obstacle::NoResponse);
    }

    #[test]
    fn many_ipv6_addresses_leave_space_for_ipv4() {
        let mut own: Vec<_> = (1..9).flat_map(|n| quic(&format!("/ip6/2001:db8::{n}"))).collect();
        own.push("/ip4/203.0.113.1/tcp/4150".to_owned());
        own.extend(quic("/ip4/127.0.0.1"));
        own.extend(quic("/ip4/203.0.113.1"));
        let chosen = for_contact(&own);
        assert_eq!(chosen.len(), MAX_PER_VERSION + 1);
        let last = Multiaddr::try_from(chosen[MAX_PER_VERSION].to_vec()).unwrap();
        assert_eq!(vec![last.to_string()], quic("/ip4/203.0.113.1"));
    }
}
