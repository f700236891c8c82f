//! Sends a node the reason why its group refuses it. Otherwise its admin would never learn of that.
//!
//! A stream carries the group's id and the signed evidence, and then ends.

use std::time::Duration;

use anyhow::{Result, anyhow};
use futures::{AsyncReadExt, AsyncWriteExt, StreamExt};
use horahora_ledger::feeds::removals;
use horahora_protocol::{Cid, NodeId, group::GroupId, limits};
use horahora_system::tasks::Tasks;
use libp2p::{Stream, StreamProtocol};
use tokio::{sync::mpsc, time::timeout};

use super::{peer_id, streams::Control, swarm::NetEvent};

/// Two entries have the node's signature and the same number. Its data folder may have been copied to a second machine.
pub(super) const FORK: Kind =
    Kind { protocol: "/horahora/fork/1", max_bytes: limits::FORK_BYTES, event: NetEvent::Forked };
/// An admin has removed the node from a private group, or its admission is void. A refused node also sends its admission this way.
pub(super) const REMOVAL: Kind =
    Kind { protocol: "/horahora/removal/1", max_bytes: removals::NOTICE_BYTES, event: NetEvent::Removed };
/// Time limit for one notice.
const TIME_LIMIT: Duration = Duration::from_secs(5);
/// Length of a group's id in bytes.
const GROUP: usize = 36;

/// A kind of notice.
#[derive(Clone, Copy)]
pub(super) struct Kind {
    protocol: &'static str,
    max_bytes: usize,
    event: fn(GroupId, Vec<u8>) -> NetEvent,
}

/// Sends the notices of one kind.
pub(super) struct Notices {
    control: Control,
    protocol: StreamProtocol,
}

impl Notices {
    /// Also receives notices. They are passed on to `news` and verified there.
    pub(super) fn start(
        kind: Kind,
        control: Control,
        news: mpsc::Sender<NetEvent>,
        tasks: &Tasks,
    ) -> Result<Self> {
        let protocol = StreamProtocol::new(kind.protocol);
        let mut incoming = control
            .accept(protocol.clone())
            .map_err(|error| anyhow!("could not receive notices of {protocol}: {error}"))?;
        tasks.spawn("notices", async move {
            while let Some((_, stream)) = incoming.next().await {
                if let Ok(Some((group, evidence))) = timeout(TIME_LIMIT, read(stream, kind.max_bytes)).await {
                    // If the channel is full, the evidence arrives again with the next comparison of feeds.
                    let _ = news.try_send((kind.event)(group, evidence));
                }
            }
        });
        Ok(Self { control, protocol })
    }

    pub(super) async fn send(&self, node: &NodeId, group: &GroupId, evidence: &[u8]) {
        let sent = timeout(TIME_LIMIT, async {
            let mut stream = self.control.open_stream(peer_id(node), self.protocol.clone()).await.ok()?;
            stream.write_all(&[&group.to_bytes(), evidence].concat()).await.ok()?;
            stream.close().await.ok()?;
            // The other node ends the stream once it has read the evidence.
            stream.read(&mut [0]).await.ok()
        });
        if !matches!(sent.await, Ok(Some(_))) {
            tracing::debug!(%node, protocol = %self.protocol, "could not send a notice to a node");
        }
    }
}

async fn read(mut stream: Stream, max_bytes: usize) -> Option<(GroupId, Vec<u8>)> {
    let mut bytes = Vec::new();
    (&mut stream).take((GROUP + max_bytes) as u64).read_to_end(&mut bytes).await.ok()?;
    let (group, evidence) = bytes.split_at_checked(GROUP)?;
    let notice = (Cid::from_bytes(group).ok()?, evidence.to_vec());
    let _ = stream.close().await;
    Some(notice)
}
