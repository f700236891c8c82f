//! Remembers the rows that were read last, the keys that had no row, and the tables without rows.
//!
//! A dozen tasks read the same rows after each change, and most of their reads find nothing. sled needs microseconds for each, and
//! its cache holds whole pages, in which only one row is needed.

use std::{
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher},
    sync::OnceLock,
};

use parking_lot::Mutex;
use sled::{IVec, Tree};

use super::{Batch, TREES};

/// Enough for the rows of about 1,000 videos. Each key has one possible slot.
const SLOTS: usize = 16_384;
/// Maximum size of a key with its value. The cache then takes about 6 MiB, and never more than 20.
const MAX_ROW_BYTES: usize = 1 << 10;

/// Readers share it, and a writer needs it alone. No reader can therefore store a row from before a write.
#[derive(Debug)]
pub(super) struct RowCache {
    slots: Vec<Mutex<Option<Box<Row>>>>,
    /// For each table. A table counts as filled from its first write.
    is_empty: Vec<OnceLock<bool>>,
}

#[derive(Debug)]
struct Row {
    table: usize,
    key: IVec,
    value: Option<IVec>,
}

impl Default for RowCache {
    fn default() -> Self {
        Self {
            slots: std::iter::repeat_with(Mutex::default).take(SLOTS).collect(),
            is_empty: vec![OnceLock::new(); TREES.len()],
        }
    }
}

impl RowCache {
    pub(super) fn get(&self, trees: &[Tree], table: usize, key: &[u8]) -> sled::Result<Option<IVec>> {
        if self.is_empty(trees, table) {
            return Ok(None);
        }
        let slot = &self.slots[slot_of(table, key)];
        if let Some(row) = slot.lock().as_ref().filter(|row| row.has(table, key)) {
            return Ok(row.value.clone());
        }
        let value = trees[table].get(key)?;
        if fits(key, value.as_deref()) {
            *slot.lock() = Some(Box::new(Row { table, key: key.into(), value: value.clone() }));
        }
        Ok(value)
    }

    /// A table whose first page is damaged is not empty.
    pub(super) fn is_empty(&self, trees: &[Tree], table: usize) -> bool {
        *self.is_empty[table].get_or_init(|| trees[table].is_empty())
    }

    /// Updates the known rows after a batch was written.
    pub(super) fn note(&mut self, batch: &Batch) {
        for ((table, key), value) in &batch.0 {
            if value.is_some() {
                self.is_empty[*table] = OnceLock::from(false);
            }
            let slot = self.slots[slot_of(*table, key)].get_mut();
            if let Some(mut row) = slot.take_if(|row| row.has(*table, key))
                && fits(key, value.as_deref())
            {
                row.value = value.as_deref().map(IVec::from);
                *slot = Some(row);
            }
        }
    }
}

impl Row {
    fn has(&self, table: usize, key: &[u8]) -> bool {
        self.table == table && *self.key == *key
    }
}

fn slot_of(table: usize, key: &[u8]) -> usize {
    BuildHasherDefault::<DefaultHasher>::default().hash_one((table, key)) as usize % SLOTS
}

fn fits(key: &[u8], value: Option<&[u8]>) -> bool {
    key.len() + value.map_or(0, <[u8]>::len) <= MAX_ROW_BYTES
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::{Store, Table};

    const TABLES: [Table<String>; 2] = [Table::named("sites"), Table::named("history")];

    #[test]
    fn each_read_returns_the_last_write() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let [table, other] = &TABLES;
        assert!(store.keys(table, None, 1).unwrap().is_empty());
        store.put(other, b"key", &"other".to_owned()).unwrap();
        for bytes in [None, Some(1), Some(2), Some(MAX_ROW_BYTES), Some(3), None, Some(4)] {
            let value = bytes.map(|bytes| "x".repeat(bytes));
            match &value {
                Some(value) => store.put(table, b"key", value).unwrap(),
                None => store.remove(table, b"key").unwrap(),
            }
            for _read in 0..2 {
                assert_eq!(store.get(table, b"key").unwrap(), value);
                assert_eq!(store.get(other, b"key").unwrap().as_deref(), Some("other"));
            }
            assert_eq!(store.keys(table, None, 9).unwrap().len(), usize::from(value.is_some()));
        }
    }

    #[test]
    fn keys_that_share_a_slot_keep_their_own_rows() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let [table, _] = &TABLES;
        let slot = |key: &str| slot_of(table.index, key.as_bytes());
        let rival =
            (0..u32::MAX).map(|number| number.to_string()).find(|key| slot(key) == slot("key")).unwrap();
        for key in ["key".to_owned(), rival.clone()] {
            store.put(table, key.as_bytes(), &key).unwrap();
            assert_eq!(store.get(table, b"key").unwrap().as_deref(), Some("key"));
        }
        assert_eq!(store.get(table, rival.as_bytes()).unwrap(), Some(rival));
    }
}
