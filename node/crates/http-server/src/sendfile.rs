//! Sends file data with sendfile(2), without copying it through the process.
//!
//! hyper can only write from memory. An answer from a file therefore gets a placeholder of the same length as its body. When
//! hyper writes the placeholder, the connection lets the kernel send the file instead.

use std::{
    collections::VecDeque,
    fs,
    io::{self, IoSlice},
    ops::Range,
    os::unix::fs::FileExt as _,
    pin::Pin,
    sync::{Arc, LazyLock},
    task::{Context, Poll, ready},
};

use axum::{
    body::{Body, HttpBody},
    response::Response,
};
use bytes::Bytes;
use horahora_system::linux::{
    files::copy_cached,
    streams::{send_file, send_with_next},
};
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncWrite, Interest, ReadBuf},
    net::TcpStream,
};

/// Maximum size of an answer sent this way. Segments of videos are smaller.
const LARGEST: usize = 64 << 20;

/// Number of bytes that are read at once from a larger file.
const PART: u64 = 256 << 10;
/// Distance between the bytes that are tried in a range. The kernel reads and evicts neighbouring pages together.
const STEP: u64 = 256 << 10;

/// Memory for placeholders. Nothing reads or writes it, so it takes addresses but no physical memory.
static PLACEHOLDER: LazyLock<Bytes> = LazyLock::new(|| Bytes::from(vec![0; LARGEST]));

/// Whether the kernel has this range of a file in memory. Sending it then needs no disk access.
#[must_use]
pub fn is_in_memory(file: &fs::File, range: &Range<u64>) -> bool {
    let mut ends = range.clone().step_by(STEP as usize).map(|at| range.end.min(at + STEP));
    ends.all(|end| copy_cached(file, &mut [0], end - 1) == 1)
}

/// Marks an answer whose body is this range of a file. The file is in the page cache.
#[derive(Debug, Clone)]
pub struct Sendable {
    /// The open file.
    pub file: Arc<fs::File>,
    /// The bytes to send.
    pub range: Range<u64>,
}

impl Sendable {
    /// An answer with this data.
    #[must_use]
    pub fn into_response(self) -> Response {
        let mut response = Response::new(Body::new(FileBody(self.clone())));
        response.extensions_mut().insert(self);
        response
    }
}

/// Reads the data in parts, for answers that are too large to be sent by the kernel.
struct FileBody(Sendable);

impl HttpBody for FileBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, io::Error>>> {
        let Sendable { file, range } = &mut self.0;
        if range.is_empty() {
            return Poll::Ready(None);
        }
        let mut part = vec![0; PART.min(range.end - range.start) as usize];
        Poll::Ready(Some(file.read_at(&mut part, range.start).and_then(|read| {
            if read == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            part.truncate(read);
            range.start += read as u64;
            Ok(Frame::data(part.into()))
        })))
    }

    fn is_end_stream(&self) -> bool {
        self.0.range.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.0.range.end - self.0.range.start)
    }
}

/// Files to send on a connection, in the order of the answers.
#[derive(Debug, Clone, Default)]
pub(super) struct FileQueue(Arc<Mutex<VecDeque<Sendable>>>);

impl FileQueue {
    /// Replaces the body of an answer with a placeholder, if the answer has a file.
    pub(super) fn take(&self, mut response: Response) -> Response {
        let Some(sendable) = response.extensions_mut().remove::<Sendable>() else { return response };
        let length = (sendable.range.end - sendable.range.start) as usize;
        // An answer to HEAD has no body.
        if response.body().is_end_stream() || length > LARGEST {
            return response;
        }
        response.map(|_| self.placeholder(sendable, length))
    }

    fn placeholder(&self, sendable: Sendable, length: usize) -> Body {
        if length == 0 {
            return Body::empty();
        }
        self.0.lock().push_back(sendable);
        Body::from(PLACEHOLDER.slice(..length))
    }

    /// Sends up to `length` bytes of the next file.
    fn send(&self, stream: &TcpStream, length: usize) -> io::Result<usize> {
        let mut parts = self.0.lock();
        let Some(Sendable { file, range }) = parts.front_mut() else {
            return Err(io::Error::other("there is no file for the body of an answer"));
        };
        let length = length.min((range.end - range.start) as usize);
        let sent = send_file(stream, file, &mut range.start, length)?;
        if range.is_empty() {
            parts.pop_front();
        }
        if sent == 0 { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(sent) }
    }
}

/// A connection that sends files in place of placeholders.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) stream: TcpStream,
    pub(super) files: FileQueue,
}

impl AsyncWrite for Connection {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let is_placeholder = |part: &IoSlice<'_>| PLACEHOLDER.as_ptr_range().contains(&part.as_ptr());
        let before = parts.iter().take_while(|part| !is_placeholder(part)).count();
        if before == parts.len() || before > 1 {
            return Pin::new(&mut self.stream).poll_write_vectored(cx, &parts[..before]);
        }
        let Self { stream, files } = &*self;
        loop {
            ready!(stream.poll_write_ready(cx))?;
            let sent = stream.try_io(Interest::WRITABLE, || match before {
                0 => files.send(stream, parts[0].len()),
                // Sends the head of the answer together with the start of the file.
                _ => send_with_next(stream, &parts[0]),
            });
            match sent {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                sent => return Poll::Ready(sent),
            }
        }
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, into)
    }
}
