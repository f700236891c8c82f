//! Opens the node's ports in the router's IPv6 firewall, by PCP (RFC 6887).
//!
//! The request must come from the address that it opens. `crab_nat` cannot choose the source address, and would use a
//! link-local one for the usual link-local router. Therefore this module writes the request itself.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv6Addr, SocketAddrV6},
    time::Duration,
};

use crab_nat::{GATEWAY_PORT, pcp::Nonce};
use futures::future::join_all;
use horahora_system::linux::routes;
use tokio::{net::UdpSocket, time::timeout};

use super::{
    LIFETIME_S,
    address::{Endpoint, Transport, is_public_ip},
};

/// Maximum number of pinholes: two addresses with two ports. Privacy extensions give a computer many addresses.
const MAX_PINHOLES: usize = 4;
const ATTEMPTS: usize = 2;
const RESPONSE_LIMIT: Duration = Duration::from_millis(400);
const VERSION: u8 = 2;
const MAP: u8 = 1;
const RESPONSE: u8 = 0x80;
/// Size of a request and a response for `MAP`, without options.
const MESSAGE_BYTES: usize = 60;

/// The pinholes of this node.
#[derive(Debug, Default)]
pub(super) struct Pinholes(Vec<Pinhole>);

#[derive(Debug, Clone, Copy)]
struct Pinhole {
    router: SocketAddrV6,
    ip: Ipv6Addr,
    listener: Endpoint,
    nonce: Nonce,
}

impl Pinholes {
    /// Creates or renews the pinholes, and returns the listeners that have one.
    pub(super) async fn open(&mut self, listeners: &BTreeSet<Endpoint>, nonce: Nonce) -> Vec<Endpoint> {
        let Some((gateway, interface)) = routes::gateway_v6() else { return Vec::new() };
        let router = SocketAddrV6::new(gateway, GATEWAY_PORT, 0, interface);
        let wanted: Vec<Pinhole> = listeners
            .iter()
            .filter_map(|listener| match listener.ip {
                IpAddr::V6(ip) if is_public_ip(listener.ip) => {
                    Some(Pinhole { router, ip, listener: *listener, nonce })
                }
                _ => None,
            })
            .take(MAX_PINHOLES)
            .collect();
        let opened = join_all(wanted.into_iter().map(|pinhole| pinhole.request(LIFETIME_S))).await;
        let opened: Vec<Pinhole> = opened.into_iter().flatten().collect();
        let listeners = opened.iter().map(|pinhole| pinhole.listener).collect();
        if !opened.is_empty() {
            self.0 = opened;
        }
        listeners
    }

    pub(super) async fn close(&mut self) {
        join_all(std::mem::take(&mut self.0).into_iter().map(Pinhole::close)).await;
    }
}

impl Pinhole {
    async fn close(self) {
        // miniupnpd 2.3.1 with nftables refuses to remove a pinhole, so the shortest lifetime is the fallback.
        if self.request(0).await.is_none() {
            self.request(1).await;
        }
    }

    /// Returns the pinhole if the router accepts the request. The lifetime 0 removes it.
    async fn request(self, lifetime_s: u32) -> Option<Self> {
        let socket = UdpSocket::bind((self.ip, 0)).await.ok()?;
        socket.connect(self.router).await.ok()?;
        let (request, mut response) = (self.encode(lifetime_s), [0; MESSAGE_BYTES]);
        for _ in 0..ATTEMPTS {
            socket.send(&request).await.ok()?;
            if let Ok(received) = timeout(RESPONSE_LIMIT, socket.recv(&mut response)).await {
                return is_success(&request, &response[..received.ok()?]).then_some(self);
            }
        }
        None
    }

    fn encode(&self, lifetime_s: u32) -> Vec<u8> {
        let protocol: u8 = match self.listener.transport {
            Transport::Quic => 17,
            Transport::Tcp => 6,
        };
        let mut bytes = vec![VERSION, MAP, 0, 0];
        bytes.extend(lifetime_s.to_be_bytes());
        bytes.extend(self.ip.octets());
        bytes.extend(self.nonce.into_iter().flat_map(u32::to_be_bytes));
        bytes.extend([protocol, 0, 0, 0]);
        // A firewall translates nothing, so the external port and address are the internal ones.
        bytes.extend([self.listener.port.to_be_bytes(); 2].concat());
        bytes.extend(self.ip.octets());
        bytes
    }
}

/// Whether the response has the result 0, and the nonce and protocol of the request.
fn is_success(request: &[u8], response: &[u8]) -> bool {
    response.len() == MESSAGE_BYTES
        && response[..2] == [VERSION, RESPONSE | MAP]
        && response[3] == 0
        && response[24..37] == request[24..37]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_matching_success_opens_a_pinhole() {
        let ip = Ipv6Addr::LOCALHOST;
        let listener = Endpoint { ip: ip.into(), transport: Transport::Tcp, port: 4150 };
        let request =
            Pinhole { router: SocketAddrV6::new(ip, 1, 0, 0), ip, listener, nonce: [1, 2, 3] }.encode(60);
        let mut response = request.clone();
        response[1] |= RESPONSE;
        assert!(is_success(&request, &response) && !is_success(&request, &response[..24]));
        for index in [0, 1, 3, 24, 36] {
            let mut wrong = response.clone();
            wrong[index] ^= 2;
            assert!(!is_success(&request, &wrong), "{index}");
        }
    }
}
