//! Reads packed blobs for viewers. The first read checks the whole blob against its address. As for a loose blob, later reads take
//! only their range from the file, as long as that is unchanged.

use std::{fs::File, io, ops::Range, os::unix::fs::FileExt as _, path::PathBuf, sync::Arc};

use bytes::Bytes;
use horahora_protocol::{Cid, Timestamp};
use horahora_system::{clock, linux::files::copy_cached};
use lru::LruCache;
use parking_lot::Mutex;

use super::{JoinedFiles, Map, PackId};
use crate::blobs::{
    BlobError, Blobs, Buffer, blocking, unread,
    verified::{Stamp, VALID_MS},
};

/// Maximum memory for maps. That of a usual segment takes 4 kB.
const MAX_MEMORY_BYTES: usize = 8 << 20;
/// Memory that a blob takes besides its map.
const ENTRY_BYTES: usize = 400;
/// Maximum size of one read. Most segments are smaller.
const MAX_READ_BYTES: u64 = 1 << 20;
/// Ranges that are closer than this are read together.
const MAX_GAP_BYTES: u64 = 8 << 10;
const MAX_SPAN_BYTES: u64 = 256 << 10;

/// A map that gave its blob, and the state of the file at that time.
#[derive(Debug)]
struct VerifiedMap {
    map: Map,
    pack: PackId,
    path: PathBuf,
    stamp: Stamp,
    at: Timestamp,
}

impl VerifiedMap {
    fn memory_bytes(&self) -> usize {
        ENTRY_BYTES + self.map.memory_bytes()
    }
}

/// The maps of the blobs that viewers have read last, and the memory that they take.
#[derive(Debug)]
pub(in crate::blobs) struct VerifiedMaps(Mutex<(LruCache<Cid, Arc<VerifiedMap>>, usize)>);

impl Default for VerifiedMaps {
    fn default() -> Self {
        Self(Mutex::new((LruCache::unbounded(), 0)))
    }
}

impl VerifiedMaps {
    fn add(&self, cid: Cid, verified: VerifiedMap) {
        let (maps, bytes) = &mut *self.0.lock();
        *bytes += verified.memory_bytes();
        *bytes -= maps.put(cid, Arc::new(verified)).map_or(0, |old| old.memory_bytes());
        while *bytes > MAX_MEMORY_BYTES
            && let Some((_, old)) = maps.pop_lru()
        {
            *bytes -= old.memory_bytes();
        }
    }

    pub(in crate::blobs) fn forget(&self, cid: &Cid) {
        let (maps, bytes) = &mut *self.0.lock();
        *bytes -= maps.pop(cid).map_or(0, |old| old.memory_bytes());
    }
}

/// A packed blob that was verified recently, with its unchanged file.
#[derive(Debug)]
pub(in crate::blobs) struct MappedBlob {
    verified: Arc<VerifiedMap>,
    pub(in crate::blobs) file: Arc<File>,
}

impl MappedBlob {
    /// Reads and verifies a whole blob, and remembers that for [`MappedBlob::open`].
    pub(in crate::blobs) async fn verify(blobs: &Blobs, cid: Cid) -> Option<Bytes> {
        let (pack, blobs) = (blobs.packs().index().containing(cid).next()?, blobs.clone());
        let read = move || {
            let mut files = pack.header.media.files(&blobs.dir);
            let (media, map) = (JoinedFiles::open(&files).ok()?, pack.map(&cid).ok()?);
            let stamp = Stamp::of(&media.only_file()?.metadata().ok()?);
            let bytes = map.apply(&media).ok().filter(|bytes| cid.matches(bytes))?;
            // Other programs write to files that are used in place, and some file systems do not show it in the file's time.
            if pack.header.media.own().is_some() {
                let (pack, path) = (pack.header.id.clone(), files.pop()?.0);
                blobs.maps.add(cid, VerifiedMap { map, pack, path, stamp, at: clock::steady() });
            }
            Some(bytes)
        };
        blocking(move || Ok(read())).await.ok()?
    }

    pub(in crate::blobs) fn open(blobs: &Blobs, cid: &Cid) -> Option<Self> {
        let verified = Arc::clone(blobs.maps.0.lock().0.get(cid)?);
        if clock::steady().ms_since(verified.at) >= VALID_MS
            || blobs.packs().index().header(&verified.pack).is_none()
        {
            return None;
        }
        let file = File::open(&verified.path).ok()?;
        (Stamp::of(&file.metadata().ok()?) == verified.stamp).then(|| Self { verified, file: Arc::new(file) })
    }

    pub(in crate::blobs) fn bytes(&self) -> u64 {
        self.verified.map.blob_bytes() as u64
    }

    /// The place of a range in the file, if it is there in one piece.
    pub(in crate::blobs) fn in_file(&self, range: &Range<u64>) -> Option<Range<u64>> {
        self.verified.map.in_media(range)
    }

    /// Reads at least the start of a range.
    pub(in crate::blobs) async fn read(&self, cid: Cid, range: Range<u64>) -> Result<Bytes, BlobError> {
        let part =
            self.verified.map.part(range.start..range.end.min(range.start.saturating_add(MAX_READ_BYTES)));
        // Copying from the page cache is faster than switching to another thread.
        let read_cached = |buffer: &mut [u8], start| {
            if copy_cached(&self.file, buffer, start) == buffer.len() {
                Ok(())
            } else {
                Err(io::ErrorKind::WouldBlock.into())
            }
        };
        if let Ok(bytes) = assemble(&part, read_cached) {
            return Ok(bytes);
        }
        let file = Arc::clone(&self.file);
        let read = move || assemble(&part, |buffer, start| file.read_exact_at(buffer, start));
        blocking(move || read().map_err(|error| unread(&cid, error))).await
    }
}

fn assemble(map: &Map, read_at: impl Fn(&mut [u8], u64) -> io::Result<()>) -> io::Result<Bytes> {
    let mut bytes = map.outline();
    for span in map.spans(MAX_GAP_BYTES, MAX_SPAN_BYTES) {
        let mut read = Buffer::new((span.range.end - span.range.start) as usize);
        read_at(&mut read, span.range.start)?;
        span.copy(&read, &mut bytes);
    }
    Ok(bytes.into())
}
