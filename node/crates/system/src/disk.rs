//! Free space on the disk of the data folder. Some space is always kept free for the database, the system and other programs.
//! There can also be a limit for everything in the data folder.

use std::{
    error::Error,
    fmt, fs, io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use horahora_protocol::Timestamp;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::{clock, linux, settings::LiveSettings};
use crate::boxed;

mod label;
mod usage;

pub use label::{BLOBS, Label};
use usage::Usage;

/// The disk of the data folder, and the space to keep free. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Disk {
    dir: Arc<PathBuf>,
    settings: LiveSettings,
    refused_space: Arc<RefusedSpace>,
    /// Maximum size of the folder in bytes. `u64::MAX` if there is none.
    limit: Arc<AtomicU64>,
    usage: Usage,
    label: Label,
}

/// Requests for space that were refused. Code that can free space waits for them.
#[derive(Debug, Default)]
struct RefusedSpace {
    wanted: AtomicU64,
    changed: Notify,
    /// The last request that the limit refused, and its time.
    over_limit: Mutex<(u64, Timestamp)>,
    limited: Notify,
}

/// Folders of the data folder that grow while a video is archived, besides that of the videos.
const WORK_FOLDERS: [&str; 3] = ["db", "jobs", "uploads"];
/// Time for which space is kept for a refused request. Jobs that wait for space ask more often.
const PENDING_MS: u64 = 60_000;

/// A node deletes copies that it does not need if free space is below this or a twentieth of its capacity, whichever is less.
const LOW_SPACE: u64 = 1 << 30;

/// Disk space for copies of other nodes' videos.
#[derive(Debug, Clone)]
pub struct StorageQuota {
    pub space: Disk,
    /// Name of the failure domain, for example a house.
    pub domain: String,
    /// Time for which other nodes may be offline, or fail storage checks, before their copies are replaced.
    pub repair_after_ms: u64,
    /// The last value that [`StorageQuota::capacity`] returned.
    last_capacity: Arc<Mutex<u64>>,
    /// Whether the blobs are in a bucket, which has no size limit.
    boundless: bool,
    /// Bytes of the encrypted copies that this node keeps for others. They are not among its stored videos.
    encrypted_bytes: Arc<AtomicU64>,
}

impl StorageQuota {
    /// The quota of a node that stores its blobs on a disk.
    #[must_use]
    pub fn new(space: Disk, domain: String, repair_after_ms: u64) -> Self {
        let (last_capacity, encrypted_bytes) = Default::default();
        Self { space, domain, repair_after_ms, last_capacity, boundless: false, encrypted_bytes }
    }

    /// The quota of a node that stores its blobs in a bucket. The disk is no limit. Nothing is stored until `mirror_gb` is set,
    /// because storage in a bucket costs money.
    #[must_use]
    pub fn boundless(self) -> Self {
        Self { boundless: true, ..self }
    }

    /// Counts the encrypted copies that this node keeps for others towards `mirror_gb`.
    pub fn set_encrypted_bytes(&self, bytes: u64) {
        self.encrypted_bytes.store(bytes, Ordering::Relaxed);
    }

    /// The part of `mirror_gb` that encrypted copies leave for stored videos.
    fn max_video_bytes(&self) -> Option<u64> {
        let encrypted_bytes = self.encrypted_bytes.load(Ordering::Relaxed);
        self.space.settings.now().max_copies_bytes.map(|most| most.saturating_sub(encrypted_bytes))
    }

    /// Maximum bytes of all stored videos. None if only the disk limits it.
    fn most(&self) -> Option<u64> {
        self.max_video_bytes().or(self.boundless.then_some(0))
    }

    /// Bytes that this node can store in total, with those already stored. Small changes keep the old value: all members use it
    /// to choose which node keeps a copy, so they need the same number.
    #[must_use]
    pub fn capacity(&self, stored_bytes: u64) -> u64 {
        let now = stored_bytes.saturating_add(self.room(stored_bytes));
        let mut last_capacity = self.last_capacity.lock();
        if now.abs_diff(*last_capacity) > *last_capacity / 4 {
            *last_capacity = now;
        }
        *last_capacity
    }

