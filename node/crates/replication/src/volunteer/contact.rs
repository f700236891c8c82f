//! A volunteer's contact with the members of one group: connections, its reports, and the counts of other volunteers.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_ledger::{changed_videos::slow_pause_ms, groups::View};
use horahora_net::volunteers;
use horahora_protocol::{
    NodeId, Timestamp,
    holdings::write,
    rank::{self, Subject},
};
use horahora_system::clock;

use super::{Deps, ROUND};

/// Minimum interval between two attempts to connect to all members.
const CONNECT_INTERVAL_MS: u64 = 10 * 60_000;
/// Interval at which an unchanged report is repeated, so that it does not expire.
const REPEAT_INTERVAL_MS: u64 = 6 * 3_600_000;
/// First delay before a report that a member did not accept is sent again. It doubles, because earlier releases accept none.
const RETRY_DELAY: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Contact {
    counts: Arc<BTreeMap<u64, u8>>,
    /// The number of members at the latest attempt to connect, and its time.
    connected: Option<(usize, Timestamp)>,
    /// For each member: a hash of its latest report and of the connection that carried it, and the time.
    reported: BTreeMap<NodeId, (blake3::Hash, Timestamp)>,
    /// For each connected member that lacks the latest report: the delay before the next attempt.
    retry_delays: BTreeMap<NodeId, Duration>,
}

impl Contact {
    /// The number of copies on other volunteers for each mark.
    pub(super) fn counts(&self) -> Arc<BTreeMap<u64, u8>> {
        Arc::clone(&self.counts)
    }

    /// Connects to the members in the background, and gets the counts from one that is connected.
    pub(super) async fn refresh(&mut self, deps: &Deps, view: &View) {
        let (now, members) = (clock::steady(), view.group.members.len());
        if self.connected.is_none_or(|(known, at)| known != members || now.ms_since(at) > CONNECT_INTERVAL_MS)
        {
            self.connected = Some((members, now));
            let (sync, group) = (deps.sync.clone(), view.id);
            let connect = async move { volunteers::connect_to_members(&sync, group).await };
            deps.sync.tasks().spawn("volunteer-connect", connect);
        }
        let mut connected: Vec<_> = connected_members(deps, view).into_keys().collect();
        // Each volunteer prefers another member, which spreads the load.
        let subject = Subject::named(&deps.catalogue.me().to_string());
        connected.sort_by_key(|member| rank::lot(member, subject));
        for member in connected {
            if let Some(counts) = volunteers::counts(&deps.sync, member, view.id).await {
                self.counts = Arc::new(counts);
                return;
            }
        }
    }

    /// Sends the report to the connected members that lack it. A new connection may be to a member that has restarted.
    pub(super) async fn report(&mut self, deps: &Deps, view: &View, keep_bytes: u64, marks: &[u64]) {
        let (now, content) = (clock::steady(), blake3::hash(&write(marks)));
        self.reported.retain(|_, (_, at)| now.ms_since(*at) < REPEAT_INTERVAL_MS);
        let earlier_delays = std::mem::take(&mut self.retry_delays);
        for (member, since) in connected_members(deps, view) {
            let hash = blake3::keyed_hash(content.as_bytes(), &write(&[keep_bytes, since.0]));
            if self.reported.get(&member).is_some_and(|(known, _)| *known == hash) {
                continue;
            }
            if volunteers::report(&deps.sync, member, view.id, keep_bytes, marks).await {
                self.reported.insert(member, (hash, now));
            } else {
                let delay = earlier_delays.get(&member).map_or(RETRY_DELAY, |delay| *delay * 2);
                self.retry_delays.insert(member, delay.min(ROUND));
            }
        }
    }

    /// The time after which a round is needed even without a change. It grows with the group, because a round reads all videos.
    pub(super) fn next_round(&self, videos: usize) -> Duration {
        let regular = ROUND.max(Duration::from_millis(slow_pause_ms(videos).min(REPEAT_INTERVAL_MS)));
        self.retry_delays.values().min().copied().filter(|delay| *delay < ROUND).unwrap_or(regular)
    }
}

/// The connected members, each with the start of its connection.
fn connected_members(deps: &Deps, view: &View) -> BTreeMap<NodeId, Timestamp> {
    let peers = deps.net.peers().into_iter();
    peers.filter(|(node, _)| view.group.counts(node)).map(|(node, peer)| (node, peer.since)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_group_is_read_rarely_while_nothing_changes() {
        let mut contact = Contact::default();
        let minutes = |contact: &Contact| {
            [0, 200_000, 1_000_000].map(|videos| contact.next_round(videos).as_secs() / 60)
        };
        assert_eq!(minutes(&contact), [30, 333, 360]);
        for (delay, expected) in [(ROUND / 2, [15; 3]), (ROUND, [30, 333, 360])] {
            contact.retry_delays.insert(NodeId::from_public_key([1; 32]), delay);
            assert_eq!(minutes(&contact), expected);
        }
    }
}
