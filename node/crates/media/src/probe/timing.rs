//! Times and sizes of a video's frames. They come from the index of an MP4 file if possible, otherwise from ffprobe's
//! list of packets.

use std::{cmp::Reverse, ops::Range, path::Path};

use horahora_storage::tables::Failure;
use horahora_system::{boxed, tasks::spawn_blocking, tools::Toolset};

use super::{HEADER_ALONE, RENEWED, VideoStream, WHOLE_PACKETS, ask, has_streams_in_header, index, shape};
use crate::timeline::{
    Placement,
    jumps::{Run, Runs},
};

/// ffmpeg's stream specifier for the first video stream that is not a cover image.
const FIRST_PICTURE: &str = "V:0";
/// Number of key frames from which the most detailed one is chosen.
const CANDIDATES: usize = 5;
/// Maximum output of ffprobe: the packets of 24 hours of video.
const PACKET_BYTES: usize = 256 << 20;
/// Seconds by which a frame must outlast the shortest ones to count as a pause.
const PAUSE: f64 = 0.1;
/// Number of frames at the end that can be hidden only because their edit list is rounded.
const ROUNDED_FRAMES: usize = 2;

/// Times and sizes of a video's frames. Times are in seconds.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Timing {
    /// Times of the key frames, in order.
    pub keys: Vec<f64>,
    /// Sizes of the key frames in bytes.
    pub key_bytes: Vec<u64>,
    /// Sizes of the key frames in bytes, each with the frames up to the next one.
    pub gop_bytes: Vec<u64>,
    /// Number of frames from each key frame to the next.
    pub gop_frames: Vec<u32>,
    /// Longest time between two frames.
    pub longest: f64,
    /// The times during which a frame stays much longer than others.
    pub pauses: Vec<Range<f64>>,
    /// The end of the last frame that is shown.
    pub end: f64,
    /// Whether frames are stored in another order than they are shown.
    pub is_reordered: bool,
    /// Whether frames after the first key frame are shown before it. They need frames that the file lacks.
    pub has_leading_frames: bool,
    /// Whether an edit list hides frames at the end, and whether it hides some in the middle.
    pub hides_end: bool,
    pub hides_middle: bool,
    /// Total size of all frames in bytes.
    pub bytes: u64,
    /// Width and height into which all parts of the video fit, if their aspect ratios differ.
    pub canvas: Option<(u32, u32)>,
    /// Whether a copy would lose a later description of the frames.
    pub loses_description: bool,
    pub placement: Placement,
}

impl Timing {
    /// Summarises frames in the order of the file. Times are relative to `start`.
    fn of(frames: &[Frame], start: f64) -> Self {
        let shown = |frame: &Frame| frame.shown.map(|time| time - start);
        let visible = frames.iter().filter(|frame| !frame.is_hidden);
        let mut all: Vec<f64> =
            visible.filter_map(|frame| Some(frame.shown.or(frame.decoded)? - start)).collect();
        let is_reordered = !all.is_sorted();
        let mut keys: Vec<(f64, u64, u64, u32)> = Vec::new();
        for frame in frames {
            keys.extend(shown(frame).filter(|_| frame.key).map(|time| (time, frame.bytes, 0, 0)));
            if let Some((.., gop_bytes, gop_frames)) = keys.last_mut() {
                *gop_bytes += frame.bytes;
                *gop_frames += 1;
            }
        }
        let mut from_first_key = frames.iter().skip_while(|frame| !frame.key).filter_map(shown);
        let has_leading_frames =
            from_first_key.next().is_some_and(|key| from_first_key.any(|time| time < key));
        keys.sort_by(|a, b| a.0.total_cmp(&b.0));
        all.sort_by(f64::total_cmp);
        let steps = || all.windows(2).map(|pair| pair[0]..pair[1]).filter(|step| !step.is_empty());
        let lengths = || steps().map(|step| step.end - step.start);
        let shortest = lengths().fold(f64::MAX, f64::min);
        let (first, last) = all.first().copied().zip(all.last().copied()).unwrap_or_default();
        let hidden = || frames.iter().filter(|frame| frame.is_hidden).filter_map(shown);
        let (keys, key_bytes, gop_bytes, gop_frames) = keys.into_iter().collect();
        Self {
            keys,
            key_bytes,
            gop_bytes,
            gop_frames,
            longest: lengths().fold(0.0, f64::max),
            pauses: steps().filter(|step| step.end - step.start > shortest + PAUSE).collect(),
            end: last + lengths().rev().take(2).reduce(f64::min).unwrap_or(0.0),
            is_reordered,
            has_leading_frames,
            hides_end: hidden().filter(|time| *time > last).count() > ROUNDED_FRAMES,
            hides_middle: hidden().any(|time| first < time && time < last),
            bytes: frames.iter().map(|frame| frame.bytes).sum(),
            ..Self::default()
        }
    }

