//! Receives the files of a form on the disk, within a limit for their size.

use std::{
    fs::File,
    io,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::Poll,
    time::Duration,
};

use axum::{
    body::{Body, BodyDataStream},
    extract::{DefaultBodyLimit, FromRequest, Multipart, Request},
    http::{HeaderMap, header},
};
use futures::{StreamExt as _, stream};
use horahora_import_readers::MAX_FILE_BYTES;
use horahora_system::tasks::Tasks;
use parking_lot::Mutex;
use tokio::{io::AsyncWriteExt as _, time::timeout};

/// Maximum size of a form: its files with their names and borders.
const MAX_FORM_BYTES: u64 = MAX_FILE_BYTES + (64 << 10);
/// Maximum number of bytes outside the files. The parser of forms keeps them in memory.
const MAX_BUFFERED_BYTES: u64 = 16 << 20;
/// Maximum number of files. Each stays open.
const MAX_FILES: usize = 16;
/// Time limit for an upload. The largest file then needs 0.6 Mbit/s.
pub(super) const MAX_UPLOAD_MINUTES: u64 = 60;
const MAX_UPLOAD_TIME: Duration = Duration::from_secs(MAX_UPLOAD_MINUTES * 60);

/// The reason why an upload failed.
#[derive(Debug)]
pub(super) enum UploadError {
    TooLarge,
    Interrupted,
    TimedOut,
    /// The body arrived, but is not a form with a few files.
    Malformed,
    Disk(io::Error),
}

/// The body of a request with a form. Dropping it discards the rest of the body in the background: a browser shows the response
/// only after it has sent everything, and shows a network error if the connection is closed before.
pub(super) struct Upload {
    headers: HeaderMap,
    body: Arc<Received>,
    tasks: Tasks,
}

/// A body that the parser of forms reads.
struct Received {
    /// `None` after the connection failed.
    rest: Mutex<Option<BodyDataStream>>,
    bytes: AtomicU64,
    /// The value of `bytes` when the parser last returned data.
    parsed_bytes: AtomicU64,
}

impl Upload {
    pub(super) fn new(request: Request, tasks: Tasks) -> Self {
        let (parts, body) = request.into_parts();
        let rest = Mutex::new(Some(body.into_data_stream()));
        let body = Arc::new(Received { rest, bytes: AtomicU64::new(0), parsed_bytes: AtomicU64::new(0) });
        Self { headers: parts.headers, body, tasks }
    }

    /// The size of the body as its sender states it, or else the maximum.
    pub(super) fn expected_bytes(&self) -> Result<u64, UploadError> {
        let stated =
            self.headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok());
        Some(stated.unwrap_or(MAX_FORM_BYTES))
            .filter(|bytes| *bytes <= MAX_FORM_BYTES)
            .ok_or(UploadError::TooLarge)
    }

    /// Writes the files into a folder. They have no names, so they disappear when they are closed.
    pub(super) async fn receive(self, folder: &Path) -> Result<Vec<File>, UploadError> {
        timeout(MAX_UPLOAD_TIME, self.write_files(folder)).await.map_err(|_| UploadError::TimedOut)?
    }

    async fn write_files(&self, folder: &Path) -> Result<Vec<File>, UploadError> {
        let body = Arc::clone(&self.body);
        let mut request = Request::new(Body::from_stream(stream::poll_fn(move |context| body.poll(context))));
        request.headers_mut().clone_from(&self.headers);
        DefaultBodyLimit::disable().apply(&mut request);
        let mut form = Multipart::from_request(request, &()).await.map_err(|_| UploadError::Malformed)?;
        let mut files = Vec::new();
        while let Some(mut field) = form.next_field().await.map_err(|_| self.body.error())? {
            if files.len() == MAX_FILES {
                return Err(UploadError::Malformed);
            }
            let mut file =
                tokio::fs::File::from_std(tempfile::tempfile_in(folder).map_err(UploadError::Disk)?);
            while let Some(chunk) = field.chunk().await.map_err(|_| self.body.error())? {
                self.body.parsed_bytes.store(self.body.bytes.load(Ordering::Relaxed), Ordering::Relaxed);
                file.write_all(&chunk).await.map_err(UploadError::Disk)?;
            }
            file.flush().await.map_err(UploadError::Disk)?;
            files.push(file.into_std().await);
        }
        Ok(files)
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        let Some(mut rest) = self.body.rest.lock().take() else {
            return;
        };
        self.tasks.spawn("discard-upload", async move {
            let _ = timeout(MAX_UPLOAD_TIME, async { while let Some(Ok(_)) = rest.next().await {} }).await;
        });
    }
}

impl Received {
    fn poll(&self, context: &mut std::task::Context<'_>) -> Poll<Option<io::Result<bytes::Bytes>>> {
        let mut rest = self.rest.lock();
        let Some(body) = rest.as_mut().filter(|_| self.exceeded_limit().is_none()) else {
            return Poll::Ready(Some(Err(io::ErrorKind::Other.into())));
        };
        let next = std::task::ready!(body.poll_next_unpin(context));
        match &next {
            Some(Ok(chunk)) => _ = self.bytes.fetch_add(chunk.len() as u64, Ordering::Relaxed),
            Some(Err(_)) => *rest = None,
            None => {}
        }
        Poll::Ready(next.map(|chunk| chunk.map_err(io::Error::other)))
    }

    fn exceeded_limit(&self) -> Option<UploadError> {
        let bytes = self.bytes.load(Ordering::Relaxed);
        if bytes > MAX_FORM_BYTES {
            return Some(UploadError::TooLarge);
        }
        (bytes - self.parsed_bytes.load(Ordering::Relaxed) > MAX_BUFFERED_BYTES)
            .then_some(UploadError::Malformed)
    }

    /// The reason why the parser failed.
    fn error(&self) -> UploadError {
        let has_failed = self.rest.lock().is_none();
        self.exceeded_limit().unwrap_or(if has_failed {
            UploadError::Interrupted
        } else {
            UploadError::Malformed
        })
    }
}
