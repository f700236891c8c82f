//! Reads media files chunk by chunk, and hashes each chunk as it passes. Segments are therefore compared with exactly the bytes
//! that a manifest names, in one read.

use std::{
    collections::VecDeque,
    fs::{self, File},
    io,
    ops::Range,
    os::unix::fs::{FileExt, MetadataExt},
    path::{Path, PathBuf},
};

use bytes::Bytes;
use horahora_protocol::{Cid, Codec, limits, manifest::Blob};
use parking_lot::Mutex;

use super::{JoinedFiles, UserFile};
use crate::blobs::Buffer;

/// Video and audio are searched a segment apart. Chunks that have left this cache are read and hashed again.
const CACHED_CHUNKS: usize = 6;

/// Device, inode and size of a file.
type Identity = (u64, u64, u64);

/// Several files that are read as if they were one. All methods that read may block.
#[derive(Debug)]
pub struct HashedFiles {
    media: JoinedFiles,
    /// The files as they were before the first read.
    sources: Vec<(UserFile, Identity)>,
    chunks: Vec<Chunk>,
    /// One for each file, or none. They get each chunk that is read.
    copies: Vec<(PathBuf, File)>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct Chunk {
    file: usize,
    in_file: u64,
    in_media: Range<u64>,
}

#[derive(Debug)]
struct State {
    /// By the number of the chunk.
    cids: Vec<Option<Cid>>,
    /// The chunk that was used last comes first.
    cache: VecDeque<(usize, Bytes)>,
}

impl HashedFiles {
    pub fn open(paths: &[PathBuf]) -> io::Result<Self> {
        let mut sources = Vec::new();
        let mut sizes = Vec::new();
        let mut chunks = Vec::new();
        let mut start = 0;
        for (file, path) in paths.iter().enumerate() {
            let source = UserFile::of(path)?;
            for in_file in (0..source.bytes).step_by(limits::CHUNK_BYTES) {
                let end = source.bytes.min(in_file + limits::CHUNK_BYTES as u64);
                chunks.push(Chunk { file, in_file, in_media: start + in_file..start + end });
            }
            start += source.bytes;
            sizes.push((path.clone(), source.bytes));
            sources.push((source, identity(path)?));
        }
        let state = Mutex::new(State { cids: vec![None; chunks.len()], cache: VecDeque::new() });
        Ok(Self { media: JoinedFiles::open(&sizes)?, sources, chunks, copies: Vec::new(), state })
    }

    /// Also copies the files into a folder as they are read.
    pub(super) fn copying(paths: &[PathBuf], folder: &Path) -> io::Result<Self> {
        let create = |number| {
            let path = folder.join(format!("copy-{number}"));
            File::create_new(&path).map(|file| (path, file))
        };
        Ok(Self { copies: (0..paths.len()).map(create).collect::<io::Result<_>>()?, ..Self::open(paths)? })
    }

    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.media.bytes()
    }

    /// The copies of the files, once they have every chunk.
    #[must_use]
    pub fn copies(&self) -> Option<Vec<PathBuf>> {
        let is_complete = !self.copies.is_empty() && self.state.lock().cids.iter().all(Option::is_some);
        is_complete.then(|| self.copies.iter().map(|(path, _)| path.clone()).collect())
    }

    /// Whether these paths lead to the same files, or to their complete copies.
    #[must_use]
    pub fn are_at(&self, paths: &[PathBuf]) -> bool {
        let found = paths.iter().map(|path| identity(path).ok());
        found.eq(self.sources.iter().map(|(_, identity)| Some(*identity)))
            || self.copies().is_some_and(|copies| copies == paths)
    }

    /// Whether all files have the size and the time that they had before the first read.
    #[must_use]
    pub fn is_unchanged(&self) -> bool {
        self.sources.iter().all(|(source, _)| source.is_unchanged())
    }

    /// The position at which one of the files begins.
    pub(super) fn start_of(&self, path: &Path) -> Option<u64> {
        let number = self.sources.iter().position(|(source, _)| source.path() == path)?;
        Some(self.sources[..number].iter().map(|(source, _)| source.bytes).sum())
    }

