//! Measures the part of a manifest that is stored, and the space that it takes.

use std::collections::BTreeSet;

use horahora_protocol::{
    Cid,
    manifest::{Manifest, MediaKind},
};
use horahora_storage::{
    blobs::{
        Blobs, loose_sizes,
        packs::{Media, PackId},
    },
    tables::{Holding, picture},
};

/// Generous size of one sheet of previews, and its number of pictures.
const SHEET_BYTES: u64 = 80_000;
const SHEET_PICTURES: u64 = 25;

/// `rungs` are the later jobs of the manifest's capture.
pub(super) fn measure(blobs: &Blobs, manifest: &Manifest, rungs: &[String]) -> Holding {
    let media = media_of(manifest);
    let (mut row, mut media_bytes, mut other_bytes) = (Holding::default(), 0, 0);
    let (pack, all) = (blobs.packs().index().get(&PackId::of(manifest)), manifest.blobs());
    for (blob, loose_bytes) in all.iter().zip(loose_sizes(blobs, pack.as_deref(), &all)) {
        row.of_blobs += 1;
        row.of_bytes += blob.bytes;
        if let Some(loose_bytes) = loose_bytes {
            row.blobs += 1;
            row.bytes += blob.bytes;
            let sum = if media.contains(&blob.cid) { &mut media_bytes } else { &mut other_bytes };
            *sum += loose_bytes;
        }
    }
    if let Some(pack) = &pack {
        if let Media::InPlace { files, .. } = &pack.header.media {
            row.in_place_bytes = files.iter().map(|file| file.bytes).sum();
        }
        let bytes = pack.bytes_on_disk();
        row.pack = Some((pack.header.id.short(), bytes));
        media_bytes += bytes + row.in_place_bytes;
        row.awaited_bytes = if row.is_whole() { awaited_bytes(manifest, rungs) } else { 0 };
    }
    let partial = blobs.packs().index().get(&PackId::of(manifest).partial()).filter(|_| pack.is_none());
    media_bytes += partial.map_or(0, |partial| partial.blobs().map(|chunk| chunk.bytes).sum::<u64>());
    // Videos share thumbnails and other small files. One that this node has no copy of must not count those of the others.
    let is_copy = row.is_whole() || pack.is_some();
    Holding {
        copy_bytes: Some(if is_copy { media_bytes + other_bytes } else { media_bytes }),
        is_packed: pack.is_some() || manifest.original.is_empty(),
        ..row
    }
}

/// The blobs of the original files, and the segments.
pub(super) fn media_of(manifest: &Manifest) -> BTreeSet<Cid> {
    let chunks = manifest.original.iter().flat_map(|file| &file.chunks).map(|chunk| chunk.cid);
    let segments = manifest.renditions.iter().flat_map(|made| &made.segments).map(|segment| segment.cid);
    chunks.chain(segments).collect()
}

/// Estimated size of the previews and encoded renditions that a video still lacks. Missing renditions are assumed to be as large as the originals.
fn awaited_bytes(manifest: &Manifest, rungs: &[String]) -> u64 {
    let originals: u64 = manifest.original.iter().map(|file| file.bytes).sum();
    let is_missing =
        |rung: &String| picture(rung).is_some() && manifest.renditions.iter().all(|made| made.id != *rung);
    let has_video = manifest.renditions.iter().any(|made| made.kind == MediaKind::Video);
    let renditions =
        if manifest.renditions.is_empty() || rungs.iter().any(is_missing) { originals } else { 0 };
    let lacks_previews = has_video && manifest.storyboard.is_none();
    renditions + if lacks_previews { preview_bytes(manifest.meta.duration_ms / 1_000) } else { 0 }
}

/// A short video gets a picture for each second, and a long one for each ten.
fn preview_bytes(seconds: u64) -> u64 {
    let pictures = seconds.min(120).max(seconds / 10).clamp(1, 1_000);
    pictures.div_ceil(SHEET_PICTURES) * SHEET_BYTES
}
