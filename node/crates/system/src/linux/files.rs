//! File systems, mounts and the page cache.

use std::{
    fs::{self, File},
    io::{self, IoSliceMut},
    path::Path,
};

use rustix::{
    fs::{FallocateFlags, StatVfsMountFlags},
    io::ReadWriteFlags,
};

/// Type of the file systems that run as a program, see statfs(2).
const FUSE: rustix::fs::FsWord = 0x6573_5546;

/// Waits until all data of the file system with `dir` is on the disk.
///
/// # Errors
/// If the folder cannot be opened or the disk fails.
pub fn sync(dir: &Path) -> io::Result<()> {
    let folder = File::open(dir)?;
    rustix::fs::syncfs(&folder)?;
    // With FUSE, the data has now only reached a program, which wrote it to the cache of another file system or device.
    if rustix::fs::fstatfs(&folder)?.f_type == FUSE {
        rustix::fs::sync();
    }
    Ok(())
}

/// Whether `path` is on a file system that is mounted with `noexec`.
#[must_use]
pub fn is_noexec(path: &Path) -> bool {
    rustix::fs::statvfs(path).is_ok_and(|found| found.f_flag.contains(StatVfsMountFlags::NOEXEC))
}

/// Copies the beginning of a range, as far as it is in the page cache. Returns the number of bytes copied.
#[must_use]
pub fn copy_cached(file: &File, part: &mut [u8], start: u64) -> usize {
    rustix::io::preadv2(file, &mut [IoSliceMut::new(part)], start, ReadWriteFlags::NOWAIT).unwrap_or(0)
}

/// Reserves disk space for the first `bytes` of a file.
pub(crate) fn reserve(file: &File, bytes: u64) -> io::Result<()> {
    Ok(rustix::fs::fallocate(file, FallocateFlags::empty(), 0, bytes)?)
}

/// The current mounts, one per line. The fifth column is the mount point, see proc(5).
pub(crate) fn mount_table() -> io::Result<Vec<u8>> {
    fs::read("/proc/self/mountinfo")
}
