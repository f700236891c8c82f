//! Parses the address that an admin sets, and selects the addresses that are useful to other nodes.

use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddr},
    str::FromStr,
};

use libp2p::{Multiaddr, multiaddr::Protocol};

use crate::swarm::reach;

/// Maximum length of a host name or multiaddr. With the node's ID, it must fit into a ticket.
const MAX_TEXT_BYTES: usize = 150;
/// Maximum number of networks of this computer in a ticket. Those of containers often come before the real one.
const LOCAL_NETWORKS: usize = 3;
/// Number of direct addresses up to which a ticket is filled with less useful ones.
const MIN_DIRECT: usize = 4;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Transport {
    Quic,
    Tcp,
}

/// A port for each of [`TRANSPORTS`].
pub(super) type Ports = [Option<u16>; 2];

/// QUIC comes first, because it also passes routers without an open port.
pub(super) const TRANSPORTS: [Transport; 2] = [Transport::Quic, Transport::Tcp];

impl Transport {
    pub(super) fn at(self, host: Multiaddr, port: u16) -> Multiaddr {
        match self {
            Self::Quic => host.with(Protocol::Udp(port)).with(Protocol::QuicV1),
            Self::Tcp => host.with(Protocol::Tcp(port)),
        }
    }
}

/// A direct address with an IP address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Endpoint {
    pub(super) ip: IpAddr,
    pub(super) transport: Transport,
    pub(super) port: u16,
}

impl Endpoint {
    pub(super) fn of(address: &Multiaddr) -> Option<Self> {
        let parts: Vec<_> = address.iter().collect();
        let (transport, port) = match parts[..] {
            [_, Protocol::Tcp(port)] => (Transport::Tcp, port),
            [_, Protocol::Udp(port), Protocol::QuicV1] => (Transport::Quic, port),
            _ => return None,
        };
        Some(Self { ip: ip_of(address)?, transport, port })
    }
}

/// The value of `--public-address`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicAddress(Form);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Form {
    Host(Multiaddr, Option<u16>),
    Complete(Multiaddr),
}

impl PublicAddress {
    /// The addresses for the transports that have a port. A port that the admin has set replaces these.
    pub(super) fn addresses(&self, ports: Ports) -> Vec<Multiaddr> {
        match &self.0 {
            Form::Host(host, set) => with_ports(host, ports.map(|port| port.map(|port| set.unwrap_or(port)))),
            Form::Complete(address) => vec![address.clone()],
        }
    }
}

impl FromStr for PublicAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let form = if text.starts_with('/') { complete(text) } else { host_and_port(text) };
        form.filter(|_| text.len() <= MAX_TEXT_BYTES).map(Self).ok_or_else(|| {
            format!("{text:?} is not an address such as attic.example, 203.0.113.5:4150 or /dns4/attic.example/tcp/4150")
        })
    }
}

/// Whether an address of a node is one on the internet.
#[must_use]
pub fn is_public(address: &str) -> bool {
    address.parse().is_ok_and(|address: Multiaddr| reach(&address) == 2)
}

/// Selects this node's addresses for a ticket: some of each kind, so that many of one kind cannot displace the others.
/// Loopback addresses are used only if there is no other direct one.
#[must_use]
pub fn for_ticket(all: &[String]) -> Vec<String> {
    let (relayed, mut direct): (Vec<&String>, Vec<&String>) =
        all.iter().partition(|address| address.contains("/p2p-circuit"));
    let is_loopback = |address: &str| address.parse().is_ok_and(|address: Multiaddr| reach(&address) == 0);
    if !direct.iter().all(|address| is_loopback(address)) {
        direct.retain(|address| !is_loopback(address));
    }
    let (public, local): (Vec<&String>, Vec<&String>) =
        direct.iter().copied().partition(|address| is_public(address));
    let (ip6, others): (Vec<&String>, Vec<&String>) =
        public.into_iter().partition(|address| address.starts_with("/ip6/"));
    let mut chosen: Vec<&String> = others.into_iter().take(2).chain(ip6.into_iter().take(2)).collect();
    let mut hosts = BTreeSet::new();
    let local =
        local.into_iter().filter(|address| hosts.insert(address.split('/').nth(2).map(str::to_owned)));
    chosen.extend(local.take(LOCAL_NETWORKS));
    for address in direct {
        if chosen.len() < MIN_DIRECT && !chosen.contains(&address) {
            chosen.push(address);
        }
    }
    chosen.into_iter().chain(relayed.into_iter().take(2)).cloned().collect()
}

/// The addresses of another node that could work: those with at least the widest scope of the `own` ones. Private addresses
/// of another network are useless, and trying them delays the others. Nodes with the same public address share a network.
pub(crate) fn usable(own: &[Multiaddr], addresses: &[String]) -> Vec<String> {
    let parsed: Vec<(&String, Multiaddr)> =
        addresses.iter().filter_map(|text| Some((text, text.parse().ok()?))).collect();
    let direct_ip = |address: &Multiaddr| {
        super::public_ip4(address).filter(|_| !address.iter().any(|part| part == Protocol::P2pCircuit))
    };
    let own_ips: BTreeSet<_> = own.iter().filter_map(direct_ip).collect();
    let is_neighbour =
        parsed.iter().filter_map(|(_, address)| direct_ip(address)).any(|ip| own_ips.contains(&ip));
    let scope = if is_neighbour { 1 } else { own.iter().map(reach).max().unwrap_or(0) };
    parsed.into_iter().filter(|(_, address)| reach(address) >= scope).map(|(text, _)| text.clone()).collect()
}

