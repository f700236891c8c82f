//! Chooses a combination by its seed, makes its files, and knows how they must play.

use std::{fs, path::PathBuf};

use anyhow::{Context as _, Result, ensure};
use fastrand::Rng;

use crate::{measure::Played, studio::Studio};

/// Seconds by which sound and picture may be apart.
const MAX_APART: f64 = 0.05;
/// Seconds by which starts and lengths may differ, because codecs delay and fill frames.
const MARGIN: f64 = 0.25;
/// The first flash of each part is at this time, and the second one a second before its end.
const FIRST_FLASH: f64 = 3.0;
const FLV_HEADER_BYTES: usize = 13;
const TS_PACKET_BYTES: usize = 188;

/// Extension and ffmpeg's options of a container, with the video and audio codecs that it is used with.
type Container = (&'static str, &'static str, &'static [&'static str], &'static [&'static str]);

const FRAGMENTED: &str = "-movflags frag_keyframe+empty_moov";
const MODERN: &[&str] = &["h264", "h264", "hevc", "vp9", "av1"];
const CONTAINERS: [Container; 12] = [
    ("mp4", "", MODERN, &["aac", "aac", "libopus", "ac3", "flac"]),
    ("mp4", "", &["h264", "hevc", "mpeg4"], &["aac"]),
    ("mp4", "-use_editlist 0", &["h264", "hevc"], &["aac"]),
    ("mp4", FRAGMENTED, &["h264", "hevc"], &["aac"]),
    ("mov", "", &["h264", "hevc"], &["aac", "pcm_s16le"]),
    ("mkv", "", MODERN, &["aac", "libopus", "ac3", "flac", "libvorbis"]),
    ("mkv", "", &["h264", "mpeg4", "mpeg2video"], &["aac", "libmp3lame", "eac3"]),
    ("webm", "", &["vp9", "av1", "vp8"], &["libopus", "libvorbis"]),
    ("ts", "", &["h264", "hevc", "mpeg2video"], &["aac", "ac3", "mp2"]),
    ("ts", "", &["h264", "hevc"], &["aac"]),
    ("flv", "", &["h264"], &["aac", "aac", "libmp3lame"]),
    ("mpg", "-f vob", &["mpeg2video"], &["mp2", "ac3"]),
];

#[derive(Debug, Clone, Copy, PartialEq)]
enum Start {
    Together,
    /// All timestamps begin at this second.
    Offset(f64),
    LatePicture(f64),
    LateSound(f64),
    /// An edit list skips this much sound.
    EarlySound(f64),
    /// Cut with `ffmpeg -ss … -c copy`.
    Trimmed(f64),
    /// A recording that begins between key frames.
    BetweenKeys,
}

/// The change in the second part of a recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Change {
    Nothing,
    Channels,
    SampleRate,
    Size,
}

#[derive(Debug, Clone, Copy)]
struct Join {
    change: Change,
    /// The timestamp at which the second part begins, unless it continues the first.
    restart: Option<f64>,
    /// Seconds by which the sound of the first part ends early.
    silence: f64,
}

#[derive(Debug)]
pub(crate) struct Case {
    extension: &'static str,
    options: &'static str,
    picture: &'static str,
    sound: &'static str,
    sample_rate: u32,
    frame_rate: (u32, u32),
    /// Seconds between key frames, or else 250 frames.
    gop: Option<f64>,
    pub is_open: bool,
    /// The picture has one frame per second during these two seconds.
    still_from: Option<f64>,
    start: Start,
    join: Option<Join>,
    /// Whether picture and sound are in two files, as sites have them.
    is_separate: bool,
}

fn pick<T: Copy>(random: &mut Rng, all: &[T]) -> T {
    all[random.usize(..all.len())]
}

