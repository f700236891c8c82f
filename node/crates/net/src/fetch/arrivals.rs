//! Recently received blobs and the nodes that sent them.

use horahora_protocol::{Cid, NodeId, Timestamp};
use horahora_system::clock;
use parking_lot::{Mutex, MutexGuard};

use super::Source;

/// Time after which a received blob is no longer recent.
const RECENT_MS: u64 = 5_000;

/// Blobs of one manifest that one node sent recently.
#[derive(Debug, Clone, Copy)]
pub struct Arrival {
    /// Node that sent the blobs.
    pub node: NodeId,
    pub manifest: Cid,
    pub blobs: u64,
    pub bytes: u64,
    /// Time at which the last one arrived.
    pub at: Timestamp,
}

/// The recent arrivals from all nodes.
#[derive(Debug, Default)]
pub struct Arrivals(Mutex<Vec<Arrival>>);

impl Arrivals {
    /// Blobs received in the last few seconds, by node and manifest.
    #[must_use]
    pub fn recent(&self) -> Vec<Arrival> {
        self.recent_arrivals().clone()
    }

    pub(super) fn add(&self, node: NodeId, source: &Source, bytes: u64) {
        let Some(manifest) = source.manifest else { return };
        let (at, mut arrivals) = (clock::now(), self.recent_arrivals());
        match arrivals.iter_mut().find(|known| known.node == node && known.manifest == manifest) {
            Some(known) => {
                known.blobs += 1;
                known.bytes += bytes;
                known.at = at;
            }
            None => arrivals.push(Arrival { node, manifest, blobs: 1, bytes, at }),
        }
    }

    fn recent_arrivals(&self) -> MutexGuard<'_, Vec<Arrival>> {
        let now = clock::now();
        let mut arrivals = self.0.lock();
        arrivals.retain(|arrival| now.ms_since(arrival.at) < RECENT_MS);
        arrivals
    }
}
