//! Reports of changes in folders, see inotify(7). Waiting for them reads no disk.

use std::{
    ffi::{OsStr, OsString},
    io,
    mem::MaybeUninit,
    os::unix::ffi::OsStrExt,
    path::Path,
};

use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use tokio::net::unix::pipe::Receiver;

/// Types of the file systems that other computers or programs can change without a report, see statfs(2): NFS, SMB, CIFS,
/// SMB2, FUSE, 9P and Ceph.
const REMOTE: [u32; 7] = [0x6969, 0x517b, 0xff53_4d42, 0xfe53_4d42, 0x6573_5546, 0x0102_1997, 0x00c3_6400];
const BUFFER_BYTES: usize = 16 << 10;
/// A program that writes without a pause must not keep the reader busy for good.
const MAX_READ: usize = 100_000;

/// A watched folder. The same folder always has the same number, also after it is renamed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Watch(i32);

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// A program has written to the file with this name.
    Written(Watch, OsString),
    /// The file with this name was closed after writing, or is gone.
    Closed(Watch, OsString),
    /// Anything else in the folder, or the folder itself.
    Other(Watch),
    /// The kernel has dropped reports.
    Overflow,
}

/// Tokio has no other safe type that waits for any descriptor than that of a pipe.
#[derive(Debug)]
pub struct Changes(Receiver);

impl Changes {
    /// # Errors
    /// If the user has reached the limit `fs.inotify.max_user_instances`.
    pub fn open() -> io::Result<Self> {
        Ok(Self(Receiver::from_owned_fd_unchecked(inotify::init(
            CreateFlags::CLOEXEC | CreateFlags::NONBLOCK,
        )?)?))
    }

    /// Watches a folder, without its subfolders.
    ///
    /// # Errors
    /// `StorageFull` if the user has reached the limit `fs.inotify.max_user_watches`.
    pub fn watch(&self, folder: &Path) -> io::Result<Watch> {
        let flags = WatchFlags::MODIFY
            | WatchFlags::CLOSE_WRITE
            | WatchFlags::ATTRIB
            | WatchFlags::CREATE
            | WatchFlags::DELETE
            | WatchFlags::MOVED_FROM
            | WatchFlags::MOVED_TO
            | WatchFlags::DELETE_SELF
            | WatchFlags::MOVE_SELF
            | WatchFlags::ONLYDIR;
        Ok(Watch(inotify::add_watch(&self.0, folder, flags)?))
    }

    /// The kernel has already ended the watch of a deleted folder.
    pub fn end(&self, watch: Watch) {
        _ = inotify::remove_watch(&self.0, watch.0);
    }

    /// Waits until [`Changes::read`] may return something.
    ///
    /// # Errors
    /// If the runtime stops.
    pub async fn arrived(&self) -> io::Result<()> {
        self.0.readable().await?;
        // The next call waits again, because the caller now reads everything.
        _ = self.0.try_io(|| Err::<(), _>(io::ErrorKind::WouldBlock.into()));
        Ok(())
    }

    /// The changes since the last call. This does not wait.
    #[must_use]
    pub fn read(&self) -> Vec<Change> {
        let mut buffer = vec![MaybeUninit::uninit(); BUFFER_BYTES];
        let mut reader = inotify::Reader::new(&self.0, &mut buffer);
        let mut changes = Vec::new();
        while let Ok(event) = reader.next() {
            let flags = event.events();
            let watch = Watch(event.wd());
            let name = event.file_name().map(|name| OsStr::from_bytes(name.to_bytes()).to_owned());
            let ends = ReadFlags::CLOSE_WRITE | ReadFlags::DELETE | ReadFlags::MOVED_FROM;
            changes.push(match name {
                _ if flags.contains(ReadFlags::QUEUE_OVERFLOW) => Change::Overflow,
                Some(name) if flags.contains(ReadFlags::MODIFY) => Change::Written(watch, name),
                Some(name) if flags.intersects(ends) => Change::Closed(watch, name),
                _ => Change::Other(watch),
            });
            if changes.len() >= MAX_READ && reader.is_buffer_empty() {
                changes.push(Change::Overflow);
                break;
            }
        }
        changes
    }
}

/// Whether the file system of a folder reports all changes.
#[must_use]
pub fn are_reported(folder: &Path) -> bool {
    // The width and the sign of the number depend on the processor.
    let is_remote = |kind: i128| REMOTE.iter().any(|remote| i128::from(*remote) == kind & 0xffff_ffff);
    rustix::fs::statfs(folder).is_ok_and(|found| !is_remote(i128::from(found.f_type)))
}
