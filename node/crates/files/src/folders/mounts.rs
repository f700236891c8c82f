//! Notices new mounts. inotify reports nothing when a disk is mounted over a watched folder.

use std::path::PathBuf;

use horahora_system::mounts::mounted;
use parking_lot::Mutex;

/// The mount points at the last check.
#[derive(Debug)]
pub(super) struct Mounts(Mutex<Vec<PathBuf>>);

impl Mounts {
    pub(super) fn new() -> Self {
        Self(Mutex::new(mounted().unwrap_or_default()))
    }

    /// The mount points that are new since the last call.
    pub(super) fn take_new(&self) -> Vec<PathBuf> {
        let Some(mut now) = mounted() else { return Vec::new() };
        let before = std::mem::replace(&mut *self.0.lock(), now.clone());
        // An automatic mount covers a placeholder with the same path.
        for point in before {
            if let Some(at) = now.iter().position(|other| *other == point) {
                now.swap_remove(at);
            }
        }
        now
    }
}
