//! Counts the bytes transferred between this node and each other one, and their rates.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_protocol::NodeId;
use parking_lot::Mutex;

use super::Limits;

/// Interval at which rates are computed.
pub(super) const TICK: Duration = Duration::from_secs(1);
/// Weight of the last interval. A rate adapts within about three seconds.
const WEIGHT: f64 = 0.4;
/// Maximum number of nodes. Further ones replace those without current traffic.
const MAX_NODES: usize = 1_000;
/// Rates below this are shown as zero, in bytes per second.
const MIN_RATE: f64 = 100.0;

/// Data transferred between this node and another one since the start.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Flow {
    /// Size of the received blobs in bytes.
    pub bytes_in: u64,
    /// Size of the sent blobs in bytes.
    pub bytes_out: u64,
    /// Number of received blobs.
    pub blobs_in: u64,
    /// Number of sent blobs.
    pub blobs_out: u64,
    /// Current receiving rate in bytes per second.
    pub rate_in: f64,
    /// Current sending rate in bytes per second.
    pub rate_out: f64,
    last_in: u64,
    last_out: u64,
}

/// Handle to the counters of all nodes. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Traffic(Arc<Mutex<BTreeMap<NodeId, Flow>>>, Arc<Limits>);

impl Traffic {
    #[must_use]
    pub fn new(limits: Limits) -> Self {
        Self(Arc::default(), Arc::new(limits))
    }

    pub(super) fn limits(&self) -> &Limits {
        &self.1
    }

    /// Transferred data by node.
    #[must_use]
    pub fn flows(&self) -> BTreeMap<NodeId, Flow> {
        self.0.lock().clone()
    }

    pub(super) fn received(&self, node: &NodeId, bytes: usize) {
        self.with(node, |flow| flow.bytes_in += bytes as u64);
    }

    pub(super) fn received_blob(&self, node: &NodeId) {
        self.with(node, |flow| flow.blobs_in += 1);
    }

    pub(super) fn sent(&self, node: &NodeId, bytes: usize) {
        self.with(node, |flow| flow.bytes_out += bytes as u64);
    }

    pub(super) fn sent_blob(&self, node: &NodeId) {
        self.with(node, |flow| flow.blobs_out += 1);
    }

    /// Computes the rates. Must be called every [`TICK`]. Returns whether a displayed value changed.
    pub(super) fn tick(&self) -> bool {
        let mut changed = false;
        for flow in self.0.lock().values_mut() {
            let before = (flow.rate_in, flow.rate_out);
            let rate = |old: f64, bytes: u64| {
                let new = old * (1.0 - WEIGHT) + bytes as f64 / TICK.as_secs_f64() * WEIGHT;
                if new < MIN_RATE { 0.0 } else { new }
            };
            flow.rate_in = rate(flow.rate_in, flow.bytes_in - flow.last_in);
            flow.rate_out = rate(flow.rate_out, flow.bytes_out - flow.last_out);
            (flow.last_in, flow.last_out) = (flow.bytes_in, flow.bytes_out);
            changed |= before != (flow.rate_in, flow.rate_out);
        }
        changed
    }

    fn with(&self, node: &NodeId, change: impl FnOnce(&mut Flow)) {
        let mut flows = self.0.lock();
        if flows.len() >= MAX_NODES && !flows.contains_key(node) {
            flows.retain(|_, flow| flow.rate_in + flow.rate_out > 0.0);
        }
        change(flows.entry(*node).or_default());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_rise_during_transfers_and_return_to_zero() {
        let (traffic, node) = (Traffic::default(), NodeId::from_public_key([7; 32]));
        for _ in 0..20 {
            traffic.received(&node, 1_000_000);
            assert!(traffic.tick());
        }
        let rate = traffic.flows()[&node].rate_in;
        assert!((990_000.0..=1_000_000.0).contains(&rate), "{rate}");
        for _ in 0..40 {
            traffic.tick();
        }
        assert_eq!(traffic.flows()[&node].rate_in, 0.0);
        assert!(!traffic.tick());
    }
}
