//! Recently received blobs and the nodes that sent them.

use horahora_protocol::{Cid, NodeId, Timestamp};
use horahora_system::clock;

use super::{Fetch, Source};

/// Time after which a received blob is no longer recent.
const LATELY_MS: u64 = 5_000;

/// Blobs of one manifest that one node sent recently.
#[derive(Debug, Clone, Copy)]
pub struct Arrival {
    /// Node that sent the blobs.
    pub node: NodeId,
    /// Manifest of the blobs.
    pub manifest: Cid,
    /// Number of blobs.
    pub blobs: u64,
    /// Size of the blobs in bytes.
    pub bytes: u64,
    /// Time at which the last one arrived.
    pub at: Timestamp,
}

impl Fetch {
    /// Blobs received in the last few seconds, by node and manifest.
    #[must_use]
    pub fn arrivals(&self) -> Vec<Arrival> {
        self.lately().clone()
    }

    pub(super) fn arrived(&self, node: NodeId, source: &Source, bytes: u64) {
        let Some(manifest) = source.manifest else { return };
        let (at, mut arrivals) = (clock::now(), self.lately());
        match arrivals.iter_mut().find(|known| known.node == node && known.manifest == manifest) {
            Some(known) => {
                known.blobs += 1;
                known.bytes += bytes;
                known.at = at;
            }
            None => arrivals.push(Arrival { node, manifest, blobs: 1, bytes, at }),
        }
    }

    fn lately(&self) -> std::sync::MutexGuard<'_, Vec<Arrival>> {
        let (now, all) = (clock::now(), &self.0.arrivals);
        let mut arrivals = all.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        arrivals.retain(|arrival| now.ms_since(arrival.at) < LATELY_MS);
        arrivals
    }
}
