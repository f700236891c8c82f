//! Storage checks (audits). A node proves to another member of its group that it stores certain blobs, and members
//! share the results.
//!
//! A proof is the BLAKE3 hash of a blob with a random key that also depends on the checked node. It can therefore not
//! be computed in advance, and the proof of another node is worthless.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{id::NodeId, limits, time::Timestamp};

/// Size of the random number from the checking node in bytes.
pub const NONCE: usize = 32;
/// Size of a proof in bytes.
pub const PROOF: usize = 32;

/// The proof that `holder` sends for a blob in response to `nonce`.
#[must_use]
pub fn proof(nonce: &[u8; NONCE], holder: &NodeId, blob: &[u8]) -> [u8; PROOF] {
    let material = [nonce.as_slice(), holder.public_key()].concat();
    *blake3::keyed_hash(&blake3::derive_key("horahora/proof/1", &material), blob).as_bytes()
}

/// A member's latest result for another node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Audited {
    /// The checked node.
    pub node: NodeId,
    /// Time of the check.
    pub at: Timestamp,
    /// Time since which the node fails the checks. `None` if it passed the latest one.
    pub failing: Option<Timestamp>,
}

/// The combined results of all members for one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Reputation {
    /// The latest time at which the node passed a check.
    pub proven: Option<Timestamp>,
    /// Time since which the node fails the checks. `None` if it passes them.
    pub failing: Option<Timestamp>,
}

impl Reputation {
    /// Combines the latest result of each member. In a tie the node counts as failing, because that costs at most one
    /// additional copy.
    #[must_use]
    pub fn of(words: &BTreeMap<NodeId, Audited>, now: Timestamp) -> Self {
        // Clocks differ a little, but a time more than half a day ahead is a false report.
        let reports: Vec<_> =
            words.values().filter(|word| word.at.ms_since(now) < limits::CLOCKS_MS).collect();
        let proven = reports.iter().filter(|word| word.failing.is_none()).map(|word| word.at).max();
        let fresh = |word: &&Audited| now.ms_since(word.at) < limits::AUDITED_MS;
        let (bad, good): (Vec<&Audited>, Vec<_>) =
            reports.into_iter().filter(fresh).partition(|word| word.failing.is_some());
        let failing = bad.iter().filter_map(|word| word.failing).max().filter(|_| bad.len() >= good.len());
        Self { proven, failing }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sign::NodeKey;

    fn node(number: u8) -> NodeId {
        NodeKey::from_secret(&[number; 32]).node_id()
    }

    #[test]
    fn a_proof_depends_on_nonce_holder_and_blob() {
        let all = [
            proof(&[1; NONCE], &node(1), b"blob"),
            proof(&[2; NONCE], &node(1), b"blob"),
            proof(&[1; NONCE], &node(2), b"blob"),
            proof(&[1; NONCE], &node(1), b"bloc"),
        ];
        assert_eq!(all[0], proof(&[1; NONCE], &node(1), b"blob"));
        assert_eq!(all.iter().collect::<std::collections::BTreeSet<_>>().len(), 4);
    }

    #[test]
    fn the_majority_of_recent_results_decides() {
        let now = Timestamp(10 * limits::AUDITED_MS);
        let word = |periods_ago: i64, failing: Option<u64>| (periods_ago, failing.map(Timestamp));
        let cases = [
            (vec![], None, None),
            (vec![word(0, None)], Some(now.0), None),
            (vec![word(0, Some(7))], None, Some(7)),
            (vec![word(0, Some(7)), word(0, None)], Some(now.0), Some(7)),
            (vec![word(0, Some(7)), word(0, None), word(0, None)], Some(now.0), None),
            (vec![word(1, Some(7))], None, None),
            (vec![word(-1, Some(7)), word(-1, None)], None, None),
        ];
        for (words, proven, failing) in cases {
            let reports = words.iter().enumerate().map(|(who, (periods_ago, failing))| {
                let at =
                    Timestamp(now.0.wrapping_add_signed(-periods_ago * limits::AUDITED_MS.cast_signed()));
                (node(who as u8), Audited { node: node(99), at, failing: *failing })
            });
            let found = Reputation::of(&reports.collect(), now);
            assert_eq!(found, Reputation { proven: proven.map(Timestamp), failing: failing.map(Timestamp) });
        }
    }
}
