//! Maps the node's IPv4 ports on the router, by PCP, NAT-PMP or UPnP. None of the requests uses a proxy.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
    num::NonZeroU16,
    time::Duration,
};

use crab_nat::{
    InternetProtocol, PortMapping, PortMappingOptions, PortMappingType, TimeoutConfig, natpmp, pcp,
};
use futures::future::join_all;
use horahora_system::linux::routes;
use tokio::time::sleep;

use super::{
    LIFETIME_S,
    address::{Endpoint, Ports, TRANSPORTS, Transport, is_public_ip, ports_of},
    upnp::{self, Service},
};

/// Four requests in 3.75 seconds, while the search for UPnP runs. A user waits for the result.
const TIMEOUTS: TimeoutConfig =
    TimeoutConfig { initial_timeout: Duration::from_millis(250), max_retries: 3, max_retry_timeout: None };
/// Delay of the search for UPnP. Most routers with PCP or NAT-PMP have responded by then.
const SEARCH_DELAY: Duration = Duration::from_millis(250);
/// An address outside every home network (RFC 5737). It only selects a route, and no packet is sent to it.
const ELSEWHERE: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);
/// The same for IPv6 (RFC 3849).
const ELSEWHERE_V6: Ipv6Addr = Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1);

/// The response of the router.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Mapping {
    /// The router's outer address, which can be private.
    pub(super) outer: Option<Ipv4Addr>,
    /// Whether the router has responded. Behind another NAT, miniupnpd does so without an address.
    pub(super) has_responded: bool,
    /// The external ports.
    pub(super) ports: Ports,
}

/// The mappings of this node.
#[derive(Debug, Default)]
pub(super) struct Router {
    /// Mappings by PCP or NAT-PMP.
    leases: Vec<PortMapping>,
    upnp: Option<(Service, Ports)>,
}

#[derive(Debug, Clone, Copy)]
struct Request {
    gateway: Ipv4Addr,
    client: Ipv4Addr,
    internal: Ports,
    preferred: Ports,
    nonce: pcp::Nonce,
}

impl Router {
    /// Creates or renews the mappings. Only ports of `listeners` are mapped, so never the one of the web interface.
    pub(super) async fn open(
        &mut self,
        listeners: &BTreeSet<Endpoint>,
        preferred: Ports,
        nonce: pcp::Nonce,
    ) -> Mapping {
        let Some((gateway, client)) = route() else { return Mapping::default() };
        let internal = ports_of(listeners.iter().filter(|one| one.ip == IpAddr::V4(client)));
        if internal == [None; 2] {
            return Mapping::default();
        }
        let request = Request { gateway, client, internal, preferred, nonce };
        if let Some((known, _)) = self.upnp.clone().filter(|(known, _)| known.ip() == IpAddr::V4(gateway)) {
            let mapping = self.by_upnp(vec![known], request).await;
            if mapping.ports != [None; 2] {
                return mapping;
            }
        }
        let by_lease = async {
            let mapping = self.by_pcp_or_natpmp(request).await;
            // An open port ends the search.
            if mapping.ports == [None; 2] { Ok(mapping) } else { Err(mapping) }
        };
        // A restarted router often has another port for UPnP, so a known one is searched again.
        let search = async {
            sleep(SEARCH_DELAY).await;
            Ok(upnp::search(client, gateway, upnp::MULTICAST).await)
        };
        let (first, services) = match tokio::try_join!(by_lease, search) {
            Ok((first, services)) if !services.is_empty() => (first, services),
            Ok((mapping, _)) | Err(mapping) => return mapping,
        };
        let second = self.by_upnp(services, request).await;
        Mapping { outer: second.outer.or(first.outer), ..second }
    }

    pub(super) async fn close(&mut self) {
        let (leases, upnp) = (std::mem::take(&mut self.leases), self.upnp.take());
        let by_upnp = async {
            let Some((service, ports)) = upnp else { return };
            for (transport, port) in TRANSPORTS.into_iter().zip(ports) {
                if let Some(port) = port {
                    service.remove(transport, port).await;
                }
            }
        };
        // A mapping that the router does not remove expires.
        let _ = tokio::join!(join_all(leases.into_iter().map(PortMapping::try_drop)), by_upnp);
    }

    async fn by_pcp_or_natpmp(&mut self, request: Request) -> Mapping {
        let (quic, tcp, outer) = tokio::join!(
            by_pcp(request, 0),
            by_pcp(request, 1),
            natpmp::external_address(request.gateway.into(), Some(TIMEOUTS))
        );
        let mut leases = [quic, tcp];
        for (index, lease) in leases.iter_mut().enumerate() {
            if lease.is_none() && outer.is_ok() {
                *lease = by_natpmp(request, index).await;
            }
        }
        let of_pcp = leases.iter().flatten().find_map(|lease| match lease.mapping_type() {
            PortMappingType::Pcp { external_ip, .. } => ip4(external_ip),
            PortMappingType::NatPmp => None,
        });
        let ports = leases.each_ref().map(|lease| lease.as_ref().map(|lease| lease.external_port().get()));
        if ports != [None; 2] {
            self.leases = leases.into_iter().flatten().collect();
            self.upnp = None;
        }
        let has_responded = matches!(outer, Ok(_) | Err(natpmp::Failure::NetworkFailure));
        Mapping { outer: of_pcp.or(outer.ok().and_then(|ip| ip4(ip.into()))), has_responded, ports }
    }

