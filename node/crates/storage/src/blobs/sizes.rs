//! Looks up the sizes of all blobs of a video. The pack and its media files are checked once, instead of once for each blob.

use horahora_protocol::{Cid, manifest::Blob};

use super::{
    Blobs,
    packs::{Media, Pack},
};

/// For each blob, the space that its loose form takes. `None` unless it is stored with its size.
pub fn loose_sizes(blobs: &Blobs, pack: Option<&Pack>, wanted: &[Blob]) -> Vec<Option<u64>> {
    let pack = pack.filter(|pack| {
        pack.header.media != Media::Chunks && blobs.bucket.is_none() && blobs.packs().has_files(&pack.header)
    });
    let is_only_packed = |cid: &Cid| {
        !blobs.counts_as_absent(cid) && !blobs.path(cid).exists() && !blobs.packs().is_set_aside(cid)
    };
    let size = |&Blob { cid, bytes }: &Blob| {
        if pack.is_some_and(|pack| pack.size_of(&cid) == Some(bytes)) && is_only_packed(&cid) {
            return Some(0);
        }
        blobs.size(&cid).is_ok_and(|found| found == bytes).then(|| blobs.loose_bytes(&cid))
    };
    wanted.iter().map(size).collect()
}
