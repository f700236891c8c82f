//! Creates the preview images for seeking, arranged in JPEG sheets.

use std::{path::Path, time::Duration};

use horahora_system::{boxed, process::Invocation, tools::Toolset};

use super::{
    CONTAINERS, ONE_THREAD, confinement, guarded,
    probe::{HEADER_ALONE, Timing, VideoStream, has_streams_in_header, needed, probe},
    recipe::frame,
};

/// Images per row and rows per sheet. A sheet of this size has about 70 kB and loads quickly.
pub const SIDE: u32 = 5;
/// Length of an image's longer side in pixels.
const LONGER: f64 = 160.0;
/// Usual number of images per video. Short and long videos have fewer or more, because the time between images is
/// limited.
const DEFAULT_TILES: u64 = 120;
const CLOSEST_MS: u64 = 1_000;
const FARTHEST_MS: u64 = 10_000;
const MAX_TILES: u64 = 1_000;
const SHEET_BYTES: usize = 1 << 20;
/// Time limit as a multiple of the video's duration.
const SLOWEST: f64 = 4.0;
const SHORTEST_LIMIT: f64 = 300.0;
const KEY_PACKETS: &str = "noise=drop=not(key)";

/// Sizes and times of a storyboard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Layout {
    /// Width of one image in pixels.
    pub width: u32,
    /// Height of one image in pixels.
    pub height: u32,
    /// Time between two images in milliseconds.
    pub every_ms: u64,
    /// Number of images.
    pub pictures: u32,
}

impl Layout {
    /// Chooses the layout for a video. `duration` is in seconds.
    #[must_use]
    pub fn of(video: &VideoStream, duration: f64) -> Self {
        let ms = (duration * 1000.0) as u64;
        let every_ms = (ms / DEFAULT_TILES).clamp(CLOSEST_MS, FARTHEST_MS).max(ms / MAX_TILES);
        let (width, height) = (f64::from(video.width), f64::from(video.height));
        let scale = LONGER / width.max(height);
        let even = |length: f64| ((length * scale / 2.0).round() as u32).max(1) * 2;
        let pictures = u32::try_from((ms / every_ms).max(1)).unwrap_or(u32::MAX);
        Self { width: even(width), height: even(height), every_ms, pictures }
    }

    fn sheets(self) -> u32 {
        self.pictures.div_ceil(SIDE * SIDE)
    }

    /// The filter for ffmpeg. Each image shows the last frame of its time span. If the video ends early, its last
    /// frame is repeated. Frames are scaled where they are fewest: first of all if only a few key frames are decoded.
    fn filter(self, video: &VideoStream, timing: &Timing, only_keys: bool) -> String {
        let Self { width, height, every_ms, pictures } = self;
        let (fitting, bars) = frame(timing.canvas.is_some(), width, height);
        let is_sparse = only_keys && timing.keys.len() < pictures as usize;
        let last = timing.keys.last().filter(|_| only_keys).unwrap_or(&timing.end);
        // ffmpeg leaves out the span in which the frames end, even if it is the only one.
        let ending = if last * 1000.0 <= every_ms as f64 { ":eof_action=pass" } else { "" };
        let choose = format!("fps=fps=1000/{every_ms}:start_time=0:round=down{ending}");
        let repeat = "tpad=stop=-1:stop_mode=clone";
        let scale = format!(
            "scale={width}:{height}{fitting}:flags=bicubic+accurate_rnd+bitexact,{}setsar=1,format=yuvj420p{bars}",
            video.light.filter()
        );
        let images = match (video.interlaced, is_sparse) {
            (true, _) => format!("{choose},{repeat},yadif,{scale}"),
            (false, true) => format!("{scale},{choose},{repeat}"),
            (false, false) => format!("{choose},{scale},{repeat}"),
        };
        format!("{images},tile={SIDE}x{SIDE}")
    }
}

