//! The formats that a device supports, as its app describes them (`DeviceProfile`).
//!
//! Source: `MediaBrowser.Model/Dlna` of Jellyfin, which has no other description of these rules.

use horahora_subtitles::texts::output::Format;
use serde_json::Value;

use crate::{
    body::Body,
    types::{MediaSource, MediaStream},
};

#[derive(Debug, Clone, Default)]
pub(super) struct Profile(pub(super) Body);

/// The way in which an app gets a subtitle track.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Delivery {
    /// `External` or `Hls`.
    pub(super) method: &'static str,
    /// The file extension to request.
    pub(super) format: String,
}

/// A property of a stream.
enum Actual {
    Number(f64),
    Text(String),
    Flag(bool),
}

impl Profile {
    /// Maximum bit rate that the app allows.
    pub(super) fn most_bits(&self) -> Option<u64> {
        self.0.number("MaxStreamingBitrate").filter(|bits| *bits > 0)
    }

    /// Whether the app names no format at all. Findroid does that, and plays the first source whatever the answer says about it.
    pub(super) fn lists_no_formats(&self) -> bool {
        ["DirectPlayProfiles", "TranscodingProfiles"].iter().all(|name| objects(&self.0, name).is_empty())
    }

    /// Why the device cannot play a file as it is. `audio` is the chosen audio track. The words are those of Jellyfin, and apps
    /// translate them.
    pub(super) fn refuses(&self, source: &MediaSource, audio: Option<&MediaStream>) -> Option<&'static str> {
        let video = source.media_streams.iter().find(|stream| stream.kind == "Video");
        let containers = containers(source.container.as_deref().unwrap_or_default());
        let has_codec = |list: Option<&str>, stream: Option<&MediaStream>| {
            stream.is_none_or(|stream| lists(list, &[stream.codec.as_deref().unwrap_or_default()]))
        };
        let profiles = objects(&self.0, "DirectPlayProfiles");
        let mut reason = "ContainerNotSupported";
        let is_listed = profiles.iter().any(|one| {
            if !is(one, "Type", "Video") || !lists(text(one, "Container"), &containers) {
                return false;
            }
            if !has_codec(text(one, "VideoCodec"), video) {
                reason = "VideoCodecNotSupported";
                return false;
            }
            if !has_codec(text(one, "AudioCodec"), audio) {
                reason = "AudioCodecNotSupported";
                return false;
            }
            true
        });
        if !is_listed {
            return Some(reason);
        }
        let fits = |kind: &str, stream: Option<&MediaStream>| {
            stream.is_none_or(|stream| self.decodes(kind, stream, source, &containers))
        };
        let containers_fit = objects(&self.0, "ContainerProfiles").iter().all(|one| {
            !is(one, "Type", "Video")
                || !lists(text(one, "Container"), &containers)
                || video.is_none_or(|video| {
                    objects(one, "Conditions").iter().all(|condition| holds(condition, video, source))
                })
        });
        match (fits("Video", video), fits("VideoAudio", audio)) {
            (false, _) => Some("VideoProfileNotSupported"),
            (_, false) => Some("AudioProfileNotSupported"),
            _ if !containers_fit => Some("ContainerNotSupported"),
            _ => None,
        }
    }

    /// Whether a stream is within the device's limits for its codec, such as the bit depth or the size.
    pub(super) fn decodes(
        &self,
        kind: &str,
        stream: &MediaStream,
        source: &MediaSource,
        containers: &[&str],
    ) -> bool {
        let all_hold = |one: &Body, name: &str| {
            objects(one, name).iter().all(|condition| holds(condition, stream, source))
        };
        let applies = |one: &&Body| {
            is(one, "Type", kind)
                && lists(text(one, "Container"), containers)
                && lists(text(one, "Codec"), &[stream.codec.as_deref().unwrap_or_default()])
                && all_hold(one, "ApplyConditions")
        };
        objects(&self.0, "CodecProfiles").iter().filter(applies).all(|one| all_hold(one, "Conditions"))
    }

    /// The codecs that the device supports over HLS. Empty if the profile does not list them.
    pub(super) fn streamed(&self, codecs: &str) -> Vec<String> {
        let profiles = objects(&self.0, "TranscodingProfiles");
        let mut videos: Vec<_> = profiles.iter().filter(|one| is(one, "Type", "Video")).collect();
        if videos.iter().any(|one| is(one, "Protocol", "hls")) {
            videos.retain(|one| is(one, "Protocol", "hls"));
        }
        let lists = videos.into_iter().filter_map(|one| text(one, codecs));
        lists.flat_map(|list| list.split(',')).map(|codec| codec.trim().to_ascii_lowercase()).collect()
    }

    /// The highest value of a property, such as the width, with which the device decodes a codec.
    pub(super) fn limit(&self, kind: &str, codec: &str, property: &str) -> Option<u32> {
        let profiles = objects(&self.0, "CodecProfiles");
        let applies = |one: &&Body| {
            is(one, "Type", kind)
                && lists(text(one, "Codec"), &[codec])
                && objects(one, "ApplyConditions").is_empty()
        };
        let conditions = profiles.iter().filter(applies).flat_map(|one| objects(one, "Conditions"));
        let limits =
            conditions.filter(|one| is(one, "Property", property) && is(one, "Condition", "LessThanEqual"));
        limits.filter_map(|one| u32::try_from(one.number("Value")?).ok()).min()
    }

    /// Maximum number of audio channels over HLS.
    pub(super) fn channels(&self) -> Option<u32> {
        let profiles = objects(&self.0, "TranscodingProfiles");
        let videos = profiles.iter().filter(|one| is(one, "Type", "Video"));
        videos
            .filter_map(|one| one.number("MaxAudioChannels"))
            .filter_map(|max| u32::try_from(max).ok())
            .max()
    }

    /// Whether the device shows subtitles of this codec that are part of the file.
    pub(super) fn embeds(&self, codec: &str) -> bool {
        let is_same = |format: &str| {
            format.eq_ignore_ascii_case(codec)
                || Format::named(format).is_some_and(|one| Some(one) == Format::named(codec))
        };
        let profiles = objects(&self.0, "SubtitleProfiles");
        profiles.iter().any(|one| is(one, "Method", "Embed") && text(one, "Format").is_some_and(is_same))
    }

    /// The way in which the device gets a subtitle track with this codec. `None` if it cannot show it.
    pub(super) fn subtitles(&self, codec: &str, over_hls: bool) -> Option<Delivery> {
        let profiles = objects(&self.0, "SubtitleProfiles");
        let usable = profiles.iter().filter_map(|one| {
            let format = text(one, "Format")?.to_ascii_lowercase();
            let method = if is(one, "Method", "External") {
                "External"
            } else if is(one, "Method", "Hls") && over_hls && codec != "ass" {
                "Hls"
            } else {
                return None;
            };
            Format::named(&format).is_some().then_some(Delivery { method, format })
        });
        let usable: Vec<_> = usable.collect();
        let is_same = |one: &&Delivery| Format::named(&one.format) == Format::named(codec);
        usable.iter().find(is_same).or(usable.first()).cloned()
    }
}

