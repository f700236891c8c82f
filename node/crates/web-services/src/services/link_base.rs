//! The start of links for other people, and from where they can open it.

use std::net::Ipv4Addr;

use axum::http::HeaderMap;
use horahora_http_server::https::Https;
use horahora_net::Net;
use horahora_user_actions::config::Config;
use horahora_web::tr;
use url::{Host, Url};

use crate::auth::client::public_base;

/// Endings of names that only a local network resolves.
const LOCAL_NAMES: [&str; 6] = [".local", ".lan", ".home", ".home.arpa", ".internal", ".fritz.box"];

/// The places from which an address works.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddressScope {
    Computer,
    Network,
    Internet,
}

impl AddressScope {
    #[must_use]
    pub fn of(url: &str) -> Self {
        let Ok(url) = Url::parse(url) else { return Self::Computer };
        let (is_computer, is_network) = match url.host() {
            Some(Host::Ipv4(ip)) => {
                // 100.64.0.0/10 (RFC 6598) is used by providers and by private networks such as Tailscale.
                let is_shared = matches!(ip.octets(), [100, 64..=127, ..]);
                (ip.is_loopback() || ip.is_unspecified(), ip.is_private() || ip.is_link_local() || is_shared)
            }
            Some(Host::Ipv6(ip)) => {
                (ip.is_loopback() || ip.is_unspecified(), ip.is_unique_local() || ip.is_unicast_link_local())
            }
            Some(Host::Domain(name)) => (
                name == "localhost" || name.ends_with(".localhost"),
                !name.contains('.') || LOCAL_NAMES.iter().any(|ending| name.ends_with(ending)),
            ),
            None => (true, false),
        };
        match (is_computer, is_network) {
            (true, _) => Self::Computer,
            (false, true) => Self::Network,
            (false, false) => Self::Internet,
        }
    }

    /// The limit of the address and its remedy, if it has one.
    #[must_use]
    pub fn warning(self) -> Option<String> {
        match self {
            Self::Computer => Some(tr("address-only-computer").into()),
            Self::Network => Some(tr("address-only-network").into()),
            Self::Internet => None,
        }
    }
}

/// The best start of a link for other people. A user at the node's own computer has an address that nobody else can open.
/// The link then has the address in the local network, if the web interface is open to it.
#[must_use]
pub fn link_base(https: &Https, config: &Config, net: &Net, headers: &HeaderMap) -> String {
    let base = public_base(https, headers);
    if AddressScope::of(&base) != AddressScope::Computer || !config.http.ip().is_unspecified() {
        return base;
    }
    let addresses = net.addresses();
    // A public address is usually the router's.
    let best = addresses.iter().filter_map(|address| home_address(address)).min_by_key(|ip| !ip.is_private());
    let changed = best.and_then(|ip| {
        let mut url = Url::parse(&base).ok()?;
        url.set_ip_host(ip.into()).ok()?;
        Some(url.as_str().trim_end_matches('/').to_owned())
    });
    changed.unwrap_or(base)
}

/// The IPv4 address in an address of this node, such as `/ip4/192.168.1.5/tcp/4150/p2p/ID`, unless only this computer can use it.
fn home_address(address: &str) -> Option<Ipv4Addr> {
    let ip: Ipv4Addr = address.strip_prefix("/ip4/")?.split('/').next()?.parse().ok()?;
    (!ip.is_loopback() && !ip.is_unspecified()).then_some(ip)
}

#[cfg(test)]
mod tests {
    use super::AddressScope::{self, Computer, Internet, Network};

    #[test]
    fn local_addresses_are_recognised() {
        for (scope, hosts) in [
            (Computer, ["127.0.0.1:8080", "localhost", "[::1]", "a.localhost"]),
            (Network, ["192.168.1.5", "nas:8080", "nas.local", "100.100.1.1"]),
            (Internet, ["videos.example.org/v", "203.0.113.5", "[2001:db8::1]", "100.128.0.1"]),
        ] {
            for host in hosts {
                assert_eq!(AddressScope::of(&format!("http://{host}")), scope, "{host}");
            }
        }
    }
}
