//! Sockets and pipes.

use std::{fs::File, io, os::fd::AsFd};

use rustix::net::SendFlags;

/// The largest pipe that Linux allows every user (pipe(7)).
const PIPE_BYTES: usize = 1 << 20;

/// Lets the kernel send up to `length` bytes of a file, and advances `position`. Returns the number of bytes sent.
///
/// # Errors
/// If the socket is full or closed, or the disk fails.
pub fn send_file(socket: impl AsFd, file: &File, position: &mut u64, length: usize) -> io::Result<usize> {
    Ok(rustix::fs::sendfile(socket, file, Some(position), length)?)
}

/// Sends bytes that share a packet with the next ones. Returns the number of bytes sent.
///
/// # Errors
/// If the socket is full or closed.
pub fn send_with_next(socket: impl AsFd, bytes: &[u8]) -> io::Result<usize> {
    Ok(rustix::net::send(socket, bytes, SendFlags::MORE | SendFlags::NOSIGNAL)?)
}

/// Enlarges a pipe, which then needs fewer context switches. The pipe also works if this fails.
pub fn enlarge_pipe(pipe: impl AsFd) {
    let _ = rustix::pipe::fcntl_setpipe_size(pipe, PIPE_BYTES);
}