impl Case {
    pub(crate) fn of(seed: u64) -> Self {
        let random = &mut Rng::with_seed(seed);
        let (extension, options, pictures, sounds) = pick(random, &CONTAINERS);
        let (picture, sound) = (pick(random, pictures), pick(random, sounds));
        let is_recording = ["ts", "flv", "mpg"].contains(&extension);
        let has_edits = ["mp4", "mov"].contains(&extension) && options.is_empty();
        let seconds = pick(random, &[0.06, 0.12, 0.6, 1.2, 1.6]);
        let start = match random.u8(..8) {
            // The clock of a transport stream restarts after 95,443 s.
            0 => Start::Offset(pick(random, &[0.5, if extension == "mpg" { 900.0 } else { 95_440.0 }])),
            1 if options.is_empty() => Start::LatePicture(seconds),
            2 if options.is_empty() => Start::LateSound(seconds),
            3 if has_edits => Start::EarlySound(seconds),
            4 | 5 if has_edits => Start::Trimmed(seconds),
            3..=5 if extension == "ts" => Start::BetweenKeys,
            _ => Start::Together,
        };
        // Without an edit list, an offset only stretches the first frame.
        let start = if extension == "mp4" && !has_edits { Start::Together } else { start };
        let gop = pick(random, &[None, Some(0.5), Some(2.0)]);
        let join = Join {
            change: pick(random, &[Change::Nothing, Change::Channels, Change::SampleRate, Change::Size]),
            restart: pick(random, &[None, Some(0.0), Some(4_000.0)]),
            silence: pick(random, &[0.0, 0.0, 0.3]),
        };
        let rates = [(24_000, 1001), (25, 1), (30_000, 1001), (30, 1), (50, 1), (60_000, 1001), (24, 1)];
        let can_be_separate = (has_edits || ["mkv", "webm"].contains(&extension))
            && matches!(start, Start::Together | Start::LateSound(_) | Start::LatePicture(0.6..));
        Self {
            extension,
            options,
            picture,
            sound,
            sample_rate: if sound == "libopus" { 48_000 } else { pick(random, &[48_000, 44_100]) },
            frame_rate: pick(random, &rates),
            gop: if start == Start::BetweenKeys { gop.or(Some(1.0)) } else { gop },
            is_open: random.u8(..4) == 0 && ["h264", "hevc"].contains(&picture),
            still_from: pick(
                random,
                &[None, None, None, Some(if options.is_empty() { 0.0 } else { 0.5 }), Some(0.9)],
            )
            .filter(|_| extension != "mpg" && picture != "mpeg2video" && start != Start::BetweenKeys),
            start,
            join: (is_recording && random.bool()).then_some(join),
            is_separate: can_be_separate && random.u8(..3) == 0,
        }
    }

    pub(crate) fn copies_picture(&self) -> bool {
        MODERN.contains(&self.picture) && self.join.is_none_or(|join| join.change != Change::Size)
    }

    pub(crate) fn copies_sound(&self) -> bool {
        let begins = !matches!(self.start, Start::LateSound(0.1..) | Start::BetweenKeys);
        ["aac", "libopus", "flac"].contains(&self.sound) && begins && self.join.is_none()
    }

    pub(crate) fn endings(&self) -> [&str; 2] {
        [self.extension; 2]
    }

    fn frame(&self) -> f64 {
        f64::from(self.frame_rate.1) / f64::from(self.frame_rate.0)
    }

    /// The length of each part in seconds, as a whole number of frames.
    fn part_length(&self) -> f64 {
        let seconds = match (self.join, self.gop) {
            (Some(_), _) => 5.0,
            (_, Some(_)) => 7.0,
            _ => (262.0 * self.frame()).max(7.0),
        };
        self.on_frame(seconds)
    }

    fn on_frame(&self, seconds: f64) -> f64 {
        (seconds / self.frame()).round() * self.frame()
    }

    fn flashes(&self) -> [f64; 2] {
        [FIRST_FLASH, self.part_length() - 1.0].map(|time| self.on_frame(time))
    }

    pub(crate) fn record(&self, studio: &Studio) -> Result<Vec<PathBuf>> {
        let (name, read) =
            (format!("case.{}", self.extension), |name: &str| fs::read(studio.folder().join(name)));
        let offset = if let Start::Offset(offset) = self.start { offset } else { 0.0 };
        let part = format!("part.{}", self.extension);
        studio.ffmpeg(&format!("{} -output_ts_offset {offset} {part}", self.part(true)))?;
        let mut bytes = read(&part)?;
        match self.start {
            Start::Trimmed(seconds) => {
                studio.ffmpeg(&format!("-ss {seconds} -i {part} -c copy {name}"))?;
                bytes = read(&name)?;
            }
            Start::BetweenKeys => _ = bytes.drain(..bytes.len() / TS_PACKET_BYTES / 12 * TS_PACKET_BYTES),
            _ => (),
        }
        if let Some(join) = self.join {
            // A start above 0 keeps ffmpeg from moving the second part by another delay than the first.
            let offset = join.restart.unwrap_or(offset + self.part_length() + 0.1);
            studio.ffmpeg(&format!("{} -output_ts_offset {offset} {part}", self.part(false)))?;
            bytes.extend(&read(&part)?[if self.extension == "flv" { FLV_HEADER_BYTES } else { 0 }..]);
        }
        fs::write(studio.folder().join(&name), bytes)?;
        if !self.is_separate {
            return Ok(vec![studio.folder().join(name)]);
        }
        studio.ffmpeg(&format!("-copyts -i {name} -an -c copy picture-{name} -vn -c copy sound-{name}"))?;
        Ok(["picture", "sound"].map(|kind| studio.folder().join(format!("{kind}-{name}"))).to_vec())
    }