/// A text that is not empty. Apps send empty texts for missing values.
fn text<'a>(object: &'a Body, name: &str) -> Option<&'a str> {
    object.text(name).filter(|text| !text.is_empty())
}

fn is(object: &Body, name: &str, value: &str) -> bool {
    text(object, name).is_some_and(|text| text.eq_ignore_ascii_case(value))
}

fn objects(object: &Body, name: &str) -> Vec<Body> {
    object.get(name).and_then(Value::as_array).into_iter().flatten().map(Body::of).collect()
}

/// Whether a list such as `mp4,mkv` has one of the values. A missing list has all, and `-mp4` has all others.
fn lists(list: Option<&str>, values: &[&str]) -> bool {
    let Some(list) = list else { return true };
    let (list, others) = list.strip_prefix('-').map_or((list, false), |list| (list, true));
    let found = list.split(',').any(|one| values.iter().any(|value| one.trim().eq_ignore_ascii_case(value)));
    found != others
}

/// The names that apps use for a container. ffprobe reports all of them for these files, and Jellyfin passes them on.
fn containers(container: &str) -> Vec<&str> {
    match container {
        "mp4" | "m4v" | "m4a" | "mov" => vec![container, "mp4", "m4v", "mov", "m4a"],
        "webm" => vec!["webm", "mkv"],
        "mka" => vec!["mka", "mkv"],
        other => vec![other],
    }
}

