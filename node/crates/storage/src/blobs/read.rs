//! Reads blobs from files, patches or the bucket.

use std::{fs, io, ops::Range, os::unix::fs::FileExt as _, sync::Arc};

use bytes::Bytes;
use horahora_protocol::Cid;
use horahora_system::linux::files::copy_cached;

use super::{BlobError, Blobs, Buffer, blocking, delta, unread};

/// Maximum read from a file at once. The data is then still in the processor's cache when it is sent.
const FILE_READ: u64 = 256 << 10;
/// Maximum read at once from a patch or the bucket. Bounds the memory that a slow reader occupies.
const OTHER_READ: u64 = 1 << 20;

/// A blob on this node with its file already open.
#[derive(Debug)]
pub struct Found {
    cid: Cid,
    /// Size of the blob in bytes.
    pub bytes: u64,
    /// Its file, unless the blob is stored as a patch or in the bucket.
    pub file: Option<Arc<fs::File>>,
}

impl Blobs {
    /// Opens a blob for reading.
    ///
    /// # Errors
    /// When the blob is not on this node.
    pub fn find(&self, cid: Cid) -> Result<Found, BlobError> {
        if self.marked.lock().contains(&cid) {
            return Err(BlobError::Missing(cid));
        }
        match self.open_files.open(&cid, || self.path(&cid)) {
            Ok((file, bytes)) => Ok(Found { cid, bytes, file: Some(file) }),
            Err(_) => Ok(Found { cid, bytes: self.size(&cid)?, file: None }),
        }
    }

    /// Reads the start of a range, up to the maximum for one read. Returns no bytes if the range begins after the end
    /// of the blob.
    ///
    /// # Errors
    /// When the blob was deleted meanwhile or the disk fails.
    pub async fn read_found(&self, found: &Found, range: Range<u64>) -> Result<Bytes, BlobError> {
        let length = range.end.min(found.bytes).saturating_sub(range.start);
        match &found.file {
            Some(file) => part(found.cid, Arc::clone(file), range.start, length.min(FILE_READ)).await,
            None => self.read(found.cid, range.start, length.min(OTHER_READ)).await,
        }
    }

    /// Reads `length` bytes from `start`, or fewer if the blob ends before.
    ///
    /// # Errors
    /// When the blob is not on this node or the disk fails.
    pub async fn read(&self, cid: Cid, start: u64, length: u64) -> Result<Bytes, BlobError> {
        let path = self.path(&cid);
        match fs::File::open(&path).map_err(|error| unread(&cid, error)) {
            Ok(file) => {
                let length = length.min(file.metadata()?.len().saturating_sub(start));
                return part(cid, Arc::new(file), start, length).await;
            }
            Err(BlobError::Missing(_)) => {}
            Err(error) => return Err(error),
        }
        match (delta::read_delta(self, cid).await, &self.bucket) {
            (Ok(blob), _) => {
                let end = start.saturating_add(length).min(blob.len() as u64);
                Ok(blob.slice(start.min(end) as usize..end as usize))
            }
            (Err(BlobError::Missing(_)), Some(bucket)) => bucket.read(&path, cid, start, length).await,
            (read, _) => read,
        }
    }

    /// Reads the complete blob and checks it against its address.
    ///
    /// # Errors
    /// When the blob is missing or damaged, or the disk fails.
    pub async fn read_verified(&self, cid: Cid) -> Result<Bytes, BlobError> {
        match self.read(cid, 0, u64::MAX).await {
            Ok(bytes) if cid.matches(&bytes) => return Ok(bytes),
            Ok(_) | Err(BlobError::Damaged(_)) => {}
            Err(error) => return Err(error),
        }
        // The bucket may have an intact copy of a blob that is damaged on the disk.
        if let Some(bucket) = &self.bucket
            && let Ok(bytes) = bucket.read(&self.path(&cid), cid, 0, u64::MAX).await
            && cid.matches(&bytes)
        {
            self.put_fetched(cid, bytes.clone()).await?;
            return Ok(bytes);
        }
        Err(BlobError::Damaged(cid))
    }
}

/// Reads `length` bytes from `start`. The file must have them.
async fn part(cid: Cid, file: Arc<fs::File>, start: u64, length: u64) -> Result<Bytes, BlobError> {
    let mut part = Buffer::new(usize::try_from(length).map_err(io::Error::other)?);
    // Copying from the page cache is faster than switching to another thread.
    let copied = copy_cached(&file, &mut part, start);
    if copied == part.len() {
        return Ok(part.into());
    }
    let rest = move || {
        let read = file.read_exact_at(&mut part[copied..], start + copied as u64);
        read.map(|()| part.into()).map_err(|error| unread(&cid, error))
    };
    blocking(rest).await
}
