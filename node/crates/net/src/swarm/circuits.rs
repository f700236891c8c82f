//! Limits connection attempts through relays. A relay lets a node open 30 circuits at once and one more every two
//! minutes, whatever their targets. Attempts to reach offline nodes must not use up this budget, or available nodes
//! would be unreachable as well.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::Timestamp;
use horahora_system::clock;
use libp2p::{Multiaddr, PeerId};

use super::lines::through;

/// Maximum number of attempts through one relay at once, and the time after which one more is allowed.
const PARALLEL: u64 = 10;
const ONE_MORE_MS: u64 = 180_000;
/// An offline node is contacted through relays at the first few attempts, then at the 4th, 8th, 16th and so on, and
/// randomly at one in 32 of the others. Without the random choice, the nodes that come first would use up the whole
/// budget.
const FIRST_ATTEMPTS: u32 = 3;
const RANDOM_SHARE: u8 = 32;

/// Time at which the budget of each relay is full again.
#[derive(Debug, Default)]
pub(super) struct Circuits(BTreeMap<PeerId, Timestamp>);

impl Circuits {
    /// Addresses at which a node may be contacted now, after `times` failed attempts. Uses each connected relay only
    /// once.
    pub(super) fn callable(
        &mut self,
        addresses: Vec<Multiaddr>,
        times: u32,
        now: Timestamp,
        is_connected: impl Fn(&PeerId) -> bool,
    ) -> Vec<Multiaddr> {
        let [chance] = clock::random();
        let is_turn =
            times < FIRST_ATTEMPTS || times.is_power_of_two() || chance.is_multiple_of(RANDOM_SHARE);
        let mut contacted = BTreeSet::new();
        let may_call = |address: &Multiaddr| match through(address) {
            Some(relay) if is_connected(&relay) => {
                is_turn && contacted.insert(relay) && self.take(relay, now)
            }
            _ => true,
        };
        addresses.into_iter().filter(may_call).collect()
    }

    fn take(&mut self, relay: PeerId, now: Timestamp) -> bool {
        self.0.retain(|_, full| *full > now);
        let full = self.0.get(&relay).copied().unwrap_or(now).plus_ms(ONE_MORE_MS);
        let is_there = full.ms_since(now) <= PARALLEL * ONE_MORE_MS;
        if is_there {
            self.0.insert(relay, full);
        }
        is_there
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_that_are_away_do_not_use_up_a_relay() {
        let (relay, mut circuits) = (PeerId::random(), Circuits::default());
        let direct: Multiaddr = "/ip4/192.0.2.1/tcp/4150".parse().unwrap();
        let away: Vec<Vec<Multiaddr>> = (0..20)
            .map(|_| {
                let node = PeerId::random();
                let circuit = |way: &str| format!("/ip4/192.0.2.9/{way}/p2p/{relay}/p2p-circuit/p2p/{node}");
                let circuits = ["tcp/1", "udp/1/quic-v1"].map(|way| circuit(way).parse().unwrap());
                [direct.clone()].into_iter().chain(circuits).collect()
            })
            .collect();
        let (mut calls, mut called) = (Vec::new(), BTreeSet::new());
        // One attempt every 30 s for a day.
        for times in 0..2_880_u32 {
            let now = Timestamp(u64::from(times) * 30_000);
            for (number, addresses) in away.iter().enumerate() {
                let callable = circuits.callable(addresses.clone(), times, now, |peer| *peer == relay);
                assert_eq!(callable[0], direct, "direct addresses are not limited");
                calls.extend(callable[1..].iter().map(|_| now));
                called.extend((times > 100 && callable.len() > 1).then_some(number));
            }
        }
        // Limits of the relay.
        let (mut left, mut last) = (30.0, Timestamp(0));
        for call in &calls {
            left = f64::min(30.0, left + call.ms_since(last) as f64 / 120_000.0) - 1.0;
            last = *call;
            assert!(left >= 0.0, "refused at {}", call.0);
        }
        assert_eq!(called.len(), 20, "each node is contacted from time to time");
        let absent = circuits.callable(away[0].clone(), 5, Timestamp(0), |_| false);
        assert_eq!(absent.len(), 3, "a relay that is not connected may be back");
    }
}
