//! An IP address or a range of them, as a value of a setting.

use std::{fmt, net::IpAddr};

use ipnet::IpNet;

/// Length of the prefix `::ffff:0:0/96`, with which IPv6 sockets write IPv4 addresses.
const MAPPED_BITS: u8 = 96;

/// One IP address, or a range in CIDR notation. An IPv4 address equals its mapped IPv6 form.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AddressRange(IpNet);

impl AddressRange {
    /// Parses an address or a range.
    ///
    /// # Errors
    /// If the text is neither. The message includes an example.
    pub fn read(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let range = text.parse::<IpNet>().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
        let range = range
            .map_err(|_| format!("{text:?} is not an IP address or a range such as 172.18.0.0/16"))?
            .trunc();
        let bits = range.prefix_len().checked_sub(MAPPED_BITS);
        let unmapped = match range.addr().to_canonical() {
            ip @ IpAddr::V4(_) => bits.and_then(|bits| IpNet::new(ip, bits).ok()),
            IpAddr::V6(_) => None,
        };
        Ok(Self(unmapped.unwrap_or(range)))
    }

    #[must_use]
    pub fn contains(&self, ip: IpAddr) -> bool {
        self.0.contains(&ip.to_canonical())
    }
}

impl fmt::Display for AddressRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_single = self.0.prefix_len() == self.0.max_prefix_len();
        if is_single { write!(f, "{}", self.0.addr()) } else { write!(f, "{}", self.0) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_and_ranges_get_their_standard_form() {
        for (text, written) in [
            (" 192.0.2.1 ", "192.0.2.1"),
            ("192.0.2.1/24", "192.0.2.0/24"),
            ("2001:DB8::1/128", "2001:db8::1"),
            ("fd00::/8", "fd00::/8"),
            ("::ffff:192.0.2.1", "192.0.2.1"),
            ("::ffff:10.0.0.0/104", "10.0.0.0/8"),
        ] {
            assert_eq!(AddressRange::read(text).unwrap().to_string(), written);
        }
        for text in ["", "proxy.example", "192.0.2.1:80", "192.0.2.0/33", "192.0.2", "*"] {
            assert!(AddressRange::read(text).is_err(), "{text}");
        }
    }
}
