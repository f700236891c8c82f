//! Writes blobs to a stream. Copies wait for viewers on all streams, and for the other traffic of the connection.

use std::{io, time::Duration};

use bytes::Bytes;
use futures::{AsyncWrite, AsyncWriteExt};
use horahora_protocol::{NodeId, message::Answer, transfer::Ack};
use horahora_system::clock;
use parking_lot::Mutex;
use tokio::{
    sync::Notify,
    time::{sleep, timeout},
};

use super::ledbat::Ledbat;
use crate::{Net, codec, limits::Viewer, swarm::reach};

/// Time after which a peer that accepts no data is dropped.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
/// A paused copy sends this many bytes each second, because its receiver gives up on a silent node.
const PAUSED_PIECE: usize = 2 << 10;
const PAUSED_INTERVAL: Duration = Duration::from_secs(1);
/// Smaller urgent blobs pause no copies. Most are the manifests of those copies.
const MIN_VIEWED: usize = 48 << 10;
/// All copies stop at the same moments, so that none takes the queue of another for the base delay.
const DRAIN_INTERVAL_MS: u64 = 20_000;
const DRAIN_MS: u64 = 80;

/// The sending side of one stream.
pub(crate) struct Pacer<'a> {
    net: &'a Net,
    node: NodeId,
    state: Mutex<State>,
    acked: Notify,
}

#[derive(Default)]
struct State {
    sent: u64,
    acked: u64,
    /// `None` between nodes on one computer.
    window: Option<Ledbat>,
    /// Pauses all copies until this position has arrived.
    viewer: Option<(u64, Viewer)>,
}

impl<'a> Pacer<'a> {
    pub(crate) fn new(net: &'a Net, node: NodeId) -> Self {
        let address = net.peers_changed().borrow().get(&node).and_then(|peer| peer.address.parse().ok());
        let is_remote = address.is_none_or(|address| reach(&address) > 0);
        let state = State { window: is_remote.then(Ledbat::default), ..State::default() };
        Self { net, node, state: Mutex::new(state), acked: Notify::new() }
    }

    /// Returns false if the acknowledgement names bytes that were never sent, or no new ones.
    pub(super) fn acknowledge(&self, ack: Ack) -> bool {
        let mut state = self.state.lock();
        if ack.bytes <= state.acked || ack.bytes > state.sent {
            return false;
        }
        state.acked = ack.bytes;
        state.viewer.take_if(|(end, _)| *end <= ack.bytes);
        if let Some(window) = &mut state.window {
            window.acked(ack, clock::steady().0);
        }
        self.acked.notify_one();
        true
    }

    /// Sends a response with its blob. `is_urgent` says whether a user waits for this blob or for one behind it.
    pub(crate) async fn send(
        &self,
        writer: &mut (impl AsyncWrite + Unpin + Send),
        id: u32,
        blob: Option<Bytes>,
        is_urgent: impl Fn() -> bool,
    ) -> io::Result<()> {
        let response = Answer { id, bytes: blob.as_ref().map(|blob| blob.len() as u64) };
        timeout(WRITE_TIMEOUT, codec::write(writer, &response)).await??;
        let Some(blob) = blob else { return timeout(WRITE_TIMEOUT, writer.flush()).await? };
        let traffic = self.net.traffic();
        // A stranger must not be able to stop the copies.
        if is_urgent() && blob.len() >= MIN_VIEWED && self.net.blob_provider().is_fellow(&self.node) {
            let mut state = self.state.lock();
            state.viewer = Some((state.sent + blob.len() as u64, traffic.limits().viewer()));
        }
        let mut rest = &blob[..];
        while !rest.is_empty() {
            let urgent = is_urgent();
            let allowed = if urgent { rest.len() } else { self.turn_of_copy().await? };
            let (piece, others) = rest.split_at(allowed.min(traffic.limits().piece()).min(rest.len()));
            traffic.limits().wait_to_send(piece.len(), urgent).await;
            self.record(piece.len(), urgent);
            timeout(WRITE_TIMEOUT, writer.write_all(piece)).await??;
            traffic.sent(&self.node, piece.len());
            rest = others;
        }
        timeout(WRITE_TIMEOUT, writer.flush()).await??;
        traffic.sent_blob(&self.node);
        Ok(())
    }

    /// Waits until a copy may continue, and returns the number of bytes.
    async fn turn_of_copy(&self) -> io::Result<usize> {
        let is_paused = timeout(PAUSED_INTERVAL, self.net.traffic().limits().no_viewers()).await.is_err();
        let limit = if is_paused { PAUSED_PIECE } else { usize::MAX };
        loop {
            let next =
                self.state.lock().window.as_ref().map(|one| (one.wait(clock::steady().0), one.piece()));
            let Some((wait, piece)) = next else { return Ok(limit) };
            let drain = DRAIN_MS.saturating_sub(clock::now().0 % DRAIN_INTERVAL_MS);
            match wait.map(|ms| ms.max(drain)) {
                Some(0) => return Ok(piece.min(limit)),
                Some(ms) => sleep(Duration::from_millis(ms)).await,
                None => timeout(WRITE_TIMEOUT, self.acked.notified()).await?,
            }
        }
    }

    fn record(&self, bytes: usize, urgent: bool) {
        let State { sent, window, .. } = &mut *self.state.lock();
        *sent += bytes as u64;
        if let Some(window) = window.as_mut().filter(|_| !urgent) {
            window.sent(*sent, bytes, clock::steady().0);
        }
    }
}