/// Creates the sheets as JPEG files. Returns `None` if the video cannot be read.
#[boxed]
pub async fn sheets(
    tools: &Toolset,
    file: &Path,
    video: &VideoStream,
    timing: &Timing,
    duration: f64,
) -> Option<(Layout, Vec<Vec<u8>>)> {
    let layout = Layout::of(&timing.on_canvas(video), duration);
    let sheets = layout.sheets();
    // If there are enough key frames, decoding only those is a hundred times faster.
    let apart_ms = timing.longest_gop(duration) * 1000.0;
    let enough = !timing.keys.is_empty() && apart_ms <= (2 * layout.every_ms) as f64;
    let clock = timing.placement.needed_clock();
    let packet_filter =
        if enough { None } else { needed::packet_filter(tools, file, video, clock, layout.every_ms).await };
    let skip: &[&str] = match video.codec.as_str() {
        _ if !enough => &[],
        // This decoder ignores `-skip_frame`.
        "vp9" => &["-bsf:v", KEY_PACKETS],
        _ if is_plain_mp4(tools, file).await => {
            &[HEADER_ALONE, "-bsf:v", KEY_PACKETS, "-skip_frame", "nokey"]
        }
        _ => &["-skip_frame", "nokey"],
    };
    let (stream, count) = (format!("0:{}", video.index), sheets.to_string());
    let filter = layout.filter(video, timing, enough);
    let invocation = Invocation::new(&tools.ffmpeg)
        .args(["-nostdin", "-v", "error"])
        .args(ONE_THREAD)
        .args(guarded(CONTAINERS))
        .args(skip)
        .args(packet_filter.into_iter().flat_map(|filter| ["-bsf:v".to_owned(), filter]))
        .args(clock.map_or_else(Vec::new, |clock| clock.input_args(video.index)))
        .args(["-fflags", "+bitexact+discardcorrupt", "-i"])
        .args([file])
        .args(["-map", &stream, "-map_metadata", "-1", "-vf", &filter, "-frames:v", &count])
        .args(["-threads", "1", "-flags", "+bitexact", "-q:v", "5", "-f", "image2pipe", "-c:v", "mjpeg"])
        .args(["pipe:1"])
        .confined(confinement(tools, file));
    let limit = Duration::from_secs_f64((duration * SLOWEST).max(SHORTEST_LIMIT));
    match invocation.output(limit, SHEET_BYTES * sheets as usize).await {
        Ok(bytes) => Some((layout, split(&bytes))).filter(|(_, found)| found.len() == sheets as usize),
        Err(error) => {
            tracing::debug!(file = %file.display(), "could not create the storyboard: {error}");
            None
        }
    }
}

/// Whether the header alone gives ffmpeg the key frames and their times. It then does not move the start of the file to 0.
async fn is_plain_mp4(tools: &Toolset, file: &Path) -> bool {
    has_streams_in_header(file).await && probe(tools, file).await.is_ok_and(|found| found.start == 0.0)
}

/// Separates JPEG files that follow one another. Each ends with an EOI marker, which appears nowhere else in a JPEG
/// without embedded images (ITU-T T.81, B.1.1.2).
fn split(bytes: &[u8]) -> Vec<Vec<u8>> {
    let mut found = Vec::new();
    let mut rest = bytes;
    while let Some(end) = rest.windows(2).position(|pair| pair == [0xff, 0xd9]) {
        let (one, after) = rest.split_at(end + 2);
        found.push(one.to_vec());
        rest = after;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::probe::Light;

    fn video(width: u32, height: u32) -> VideoStream {
        VideoStream {
            index: 0,
            codec: "h264".into(),
            pixels: "yuv420p".into(),
            width,
            height,
            transformed: false,
            is_shown_by_players: false,
            interlaced: false,
            light: Light::Standard,
            has_colour_tags: true,
            frame_rate: (25, 1),
            uneven: false,
            start: 0.0,
            duration: 0.0,
        }
    }

    #[test]
    fn storyboards_limit_interval_and_number_of_images() {
        let of = |seconds| {
            let layout = Layout::of(&video(1280, 720), seconds);
            (layout.every_ms, layout.pictures, layout.sheets())
        };
        assert_eq!(of(0.04), (1_000, 1, 1));
        assert_eq!(of(7.0), (1_000, 7, 1));
        assert_eq!(of(240.0), (2_000, 120, 5));
        assert_eq!(of(3_600.0), (10_000, 360, 15));
        assert_eq!(of(86_400.0), (86_400, 1_000, 40));
    }

    #[test]
    fn the_longer_side_of_an_image_has_a_fixed_length() {
        let size = |width, height| {
            let layout = Layout::of(&video(width, height), 10.0);
            (layout.width, layout.height)
        };
        assert_eq!(size(1280, 720), (160, 90));
        assert_eq!(size(720, 1280), (90, 160));
        assert_eq!(size(16, 16), (160, 160));
        assert_eq!(size(4000, 2), (160, 2));
    }

    #[test]
    fn consecutive_jpegs_are_separated() {
        let found = split(&[0xff, 0xd8, 1, 0xff, 0xd9, 0xff, 0xd8, 2, 0xff, 0xd9, 0xff]);
        assert_eq!(found, [vec![0xff, 0xd8, 1, 0xff, 0xd9], vec![0xff, 0xd8, 2, 0xff, 0xd9]]);
    }
}
