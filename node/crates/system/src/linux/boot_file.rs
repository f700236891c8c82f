//! Small files in memory that outlast a process, but not a restart of the computer. No backup or disk image brings one back.

use std::{
    fs::{self, DirBuilder},
    io::{self, ErrorKind},
    os::unix::fs::{DirBuilderExt as _, MetadataExt as _},
    path::{Path, PathBuf},
};

const TMPFS_MAGIC: i128 = 0x0102_1994;
/// Time after which the unchanged file of another process is deleted, so that those of removed nodes do not add up.
const ABANDONED_S: i64 = 3_600;

/// A file that only this user can read and write.
#[derive(Debug)]
pub struct BootFile(PathBuf);

impl BootFile {
    /// # Errors
    /// If the computer has no folder in memory, or another user could change the file.
    pub fn open(name: &str) -> io::Result<Self> {
        let user = rustix::process::geteuid().as_raw();
        let folder = Path::new("/dev/shm").join(format!("horahora-{user}"));
        if let Err(error) = DirBuilder::new().mode(0o700).create(&folder)
            && error.kind() != ErrorKind::AlreadyExists
        {
            return Err(error);
        }
        let found = fs::symlink_metadata(&folder)?;
        let is_private = found.is_dir() && found.uid() == user && found.mode() & 0o077 == 0;
        if !is_private || i128::from(rustix::fs::statfs(&folder)?.f_type) != TMPFS_MAGIC {
            return Err(io::Error::other(format!("{} is not a private folder in memory", folder.display())));
        }
        Ok(Self(folder.join(name)))
    }

    /// The content, if the file exists.
    #[must_use]
    pub fn read(&self) -> Option<Vec<u8>> {
        fs::read(&self.0).ok()
    }

    /// Replaces the content. After a failure the file is deleted, so that the earlier content does not count as the latest.
    pub fn write(&self, bytes: &[u8]) {
        if fs::write(&self.0, bytes).is_err() {
            let _ = fs::remove_file(&self.0);
        }
    }

    /// Deletes the files that were last written long before this one.
    pub fn remove_abandoned(&self) {
        let (Ok(own), Some(folder)) = (fs::metadata(&self.0), self.0.parent()) else { return };
        for file in fs::read_dir(folder).into_iter().flatten().flatten() {
            if file.metadata().is_ok_and(|other| other.mtime() + ABANDONED_S < own.mtime()) {
                let _ = fs::remove_file(file.path());
            }
        }
    }
}

/// Seconds since the computer started, including the time in which it was suspended. Setting the clock does not change them.
#[must_use]
pub fn uptime_s() -> Option<u64> {
    fs::read_to_string("/proc/uptime").ok()?.split('.').next()?.parse().ok()
}
