//! Encodes one video segment, with a graphics card or with x264.

use std::{path::Path, time::Duration};

use horahora_protocol::manifest::Rendition;
use horahora_storage::tables::Failure;
use horahora_system::{
    linux::memory_file::MemoryFile,
    process::{Invocation, ProcessError},
    tools::{Toolset, hardware::Hardware},
};

use super::{
    Input, TIME_LIMIT,
    colours::Colours,
    failure, run,
    sizes::{is_for_card, is_released},
};
use crate::{
    CONTAINERS,
    codec::video_box,
    ffmpeg_reading,
    fragment::Sample,
    guarded,
    recipe::{CLEAN, FRAGMENTED},
};

/// A card that takes longer hangs, and x264 must still finish before the player gives up.
const CARD_TIME_LIMIT: Duration = Duration::from_secs(30);
/// `showall` keeps the frames of an intra refresh, which ffmpeg would drop until it has refreshed the whole picture.
/// The scaler handles a change of size. New filters would restart their count of frames, and show the rest late.
const READING: [&str; 10] = [
    "-nostdin",
    "-v",
    "error",
    "-copyts",
    "-max_error_rate",
    "1",
    "-flags2",
    "+showall",
    "-reinit_filter",
    "0",
];
/// All segments fit one init segment (`stitchable`).
const X264: &str = "libx264 -preset superfast -profile:v high -level 4.0 -bf 0 \
                    -x264-params stitchable=1:scenecut=0:keyint=infinite -crf 23";

/// Findings about a video that spare work in its next segments.
#[derive(Debug, Clone, Copy, Default)]
pub struct Hints {
    colours: Option<Colours>,
    card: CardUse,
}

/// The work that a graphics card does. Each failure moves to the next value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum CardUse {
    #[default]
    DecodesAndEncodes,
    Encodes,
    Nothing,
}

/// One segment to encode.
struct Job<'a> {
    tools: &'a Toolset,
    input: &'a Input<'a>,
    file: &'a Path,
    /// Time of the segment's start within the file, in seconds.
    start: f64,
    colours: Colours,
}

/// Returns the init segment and the frames.
pub(super) async fn encode(
    tools: &Toolset,
    input: &Input<'_>,
    hints: &mut Hints,
) -> Result<(Vec<u8>, Vec<Sample>), Failure> {
    let (bytes, start) = source_file(input).ok_or_else(|| failure("it has no readable frame"))?;
    let in_memory = MemoryFile::new(&bytes).map_err(Failure::local)?;
    drop(bytes);
    let file = in_memory.path();
    let colours = match hints.colours {
        Some(colours) => colours,
        None => *hints.colours.insert(Colours::probe(tools, file, input.source).await?),
    };
    let job = Job { tools, input, file, start, colours };
    // x264 writes every init segment, so that it is the same with any card and without one.
    let by_card = match tools.hardware.filter(|_| is_for_card(&input.rendition.id) && input.index.is_some()) {
        Some(hardware) => job.with_card(hardware, &mut hints.card).await,
        None => None,
    };
    let (init, mut frames) = match by_card {
        Some(encoded) => encoded,
        None => job.with_x264().await?,
    };
    // The player's init segment can come from another member, whose ffmpeg writes other parameter sets.
    let sets = parameter_sets(&init).ok_or_else(|| failure("it has no readable frame"))?;
    for frame in frames.iter_mut().filter(|frame| frame.is_key) {
        let delimiter = if frame.data.starts_with(&[0, 0, 0, 2, 9]) { frame.data.len().min(6) } else { 0 };
        frame.data.splice(delimiter..delimiter, sets.iter().copied());
    }
    Ok((init, frames))
}