    /// The video stream with the size of the canvas, if there is one.
    #[must_use]
    pub fn on_canvas(&self, video: &VideoStream) -> VideoStream {
        let (width, height) = self.canvas.unwrap_or((video.width, video.height));
        VideoStream { width, height, ..video.clone() }
    }

    /// Longest time from one key frame to the next or to the end, in seconds. 0 without key frames.
    #[must_use]
    pub fn longest_gop(&self, duration: f64) -> f64 {
        let first = self.keys.first().copied().unwrap_or_default();
        let ends = self.keys.iter().skip(1).copied().chain([duration.max(first)]);
        self.keys.iter().zip(ends).map(|(from, to)| to - from).fold(0.0, f64::max)
    }

    /// The largest of the next few key frames from this time on. It has the most detail: black or fading frames are
    /// very small.
    #[must_use]
    pub fn richest_key(&self, from: f64) -> Option<f64> {
        let after = self.keys.iter().zip(&self.key_bytes).filter(|(at, _)| **at >= from).take(CANDIDATES);
        // The first one, if several have the same size.
        after.min_by_key(|(_, bytes)| Reverse(**bytes)).map(|(at, _)| *at)
    }
}

/// A frame, as listed by the container.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Frame {
    /// Display time in seconds. Old containers have only decoding times.
    pub shown: Option<f64>,
    /// Decoding time in seconds.
    pub decoded: Option<f64>,
    /// Position in the file of the frame or of its container header.
    pub at: Option<u64>,
    pub bytes: u64,
    /// Whether it is a key frame, at which decoding can start.
    pub key: bool,
    /// Whether an edit list leaves it out.
    pub is_hidden: bool,
}

/// The frames of a video stream.
#[derive(Debug)]
pub struct Packets {
    pub(super) frames: Vec<Frame>,
    stream: Option<u32>,
    /// Whether the container changes the description of the video midway.
    renewed: bool,
}

impl Packets {
    /// Lists the frames of the stream that is probably the video. It does not need the result of ffprobe, so both can
    /// run at the same time.
    ///
    /// # Errors
    /// If ffprobe cannot read the file or does not run.
    #[boxed]
    pub async fn of_file(tools: &Toolset, file: &Path) -> Result<Self, Failure> {
        match Self::indexed(file).await {
            Some(found) => Ok(found),
            None => Self::of(tools, file, FIRST_PICTURE).await,
        }
    }

    /// Reads the frames from the file's index, which takes equally long for short and long videos. Returns `None` if
    /// there is no index or if ffmpeg could see other times.
    pub async fn indexed(file: &Path) -> Option<Self> {
        let file = file.to_owned();
        let (stream, frames) = spawn_blocking(move || index::first_picture(&file)).await.ok()??;
        Some(Self { frames, stream: Some(stream), renewed: false })
    }

    /// These packets if they are those of `video`, and otherwise its packets.
    ///
    /// # Errors
    /// If ffprobe cannot read the file or does not run.
    pub(crate) async fn or_those_of(
        self,
        tools: &Toolset,
        file: &Path,
        video: &VideoStream,
    ) -> Result<Self, Failure> {
        if self.stream == Some(video.index) {
            Ok(self)
        } else {
            Self::of(tools, file, &video.index.to_string()).await
        }
    }

