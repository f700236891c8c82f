//! Makes a rendition with one ffmpeg process. Its fragmented MP4 output is split, hashed and stored as it arrives.
//! Progress arrives through standard error.

use std::{ops::Range, path::Path, time::Duration};

use horahora_protocol::{
    Cid, Codec,
    manifest::{Blob, MediaKind, Recipe, Rendition, Segment},
};
use horahora_storage::{
    blobs::{Blobs, journal::Journal},
    tables::{Code, Failure},
};
use horahora_system::{
    linux::streams::enlarge_pipe,
    process::{Invocation, ProcessError, tail},
    tools::{Toolset, hardware::Hardware},
};
use tokio::{
    io::{AsyncRead, AsyncReadExt},
    sync::{Notify, mpsc},
};

use super::{
    CONTAINERS, codec, confinement, guarded,
    ladder::{How, Rung},
    probe::{HEADER_ALONE, has_streams_in_header},
    split::{Piece, Splitter, shown},
};

/// Time without any progress after which ffmpeg is stopped.
const STALL_LIMIT: Duration = Duration::from_secs(1_800);
/// A file of a few bytes can describe an endless video. Positions beyond this many seconds are no progress.
const MAX_POSITION: f64 = 48.0 * 3600.0;
const READ_BYTES: usize = 1 << 18;
/// Segments up to this size are stored while the next one arrives. Larger ones are stored first, to limit memory use.
const AHEAD_BYTES: usize = 2 << 20;
/// Queue size between two threads of ffmpeg. With the default of 8, copying spends half of its time on waking
/// threads.
const WAITING_PACKETS: &str = "64";

/// An event while a rendition is made.
#[derive(Debug)]
pub enum Step<'a> {
    /// The init segment is stored. Contains the rendition with an empty list of segments.
    Begun(&'a Rendition),
    /// Another segment is stored. Contains its index.
    Grown(u32, Segment),
    /// Position in the source in seconds.
    At(f64),
}

/// The input and output of an encoding.
#[derive(Debug)]
pub struct Job<'a> {
    pub source: &'a Path,
    pub rung: &'a Rung,
    /// Frame rate of the source, for renditions that keep it.
    pub frame_rate: (u32, u32),
    /// The time of the source in seconds at which the video begins.
    pub start: f64,
    /// Expected duration of the rendition in seconds, 0 if unknown.
    pub duration: f64,
    /// Whether the header of an MP4 source describes the stream completely, so that ffmpeg can copy it without reading packets
    /// first.
    pub described: bool,
}

