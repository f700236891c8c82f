//! Reads the properties of a media file with ffprobe.

use std::{path::Path, sync::Arc, time::Duration};

use horahora_protocol::manifest::Chapter;
use horahora_storage::tables::{Code, Failure};
use horahora_system::{
    boxed,
    process::{Invocation, ProcessError},
    tools::Toolset,
};
use tokio::io::AsyncReadExt;

use super::{CONTAINERS, confinement, guarded, remember::remembered, timeline::Placement};

pub(crate) mod checks;
mod index;
pub(crate) mod needed;
mod report;
mod shape;
mod sound;
mod tags;
mod timing;

use report::Report;
pub use report::UNDECODABLE;
pub(crate) use sound::Sound;
pub use tags::{Header, description, header, tags};
pub use timing::{Packets, Timing};

const TIMEOUT: Duration = Duration::from_secs(600);
const REPORT_BYTES: usize = 4 << 20;
/// One question for the properties and the tags of a file, so that one answer is remembered for both.
const REPORT: [&str; 7] =
    ["-v", "error", "-of", "json=compact=1", "-show_streams", "-show_format", "-show_chapters"];
/// Maximum number of pixels in a frame. 8K video has half as many.
const PIXELS: u64 = 1 << 26;
/// Lets ffmpeg and ffprobe start without decoding a second of each stream first.
pub(super) const HEADER_ALONE: &str = "-nofind_stream_info";
/// Leaves out the damaged packets that renditions lack too.
const WHOLE_PACKETS: [&str; 2] = ["-fflags", "+discardcorrupt"];
/// Text in ffprobe's output if the container changes the description of a stream midway.
const RENEWED: &str = "New Extradata";
/// Containers whose timestamps may jump, and in which ffmpeg takes the start of the streams that it reads for zero.
const BROADCAST: [&str; 6] = ["mpegts", "mpeg", "ogg", "live_flv", "dhav", "ty"];
/// Audio formats that do not say when their first sample is due.
const WITHOUT_TIMESTAMPS: [&str; 7] = ["aac", "mp3", "ac3", "eac3", "flac", "wav", "dts"];

/// The properties of a media file.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Probe {
    /// The video stream to show, or `None` for audio files.
    pub video: Option<VideoStream>,
    /// Indexes of the other video streams that ffmpeg can decode, such as further camera angles.
    pub other_videos: Vec<u32>,
    /// The audio streams, with the default one first. Empty for silent videos. Streams that ffmpeg cannot decode are left
    /// out, unless there are no others.
    pub audio: Vec<AudioStream>,
    /// The subtitle streams that contain text.
    pub texts: Vec<TextStream>,
    pub chapters: Vec<Chapter>,
    /// Whether the file has a cover image, as music files do.
    pub cover: bool,
    /// Duration in seconds, 0 if unknown.
    pub duration: f64,
    /// Time of the first sample in seconds. ffmpeg shifts it to 0.
    pub start: f64,
    /// ffmpeg's name of the container, for example `mpegts`.
    pub container: String,
    /// Displayed width of the video before any rotation, if its pixels are far from square.
    pub stretched_width: Option<u32>,
    /// Length in seconds of the frames that a decoder holds back in order to show them in their order.
    pub decoder_delay: f64,
}

impl Probe {
    pub(crate) fn is_broadcast(&self) -> bool {
        BROADCAST.contains(&self.container.as_str())
    }

    /// Whether the timestamps can restart or leap, as in recordings.
    #[must_use]
    pub fn can_jump(&self) -> bool {
        self.is_broadcast() || self.container == "flv"
    }

    pub(crate) fn has_timestamps(&self) -> bool {
        !WITHOUT_TIMESTAMPS.contains(&self.container.as_str())
    }
}

#[derive(Debug, Clone, PartialEq)]
pub struct VideoStream {
    /// Index of the stream in the file.
    pub index: u32,
    /// ffmpeg's name of the codec, for example `h264`.
    pub codec: String,
    /// ffmpeg's name of the pixel format, for example `yuv420p`.
    pub pixels: String,
    /// Displayed width in square pixels, after rotation.
    pub width: u32,
    /// Displayed height, after rotation.
    pub height: u32,
    /// Whether the displayed size differs from the coded one, because the video is rotated or has non-square pixels.
    pub transformed: bool,
    /// Whether a copy looks right all the same: any rotation is by right angles.
    pub is_shown_by_players: bool,
    pub interlaced: bool,
    pub light: Light,
    /// Whether it names its colour matrix. If not, players guess it from the height.
    pub has_colour_tags: bool,
    /// Average frame rate as a fraction `(n, d)`.
    pub frame_rate: (u32, u32),
    /// Whether the file declares a variable frame rate.
    pub uneven: bool,
    /// Start time in seconds, relative to the start of the file.
    pub start: f64,
    /// Duration in seconds, 0 if the container does not have it.
    pub duration: f64,
}

impl VideoStream {
    /// Whether the frame rate is variable, as declared by the file or found in its frames.
    #[must_use]
    pub fn is_uneven(&self, timing: &Timing) -> bool {
        let (n, d) = self.frame_rate;
        self.uneven || timing.longest * f64::from(n) > 1.5 * f64::from(d)
    }
}

