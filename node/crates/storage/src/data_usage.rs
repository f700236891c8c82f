//! Data used this month for other nodes and for downloads from sites. Some connections have a monthly limit or are
//! billed by volume.

use std::{sync::Arc, time::Duration};

use horahora_protocol::Timestamp;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use horahora_system::{
    clock::{self, Month},
    tasks::Tasks,
};

use crate::db::{Store, StoreError, Table};

/// Data used this month, under [`METER_KEY`].
pub const METER: Table<Used> = Table::named("meta");

/// Key of the only row of [`METER`].
pub const METER_KEY: &[u8] = b"meter";

/// Interval between writes to the database. After a crash, the data used since the last write is missing.
const WRITE_INTERVAL: Duration = Duration::from_secs(60);

/// Data used in one month.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Used {
    /// Month, see [`Month::number`].
    pub month: i64,
    /// Bytes received and sent.
    pub bytes: u64,
}

/// Handle to the data counter. Cheap to clone.
#[derive(Debug, Clone)]
pub struct DataUsage {
    store: Store,
    used: Arc<Mutex<Used>>,
}

impl DataUsage {
    /// Loads the stored counter.
    pub fn open(store: Store) -> Result<Self, StoreError> {
        let used = store.get(&METER, METER_KEY)?.unwrap_or_default();
        let meter = Self { store, used: Arc::new(Mutex::new(used)) };
        let _ = meter.used(clock::now());
        Ok(meter)
    }

    /// Starts the task that stores the counter regularly.
    pub fn start(&self, tasks: &Tasks) {
        let meter = self.clone();
        tasks.spawn("meter", async move {
            let mut written = *meter.used.lock();
            loop {
                tokio::time::sleep(WRITE_INTERVAL).await;
                // Resets the counter at the start of a month.
                let _ = meter.used(clock::now());
                let now = *meter.used.lock();
                if now != written
                    && let Err(error) = meter.keep()
                {
                    tracing::warn!("could not store the data usage: {error}");
                }
                written = now;
            }
        });
    }

    /// Adds transferred bytes.
    pub fn count(&self, bytes: u64) {
        self.used.lock().bytes += bytes;
    }

    /// Data used in the month of `now` in bytes, and the end of that month.
    #[must_use]
    pub fn used(&self, now: Timestamp) -> (u64, Timestamp) {
        let Month { number, ends } = clock::month(now);
        let mut used = self.used.lock();
        // A clock that is set back must not reset the counter.
        if number > used.month {
            *used = Used { month: number, bytes: 0 };
        }
        (used.bytes, ends)
    }

    /// Stores the counter now.
    pub fn keep(&self) -> Result<(), StoreError> {
        let used = *self.used.lock();
        self.store.put(&METER, METER_KEY, &used)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_counter_is_reset_each_month() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let meter = DataUsage::open(store.clone()).unwrap();
        let (none, ends) = meter.used(clock::now());
        assert!(none == 0 && ends > clock::now());
        meter.count(5);
        meter.count(7);
        assert_eq!(meter.used(clock::now()).0, 12);
        meter.keep().unwrap();
        let again = DataUsage::open(store).unwrap();
        assert_eq!(again.used(clock::now()), (12, ends), "the counter is kept after a restart");
        assert_eq!(again.used(ends).0, 0);
    }
}