    /// The time of the first key frame.
    pub(crate) fn first_key(&self) -> Option<f64> {
        self.frames.iter().find(|frame| frame.key)?.shown
    }

    /// Whether an edit list hides frames.
    pub(crate) fn is_trimmed(&self) -> bool {
        self.frames.iter().any(|frame| frame.is_hidden)
    }

    /// Seconds from decoding the first frame to showing it.
    pub(crate) fn first_delay(&self) -> f64 {
        self.frames.first().and_then(|frame| Some(frame.shown? - frame.decoded?)).unwrap_or(0.0)
    }

    /// The frames between the jumps of their timestamps. `length` is that of one frame in seconds.
    pub(crate) fn runs(&self, length: f64) -> Vec<Run> {
        let mut runs = Runs::default();
        for frame in &self.frames {
            runs.push(
                frame.decoded.map(|decoded| (decoded, frame.shown.unwrap_or(decoded))),
                length,
                frame.at,
            );
        }
        runs.finish()
    }

    /// Adds its shift to the times of each run.
    pub(crate) fn close_jumps(&mut self, runs: &[Run], shifts: &[f64]) {
        let ends: Vec<usize> = runs.iter().skip(1).map(|run| run.first).chain([self.frames.len()]).collect();
        for ((run, end), shift) in runs.iter().zip(ends).zip(shifts) {
            for frame in &mut self.frames[run.first..end] {
                frame.shown.iter_mut().chain(&mut frame.decoded).for_each(|time| *time += shift);
            }
        }
    }

    /// The timing of these frames relative to `start`, with the changes of their format.
    pub(crate) async fn timing(
        &self,
        tools: &Toolset,
        file: &Path,
        video: &VideoStream,
        start: f64,
    ) -> Timing {
        let changes = shape::changes(tools, file, video, &self.frames, self.renewed).await;
        Timing {
            canvas: changes.canvas,
            loses_description: changes.loses_description,
            ..self.timing_after(start)
        }
    }

    /// The approximate places of the packets of all streams in a file, in order.
    #[boxed]
    pub async fn places(tools: &Toolset, file: &Path) -> Result<Vec<std::ops::Range<u64>>, Failure> {
        let frames = Self::of(tools, file, "").await?.frames;
        let mut places: Vec<_> =
            frames.iter().filter_map(|frame| Some(frame.at?..frame.at?.checked_add(frame.bytes)?)).collect();
        places.sort_by_key(|place| place.start);
        Ok(places)
    }

    /// The timing of these frames, relative to `start`.
    #[must_use]
    pub fn timing_after(&self, start: f64) -> Timing {
        Timing::of(&self.frames, start)
    }

    /// ffprobe's arguments for the output that [`Packets::read`] parses.
    pub const ASKED: [&str; 4] = [
        "-show_entries",
        "packet=pts_time,dts_time,size,pos,flags:packet_side_data=side_data_type:stream=index",
        "-of",
        "csv=p=0",
    ];

    /// Lists the frames of a stream with ffprobe, which reads the whole file without decoding it.
    /// `stream` is a stream specifier as in ffmpeg(1).
    async fn of(tools: &Toolset, file: &Path, stream: &str) -> Result<Self, Failure> {
        // `-o pipe:1` makes ffprobe buffer its output. On standard output it would write each line separately.
        let mut args = vec!["-v", "error", "-select_streams", stream, "-o", "pipe:1"];
        args.extend(Self::ASKED.iter().chain(&WHOLE_PACKETS));
        args.extend(has_streams_in_header(file).await.then_some(HEADER_ALONE));
        let text = ask(tools, &args, file, PACKET_BYTES).await?;
        Ok(Self::read(&String::from_utf8_lossy(&text)))
    }

