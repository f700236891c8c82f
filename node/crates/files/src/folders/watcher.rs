//! Turns the reports of the file system into times for scans, and remembers how long files have been unchanged. It reads no disk.

use std::{
    collections::{BTreeMap, HashMap},
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use horahora_protocol::Timestamp;
use horahora_system::{
    boxed, clock,
    linux::changes::{Change, Changes, Watch, are_reported},
};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::tree::{Stamp, Tree};

/// A scan begins this long after the last change, and at the latest [`MAX_DELAY_MS`] after the first.
const DELAY_MS: u64 = 2_000;
const MAX_DELAY_MS: u64 = 60_000;
/// The pause after a scan as a multiple of its duration, so that a folder that changes all the time does not occupy its disk.
const PAUSE_FACTOR: u64 = 10;
const MAX_PAUSE_MS: u64 = 600_000;
/// Time after its last write for which an open file waits. Setting a file's time is reported like a write that never ends.
const OPEN_MS: u64 = 900_000;
/// A file whose own time is this old needs no observation. The margin covers a file server with a wrong clock.
const OLD_MS: u64 = 3_600_000;

/// The way in which the node learns of changes in a folder.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Reports {
    /// The file system reports them at once.
    #[default]
    Complete,
    /// Other computers can change the folder without a report.
    Remote,
    /// A limit of the system allows no further watched folders.
    Limited,
}

#[derive(Debug)]
pub struct Watcher {
    /// `None` if the limit of the system is reached.
    changes: Option<Changes>,
    state: Mutex<State>,
    news: Notify,
}

#[derive(Debug, Default)]
struct State {
    watches: HashMap<PathBuf, Watch>,
    paths: BTreeMap<Watch, PathBuf>,
    folders: BTreeMap<PathBuf, Folder>,
    /// The last write to each file that is still open.
    open: BTreeMap<(Watch, PathBuf), Timestamp>,
}

#[derive(Debug, Default)]
struct Folder {
    reports: Reports,
    /// The first and the last change since the last scan.
    changed: Option<(Timestamp, Timestamp)>,
    /// The time of a scan that needs no change.
    again_at: Option<Timestamp>,
    paused_until: Timestamp,
    /// The digest of its tree, and the stamp of each waiting file, with the times at which they were first seen.
    digest: Option<(u64, Timestamp)>,
    stamps: HashMap<PathBuf, (Stamp, Timestamp)>,
}

impl Folder {
    fn note_change(&mut self, now: Timestamp) {
        self.changed = Some((self.changed.map_or(now, |(first, _)| first), now));
    }

    fn due_at(&self) -> Option<Timestamp> {
        let changed =
            self.changed.map(|(first, last)| last.plus_ms(DELAY_MS).min(first.plus_ms(MAX_DELAY_MS)));
        changed.into_iter().chain(self.again_at).min().map(|at| at.max(self.paused_until))
    }
}

impl Watcher {
    pub(super) fn new() -> Self {
        let changes = Changes::open().inspect_err(|error| {
            tracing::warn!("could not watch the imported folders, so they are scanned daily: {error}")
        });
        Self { changes: changes.ok(), state: Mutex::default(), news: Notify::new() }
    }

    /// Keeps reading the reports, also during a scan.
    #[boxed]
    pub async fn listen(&self) {
        while let Some(changes) = &self.changes
            && changes.arrived().await.is_ok()
        {
            self.read_reports();
            // The kernel merges equal reports meanwhile.
            tokio::time::sleep(Duration::from_millis(DELAY_MS / 10)).await;
        }
    }

    /// Returns the folders that are due for a scan, or none after `max_wait`.
    #[boxed]
    pub async fn due(&self, max_wait: Duration) -> Vec<PathBuf> {
        let next = self.state.lock().folders.values().filter_map(Folder::due_at).min();
        let wait =
            next.map_or(max_wait, |at| Duration::from_millis(at.ms_since(clock::steady())).min(max_wait));
        _ = tokio::time::timeout(wait, self.news.notified()).await;
        let now = clock::steady();
        let mut due = Vec::new();
        for (path, folder) in &mut self.state.lock().folders {
            if folder.due_at().is_some_and(|at| at <= now) {
                (folder.changed, folder.again_at) = (None, None);
                due.push(path.clone());
            }
        }
        due
    }

    /// Ends the wait of [`Watcher::due`].
    pub fn wake(&self) {
        self.news.notify_one();
    }

    pub fn scan_in(&self, folder: &Path, ms: u64) {
        let at = clock::steady().plus_ms(ms);
        {
            let mut state = self.state.lock();
            let folder = state.folders.entry(folder.to_owned()).or_default();
            folder.again_at = Some(folder.again_at.map_or(at, |earlier| earlier.min(at)));
        }
        self.wake();
    }

    pub(super) fn reports(&self, folder: &Path) -> Reports {
        self.state.lock().folders.get(folder).map(|folder| folder.reports).unwrap_or_default()
    }

