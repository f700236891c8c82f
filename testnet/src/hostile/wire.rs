//! Frames as they are sent: four bytes of length and any data, which does not have to be a message.

use std::io;

use anyhow::{Result, ensure};
use futures::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use libp2p::{StreamProtocol, request_response::Codec};

/// Maximum size of a frame that the malicious peer reads.
const MAX_FRAME_BYTES: usize = 16 << 20;

/// Response to a question.
#[derive(Debug)]
pub(super) enum Reply {
    /// Sends these bytes and closes the stream.
    Bytes(Vec<u8>),
    /// Sends these bytes, and keeps the stream open without sending more.
    Hang(Vec<u8>),
}

/// A codec that does not interpret questions and answers.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct RawCodec;

impl Codec for RawCodec {
    type Protocol = StreamProtocol;
    type Request = Vec<u8>;
    type Response = Reply;

    async fn read_request<T: AsyncRead + Unpin + Send>(
        &mut self,
        _: &StreamProtocol,
        io: &mut T,
    ) -> io::Result<Vec<u8>> {
        read_frame(io).await.map_err(io::Error::other)
    }

    async fn read_response<T: AsyncRead + Unpin + Send>(
        &mut self,
        _: &StreamProtocol,
        io: &mut T,
    ) -> io::Result<Reply> {
        Ok(Reply::Bytes(read_frame(io).await.map_err(io::Error::other)?))
    }

    async fn write_request<T: AsyncWrite + Unpin + Send>(
        &mut self,
        _: &StreamProtocol,
        io: &mut T,
        request: Vec<u8>,
    ) -> io::Result<()> {
        io.write_all(&request).await
    }

    async fn write_response<T: AsyncWrite + Unpin + Send>(
        &mut self,
        _: &StreamProtocol,
        io: &mut T,
        reply: Reply,
    ) -> io::Result<()> {
        match reply {
            Reply::Bytes(bytes) => io.write_all(&bytes).await,
            Reply::Hang(bytes) => {
                io.write_all(&bytes).await?;
                io.flush().await?;
                std::future::pending().await
            }
        }
    }
}

/// Adds the length to a message.
pub(super) fn frame(message: &[u8]) -> Vec<u8> {
    let length = u32::try_from(message.len()).unwrap_or(u32::MAX);
    [length.to_be_bytes().as_slice(), message].concat()
}

/// A frame that exceeds the limit `cap`, with all of its data.
pub(super) fn oversize(cap: usize) -> Vec<u8> {
    frame(&vec![0xA1; cap + 1])
}

pub(super) async fn read_frame(io: &mut (impl AsyncRead + Unpin + Send)) -> Result<Vec<u8>> {
    let mut length = [0; 4];
    io.read_exact(&mut length).await?;
    let length = u32::from_be_bytes(length) as usize;
    ensure!(length <= MAX_FRAME_BYTES, "a frame of {length} bytes");
    let mut bytes = vec![0; length];
    io.read_exact(&mut bytes).await?;
    Ok(bytes)
}

/// A field of a protobuf message: number, length and bytes.
pub(super) fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
    [&[number << 3 | 2], varint(bytes.len()).as_slice(), bytes].concat()
}

/// A variable-length integer, as in protobuf and multiformats.
pub(super) fn varint(mut number: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push((number & 0x7F) as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}
