//! Finds the originals of a capture among the files on the disk, without reading them.

use std::path::PathBuf;

use horahora_protocol::manifest::Manifest;
use horahora_storage::blobs::{
    Blobs, Location,
    packs::{Media, PackId, UserFile},
};

use super::in_place::has_size;

/// The files that are the originals, as far as their sizes and times show. Partial files are left out, because they vanish as soon
/// as the video has its file.
#[must_use]
pub fn originals(blobs: &Blobs, manifest: &Manifest) -> Option<Vec<PathBuf>> {
    let is_only = |paths: &Vec<PathBuf>| paths.len() == 1 && manifest.original.len() == 1;
    of_pack(blobs, manifest).filter(is_only)
}

/// Files with the streams of the originals. That can be the file into which video and audio were merged.
#[must_use]
pub fn streams(blobs: &Blobs, manifest: &Manifest) -> Option<Vec<PathBuf>> {
    // Only the names of further audio files show their languages and their order.
    originals(blobs, manifest).or_else(|| of_pack(blobs, manifest).filter(|_| manifest.original.len() == 2))
}

fn of_pack(blobs: &Blobs, manifest: &Manifest) -> Option<Vec<PathBuf>> {
    let header = blobs.packs().index().header(&PackId::of(manifest))?;
    let files = header.media.files(blobs.dir());
    let is_unchanged = match &header.media {
        Media::InPlace { files, .. } => files.iter().all(UserFile::is_unchanged),
        Media::Own(_) => files.iter().all(has_size),
        Media::Chunks => false,
    };
    // A chunk that was repaired is loose until the file is written again.
    let mut chunks = manifest.original.iter().flat_map(|file| &file.chunks);
    (is_unchanged && chunks.all(|chunk| blobs.locate(&chunk.cid) == Location::Packed))
        .then(|| files.into_iter().map(|(path, _)| path).collect())
}
