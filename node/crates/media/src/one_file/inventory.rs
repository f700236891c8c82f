//! Lists all streams of an original file, including those that the node does not play.

use std::{path::Path, time::Duration};

use horahora_protocol::manifest::is_language;
use horahora_system::{boxed, read_text, tools::Toolset};
use serde_json::Value;

use super::ffprobe;

const TIMEOUT: Duration = Duration::from_secs(120);
const REPORT_BYTES: usize = 4 << 20;
/// Subtitles that lose nothing but their formatting as WebVTT.
const PLAIN_TEXT: [&str; 5] = ["mov_text", "srt", "subrip", "text", "webvtt"];
/// Sample entries of captions that ffmpeg may list as data in MP4 files (ISO/IEC 14496-30, and QuickTime).
const MP4_CAPTIONS: [&str; 5] = ["c608", "c708", "dfxp", "stpp", "wvtt"];
/// Data streams of other containers that have neither audio nor captions.
const SIGNALS: [&str; 6] = ["dvd_nav_packet", "epg", "klv", "scte_35", "smpte_2038", "timed_id3"];

/// A subtitle stream of any format.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SubtitleStream {
    /// Index of the stream in the file.
    pub index: u32,
    /// ffmpeg's name of the codec.
    pub codec: String,
    pub lang: Option<String>,
    pub title: Option<String>,
    pub is_forced: bool,
    /// Whether a WebVTT version can replace it.
    pub is_plain: bool,
}

