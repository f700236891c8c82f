//! Orders and limits addresses. Each container adds a network interface, so a computer can have hundreds of addresses.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr},
};

use libp2p::{Multiaddr, PeerId, multiaddr::Protocol};

use super::{
    dial::reach,
    lines::{is_circuit, through},
};
use crate::reach::ip_of;

/// Maximum number of addresses of one [`Kind`] in a message: TCP and QUIC in three networks.
const PER_KIND: usize = 6;
/// Maximum numbers of TCP and QUIC ports in a reachability test. They are tried in turn, for up to 10 s and 5 s each, and a
/// test has 30 s.
const TESTED_PORTS: [usize; 2] = [2, 1];

/// Addresses of one kind can replace each other.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Direct { scope: u8, is_ip6: bool },
    Relayed(PeerId),
}

/// Sort key that puts wide scopes first. In each scope, the addresses with which this computer reaches the internet
/// (`routed`) lead. Those that end in 1 come last: the computer is the gateway of such a network, as for containers.
pub(super) fn preference(address: &Multiaddr, routed: &[IpAddr]) -> (Reverse<u8>, bool, bool, String) {
    let ip = ip_of(address);
    let is_gateway = match ip {
        Some(IpAddr::V4(ip)) => ip.octets()[3] == 1,
        Some(IpAddr::V6(ip)) => ip.segments()[4..] == [0, 0, 0, 1],
        None => false,
    };
    (Reverse(reach(address)), ip.is_none_or(|ip| !routed.contains(&ip)), is_gateway, address.to_string())
}

/// The best few addresses of each kind. The kinds take turns, so that a shortened list still has all of them.
pub(super) fn choose<'a>(all: impl Iterator<Item = &'a Multiaddr>, routed: &[IpAddr]) -> Vec<Multiaddr> {
    let mut all: Vec<_> = all.filter(|address| !is_link_local(address)).collect();
    all.sort_by_cached_key(|address| preference(address, routed));
    let (mut counts, mut turns) = (BTreeMap::<Kind, usize>::new(), vec![Vec::new(); PER_KIND]);
    for address in all {
        let is_ip6 = ip_of(address).is_some_and(|ip| ip.is_ipv6());
        let kind = through(address).map_or(Kind::Direct { scope: reach(address), is_ip6 }, Kind::Relayed);
        let count = counts.entry(kind).or_default();
        if let Some(turn) = turns.get_mut(*count) {
            turn.push(address.clone());
        }
        *count += 1;
    }
    turns.concat()
}

/// The addresses for a reachability test, from those of this node, best first. Only their ports count, because the testing
/// node replaces the IP address by the one that it sees.
pub(crate) fn to_test<'a>(own: impl IntoIterator<Item = &'a Multiaddr>) -> Vec<Multiaddr> {
    let mut tested = [Vec::new(), Vec::new()];
    for address in own.into_iter().filter(|address| !is_circuit(address)) {
        let Some(address) = address.replace(0, |_| Some(Protocol::Ip4(Ipv4Addr::UNSPECIFIED))) else {
            continue;
        };
        let transport = usize::from(address.iter().any(|part| part == Protocol::QuicV1));
        if tested[transport].len() < TESTED_PORTS[transport] && !tested[transport].contains(&address) {
            tested[transport].push(address);
        }
    }
    tested.concat()
}

/// Whether this is a link-local IPv6 address, which is useless without the name of the interface (RFC 4007).
pub(super) fn is_link_local(address: &Multiaddr) -> bool {
    matches!(address.iter().next(), Some(Protocol::Ip6(ip)) if ip.is_unicast_link_local())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn both(host: &str) -> [Multiaddr; 2] {
        [format!("{host}/tcp/4150"), format!("{host}/udp/4150/quic-v1")].map(|text| text.parse().unwrap())
    }

    /// The addresses of a computer with a hundred networks for containers, followed by these.
    fn with_containers(hosts: &[&str]) -> Vec<Multiaddr> {
        let network =
            |n| [format!("/ip4/10.0.{n}.1"), format!("/ip6/fd00:{n}::1"), format!("/ip6/fe80::{n}")];
        let hosts = (0..100).flat_map(network).chain(hosts.iter().map(ToString::to_string));
        hosts.flat_map(|host| both(&host)).collect()
    }

    #[test]
    fn containers_do_not_displace_the_real_networks() {
        let real = ["/ip4/9.9.9.9", "/ip6/2a0f::5", "/ip4/192.168.1.1", "/ip4/127.0.0.1"];
        let all = with_containers(&[real.as_slice(), &["/ip4/100.64.0.7"]].concat());
        let chosen = choose(all.iter(), &[Ipv4Addr::new(192, 168, 1, 1).into()]);
        for address in real.into_iter().flat_map(both) {
            assert!(chosen[..10].contains(&address), "{address} is not in {chosen:?}");
        }
        assert!(both("/ip4/100.64.0.7").iter().all(|vpn| chosen.contains(vpn)), "{chosen:?}");
        assert!(!chosen.iter().any(is_link_local));
    }

    #[test]
    fn the_longest_choice_fills_about_half_a_message_of_identify() {
        let (mut all, node) = (with_containers(&[]), PeerId::random());
        for relay in [PeerId::random(), PeerId::random()] {
            for n in 0..100 {
                let direct = [both(&format!("/ip6/2a0f::{n}")), both(&format!("/ip4/9.9.9.{n}"))].concat();
                let circuit = direct[1].clone().with(Protocol::P2p(relay)).with(Protocol::P2pCircuit);
                all.extend(direct.into_iter().chain([circuit.with(Protocol::P2p(node))]));
            }
        }
        let bytes: usize = choose(all.iter(), &[]).iter().map(|address| address.len() + 2).sum();
        assert!(bytes < 2_100, "{bytes}");
    }

    #[test]
    fn a_test_names_each_port_once_and_the_published_ones_first() {
        let published = ["/dns/attic.example/tcp/5000", "/ip4/9.9.9.9/udp/5001/quic-v1"]
            .map(|text| text.parse::<Multiaddr>().unwrap());
        let tested: Vec<_> =
            to_test(published.iter().chain(&with_containers(&[]))).iter().map(ToString::to_string).collect();
        assert_eq!(
            tested,
            ["/ip4/0.0.0.0/tcp/5000", "/ip4/0.0.0.0/tcp/4150", "/ip4/0.0.0.0/udp/5001/quic-v1"]
        );
    }
}