    /// Reads the next chunk that no search has touched. Returns false if there is none.
    pub fn hash_next(&self) -> io::Result<bool> {
        let next = self.state.lock().cids.iter().position(Option::is_none);
        next.map_or(Ok(false), |number| self.chunk(number).map(|_| true))
    }

    /// The chunks of each file, as far as they were read.
    pub(super) fn chunks(&self) -> Vec<Vec<Blob>> {
        let mut files = vec![Vec::new(); self.sources.len()];
        for (chunk, cid) in self.chunks.iter().zip(&self.state.lock().cids) {
            let bytes = chunk.in_media.end - chunk.in_media.start;
            files[chunk.file].extend(cid.map(|cid| Blob { cid, bytes }));
        }
        files
    }

    /// Fails unless the media has a blob at this position. A chunk that was read before is not read again.
    pub fn check(&self, blob: Blob, start: u64) -> io::Result<()> {
        let number = self.number_at(start);
        let is_chunk =
            self.chunks.get(number).is_some_and(|chunk| chunk.in_media == (start..start + blob.bytes));
        let is_equal = if is_chunk {
            let is_read = self.state.lock().cids[number].is_some();
            if !is_read {
                self.chunk(number)?;
            }
            self.state.lock().cids[number] == Some(blob.cid)
        } else {
            // A manifest of another node may have smaller chunks.
            let mut bytes = Buffer::new(blob.bytes as usize);
            self.read_at(&mut bytes, start)?;
            blob.cid.matches(&bytes)
        };
        if is_equal { Ok(()) } else { Err(changed()) }
    }

    /// Fills the buffer, or fails.
    pub(super) fn read_at(&self, mut buffer: &mut [u8], mut start: u64) -> io::Result<()> {
        while !buffer.is_empty() {
            let number = self.number_at(start);
            let chunk = self.chunks.get(number).ok_or(io::ErrorKind::UnexpectedEof)?;
            let bytes = self.chunk(number)?;
            let rest = &bytes[(start - chunk.in_media.start) as usize..];
            let length = rest.len().min(buffer.len());
            let (first, later) = buffer.split_at_mut(length);
            first.copy_from_slice(&rest[..length]);
            start += length as u64;
            buffer = later;
        }
        Ok(())
    }

    fn number_at(&self, position: u64) -> usize {
        self.chunks.partition_point(|chunk| chunk.in_media.end <= position)
    }

    fn chunk(&self, number: usize) -> io::Result<Bytes> {
        let mut state = self.state.lock();
        let cached = state.cache.iter().position(|(known, _)| *known == number);
        let bytes = match cached.and_then(|at| state.cache.remove(at)) {
            Some((_, bytes)) => bytes,
            None => {
                state.cache.truncate(CACHED_CHUNKS - 1);
                self.read_chunk(&self.chunks[number], &mut state.cids[number])?
            }
        };
        state.cache.push_front((number, bytes.clone()));
        Ok(bytes)
    }

    /// `known` is the address that the chunk had at its first read.
    fn read_chunk(&self, chunk: &Chunk, known: &mut Option<Cid>) -> io::Result<Bytes> {
        let mut bytes = Buffer::new((chunk.in_media.end - chunk.in_media.start) as usize);
        self.media.read_at(&mut bytes, chunk.in_media.start)?;
        let cid = Cid::of(Codec::Raw, &bytes);
        match (*known, self.copies.get(chunk.file)) {
            (Some(earlier), _) if earlier != cid => return Err(changed()),
            (None, Some((_, copy))) => copy.write_all_at(&bytes, chunk.in_file)?,
            _ => {}
        }
        *known = Some(cid);
        Ok(bytes.into())
    }
}

pub(super) fn changed() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the file changed while it was read")
}

fn identity(path: &Path) -> io::Result<Identity> {
    fs::metadata(path).map(|found| (found.dev(), found.ino(), found.len()))
}
