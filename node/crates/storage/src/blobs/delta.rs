//! Delta compression: stores a blob as a patch if other blobs have nearly all of its bytes.
//!
//! For example, a site's original file and the segments copied out of it are nearly the same bytes. The patch is a
//! Zstandard frame (RFC 8878) that uses the other blobs, its bases, as prefix.
//!
//! The patch is in a folder beside the blob's path, together with numbered hard links to the bases. The blob can
//! therefore be restored even if the bases are deleted. The patch file is sparse and as long as the blob, so that the
//! blob's size is known without reading it.

use std::{
    collections::VecDeque,
    fs,
    io::{self, Read as _, Write as _},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::atomic::Ordering,
};

use bytes::Bytes;
use horahora_protocol::Cid;
use parking_lot::Mutex;
use zstd::{bulk::Compressor, stream::read::Decoder, zstd_safe::CParameter};

use super::{BlobError, Blobs, blocking, unread, write_synced};

/// File extension of the folder. It is on the disks of users, so it never changes.
const ENDING: &str = "woven";
const PATCH: &str = "patch";
/// Compression level. Higher levels gain nothing, because the common parts are long.
const LEVEL: i32 = 3;
/// Maximum total size of the bases. They are all in memory while the blob is read.
const BASES_BYTES: u64 = 64 << 20;
/// Zstandard window as a power of two. It must reach back to the first byte of the bases.
const WINDOW: u32 = 27;
/// Number of restored blobs that stay in memory, because most readers read a blob in pieces.
const CACHED: usize = 4;

/// Cache of the blobs that were last restored from patches.
#[derive(Debug, Default)]
pub(super) struct Restored {
    latest: Mutex<VecDeque<(Cid, Bytes)>>,
    /// Held while a blob is restored. One at a time keeps memory bounded.
    restoring: tokio::sync::Mutex<()>,
}

/// Replaces each of these blobs by a patch against the listed bases, if that saves at least half of its bytes.
/// Returns the bytes saved.
///
/// # Errors
/// When the disk fails. No blob is lost.
pub async fn delta_compress(blobs: &Blobs, targets: Vec<(Cid, Vec<Cid>)>) -> Result<u64, BlobError> {
    // A bucket stores every blob as a complete object.
    if blobs.bucket.is_some() {
        return Ok(0);
    }
    let (mut compressed, mut saved) = (Vec::new(), 0);
    for (cid, bases) in targets {
        let blobs = blobs.clone();
        if let Some(bytes) = blocking(move || delta_compress_one(&blobs, &cid, &bases)).await? {
            compressed.push(cid);
            saved += bytes;
        }
    }
    if !compressed.is_empty() {
        blobs.sync().await?;
        let blobs = blobs.clone();
        blocking(move || Ok(compressed.iter().try_for_each(|cid| remove_whole_file(&blobs, cid))?)).await?;
    }
    Ok(saved)
}

