//! The files that may be videos but cannot be imported. They count as not stored until the admin leaves them out.

use std::path::Path;

use horahora_import_readers::Skipped;
use horahora_storage::db::{Batch, Store, StoreError, Table};

use super::key;

/// The size of each, under [`PREFIX`] and the path. Another file under that name needs another answer.
const LEFT_OUT_FILES: Table<u64> = Table::named("meta");
const PREFIX: &[u8] = b"left_out_file/";

/// Removes the files that the admin has left out, and returns them.
pub fn remove_left_out(store: &Store, skipped: &mut Vec<Skipped>) -> Result<Vec<Skipped>, StoreError> {
    let mut left_out = Vec::new();
    for file in std::mem::take(skipped) {
        if store.get(&LEFT_OUT_FILES, &row_key(&file.path))? == Some(size(&file.path)) {
            left_out.push(file);
        } else {
            skipped.push(file);
        }
    }
    Ok(left_out)
}

/// Records that these files need no import. One that becomes readable is imported all the same.
pub(super) fn leave_out<'a>(store: &Store, files: impl Iterator<Item = &'a Path>) -> Result<(), StoreError> {
    let mut batch = Batch::default();
    files.for_each(|file| batch.put(&LEFT_OUT_FILES, &row_key(file), &size(file)));
    store.write(batch)
}

fn size(path: &Path) -> u64 {
    path.metadata().ok().filter(std::fs::Metadata::is_file).map_or(0, |found| found.len())
}

fn row_key(file: &Path) -> Vec<u8> {
    [PREFIX, key(file)].concat()
}
