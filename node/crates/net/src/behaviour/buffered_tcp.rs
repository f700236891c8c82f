//! TCP with Noise and yamux, in few system calls. The libraries read 8 KiB at a time, and flush after each frame of 16 KiB.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll, ready},
};

use futures::{
    AsyncRead, AsyncWrite,
    io::{BufReader, BufWriter},
};
use libp2p::{
    PeerId, Transport,
    core::{muxing::StreamMuxerBox, transport::Boxed, upgrade::Version},
    identity::Keypair,
    noise, tcp, yamux,
};

/// Size of each of a connection's two buffers. Only bulk data touches more than their first pages.
const BUFFER_BYTES: usize = 128 << 10;
/// The most data that yamux puts into one frame.
const FRAME_BYTES: usize = 16 << 10;

pub(super) fn transport(keypair: &Keypair) -> Result<Boxed<(PeerId, StreamMuxerBox)>, noise::Error> {
    Ok(tcp::tokio::Transport::new(tcp::Config::default())
        .map(|socket, _| Buffered::new(socket))
        .upgrade(Version::V1Lazy)
        .authenticate(noise::Config::new(keypair)?)
        .multiplex(yamux::Config::default())
        .boxed())
}

/// A socket whose flush yields once after a full frame. yamux then adds the frames that are waiting, and they leave together.
struct Buffered<S> {
    socket: BufWriter<BufReader<S>>,
    expects_more: bool,
}

impl<S: AsyncRead + AsyncWrite> Buffered<S> {
    fn new(socket: S) -> Self {
        let socket = BufWriter::with_capacity(BUFFER_BYTES, BufReader::with_capacity(BUFFER_BYTES, socket));
        Self { socket, expects_more: false }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Buffered<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_read(cx, into)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Buffered<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.socket).poll_write(cx, bytes))?;
        self.expects_more = written >= FRAME_BYTES;
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if std::mem::take(&mut self.expects_more) {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_close(cx)
    }
}

#[cfg(test)]
mod tests {
    use futures::{AsyncWriteExt, FutureExt, io::Cursor};

    use super::*;

    #[tokio::test]
    async fn full_frames_leave_together_and_small_ones_at_once() {
        let sent = |buffered: &Buffered<Cursor<Vec<u8>>>| buffered.socket.get_ref().get_ref().get_ref().len();
        let mut buffered = Buffered::new(Cursor::new(Vec::new()));
        for (bytes, expected) in [(FRAME_BYTES, 0), (FRAME_BYTES, 0), (1, 2 * FRAME_BYTES + 1)] {
            buffered.write_all(&vec![0; bytes]).await.unwrap();
            let is_flushed = buffered.flush().now_or_never().is_some();
            assert_eq!((is_flushed, sent(&buffered)), (expected > 0, expected));
        }
        buffered.write_all(&vec![0; FRAME_BYTES]).await.unwrap();
        buffered.flush().await.unwrap();
        assert_eq!(sent(&buffered), 3 * FRAME_BYTES + 1, "the last frame needs no successor");
    }
}