impl Job<'_> {
    async fn with_x264(&self) -> Result<(Vec<u8>, Vec<Sample>), Failure> {
        let id = &self.input.rendition.id;
        let options: Vec<_> = READING.into_iter().chain(is_released(id).then_some("-noautorotate")).collect();
        let encoder = format!("{X264} {}", if is_for_card(id) { "-tag:v avc3" } else { "" });
        let ffmpeg = ffmpeg_reading(self.tools, &options, self.file).args(self.output_args("", &encoder));
        run(ffmpeg, TIME_LIMIT).await.map_err(failure)
    }

    /// `None` if the card cannot encode this video.
    async fn with_card(&self, hardware: Hardware, card: &mut CardUse) -> Option<(Vec<u8>, Vec<Sample>)> {
        let rate = self.input.rendition.bandwidth * 2 / 3;
        let encoder = format!("{} -profile:v high -level 40 -g 1000 -b:v {rate}", hardware.encoder());
        while *card != CardUse::Nothing {
            let decodes = *card == CardUse::DecodesAndEncodes;
            let ffmpeg = Invocation::new(&self.tools.ffmpeg)
                .args(READING)
                .args(hardware.before_input())
                .args(if decodes { ["-hwaccel", decoder(hardware)].to_vec() } else { Vec::new() })
                .args(guarded(CONTAINERS))
                .args(["-i"])
                .args([self.file])
                .args(self.output_args(hardware.upload(), &encoder))
                .confined(Hardware::confinement(self.tools, self.file));
            let error = match run(ffmpeg, CARD_TIME_LIMIT).await {
                Ok((init, frames)) if self.is_complete(&init, &frames) => return Some((init, frames)),
                Ok(_) => ProcessError::EndedEarly("frames are missing or out of order".to_owned()),
                Err(error) => error,
            };
            if decodes && !matches!(error, ProcessError::TimedOut(_)) {
                tracing::debug!(encoder = hardware.name(), "graphics card could not decode a video: {error}");
                *card = CardUse::Encodes;
            } else {
                tracing::warn!(
                    encoder = hardware.name(),
                    "graphics card failed; using x264 for this video: {error}"
                );
                *card = CardUse::Nothing;
            }
        }
        None
    }

    fn is_complete(&self, init: &[u8], frames: &[Sample]) -> bool {
        frames.len() as u64 == self.input.count()
            && frames[0].is_key
            && frames.is_sorted_by_key(|frame| frame.shown)
            && parameter_sets(init).is_some()
    }

    /// A segment has exactly the announced frames: the first and the last one are repeated if necessary.
    fn output_args(&self, upload: &str, encoder: &str) -> Vec<String> {
        let Rendition { width, height, bandwidth, frame_rate: (timescale, frame_ticks), .. } =
            *self.input.rendition;
        let (range, colours) = match is_released(&self.input.rendition.id) {
            true => ("", self.colours.released_filter()),
            false => (":out_range=tv", self.colours.filter()),
        };
        let (start, frames) = (self.start, self.input.count());
        let args = format!(
            "-map 0:v:0 -vf setpts=PTS-{start:.6}/TB,fps={timescale}/{frame_ticks}:start_time=0:eof_action=pass,\
             scale={width}:{height}:flags=bilinear{range},{colours}setsar=1,format=yuv420p,tpad=stop=-1:stop_mode=clone,\
             setpts=N{upload} -r {timescale}/{frame_ticks} -frames:v {frames} -c:v {encoder} -maxrate {bandwidth} \
             -bufsize {bandwidth} {CLEAN} -video_track_timescale {timescale} -movflags +frag_custom{FRAGMENTED} -f mp4 pipe:1"
        );
        args.split_whitespace().map(str::to_owned).collect()
    }
}

/// The file for ffmpeg, and the time of the segment's start in it. No frame is shown before it is decoded, because ffmpeg would
/// then shift the times.
fn source_file(input: &Input<'_>) -> Option<(Vec<u8>, f64)> {
    let mut frames = input.samples().to_vec();
    let mut times: Vec<i64> = frames.iter().map(|frame| frame.shown).collect();
    times.sort_unstable();
    let (first, last) = (*times.first()?, *times.last()?);
    let delay = frames.iter().zip(&times).map(|(frame, decoded)| decoded - frame.shown).max()?;
    for (number, frame) in frames.iter_mut().enumerate() {
        frame.shown += delay - first;
        let gap = times.get(number + 1).map_or(frame.duration.into(), |next| next - times[number]);
        frame.duration = u32::try_from(gap).ok()?.max(1);
    }
    let timescale = f64::from(input.source.timescale);
    let start = input.ticks.start as f64 / f64::from(input.rendition.timescale);
    // During a still picture, the last frame is from before the segment.
    let start = start.min(last as f64 / timescale) + (delay - first) as f64 / timescale;
    Some((input.file(0, &frames), start))
}

/// ffmpeg's name of the card's decoder. Quick Sync decodes through VAAPI on Linux.
fn decoder(hardware: Hardware) -> &'static str {
    match hardware {
        Hardware::Nvenc => "cuda",
        Hardware::Qsv | Hardware::Vaapi(..) => "vaapi",
    }
}

/// The parameter sets of an init segment, in the form that they have within a frame. Source: ISO/IEC 14496-15, 5.3.3.1.
fn parameter_sets(init: &[u8]) -> Option<Vec<u8>> {
    let (mut rest, mut sets) = (video_box(init, b"avcC")?.get(5..)?, Vec::new());
    // Sequence parameter sets come first, then those of pictures.
    for mask in [0x1f_u8, 0xff] {
        let count = *rest.split_off_first()? & mask;
        for _ in 0..count {
            let length = u16::from_be_bytes(rest.split_off(..2)?.try_into().ok()?);
            sets.extend(u32::from(length).to_be_bytes());
            sets.extend(rest.split_off(..usize::from(length))?);
        }
    }
    (!sets.is_empty()).then_some(sets)
}
