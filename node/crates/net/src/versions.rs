//! Decides which nodes this one works with.
//!
//! A node below [`MIN_RELEASE`] counts as offline, and gets no data: it would ignore take-backs, and could delete files on
//! shared storage. This node still reads from it, so that a restore does not depend on a friend's upgrade.

use horahora_protocol::{NodeId, message::Request};
use tokio::time::timeout;

use super::{Net, Peers, REQUEST_LIMIT};

/// Major and minor number of the earliest release that takes part in groups.
const MIN_RELEASE: (u32, u32) = (0, 4);

/// The abilities of a connected node, according to its own report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Support {
    /// It has not identified itself yet.
    Unknown,
    /// It lacks Horahora's protocols.
    Foreign,
    /// It needs an upgrade.
    Outdated,
    Full,
}

impl Support {
    pub(super) fn of(has_protocols: bool, software: &str) -> Self {
        match (has_protocols, is_outdated(software)) {
            (false, _) => Self::Foreign,
            (true, true) => Self::Outdated,
            (true, false) => Self::Full,
        }
    }
}

impl Net {
    /// Whether a node ran an outdated release when it was last heard of.
    #[must_use]
    pub fn needs_upgrade(&self, node: &NodeId) -> bool {
        match self.support(node) {
            Support::Unknown => self.book().get(node).is_some_and(|row| is_outdated(&row.software)),
            support => support == Support::Outdated,
        }
    }

    /// Whether a node is connected with an outdated release.
    #[must_use]
    pub fn is_outdated(&self, node: &NodeId) -> bool {
        self.support(node) == Support::Outdated
    }

    /// The nodes from which data can be read: [`Net::peers`], and the connected ones that need an upgrade.
    #[must_use]
    pub fn readable_peers(&self) -> Peers {
        let mut peers = self.connections();
        peers.retain(|_, peer| matches!(peer.support, Support::Outdated | Support::Full));
        peers
    }

    /// Whether a request of a node may be answered. A request can arrive before the node has identified itself.
    pub(super) async fn serves(&self, node: &NodeId) -> bool {
        let mut connections = self.0.connections.clone();
        let is_known = |all: &Peers| all.get(node).is_none_or(|peer| peer.support != Support::Unknown);
        let is_in_time = timeout(REQUEST_LIMIT, connections.wait_for(is_known)).await.is_ok();
        is_in_time && !self.is_outdated(node)
    }

    fn support(&self, node: &NodeId) -> Support {
        self.0.connections.borrow().get(node).map_or(Support::Unknown, |peer| peer.support)
    }
}

/// Whether a restore needs a request. Proofs are not among these, so no deletion relies on an outdated node.
pub(super) fn only_reads(request: &Request) -> bool {
    matches!(
        request,
        Request::Heads(_)
            | Request::Entries { .. }
            | Request::Kept { .. }
            | Request::Holding { .. }
            | Request::Withdraw { .. }
    )
}

/// Other programs have their own version numbers, and are judged by their protocols alone.
fn is_outdated(software: &str) -> bool {
    let Some(version) = software.strip_prefix("horahora/") else { return false };
    let mut numbers = version.split('.').map(str::parse::<u32>);
    matches!((numbers.next(), numbers.next()), (Some(Ok(major)), Some(Ok(minor))) if (major, minor) < MIN_RELEASE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_releases_below_the_minimum_need_an_upgrade() {
        for software in ["horahora/0.1.0", "horahora/0.3.12"] {
            assert_eq!(Support::of(true, software), Support::Outdated);
        }
        for software in ["horahora/0.4.0", "horahora/0.10.1", "horahora/1.0.0", "other/0.1.0", ""] {
            assert_eq!(Support::of(true, software), Support::Full);
            assert_eq!(Support::of(false, software), Support::Foreign);
        }
    }
}
