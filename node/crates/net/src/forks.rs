//! Notifies a node of a fork in its own feed before it is blocked: two entries have its signature and the same number.
//! Its data folder may have been copied to a second machine. Otherwise its admin would never learn why others refuse
//! the node.
//!
//! A stream carries the group's id and the proof, and then ends.

use std::time::Duration;

use anyhow::{Result, anyhow};
use futures::{AsyncReadExt, AsyncWriteExt, StreamExt};
use horahora_protocol::{Cid, NodeId, group::GroupId, limits};
use horahora_system::tasks::Tasks;
use libp2p::{Stream, StreamProtocol};
use libp2p_stream::Control;
use tokio::{sync::mpsc, time::timeout};

use super::{peer_id, swarm::NetEvent};

/// Name of the protocol. A node that does not support it learns of the fork when it next compares its feeds.
const PROTOCOL: StreamProtocol = StreamProtocol::new("/horahora/fork/1");
/// Time limit for one notification.
const TIME_LIMIT: Duration = Duration::from_secs(5);
/// Length of a group's id in bytes.
const GROUP: usize = 36;

/// Sends notifications of forks.
pub(super) struct Forks(Control);

impl Forks {
    /// Also receives notifications. They are passed on to `news` and verified there.
    pub(super) fn start(mut control: Control, news: mpsc::Sender<NetEvent>, tasks: &Tasks) -> Result<Self> {
        let mut incoming = control
            .accept(PROTOCOL)
            .map_err(|error| anyhow!("could not receive notifications of forks: {error}"))?;
        tasks.spawn("forks", async move {
            while let Some((_, stream)) = incoming.next().await {
                if let Ok(Some((group, proof))) = timeout(TIME_LIMIT, read(stream)).await {
                    // If the channel is full, the node learns of the fork when it next compares its feeds.
                    let _ = news.try_send(NetEvent::Forked(group, proof));
                }
            }
        });
        Ok(Self(control))
    }

    /// Sends a node the proof of a fork in its own feed.
    pub(super) async fn tell(&self, node: &NodeId, group: &GroupId, proof: &[u8]) {
        let mut control = self.0.clone();
        let sent = timeout(TIME_LIMIT, async {
            let mut stream = control.open_stream(peer_id(node), PROTOCOL).await.ok()?;
            stream.write_all(&[&group.to_bytes(), proof].concat()).await.ok()?;
            stream.close().await.ok()?;
            // The other node ends the stream once it has read the proof.
            stream.read(&mut [0]).await.ok()
        });
        if !matches!(sent.await, Ok(Some(_))) {
            tracing::debug!(%node, "could not notify a node of the fork in its feed");
        }
    }
}

async fn read(mut stream: Stream) -> Option<(GroupId, Vec<u8>)> {
    let mut bytes = Vec::new();
    let max = (GROUP + limits::FORK_BYTES) as u64;
    (&mut stream).take(max).read_to_end(&mut bytes).await.ok()?;
    let (group, proof) = bytes.split_at_checked(GROUP)?;
    let told = (Cid::from_bytes(group).ok()?, proof.to_vec());
    let _ = stream.close().await;
    Some(told)
}
