//! Reads the patches that earlier releases wrote for a blob if other blobs have nearly all of its bytes.
//!
//! For example, a site's original file and the segments copied out of it are nearly the same bytes. The patch is a
//! Zstandard frame (RFC 8878) that uses the other blobs, its bases, as prefix.
//!
//! The patch is in a folder beside the blob's path, together with numbered hard links to the bases. The blob can
//! therefore be restored even if the bases are deleted. The patch file is sparse and as long as the blob, so that the
//! blob's size is known without reading it.

use std::{
    fs,
    io::{self, Read as _},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::atomic::Ordering,
};

use bytes::Bytes;
use horahora_protocol::Cid;

use zstd::stream::read::Decoder;

use super::{BlobError, Blobs, blocking, unread, write_synced};

/// File extension of the folder. It is on the disks of users, so it never changes.
const ENDING: &str = "woven";
const PATCH: &str = "patch";

/// Zstandard window as a power of two. It must reach back to the first byte of the bases.
const WINDOW: u32 = 27;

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
    let _one = blobs.restoring.lock().await;
    let read = blocking(move || match restore(&folder(&path)) {
        Ok(bytes) if cid.matches(&bytes) => Ok(Bytes::from(bytes)),
        Err(error) if error.raw_os_error().is_some() => Err(unread(&cid, error)),
        // The patch or one of its bases is damaged.
        _ => Err(BlobError::Damaged(cid)),
    });
    read.await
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

#[cfg(test)]
pub(super) mod tests {
    use horahora_protocol::Codec;

    use super::*;

    /// Replaces the file of a blob as earlier releases did.
    pub(in crate::blobs) fn store_as_patch(blobs: &Blobs, cid: &Cid, bases: &[Cid]) {
        let (path, folder) = (blobs.path(cid), folder(&blobs.path(cid)));
        fs::create_dir(&folder).unwrap();
        for (number, base) in bases.iter().enumerate() {
            fs::hard_link(blobs.path(base), folder.join(number.to_string())).unwrap();
        }
        let blob = fs::read(&path).unwrap();
        let patch = zstd::bulk::Compressor::new(9)
            .unwrap()
            .compress_with_prefix(&blob, &read_bases(&folder).unwrap());
        fs::write(folder.join(PATCH), patch.unwrap()).unwrap();
        fs::File::options().write(true).open(folder.join(PATCH)).unwrap().set_len(blob.len() as u64).unwrap();
        fs::remove_file(path).unwrap();
    }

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
        store_as_patch(&blobs, &cid, &bases);
        assert!(!blobs.path(&cid).exists());
        assert_eq!(blobs.size(&cid).unwrap(), bytes.len() as u64);
        assert_eq!((blobs.list().count(), blobs.has(&cid)), (3, true));
        for other in bases {
            blobs.remove(&other).unwrap();
        }
        assert_eq!(blobs.read_verified(cid).await.unwrap(), bytes);
        assert_eq!(blobs.read_loose(cid, 5, 3).await.unwrap(), bytes[5..8]);
        assert_eq!(blobs.read_loose(cid, bytes.len() as u64 - 2, 9).await.unwrap(), bytes[bytes.len() - 2..]);
        let again = blobs.put(Codec::Raw, bytes.into(), None).await.unwrap();
        assert!(again == cid && !blobs.path(&cid).exists(), "an existing blob is not written again");
        blobs.mark_for_deletion(&[cid].into());
        assert!(blobs.delete_marked(&cid) < 30_000);
        assert!(matches!(blobs.read_loose(cid, 0, 1).await, Err(BlobError::Missing(_))));
        assert_eq!((blobs.list().count(), fs::read_dir(dir.path().join("tmp")).unwrap().count()), (0, 0));
    }

    #[tokio::test]
    async fn damage_to_a_base_is_noticed_and_repaired() {
        let dir = tempfile::tempdir().unwrap();
        let blobs = Blobs::open(dir.path()).unwrap();
        let (bases, cid, bytes) = three_blobs(&blobs).await;
        store_as_patch(&blobs, &cid, &bases);
        let file = fs::OpenOptions::new().write(true).open(blobs.path(&bases[0])).unwrap();
        std::os::unix::fs::FileExt::write_all_at(&file, b"!", 50_000).unwrap();
        assert!(matches!(blobs.read_verified(cid).await, Err(BlobError::Damaged(_))));
        blobs.put_fetched(cid, bytes.clone().into()).await.unwrap();
        assert_eq!(blobs.read_verified(cid).await.unwrap(), bytes);

        blobs.set_aside(&cid).unwrap();
        assert!(!blobs.has(&cid));
    }
}
