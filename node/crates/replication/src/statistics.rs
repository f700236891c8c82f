//! Statistics for charts: a sample every five minutes. Old samples are thinned out.

use std::{sync::Arc, time::Duration};

use horahora_archive::safety::{Safety, SafetyState, Summary};
use horahora_ledger::catalogue::Catalogue;
use horahora_net::Net;
use horahora_protocol::Timestamp;
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::{
    clock,
    disk::Disk,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// Statistics of the node by time.
pub const HISTORY: Table<Sample> = Table::named("history");

const SAMPLE_INTERVAL: Duration = Duration::from_secs(300);
const HOUR_MS: u64 = 3_600_000;
/// Ages after which only one sample per hour, and then only one per day, is kept.
const FINE_MS: u64 = 2 * clock::DAY_MS;
const COARSE_MS: u64 = 60 * clock::DAY_MS;

/// Statistics at one point in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Sample {
    /// Time of the sample.
    pub at: Timestamp,
    /// Size of the stored data in bytes.
    pub held: u64,
    /// Free disk space in bytes.
    pub free: u64,
    /// Number of videos that can be watched, here or from other nodes.
    pub videos: u64,
    /// Number of these videos that are in the groups of this node.
    #[serde(default)]
    pub ours: u64,
    /// Number of videos in `ours` with only one known complete copy.
    pub single: u64,
    /// Number of videos in `ours` without a known complete copy.
    pub lost: u64,
    /// Bytes received from other nodes since the previous sample.
    pub received: u64,
    /// Bytes sent to other nodes since the previous sample.
    pub sent: u64,
}

/// Handle to the statistics. Cheap to clone.
#[derive(Debug, Clone)]
pub struct History {
    store: Store,
    catalogue: Catalogue,
    safety: Safety,
    net: Net,
    space: Disk,
    /// Bytes received and sent up to the last sample.
    transferred: Arc<Mutex<(u64, u64)>>,
    latest: Arc<Mutex<Option<Sample>>>,
}

impl History {
    #[must_use]
    pub fn new(catalogue: Catalogue, safety: Safety, net: Net, space: Disk) -> Self {
        let store = catalogue.store.clone();
        Self { store, catalogue, safety, net, space, transferred: Arc::default(), latest: Arc::default() }
    }

    pub fn start(&self, tasks: &Tasks) {
        let history = self.clone();
        tasks.spawn("history", async move {
            let mut tick = tokio::time::interval(SAMPLE_INTERVAL);
            loop {
                tick.tick().await;
                let one = history.clone();
                let written = spawn_blocking(move || one.note()).await;
                if let Ok(Err(error)) = written {
                    tracing::warn!("could not write the statistics: {error}");
                }
            }
        });
    }

    /// All samples, oldest first.
    pub fn all(&self) -> Result<Vec<Sample>, StoreError> {
        if let Err(error) = self.store.write_deferred() {
            tracing::warn!("could not write the statistics: {error}");
        }
        Ok(self.store.scan(&HISTORY, b"", None, usize::MAX)?.into_iter().map(|(_, sample)| sample).collect())
    }

    /// Latest sample, at most a few minutes old.
    #[must_use]
    pub fn latest(&self) -> Option<Sample> {
        *self.latest.lock()
    }

    /// Current values, with the traffic since the last sample.
    pub fn now(&self) -> Result<Sample, StoreError> {
        Ok(self.sample(&*self.safety.summary()?))
    }

    /// The same with videos that are already counted.
    #[must_use]
    pub fn sample(&self, summary: &Summary) -> Sample {
        let ((received, sent), before) = (self.transferred(), *self.transferred.lock());
        Sample {
            at: clock::now(),
            held: self.catalogue.holdings.totals().bytes,
            free: self.space.room().map_or(0, |disk_space| disk_space.free),
            videos: summary.archived,
            ours: summary.in_groups,
            single: summary.single,
            lost: summary.count(SafetyState::Lost),
            received: received.saturating_sub(before.0),
            sent: sent.saturating_sub(before.1),
        }
    }

    /// Bytes received and sent since the start.
    fn transferred(&self) -> (u64, u64) {
        let flows = self.net.traffic().flows().into_values();
        flows.fold((0, 0), |(received, sent), flow| (received + flow.bytes_in, sent + flow.bytes_out))
    }

    fn note(&self) -> Result<(), StoreError> {
        let sample = self.now()?;
        *self.latest.lock() = Some(sample);
        {
            let mut last = self.transferred.lock();
            *last = (last.0 + sample.received, last.1 + sample.sent);
        }
        let mut batch = Batch::default();
        let all = self.store.scan(&HISTORY, b"", None, usize::MAX)?;
        for (key, old) in thinned(&all, sample.at) {
            match old {
                Some(sum) => batch.put(&HISTORY, key, &sum),
                None => batch.remove(&HISTORY, key),
            }
        }
        batch.put(&HISTORY, &sample.at.0.to_be_bytes(), &sample);
        self.store.defer(batch);
        Ok(())
    }
}

/// Changes that thin out old samples: only the first sample of each hour or day is kept, with the total traffic.
fn thinned(all: &[(Vec<u8>, Sample)], now: Timestamp) -> Vec<(&[u8], Option<Sample>)> {
    let slot = |sample: &Sample| match now.ms_since(sample.at) {
        age if age > COARSE_MS => Some((clock::DAY_MS, sample.at.0 / clock::DAY_MS)),
        age if age > FINE_MS => Some((HOUR_MS, sample.at.0 / HOUR_MS)),
        _ => None,
    };
    let together = |(_, one): &(Vec<u8>, Sample), (_, next): &(Vec<u8>, Sample)| {
        slot(one).is_some_and(|place| Some(place) == slot(next))
    };
    let mut changes = Vec::new();
    for samples in all.chunk_by(together).filter(|samples| samples.len() > 1) {
        let mut sum = samples[0].1;
        for (key, sample) in &samples[1..] {
            sum.received += sample.received;
            sum.sent += sample.sent;
            changes.push((key.as_slice(), None));
        }
        changes.push((samples[0].0.as_slice(), Some(sum)));
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_samples_are_merged_by_hour_and_day_without_losing_traffic() {
        let now = Timestamp(100 * clock::DAY_MS);
        let every = |from: u64, to: u64, ms: usize| (from..to).step_by(ms);
        let times = every(clock::DAY_MS, 2 * clock::DAY_MS, 7_200_000)
            .chain(every(90 * clock::DAY_MS, 90 * clock::DAY_MS + 2 * HOUR_MS, 300_000))
            .chain(every(now.0 - HOUR_MS, now.0, 300_000));
        let all: Vec<_> = times
            .map(|at| {
                (at.to_be_bytes().to_vec(), Sample { at: Timestamp(at), received: 1, ..Sample::default() })
            })
            .collect();
        let changes = thinned(&all, now);
        let kept: Vec<_> = changes.iter().filter_map(|(_, sample)| *sample).collect();
        assert_eq!(kept.iter().map(|sample| sample.received).collect::<Vec<_>>(), [12, 12, 12]);
        assert_eq!(changes.len(), 36, "the last hour is unchanged");
        let thin: Vec<_> =
            changes.iter().filter_map(|(key, sample)| sample.map(|sample| (key.to_vec(), sample))).collect();
        assert!(thinned(&thin, now).is_empty(), "thinned samples are not written again");
    }
}