/// The transfer function of a video, which defines its brightness range. Source for the two HDR ones: ITU-R BT.2100.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Light {
    /// Standard dynamic range, which every screen can show.
    #[default]
    Standard,
    /// HDR with the perceptual quantizer (HDR10).
    Pq,
    /// HDR with hybrid log-gamma.
    Hlg,
}

#[derive(Debug, Clone, PartialEq)]
pub struct AudioStream {
    /// Index of the stream in the file.
    pub index: u32,
    /// ffmpeg's name of the codec, for example `aac`.
    pub codec: String,
    /// ffmpeg's name of the profile, for example `LC`.
    pub profile: String,
    /// Whether the codec parameters are in each packet, as in broadcast streams, and not in the file's header, as in
    /// MP4.
    pub described_in_packets: bool,
    /// The findings from its packets. [`probe`] leaves it empty.
    pub timing: SoundTiming,
    /// Number of streams that were left out between the first audio stream and this one. They count in the ids of renditions.
    pub skipped_before: usize,
    pub channels: u32,
    /// Samples per second.
    pub sample_rate: u32,
    /// Start time in seconds, relative to the start of the file.
    pub start: f64,
    /// Duration in seconds, 0 if the container does not have it.
    pub duration: f64,
    /// Language tag, if the file has one.
    pub lang: Option<String>,
    /// Name of the stream, if the file has one.
    pub name: Option<String>,
}

impl AudioStream {
    /// Whether browsers can decode it.
    #[must_use]
    pub fn has_browser_codec(&self) -> bool {
        match self.codec.as_str() {
            "aac" => self.profile == "LC" && matches!(self.channels, 1 | 2 | 6 | 8),
            "opus" | "flac" => matches!(self.channels, 1 | 2 | 6),
            _ => false,
        }
    }
}

/// An audio stream on the timeline of its video. Times are in seconds.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct SoundTiming {
    pub placement: Placement,
    /// The time at which the first sample belongs.
    pub first_sample: f64,
    /// The time from which on a copy can use the packets.
    pub usable_from: f64,
    /// The largest shift that gaps and overlaps would cause in a copy. Infinite if the format changes.
    pub drift: f64,
    /// The end of the last packet, 0 if the packets were not listed.
    pub end: f64,
}

/// A subtitle stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextStream {
    /// Index of the stream in the file.
    pub index: u32,
    /// Language tag, if the file has one.
    pub lang: Option<String>,
    /// The title, or the purpose of a stream without one.
    pub title: Option<String>,
}

/// Reads the properties of `file`.
///
/// # Errors
/// [`Code::NotMedia`] if the file has neither video nor audio or is too large to display, [`Code::ToolBroken`] if
/// ffprobe does not run.
#[boxed]
pub async fn probe(tools: &Toolset, file: &Path) -> Result<Probe, Failure> {
    let json = ask(tools, &REPORT, file, REPORT_BYTES).await?;
    let report: Report = serde_json::from_slice(&json).map_err(|error| {
        Failure::new(Code::ToolBroken, format!("could not read ffprobe's output: {error}"))
    })?;
    let probe = report.read();
    if probe.video.is_none() && probe.audio.is_empty() {
        return Err(Failure::new(Code::NotMedia, "The file contains neither video nor audio."));
    }
    if let Some(video) = probe.video.as_ref().filter(|v| u64::from(v.width) * u64::from(v.height) > PIXELS) {
        let why = format!(
            "The video has {} x {} pixels, which is more than players can show.",
            video.width, video.height
        );
        return Err(Failure::new(Code::NotMedia, why));
    }
    Ok(probe)
}

/// Returns the output of ffprobe for a file, with at most `cap` bytes.
pub(crate) async fn ask(
    tools: &Toolset,
    args: &[&str],
    file: &Path,
    cap: usize,
) -> Result<Arc<[u8]>, Failure> {
    remembered(args, file, ffprobe(tools, args, file).output(TIMEOUT, cap)).await.map_err(not_media)
}

fn ffprobe(tools: &Toolset, args: &[&str], file: &Path) -> Invocation {
    let ffprobe = Invocation::new(&tools.ffprobe).args(guarded(CONTAINERS)).args(args);
    ffprobe.args(["-i"]).args([file]).confined(confinement(tools, file))
}

/// Whether a file belongs to the MP4 family: its first box is `ftyp` (ISO/IEC 14496-12, 4.3). The header of such
/// files lists all streams, so nothing has to be decoded to find them.
pub(super) async fn has_streams_in_header(file: &Path) -> bool {
    let mut head = [0; 8];
    let read = async { tokio::fs::File::open(file).await?.read_exact(&mut head).await };
    read.await.is_ok() && &head[4..] == b"ftyp"
}

fn not_media(error: ProcessError) -> Failure {
    match error {
        ProcessError::Failed { tail, .. } => Failure::new(
            Code::NotMedia,
            format!(
                "ffmpeg cannot open the file as video or audio ({}). Check that it plays in a video player.",
                tail.lines().next_back().unwrap_or("no reason")
            ),
        ),
        ProcessError::TooMuchOutput(_) => {
            Failure::new(Code::NotMedia, "The file has too many streams or frames.")
        }
        error => Failure::new(Code::ToolBroken, format!("ffprobe did not run: {error}")),
    }
}