    /// The free space below which the node deletes copies that it does not need, in bytes.
    #[must_use]
    pub fn low_space(&self, stored_bytes: u64) -> u64 {
        LOW_SPACE.min(stored_bytes.saturating_add(self.room(stored_bytes)) / 20)
    }

    /// Bytes that the node stores beyond `mirror_gb`.
    #[must_use]
    pub fn excess(&self, stored_bytes: u64) -> u64 {
        self.max_video_bytes().map_or(0, |most| stored_bytes.saturating_sub(most))
    }

    /// Bytes by which the data folder exceeds `total_gb`.
    #[must_use]
    pub fn beyond_limit(&self) -> u64 {
        let Some((limit, disk)) = self.limit().zip(self.disk()) else { return 0 };
        self.space.usage.at_least(disk.free).map_or(0, |used| used.saturating_sub(limit.most))
    }

    /// Bytes that can be written to the data folder now, whatever `mirror_gb` allows.
    #[must_use]
    pub fn writable(&self) -> u64 {
        let free = self.space.room().map_or(u64::MAX, |room| room.free.saturating_sub(room.keep_free));
        self.space.usage().map_or(free, |limit| limit.left().min(free))
    }

    /// Bytes to delete so that there is space for new copies. 0 if there is enough space.
    #[must_use]
    pub fn lacking(&self, stored_bytes: u64) -> u64 {
        let spare = self.low_space(stored_bytes);
        let disk =
            self.disk().map_or(0, |room| room.keep_free.saturating_add(spare).saturating_sub(room.free));
        let quota = self.most().map_or(0, |most| stored_bytes.saturating_add(spare).saturating_sub(most));
        let limit = self.limit().map_or(0, |limit| {
            limit.used.saturating_add(self.space.pending()).saturating_add(spare).saturating_sub(limit.most)
        });
        // Delete twice as much as necessary, to avoid deleting a little each time.
        match disk.max(quota).max(limit) {
            0 => 0,
            lacking => lacking.saturating_add(spare),
        }
    }

    /// Bytes that this node can store in addition to those that are already stored.
    #[must_use]
    pub fn room(&self, stored_bytes: u64) -> u64 {
        let full = if self.boundless { u64::MAX } else { 0 };
        let free = self.disk().map_or(full, |room| room.free.saturating_sub(room.keep_free));
        // New downloads come first.
        let left =
            self.limit().map_or(full.max(free), |limit| limit.left().saturating_sub(self.space.pending()));
        let free = free.min(left);
        self.most().map_or(free, |most| free.min(most.saturating_sub(stored_bytes)))
    }

    /// Bytes to free so that downloads can continue which the storage limit of this node stopped.
    #[must_use]
    pub fn needed_for_downloads(&self) -> u64 {
        let pending = self.space.pending();
        let limit = self.limit().filter(|_| pending > 0);
        limit.map_or(0, |limit| limit.used.saturating_add(pending).saturating_sub(limit.most))
    }

    /// The limit for the data folder, unless the blobs are in a bucket.
    fn limit(&self) -> Option<SpaceLimit> {
        self.space.usage().filter(|_| !self.boundless)
    }

    /// The space on the disk, unless the blobs are in a bucket.
    fn disk(&self) -> Option<DiskSpace> {
        self.space.room().ok().filter(|_| !self.boundless)
    }
}

