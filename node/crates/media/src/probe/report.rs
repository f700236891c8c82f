//! ffprobe's JSON output, and its conversion to a [`Probe`].

use horahora_protocol::{
    limits,
    manifest::{Chapter, is_language},
};
use serde::Deserialize;

use super::{AudioStream, Light, Probe, SoundTiming, TextStream, VideoStream};

/// Audio and video codecs that ffmpeg can name but cannot decode. A test compares the list with the installed ffmpeg.
pub const UNDECODABLE: [&str; 18] = [
    "4gv",
    "a64_multi",
    "a64_multi5",
    "ac4",
    "apple_apac",
    "celt",
    "codec2",
    "daala",
    "dnxuc",
    "evc",
    "jpegxs",
    "lc3",
    "lcevc",
    "ljpeg",
    "mpegh_3d_audio",
    "smv",
    "sonic",
    "sonicls",
];

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Report {
    streams: Vec<Stream>,
    format: Option<Format>,
    chapters: Vec<Part>,
}

#[derive(Deserialize)]
struct Part {
    start_time: Option<String>,
    #[serde(default)]
    tags: Tags,
}

#[derive(Deserialize)]
struct Format {
    format_name: Option<String>,
    duration: Option<String>,
    start_time: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Stream {
    index: u32,
    codec_type: Option<String>,
    codec_name: Option<String>,
    profile: Option<String>,
    pix_fmt: Option<String>,
    width: Option<u32>,
    height: Option<u32>,
    sample_aspect_ratio: Option<String>,
    field_order: Option<String>,
    has_b_frames: Option<u32>,
    color_transfer: Option<String>,
    color_space: Option<String>,
    avg_frame_rate: Option<String>,
    r_frame_rate: Option<String>,
    start_time: Option<String>,
    duration: Option<String>,
    channels: Option<u32>,
    extradata_size: Option<u32>,
    sample_rate: Option<String>,
    side_data_list: Vec<SideData>,
    disposition: Disposition,
    tags: Tags,
}

/// Containers write these names in upper or lower case.
#[derive(Deserialize, Default)]
struct Tags {
    #[serde(alias = "LANGUAGE")]
    language: Option<String>,
    #[serde(alias = "TITLE")]
    title: Option<String>,
    #[serde(alias = "HANDLER_NAME")]
    handler_name: Option<String>,
}

impl Tags {
    fn lang(&self) -> Option<String> {
        self.language.clone().filter(|lang| lang != "und" && is_language(lang))
    }
}

#[derive(Deserialize)]
struct SideData {
    rotation: Option<f64>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Disposition {
    attached_pic: u8,
    default: u8,
    forced: u8,
    hearing_impaired: u8,
}

impl Report {
    pub(super) fn read(&self) -> Probe {
        let format = self.format.as_ref();
        let file_start = seconds(format.and_then(|format| format.start_time.as_ref()));
        let of_kind = |kind: &str| {
            let is_one =
                |s: &&Stream| s.codec_type.as_deref() == Some(kind) && s.disposition.attached_pic == 0;
            let mut found: Vec<&Stream> = self.streams.iter().filter(is_one).collect();
            found.sort_by_key(|stream| stream.disposition.default == 0);
            found
        };
        let mut videos = of_kind("video");
        videos.sort_by_key(|stream| !stream.is_decodable());
        let video = videos.first().copied();
        let other_videos =
            videos.iter().skip(1).filter(|s| s.is_decodable() && s.video(file_start).is_some());
        let audio = playable(of_kind("audio"));
        let longest = video.into_iter().chain(audio.first().map(|(stream, _)| *stream));
        let longest = longest.map(|s| seconds(s.duration.as_ref())).fold(0.0, f64::max);
        let end = seconds(format.and_then(|format| format.duration.as_ref()));
        // For Matroska, `duration` is the end time. For all others it is the length.
        let container = format.and_then(|format| format.format_name.clone()).unwrap_or_default();
        let whole = if container.contains("matroska") { (end - file_start).max(0.0) } else { end };
        let picture = video.and_then(|stream| stream.video(file_start));
        let held_back = f64::from(video.and_then(|stream| stream.has_b_frames).unwrap_or(0));
        let (frames, per_seconds) = picture.as_ref().map_or((1, 0), |picture| picture.frame_rate);
        Probe {
            video: picture,
            container,
            stretched_width: video.and_then(Stream::stretched_width),
            decoder_delay: held_back * f64::from(per_seconds) / f64::from(frames),
            other_videos: other_videos.map(|stream| stream.index).collect(),
            audio: audio.into_iter().map(|(stream, skipped)| stream.audio(file_start, skipped)).collect(),
            texts: of_kind("subtitle").into_iter().filter_map(Stream::text).collect(),
            chapters: self
                .chapters
                .iter()
                .map(|part| part.chapter(file_start))
                .take(limits::CHAPTERS)
                .collect(),
            cover: self.streams.iter().any(|stream| stream.disposition.attached_pic == 1),
            duration: if longest > 0.0 { longest } else { whole },
            start: file_start,
        }
    }
}

/// The audio streams to use, each with its [`AudioStream::skipped_before`]. If none can be decoded, all stay, so that the video
/// fails with the reason instead of being silent.
fn playable(mut streams: Vec<&Stream>) -> Vec<(&Stream, usize)> {
    streams.retain(|stream| stream.channels.is_some_and(|channels| channels > 0));
    let Some(first) = streams.iter().position(|stream| stream.is_decodable()) else {
        return streams.into_iter().map(|stream| (stream, 0)).collect();
    };
    let decodable = streams.into_iter().skip(first).enumerate().filter(|(_, stream)| stream.is_decodable());
    decodable.enumerate().map(|(kept, (place, stream))| (stream, place - kept)).collect()
}

impl Stream {
    fn is_decodable(&self) -> bool {
        self.codec_name.as_deref().is_some_and(|codec| !UNDECODABLE.contains(&codec))
    }