/// Lists the subtitle streams of a file in their order. Empty if ffprobe cannot read the file.
#[boxed]
pub async fn subtitle_streams(tools: &Toolset, file: &Path) -> Vec<SubtitleStream> {
    let report = report(tools, file).await.unwrap_or_default();
    let streams = (0..).zip(report["streams"].as_array().into_iter().flatten());
    let read = |(index, stream): (u32, &Value)| SubtitleStream {
        index,
        codec: stream["codec_name"].as_str().unwrap_or_default().to_owned(),
        lang: stream["tags"]["language"].as_str().filter(|lang| is_language(lang)).map(str::to_owned),
        title: stream["tags"]["title"].as_str().map(str::to_owned),
        is_forced: stream["disposition"]["forced"] == 1,
        is_plain: kind(stream, "") == Kind::PlainText,
    };
    streams.filter(|(_, stream)| stream["codec_type"] == "subtitle").map(read).collect()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Video {
        has_b_frames: bool,
    },
    Audio,
    /// Subtitles that a WebVTT version can replace.
    PlainText,
    /// Subtitles with styles or images, forced ones, and captions.
    Subtitles,
    Font,
    /// A stream that may be audio or captions, and that ffmpeg cannot copy.
    Unknown,
    /// Covers, time codes, sensor data and the like.
    Extra,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Stream {
    pub kind: Kind,
    pub codec: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Inventory {
    /// The first name of ffmpeg's demuxer, such as `mov`, `matroska` or `mpegts`.
    pub demuxer: String,
    /// By their indexes.
    pub streams: Vec<Stream>,
}

impl Inventory {
    /// `None` if ffprobe cannot read the file.
    pub(super) async fn of_file(tools: &Toolset, file: &Path) -> Option<Self> {
        Self::read(&report(tools, file).await?)
    }

    fn read(report: &Value) -> Option<Self> {
        let demuxer = report["format"]["format_name"].as_str()?.split(',').next()?;
        let all = report["streams"].as_array()?;
        // WebVTT versions are named only by their language, so two of one language could not be told apart.
        let has_twin = |stream: &Value| {
            let texts = all.iter().filter(|other| other["codec_type"] == "subtitle");
            texts.filter(|other| other["tags"]["language"] == stream["tags"]["language"]).count() > 1
        };
        let stream = |stream: &Value| Stream {
            kind: match kind(stream, demuxer) {
                Kind::PlainText if has_twin(stream) => Kind::Subtitles,
                kind => kind,
            },
            codec: stream["codec_name"].as_str().unwrap_or_default().to_owned(),
        };
        let streams = all.iter().map(stream).collect();
        Some(Self { demuxer: demuxer.to_owned(), streams })
    }

    pub(super) fn count(&self, kind: Kind) -> usize {
        self.streams.iter().filter(|stream| stream.kind == kind).count()
    }

    /// Whether one header describes each stream from start to end.
    pub(super) fn has_fixed_formats(&self) -> bool {
        matches!(self.demuxer.as_str(), "mov" | "matroska")
    }
}

async fn report(tools: &Toolset, file: &Path) -> Option<Value> {
    let args = ["-of", "json", "-show_streams", "-show_entries", "format=format_name"];
    read_text::json(&ffprobe(tools, &args, file).output(TIMEOUT, REPORT_BYTES).await.ok()?).ok()
}

fn kind(stream: &Value, demuxer: &str) -> Kind {
    let text = |name: &str| stream[name].as_str().unwrap_or_default();
    let is = |disposition: &str| stream["disposition"][disposition] == 1;
    let codec = text("codec_name");
    match text("codec_type") {
        "video" if is("attached_pic") => Kind::Extra,
        "video" => Kind::Video { has_b_frames: stream["has_b_frames"].as_u64().is_some_and(|n| n > 0) },
        "audio" => Kind::Audio,
        "subtitle" if PLAIN_TEXT.contains(&codec) && !is("forced") => Kind::PlainText,
        "subtitle" => Kind::Subtitles,
        "attachment" if is_font(&stream["tags"]) => Kind::Font,
        "attachment" => Kind::Extra,
        _ if demuxer == "mov" && !MP4_CAPTIONS.contains(&text("codec_tag_string")) => Kind::Extra,
        _ if SIGNALS.contains(&codec) => Kind::Extra,
        _ => Kind::Unknown,
    }
}

/// Muxers have used many media types for fonts, and players also go by the name (RFC 9559, 21.2).
fn is_font(tags: &Value) -> bool {
    let tag = |name: &str| tags[name].as_str().unwrap_or_default().to_lowercase();
    let (media_type, name) = (tag("mimetype"), tag("filename"));
    ["font", "opentype"].iter().any(|word| media_type.contains(word))
        || [".otf", ".ttc", ".ttf"].iter().any(|extension| name.ends_with(extension))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn streams_are_sorted_by_what_a_download_needs() {
        let coded = |kind: &str, codec: &str| json!({ "codec_type": kind, "codec_name": codec });
        let data = |tag: &str| json!({ "codec_type": "data", "codec_tag_string": tag });
        let attached = |media_type: &str, name: &str| {
            let tags = json!({ "mimetype": media_type, "filename": name });
            json!({ "codec_type": "attachment", "tags": tags })
        };
        let forced =
            json!({ "codec_type": "subtitle", "codec_name": "subrip", "disposition": { "forced": 1 } });
        let cover = json!({ "codec_type": "video", "disposition": { "attached_pic": 1 } });
        for (demuxer, stream, expected) in [
            ("matroska", coded("subtitle", "subrip"), Kind::PlainText),
            ("matroska", forced, Kind::Subtitles),
            ("matroska", coded("subtitle", "ass"), Kind::Subtitles),
            ("matroska", attached("application/vnd.ms-opentype", "a"), Kind::Font),
            ("matroska", attached("application/octet-stream", "A.TTC"), Kind::Font),
            ("matroska", attached("application/json", "info.json"), Kind::Extra),
            ("mp3", cover, Kind::Extra),
            ("mov", coded("subtitle", "eia_608"), Kind::Subtitles),
            ("mov", data("stpp"), Kind::Unknown),
            ("mov", data("tmcd"), Kind::Extra),
            ("mpegts", coded("subtitle", "dvb_teletext"), Kind::Subtitles),
            ("mpegts", coded("data", "bin_data"), Kind::Unknown),
            ("mpegts", coded("data", "timed_id3"), Kind::Extra),
            ("mpegts", json!({}), Kind::Unknown),
        ] {
            assert_eq!(kind(&stream, demuxer), expected, "{stream}");
        }
    }
}