    /// ffmpeg's arguments for the first or the second part.
    fn part(&self, is_first: bool) -> String {
        let (length, (frames, seconds)) = (self.part_length(), self.frame_rate);
        let change = self.join.filter(|_| !is_first).map_or(Change::Nothing, |join| join.change);
        let start = if is_first { self.start } else { Start::Together };
        let during = |time: &str, early: f64| {
            self.flashes().map(|at| format!("between({time},{},{})", at - early, at + 0.3)).join("+")
        };
        let size = if change == Change::Size { "192x128" } else { "96x64" };
        let first_frame = if let Start::LatePicture(seconds) = start { seconds } else { 0.0 };
        let is_still = self.still_from.map_or("0".to_owned(), |from| {
            format!("between(t,{from},{from}+2)*mod(n,{})", (1.0 / self.frame()).round())
        });
        let picture = format!(
            "-f lavfi -i color=0x404040:s={size}:r={frames}/{seconds},trim=end={},drawbox=c=white:t=fill:enable='{}',\
             select='gte(t,{first_frame})*not({is_still})'",
            length - 0.001,
            during("t", 0.001),
        );
        let sample_rate =
            if change == Change::SampleRate { 92_100 - self.sample_rate } else { self.sample_rate };
        let early = if let Start::EarlySound(seconds) = start { seconds } else { 0.0 };
        let first_sample = if let Start::LateSound(seconds) = start { seconds } else { 0.0 };
        let silence = self.join.filter(|_| is_first).map_or(0.0, |join| join.silence);
        let sound = format!(
            "-f lavfi -i aevalsrc='0.5*sin(2765*t)*({})':s={sample_rate}:d={} -af atrim=start={first_sample},asetpts=PTS-{early}/TB",
            during(&format!("t-{early}"), 0.0),
            length + early - silence,
        );
        let channels = match (change, self.sound) {
            (Change::Channels, "aac" | "ac3") => 6,
            (Change::Channels, _) => 1,
            _ => 2,
        };
        format!(
            "-copyts {picture} {sound} -fps_mode passthrough -pix_fmt yuv420p {} -c:a {} -ac {channels} {}",
            self.encoder(),
            self.sound,
            self.options
        )
    }

    fn encoder(&self) -> String {
        let (gop, open) =
            (self.gop.map_or(250.0, |gop| (gop / self.frame()).round()), u8::from(self.is_open));
        let common = format!("keyint={gop}:min-keyint={gop}:scenecut=0:b-adapt=0:open-gop={open}");
        match self.picture {
            "h264" => format!("-c:v libx264 -preset veryfast -threads 1 -x264-params {common}"),
            "hevc" => {
                format!("-c:v libx265 -preset ultrafast -x265-params log-level=none:pools=none:{common}")
            }
            "av1" => format!("-c:v libsvtav1 -preset 12 -svtav1-params lp=1 -g {gop}"),
            "vp9" => format!("-c:v libvpx-vp9 -deadline realtime -cpu-used 8 -g {gop}"),
            "vp8" => format!("-c:v libvpx -deadline realtime -cpu-used 8 -g {gop}"),
            // ffmpeg writes wrong timestamps if a packet of a program stream has many frames, so they are padded.
            "mpeg2video" if self.extension == "mpg" => {
                format!(
                    "-c:v mpeg2video -b:v 2M -minrate 2M -maxrate 2M -bufsize 1M -bf 2 -sc_threshold 1000000000 -g {gop}"
                )
            }
            other => format!("-c:v {other} -bf 2 -sc_threshold 1000000000 -g {gop}"),
        }
    }

    /// Checks sync, start and length. Returns the largest distance between a flash and its beep.
    pub(crate) fn judge(&self, played: &Played) -> Result<f64> {
        let parts = 1 + usize::from(self.join.is_some());
        let apart = played.apart().filter(|_| played.flashes.len() == 2 * parts);
        let apart = apart.with_context(|| format!("flashes or beeps are missing: {played:?}"))?;
        ensure!(apart <= MAX_APART, "sound and picture are {apart:.3} s apart: {played:?}");
        let [first, second] = self.flashes();
        let is_near = |found: f64, wanted: f64| (found - wanted).abs() <= MARGIN;
        let begins_right = match self.start {
            Start::BetweenKeys => played.flashes[0] < first + MARGIN,
            Start::Trimmed(seconds) => is_near(played.flashes[0], first - seconds),
            _ => is_near(played.flashes[0], first),
        };
        ensure!(begins_right, "the start is wrong: {played:?}");
        let last = played.flashes[2 * parts - 1];
        let between = second - first + (parts - 1) as f64 * self.part_length();
        ensure!(
            is_near(last - played.flashes[0], between),
            "the time between the flashes is wrong: {played:?}"
        );
        let end = last + self.part_length() - second;
        ensure!(
            is_near(played.length, end) && is_near(played.sound_length, end),
            "the end is wrong: {played:?}"
        );
        Ok(apart)
    }
}
