//! The space that the data folder takes, for the limit of the whole archive. Reading all files takes a while in a large archive,
//! so this happens in the background. Until the next time, the space that was requested since then is added.

use std::{collections::HashSet, fs, io, os::unix::fs::MetadataExt, path::Path, sync::Arc, thread};

use parking_lot::Mutex;

use crate::clock;

/// Minimum pause between two measurements, also as a multiple of the duration of the last one.
const PAUSE_MS: u64 = 2_000;
const PAUSE_FACTOR: u64 = 20;

/// The measured size of a folder. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(super) struct Usage(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    last: Option<Measured>,
    is_running: bool,
    /// Whether the folder may have changed since the start of the last measurement.
    has_changed: bool,
    /// Bytes that were requested since the start of the last measurement.
    requested: u64,
}

#[derive(Debug, Clone, Copy)]
struct Measured {
    bytes: u64,
    /// Free space on the disk at that time.
    free: u64,
    /// When the next measurement may start, on the steady clock.
    next_ms: u64,
    day: u64,
}

impl Usage {
    /// The bytes that the folder takes now, as far as it is known. `free` is the free space on its disk. Starts a measurement if
    /// the last one is old.
    pub(super) fn now(&self, dir: &Path, free: u64) -> Option<u64> {
        let mut state = self.0.lock();
        // An idle node must not keep its disks awake.
        let may_differ = |last: Measured| {
            state.has_changed || state.requested > 0 || last.day != clock::maintenance_day(clock::now())
        };
        let is_due = state.last.is_none_or(|last| clock::steady().0 >= last.next_ms && may_differ(last));
        if is_due && !state.is_running {
            state.has_changed = false;
            let (usage, dir) = (self.clone(), dir.to_owned());
            let started =
                thread::Builder::new().name("disk-usage".to_owned()).spawn(move || usage.measure(&dir, free));
            state.is_running = started.is_ok();
        }
        // Other programs write to the disk, too, and not everything that was requested is written.
        state.last.map(|last| last.bytes + last.free.saturating_sub(free).min(state.requested))
    }

    /// The measured bytes, without those that deletions may have freed since. The next measurement can be minutes away.
    pub(super) fn at_least(&self, free: u64) -> Option<u64> {
        let state = self.0.lock();
        let last = state.last?;
        let freed = if state.has_changed || state.is_running { free.saturating_sub(last.free) } else { 0 };
        Some(last.bytes.saturating_sub(freed))
    }

    pub(super) fn note_change(&self) {
        self.0.lock().has_changed = true;
    }

    /// Adds bytes that will be written soon.
    pub(super) fn request(&self, bytes: u64) {
        let mut state = self.0.lock();
        state.requested = state.requested.saturating_add(bytes);
    }

    fn measure(&self, dir: &Path, free: u64) {
        let (begun, before) = (clock::steady(), self.0.lock().requested);
        let measured = size_of(dir);
        let now = clock::steady();
        let next_ms = now.0 + PAUSE_MS.max(now.ms_since(begun) * PAUSE_FACTOR);
        let mut state = self.0.lock();
        state.is_running = false;
        match measured {
            Ok(bytes) => {
                state.requested = state.requested.saturating_sub(before);
                state.last =
                    Some(Measured { bytes, free, next_ms, day: clock::maintenance_day(clock::now()) });
            }
            Err(error) => tracing::warn!("could not measure the size of {}: {error}", dir.display()),
        }
    }
}

/// The space that all files in a folder take on the disk. Files with several names count once.
fn size_of(dir: &Path) -> io::Result<u64> {
    let (mut bytes, mut linked) = (0_u64, HashSet::new());
    // Folders of the data folder can be links to another disk.
    let top = fs::read_dir(dir)?.flatten().map(|entry| entry.path());
    let mut folders = vec![];
    let mut count = |found: &fs::Metadata| {
        if found.nlink() == 1 || found.is_dir() || linked.insert((found.dev(), found.ino())) {
            bytes = bytes.saturating_add(found.blocks().saturating_mul(512));
        }
    };
    // Files can disappear at any moment.
    for path in top {
        let Ok(found) = fs::metadata(&path) else { continue };
        count(&found);
        if found.is_dir() {
            folders.push(path);
        }
    }
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let Ok(found) = entry.metadata() else { continue };
            count(&found);
            if found.is_dir() {
                folders.push(entry.path());
            }
        }
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deletions_count_before_the_next_measurement() {
        let usage = Usage::default();
        usage.0.lock().last = Some(Measured { bytes: 100, free: 500, next_ms: u64::MAX, day: 0 });
        assert_eq!(usage.at_least(530), Some(100), "another program has freed the space");
        usage.note_change();
        assert_eq!([470, 530].map(|free| usage.at_least(free)), [Some(100), Some(70)]);
    }

    #[test]
    fn files_with_several_names_count_once() {
        let dir = tempfile::tempdir().unwrap();
        let empty = size_of(dir.path()).unwrap();
        let inner = dir.path().join("a/b");
        fs::create_dir_all(&inner).unwrap();
        fs::write(inner.join("film"), vec![7; 1 << 20]).unwrap();
        let one = size_of(dir.path()).unwrap();
        assert!((1 << 20..2 << 20).contains(&(one - empty)), "{one}");
        fs::hard_link(inner.join("film"), dir.path().join("the same")).unwrap();
        assert_eq!(size_of(dir.path()).unwrap(), one);
        assert!(size_of(&dir.path().join("nothing")).is_err());
    }
}