    /// The displayed width before any rotation.
    fn shown_width(&self) -> Option<u32> {
        let aspect =
            self.sample_aspect_ratio.as_deref().and_then(|text| fraction(text, ':')).unwrap_or((1, 1));
        let shown = u64::from(self.width?) * u64::from(aspect.0) / u64::from(aspect.1);
        Some(u32::try_from(shown).ok()?.max(1))
    }

    fn stretched_width(&self) -> Option<u32> {
        let width = self.width?;
        self.shown_width().filter(|shown| shown.abs_diff(width) > width / 100)
    }

    fn video(&self, file_start: f64) -> Option<VideoStream> {
        let (width, height) = (self.width?, self.height?);
        if width == 0 || height == 0 {
            return None;
        }
        let shown = self.shown_width()?;
        let turned = self.side_data_list.iter().find_map(|data| data.rotation).unwrap_or(0.0);
        let sideways = turned.abs() % 180.0 == 90.0;
        let (shown_width, shown_height) = if sideways { (height, shown) } else { (shown, height) };
        let rate = |text: &Option<String>| text.as_deref().and_then(|text| fraction(text, '/'));
        let (average, even) = (rate(&self.avg_frame_rate), rate(&self.r_frame_rate));
        let number = |(n, d): (u32, u32)| f64::from(n) / f64::from(d);
        let uneven = average.zip(even).is_some_and(|(a, r)| (number(a) / number(r) - 1.0).abs() > 0.01);
        Some(VideoStream {
            index: self.index,
            codec: self.codec_name.clone().unwrap_or_default(),
            pixels: self.pix_fmt.clone().unwrap_or_default(),
            width: shown_width,
            height: shown_height,
            transformed: turned % 360.0 != 0.0 || shown != width,
            is_shown_by_players: turned % 90.0 == 0.0,
            interlaced: matches!(self.field_order.as_deref(), Some("tt" | "bb" | "tb" | "bt")),
            light: match self.color_transfer.as_deref() {
                Some("smpte2084") => Light::Pq,
                Some("arib-std-b67") => Light::Hlg,
                _ => Light::Standard,
            },
            has_colour_tags: self.color_space.as_deref().is_some_and(|matrix| matrix != "unknown"),
            frame_rate: average.or(even).unwrap_or((25, 1)),
            uneven,
            start: seconds(self.start_time.as_ref()) - file_start,
            duration: seconds(self.duration.as_ref()),
        })
    }

    /// Subtitles stored as images cannot be converted to text.
    fn text(&self) -> Option<TextStream> {
        let known = matches!(
            self.codec_name.as_deref(),
            Some("subrip" | "srt" | "ass" | "ssa" | "webvtt" | "mov_text" | "text")
        );
        let roles = [(self.disposition.forced, "forced"), (self.disposition.hearing_impaired, "SDH")];
        let role = roles.into_iter().find(|(flag, _)| *flag > 0).map(|(_, role)| role);
        let title = self.tags.title.as_deref().map(str::trim).filter(|title| !title.is_empty()).or(role);
        known.then(|| TextStream { index: self.index, lang: self.tags.lang(), title: title.map(cut) })
    }

