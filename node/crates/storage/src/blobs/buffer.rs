//! Pool of reusable buffers for blobs in transit. Avoids clearing memory and asking the kernel for it each time.

use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
};

use bytes::Bytes;
use parking_lot::Mutex;

/// Smaller buffers are not pooled: the allocator is just as fast for them.
const SMALLEST: usize = 32 << 10;
/// Maximum number of unused bytes in the pool.
const MAX_UNUSED: usize = 16 << 20;

/// Unused buffers by their size, which is a power of two.
struct Free {
    bytes: usize,
    pieces: BTreeMap<usize, Vec<Vec<u8>>>,
}

static FREE: Mutex<Free> = Mutex::new(Free { bytes: 0, pieces: BTreeMap::new() });

/// Writable buffer. Its initial content is arbitrary.
#[derive(Debug)]
pub struct Buffer {
    memory: Vec<u8>,
    length: usize,
}

impl Buffer {
    /// Takes a buffer of `length` bytes from the pool or allocates it.
    #[must_use]
    pub fn new(length: usize) -> Self {
        if length < SMALLEST {
            return Self { memory: vec![0; length], length };
        }
        let size = length.next_power_of_two();
        let mut free = FREE.lock();
        let memory = free.pieces.get_mut(&size).and_then(Vec::pop);
        if memory.is_some() {
            free.bytes -= size;
        }
        drop(free);
        Self { memory: memory.unwrap_or_else(|| vec![0; size]), length }
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        let (memory, mut free) = (std::mem::take(&mut self.memory), FREE.lock());
        if memory.len() >= SMALLEST && free.bytes + memory.len() <= MAX_UNUSED {
            free.bytes += memory.len();
            free.pieces.entry(memory.len()).or_default().push(memory);
        }
    }
}

impl Deref for Buffer {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.memory[..self.length]
    }
}

impl DerefMut for Buffer {
    fn deref_mut(&mut self) -> &mut [u8] {
        &mut self.memory[..self.length]
    }
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        self
    }
}

impl From<Buffer> for Bytes {
    /// The memory returns to the pool when the last reference to the bytes is dropped.
    fn from(buffer: Buffer) -> Self {
        Self::from_owner(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buffers_are_reused_and_the_pool_is_bounded() {
        // A size that no other test uses.
        let length = (MAX_UNUSED >> 1) - 5;
        let mut first = Buffer::new(length);
        first[length - 1] = 7;
        let place = first.as_ptr();
        let bytes = Bytes::from(first);
        assert_eq!((bytes.len(), bytes[length - 1]), (length, 7));
        let part = bytes.slice(length - 1..);
        drop(bytes);
        assert_ne!(Buffer::new(length).as_ptr(), place, "the memory is still in use");
        drop(part);
        let held: Vec<_> = (0..4).map(|_| Buffer::new(length)).collect();
        assert!(held.iter().any(|buffer| buffer.as_ptr() == place));
        drop(held);
        assert!(FREE.lock().bytes <= MAX_UNUSED);
    }
}
