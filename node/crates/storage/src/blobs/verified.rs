//! Remembers which blobs were verified for viewers, who read the same blob in many ranges.

use std::{collections::VecDeque, fs::Metadata, os::unix::fs::MetadataExt as _};

use bytes::Bytes;
use horahora_protocol::{Cid, Timestamp};
use lru::LruCache;
use parking_lot::Mutex;

/// Number of files that are remembered. They take about 2 MB of memory.
const MAX_FILES: usize = 16_384;
/// Time after which a file is verified again. A failing disk changes data without changing the file's time.
pub(super) const VALID_MS: u64 = 3_600_000;
/// Number of blobs without a file of their own that stay in memory.
const MAX_IN_MEMORY: usize = 4;

/// Size of a file and the time of its last change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Stamp(u64, i64, i64);

impl Stamp {
    pub(super) fn of(file: &Metadata) -> Self {
        Self(file.len(), file.ctime(), file.ctime_nsec())
    }
}

#[derive(Debug)]
pub(super) struct Verified {
    files: Mutex<LruCache<Cid, (Stamp, Timestamp)>>,
    in_memory: Mutex<VecDeque<(Cid, Bytes)>>,
}

impl Default for Verified {
    fn default() -> Self {
        Self { files: Mutex::new(LruCache::unbounded()), in_memory: Mutex::default() }
    }
}

impl Verified {
    pub(super) fn has_file(&self, cid: &Cid, stamp: Stamp, now: Timestamp) -> bool {
        self.files.lock().get(cid).is_some_and(|(known, at)| *known == stamp && now.ms_since(*at) < VALID_MS)
    }

    pub(super) fn add_file(&self, cid: Cid, stamp: Stamp, now: Timestamp) {
        let mut files = self.files.lock();
        files.put(cid, (stamp, now));
        if files.len() > MAX_FILES {
            files.pop_lru();
        }
    }

    pub(super) fn bytes(&self, cid: &Cid) -> Option<Bytes> {
        self.in_memory.lock().iter().find(|(known, _)| known == cid).map(|(_, bytes)| bytes.clone())
    }

    pub(super) fn add_bytes(&self, cid: Cid, bytes: Bytes) {
        let mut latest = self.in_memory.lock();
        latest.push_front((cid, bytes));
        latest.truncate(MAX_IN_MEMORY);
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[test]
    fn a_file_is_verified_again_after_a_change_or_an_hour() {
        let (verified, cid) = (Verified::default(), Cid::of(Codec::Raw, b"a"));
        verified.add_file(cid, Stamp(1, 2, 3), Timestamp(0));
        assert!(verified.has_file(&cid, Stamp(1, 2, 3), Timestamp(VALID_MS - 1)));
        assert!(!verified.has_file(&cid, Stamp(1, 2, 3), Timestamp(VALID_MS)));
        assert!(!verified.has_file(&cid, Stamp(1, 2, 4), Timestamp(0)));
    }
}
