//! Maps the node's IPv4 ports on the router, by PCP, NAT-PMP or UPnP. None of the requests uses a proxy.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket},
    num::NonZeroU16,
    time::Duration,
};

use crab_nat::{
    InternetProtocol, PortMapping, PortMappingOptions, PortMappingType, TimeoutConfig, natpmp, pcp,
};
use futures::future::join_all;
use horahora_system::{clock, linux::routes};
use igd_next::{
    AddPortError, PortMappingProtocol, SearchOptions,
    aio::{
        Gateway,
        tokio::{Tokio, search_gateway},
    },
};

use super::{
    LIFETIME_S,
    address::{Endpoint, Ports, TRANSPORTS, Transport, ports_of},
};

/// A router answers within milliseconds, and a user waits for the result.
const TIMEOUTS: TimeoutConfig =
    TimeoutConfig { initial_timeout: Duration::from_millis(300), max_retries: 1, max_retry_timeout: None };
/// Time limit of the search for a UPnP router, which may delay its response by up to three seconds.
const SEARCH_LIMIT: Duration = Duration::from_millis(3_200);
/// Maximum number of requests for one UPnP mapping.
const UPNP_ATTEMPTS: usize = 5;
/// Name of the mapping in the router's interface.
const DESCRIPTION: &str = "Horahora";
/// An address outside every home network (RFC 5737). It only selects a route, and no packet is sent to it.
const ELSEWHERE: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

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
    upnp: Option<(Gateway<Tokio>, Ports)>,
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
        if let Some((known, _)) =
            self.upnp.clone().filter(|(known, _)| known.addr.ip() == IpAddr::V4(gateway))
        {
            let mapping = self.by_upnp(known, request).await;
            if mapping.ports != [None; 2] {
                return mapping;
            }
        }
        let first = self.by_pcp_or_natpmp(request).await;
        if first.ports != [None; 2] {
            return first;
        }
        // A restarted router often has another port for UPnP, so a known one is searched again.
        let Some(found) = search(request).await else { return first };
        let second = self.by_upnp(found, request).await;
        Mapping { outer: second.outer.or(first.outer), ..second }
    }

    pub(super) async fn close(&mut self) {
        let (leases, upnp) = (std::mem::take(&mut self.leases), self.upnp.take());
        let by_upnp = async {
            let Some((gateway, ports)) = upnp else { return };
            for (transport, port) in TRANSPORTS.into_iter().zip(ports) {
                if let Some(port) = port
                    && let Err(error) = gateway.remove_port(upnp_protocol(transport), port).await
                {
                    tracing::debug!("could not remove a port mapping: {error}");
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

    async fn by_upnp(&mut self, gateway: Gateway<Tokio>, request: Request) -> Mapping {
        let outer = gateway.get_external_ip().await.ok().and_then(ip4);
        let ports = [add_by_upnp(&gateway, request, 0).await, add_by_upnp(&gateway, request, 1).await];
        if ports != [None; 2] {
            self.upnp = Some((gateway, ports));
        }
        Mapping { outer, has_responded: true, ports }
    }
}

/// The router and this computer's address in its network. `None` if the traffic leaves through a VPN, because a mapping
/// would reveal the address that the VPN hides.
fn route() -> Option<(Ipv4Addr, Ipv4Addr)> {
    let source = |target: Ipv4Addr| {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
        socket.connect((target, crab_nat::GATEWAY_PORT)).ok()?;
        ip4(socket.local_addr().ok()?.ip())
    };
    let gateway = routes::gateway_v4()?;
    let client = source(gateway)?;
    (source(ELSEWHERE) == Some(client)).then_some((gateway, client))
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

/// Finds the UPnP service of the router. Any device can answer the search, so only the default gateway is accepted.
async fn search(request: Request) -> Option<Gateway<Tokio>> {
    let mut options = SearchOptions::default();
    options.bind_addr = SocketAddr::from((request.client, 0));
    options.timeout = Some(SEARCH_LIMIT);
    let found = search_gateway(options).await;
    let found = found.inspect_err(|error| tracing::debug!("could not find a UPnP router: {error}")).ok()?;
    (found.addr.ip() == IpAddr::V4(request.gateway)).then_some(found)
}

/// Maps the port of one of [`TRANSPORTS`], and returns the external port.
async fn add_by_upnp(gateway: &Gateway<Tokio>, request: Request, index: usize) -> Option<u16> {
    let internal = request.internal[index]?;
    let (protocol, local) = (upnp_protocol(TRANSPORTS[index]), SocketAddr::from((request.client, internal)));
    let (mut external, mut lifetime_s) = (request.preferred[index].unwrap_or(internal), LIFETIME_S);
    for _ in 0..UPNP_ATTEMPTS {
        match gateway.add_port(protocol, external, local, lifetime_s, DESCRIPTION).await {
            Ok(()) => return Some(external),
            Err(AddPortError::OnlyPermanentLeasesSupported) => lifetime_s = 0,
            Err(AddPortError::SamePortValuesRequired) => external = internal,
            // The dynamic ports start at 0xC000.
            Err(AddPortError::PortInUse) => external = u16::from_le_bytes(clock::random()) | 0xC000,
            Err(error) => {
                tracing::debug!("could not map the port by UPnP: {error}");
                return None;
            }
        }
    }
    None
}

fn upnp_protocol(transport: Transport) -> PortMappingProtocol {
    match transport {
        Transport::Quic => PortMappingProtocol::UDP,
        Transport::Tcp => PortMappingProtocol::TCP,
    }
}

/// The IPv4 address, unless it is 0.0.0.0, which routers without a connection report.
fn ip4(ip: IpAddr) -> Option<Ipv4Addr> {
    match ip.to_canonical() {
        IpAddr::V4(ip) if !ip.is_unspecified() => Some(ip),
        _ => None,
    }
}
