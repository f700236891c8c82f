//! Backup of the database as one stream of records, and its restore. A record has tree, key and value, each preceded by
//! its length (`u32`, big-endian).

use std::{
    io::{self, Read, Write},
    path::Path,
};

use horahora_protocol::{Timestamp, step_limit::StepLimit};
use serde::de::IgnoredAny;

use super::{Batch, Origin, Pace, Record, Store, StoreError, TREES, engine, trees::is_copied};

/// Number of records written in one batch.
const BATCH: StepLimit = StepLimit::new("loaded records", 2_000, 1..=8);
/// Maximum length of a part of a record. A longer one means that the backup is damaged.
const MAX_PART_BYTES: usize = 64 << 20;

impl Store {
    /// Writes a consistent snapshot of all records. Other writes wait until it is done.
    pub fn dump(&self, out: &mut impl Write) -> Result<(), StoreError> {
        let _quiet = self.quiet.write();
        for (name, tree) in TREES.iter().map(|(name, _)| *name).zip(&*self.trees) {
            for record in tree {
                let (key, value) = record?;
                write_record(out, name, &key, &value)?;
            }
        }
        Ok(())
    }

    /// Appends records to a dump. Only the restored database has them.
    pub fn dump_batch(batch: &Batch, out: &mut impl Write) -> Result<(), StoreError> {
        for ((table, key), value) in &batch.0 {
            if let Some(value) = value {
                write_record(out, TREES[*table].0, key, value)?;
            }
        }
        Ok(())
    }

    /// The rows of a dump, as if they had been decided at this time.
    pub fn read_dump(from: &mut impl Read, at: Timestamp) -> Result<Vec<Record>, StoreError> {
        let mut records = Vec::new();
        while let Some(name) = part(from)? {
            let (key, value) = part(from)?.zip(part(from)?).ok_or_else(damaged_backup)?;
            records.push(Record::new(at, &String::from_utf8_lossy(&name), key, Some(value)));
        }
        Ok(records)
    }

    /// Copies the records that cannot be rebuilt from feeds and blobs into another database. Returns whether all of
    /// them were readable.
    ///
    /// # Errors
    /// When the other database fails.
    pub fn carry(&self, to: &Self) -> Result<bool, StoreError> {
        let mut whole = true;
        for (at, (name, _)) in TREES.iter().enumerate().filter(|(_, (_, origin))| *origin != Origin::Feeds) {
            for record in &self.trees[at] {
                // sled cannot continue after a damaged record.
                let Ok((key, value)) = record else {
                    whole = false;
                    break;
                };
                if !is_copied(name, &key) {
                    continue;
                }
                if serde_ipld_dagcbor::from_slice::<IgnoredAny>(&value).is_ok() {
                    to.trees[at].insert(key, value)?;
                } else {
                    whole = false;
                }
            }
        }
        to.commits.clear_cache();
        to.flusher.note_change();
        let latest = self.decisions().latest().change;
        to.stamper.publish(latest, Pace::Urgent);
        Ok(whole)
    }

    /// Creates the database in `dir` from the output of [`Store::dump`].
    ///
    /// # Errors
    /// When the backup is incomplete or from a later version, or the disk fails.
    pub fn load(dir: &Path, from: &mut impl Read) -> Result<(), StoreError> {
        let db = engine::open(dir)?;
        let mut batches: Vec<(sled::Batch, usize)> = vec![(sled::Batch::default(), 0); TREES.len()];
        let trees = TREES.iter().map(|(name, _)| db.open_tree(name)).collect::<Result<Vec<_>, _>>()?;
        while let Some(name) = part(from)? {
            let (key, value) = part(from)?.zip(part(from)?).ok_or_else(damaged_backup)?;
            let at =
                TREES.iter().position(|(known, _)| known.as_bytes() == name).ok_or(StoreError::TooNew(0))?;
            let (batch, records) = &mut batches[at];
            batch.insert(key, value);
            *records += 1;
            if *records >= BATCH.get() {
                trees[at].apply_batch(std::mem::take(batch))?;
                *records = 0;
            }
        }
        for ((batch, _), tree) in batches.into_iter().zip(&trees) {
            tree.apply_batch(batch)?;
        }
        db.flush()?;
        Ok(())
    }
}

fn write_record(out: &mut impl Write, table: &str, key: &[u8], value: &[u8]) -> io::Result<()> {
    for part in [table.as_bytes(), key, value] {
        let length = u32::try_from(part.len()).map_err(io::Error::other)?;
        out.write_all(&length.to_be_bytes())?;
        out.write_all(part)?;
    }
    Ok(())
}

/// Reads one part of a record. Returns `None` at the end of the stream.
fn part(from: &mut impl Read) -> Result<Option<Vec<u8>>, StoreError> {
    let mut length = [0; 4];
    match from.read(&mut length[..1])? {
        0 => return Ok(None),
        _ => from.read_exact(&mut length[1..])?,
    }
    let length = u32::from_be_bytes(length) as usize;
    if length > MAX_PART_BYTES {
        return Err(damaged_backup().into());
    }
    let mut bytes = vec![0; length];
    from.read_exact(&mut bytes)?;
    Ok(Some(bytes))
}

fn damaged_backup() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the backup is damaged")
}

#[cfg(test)]
mod tests {
    use horahora_protocol::VideoId;

    use super::*;
    use crate::tables::{ELSEWHERE, PROFILES};

    #[test]
    fn all_records_are_restored_and_an_incomplete_backup_is_refused() {
        let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let store = Store::open(from.path()).unwrap();
        let mut batch = Batch::default();
        for number in 0..3_000_u64 {
            let id: VideoId = format!("niconico:sm{number}").parse().unwrap();
            batch.put(&PROFILES, id.as_str().as_bytes(), &"a name".to_owned());
            batch.put(&ELSEWHERE, &number.to_be_bytes(), &id);
        }
        store.write(batch).unwrap();
        let mut dumped = Vec::new();
        store.dump(&mut dumped).unwrap();
        assert!(Store::load(&from.path().join("cut"), &mut &dumped[..dumped.len() / 2]).is_err());
        Store::load(to.path(), &mut dumped.as_slice()).unwrap();
        let again = Store::open(to.path()).unwrap();
        let mut second = Vec::new();
        again.dump(&mut second).unwrap();
        assert!(second == dumped, "the databases are identical");
    }
}
