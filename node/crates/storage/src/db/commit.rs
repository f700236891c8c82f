//! Writes the rows of a batch so that readers and a crash see all of them or none.
//!
//! Each transaction of sled writes its log twice and waits for the disk. A small batch is therefore stored as one redo record
//! first, and then row by row. sled recovers a prefix of all writes, so the next start finds the record if a row is missing.

use parking_lot::RwLock;
use serde_bytes::{ByteBuf, Bytes};
use sled::{
    IVec, Tree,
    transaction::{ConflictableTransactionError, TransactionError, Transactional},
};

use super::{Batch, TREES, indexes, row_cache::RowCache};

/// The tree with the redo record. It is not a table, so no backup has it.
const REDO_TREE: &str = "redo";
const REDO_KEY: &[u8] = b"batch";
/// Larger batches use a transaction. In a database with sled's default segments, a record of 128 KiB would get a separate file,
/// which a power cut can remove.
const MAX_REDO_BYTES: usize = 120 << 10;
/// Maximum size of the CBOR headers of one row in a record.
const ROW_HEADER_BYTES: usize = 13;

/// The name of a table, a key, and the new value.
type RedoRow = (String, ByteBuf, Option<ByteBuf>);

#[derive(Debug)]
pub(super) struct Commits {
    redo: Tree,
    /// Locked for writing while a batch is applied.
    applying: RwLock<RowCache>,
}

impl Commits {
    /// Completes the batch that a crash has interrupted.
    pub(super) fn open(db: &sled::Db, trees: &[Tree]) -> sled::Result<Self> {
        let commits = Self { redo: db.open_tree(REDO_TREE)?, applying: RwLock::default() };
        // A record with an unknown table is from a later version, whose database is refused.
        if let Some(batch) = commits.redo.get(REDO_KEY)?.and_then(|record| decode(&record)) {
            apply(trees, &batch)?;
            commits.redo.remove(REDO_KEY)?;
        }
        Ok(commits)
    }

    /// Reads a row between two batches.
    pub(super) fn get(&self, trees: &[Tree], table: usize, key: &[u8]) -> sled::Result<Option<IVec>> {
        self.applying.read().get(trees, table, key)
    }

    /// Whether a table is known to have no rows.
    pub(super) fn is_empty(&self, trees: &[Tree], table: usize) -> bool {
        self.applying.read().is_empty(trees, table)
    }

    /// Must follow each change of a tree that was no batch.
    pub(super) fn clear_cache(&self) {
        *self.applying.write() = RowCache::default();
    }

    /// Reads between two batches.
    pub(super) fn read<T>(&self, read: impl FnOnce() -> T) -> T {
        let _complete = self.applying.read();
        read()
    }

    /// Reads each item between two batches.
    pub(super) fn items<T>(&self, mut items: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
        std::iter::from_fn(move || self.read(|| items.next()))
    }

    /// Lets `prepare` complete a batch, adds the resulting changes of indexes, and writes it. `written` is called before any reader
    /// sees it, with the result of `prepare` unless the write has failed.
    pub(super) fn write<T>(
        &self,
        trees: &[Tree],
        batch: &mut Batch,
        prepare: impl FnOnce(&mut Batch) -> sled::Result<T>,
        written: impl FnOnce(Option<&T>),
    ) -> sled::Result<()> {
        let mut cache = self.applying.write();
        let result = prepare(batch).and_then(|prepared| {
            add_index_rows(trees, batch)?;
            self.write_atomically(trees, batch).map(|()| prepared)
        });
        if result.is_ok() {
            cache.note(batch);
        } else {
            // Some of the rows may be written.
            *cache = RowCache::default();
        }
        written(result.as_ref().ok());
        result.map(drop)
    }

    fn write_atomically(&self, trees: &[Tree], batch: &Batch) -> sled::Result<()> {
        if batch.len() == 1 {
            return apply(trees, batch);
        }
        if record_bytes(batch) > MAX_REDO_BYTES {
            return apply_in_transaction(trees, batch);
        }
        // A damaged page must fail the batch before it has a record, which would fail each start and the rebuild.
        batch.0.keys().try_for_each(|(table, key)| trees[*table].get(key).map(drop))?;
        self.redo.insert(REDO_KEY, encode(batch))?;
        apply(trees, batch)?;
        self.redo.remove(REDO_KEY).map(drop)
    }
}

impl Batch {
    /// Whether bulk work should write this batch before it adds more. The other half of the record is for the last step and for the
    /// rows of indexes.
    ///
    /// A transaction writes its rows in random order, keeps every replaced page in memory until its end, and finds that the cache
    /// has dropped the pages that were read for its first rows.
    #[must_use]
    pub fn fills_redo_record(&self) -> bool {
        record_bytes(self) >= MAX_REDO_BYTES / 2
    }
}

/// At least the size of a batch's record.
fn record_bytes(batch: &Batch) -> usize {
    let sizes = batch.0.iter().map(|((table, key), value)| {
        ROW_HEADER_BYTES + TREES[*table].0.len() + key.len() + value.as_ref().map_or(0, Vec::len)
    });
    sizes.sum()
}