    /// Uses the first service that opens a port.
    async fn by_upnp(&mut self, services: Vec<Service>, request: Request) -> Mapping {
        let mut candidates = Vec::new();
        for service in services {
            candidates.push((service.outer_ip().await.and_then(ip4), service));
        }
        // The service of an unused connection has no address, but may accept mappings.
        if candidates.iter().any(|(outer, _)| outer.is_some()) {
            candidates.retain(|(outer, _)| outer.is_some());
        }
        candidates.sort_by_key(|(outer, _)| !outer.is_some_and(|ip| is_public_ip(ip.into())));
        let best_outer = candidates.first().and_then(|(outer, _)| *outer);
        let mapped = self.upnp.as_ref().map_or([None; 2], |(_, ports)| *ports);
        for (outer, service) in candidates {
            let mut ports = [None; 2];
            for (index, transport) in TRANSPORTS.into_iter().enumerate() {
                let Some(internal) = request.internal[index] else { continue };
                let local = SocketAddr::from((request.client, internal));
                ports[index] = service.add(transport, local, request.preferred[index], mapped[index]).await;
            }
            if ports != [None; 2] {
                self.upnp = Some((service, ports));
                return Mapping { outer, has_responded: true, ports };
            }
        }
        Mapping { outer: best_outer, has_responded: true, ports: [None; 2] }
    }
}

/// The router and this computer's address in its network. `None` if the traffic leaves through a VPN, because a mapping
/// would reveal the address that the VPN hides.
fn route() -> Option<(Ipv4Addr, Ipv4Addr)> {
    let source = |target: Ipv4Addr| ip4(source_for(target.into())?);
    let gateway = routes::gateway_v4()?;
    let client = source(gateway)?;
    (source(ELSEWHERE) == Some(client)).then_some((gateway, client))
}

/// The addresses of this computer from which its packets leave for the internet.
pub(crate) fn routed_ips() -> Vec<IpAddr> {
    [ELSEWHERE.into(), ELSEWHERE_V6.into()].into_iter().filter_map(source_for).collect()
}

fn source_for(target: IpAddr) -> Option<IpAddr> {
    let any: IpAddr =
        if target.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect((target, crab_nat::GATEWAY_PORT)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// The protocol, internal port and options for one of [`TRANSPORTS`]. If the port is taken, the router chooses another.
fn lease_request(
    request: Request,
    index: usize,
) -> Option<(InternetProtocol, NonZeroU16, PortMappingOptions)> {
    let internal = NonZeroU16::new(request.internal[index]?)?;
    let protocol = match TRANSPORTS[index] {
        Transport::Quic => InternetProtocol::Udp,
        Transport::Tcp => InternetProtocol::Tcp,
    };
    let options = PortMappingOptions {
        external_port: request.preferred[index].and_then(NonZeroU16::new).or(Some(internal)),
        lifetime_seconds: Some(LIFETIME_S),
        timeout_config: Some(TIMEOUTS),
    };
    Some((protocol, internal, options))
}

async fn by_pcp(request: Request, index: usize) -> Option<PortMapping> {
    let (protocol, internal, options) = lease_request(request, index)?;
    let base = pcp::BaseMapRequest::new(request.gateway.into(), request.client.into(), protocol, internal);
    let lease = pcp::port_mapping(base, Some(request.nonce), None, options).await;
    lease.inspect_err(|error| tracing::debug!("could not map the port by PCP: {error}")).ok()
}

async fn by_natpmp(request: Request, index: usize) -> Option<PortMapping> {
    let (protocol, internal, options) = lease_request(request, index)?;
    let lease = natpmp::port_mapping(request.gateway.into(), protocol, internal, options).await;
    lease.inspect_err(|error| tracing::debug!("could not map the port by NAT-PMP: {error}")).ok()
}

/// The IPv4 address, unless it is 0.0.0.0, which routers without a connection report.
fn ip4(ip: IpAddr) -> Option<Ipv4Addr> {
    match ip.to_canonical() {
        IpAddr::V4(ip) if !ip.is_unspecified() => Some(ip),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::{upnp::mock::MockRouter, *};

    #[tokio::test]
    async fn a_faulty_upnp_router_gets_one_stable_mapping_per_node() {
        let (mock, ip) = (MockRouter::new().await, Ipv4Addr::LOCALHOST);
        let ports = [None, Some(4150)];
        let request =
            Request { gateway: ip, client: ip, internal: ports, preferred: [None; 2], nonce: [0; 3] };
        let expected = Mapping { outer: Some(Ipv4Addr::new(203, 0, 113, 5)), has_responded: true, ports };
        let nodes = async {
            let services = upnp::search(ip, ip, mock.address()).await;
            let mut node = Router::default();
            assert_eq!(node.by_upnp(services.clone(), request).await, expected);
            assert_eq!(node.by_upnp(services.clone(), request).await, expected, "renewal");
            assert_eq!(Router::default().by_upnp(services.clone(), request).await, expected, "after a crash");
            assert_eq!(mock.ports(), [4150]);

            let neighbour = Request { client: Ipv4Addr::new(127, 0, 0, 3), ..request };
            let other_port = Router::default().by_upnp(services, neighbour).await.ports[1].unwrap();
            node.close().await;
            assert_eq!(mock.ports(), [other_port]);
        };
        tokio::select! {
            () = nodes => {}
            () = mock.serve() => panic!("a device other than the gateway was contacted"),
        }
    }
}