/// Makes a rendition and reports every step.
///
/// # Errors
/// [`Code::Damaged`] if ffmpeg cannot read the source, [`Code::LocalIo`] if the disk fails, [`Code::DiskFull`] if it
/// is full, and [`Code::ToolBroken`] if ffmpeg does not run.
pub async fn encode(
    tools: &Toolset,
    blobs: &Blobs,
    journal: &Journal,
    job: &Job<'_>,
    mut report: impl FnMut(Step<'_>) -> Result<(), Failure> + Send,
) -> Result<Rendition, Failure> {
    let hardware = job.rung.hardware();
    let mut running = Invocation::new(&tools.ffmpeg)
        .args(["-nostdin", "-v", "error", "-progress", "pipe:2", "-stats_period", "0.5"])
        .args(hardware.map_or_else(Vec::new, Hardware::before_input))
        .args(guarded(CONTAINERS))
        .args((job.described && has_streams_in_header(job.source).await).then_some(HEADER_ALONE))
        .args(job.rung.input_args())
        // Drop incomplete frames at the end of damaged files, because they make players stop.
        .args(["-fflags", "+bitexact+discardcorrupt", "-i"])
        .args([job.source])
        .args(["-thread_queue_size", WAITING_PACKETS])
        .args(job.rung.output_args())
        .args(["pipe:1"])
        // SVT-AV1 logs its own messages as errors by default.
        .env("SVT_LOG", "1")
        .confined(match hardware {
            Some(_) => Hardware::confinement(tools, job.source),
            None => confinement(tools, job.source),
        })
        .start()
        .map_err(broken)?;
    let (stdout, stderr) = running.pipes();
    enlarge_pipe(&stdout);
    let (position, mut positions) = tokio::sync::watch::channel(0.0);
    let mut in_progress =
        RenditionInProgress { recipe: recipe(tools, &job.rung.args()), job, rendition: None, latest: None };
    let ((pieces, mut cut), kept) = (mpsc::channel(1), Notify::new());
    let keep = async {
        loop {
            tokio::select! {
                piece = cut.recv() => match piece {
                    Some(piece) => {
                        let heavy = is_heavy(&piece);
                        in_progress.take(piece, blobs, journal, &mut report).await?;
                        if heavy {
                            kept.notify_one();
                        }
                    }
                    None => return in_progress.list_latest(None, &mut report),
                },
                Ok(()) = positions.changed() => {
                    let at = *positions.borrow_and_update();
                    report(Step::At(at))?;
                }
            }
        }
    };
    let read = async { tokio::try_join!(split(stdout, pieces, &kept), keep).map(|(whole, ())| whole) };
    let complaints = tail(stderr, |line| progress_line(line, &position));

    let work = async {
        tokio::pin!(read, complaints);
        // If storing fails, keep reading ffmpeg's errors, so that it does not block on a full pipe.
        tokio::select! {
            biased;
            failed = &mut read => match failed {
                Ok(whole) => (Ok(whole), complaints.await),
                Err(error) => (Err(error), String::new()),
            },
            text = &mut complaints => (read.await, text),
        }
    };
    let (kept, complaints) = tokio::select! {
        done = work => done,
        () = until_stalled(position.subscribe()) => return Err(broken(ProcessError::TimedOut(STALL_LIMIT))),
    };
    let whole = kept?;
    match running.finish(complaints).await {
        Ok(()) => in_progress.finish(whole),
        // Keep what ffmpeg made before it failed.
        Err(error @ ProcessError::Failed { .. }) => in_progress.finish(whole).map_err(|_| broken(error)),
        Err(error) => Err(broken(error)),
    }
}

async fn until_stalled(mut position: tokio::sync::watch::Receiver<f64>) {
    let mut last = 0.0;
    while let Ok(Ok(at)) =
        tokio::time::timeout(STALL_LIMIT, position.wait_for(|at| *at > last && *at < MAX_POSITION))
            .await
            .map(|at| at.map(|at| *at))
    {
        last = at;
    }
}

/// Splits ffmpeg's output and stays one piece ahead of storing. Returns whether the last piece is complete.
async fn split(
    mut output: impl AsyncRead + Unpin,
    pieces: mpsc::Sender<Piece>,
    kept: &Notify,
) -> Result<bool, Failure> {
    let (mut buffer, mut splitter) = (vec![0; READ_BYTES], Splitter::default());
    loop {
        match output.read(&mut buffer).await.map_err(|error| broken(error.into()))? {
            0 => return Ok(splitter.is_empty()),
            count => {
                let cut = splitter.push(&buffer[..count]);
                for piece in cut.map_err(|error| Failure::new(Code::ToolBroken, error.to_string()))? {
                    let heavy = is_heavy(&piece);
                    // Sending fails only if storing has failed. That error is reported instead.
                    let _ = pieces.send(piece).await;
                    // Wait until this piece is being stored. After a large piece, also wait until it has left the
                    // memory.
                    let _ = pieces.reserve().await;
                    if heavy {
                        kept.notified().await;
                    }
                }
            }
        }
    }
}

fn is_heavy(piece: &Piece) -> bool {
    matches!(piece, Piece::Segment { bytes, .. } if bytes.len() > AHEAD_BYTES)
}

struct RenditionInProgress<'a> {
    recipe: Recipe,
    job: &'a Job<'a>,
    rendition: Option<Rendition>,
    /// A stored segment that is not listed yet, with its times.
    latest: Option<(Blob, Range<u64>)>,
}