fn add_index_rows(trees: &[Tree], batch: &mut Batch) -> sled::Result<()> {
    let mut derived = Batch::default();
    for ((table, key), value) in batch.0.iter().filter(|((table, _), _)| indexes::of(*table).next().is_some())
    {
        let replaced = trees[*table].get(key)?;
        for index in indexes::of(*table) {
            let [old, new] = [replaced.as_deref(), value.as_deref()].map(|row| row.and_then(index.row_for));
            if old != new {
                derived.0.extend(old.map(|(key, _)| ((index.table, key), None)));
                derived.0.extend(new.map(|(key, value)| ((index.table, key), Some(value))));
            }
        }
    }
    batch.0.extend(derived.0);
    Ok(())
}

fn apply(trees: &[Tree], batch: &Batch) -> sled::Result<()> {
    for ((table, key), value) in &batch.0 {
        match value {
            Some(value) => trees[*table].insert(key, value.as_slice())?,
            None => trees[*table].remove(key)?,
        };
    }
    Ok(())
}

fn apply_in_transaction(trees: &[Tree], batch: &Batch) -> sled::Result<()> {
    // Each tree of a transaction costs time, even if nothing in it changes.
    let tables = batch.tables();
    let changed: Vec<Tree> = tables.iter().map(|table| trees[*table].clone()).collect();
    let done = changed.as_slice().transaction(|changed| {
        for ((table, key), value) in &batch.0 {
            let tree = &changed[tables.partition_point(|other| other < table)];
            match value {
                Some(value) => tree.insert(key.as_slice(), value.as_slice())?,
                None => tree.remove(key.as_slice())?,
            };
        }
        Ok::<(), ConflictableTransactionError<()>>(())
    });
    done.map_err(|error| match error {
        TransactionError::Storage(error) => error,
        TransactionError::Abort(()) => unreachable!("nothing in the transaction aborts"),
    })
}

fn encode(batch: &Batch) -> Vec<u8> {
    let rows = batch
        .0
        .iter()
        .map(|((table, key), value)| (TREES[*table].0, Bytes::new(key), value.as_deref().map(Bytes::new)));
    serde_ipld_dagcbor::to_vec(&rows.collect::<Vec<_>>()).expect("bytes have a DAG-CBOR form")
}

fn decode(record: &[u8]) -> Option<Batch> {
    let mut batch = Batch::default();
    for (name, key, value) in serde_ipld_dagcbor::from_slice::<Vec<RedoRow>>(record).ok()? {
        let table = TREES.iter().position(|(known, _)| *known == name)?;
        batch.0.insert((table, key.into_vec()), value.map(ByteBuf::into_vec));
    }
    Some(batch)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::{Store, Table};

    const FIRST: Table<u64> = Table::named("sites");
    const SECOND: Table<u64> = Table::named("history");

    #[test]
    fn the_next_start_completes_an_interrupted_batch_once() {
        let dir = tempfile::tempdir().unwrap();
        let (store, mut batch) = (Store::open(dir.path()).unwrap(), Batch::default());
        store.put(&SECOND, b"old", &1).unwrap();
        batch.put(&FIRST, b"new", &2);
        batch.put(&SECOND, b"new", &3);
        batch.remove(&SECOND, b"old");
        store.commits.redo.insert(REDO_KEY, encode(&batch)).unwrap();
        store.put(&FIRST, b"new", &2).unwrap();
        drop(store);
        let store = Store::open(dir.path()).unwrap();
        assert_eq!(store.scan(&SECOND, b"", None, 9).unwrap(), [(b"new".to_vec(), 3)]);
        store.put(&SECOND, b"new", &4).unwrap();
        drop(store);
        assert_eq!(Store::open(dir.path()).unwrap().get(&SECOND, b"new").unwrap(), Some(4));
    }

    #[test]
    fn a_record_is_never_larger_than_expected() {
        for (rows, bytes) in [(1, 0), (2, 70_000), (300, 1), (300, 300)] {
            let mut batch = Batch::default();
            for row in 0..rows {
                batch.0.insert((FIRST.index, format!("{row:0300}").into()), Some(vec![0; bytes]));
                batch.remove(&SECOND, format!("{row}").as_bytes());
            }
            assert!(encode(&batch).len() <= record_bytes(&batch), "{rows} rows of {bytes} bytes");
        }
    }

    #[test]
    fn readers_never_see_a_part_of_a_batch() {
        const LAST: u64 = 2_000;
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        std::thread::scope(|scope| {
            let writer = scope.spawn(|| {
                for number in 1..=LAST {
                    let mut batch = Batch::default();
                    [&FIRST, &SECOND].into_iter().for_each(|table| batch.put(table, b"count", &number));
                    if number.is_multiple_of(500) {
                        batch.put(&SECOND, &[0; MAX_REDO_BYTES], &number);
                    }
                    store.write(batch).unwrap();
                }
            });
            while !writer.is_finished() {
                let [first, second] = [&FIRST, &SECOND].map(|table| store.get(table, b"count").unwrap());
                assert!(first <= second, "{first:?} came before {second:?}");
            }
        });
        assert_eq!(store.get(&SECOND, &[0; MAX_REDO_BYTES]).unwrap(), Some(LAST));
    }
}
