//! Sends the files that were written for downloads. Another member, release or ffmpeg can write other bytes for the same address, so
//! the ETag is a hash of the content. A download then continues only within the same bytes.

use std::{
    fs,
    io::SeekFrom,
    num::NonZeroUsize,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use axum::{body::Body, http::HeaderMap, response::IntoResponse as _};
use horahora_http_server::FileResponse;
use horahora_system::tasks::spawn_blocking;
use lru::LruCache;
use parking_lot::Mutex;
use tokio::{
    io::{AsyncReadExt as _, AsyncSeekExt as _},
    sync::OnceCell,
};
use tokio_util::io::ReaderStream;

use crate::{
    error::ApiError,
    media::{MediaResult, bytes::ANY_DATA},
};

const MAX_FILES: NonZeroUsize = NonZeroUsize::new(1024).unwrap();
const CHUNK_BYTES: usize = 64 << 10;

/// A path, and the second and nanosecond at which its file was written.
type Key = (PathBuf, i64, i64);

/// The hashes of recently sent files. Requests for one file share the work of hashing it.
#[derive(Debug)]
pub(super) struct WrittenFiles(Mutex<LruCache<Key, Arc<OnceCell<blake3::Hash>>>>);

impl Default for WrittenFiles {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(MAX_FILES)))
    }
}

impl WrittenFiles {
    /// Responds with the file, or with the requested range.
    pub(super) async fn send(&self, path: &Path, request_headers: &HeaderMap) -> MediaResult {
        let mut file = tokio::fs::File::open(path).await.map_err(ApiError::ours)?;
        let metadata = file.metadata().await.map_err(ApiError::ours)?;
        let key = (path.to_owned(), metadata.mtime(), metadata.mtime_nsec());
        let known = Arc::clone(self.0.lock().get_or_insert(key, Arc::default));
        let tag = known.get_or_try_init(|| hash(&file)).await?.to_hex();
        let FileResponse { status, headers, range } =
            FileResponse::new(request_headers, metadata.len(), &tag, ANY_DATA);
        let Some(range) = range else { return Ok((status, headers).into_response()) };
        file.seek(SeekFrom::Start(range.start)).await.map_err(ApiError::ours)?;
        let part = ReaderStream::with_capacity(file.take(range.end - range.start), CHUNK_BYTES);
        Ok((status, headers, Body::from_stream(part)).into_response())
    }
}

/// Reads the open file, because its path can be deleted at any time.
async fn hash(file: &tokio::fs::File) -> Result<blake3::Hash, ApiError> {
    let file: fs::File = file.try_clone().await.map_err(ApiError::ours)?.into_std().await;
    let read = move || blake3::Hasher::new().update_reader(file).map(|hasher| hasher.finalize());
    spawn_blocking(read).await.map_err(ApiError::ours)?.map_err(ApiError::ours)
}
