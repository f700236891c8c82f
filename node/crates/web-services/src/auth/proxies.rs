//! Decides who the client of a request is. Only trusted reverse proxies may name one.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

use axum::http::HeaderMap;
use horahora_protocol::Timestamp;
use horahora_system::clock;
use horahora_user_actions::config::AddressRange;
use parking_lot::Mutex;

const FORWARDED: &str = "x-forwarded-for";
/// Stands for a client whose address is not known.
const UNKNOWN: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
/// Maximum number of untrusted proxies to remember.
const MAX_UNTRUSTED: usize = 5;

/// Where a request comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Source {
    pub client: IpAddr,
    /// Whether this client named another one, and was not believed.
    pub is_untrusted_proxy: bool,
}

/// Loopback, and the setting `trusted_proxies`. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct TrustedProxies(Arc<[AddressRange]>);

impl TrustedProxies {
    pub fn new(ranges: &[AddressRange]) -> Self {
        Self(ranges.into())
    }

    pub(crate) fn trusts(&self, ip: IpAddr) -> bool {
        ip.to_canonical().is_loopback() || self.0.iter().any(|range| range.contains(ip))
    }

    /// Each proxy appends the address from which it got the request. So the header is read from the right, up to the first
    /// address that is not trusted: the client can have invented everything before it.
    pub fn source(&self, peer: IpAddr, headers: &HeaderMap) -> Source {
        if !headers.contains_key(FORWARDED) {
            return Source { client: peer, is_untrusted_proxy: false };
        }
        let lines = headers.get_all(FORWARDED).iter().rev();
        let mut client = peer.to_canonical();
        for entry in lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b',')) {
            if !self.trusts(client) {
                return Source { client, is_untrusted_proxy: true };
            }
            let Some(named) = address(entry) else {
                return Source { client: UNKNOWN, is_untrusted_proxy: false };
            };
            client = named;
        }
        Source { client, is_untrusted_proxy: false }
    }
}

/// The address in one entry of the header. Some proxies add a port or the zone of an IPv6 address.
fn address(entry: &[u8]) -> Option<IpAddr> {
    let read = |host: &str| host.split('%').next()?.parse::<IpAddr>().ok();
    let entry = str::from_utf8(entry).ok()?.trim();
    let ip = match entry.strip_prefix('[') {
        Some(rest) => read(rest.split_once(']')?.0),
        None => read(entry).or_else(|| read(entry.rsplit_once(':')?.0)),
    };
    ip.map(|ip| ip.to_canonical())
}

/// The proxies that named a client within the last day, but are not trusted.
#[derive(Debug, Default)]
pub struct UntrustedProxies(Mutex<BTreeMap<IpAddr, Timestamp>>);

impl UntrustedProxies {
    pub(crate) fn record(&self, proxy: IpAddr) {
        let mut seen = self.0.lock();
        seen.insert(proxy, clock::steady());
        if seen.len() > MAX_UNTRUSTED
            && let Some(oldest) = seen.iter().min_by_key(|(_, at)| **at).map(|(ip, _)| *ip)
        {
            seen.remove(&oldest);
        }
    }

    pub(crate) fn recent(&self) -> Vec<IpAddr> {
        let (seen, now) = (self.0.lock(), clock::steady());
        seen.iter().filter(|(_, at)| now.ms_since(**at) < clock::DAY_MS).map(|(ip, _)| *ip).collect()
    }
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    /// `|` separates the lines of the header.
    fn source(peer: &str, header: Option<&str>) -> Source {
        let ranges = ["10.0.0.0/24", "fd00::/64", "127.0.0.9"].map(|text| AddressRange::read(text).unwrap());
        let mut headers = HeaderMap::new();
        for line in header.into_iter().flat_map(|header| header.split('|')) {
            headers.append(FORWARDED, HeaderValue::from_bytes(line.as_bytes()).unwrap());
        }
        TrustedProxies::new(&ranges).source(peer.parse().unwrap(), &headers)
    }

    #[test]
    fn only_trusted_proxies_name_the_client() {
        for (peer, header, client, is_untrusted_proxy) in [
            ("::1", "203.0.113.5", "203.0.113.5", false),
            ("::ffff:127.0.0.1", "203.0.113.5", "203.0.113.5", false),
            ("::ffff:10.0.0.2", "::ffff:203.0.113.5", "203.0.113.5", false),
            ("10.0.0.2", "203.0.113.5:4711, [fd00::2]:80, 127.0.0.1", "203.0.113.5", false),
            ("10.0.0.2", "[2001:db8::5]|10.0.0.3", "2001:db8::5", false),
            ("fd00::2", "fe80::5%eth0", "fe80::5", false),
            // A client can be in a trusted range.
            ("10.0.0.2", "10.0.0.7, 10.0.0.3", "10.0.0.7", false),
            ("10.0.1.2", "203.0.113.5", "10.0.1.2", true),
            ("192.0.2.1", "127.0.0.1", "192.0.2.1", true),
            ("10.0.0.2", "198.51.100.7|203.0.113.5", "203.0.113.5", true),
            ("10.0.0.2", "倉, 203.0.113.5", "203.0.113.5", true),
            // Unreadable entries are not skipped.
            ("127.0.0.1", "198.51.100.7, unknown", "0.0.0.0", false),
            ("127.0.0.1", "", "0.0.0.0", false),
        ] {
            let expected = Source { client: client.parse().unwrap(), is_untrusted_proxy };
            assert_eq!(source(peer, Some(header)), expected, "{header} from {peer}");
        }
    }

    #[test]
    fn without_the_header_the_sender_is_the_client() {
        for peer in ["127.0.0.1", "10.0.0.2", "192.0.2.1"] {
            assert_eq!(source(peer, None).client.to_string(), peer);
        }
    }

    #[test]
    fn few_untrusted_proxies_are_remembered() {
        let proxies = UntrustedProxies::default();
        for last in 0..20_u8 {
            proxies.record(IpAddr::from([10, 0, 1, last]));
        }
        assert_eq!(proxies.recent().len(), MAX_UNTRUSTED);
    }
}
