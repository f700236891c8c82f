//! Stores converted danmaku and subtitles in the data folder, within a limit. The least recently used ones are deleted first.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::MetadataExt as _,
    path::PathBuf,
    sync::Arc,
};

use horahora_protocol::Cid;
use horahora_system::disk::entries;
use lru::LruCache;
use parking_lot::Mutex;
use tempfile::NamedTempFile;
use tokio::sync::OwnedMutexGuard;

/// Folder in the data folder.
pub(crate) const FOLDER: &str = "conversions";
/// Maximum size of all files. The danmaku of a video take up to 8 MB, but mostly a few hundred kB.
const MAX_BYTES: u64 = 500_000_000;
/// Maximum number of files. Their videos are checked regularly.
const MAX_FILES: usize = 2_000;
/// Input up to this size is converted within a moment, so it does not wait for larger input.
const SMALL_BYTES: u64 = 2 << 20;

/// The stored conversions. A file is named `KEY.MANIFEST`.
#[derive(Debug)]
pub(crate) struct Conversions {
    folder: PathBuf,
    files: Mutex<LruCache<blake3::Hash, Stored>>,
    /// One conversion of small input and one of large input run at a time.
    turns: [Arc<tokio::sync::Mutex<()>>; 2],
}

#[derive(Debug, Clone, Copy)]
struct Stored {
    /// The manifest for which the file was made. It leads to the video.
    manifest: Cid,
    bytes: u64,
}

impl Conversions {
    /// Finds the files of earlier runs, and deletes unfinished ones.
    pub(crate) fn open(folder: PathBuf) -> Self {
        let mut found = Vec::new();
        for path in entries(&folder) {
            let read = || {
                let (key, manifest) = path.file_name()?.to_str()?.split_once('.')?;
                let metadata = path.metadata().ok()?;
                let stored = Stored { manifest: manifest.parse().ok()?, bytes: metadata.len() };
                Some((metadata.mtime(), blake3::Hash::from_hex(key).ok()?, stored))
            };
            match read() {
                Some(file) => found.push(file),
                None => _ = fs::remove_file(&path),
            }
        }
        found.sort_by_key(|(written, ..)| *written);
        let mut files = LruCache::unbounded();
        found.into_iter().for_each(|(_, key, stored)| _ = files.put(key, stored));
        Self { folder, files: Mutex::new(files), turns: Default::default() }
    }

    /// Opens a stored conversion.
    pub(crate) fn get(&self, key: &blake3::Hash) -> Option<File> {
        let stored = *self.files.lock().get(key)?;
        File::open(self.path(key, &stored)).ok()
    }

    /// Waits until input of this size may be converted.
    pub(crate) async fn turn(&self, input_bytes: u64) -> OwnedMutexGuard<()> {
        Arc::clone(&self.turns[usize::from(input_bytes > SMALL_BYTES)]).lock_owned().await
    }

    /// Stores a conversion if `fits` finds disk space for it.
    pub(crate) fn store(
        &self,
        key: blake3::Hash,
        manifest: Cid,
        content: &[u8],
        fits: impl FnOnce(u64) -> bool,
    ) -> io::Result<()> {
        let stored = Stored { manifest, bytes: content.len() as u64 };
        fs::create_dir_all(&self.folder)?;
        if stored.bytes > MAX_BYTES || !fits(stored.bytes) {
            return Ok(());
        }
        let mut file = NamedTempFile::new_in(&self.folder)?;
        file.write_all(content)?;
        file.as_file().sync_data()?;
        file.persist(self.path(&key, &stored))?;
        let mut files = self.files.lock();
        files.put(key, stored);
        let mut bytes: u64 = files.iter().map(|(_, stored)| stored.bytes).sum();
        while (bytes > MAX_BYTES || files.len() > MAX_FILES)
            && let Some((key, oldest)) = files.pop_lru()
        {
            bytes -= oldest.bytes;
            self.delete_file(&key, &oldest);
        }
        Ok(())
    }

    /// Deletes the conversions for some manifests, and returns their number. Transfers that are under way continue.
    pub(crate) fn delete(&self, is_unwanted: impl Fn(&Cid) -> bool) -> usize {
        let mut unwanted: Vec<_> = self.files.lock().iter().map(|(key, stored)| (*key, *stored)).collect();
        unwanted.retain(|(_, stored)| is_unwanted(&stored.manifest));
        for (key, stored) in &unwanted {
            self.files.lock().pop(key);
            self.delete_file(key, stored);
        }
        unwanted.len()
    }

    fn delete_file(&self, key: &blake3::Hash, stored: &Stored) {
        let path = self.path(key, stored);
        if let Err(error) = fs::remove_file(&path)
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::warn!(path = %path.display(), "could not delete converted danmaku or subtitles: {error}");
        }
    }

    fn path(&self, key: &blake3::Hash, stored: &Stored) -> PathBuf {
        self.folder.join(format!("{key}.{}", stored.manifest))
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[test]
    fn the_least_recently_used_conversion_is_deleted_at_the_limit() {
        let dir = tempfile::tempdir().unwrap();
        let manifest = Cid::of(Codec::DagCbor, b"a");
        let [first, second, third] = [b"1", b"2", b"3"].map(|key| blake3::hash(key));
        for key in [first, second] {
            File::create(dir.path().join(format!("{key}.{manifest}")))
                .unwrap()
                .set_len(MAX_BYTES / 2)
                .unwrap();
        }
        fs::write(dir.path().join(".tmp123"), "unfinished").unwrap();
        let conversions = Conversions::open(dir.path().to_owned());
        assert!(conversions.get(&first).is_some());
        conversions.store(third, manifest, b"text", |_| false).unwrap();
        assert!(conversions.get(&third).is_none(), "nothing is stored without disk space");
        conversions.store(third, manifest, b"text", |_| true).unwrap();
        assert_eq!([first, second, third].map(|key| conversions.get(&key).is_some()), [true, false, true]);
        assert_eq!(conversions.delete(|_| true), 2);
        assert_eq!(entries(dir.path()).count(), 0);
    }
}
