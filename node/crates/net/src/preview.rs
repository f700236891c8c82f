//! Gives the figures of a group to a node that has a ticket for it, and asks other nodes for them.

use std::{sync::Arc, time::Duration};

use anyhow::{Result, anyhow};
use futures::{AsyncWriteExt, StreamExt};
use horahora_protocol::{
    NodeId,
    preview::{GroupPreview, PREVIEW, PreviewRequest},
};
use horahora_system::tasks::Tasks;
use libp2p::StreamProtocol;
use libp2p_stream::Control;
use tokio::time::timeout;

use super::{codec, node_id, peer_id};

const PROTOCOL: StreamProtocol = StreamProtocol::new(PREVIEW);
/// Time limit for one request with its response.
const TIME_LIMIT: Duration = Duration::from_secs(5);
/// Maximum number of requests that are answered at once.
const MAX_STREAMS: usize = 8;

/// Handle to the protocol. Cheap to clone.
#[derive(Clone)]
pub struct Previews(pub(super) Control);

impl std::fmt::Debug for Previews {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Previews")
    }
}

impl Previews {
    /// Starts to answer requests. `respond` gets the requesting node and its invitation.
    ///
    /// # Errors
    /// If the protocol is already being served.
    pub fn serve(
        &self,
        respond: impl Fn(&NodeId, &[u8]) -> Option<GroupPreview> + Send + Sync + 'static,
        tasks: &Tasks,
    ) -> Result<()> {
        let incoming = self
            .0
            .clone()
            .accept(PROTOCOL)
            .map_err(|error| anyhow!("could not serve previews of groups: {error}"))?;
        let respond = Arc::new(respond);
        let serve = incoming.for_each_concurrent(MAX_STREAMS, move |(peer, mut stream)| {
            let respond = Arc::clone(&respond);
            async move {
                let exchange = async {
                    let request: PreviewRequest = codec::read(&mut stream).await.ok()?;
                    let preview = respond(&node_id(&peer)?, &request.invite)?;
                    codec::write(&mut stream, &preview).await.ok()?;
                    stream.close().await.ok()
                };
                let _ = timeout(TIME_LIMIT, exchange).await;
            }
        });
        tasks.spawn("previews", serve);
        Ok(())
    }

    /// Asks a node for the figures. Released nodes do not know the protocol.
    pub(super) async fn ask(&self, node: &NodeId, request: &PreviewRequest) -> Option<GroupPreview> {
        let exchange = async {
            let mut stream = self.0.clone().open_stream(peer_id(node), PROTOCOL).await.ok()?;
            codec::write(&mut stream, request).await.ok()?;
            stream.flush().await.ok()?;
            codec::read(&mut stream).await.ok()
        };
        timeout(TIME_LIMIT, exchange).await.ok()?
    }
}