    /// Parses ffprobe's output: one line for each packet with display time, decoding time, size, position, flags and
    /// side data. The last line has the index of the stream.
    #[must_use]
    pub fn read(text: &str) -> Self {
        let frame = |line: &str| {
            let mut words = line.split(',');
            let mut time = || words.next().and_then(|word| word.parse::<f64>().ok());
            let (shown, decoded) = (time(), time());
            let mut number = || words.next().and_then(|word| word.parse::<u64>().ok());
            let (bytes, at) = (number().unwrap_or(0), number());
            let flags = words.next().unwrap_or_default();
            Frame { shown, decoded, at, bytes, key: flags.starts_with('K'), is_hidden: flags.contains('D') }
        };
        // The line of a rotated stream ends with a comma.
        let is_packet = |line: &&str| line.split(',').nth(4).is_some();
        let frames = text.lines().filter(is_packet).map(frame).collect();
        let last = text.lines().rfind(|line| !line.is_empty()).filter(|line| !is_packet(line));
        let stream = last.and_then(|line| line.split(',').next()?.parse().ok());
        Self { frames, stream, renewed: text.contains(RENEWED) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_gop_can_be_the_last_one() {
        let of = |keys: &[f64]| Timing { keys: keys.to_vec(), ..Timing::default() }.longest_gop(12.0);
        assert_eq!([of(&[0.0, 2.0, 9.0]), of(&[0.0, 2.0, 4.0]), of(&[13.0]), of(&[])], [7.0, 8.0, 0.0, 0.0]);
    }

    #[test]
    fn the_largest_of_the_next_key_frames_is_chosen() {
        let keys = (0..9).map(f64::from).collect();
        let timing = Timing { keys, key_bytes: vec![90, 1, 1, 7, 2, 7, 3, 80, 90], ..Timing::default() };
        assert_eq!([1.0, 2.5, 7.0].map(|from| timing.richest_key(from)), [Some(3.0), Some(7.0), Some(8.0)]);
        assert_eq!([timing.richest_key(8.5), Timing::default().richest_key(0.0)], [None, None]);
    }

    #[test]
    fn pauses_and_hidden_frames_are_found() {
        let of = |frames: &str| {
            let line = |frame: &str| frame.replacen(':', ",0,1,0,", 1) + "\n";
            Packets::read(&frames.split(' ').map(line).collect::<String>()).timing_after(0.0)
        };
        let still = of("0:K 2:_ 1:_ 2.25:_ 2.5:_");
        assert_eq!((still.pauses, still.end, still.is_reordered), (vec![0.0..1.0, 1.0..2.0], 2.75, true));
        let trimmed = of("-1:KD 0:_ 1:_ 2:_D 3:_D 4:_D");
        assert_eq!((trimmed.end, trimmed.hides_end, trimmed.hides_middle), (2.0, true, false));
        assert!(of("0:K 1:_D 2:_").hides_middle && !of("0:K 1:_ 2:_D").hides_end);
        assert!(of("0:_ 2:K 1:_").has_leading_frames && !of("0:_ 2:K 4:_ 3:_").has_leading_frames);
    }

    #[test]
    fn packet_lists_are_parsed() {
        let listed = Packets::read(
            "1.000,0.9,10,48,K__\n1.080,1.0,2,N/A,___\nN/A,1.12,20,60,K__\n1.040,1.0,3,80,___\n7,\n",
        );
        assert_eq!((listed.stream, listed.renewed), (Some(7), false));
        assert_eq!([listed.frames[0].at, listed.frames[1].at], [Some(48), None]);
        assert!(Packets::read("6.1,6.0,8177,568832,K__,New Extradata\n").renewed);
        let read = listed.timing_after(1.0);
        assert_eq!((read.keys.as_slice(), read.key_bytes.as_slice()), ([0.0].as_slice(), [10].as_slice()));
        assert_eq!(read.gop_bytes, [35]);
        assert!((read.longest - 0.04).abs() < 1e-9, "{read:?}");
        assert_eq!(Packets::read("").timing_after(0.0), Timing::default());
    }
}
