//! Compares the quality of a rendition made by another node with one made here.
//!
//! Equal bytes cannot be expected: the bit rate of a segment depends on all earlier ones, and other machines have
//! other encoders. Instead, this node encodes one segment with the same recipe and measures how similar both are to
//! the source (SSIM). Source: Wang, Bovik, Sheikh and Simoncelli, "Image quality assessment: from error visibility to
//! structural similarity", 2004.

use std::{ffi::OsString, path::Path, time::Duration};

use horahora_protocol::limits;
use horahora_system::{
    process::{Invocation, ProcessError, tail},
    tools::Toolset,
};
use tokio::io::AsyncReadExt;

use super::{
    CONTAINERS, confinement, confinement_of,
    encode::Job,
    guarded,
    ladder::{Encoded, How, Rung},
};

/// Time limit for comparing one segment.
const LIMIT: Duration = Duration::from_secs(300);
/// Seconds of the source to read before a segment, because some filters need the frames before it.
const BEFORE: f64 = 2.0;
/// Allowed loss, as a multiple of the loss in the segment made here. Hardware encoders are less efficient, and an
/// encoder in the middle of a video may have a lower bit rate available.
const MORE: f64 = 2.0;
/// Loss that is always allowed.
const ALWAYS: f64 = 0.04;

/// A segment of a rendition.
#[derive(Debug)]
pub struct Sample<'a> {
    /// A file with the init segment and the media segment.
    pub media: &'a Path,
    /// Start time in seconds.
    pub at: f64,
    /// Duration in seconds.
    pub length: f64,
}

/// Mean SSIM over all frames of a segment, from 0 to 1. 1 means identical.
#[derive(Debug, Clone, Copy)]
pub struct Likeness {
    /// Similarity of the other node's segment to the source.
    pub theirs: f64,
    /// Similarity of this node's segment to the source.
    pub ours: f64,
}

impl Likeness {
    /// Whether the other node's segment has little more loss than this node's.
    #[must_use]
    pub fn is_enough(&self) -> bool {
        1.0 - self.theirs <= (1.0 - self.ours) * MORE + ALWAYS
    }
}

/// Measures the similarity of a segment to its source, and that of the same segment made here.
///
/// # Errors
/// If ffmpeg cannot read the source.
pub async fn likeness(
    tools: &Toolset,
    job: &Job<'_>,
    settings: &Encoded,
    sample: &Sample<'_>,
) -> Result<Likeness, ProcessError> {
    let own = sample.media.with_extension("own.mp4");
    let made = make(tools, job, settings, sample).await?;
    tokio::fs::write(&own, made).await?;
    let ours = ssim(tools, job, settings, sample, (&own, 0.0)).await?;
    let mut found = Likeness { theirs: 0.0, ours };
    // The segment may be one frame early or late, because of rounding or the order of frames.
    for frames in [0.0, 1.0, -1.0] {
        let theirs = ssim(tools, job, settings, sample, (sample.media, frames * frame(job))).await?;
        found.theirs = found.theirs.max(theirs);
        if found.is_enough() {
            break;
        }
    }
    Ok(found)
}

/// Encodes the segment with the same recipe. Its times start at 0.
async fn make(
    tools: &Toolset,
    job: &Job<'_>,
    settings: &Encoded,
    sample: &Sample<'_>,
) -> Result<Vec<u8>, ProcessError> {
    // The cuts do not matter for a single segment.
    let rung = Rung { how: How::Encoded(Encoded { cuts: None, ..settings.clone() }), ..job.rung.clone() };
    let mut args = rung.output_args();
    if let Some(filter) = args.iter_mut().find(|arg| **arg == settings.filter()) {
        *filter = format!("{},setpts=PTS-{:.6}/TB", span(job, settings, sample), sample.at);
    }
    Invocation::new(&tools.ffmpeg)
        .args(["-nostdin", "-v", "error"])
        .args(near(job, sample))
        .args(&args)
        .args(["pipe:1"])
        .env("SVT_LOG", "1")
        .confined(confinement(tools, job.source))
        .output(LIMIT, limits::BLOB_BYTES)
        .await
}

