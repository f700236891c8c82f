//! Decides how many copies run at once. Each sender has its own share, so that a slow one delays no other.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_protocol::{NodeId, Timestamp, VideoId};
use horahora_storage::db::StoreError;
use horahora_system::clock;
use parking_lot::Mutex;

use super::Deps;

/// Maximum number of copies from all senders.
pub(super) const MAX_COPIES: usize = 24;
/// Small videos spend most of their time on round trips, so several travel together.
const PER_SENDER: usize = 8;
/// With this much on its way, a sender is busy. More videos would only make each one safe later.
const BUSY_BYTES: u64 = 16 << 20;

/// Each copy asks all nodes for its holders, and must leave room in their request queues.
pub(super) const START_INTERVAL: Duration = Duration::from_millis(60);
/// Time for which the senders of waiting copies are reused. There can be thousands after the loss of a disk.
const WAITING_MS: u64 = 30_000;

/// The running and the waiting copies, by the names of their jobs.
#[derive(Debug)]
pub(super) struct CopySlots {
    deps: Arc<Deps>,
    running: Mutex<BTreeMap<String, CopyLoad>>,
    waiting: Mutex<(Timestamp, BTreeMap<String, CopyLoad>)>,
}

impl CopySlots {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone(), running: Mutex::default(), waiting: Mutex::default() }
    }

    /// Takes a slot for a copy, unless its senders are busy.
    pub(super) fn take(&self, name: String, video: &VideoId) -> bool {
        let (since, waiting) = &mut *self.waiting.lock();
        if clock::steady().ms_since(*since) > WAITING_MS {
            (*since, *waiting) = (clock::steady(), BTreeMap::new());
        }
        // The job itself reports an unreadable video.
        let load = waiting.remove(&name).or_else(|| CopyLoad::of(&self.deps, video).ok()).unwrap_or_default();
        let running = &mut *self.running.lock();
        let fits = load.fits(running.values());
        if fits { running } else { waiting }.insert(name, load);
        fits
    }

    pub(super) fn release(&self, name: &str) {
        self.running.lock().remove(name);
    }
}

/// The work that a copy causes for other nodes.
#[derive(Debug, Clone, Default)]
struct CopyLoad {
    senders: Vec<NodeId>,
    bytes: u64,
}

impl CopyLoad {
    fn of(deps: &Deps, video: &VideoId) -> Result<Self, StoreError> {
        let (mut load, is_online) = (Self::default(), |node: &&NodeId| deps.fetch.is_connected(node));
        let Some(row) = deps.catalogue.video(video)? else { return Ok(load) };
        for copies in deps.safety.assess(&row)?.into_iter().flat_map(|found| found.versions) {
            load.senders.extend(copies.holders.iter().filter(is_online));
            load.bytes =
                load.bytes.saturating_add(copies.version.captures.first().map_or(0, |one| one.bytes));
        }
        Ok(load)
    }

    /// Whether this copy may start beside the running ones.
    fn fits<'a>(&self, running: impl Iterator<Item = &'a Self> + Clone) -> bool {
        let has_room = |sender: Option<&NodeId>| {
            let uses =
                |other: &&Self| sender.map_or(other.senders.is_empty(), |one| other.senders.contains(one));
            let sizes: Vec<_> =
                running.clone().filter(uses).map(|other| other.bytes.min(BUSY_BYTES)).collect();
            // A second video uses the connection while the first one is written to its file.
            sizes.len() < 2 || (sizes.len() < PER_SENDER && sizes.iter().sum::<u64>() < BUSY_BYTES)
        };
        if self.senders.is_empty() { has_room(None) } else { self.senders.iter().map(Some).any(has_room) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load(senders: &[u8], megabytes: u64) -> CopyLoad {
        let senders = senders.iter().map(|byte| NodeId::from_public_key([*byte; 32])).collect();
        CopyLoad { senders, bytes: megabytes << 20 }
    }

    #[test]
    fn a_busy_sender_delays_only_the_videos_that_nobody_else_has() {
        let films = vec![load(&[1], 900); 2];
        let fits = [&[1][..], &[2], &[1, 2], &[]].map(|senders| load(senders, 900).fits(films.iter()));
        assert_eq!(fits, [false, true, true, true]);
    }

    #[test]
    fn small_videos_travel_together() {
        let fits = |count| load(&[1], 1).fits(vec![load(&[1], 1); count].iter());
        assert_eq!([fits(PER_SENDER - 1), fits(PER_SENDER)], [true, false]);
    }
}
