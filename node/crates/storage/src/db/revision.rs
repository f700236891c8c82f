//! Counts the writes that can change a figure about the archive, so that a pass over it is not repeated without need.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use super::{Batch, trees::index_of};

/// Tables that an idle node or a watching user writes, and that no such figure reads. A table that is missing here only costs a pass.
const UNRELATED_TABLES: [usize; 10] = [
    index_of("app_settings"),
    index_of("checked_captures"),
    index_of("daily_message"),
    index_of("decisions"),
    index_of("history"),
    index_of("peers"),
    index_of("progress"),
    index_of("sessions"),
    index_of("shelves"),
    index_of("tokens"),
];
const META: usize = index_of("meta");
/// The same for the starts of keys in the table `meta`.
const UNRELATED_KEYS: [&str; 7] =
    ["absences", "copy_paces", "dht_nodes", "meter", "notices", "reach", "scrub"];

#[derive(Debug, Clone, Default)]
pub(super) struct WriteCounter(Arc<AtomicU64>);

impl WriteCounter {
    /// Counts a batch after it was written.
    pub(super) fn note(&self, batch: &Batch) {
        if batch.0.keys().any(|(table, key)| is_related(*table, key)) {
            self.0.fetch_add(1, Ordering::Release);
        }
    }

    pub(super) fn get(&self) -> u64 {
        self.0.load(Ordering::Acquire)
    }
}

fn is_related(table: usize, key: &[u8]) -> bool {
    match table {
        META => !UNRELATED_KEYS.iter().any(|start| key.starts_with(start.as_bytes())),
        _ => !UNRELATED_TABLES.contains(&table),
    }
}

#[cfg(test)]
mod tests {
    use crate::db::{Store, Table};

    #[test]
    fn watching_and_idling_leave_the_revision_as_it_is() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        for (name, key, is_counted) in [
            ("progress", "a", false),
            ("meta", "reach", false),
            ("meta", "recovery_phrase_saved", true),
            ("holdings", "a", true),
        ] {
            let (table, before): (Table<u64>, _) = (Table::named(name), store.revision());
            store.put(&table, key.as_bytes(), &1).unwrap();
            assert_eq!(store.revision() != before, is_counted, "{name} {key}");
        }
    }
}
