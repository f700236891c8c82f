//! Recognises the disk that has a node's videos. The same random text is in the data folder and in its folder `blobs`. A mount
//! point without its disk is an empty folder, which lacks the text.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
};

use crate::{
    clock,
    file_system::{Readers, write_durably},
};

/// The folder with the videos, in the data folder.
pub const BLOBS: &str = "blobs";
/// Name of the file in both folders.
const FILE: &str = "disk-label";

/// The label of a node's disk. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Label(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    dir: PathBuf,
    /// The text, once the node has accepted the disk.
    text: OnceLock<Vec<u8>>,
    was_missing: AtomicBool,
}

impl Label {
    #[must_use]
    pub fn new(dir: &Path) -> Self {
        Self(Arc::new(Inner { dir: dir.to_owned(), ..Inner::default() }))
    }

    /// Whether the disk has the label that the data folder expects. `None` if it expects none yet.
    #[must_use]
    pub fn matches(&self) -> Option<bool> {
        let expected = fs::read(self.0.dir.join(FILE)).ok()?;
        Some(self.on_disk().is_ok_and(|found| found == expected))
    }

    /// Accepts the disk that is there now, and labels it if necessary.
    pub fn accept(&self) -> io::Result<()> {
        if self.matches() != Some(true) {
            // Another node may use the same folder, and would take a new label for a missing disk.
            let found = self.on_disk().ok().filter(|text| !text.is_empty());
            let unlabelled = found.is_none().then(|| self.0.dir.join(BLOBS));
            let text = found.unwrap_or_else(|| data_encoding::HEXLOWER.encode(&clock::random::<16>()).into());
            fs::create_dir_all(self.0.dir.join(BLOBS))?;
            for folder in unlabelled.into_iter().chain([self.0.dir.clone()]) {
                write_durably(&folder.join(FILE), &text, Readers::Unchanged)?;
            }
        }
        let _ = self.0.text.set(self.on_disk()?);
        Ok(())
    }

    /// Checks whether the accepted disk has disappeared.
    #[must_use]
    pub fn is_missing(&self) -> bool {
        let Some(text) = self.0.text.get() else { return false };
        let is_missing = match self.on_disk() {
            // A process that has run out of open files has not lost its disk.
            Err(error) if error.raw_os_error() == Some(rustix::io::Errno::MFILE.raw_os_error()) => {
                self.was_missing()
            }
            found => !found.is_ok_and(|found| found == *text),
        };
        self.0.was_missing.store(is_missing, Ordering::Relaxed);
        is_missing
    }

    /// The result of the last check.
    #[must_use]
    pub fn was_missing(&self) -> bool {
        self.0.was_missing.load(Ordering::Relaxed)
    }

    fn on_disk(&self) -> io::Result<Vec<u8>> {
        fs::read(self.0.dir.join(BLOBS).join(FILE))
    }
}
