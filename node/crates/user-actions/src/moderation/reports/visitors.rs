//! The limits for the reports of visitors, who are told apart without storing their addresses.
//!
//! The ID of such a report begins with a hash of the sender's provider network, and one of the sender. Their key exists only
//! in memory, so nobody can find an address from the database.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use data_encoding::HEXLOWER;
use horahora_accounts::{Throttle, network_of};
use horahora_system::clock;

use super::ReportError;

pub(super) const PER_HOUR: u32 = 10;
const HOUR_MS: u64 = 3_600_000;
/// Open reports of one client. A rate alone would let a patient client take all places.
const OPEN_PER_CLIENT: usize = 20;
/// Open reports of a /24 or /48 network, because one person can have all of its addresses.
const OPEN_PER_PROVIDER: usize = 100;
/// Open reports of all visitors. Only moderators free a place, so this also bounds the writes to the log of decisions.
const OPEN: usize = 1_000;
/// Length of each of the three hashes in an ID, in hexadecimal digits.
const DIGITS: usize = 12;

pub(in crate::moderation) struct Visitors {
    key: [u8; 32],
    recent: Throttle,
}

impl Visitors {
    pub(in crate::moderation) fn new() -> Self {
        Self { key: clock::random(), recent: Throttle::default() }
    }

    /// Counts a report, and returns its ID. Only the same `content` gets the same ID, so that people who share an address
    /// do not replace each other's reports.
    pub(super) fn admit(&self, client: IpAddr, content: &str) -> Result<String, ReportError> {
        let (provider, client) = (provider_of(client), network_of(client));
        let parts =
            [format!("provider {provider}"), format!("client {client}"), format!("{client} {content}")];
        let id = parts.map(|part| self.hash(&part)).concat();
        if self.recent.allow(&id[..2 * DIGITS], PER_HOUR, HOUR_MS) {
            Ok(id)
        } else {
            Err(ReportError::TooFast)
        }
    }

    fn hash(&self, text: &str) -> String {
        HEXLOWER.encode(&blake3::keyed_hash(&self.key, text.as_bytes()).as_bytes()[..DIGITS / 2])
    }
}

impl std::fmt::Debug for Visitors {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Visitors").finish_non_exhaustive()
    }
}

/// Whether the report `id` has a place beside the open reports of visitors.
pub(super) fn check_space(id: &str, open: &[&str]) -> Result<(), ReportError> {
    let sharing =
        |hashes: usize| open.iter().filter(|other| other.starts_with(&id[..hashes * DIGITS])).count();
    if sharing(2) >= OPEN_PER_CLIENT || sharing(1) >= OPEN_PER_PROVIDER {
        Err(ReportError::ManyFromNetwork)
    } else if open.len() >= OPEN {
        Err(ReportError::ManyFromVisitors)
    } else {
        Ok(())
    }
}

fn provider_of(client: IpAddr) -> IpAddr {
    match client.to_canonical() {
        IpAddr::V4(ip) => Ipv4Addr::from_bits(ip.to_bits() & (u32::MAX << 8)).into(),
        IpAddr::V6(ip) => Ipv6Addr::from_bits(ip.to_bits() & (u128::MAX << 80)).into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends one report from each address, and returns the first refusal.
    fn send(
        open: &mut Vec<String>,
        key: u8,
        mut from: impl Iterator<Item = String>,
    ) -> Result<(), ReportError> {
        from.try_for_each(|address| {
            // A new throttle stands for the next hour.
            let visitors = Visitors { key: [key; 32], recent: Throttle::default() };
            let id = visitors.admit(address.parse().unwrap(), &open.len().to_string())?;
            check_space(&id, &open.iter().map(String::as_str).collect::<Vec<_>>())?;
            open.push(id);
            Ok(())
        })
    }

    #[test]
    fn one_sender_cannot_take_the_places_of_others() {
        let mut open = Vec::new();
        let one_client = send(&mut open, 0, (1..9_999).map(|host| format!("2001:db8::{host}")));
        assert!(matches!(one_client, Err(ReportError::ManyFromNetwork)));
        assert_eq!(open.len(), OPEN_PER_CLIENT);
        let one_provider = send(&mut open, 0, (1..9_999).map(|subnet| format!("2001:db8:0:{subnet}::1")));
        assert!(matches!(one_provider, Err(ReportError::ManyFromNetwork)));
        assert_eq!(open.len(), OPEN_PER_PROVIDER);
        let everybody = send(&mut open, 0, (1..9_999).map(|provider| format!("2001:db8:{provider}::1")));
        assert!(matches!(everybody, Err(ReportError::ManyFromVisitors)));
        assert_eq!(open.len(), OPEN);
    }

    #[test]
    fn an_id_depends_on_the_key() {
        let mut open = Vec::new();
        for key in [0, 1] {
            send(&mut open, key, std::iter::once("192.0.2.1".to_owned())).unwrap();
        }
        assert_ne!(open[0][..2 * DIGITS], open[1][..2 * DIGITS]);
    }
}
