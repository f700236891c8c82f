//! Tells a media file from its copies. A folder that is used in place cannot be marked, so nodes compare these IDs.

use std::{
    fs,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    os::unix::fs::MetadataExt as _,
    path::Path,
};

use horahora_protocol::NodeId;
use horahora_system::disk;

use super::{BlobError, Blobs, Media, blocking};

/// Start of the name of the file with the IDs that a member sent last.
const MEMBER_FILES: &str = "files-";

/// The IDs of all media files. Those used in place come first.
pub async fn file_ids(blobs: &Blobs) -> Result<Vec<u64>, BlobError> {
    let blobs = blobs.clone();
    blocking(move || {
        if blobs.is_disk_missing() {
            return Err(BlobError::Unmounted);
        }
        let mut headers = blobs.packs().index().headers();
        headers.sort_by_key(|header| header.media.own().is_some());
        let files = headers.iter().flat_map(|header| header.media.files(blobs.dir()));
        Ok(files.filter_map(|(path, _)| file_id(&path)).collect())
    })
    .await
}

/// A number that changes with the files that are used in place. `None` if there are none. This reads no disk.
#[must_use]
pub fn in_place_version(blobs: &Blobs) -> Option<u64> {
    let mut hasher = None;
    for header in blobs.packs().index().headers() {
        if let Media::InPlace { files, .. } = &header.media {
            (files, blobs.packs().is_unmounted(&header.video))
                .hash(hasher.get_or_insert_with(DefaultHasher::new));
        }
    }
    hasher.map(|hasher| hasher.finish())
}

/// Saves the IDs of a member's media files.
pub async fn save_member_files(blobs: &Blobs, member: &NodeId, ids: &[u64]) -> Result<(), BlobError> {
    let path = blobs.dir().join(format!("{MEMBER_FILES}{member}"));
    let bytes: Vec<u8> = ids.iter().flat_map(|id| id.to_le_bytes()).collect();
    let blobs = blobs.clone();
    blocking(move || {
        if fs::read(&path).is_ok_and(|known| known == bytes) {
            return Ok(());
        }
        let temporary = crate::blobs::delta::temporary(&blobs);
        Ok(fs::write(&temporary, bytes).and_then(|()| fs::rename(temporary, path))?)
    })
    .await
}

/// Whether a file is the copy of a member. This blocks.
#[must_use]
pub fn is_member_file(blobs: &Blobs, file: &Path) -> bool {
    let Some(id) = file_id(file).map(u64::to_le_bytes) else { return false };
    disk::entries(blobs.dir())
        .filter(|path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(MEMBER_FILES)))
        .any(|path| fs::read(path).is_ok_and(|ids| ids.as_chunks().0.contains(&id)))
}

/// The device number and fractions of seconds are left out, because they differ over the network. No copy keeps the `ctime`.
fn file_id(path: &Path) -> Option<u64> {
    let file = fs::metadata(path).ok()?;
    let facts = [file.ino().to_le_bytes(), file.len().to_le_bytes(), file.ctime().to_le_bytes()];
    blake3::hash(facts.as_flattened()).as_bytes().first_chunk().copied().map(u64::from_le_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_have_the_id_of_their_file_and_copies_do_not() {
        let dir = tempfile::tempdir().unwrap();
        let [file, hard, soft, copy] = ["file", "hard", "soft", "copy"].map(|name| dir.path().join(name));
        fs::write(&file, "video").unwrap();
        fs::hard_link(&file, &hard).unwrap();
        std::os::unix::fs::symlink(&file, &soft).unwrap();
        fs::copy(&file, &copy).unwrap();
        let id = file_id(&file).unwrap();
        assert_eq!([hard, soft, copy].map(|path| file_id(&path).unwrap() == id), [true, true, false]);
    }
}
