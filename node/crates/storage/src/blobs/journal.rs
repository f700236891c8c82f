//! Journal of the blobs that unfinished work has written: a text file in its folder with one CID per line.
//!
//! The line is written before the blob, so after a crash the journal lists every blob that was written.

use std::{
    fs,
    io::{self, Write},
    path::Path,
    sync::Arc,
};

use horahora_protocol::Cid;
use parking_lot::Mutex;

/// File name of a journal in the folder of its work.
pub const NAME: &str = "blobs.log";

/// Handle to an open journal. Clones write to the same file.
#[derive(Debug, Clone)]
pub struct Journal(Arc<Mutex<fs::File>>);

impl Journal {
    pub fn open(path: &Path) -> io::Result<Self> {
        let file = fs::OpenOptions::new().create(true).append(true).open(path)?;
        Ok(Self(Arc::new(Mutex::new(file))))
    }

    /// Records that `cid` is about to be written. The line survives a crash of the process but not a power cut. An
    /// unlisted blob after a power cut only wastes space.
    pub fn note(&self, cid: &Cid) -> io::Result<()> {
        self.0.lock().write_all(format!("{cid}\n").as_bytes())
    }
}

/// Blobs listed in the journal at `path`. A line cut off by a crash is ignored, because its blob was never written.
#[must_use]
pub fn read(path: &Path) -> Vec<Cid> {
    let text = fs::read_to_string(path).unwrap_or_default();
    text.lines().filter_map(|line| line.parse().ok()).collect()
}
