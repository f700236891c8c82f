//! Estimates the disk space of an import from the sizes of its files, and from the headers of a few of them.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_import_readers::scan;
use horahora_media::{
    ladder::{Extent, How, plan},
    probe::{Packets, Timing, probe},
};
use horahora_system::{boxed, tasks::spawn_blocking, tools::Toolset};

/// The pack and the preview images take about this fraction of a video's size, and these bytes more.
const OVERHEAD_DIVISOR: u64 = 100;
const OVERHEAD_BYTES: u64 = 300_000;
/// Maximum number of files whose headers are read. Each takes up to half a second on a slow disk.
const SAMPLE: usize = 32;
/// An encode is rarely larger than this multiple of its source.
const MAX_GROWTH: f64 = 2.0;
const AAC_KBPS_PER_CHANNEL: u32 = 64;

#[derive(Debug, Default)]
pub struct ImportSpace {
    /// Size of the video and audio files.
    pub bytes: u64,
    /// Space that stays in use if all videos are new, without `encoded_bytes`.
    pub needed_bytes: u64,
    /// Space for the renditions of streams that browsers cannot play as they are.
    pub encoded_bytes: u64,
    /// Space for the largest video of several files, which may have to be joined first.
    pub temporary_bytes: u64,
}

/// Returns `None` if the path cannot be read. Without `tools`, no encodes are expected.
#[boxed]
pub async fn of_import(path: PathBuf, in_place: bool, tools: Option<Arc<Toolset>>) -> Option<ImportSpace> {
    let (mut space, files) = spawn_blocking(move || measure(&path, in_place)).await.ok()??;
    let Some(tools) = tools else { return Some(space) };
    let sizes: Vec<_> = files.iter().map(|(_, bytes)| *bytes).collect();
    for (index, represented_bytes) in sample(&sizes) {
        let (file, bytes) = &files[index];
        let share = encoded_bytes(&tools, file, *bytes).await.unwrap_or(0.0) / (*bytes).max(1) as f64;
        space.encoded_bytes += (share * represented_bytes as f64) as u64;
    }
    Some(space)
}

/// Returns the space without encodes, and the media files with their sizes.
fn measure(path: &Path, in_place: bool) -> Option<(ImportSpace, Vec<(PathBuf, u64)>)> {
    let size = |path: &PathBuf| path.metadata().map_or(0, |found| found.len());
    let (mut space, mut all) = (ImportSpace::default(), Vec::new());
    for files in scan(&path.canonicalize().ok()?).ok()?.videos.into_iter().map(|video| video.files) {
        let sized: Vec<_> = files.media.iter().map(|path| (path.clone(), size(path))).collect();
        let media: u64 = sized.iter().map(|(_, bytes)| bytes).sum();
        let texts = files.text_tracks.iter().map(|track| &track.path);
        let others: u64 = files.info.iter().chain(&files.thumbnail).chain(texts).map(size).sum();
        space.bytes += media;
        space.needed_bytes +=
            others + media / OVERHEAD_DIVISOR + OVERHEAD_BYTES + if in_place { 0 } else { media + others };
        space.temporary_bytes = space.temporary_bytes.max(if sized.len() > 1 { media } else { 0 });
        all.extend(sized);
    }
    Some((space, all))
}

/// Chooses files at equal distances in the bytes of all files. Returns their indexes, each with the bytes that it represents.
fn sample(sizes: &[u64]) -> BTreeMap<usize, u64> {
    if sizes.len() <= SAMPLE {
        return sizes.iter().copied().enumerate().collect();
    }
    let step = sizes.iter().sum::<u64>().div_ceil(SAMPLE as u64).max(1);
    let (mut chosen, mut end, mut next) = (BTreeMap::<usize, u64>::new(), 0_u64, step / 2);
    for (index, bytes) in sizes.iter().enumerate() {
        end += bytes;
        while next < end {
            *chosen.entry(index).or_default() += step;
            next += step;
        }
    }
    chosen
}

/// Size of the encoded renditions of a file with this many `bytes`. `None` if it is not media.
async fn encoded_bytes(tools: &Toolset, file: &Path, bytes: u64) -> Option<f64> {
    let header = probe(tools, file).await.ok()?;
    // Without an index, only a read of the whole file would show the key frames.
    let timing = match Packets::indexed(file).await {
        Some(packets) => packets.timing_after(header.start),
        // AVI has no times at which frames are shown, so its video is never copied.
        None if header.container == "avi" => Timing::default(),
        None => {
            let seconds = header.duration.clamp(1.0, 86_400.0) as u32;
            Timing { keys: (0..seconds).map(f64::from).collect(), ..Timing::default() }
        }
    };
    let of_rate = |kbps: u32| f64::from(kbps) * 125.0 * header.duration;
    let size = |how: &How| match how {
        How::Encoded(video) if header.duration > 0.0 => {
            of_rate(video.max_kbps).min(bytes as f64 * MAX_GROWTH)
        }
        How::Encoded(_) => bytes as f64,
        How::Aac { channels, .. } => of_rate(channels * AAC_KBPS_PER_CHANNEL),
        _ => 0.0,
    };
    Some(plan(&header, &timing, Extent::default()).all().map(|rung| size(&rung.how)).sum())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sample_represents_all_bytes() {
        assert_eq!(sample(&[5, 0, 7]), BTreeMap::from([(0, 5), (1, 0), (2, 7)]));
        let sizes = [vec![1; 1_600], vec![1_600]].concat();
        let chosen = sample(&sizes);
        assert_eq!((chosen.len(), chosen[&1_600], chosen.values().sum::<u64>()), (17, 1_600, 3_200));
        assert!(sample(&[0; 100]).is_empty());
    }
}