    /// Watches the subfolders that a walk has found, instead of the earlier ones. This blocks.
    pub(super) fn watch(&self, root: &Path, tree: &Tree) {
        self.read_reports();
        let mut reports = if self.changes.is_some() { Reports::Complete } else { Reports::Limited };
        let mut watches = Vec::new();
        for (folder, _) in &tree.folders {
            match self.changes.as_ref().map(|changes| changes.watch(folder)) {
                Some(Ok(watch)) => watches.push((folder.clone(), watch)),
                Some(Err(error)) if error.kind() == io::ErrorKind::StorageFull => reports = Reports::Limited,
                _ => {}
            }
            if reports == Reports::Complete && !are_reported(folder) {
                reports = Reports::Remote;
            }
        }
        let mut state = self.state.lock();
        let State { watches: by_path, paths, folders, .. } = &mut *state;
        // A change between the walk and the start of its watch has no report.
        let has_new = watches.iter().any(|(_, watch)| !paths.contains_key(watch));
        by_path.retain(|path, _| !path.starts_with(root));
        paths.extend(watches.iter().map(|(path, watch)| (*watch, path.clone())));
        by_path.extend(watches);
        paths.retain(|watch, path| {
            let is_used = by_path.get(path) == Some(watch);
            self.changes.iter().filter(|_| !is_used).for_each(|changes| changes.end(*watch));
            is_used
        });
        let folder = folders.entry(root.to_owned()).or_default();
        folder.reports = reports;
        if has_new {
            folder.note_change(clock::steady());
            self.wake();
        }
    }

    pub(super) fn pause_after(&self, root: &Path, scan_ms: u64) {
        let until = clock::steady().plus_ms((scan_ms * PAUSE_FACTOR).min(MAX_PAUSE_MS));
        self.state.lock().folders.entry(root.to_owned()).or_default().paused_until = until;
    }

    /// The time for which nothing in a folder has changed.
    pub(super) fn quiet_ms(&self, root: &Path, tree: &Tree) -> u64 {
        let now = clock::steady();
        let mut state = self.state.lock();
        let digest = &mut state.folders.entry(root.to_owned()).or_default().digest;
        let since = digest.filter(|(known, _)| *known == tree.digest).map_or(now, |(_, since)| since);
        *digest = Some((tree.digest, since));
        now.ms_since(since).max(age_ms(tree.changed))
    }

    /// The time for which each of these files has been seen with its stamp. Other files are forgotten.
    pub(super) fn waited_ms(&self, root: &Path, files: &[(&Path, Stamp)]) -> Vec<u64> {
        let now = clock::steady();
        let mut state = self.state.lock();
        let stamps = &mut state.folders.entry(root.to_owned()).or_default().stamps;
        let before = std::mem::take(stamps);
        let waited = files.iter().map(|(path, stamp)| {
            let since =
                before.get(*path).filter(|(known, _)| known.matches(stamp)).map_or(now, |(_, since)| *since);
            stamps.insert(path.to_path_buf(), (*stamp, since));
            now.ms_since(since)
        });
        waited.collect()
    }

    /// Whether a program has written to a file and has not closed it.
    pub(super) fn is_open(&self, file: &Path) -> bool {
        let state = self.state.lock();
        let watch = file.parent().and_then(|folder| state.watches.get(folder));
        let written = watch
            .zip(file.file_name())
            .and_then(|(watch, name)| state.open.get(&(*watch, PathBuf::from(name))));
        written.is_some_and(|at| clock::steady().ms_since(*at) < OPEN_MS)
    }

    fn read_reports(&self) {
        let mut state = self.state.lock();
        let State { paths, folders, open, .. } = &mut *state;
        let now = clock::steady();
        let changes = self.changes.as_ref().map(Changes::read).unwrap_or_default();
        if changes.is_empty() {
            return;
        }
        for change in changes {
            let watch = match change {
                Change::Written(watch, name) => {
                    open.insert((watch, PathBuf::from(name)), now);
                    watch
                }
                Change::Closed(watch, name) => {
                    open.remove(&(watch, PathBuf::from(name)));
                    watch
                }
                Change::Other(watch) => watch,
                Change::Overflow => {
                    open.clear();
                    folders.values_mut().for_each(|folder| folder.note_change(now));
                    continue;
                }
            };
            // An imported folder around it counts the change too.
            for path in paths.get(&watch).into_iter().flat_map(|path| path.ancestors()) {
                if let Some(folder) = folders.get_mut(path) {
                    folder.note_change(now);
                }
            }
        }
        open.retain(|_, at| now.ms_since(*at) < OPEN_MS);
        self.wake();
    }
}

/// The age of a file's time if it can be trusted, and otherwise zero.
pub(super) fn age_ms(changed: Timestamp) -> u64 {
    Some(clock::now().ms_since(changed)).filter(|age| *age >= OLD_MS).unwrap_or(0)
}