impl RenditionInProgress<'_> {
    async fn take(
        &mut self,
        piece: Piece,
        blobs: &Blobs,
        journal: &Journal,
        report: &mut impl FnMut(Step<'_>) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        match piece {
            Piece::Init(bytes) => {
                let size = bytes.len() as u64;
                let begun = self.begin(&bytes)?;
                let cid = keep(blobs, journal, bytes).await?;
                begun.init = Blob { cid, bytes: size };
                begun.bytes = size;
                report(Step::Begun(begun))
            }
            Piece::Segment { bytes, time, duration } => {
                let is_copied_video = matches!(self.job.rung.how, How::CopyVideo { .. });
                let times = is_copied_video.then(|| shown(&bytes)).flatten().unwrap_or(time..time + duration);
                self.list_latest(Some(times.start), report)?;
                let size = bytes.len() as u64;
                self.latest = Some((Blob { cid: keep(blobs, journal, bytes).await?, bytes: size }, times));
                // Only the next segment tells how long the last frame of a copy is shown.
                if is_copied_video { Ok(()) } else { self.list_latest(None, report) }
            }
        }
    }

    /// Adds the latest segment to the rendition. It lasts until `next` begins, if there is one.
    fn list_latest(
        &mut self,
        next: Option<u64>,
        report: &mut impl FnMut(Step<'_>) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let Some((Blob { cid, bytes }, times)) = self.latest.take() else { return Ok(()) };
        let rendition = self.rendition.as_mut().ok_or_else(|| damaged("it has no header"))?;
        let duration = next.unwrap_or(times.end).saturating_sub(times.start).max(1);
        let (segment, n) = (Segment { cid, bytes, duration }, rendition.segments.len());
        rendition.segments.push(segment);
        rendition.bytes += bytes;
        if n == 0 {
            (rendition.start, rendition.bandwidth) = (times.start, peak_bandwidth(rendition));
            report(Step::Begun(&Rendition { segments: Vec::new(), ..rendition.clone() }))?;
        }
        report(Step::Grown(u32::try_from(n).unwrap_or(u32::MAX), segment))
    }

    fn begin(&mut self, init: &[u8]) -> Result<&mut Rendition, Failure> {
        let track = codec::read_init(init).ok_or_else(|| {
            Failure::new(Code::ToolBroken, "ffmpeg wrote a codec that players do not support.")
        })?;
        let frame_rate = match (&self.job.rung.how, self.job.rung.kind) {
            (How::Encoded(settings), _) => settings.frame_rate.unwrap_or(self.job.frame_rate),
            (_, MediaKind::Video) => self.job.frame_rate,
            (_, MediaKind::Audio) => (0, 1),
        };
        Ok(self.rendition.insert(Rendition {
            id: self.job.rung.id.clone(),
            kind: self.job.rung.kind,
            recipe: self.recipe.clone(),
            codecs: track.codecs,
            width: match self.job.rung.how {
                How::CopyVideo { width: Some(width), .. } => width,
                _ => track.width,
            },
            height: track.height,
            frame_rate,
            sample_rate: track.sample_rate,
            channels: track.channels,
            lang: self.job.rung.lang.clone(),
            name: self.job.rung.name.clone(),
            bandwidth: 0,
            bytes: 0,
            timescale: track.timescale,
            start: 0,
            missing_ms: 0,
            loudness: None,
            init: Blob { cid: Cid::of(Codec::Raw, init), bytes: 0 },
            segments: Vec::new(),
        }))
    }

    /// Completes the rendition. ffmpeg's exit status does not show whether the end of the source was missing, so
    /// compare the durations.
    fn finish(self, whole: bool) -> Result<Rendition, Failure> {
        let mut rendition = self.rendition.ok_or_else(|| damaged("it contains no readable data"))?;
        if !whole || rendition.segments.is_empty() {
            return Err(damaged("it contains no readable data"));
        }
        rendition.missing_ms = missing_ms(end(&rendition), self.job.duration);
        rendition.bandwidth = peak_bandwidth(&rendition);
        Ok(rendition)
    }
}

/// The time in seconds at which a rendition ends.
pub(crate) fn end(rendition: &Rendition) -> f64 {
    (rendition.start + rendition.ticks()) as f64 / f64::from(rendition.timescale)
}

/// The milliseconds that a stream lacks if it ends at `end` instead of `wanted`. Lengths in headers are only roughly right.
pub(crate) fn missing_ms(end: f64, wanted: f64) -> u64 {
    if end < wanted - (wanted * 0.02).max(1.0) { ((wanted - end) * 1000.0) as u64 } else { 0 }
}

async fn keep(blobs: &Blobs, journal: &Journal, bytes: Vec<u8>) -> Result<Cid, Failure> {
    blobs.put(Codec::Raw, bytes.into(), Some(journal)).await.map_err(Failure::local)
}

fn peak_bandwidth(rendition: &Rendition) -> u64 {
    let bits = |s: &Segment| s.bytes * 8 * u64::from(rendition.timescale) / s.duration.max(1);
    rendition.segments.iter().map(bits).max().unwrap_or(0).max(1)
}

/// The recipe for a manifest: tool, version and arguments.
#[must_use]
pub fn recipe(tools: &Toolset, args: &[String]) -> Recipe {
    let version = tools.versions.get("ffmpeg").map_or("unknown", String::as_str);
    Recipe { tool: format!("ffmpeg {version}"), args: args.to_vec() }
}

fn damaged(why: &str) -> Failure {
    Failure::new(Code::Damaged, format!("The file is damaged: {why}."))
}

fn broken(error: ProcessError) -> Failure {
    match error {
        ProcessError::Failed { tail, .. } => {
            damaged(&format!("ffmpeg cannot read it ({})", tail.lines().next_back().unwrap_or("no reason")))
        }
        error => Failure::new(Code::ToolBroken, format!("ffmpeg did not run: {error}.")),
    }
}

/// Reads the `key=value` lines of `-progress`. Returns false for all other lines, which are error messages.
fn progress_line(line: &str, position: &tokio::sync::watch::Sender<f64>) -> bool {
    const KEYS: [&str; 12] = [
        "frame",
        "fps",
        "bitrate",
        "total_size",
        "out_time",
        "out_time_us",
        "out_time_ms",
        "dup_frames",
        "drop_frames",
        "speed",
        "progress",
        "stream_0_0_q",
    ];
    let Some((key, value)) = line.split_once('=') else { return false };
    if key == "out_time_us"
        && let Ok(microseconds) = value.trim().parse::<f64>()
    {
        position.send_replace(microseconds.max(0.0) / 1e6);
    }
    KEYS.contains(&key)
}