    fn audio(&self, file_start: f64, skipped_before: usize) -> AudioStream {
        let tags = &self.tags;
        // MP4 tools write names such as `SoundHandler`, which do not describe the track.
        let named = |name: &&String| !name.trim().is_empty() && !name.contains("Handler");
        AudioStream {
            index: self.index,
            codec: self.codec_name.clone().unwrap_or_default(),
            profile: self.profile.clone().unwrap_or_default(),
            described_in_packets: self.codec_name.as_deref() == Some("aac") && self.extradata_size.is_none(),
            timing: SoundTiming::default(),
            skipped_before,
            channels: self.channels.unwrap_or(2),
            sample_rate: self.sample_rate.as_deref().and_then(|rate| rate.parse().ok()).unwrap_or(48_000),
            start: seconds(self.start_time.as_ref()) - file_start,
            duration: seconds(self.duration.as_ref()),
            lang: tags.lang(),
            name: tags.title.as_ref().or(tags.handler_name.as_ref()).filter(named).map(|name| cut(name)),
        }
    }
}

impl Part {
    fn chapter(&self, file_start: f64) -> Chapter {
        let at = (seconds(self.start_time.as_ref()) - file_start).max(0.0);
        let title = self.tags.title.as_deref().unwrap_or_default().trim();
        Chapter { at_ms: (at * 1000.0).round() as u64, title: cut(title) }
    }
}

fn cut(name: &str) -> String {
    name[..name.floor_char_boundary(limits::NAME_BYTES)].to_owned()
}

fn seconds(text: Option<&String>) -> f64 {
    text.and_then(|text| text.parse().ok()).unwrap_or(0.0)
}

/// Parses a fraction. Both parts must be greater than zero.
fn fraction(text: &str, between: char) -> Option<(u32, u32)> {
    let (n, d) = text.split_once(between)?;
    let (n, d): (u32, u32) = (n.parse().ok()?, d.parse().ok()?);
    (n > 0 && d > 0).then_some((n, d))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(stream: &str) -> Probe {
        let json = format!(r#"{{"streams":[{stream}],"format":{{"duration":"5.0","start_time":"1.0"}}}}"#);
        serde_json::from_str::<Report>(&json).unwrap().read()
    }

    #[test]
    fn displayed_size_includes_rotation_and_pixel_aspect_ratio() {
        let base = r#""codec_type":"video","codec_name":"h264","pix_fmt":"yuv420p","avg_frame_rate":"25/1""#;
        let plain = read(&format!(r#"{{{base},"width":640,"height":360}}"#)).video.unwrap();
        assert_eq!((plain.width, plain.height, plain.transformed), (640, 360, false));
        let turned = format!(r#"{{{base},"width":640,"height":360,"side_data_list":[{{"rotation":-90}}]}}"#);
        let turned = read(&turned).video.unwrap();
        assert_eq!((turned.width, turned.height, turned.transformed), (360, 640, true));
        let wide = format!(r#"{{{base},"width":720,"height":576,"sample_aspect_ratio":"64:45"}}"#);
        assert_eq!(read(&wide).video.unwrap().width, 1024);
    }

    #[test]
    fn the_duration_of_matroska_files_excludes_their_start_time() {
        let json = r#"{"streams":[{"codec_type":"audio","channels":2}],
            "format":{"format_name":"matroska,webm","duration":"13.0","start_time":"10.0"}}"#;
        assert!((serde_json::from_str::<Report>(json).unwrap().read().duration - 3.0).abs() < 1e-9);
    }

    #[test]
    fn audio_that_cannot_be_decoded_is_left_out_unless_there_is_no_other() {
        let kept = |codecs: &[&str]| {
            let stream = |(index, codec)| {
                format!(r#"{{"index":{index},"codec_type":"audio","channels":2,"codec_name":{codec}}}"#)
            };
            let probe = read(&codecs.iter().enumerate().map(stream).collect::<Vec<_>>().join(","));
            probe.audio.iter().map(|audio| (audio.index, audio.skipped_before)).collect::<Vec<_>>()
        };
        assert_eq!(kept(&[r#""aac""#, "null", r#""ac3""#]), [(0, 0), (2, 1)]);
        assert_eq!(kept(&[r#""ac4""#, r#""aac""#]), [(1, 0)]);
        assert_eq!(kept(&["null"]), [(0, 0)]);
    }

    #[test]
    fn cover_images_are_not_videos() {
        let cover = r#"{"codec_type":"video","width":600,"height":600,"disposition":{"attached_pic":1}}"#;
        assert_eq!(read(cover).video, None);
        assert!((read(cover).duration - 5.0).abs() < 1e-9);
    }

    #[test]
    fn text_subtitles_and_chapters_are_found() {
        let text = |index: u32, codec: &str, lang: &str| {
            format!(
                r#"{{"index":{index},"codec_type":"subtitle","codec_name":"{codec}","tags":{{"language":"{lang}"}}}}"#
            )
        };
        let streams =
            [text(2, "mov_text", "jpn"), text(3, "hdmv_pgs_subtitle", "eng"), text(4, "ass", "und")]
                .join(",");
        let json = format!(
            r#"{{"streams":[{streams}],"format":{{"start_time":"10.0"}},
                "chapters":[{{"start_time":"10.0","tags":{{"title":" 序 "}}}},{{"start_time":"12.5"}}]}}"#
        );
        let read = serde_json::from_str::<Report>(&json).unwrap().read();
        let lang = |lang: Option<&str>| lang.map(str::to_owned);
        let found: Vec<_> = read.texts.into_iter().map(|text| (text.index, text.lang)).collect();
        assert_eq!(found, [(2, lang(Some("jpn"))), (4, lang(None))]);
        let parts: Vec<_> = read.chapters.iter().map(|part| (part.at_ms, part.title.as_str())).collect();
        assert_eq!(parts, [(0, "序"), (2_500, "")]);
    }
}
