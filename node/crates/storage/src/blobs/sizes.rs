//! Looks up all blobs of a video. The pack and its media files are checked once, instead of once for each blob.

use horahora_protocol::{Cid, manifest::Blob};

use super::{
    Blobs, Location, delta,
    packs::{Media, Pack},
};

/// For each blob, the space that its loose form takes. `None` unless it is stored with its size.
pub fn loose_sizes(blobs: &Blobs, pack: Option<&Pack>, wanted: &[Blob]) -> Vec<Option<u64>> {
    let pack = pack.filter(|pack| has_files(blobs, pack));
    let size = |&Blob { cid, bytes }: &Blob| {
        if pack.is_some_and(|pack| pack.size_of(&cid) == Some(bytes)) && is_read_from_pack(blobs, &cid) {
            return Some(0);
        }
        blobs.size(&cid).is_ok_and(|found| found == bytes).then(|| blobs.loose_bytes(&cid))
    };
    wanted.iter().map(size).collect()
}

/// The blobs of a pack that are also loose, or do not count as stored.
pub(super) fn not_only_packed(blobs: &Blobs, pack: &Pack) -> Vec<Cid> {
    let has_files = has_files(blobs, pack);
    let is_only_packed = |cid: &Cid| {
        (has_files && is_read_from_pack(blobs, cid) && delta::metadata(&blobs.path(cid)).is_err())
            || blobs.locate(cid) == Location::Packed
    };
    pack.blobs().map(|blob| blob.cid).filter(|cid| !is_only_packed(cid)).collect()
}

fn has_files(blobs: &Blobs, pack: &Pack) -> bool {
    pack.header.media != Media::Chunks && blobs.bucket.is_none() && blobs.packs().has_files(&pack.header)
}

/// Whether a packed blob is neither deleted nor damaged, and has no file of its own.
fn is_read_from_pack(blobs: &Blobs, cid: &Cid) -> bool {
    !blobs.counts_as_absent(cid) && !blobs.path(cid).exists() && !blobs.packs().is_set_aside(cid)
}
