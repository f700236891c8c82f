//! Files in memory, for programs that need a file while the disk may be full. See memfd_create(2).

use std::{
    fs::File,
    io,
    os::{
        fd::{AsRawFd as _, OwnedFd},
        unix::fs::FileExt as _,
    },
    path::{Path, PathBuf},
};

use rustix::{
    fs::{MemfdFlags, memfd_create},
    io::Errno,
};

/// The folder in which a process finds its own open files.
const OPEN_FILES: &str = "/proc/self/fd";
/// The path at which a process opens its standard input again.
pub(crate) const STANDARD_INPUT: &str = "/proc/self/fd/0";

/// A file that exists until this value is dropped. A sandboxed program can read one such file by its path.
#[derive(Debug)]
pub struct MemoryFile {
    file: File,
    path: PathBuf,
}

impl MemoryFile {
    /// Creates a file that begins with these bytes.
    pub fn new(bytes: &[u8]) -> io::Result<Self> {
        let file = or_temporary(memfd_create("horahora", MemfdFlags::CLOEXEC))?;
        file.write_all_at(bytes, 0)?;
        Ok(Self { path: Path::new(OPEN_FILES).join(file.as_raw_fd().to_string()), file })
    }

    /// Writes bytes at a position. Gaps take no memory.
    pub fn write_at(&self, bytes: &[u8], position: u64) -> io::Result<()> {
        self.file.write_all_at(bytes, position)
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }
}

/// Whether this is the path of a [`MemoryFile`], which is valid only in this process.
pub(crate) fn is_memory_file(path: &Path) -> bool {
    path.starts_with(OPEN_FILES)
}

/// Some NAS systems have Linux 3.10, which lacks files in memory. It also lacks Landlock, which would block the temporary file.
fn or_temporary(created: Result<OwnedFd, Errno>) -> io::Result<File> {
    match created {
        Err(Errno::NOSYS) => tempfile::tempfile(),
        other => Ok(other?.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_kernel_gets_a_temporary_file() {
        let file = or_temporary(Err(Errno::NOSYS)).unwrap();
        file.write_all_at(b"frames", 0).unwrap();
        assert_eq!(std::fs::read(format!("{OPEN_FILES}/{}", file.as_raw_fd())).unwrap(), b"frames");
        assert!(or_temporary(Err(Errno::NOMEM)).is_err());
    }
}