/// Whether a stream meets a condition. Unknown properties meet all conditions that are not required.
fn holds(condition: &Body, stream: &MediaStream, source: &MediaSource) -> bool {
    let wanted = condition.text("Value").unwrap_or_default();
    let Some(actual) = actual(condition.text("Property").unwrap_or_default(), stream, source) else {
        return condition.flag("IsRequired") == Some(false);
    };
    let equals = |wanted: &str| match &actual {
        Actual::Number(actual) => wanted.trim().parse::<f64>().is_ok_and(|wanted| wanted == *actual),
        Actual::Text(actual) => wanted.trim().eq_ignore_ascii_case(actual),
        Actual::Flag(actual) => wanted.trim().eq_ignore_ascii_case(if *actual { "true" } else { "false" }),
    };
    let compare = |fits: fn(f64, f64) -> bool| match (&actual, wanted.trim().parse::<f64>()) {
        (Actual::Number(actual), Ok(wanted)) => fits(*actual, wanted),
        _ => false,
    };
    match condition.text("Condition").unwrap_or_default().to_ascii_lowercase().as_str() {
        "equals" => equals(wanted),
        "notequals" => !equals(wanted),
        "equalsany" => wanted.split('|').any(equals),
        "lessthanequal" => compare(|actual, wanted| actual <= wanted),
        "greaterthanequal" => compare(|actual, wanted| actual >= wanted),
        _ => true,
    }
}