/// The paths in a folder. Empty if it cannot be read.
pub fn entries(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// Whether an error means that the disk, or the user's quota on it, is full.
#[must_use]
pub fn is_full(error: &(dyn Error + 'static)) -> bool {
    causes(error)
        .filter_map(|cause| cause.downcast_ref::<io::Error>())
        .any(|io| matches!(io.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded))
}

/// The refusal behind an error, if the limit for the data folder has caused it.
#[must_use]
pub fn refusal_at_limit(error: &(dyn Error + 'static)) -> Option<DiskFull> {
    causes(error)
        .find_map(|cause| cause.downcast_ref::<DiskFull>())
        .copied()
        .filter(|full| full.limit.is_some())
}

/// An error, and the errors that it wraps.
fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| match error.downcast_ref::<io::Error>() {
        // For an I/O error that wraps another error, `source` skips the wrapped one.
        Some(io) => io.get_ref().map(|wrapped| wrapped as &(dyn Error + 'static)),
        None => error.source(),
    })
}

/// Disk space in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
pub struct DiskSpace {
    /// Space that this user can still write.
    pub free: u64,
    /// Size of the disk.
    pub total: u64,
    pub keep_free: u64,
}

/// The limit for everything in the data folder, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SpaceLimit {
    /// Size of the data folder.
    pub used: u64,
    /// Its maximum size.
    pub most: u64,
}

impl SpaceLimit {
    /// Bytes that can still be written.
    #[must_use]
    pub fn left(&self) -> u64 {
        self.most.saturating_sub(self.used)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskFull {
    /// The available space.
    pub room: DiskSpace,
    /// The requested space in bytes.
    pub wanted: u64,
    /// The limit for the data folder, if that is the reason.
    pub limit: Option<SpaceLimit>,
    /// Whether the reason is that the disk with the videos is missing.
    pub is_missing: bool,
}

impl Disk {
    #[must_use]
    pub fn new(dir: PathBuf, settings: LiveSettings) -> Self {
        let limit = Arc::new(AtomicU64::new(u64::MAX));
        Self {
            label: Label::new(&dir),
            dir: Arc::new(dir),
            settings,
            refused_space: Arc::default(),
            limit,
            usage: Usage::default(),
        }
    }

    /// Sets the maximum size of the folder in bytes.
    pub fn set_limit(&self, max: Option<u64>) {
        self.limit.store(max.unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// The maximum size of the folder in bytes.
    #[must_use]
    pub fn limit(&self) -> Option<u64> {
        Some(self.limit.load(Ordering::Relaxed)).filter(|most| *most < u64::MAX)
    }

    /// The maximum size of the folder and its current size. None without a limit, and until the size was measured.
    #[must_use]
    pub fn usage(&self) -> Option<SpaceLimit> {
        let most = self.limit()?;
        let free = self.room().ok()?.free;
        Some(SpaceLimit { used: self.usage.now(&self.dir, free)?, most })
    }

    /// Makes the next use of the limit measure the folder again.
    pub fn note_deletion(&self) {
        self.usage.note_change();
    }

    /// Bytes that a download needs, if the limit refused it a moment ago.
    fn pending(&self) -> u64 {
        let (bytes, at) = *self.refused_space.over_limit.lock();
        if clock::steady().ms_since(at) < PENDING_MS { bytes } else { 0 }
    }

    /// The current space on the disk that has the videos.
    pub fn room(&self) -> io::Result<DiskSpace> {
        self.room_in(BLOBS).or_else(|_| self.data_room())
    }

    /// The current space on the disk of the data folder itself.
    pub fn data_room(&self) -> io::Result<DiskSpace> {
        self.room_in("")
    }

    /// The label of the disk that has the videos.
    #[must_use]
    pub fn label(&self) -> &Label {
        &self.label
    }

    /// The folder for videos, if its disk was missing at the last check.
    #[must_use]
    pub fn missing(&self) -> Option<PathBuf> {
        self.label.was_missing().then(|| self.dir.join(BLOBS))
    }

    /// Whether a temporary file fits into a folder of the data folder. Nothing is deleted to make space for it.
    #[must_use]
    pub fn fits(&self, folder: &str, bytes: u64) -> bool {
        let has_room =
            !self.room_in(folder).is_ok_and(|room| room.free < room.keep_free.saturating_add(bytes));
        let fits =
            has_room && self.usage().is_none_or(|limit| limit.left().saturating_sub(self.pending()) >= bytes);
        if fits {
            self.usage.request(bytes);
        }
        fits
    }

    fn room_in(&self, folder: &str) -> io::Result<DiskSpace> {
        self.room_at(&self.dir.join(folder))
    }

    /// The space on the disk of any folder.
    pub fn room_at(&self, folder: &Path) -> io::Result<DiskSpace> {
        let found = rustix::fs::statvfs(folder)?;
        let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
        let keep_free = self.settings.now().keep_free;
        Ok(DiskSpace { free: bytes(found.f_bavail), total: bytes(found.f_blocks), keep_free })
    }

    /// Checks whether `wanted` more bytes can be written. If the disk space is unknown, they can.
    pub fn check(&self, wanted: u64) -> Result<(), DiskFull> {
        let Ok(room) = self.room() else { return Ok(()) };
        let refused = |room| DiskFull { room, wanted, limit: None, is_missing: false };
        if self.label.is_missing() {
            return Err(DiskFull { is_missing: true, ..refused(room) });
        }
        // Each folder can be on a disk of its own, and every disk keeps the reserve.
        let mut others = WORK_FOLDERS.iter().filter_map(|folder| self.room_in(folder).ok());
        if let Some(other) = others.find(|other| other.free < other.keep_free && other.total != room.total) {
            return Err(refused(other));
        }
        let full = room.free < room.keep_free.saturating_add(wanted);
        let limit = self.usage().filter(|limit| !full && limit.left() < wanted.max(1));
        if !full && limit.is_none() {
            self.usage.request(wanted);
            return Ok(());
        }
        let lacking = limit.map_or(0, |limit| {
            self.note_pending(wanted, limit);
            self.usage.note_change();
            // Code that frees space compares this with the free space on the disk, which is enough here.
            limit.used.saturating_sub(limit.most).saturating_add(room.free.saturating_sub(room.keep_free))
        });
        self.refused_space.wanted.fetch_max(wanted.max(1).saturating_add(lacking), Ordering::Relaxed);
        self.refused_space.changed.notify_one();
        Err(DiskFull { limit, ..refused(room) })
    }

    /// Notes a request that the limit refused, so that copies for groups are deleted for it. A larger one counts first.
    fn note_pending(&self, wanted: u64, limit: SpaceLimit) {
        let mut last = self.refused_space.over_limit.lock();
        let now = clock::steady();
        let is_first = wanted >= last.0 || now.ms_since(last.1) >= PENDING_MS;
        // Deleting everything would not help a request that is larger than the limit.
        if is_first && wanted <= limit.most {
            *last = (wanted.max(1), now);
            self.refused_space.limited.notify_one();
        }
    }

    /// Whether `bytes` can be written now. This also tests the user's quota, which the free space does not include. File
    /// systems that cannot reserve space always pass.
    #[must_use]
    pub fn can_write(&self, bytes: u64) -> bool {
        !self.occupy(bytes).is_err_and(|error| is_full(&error))
    }

    /// Takes `bytes` on the disk of the data folder until the file is closed. The file has no name, so it outlasts no process.
    pub fn occupy(&self, bytes: u64) -> io::Result<fs::File> {
        let file = tempfile::tempfile_in(&*self.dir)?;
        linux::files::reserve(&file, bytes)?;
        Ok(file)
    }

    /// The largest request that was refused since the last call. 0 if there was none.
    #[must_use]
    pub fn refused(&self) -> u64 {
        self.refused_space.wanted.swap(0, Ordering::Relaxed)
    }

    /// Waits until the limit for the folder refuses a request. Only one task can wait.
    #[boxed]
    pub async fn limit_reached(&self) {
        self.refused_space.limited.notified().await;
    }

    /// Waits until a request for space is refused. Only one task can wait.
    #[boxed]
    pub async fn no_room(&self) {
        self.refused_space.changed.notified().await;
    }
}

impl std::error::Error for DiskFull {}

impl DiskFull {
    /// The message without its advice, which fits only work that the node repeats.
    #[must_use]
    pub fn cause(&self) -> String {
        if self.is_missing {
            return "The disk with this node's videos is missing.".to_owned();
        }
        let usage = if let Some(limit) = self.limit {
            // A waiting job stores this message. The space in use would be false as soon as its temporary files are gone.
            format!("The node's limit of {} (total_gb) leaves too little space.", size(limit.most))
        } else {
            let (free, reserved) = (size(self.room.free), size(self.room.keep_free));
            format!("The node's disk has only {free} free, and {reserved} are reserved (keep_free_mb).")
        };
        if self.wanted == 0 {
            usage
        } else {
            [usage, format!("{} more are needed.", size(self.wanted))].join(" ")
        }
    }
}

impl fmt::Display for DiskFull {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let advice = if self.is_missing {
            "Mount it; the node then continues automatically."
        } else if self.limit.is_some() {
            "Delete videos or raise the limit in the settings; the node then continues automatically."
        } else {
            "Free some space; the node then continues automatically."
        };
        write!(f, "{} {advice}", self.cause())
    }
}

/// Formats a size such as "4.1 MB".
#[must_use]
pub fn size(bytes: u64) -> String {
    match bytes {
        bytes if bytes < 1_000 => format!("{bytes} B"),
        bytes if bytes < 1_000_000 => format!("{:.0} kB", bytes as f64 / 1e3),
        bytes if bytes < 1_000_000_000 => format!("{:.1} MB", bytes as f64 / 1e6),
        bytes if bytes < 1_000_000_000_000 => format!("{:.2} GB", bytes as f64 / 1e9),
        bytes => format!("{:.2} TB", bytes as f64 / 1e12),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::SettingValues;

    #[test]
    fn the_reserved_space_is_not_used() {
        let dir = tempfile::tempdir().unwrap();
        let disk_space = Disk::new(dir.path().to_owned(), LiveSettings::default()).room().unwrap();
        assert!(disk_space.free > 0 && disk_space.free <= disk_space.total);
        let settings = LiveSettings::default();
        let space = |keep_free| {
            settings.set(SettingValues {
                keep_free,
                max_copies_bytes: Some(1_000),
                ..SettingValues::default()
            });
            Disk::new(dir.path().to_owned(), settings.clone())
        };
        assert!(space(0).check(1).is_ok());
        assert!(space(disk_space.total).check(0).is_err());
        let message = space(0).check(disk_space.total + 1).unwrap_err().to_string();
        assert!(message.contains("GB more are needed"), "{message}");
        assert!(space(0).check(u64::MAX).is_err());
        assert!(Disk::new("/nonexistent".into(), settings.clone()).check(1).is_ok());
        let share = StorageQuota::new(space(0), String::new(), 0);
        let message = [0, 100, 1_200, 1_300].map(|stored_bytes| share.capacity(stored_bytes));
        assert_eq!(message, [1_000, 1_000, 1_000, 1_300], "small changes keep the old value");
        share.clone().set_encrypted_bytes(600);
        assert_eq!((share.room(100), share.excess(500)), (300, 100), "encrypted copies count");
        assert!(space(0).can_write(1 << 20) && !space(0).can_write(disk_space.total * 2));
    }

    #[test]
    fn the_limit_for_the_data_folder_counts_everything_in_it() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("film"), vec![7; 4 << 20]).unwrap();
        let settings = LiveSettings::default();
        settings.set(SettingValues::default());
        let disk = Disk::new(dir.path().to_owned(), settings);
        assert_eq!(disk.usage(), None, "there is no limit");
        disk.set_limit(Some(6 << 20));
        let limit = loop {
            // The first measurement takes a moment.
            if let Some(limit) = disk.usage() {
                break limit;
            }
            std::thread::yield_now();
        };
        assert!((4 << 20..5 << 20).contains(&limit.used), "{limit:?}");
        let share = StorageQuota::new(disk.clone(), String::new(), 0);
        assert!(share.room(0) <= 2 << 20 && share.room(0) > 0);
        assert_eq!((share.lacking(4 << 20), share.beyond_limit()), (0, 0));
        disk.set_limit(Some(1 << 20));
        assert_eq!(share.beyond_limit(), limit.used - (1 << 20));
        disk.set_limit(Some(6 << 20));
        assert!(disk.check(1 << 20).is_ok());
        let refused = disk.check(3 << 20).unwrap_err();
        let message = refused.to_string();
        assert!(
            message.contains("limit of 6.3 MB") && message.contains("Delete videos or raise the limit"),
            "{message}"
        );
        assert!(refused.cause().ends_with("too little space. 3.1 MB more are needed."), "{message}");
        assert!(share.lacking(4 << 20) > 0 && share.room(0) == 0, "copies for groups make way");
        disk.set_limit(None);
        assert!(disk.check(3 << 20).is_ok() && share.room(0) > 6 << 20);
    }

    #[test]
    fn full_disks_and_quotas_are_recognised_inside_other_errors() {
        let errno = |errno: rustix::io::Errno| io::Error::from(errno);
        let wrapped = io::Error::other(io::Error::other(errno(rustix::io::Errno::NOSPC)));
        for error in [errno(rustix::io::Errno::NOSPC), errno(rustix::io::Errno::DQUOT), wrapped] {
            assert!(is_full(&error), "{error}");
        }
        assert!(!is_full(&errno(rustix::io::Errno::ACCESS)) && !is_full(&io::Error::other("full")));
    }
}
