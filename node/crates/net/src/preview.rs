//! Gives the figures of a group to a node that has a ticket or a follow link for it, and asks other nodes for them.

use std::{future::ready, io::ErrorKind, sync::Arc, time::Duration};

use anyhow::{Result, anyhow};
use futures::{AsyncWriteExt, StreamExt};
use horahora_protocol::{
    NodeId,
    group::GroupId,
    message::Message,
    preview::{GroupPreview, PREVIEW, PUBLIC_PREVIEW, PreviewRequest, PublicPreview, PublicPreviewRequest},
};
use horahora_system::tasks::Tasks;
use libp2p::StreamProtocol;
use libp2p_stream::OpenStreamError;
use tokio::time::timeout;

use super::{codec, node_id, peer_id, streams::Control};

const PROTOCOL: StreamProtocol = StreamProtocol::new(PREVIEW);
const PUBLIC_PROTOCOL: StreamProtocol = StreamProtocol::new(PUBLIC_PREVIEW);
/// Time limit for one request with its response.
const TIME_LIMIT: Duration = Duration::from_secs(5);
/// Maximum number of requests that are answered at once.
const MAX_STREAMS: usize = 8;

/// The reason why a request got no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NoResponse {
    /// The node has ended the stream without one, or lacks the protocol.
    Refused,
    /// The node is offline or too slow, or the connection has failed.
    Unreachable,
}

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
        let respond = move |node: NodeId, request: PreviewRequest| ready(respond(&node, &request.invite));
        self.accept(PROTOCOL, respond, tasks)
    }

    /// Starts to answer requests for public groups.
    ///
    /// # Errors
    /// If the protocol is already being served.
    pub fn serve_public<F: Future<Output = Option<PublicPreview>> + Send + 'static>(
        &self,
        respond: impl Fn(GroupId) -> F + Send + Sync + 'static,
        tasks: &Tasks,
    ) -> Result<()> {
        self.accept(
            PUBLIC_PROTOCOL,
            move |_: NodeId, request: PublicPreviewRequest| respond(request.group),
            tasks,
        )
    }

    pub(super) fn accept<Q, A, F>(
        &self,
        protocol: StreamProtocol,
        respond: impl Fn(NodeId, Q) -> F + Send + Sync + 'static,
        tasks: &Tasks,
    ) -> Result<()>
    where
        Q: Message + Send + 'static,
        A: Message + Send + Sync + 'static,
        F: Future<Output = Option<A>> + Send + 'static,
    {
        let incoming = self
            .0
            .accept(protocol)
            .map_err(|error| anyhow!("could not serve previews of groups: {error}"))?;
        let respond = Arc::new(respond);
        let serve = incoming.for_each_concurrent(MAX_STREAMS, move |(peer, mut stream)| {
            let respond = Arc::clone(&respond);
            async move {
                let exchange = async {
                    let request: Q = codec::read(&mut stream).await.ok()?;
                    let preview = respond(node_id(&peer)?, request).await?;
                    codec::write(&mut stream, &preview).await.ok()?;
                    stream.close().await.ok()
                };
                let _ = timeout(TIME_LIMIT, exchange).await;
            }
        });
        tasks.spawn("previews", serve);
        Ok(())
    }

    /// Asks a node for the figures.
    pub(super) async fn ask(
        &self,
        node: &NodeId,
        request: &PreviewRequest,
    ) -> Result<GroupPreview, NoResponse> {
        self.exchange(node, PROTOCOL, request).await
    }

    /// Requests the preview of a public group. A response about another group is discarded.
    pub(super) async fn ask_public(&self, node: &NodeId, group: GroupId) -> Option<PublicPreview> {
        let preview: PublicPreview =
            self.request(node, PUBLIC_PROTOCOL, &PublicPreviewRequest { group }).await?;
        (preview.group == group).then_some(preview)
    }

    pub(super) async fn request<Q: Message + Sync, A: Message>(
        &self,
        node: &NodeId,
        protocol: StreamProtocol,
        request: &Q,
    ) -> Option<A> {
        self.exchange(node, protocol, request).await.ok()
    }

    /// The same with the reason for a missing response.
    pub(super) async fn exchange<Q: Message + Sync, A: Message>(
        &self,
        node: &NodeId,
        protocol: StreamProtocol,
        request: &Q,
    ) -> Result<A, NoResponse> {
        let exchange = async {
            let mut stream =
                self.0.open_stream(peer_id(node), protocol).await.map_err(|error| match error {
                    OpenStreamError::UnsupportedProtocol(_) => NoResponse::Refused,
                    _ => NoResponse::Unreachable,
                })?;
            codec::write(&mut stream, request).await.map_err(|_| NoResponse::Unreachable)?;
            stream.flush().await.map_err(|_| NoResponse::Unreachable)?;
            codec::read(&mut stream).await.map_err(|error| match error.kind() {
                ErrorKind::UnexpectedEof | ErrorKind::InvalidData => NoResponse::Refused,
                _ => NoResponse::Unreachable,
            })
        };
        timeout(TIME_LIMIT, exchange).await.unwrap_or(Err(NoResponse::Unreachable))
    }
}