/// The value of a property, if it is known.
fn actual(property: &str, stream: &MediaStream, source: &MediaSource) -> Option<Actual> {
    let number = |value: Option<u32>| value.map(|value| Actual::Number(f64::from(value)));
    let count = |kind: &str| {
        let streams = source.media_streams.iter().filter(|stream| kind.is_empty() || stream.kind == kind);
        Some(Actual::Number(streams.count() as f64))
    };
    match property.to_ascii_lowercase().as_str() {
        "width" => number(stream.width),
        "height" => number(stream.height),
        "videobitdepth" | "audiobitdepth" => number(stream.bit_depth),
        "videobitrate" | "audiobitrate" => stream.bit_rate.map(|bits| Actual::Number(bits as f64)),
        "videolevel" => stream.level.map(Actual::Number),
        "videoframerate" => stream.average_frame_rate.map(Actual::Number),
        "videoprofile" | "audioprofile" => stream.profile.clone().map(Actual::Text),
        "videocodectag" => stream.codec_tag.clone().map(Actual::Text),
        "videorangetype" if stream.video_range_type == "Unknown" => None,
        "videorangetype" => Some(Actual::Text(stream.video_range_type.to_owned())),
        "isavc" => stream.is_avc.map(Actual::Flag),
        "isinterlaced" => Some(Actual::Flag(stream.is_interlaced)),
        "issecondaryaudio" => {
            let first = source.media_streams.iter().find(|stream| stream.kind == "Audio");
            first.map(|first| Actual::Flag(first.index != stream.index))
        }
        "audiochannels" => number(stream.channels),
        "audiosamplerate" => number(stream.sample_rate),
        "numstreams" => count(""),
        "numaudiostreams" => count("Audio"),
        "numvideostreams" => count("Video"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn film(container: &str, codec: &str, audio: &str) -> MediaSource {
        let stream = |kind, index, codec: &str| MediaStream {
            kind,
            index,
            codec: Some(codec.to_owned()),
            width: (kind == "Video").then_some(1920),
            channels: (kind == "Audio").then_some(6),
            level: (kind == "Video").then_some(41.0),
            ..MediaStream::unknown()
        };
        MediaSource {
            container: Some(container.to_owned()),
            media_streams: vec![stream("Video", 0, codec), stream("Audio", 1, audio)],
            ..MediaSource::file()
        }
    }

    fn refuses(profile: Value, source: &MediaSource) -> Option<&'static str> {
        Profile(Body::of(&profile)).refuses(source, source.media_streams.get(1))
    }

    #[test]
    fn devices_play_the_formats_that_they_list() {
        let tv = |container: &str| {
            json!({"DirectPlayProfiles": [
                {"Container": "mp3", "Type": "Audio"},
                {"Container": container, "Type": "Video", "VideoCodec": "h264,vp9", "AudioCodec": "aac,opus"}
            ]})
        };
        assert_eq!(refuses(tv("mp4,m4v"), &film("mp4", "h264", "aac")), None);
        assert_eq!(refuses(tv("mkv"), &film("webm", "vp9", "opus")), None);
        assert_eq!(refuses(tv("-mkv"), &film("mp4", "h264", "aac")), None);
        assert_eq!(refuses(tv("-mkv"), &film("mkv", "h264", "aac")), Some("ContainerNotSupported"));
        assert_eq!(refuses(tv("mp4"), &film("mp4", "hevc", "aac")), Some("VideoCodecNotSupported"));
        assert_eq!(refuses(tv("mp4"), &film("mp4", "h264", "ac3")), Some("AudioCodecNotSupported"));
        let all = json!({"DirectPlayProfiles": [{"Type": "Video"}]});
        assert_eq!(refuses(all, &film("flv", "", "")), None, "mpv plays everything");
        assert_eq!(
            refuses(json!({"DirectPlayProfiles": []}), &film("mp4", "h264", "aac")),
            Some("ContainerNotSupported")
        );
    }

    #[test]
    fn conditions_limit_what_a_device_plays() {
        let with = |kind: &str, condition: Value| {
            json!({"DirectPlayProfiles": [{"Type": "Video"}], "CodecProfiles": [
                {"Type": kind, "Codec": "h264,aac", "Conditions": [condition]},
                {"Type": "Video", "Codec": "hevc", "Conditions": [{"Condition": "Equals", "Property": "Width", "Value": "0"}]}
            ]})
        };
        let rule = |condition: &str, property: &str, value: &str| json!({"Condition": condition, "Property": property, "Value": value, "IsRequired": false});
        let source = film("mp4", "h264", "aac");
        for (kind, condition, wanted) in [
            ("Video", rule("LessThanEqual", "VideoLevel", "52"), None),
            ("Video", rule("LessThanEqual", "VideoLevel", "40"), Some("VideoProfileNotSupported")),
            ("Video", rule("EqualsAny", "Width", "1280|1920"), None),
            ("Video", rule("NotEquals", "IsInterlaced", "true"), None),
            ("Video", rule("EqualsAny", "VideoProfile", "high|main"), None),
            (
                "Video",
                json!({"Condition": "Equals", "Property": "VideoCodecTag", "Value": "avc1"}),
                Some("VideoProfileNotSupported"),
            ),
            ("VideoAudio", rule("LessThanEqual", "AudioChannels", "2"), Some("AudioProfileNotSupported")),
            ("VideoAudio", rule("Equals", "IsSecondaryAudio", "false"), None),
        ] {
            assert_eq!(refuses(with(kind, condition.clone()), &source), wanted, "{condition}");
        }
    }

    #[test]
    fn subtitles_are_converted_to_a_format_that_the_device_shows() {
        let profile = |all: Value| Profile(Body::of(&json!({ "SubtitleProfiles": all })));
        let web = profile(
            json!([{"Format": "vtt", "Method": "External"}, {"Format": "ass", "Method": "External"}]),
        );
        let delivery = |method, format: &str| Some(Delivery { method, format: format.to_owned() });
        assert_eq!(web.subtitles("vtt", false), delivery("External", "vtt"));
        assert_eq!(web.subtitles("ass", true), delivery("External", "ass"));
        let phone = profile(
            json!([{"Format": "pgssub", "Method": "External"}, {"Format": "vtt", "Method": "Hls"}, {"Format": "srt", "Method": "External"}]),
        );
        assert_eq!(phone.subtitles("vtt", true), delivery("Hls", "vtt"));
        assert_eq!(phone.subtitles("ass", true), delivery("External", "srt"));
        assert_eq!(phone.subtitles("vtt", false), delivery("External", "srt"));
        assert_eq!(profile(json!([])).subtitles("vtt", true), None);
    }
}
