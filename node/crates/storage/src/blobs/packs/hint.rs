//! Passes the maps of a pack to another node, and checks those of other nodes. See decision 0067.

use std::{collections::BTreeMap, io, sync::Arc};

use horahora_protocol::{
    Cid,
    manifest::{Blob, Manifest},
    maps::{Maps, MergedFile},
};
use horahora_system::boxed;
use serde_bytes::{ByteArray, ByteBuf};

use super::{
    JoinedFiles, Map, Pack, PackId, PackWriter, edits,
    hashed::changed,
    merge::{self, MergePlan},
};
use crate::blobs::{BlobError, Blobs, blocking};

/// Number of segments that are checked in one step. The node can stop between steps.
const STEP: usize = 32;
/// A range takes fewer bytes in a map than in its segment. This leaves space for their count.
const MAP_SLACK_BYTES: u64 = 64;

/// The maps of another node, as far as they fit a manifest. No segment is verified yet.
#[derive(Debug)]
pub struct Hint {
    pub(super) merge: Option<Arc<MergePlan>>,
    /// In the order of the renditions, so that each is read from its start to its end.
    segments: Vec<(Blob, ByteBuf)>,
}

impl Hint {
    /// `None` unless the maps describe one file with all originals.
    #[boxed]
    pub async fn check(manifest: &Manifest, maps: Maps) -> Option<Self> {
        let (chunks, max_bytes) = (chunks_of(manifest), Maps::max_bytes(manifest));
        let mut offered: BTreeMap<_, _> = maps.segments.into_iter().collect();
        // A manifest can name one of its chunks as a segment.
        for chunk in &chunks {
            offered.remove(&chunk.cid);
        }
        let segments = segments_of(manifest)
            .into_iter()
            .filter_map(|segment| Some((segment, offered.remove(&segment.cid)?)))
            .collect();
        let merge = match (manifest.original.len(), maps.merged) {
            (1, None) => None,
            (2.., Some(file)) => {
                Some(Arc::new(blocking(move || Ok(MergePlan::new(&file, &chunks, max_bytes))).await.ok()??))
            }
            _ => return None,
        };
        Some(Self { merge, segments })
    }

    /// The segments that need not be fetched.
    pub fn segments(&self) -> impl Iterator<Item = Cid> {
        self.segments.iter().map(|(segment, _)| segment.cid)
    }

    /// Adds the maps to a pack. `None` unless each builds its segment from the media.
    pub(super) async fn verify(
        self,
        media: JoinedFiles,
        mut writer: PackWriter,
    ) -> Result<Option<PackWriter>, BlobError> {
        let (media, segments) = (Arc::new(media), Arc::new(self.segments));
        for first in (0..segments.len()).step_by(STEP) {
            let (media, segments) = (Arc::clone(&media), Arc::clone(&segments));
            let add = move || {
                for (segment, encoded) in segments[first..].iter().take(STEP) {
                    let Some(map) = verified_map(*segment, encoded, &media) else { return Ok(None) };
                    // Zstandard allows further bytes after a frame, which no hash would cover.
                    writer.append(*segment, &map.encode()?)?;
                }
                Ok(Some(writer))
            };
            let Some(longer) = blocking(add).await? else { return Ok(None) };
            writer = longer;
        }
        Ok(Some(writer))
    }
}

/// The maps of a manifest's blobs for another node. `None` unless the media is one file with all originals.
#[boxed]
pub async fn maps_for_peer(blobs: &Blobs, manifest: &Manifest) -> Option<Maps> {
    let pack = blobs.packs().index().get(&PackId::of(manifest))?;
    let hash = match pack.header.media.own().and_then(|own| own.merged_hash.as_ref()) {
        Some(hash) => Some(blake3::Hash::from_hex(hash).ok()?),
        None if manifest.original.len() == 1 => None,
        None => return None,
    };
    let (chunks, max_bytes) = (chunks_of(manifest), Maps::max_bytes(manifest));
    // The pack may also have the segments of captures that the other node must not get.
    let (blobs, segments) = (blobs.clone(), segments_of(manifest));
    let read = move || {
        let merged = hash.map(|hash| merged_file(&blobs, &pack, &chunks, hash, max_bytes)).transpose()?;
        let mapped = segments.iter().filter_map(|segment| pack.encoded_map(&segment.cid).ok());
        let segments = mapped.map(|(segment, map)| (segment.cid, ByteBuf::from(map))).collect();
        Ok(Maps { merged, segments })
    };
    blocking(read).await.ok()
}

fn verified_map(segment: Blob, encoded: &[u8], media: &JoinedFiles) -> Option<Map> {
    Map::decode_within(encoded, segment.bytes, segment.bytes + MAP_SLACK_BYTES)
        .filter(|map| map.apply(media).is_ok_and(|bytes| segment.cid.matches(&bytes)))
}

fn merged_file(
    blobs: &Blobs,
    pack: &Pack,
    chunks: &[Blob],
    hash: blake3::Hash,
    max_bytes: u64,
) -> io::Result<MergedFile> {
    let files = pack.header.media.files(&blobs.dir);
    let has_sizes =
        files.iter().all(|(path, bytes)| path.metadata().is_ok_and(|found| found.len() == *bytes));
    // The container's bytes are sent unverified, so they must not come from a file that a user has saved over this one.
    if !has_sizes || edits::has_newer_media(&blobs.dir, &pack.header) {
        return Err(changed());
    }
    let media = JoinedFiles::open(&files)?;
    let map = ByteBuf::from(merge::invert(pack, chunks, &media, max_bytes)?.encode()?);
    Ok(MergedFile { bytes: media.bytes(), hash: ByteArray::new(*hash.as_bytes()), map })
}

fn chunks_of(manifest: &Manifest) -> Vec<Blob> {
    manifest.original.iter().flat_map(|file| file.chunks.iter().copied()).collect()
}

/// Init segments stay loose, because many videos have the same one.
fn segments_of(manifest: &Manifest) -> Vec<Blob> {
    manifest.renditions.iter().flat_map(|rendition| rendition.blobs().skip(1)).collect()
}