/// Creates the folder with the patch of a blob and leaves its file in place. Returns the bytes saved once the file
/// is removed, or `None` if no folder was created.
fn delta_compress_one(blobs: &Blobs, cid: &Cid, bases: &[Cid]) -> Result<Option<u64>, BlobError> {
    let path = blobs.path(cid);
    if bases.is_empty() || bases.contains(cid) {
        return Ok(None);
    }
    // Start from the complete blob if there are more bases now than when it was compressed.
    if !path.exists() && !folder(&path).join((bases.len() - 1).to_string()).exists() {
        store_complete(blobs, cid)?;
    }
    let blob = match fs::read(&path) {
        Ok(blob) if cid.matches(&blob) => blob,
        Ok(_) => return Ok(None),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    let temporary = temporary(blobs);
    let bases: Vec<_> = bases.iter().map(|base| blobs.path(base)).collect();
    let made = make(&temporary, &blob, &bases);
    let marked = blobs.marked.lock();
    let patch = match made {
        Ok(Some(patch)) if path.exists() && !marked.contains(cid) => patch,
        made => {
            fs::remove_dir_all(&temporary)?;
            if let Err(error) = made {
                // A base is missing, or the file system has no hard links.
                tracing::debug!(%cid, "blob not compressed: {error}");
            }
            return Ok(None);
        }
    };
    remove_folder(blobs, &folder(&path))?;
    match fs::rename(&temporary, folder(&path)) {
        // mergerfs can store the two folders on different disks, and hard links cannot be moved between them.
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices => {
            Ok(fs::remove_dir_all(&temporary).map(|()| None)?)
        }
        renamed => Ok(renamed.map(|()| Some(blob.len() as u64 - patch))?),
    }
}

/// Removes the complete file of a blob that also has a patch.
fn remove_whole_file(blobs: &Blobs, cid: &Cid) -> io::Result<()> {
    let (path, _marked) = (blobs.path(cid), blobs.marked.lock());
    let removed = if metadata(&path).is_ok() && path.exists() { fs::remove_file(path) } else { Ok(()) };
    blobs.open_files.forget(cid);
    removed
}

/// Removes the patch folder of a blob in one step. Does nothing if it is absent.
pub(super) fn remove_folder(blobs: &Blobs, folder: &Path) -> io::Result<()> {
    let temporary = temporary(blobs);
    match fs::rename(folder, &temporary) {
        Ok(()) => fs::remove_dir_all(temporary),
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices && folder.exists() => {
            fs::remove_dir_all(folder)
        }
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// Replaces the patch of a blob by a complete file, as a bucket needs it.
pub(super) fn store_complete(blobs: &Blobs, cid: &Cid) -> io::Result<()> {
    let path = blobs.path(cid);
    let folder = folder(&path);
    if !path.exists() && folder.exists() {
        match restore(&folder) {
            Ok(blob) if cid.matches(&blob) => {
                blobs.place(cid, |temporary| write_synced(temporary, &blob))?;
            }
            // Keep the patch, since a later read may succeed.
            Err(error) if error.raw_os_error().is_some() => return Err(error),
            // The patch or one of its bases is damaged.
            _ => {}
        }
    }
    remove_folder(blobs, &folder)
}

/// Reads a blob that is stored as a patch.
pub(super) async fn read_delta(blobs: &Blobs, cid: Cid) -> Result<Bytes, BlobError> {
    let path = blobs.path(&cid);
    metadata(&path).map_err(|error| unread(&cid, error))?;
    let _one = blobs.restored.restoring.lock().await;
    let latest = || blobs.restored.latest.lock();
    if let Some((_, bytes)) = latest().iter().find(|(known, _)| *known == cid) {
        return Ok(bytes.clone());
    }
    let read = blocking(move || match restore(&folder(&path)) {
        Ok(bytes) if cid.matches(&bytes) => Ok(Bytes::from(bytes)),
        Err(error) if error.raw_os_error().is_some() => Err(unread(&cid, error)),
        // The patch or one of its bases is damaged.
        _ => Err(BlobError::Damaged(cid)),
    });
    let bytes = read.await?;
    let mut latest = latest();
    latest.push_front((cid, bytes.clone()));
    latest.truncate(CACHED);
    Ok(bytes)
}

/// Unused path for a temporary file or folder.
pub(super) fn temporary(blobs: &Blobs) -> PathBuf {
    let number = blobs.next_temporary.fetch_add(1, Ordering::Relaxed);
    blobs.dir.join("tmp").join(number.to_string())
}

/// Path of the patch folder of the blob at `path`.
pub(super) fn folder(path: &Path) -> PathBuf {
    path.with_extension(ENDING)
}

pub(super) fn is_folder(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ending == ENDING)
}

/// Metadata of the patch file. Its length is that of the blob.
pub(super) fn metadata(path: &Path) -> io::Result<fs::Metadata> {
    fs::metadata(folder(path).join(PATCH))
}

/// Disk space of the patch, or `None` if the blob also exists as a complete file.
pub(super) fn bytes_on_disk(path: &Path) -> Option<u64> {
    if path.exists() { None } else { metadata(path).ok().map(|found| found.blocks() * 512) }
}

/// Restores a blob from its patch folder.
pub(super) fn restore(folder: &Path) -> io::Result<Vec<u8>> {
    let patch = fs::File::open(folder.join(PATCH))?;
    let (length, bases) = (patch.metadata()?.len(), read_bases(folder)?);
    let mut blob = Vec::with_capacity(usize::try_from(length).map_err(io::Error::other)?);
    let mut decoder = Decoder::with_ref_prefix(io::BufReader::new(patch), &bases)?.single_frame();
    decoder.window_log_max(WINDOW)?;
    decoder.take(length).read_to_end(&mut blob)?;
    Ok(blob)
}

/// Concatenated bytes of the bases linked in a patch folder.
fn read_bases(folder: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    for n in 0.. {
        match fs::File::open(folder.join(n.to_string())) {
            Ok(mut file) => _ = file.read_to_end(&mut bytes)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => break,
            Err(error) => return Err(error),
        }
    }
    Ok(bytes)
}

/// Creates the patch folder of a blob. Returns the size of the patch, or `None` if it would save too little.
fn make(folder: &Path, blob: &[u8], bases: &[PathBuf]) -> io::Result<Option<u64>> {
    fs::create_dir(folder)?;
    let mut total = 0;
    for (n, base) in bases.iter().enumerate() {
        fs::hard_link(base, folder.join(n.to_string()))?;
        total += fs::metadata(base)?.len();
    }
    if total > BASES_BYTES {
        return Ok(None);
    }
    let mut compressor = Compressor::new(LEVEL)?;
    compressor.set_parameter(CParameter::WindowLog(WINDOW))?;
    compressor.set_parameter(CParameter::EnableLongDistanceMatching(true))?;
    let patch = compressor.compress_with_prefix(blob, &read_bases(folder)?)?;
    if patch.len() > blob.len() / 2 {
        return Ok(None);
    }
    let mut file = fs::File::create(folder.join(PATCH))?;
    file.write_all(&patch)?;
    file.set_len(blob.len() as u64)?;
    // Check that the patch restores the blob, because the complete file is removed afterwards.
    Ok((restore(folder)? == blob).then_some(patch.len() as u64))
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    /// Two blobs without common bytes, and one that consists mostly of both.
    async fn three_blobs(blobs: &Blobs) -> ([Cid; 2], Cid, Vec<u8>) {
        let mut noise = blake3::Hasher::new().finalize_xof();
        let [first, second, own] = [300_000, 200_000, 9_000].map(|length| {
            let mut bytes = vec![0; length];
            noise.fill(&mut bytes);
            bytes
        });
        let all = [&first[1_000..], &own, &second[..150_000]].concat();
        let put =
            async |bytes: &[u8]| blobs.put(Codec::Raw, Bytes::copy_from_slice(bytes), None).await.unwrap();
        ([put(&first).await, put(&second).await], put(&all).await, all)
    }

    #[tokio::test]
    async fn a_patched_blob_is_readable_after_its_bases_are_deleted() {
        let dir = tempfile::tempdir().unwrap();
        let blobs = Blobs::open(dir.path()).unwrap();
        let (bases, cid, bytes) = three_blobs(&blobs).await;
        let saved = delta_compress(&blobs, vec![(cid, bases.to_vec())]).await.unwrap();
        assert!(saved > 420_000, "{saved} of 458,000");
        assert!(!blobs.path(&cid).exists());
        assert_eq!(blobs.size(&cid).unwrap(), bytes.len() as u64);
        assert_eq!((blobs.list().count(), blobs.has(&cid)), (3, true));
        for other in bases {
            blobs.remove(&other).unwrap();
        }
        assert_eq!(blobs.read_verified(cid).await.unwrap(), bytes);
        assert_eq!(blobs.read(cid, 5, 3).await.unwrap(), bytes[5..8]);
        assert_eq!(blobs.read(cid, bytes.len() as u64 - 2, 9).await.unwrap(), bytes[bytes.len() - 2..]);
        let again = blobs.put(Codec::Raw, bytes.into(), None).await.unwrap();
        assert!(again == cid && !blobs.path(&cid).exists(), "an existing blob is not written again");
        blobs.mark_for_deletion(&[cid].into());
        assert!(blobs.delete_marked(&cid) < 30_000);
        assert!(matches!(blobs.read(cid, 0, 1).await, Err(BlobError::Missing(_))));
        assert_eq!((blobs.list().count(), fs::read_dir(dir.path().join("tmp")).unwrap().count()), (0, 0));
    }

    #[tokio::test]
    async fn bases_that_arrive_later_are_used() {
        let dir = tempfile::tempdir().unwrap();
        let blobs = Blobs::open(dir.path()).unwrap();
        let (bases, cid, bytes) = three_blobs(&blobs).await;
        let first = delta_compress(&blobs, vec![(cid, bases[..1].to_vec())]).await.unwrap();
        let more = delta_compress(&blobs, vec![(cid, bases.to_vec())]).await.unwrap();
        assert!(first > 250_000 && more > first + 140_000, "{first}, then {more}");
        assert_eq!(
            delta_compress(&blobs, vec![(cid, bases.to_vec())]).await.unwrap(),
            0,
            "there are no new bases"
        );
        assert_eq!(blobs.read_verified(cid).await.unwrap(), bytes);
        assert!(!blobs.path(&cid).exists());
    }

    #[tokio::test]
    async fn damage_to_a_base_is_noticed_and_repaired() {
        let dir = tempfile::tempdir().unwrap();
        let blobs = Blobs::open(dir.path()).unwrap();
        let (bases, cid, bytes) = three_blobs(&blobs).await;
        delta_compress(&blobs, vec![(cid, bases.to_vec())]).await.unwrap();
        let file = fs::OpenOptions::new().write(true).open(blobs.path(&bases[0])).unwrap();
        std::os::unix::fs::FileExt::write_all_at(&file, b"!", 50_000).unwrap();
        assert!(matches!(blobs.read_verified(cid).await, Err(BlobError::Damaged(_))));
        blobs.put_fetched(cid, bytes.clone().into()).await.unwrap();
        assert_eq!(blobs.read_verified(cid).await.unwrap(), bytes);
        assert!(
            delta_compress(&blobs, vec![(cid, bases.to_vec())]).await.unwrap() > 0,
            "it is compressed again"
        );
        assert_eq!(blobs.read_verified(cid).await.unwrap(), bytes);
        blobs.set_aside(&cid).unwrap();
        assert!(!blobs.has(&cid));
    }

    #[tokio::test]
    async fn blobs_stay_complete_if_a_patch_saves_little_or_a_base_is_missing() {
        let dir = tempfile::tempdir().unwrap();
        let blobs = Blobs::open(dir.path()).unwrap();
        let (bases, cid, bytes) = three_blobs(&blobs).await;
        let away = Cid::of(Codec::Raw, b"not here");
        for from in [vec![], vec![bases[1]], vec![bases[0], away], vec![cid]] {
            assert_eq!(delta_compress(&blobs, vec![(cid, from)]).await.unwrap(), 0);
            assert_eq!(fs::read(blobs.path(&cid)).unwrap(), bytes);
        }
        assert_eq!(blobs.list().count(), 3);
    }
}
