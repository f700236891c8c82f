//! Finds the known files of all folders from which a new file was moved or copied.

use std::{
    collections::{HashMap, HashSet},
    ffi::OsString,
    path::{Path, PathBuf},
};

use horahora_import_readers::have_same_ends;
use horahora_storage::db::{Store, StoreError};

use super::{
    known::{FILES, KnownFile},
    path_of,
    tree::Stamp,
};

/// Number of rows per database read.
const PAGE: usize = 1_000;

#[derive(Debug, Clone)]
pub(super) struct Origin {
    pub(super) path: PathBuf,
    pub(super) row: KnownFile,
}

impl Origin {
    /// Whether the file with this path and stamp is this one after a move. `replaced` are the paths that other known files
    /// have taken. This blocks.
    pub(super) fn has_moved_to(&self, path: &Path, stamp: &Stamp, replaced: &HashSet<PathBuf>) -> bool {
        let known = &self.row.stamp;
        let is_same = (known.identity == stamp.identity && stamp.identity.born.is_some())
            || (known.matches(stamp)
                && (known.identity.inode == stamp.identity.inode
                    || self.path.file_name() == path.file_name()));
        is_same && (replaced.contains(&self.path) || !self.path.exists())
    }
}

/// The origins of each of these files: those with its name and size, and those with its inode and its size or its time of creation.
pub(super) fn find(store: &Store, files: &[(&Path, Stamp)]) -> Result<Vec<Vec<Origin>>, StoreError> {
    let mut found = vec![Vec::new(); files.len()];
    let mut by_name = HashMap::<(Option<OsString>, u64), Vec<usize>>::new();
    let mut by_inode = HashMap::<u64, Vec<usize>>::new();
    for (number, (path, stamp)) in files.iter().enumerate().filter(|(_, (_, stamp))| stamp.bytes > 0) {
        by_name.entry((path.file_name().map(OsString::from), stamp.bytes)).or_default().push(number);
        by_inode.entry(stamp.identity.inode).or_default().push(number);
    }
    if by_name.is_empty() {
        return Ok(found);
    }
    for page in store.pages(&FILES, b"", PAGE) {
        for (key, row) in page? {
            let path = path_of(&key);
            let known = row.stamp;
            let is_same = |number: &&usize| {
                let stamp = files[**number].1;
                stamp.identity == known.identity
                    && (stamp.identity.born.is_some() || stamp.bytes == known.bytes)
            };
            let name = (path.file_name().map(OsString::from), known.bytes);
            let mut numbers = by_name.get(&name).cloned().unwrap_or_default();
            numbers.retain(|number| !differs(&path, &known, files[*number].0));
            numbers.extend(by_inode.get(&known.identity.inode).into_iter().flatten().filter(is_same));
            numbers.sort_unstable();
            numbers.dedup();
            for number in numbers.into_iter().filter(|number| files[*number].0 != path) {
                found[number].push(Origin { path: path.clone(), row });
            }
        }
    }
    Ok(found)
}

/// Whether a file is certainly no copy of a known one with its name and size. Cameras split recordings at one size, and use
/// their names again.
fn differs(known: &Path, stamp: &Stamp, other: &Path) -> bool {
    let is_unchanged = known != other && Stamp::of(&[known.to_owned()]).is_some_and(|now| now.matches(stamp));
    is_unchanged && have_same_ends(known, other, stamp.bytes).is_ok_and(|is_same| !is_same)
}