/// ffmpeg's input arguments for the source, from some time before the segment. Keeps the source's times, because the
/// position after seeking depends on the container.
fn near(job: &Job<'_>, sample: &Sample<'_>) -> Vec<OsString> {
    let from = format!("{:.6}", (sample.at - BEFORE).max(0.0));
    let seek = ["-copyts", "-ss", &from, "-noaccurate_seek", "-t"].map(OsString::from);
    let length = format!("{:.6}", sample.length + 2.0 * BEFORE + sample.at.min(BEFORE));
    let input = [OsString::from(length)].into_iter().chain(guarded(CONTAINERS).map(OsString::from));
    seek.into_iter().chain(input).chain(["-i".into(), job.source.into()]).collect()
}

/// The ffmpeg filter that selects the segment's frames from the source and prepares them like the recipe. The limits
/// are a quarter of a frame early, so that rounding never selects a neighbouring frame.
fn span(job: &Job<'_>, settings: &Encoded, sample: &Sample<'_>) -> String {
    let slack = frame(job) / 4.0;
    let (from, to) = (sample.at - slack, sample.at + sample.length - slack);
    format!(
        "setpts=PTS-{:.6}/TB,trim=start={:.6}:end={to:.6},{},trim=start={from:.6}",
        job.start,
        from - BEFORE,
        settings.filter(),
    )
}

/// Duration of a frame of the source in seconds.
fn frame(job: &Job<'_>) -> f64 {
    let (n, d) = job.frame_rate;
    if n > 0 { f64::from(d) / f64::from(n) } else { 0.04 }
}

/// The similarity of a file to the source. The file's first frame is placed at the segment's start plus `late`
/// seconds, because ffmpeg's own idea of its start depends on the order of frames.
async fn ssim(
    tools: &Toolset,
    job: &Job<'_>,
    settings: &Encoded,
    sample: &Sample<'_>,
    (media, late): (&Path, f64),
) -> Result<f64, ProcessError> {
    let graph = format!(
        "[0:{}]{}[source];[1:v:0]setpts=PTS-STARTPTS+{:.6}/TB,setsar=1,format=yuv420p[made];\
         [made][source]ssim=stats_file=-:shortest=1:ts_sync_mode=nearest",
        job.rung.stream,
        span(job, settings, sample),
        sample.at + late,
    );
    let mut running = Invocation::new(&tools.ffmpeg)
        .args(["-nostdin", "-v", "error"])
        .args(near(job, sample))
        .args(guarded(CONTAINERS))
        .args(["-i"])
        .args([media])
        .args(["-lavfi", &graph, "-f", "null", "-"])
        .confined(confinement_of(tools, &[job.source, media]))
        .start()?;
    let (stdout, stderr) = running.pipes();
    let work = async {
        let mut output = String::new();
        let mut bounded = stdout.take(limits::BLOB_BYTES as u64);
        let (read, complaints) = tokio::join!(bounded.read_to_string(&mut output), tail(stderr, |_| false));
        read.map(|_| (output, complaints))
    };
    let (output, complaints) = running.within(LIMIT, work).await??;
    running.finish(complaints).await?;
    Ok(mean(&output))
}

/// The mean of lines such as `n:1 Y:0.98 U:0.99 V:0.99 All:0.985 (18.2)`.
fn mean(output: &str) -> f64 {
    let all = output.lines().filter_map(|line| {
        line.split_whitespace().find_map(|word| word.strip_prefix("All:"))?.parse::<f64>().ok()
    });
    let (sum, count) = all.fold((0.0, 0), |(sum, count), one| (sum + one, count + 1));
    if count == 0 { 0.0 } else { sum / f64::from(count) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segments_with_much_more_loss_are_rejected() {
        let enough = |theirs, ours| Likeness { theirs, ours }.is_enough();
        assert!(enough(0.96, 0.97) && enough(0.97, 0.97) && enough(0.55, 0.7));
        assert!(!enough(0.8, 0.97) && !enough(0.3, 0.7) && !enough(0.0, 0.99));
        assert!(enough(0.97, 1.0) && !enough(0.95, 1.0));
    }

    #[test]
    fn the_mean_of_no_frames_is_zero() {
        assert!(mean("").abs() < f64::EPSILON && mean("nonsense\n").abs() < f64::EPSILON);
        let output = "n:1 Y:0.9 U:1 V:1 All:0.9 (10)\nn:2 Y:1 U:1 V:1 All:1.0 (inf)\n";
        assert!((mean(output) - 0.95).abs() < 1e-9);
    }
}
