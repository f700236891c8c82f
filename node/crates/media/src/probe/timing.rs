//! Times and sizes of a video's frames. They come from the index of an MP4 file if possible, otherwise from ffprobe's
//! list of packets.

use std::{cmp::Reverse, path::Path};

use horahora_storage::tables::Failure;
use horahora_system::{boxed, tasks::spawn_blocking, tools::Toolset};

use super::{HEADER_ALONE, Probe, VideoStream, ask, has_streams_in_header, index, shape};

/// ffmpeg's stream specifier for the first video stream that is not a cover image.
const FIRST_PICTURE: &str = "V:0";
/// Number of key frames from which the most detailed one is chosen.
const CANDIDATES: usize = 5;
/// Maximum output of ffprobe: the packets of 24 hours of video.
const PACKET_BYTES: usize = 256 << 20;
/// Text in ffprobe's output if the container changes the description of the video midway.
const RENEWED: &str = "New Extradata";

/// Times and sizes of a video's frames.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Timing {
    /// Times of the key frames in seconds from the start, in order.
    pub keys: Vec<f64>,
    /// Sizes of the key frames in bytes.
    pub key_bytes: Vec<u64>,
    /// Sizes of the key frames in bytes, each with the frames up to the next one.
    pub gop_bytes: Vec<u64>,
    /// Longest time between two frames in seconds.
    pub longest: f64,
    /// Total size of all frames in bytes.
    pub bytes: u64,
    /// Width and height into which all parts of the video fit, if their aspect ratios differ.
    pub canvas: Option<(u32, u32)>,
}

impl Timing {
    /// Summarises frames in any order. Times are relative to `start`.
    fn of(frames: &[Frame], start: f64) -> Self {
        let shown = |frame: &Frame| frame.shown.map(|time| time - start);
        let mut all: Vec<f64> = frames
            .iter()
            .filter_map(|frame| frame.shown.or(frame.decoded))
            .map(|time| time - start)
            .collect();
        let mut keys: Vec<(f64, u64, u64)> = Vec::new();
        for frame in frames {
            keys.extend(shown(frame).filter(|_| frame.key).map(|time| (time, frame.bytes, 0)));
            if let Some((.., gop_bytes)) = keys.last_mut() {
                *gop_bytes += frame.bytes;
            }
        }
        keys.sort_by(|a, b| a.0.total_cmp(&b.0));
        all.sort_by(f64::total_cmp);
        let longest = all.windows(2).map(|pair| pair[1] - pair[0]).fold(0.0, f64::max);
        let (keys, key_bytes, gop_bytes) = keys.into_iter().collect();
        let bytes = frames.iter().map(|frame| frame.bytes).sum();
        Self { keys, key_bytes, gop_bytes, longest, bytes, canvas: None }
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
}

/// The frames of a video stream.
#[derive(Debug)]
pub struct Packets {
    frames: Vec<Frame>,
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

    /// The timing of the video stream that `probe` found.
    ///
    /// # Errors
    /// If ffprobe cannot read the file or does not run.
    #[boxed]
    pub async fn timing(self, tools: &Toolset, file: &Path, probe: &Probe) -> Result<Timing, Failure> {
        let Some(picture) = &probe.video else { return Ok(Timing::default()) };
        let packets = if self.stream == Some(picture.index) {
            self
        } else {
            Self::of(tools, file, &picture.index.to_string()).await?
        };
        let canvas = shape::canvas(tools, file, picture, &packets.frames, packets.renewed).await;
        Ok(Timing { canvas, ..packets.timing_after(probe.start) })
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
        args.extend(Self::ASKED);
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
            Frame { shown, decoded, at, bytes, key: words.next().is_some_and(|flags| flags.starts_with('K')) }
        };
        let frames = text.lines().filter(|line| line.contains(',')).map(frame).collect();
        let stream = text.lines().next_back().and_then(|line| line.parse().ok());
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
    fn packet_lists_are_parsed() {
        let listed = Packets::read(
            "1.000,0.9,10,48,K__\n1.080,1.0,2,N/A,___\nN/A,1.12,20,60,K__\n1.040,1.0,3,80,___\n7\n",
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