pub(crate) fn ip_of(address: &Multiaddr) -> Option<IpAddr> {
    match address.iter().next()? {
        Protocol::Ip4(ip) => Some(ip.into()),
        Protocol::Ip6(ip) => Some(ip.into()),
        _ => None,
    }
}

pub(super) fn is_public_ip(ip: IpAddr) -> bool {
    let is_reserved =
        matches!(ip, IpAddr::V4(ip) if matches!(ip.octets(), [0 | 240..=255, ..] | [192, 0, 0, _]));
    !is_reserved && !ip.is_unspecified() && !ip.is_multicast() && reach(&Multiaddr::from(ip)) == 2
}

pub(super) fn with_ports(host: &Multiaddr, ports: Ports) -> Vec<Multiaddr> {
    TRANSPORTS
        .into_iter()
        .zip(ports)
        .filter_map(|(transport, port)| Some(transport.at(host.clone(), port?)))
        .collect()
}

/// The first port of each transport.
pub(super) fn ports_of<'a>(listeners: impl Iterator<Item = &'a Endpoint>) -> Ports {
    let listeners: Vec<_> = listeners.collect();
    TRANSPORTS.map(|transport| listeners.iter().find(|one| one.transport == transport).map(|one| one.port))
}

fn complete(text: &str) -> Option<Form> {
    let address: Multiaddr = text.parse().ok()?;
    let parts: Vec<_> = address.iter().filter(|part| !matches!(part, Protocol::P2p(_))).collect();
    let (host, rest) = parts.split_first()?;
    let is_host = matches!(host, Protocol::Dns(_) | Protocol::Dns4(_) | Protocol::Dns6(_))
        || ip_of(&address).is_some_and(|ip| !ip.is_unspecified());
    let has_port = matches!(rest, [Protocol::Tcp(1..)] | [Protocol::Udp(1..), Protocol::QuicV1]);
    (is_host && has_port).then(|| Form::Complete(parts.iter().cloned().collect()))
}

fn host_and_port(text: &str) -> Option<Form> {
    let of_ip = |ip: IpAddr, port: Option<u16>| {
        (!ip.is_unspecified() && port != Some(0)).then(|| Form::Host(Multiaddr::from(ip), port))
    };
    if let Ok(socket) = text.parse::<SocketAddr>() {
        return of_ip(socket.ip(), Some(socket.port()));
    }
    if let Ok(ip) = text.trim_matches(['[', ']']).parse::<IpAddr>() {
        return of_ip(ip, None);
    }
    let (name, port) = match text.split_once(':') {
        Some((name, port)) => (name, Some(port.parse::<u16>().ok().filter(|port| *port > 0)?)),
        None => (text, None),
    };
    let is_label =
        |label: &str| !label.is_empty() && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    let is_name = name.split('.').all(is_label) && name.contains(|c: char| c.is_ascii_alphabetic());
    is_name
        .then(|| Form::Host(Multiaddr::empty().with(Protocol::Dns(name.to_ascii_lowercase().into())), port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_public_address_has_several_notations() {
        for (text, first) in [
            ("Attic.example", "/dns/attic.example/udp/4150/quic-v1"),
            ("attic.example:5000", "/dns/attic.example/udp/5000/quic-v1"),
            ("203.0.113.5", "/ip4/203.0.113.5/udp/4150/quic-v1"),
            ("2001:db8::1", "/ip6/2001:db8::1/udp/4150/quic-v1"),
            ("[2001:db8::1]:5000", "/ip6/2001:db8::1/udp/5000/quic-v1"),
            ("/dns4/attic.example/tcp/1", "/dns4/attic.example/tcp/1"),
        ] {
            let addresses = text.parse::<PublicAddress>().unwrap().addresses([Some(4150); 2]);
            assert_eq!(addresses[0].to_string(), first);
        }
        for text in ["", "https://attic.example", "a b", "0.0.0.0", "1.2.3", "attic:0", "/ip4/203.0.113.5"] {
            assert!(text.parse::<PublicAddress>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_ticket_keeps_each_kind_of_address() {
        let hosts = [
            "ip4/9.9.77.11",
            "ip6/2001:db8::1",
            "ip6/2001:db8::2",
            "ip4/172.17.0.1",
            "ip4/192.168.1.5",
            "ip4/127.0.0.1",
        ];
        let all = hosts.map(|host| [format!("/{host}/tcp/1"), format!("/{host}/udp/1/quic-v1")]).concat();
        assert_eq!(for_ticket(&all), [0, 1, 2, 3, 6, 8].map(|index| all[index].clone()));
        assert_eq!(for_ticket(&all[10..]), all[10..]);
    }

    #[test]
    fn private_addresses_are_usable_only_behind_the_same_router() {
        let own: [Multiaddr; 1] = ["/ip4/9.9.77.11/tcp/1".parse().unwrap()];
        let of = |public: &str| [format!("/ip4/{public}/tcp/2"), "/ip4/192.168.1.6/tcp/1".to_owned()];
        assert_eq!(usable(&own, &of("9.9.77.11")).len(), 2);
        assert_eq!(usable(&own, &of("9.9.77.12")).len(), 1);
    }
}
