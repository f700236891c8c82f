//! Recognises a file whose content has changed, and ends its use in place.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, Read},
    path::Path,
    sync::Arc,
};

use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::{Cid, Codec, VideoId, limits};
use horahora_storage::{
    blobs::packs::{Header, JoinedFiles, Media, PackId},
    tables::Failure,
};

use super::{files::blocking, stored_manifests};

/// The address by which the summary of a capture names an original file. This blocks.
pub fn first_chunk(path: &Path) -> io::Result<Cid> {
    let mut bytes = Vec::with_capacity(limits::CHUNK_BYTES);
    File::open(path)?.take(limits::CHUNK_BYTES as u64).read_to_end(&mut bytes)?;
    Ok(Cid::of(Codec::Raw, &bytes))
}

/// Whether a pack reads from this file of the user.
#[must_use]
pub fn is_in_place_at(header: &Header, file: &Path) -> bool {
    matches!(&header.media, Media::InPlace { files, .. } if files.iter().any(|one| one.path() == file))
}

/// Deletes the packs of a video that `file` no longer fits. No damage is recorded, and no blob is copied out of the file.
/// A file that has only grown still holds its earlier version.
pub async fn drop_packs(catalogue: &Catalogue, video: &VideoId, file: &Path) -> Result<(), Failure> {
    let blobs = catalogue.blobs();
    let manifests = stored_manifests(catalogue, video).await?;
    for (_, manifest) in &manifests {
        let id = PackId::of(manifest);
        let Some(pack) = blobs.packs().index().get(&id).filter(|pack| is_in_place_at(&pack.header, file))
        else {
            continue;
        };
        let cids: BTreeSet<_> = pack.blobs().map(|blob| blob.cid).collect();
        let chunks: Vec<_> =
            manifest.original.iter().flat_map(|file| &file.chunks).map(|one| one.cid).collect();
        let files = pack.header.media.files(blobs.dir());
        let read = Arc::clone(&pack);
        let is_intact = blocking(move || {
            let media = JoinedFiles::open(&files);
            Ok(media.is_ok_and(|media| chunks.iter().all(|cid| read.is_intact_in(cid, &media))))
        });
        if is_intact.await? {
            continue;
        }
        blobs.packs().change().await.dissolve(&id, &cids).await?;
        for (cid, other) in manifests.iter().filter(|(_, other)| PackId::of(other) == id) {
            catalogue.holdings.count(*cid, other)?;
        }
    }
    if blobs.packs().is_unmounted(video) {
        let catalogue = catalogue.clone();
        blocking(move || Ok(catalogue.holdings.check_mounts())).await?;
    }
    Ok(())
}
