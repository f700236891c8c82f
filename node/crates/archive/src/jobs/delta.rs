//! Delta compression of archived videos. A site's file and the segments that were copied from it contain nearly the same
//! bytes. Once a video is complete on this node, its file is therefore stored as a patch against the segments.

use std::sync::Arc;

use horahora_protocol::{
    Cid, VideoId, limits,
    manifest::{File, Manifest, Rendition},
};
use horahora_storage::blobs::{self, BlobError, Blobs};
use tokio::sync::Mutex;

use super::Deps;

/// Compresses the original files of complete videos.
#[derive(Debug)]
pub(super) struct DeltaCompressor {
    deps: Arc<Deps>,
    /// Held while a video is compressed, so that only one is at a time.
    compressing: Mutex<()>,
}

impl DeltaCompressor {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone(), compressing: Mutex::default() }
    }

    /// Compresses the files of a video in the background, one video at a time.
    pub(super) fn compress_soon(self: &Arc<Self>, video: &VideoId) {
        let (compressor, video) = (Arc::clone(self), video.clone());
        self.deps.tasks.spawn("weave", async move {
            let _one = compressor.compressing.lock().await;
            let manifest = compressor.deps.catalogue.video(&video).ok().flatten().and_then(|row| row.manifest);
            let Some(manifest) = manifest else { return };
            // The video was deleted, or its capture is still in progress.
            let Ok(block) = compressor.deps.blobs.read_verified(manifest).await else { return };
            let Ok(manifest) = Manifest::decode(&block) else { return };
            match delta_compress(&compressor.deps.blobs, &manifest).await {
                Ok(saved) => {
                    tracing::debug!(%video, saved, "original files compressed as patches against the segments")
                }
                Err(error) => tracing::warn!(%video, "could not compress the original files; they stay uncompressed: {error}"),
            }
        });
    }
}

/// Stores the files of a manifest as patches against its segments. Returns the number of bytes saved.
pub async fn delta_compress(blobs: &Blobs, manifest: &Manifest) -> Result<u64, BlobError> {
    let targets = manifest.original.iter().flat_map(|file| bases(file, &manifest.renditions)).collect();
    blobs::delta_compress(blobs, targets).await
}

/// Returns the chunks of a file, each with the copied segments that may contain the same bytes, sorted by time.
fn bases(file: &File, renditions: &[Rendition]) -> Vec<(Cid, Vec<Cid>)> {
    let copied: Vec<_> =
        renditions.iter().filter(|made| made.recipe.args.iter().any(|arg| arg == "copy")).collect();
    // Video and audio may come from one file or from two. The combination whose size is closest to the file's is taken.
    let alone = copied.iter().map(|made| vec![*made]);
    let bytes = |of: &Vec<&Rendition>| of.iter().map(|made| made.bytes).sum::<u64>().max(1);
    let all = (copied.len() > 1).then(|| copied.clone());
    let Some(within) = alone.chain(all).min_by_key(|of| file.bytes.abs_diff(bytes(of))) else {
        return Vec::new();
    };
    let mut segments = Vec::new();
    for made in &within {
        let mut at = made.start;
        for segment in &made.segments {
            segments.push((at as f64 / f64::from(made.timescale), segment));
            at += segment.duration;
        }
    }
    segments.sort_by(|(one, _), (other, _)| one.total_cmp(other));
    // The position of a segment in the file is only known roughly: the file also has a header, and video and audio
    // alternate.
    let total = bytes(&within);
    let largest = segments.iter().map(|(_, segment)| segment.bytes).max().unwrap_or(0);
    let header = file.bytes.saturating_sub(total).min(limits::CHUNK_BYTES as u64);
    let near = |bytes: u64| (bytes as f64 * file.bytes as f64 / total as f64) as u64;
    let (mut from, mut placed) = (0, Vec::new());
    for (_, segment) in segments {
        let until = from + segment.bytes;
        placed
            .push((near(from).saturating_sub(largest + header)..near(until) + largest + header, segment.cid));
        from = until;
    }
    let mut chunks = Vec::new();
    let mut start = 0;
    for chunk in &file.chunks {
        let end = start + chunk.bytes;
        let those = placed.iter().filter(|(range, _)| range.start < end && start < range.end);
        chunks.push((chunk.cid, those.map(|(_, cid)| *cid).collect()));
        start = end;
    }
    chunks
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{
        Codec,
        manifest::{Blob, MediaKind, Recipe, Segment},
    };

    use super::*;

    fn cid(name: &str) -> Cid {
        Cid::of(Codec::Raw, name.as_bytes())
    }

    /// Creates a rendition with this many segments, each of the same size and one second long.
    fn rendition(id: &str, how: &str, count: usize, bytes: u64) -> Rendition {
        let segment = |n| Segment { cid: cid(&format!("{id} {n}")), bytes, duration: 1 };
        Rendition {
            id: id.to_owned(),
            kind: MediaKind::Video,
            recipe: Recipe { tool: String::new(), args: vec!["-c".to_owned(), how.to_owned()] },
            codecs: String::new(),
            width: 0,
            height: 0,
            frame_rate: (0, 1),
            sample_rate: 0,
            channels: 0,
            lang: None,
            name: None,
            loudness: None,
            bandwidth: 0,
            bytes: count as u64 * bytes,
            timescale: 1,
            start: 0,
            missing_ms: 0,
            init: Blob { cid: cid(id), bytes: 0 },
            segments: (0..count).map(segment).collect(),
        }
    }

    fn file(bytes: u64) -> File {
        let count = bytes.div_ceil(1 << 20);
        let chunk =
            |n: u64| Blob { cid: cid(&format!("chunk {n}")), bytes: (bytes - (n << 20)).min(1 << 20) };
        File {
            name: "film.mp4".to_owned(),
            media_type: "video/mp4".to_owned(),
            bytes,
            chunks: (0..count).map(chunk).collect(),
        }
    }

    #[test]
    fn a_chunk_is_compared_with_the_segments_near_its_position() {
        let copied = [rendition("v", "copy", 100, 500_000), rendition("a", "copy", 100, 10_000)];
        let made = bases(&file(51_100_000), &copied);
        assert_eq!(made.len(), 49);
        let (chunk, those) = &made[24];
        assert_eq!(*chunk, cid("chunk 24"));
        // The chunk starts at 25 of 51 MB, which is in the middle of the 100 s of video.
        assert!([49, 50, 51].iter().all(|n| those.contains(&cid(&format!("v {n}")))));
        assert!(!those.contains(&cid("v 40")) && !those.contains(&cid("v 60")));
    }

    #[test]
    fn a_file_is_compared_with_the_tracks_that_match_its_size() {
        let all = [
            rendition("v", "copy", 10, 900_000),
            rendition("a", "copy", 10, 30_000),
            rendition("small", "libx264", 10, 31_000),
        ];
        let names = |bytes| {
            let made: std::collections::BTreeSet<Cid> =
                bases(&file(bytes), &all).into_iter().flat_map(|(_, those)| those).collect();
            ["v 1", "a 1", "small 1"].map(|name| made.contains(&cid(name)))
        };
        assert_eq!(names(9_010_000), [true, false, false]);
        assert_eq!(names(310_000), [false, true, false]);
        assert_eq!(names(9_320_000), [true, true, false]);
        assert!(bases(&file(310_000), &all[2..]).is_empty(), "nothing was copied");
    }
}
