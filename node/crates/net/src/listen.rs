//! Opens the listen addresses of the node, and refuses those that another program uses.
//!
//! Hole punching needs outgoing connections from the listening port, so libp2p sets `SO_REUSEPORT` on its TCP sockets. Linux then
//! also lets a second node listen on the same port, and gives each of the two some of the connections.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
    os::fd::OwnedFd,
};

use anyhow::{Result, anyhow};
use libp2p::{Multiaddr, Swarm, TransportError, multiaddr::Protocol};
use rustix::net::{AddressFamily, SocketFlags, SocketType, bind, listen, socket_with, sockopt};
use thiserror::Error;

use super::behaviour::Behaviour;

/// Default port of a node.
pub const PORT: u16 = 4150;

/// Reason why the node cannot listen on an address, with the next step.
#[derive(Debug, Error)]
#[error("{message}")]
pub struct ListenError {
    /// Kind of the system's error.
    pub kind: io::ErrorKind,
    message: String,
}

impl ListenError {
    /// Explains an error of the system. `option` is the option that sets the address.
    #[must_use]
    pub fn new(error: &io::Error, address: SocketAddr, option: &str) -> Self {
        let message = match error.kind() {
            io::ErrorKind::AddrInUse => {
                format!(
                    "{address} is in use by another program or node; stop it, or choose another port with {option}"
                )
            }
            io::ErrorKind::PermissionDenied => format!(
                "no permission to listen on port {}, because ports below 1024 are reserved for root; choose a higher port with {option}",
                address.port()
            ),
            io::ErrorKind::AddrNotAvailable => format!(
                "this computer does not have the address {}; choose one of its own addresses with {option}, or {} for all of them",
                address.ip(),
                if address.is_ipv4() {
                    IpAddr::from(Ipv4Addr::UNSPECIFIED)
                } else {
                    Ipv6Addr::UNSPECIFIED.into()
                }
            ),
            _ => format!("could not listen on {address} ({error}); choose another address with {option}"),
        };
        Self { kind: error.kind(), message }
    }

    fn unsupported(address: &Multiaddr) -> Self {
        let message = format!(
            "cannot listen on {address}; use an address such as /ip4/0.0.0.0/tcp/{PORT} or /ip4/0.0.0.0/udp/{PORT}/quic-v1 with --listen"
        );
        Self { kind: io::ErrorKind::InvalidInput, message }
    }
}

/// Listens on the given addresses, or else on the default ones. Returns whether the port changes with each start, because the
/// default one is in use.
pub(super) fn open(swarm: &mut Swarm<Behaviour>, given: Vec<Multiaddr>) -> Result<bool> {
    let (addresses, reserved, port_changes) = if given.is_empty() {
        let default = default_addresses(PORT);
        match reserve(&default) {
            Ok(reserved) => (default, reserved, false),
            Err(error) => {
                tracing::info!("using a free port for other nodes: {error}");
                (default_addresses(0), vec![], true)
            }
        }
    } else {
        let reserved = reserve(&given)?;
        (given, reserved, false)
    };
    for address in addresses {
        swarm.listen_on(address.clone()).map_err(|error| match error {
            TransportError::MultiaddrNotSupported(_) => ListenError::unsupported(&address).into(),
            // The transport errors repeat each other, so show only the innermost one.
            TransportError::Other(error) => {
                let cause = anyhow::Error::new(error).root_cause().to_string();
                anyhow!("could not listen on {address} ({cause}); choose another address with --listen")
            }
        })?;
    }
    drop(reserved);
    Ok(port_changes)
}

/// Makes sure that no other program uses the addresses. The result keeps other nodes away until libp2p listens.
fn reserve(addresses: &[Multiaddr]) -> Result<Vec<(SocketAddr, OwnedFd)>, ListenError> {
    let mut reserved = Vec::<(SocketAddr, OwnedFd)>::new();
    for (address, kind) in addresses.iter().filter_map(socket_address) {
        let is_any = |one: &SocketAddr| one.ip().is_unspecified();
        let overlaps = |one: &SocketAddr| {
            let same_ip = one.ip() == address.ip() || is_any(one) || is_any(&address);
            one.is_ipv4() == address.is_ipv4() && one.port() == address.port() && same_ip
        };
        if address.port() == 0
            || (kind == SocketType::STREAM && reserved.iter().any(|(one, _)| overlaps(one)))
        {
            continue;
        }
        let socket =
            bind_alone(address, kind).map_err(|error| ListenError::new(&error, address, "--listen"))?;
        // libp2p's QUIC sockets have no SO_REUSEPORT, so they need the address for themselves.
        if kind == SocketType::STREAM {
            reserved.push((address, socket));
        }
    }
    Ok(reserved)
}

/// Binds a socket. This fails if another program uses the address, even with `SO_REUSEPORT`.
fn bind_alone(address: SocketAddr, kind: SocketType) -> io::Result<OwnedFd> {
    let family = if address.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let socket = socket_with(family, kind, SocketFlags::CLOEXEC, None)?;
    if address.is_ipv6() {
        sockopt::set_ipv6_v6only(&socket, true)?;
    }
    if kind == SocketType::STREAM {
        // Connections of the previous run may still be closing.
        sockopt::set_socket_reuseaddr(&socket, true)?;
    }
    bind(&socket, &address)?;
    if kind == SocketType::STREAM {
        listen(&socket, 1)?;
        // From now on libp2p can bind the address as well, because it sets the same option.
        sockopt::set_socket_reuseport(&socket, true)?;
    }
    Ok(socket)
}

/// The IP address and port of a TCP or QUIC address.
fn socket_address(address: &Multiaddr) -> Option<(SocketAddr, SocketType)> {
    let mut parts = address.iter();
    let ip = match parts.next()? {
        Protocol::Ip4(ip) => IpAddr::from(ip),
        Protocol::Ip6(ip) => ip.into(),
        _ => return None,
    };
    match parts.next()? {
        Protocol::Tcp(port) => Some((SocketAddr::new(ip, port), SocketType::STREAM)),
        Protocol::Udp(port) => Some((SocketAddr::new(ip, port), SocketType::DGRAM)),
        _ => None,
    }
}

/// TCP and QUIC addresses on all interfaces.
fn default_addresses(port: u16) -> Vec<Multiaddr> {
    let ip6 = UdpSocket::bind((Ipv6Addr::LOCALHOST, 0)).is_ok();
    let hosts = ["/ip4/0.0.0.0", "/ip6/::"].into_iter().take(if ip6 { 2 } else { 1 });
    hosts
        .flat_map(|host| [format!("{host}/tcp/{port}"), format!("{host}/udp/{port}/quic-v1")])
        .map(|address| address.parse().expect("made of fixed parts"))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn an_address_in_use_is_refused_even_with_port_reuse() {
        let other = bind_alone("127.0.0.1:0".parse().unwrap(), SocketType::STREAM).unwrap();
        let port = TcpListener::from(other.try_clone().unwrap()).local_addr().unwrap().port();
        let listen = |host: &str| format!("/ip4/{host}/tcp/{port}").parse::<Multiaddr>().unwrap();
        for host in ["127.0.0.1", "0.0.0.0"] {
            let error = reserve(&[listen(host)]).unwrap_err();
            assert_eq!(error.kind, io::ErrorKind::AddrInUse);
            assert!(error.to_string().starts_with(&format!("{host}:{port} is in use")), "{error}");
        }
        drop(other);
        // The addresses of one node may overlap.
        assert_eq!(reserve(&[listen("127.0.0.1"), listen("0.0.0.0"), listen("127.0.0.1")]).unwrap().len(), 1);
    }
}
