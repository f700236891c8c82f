//! Subtitles that an app reads from the original file itself, because WebVTT would lose their styles or images.

use horahora_media::one_file::SubtitleStream;
use horahora_protocol::manifest::Manifest;
use horahora_subtitles::{
    languages::{UNKNOWN, language_code, name, standard},
    track_names::embedded,
};
use horahora_web::tr;

use crate::{
    playback::{
        profile::Profile,
        streams::{Text, texts},
    },
    types::{MediaSource, MediaStream},
};

/// Extensions of the containers that have such subtitles.
const CONTAINERS: [&str; 7] = ["mkv", "ts", "m2ts", "mts", "mpg", "mpeg", "vob"];
/// ffmpeg's and Jellyfin's names of subtitles that consist of images.
const IMAGES: [(&str, &str); 4] = [
    ("hdmv_pgs_subtitle", "PGSSUB"),
    ("dvd_subtitle", "DVDSUB"),
    ("dvb_subtitle", "DVBSUB"),
    ("dvb_teletext", "DVBTXT"),
];

/// Whether the original file is worth reading for its subtitles.
pub(super) fn may_have_subtitles(source: &MediaSource, profile: &Profile) -> bool {
    source.supports_direct_play
        && source.container.as_deref().is_some_and(|container| CONTAINERS.contains(&container))
        && IMAGES.iter().map(|(_, codec)| *codec).chain(["ass"]).any(|codec| profile.embeds(codec))
}

/// Lists the file's subtitles that the device shows, in their order, because apps select them by their position.
///
/// The indexes of converted tracks come from the manifest alone, and must stay. A stream takes the place of its conversion if
/// that has the stream's own index. Otherwise it follows the converted tracks.
pub(super) fn add(
    source: &mut MediaSource,
    manifest: &Manifest,
    found: &[SubtitleStream],
    profile: &Profile,
) {
    let shown: Vec<_> = found.iter().filter(|stream| profile.embeds(codec(stream))).collect();
    if shown.iter().all(|stream| stream.is_plain) {
        return;
    }
    let is_conversion = |text: Text| matches!(text, Text::Subtitles(number) if embedded(&manifest.subtitles[number]).is_some());
    let conversions: Vec<u32> = texts(manifest, false)
        .into_iter()
        .filter(|(_, text)| is_conversion(*text))
        .map(|(index, _)| index)
        .collect();
    let mut is_in_place = true;
    for stream in shown.into_iter().map(listed) {
        let streams = &mut source.media_streams;
        let place =
            streams.iter().position(|known| known.index == stream.index && known.language == stream.language);
        is_in_place &=
            stream.is_text_subtitle_stream && conversions.contains(&stream.index) && place.is_some();
        match place.filter(|_| is_in_place) {
            Some(place) => streams[place] = stream,
            None => {
                let next = streams.last().map_or(0, |last| last.index + 1);
                streams.push(MediaStream { index: stream.index.max(next), ..stream });
            }
        }
    }
}

fn codec(stream: &SubtitleStream) -> &str {
    IMAGES
        .iter()
        .find(|(ffmpeg, _)| *ffmpeg == stream.codec)
        .map_or(stream.codec.as_str(), |(_, codec)| *codec)
}

fn listed(stream: &SubtitleStream) -> MediaStream {
    let lang = stream.lang.as_deref().and_then(standard).unwrap_or_else(|| UNKNOWN.to_owned());
    let language = if lang == UNKNOWN { tr("language-unknown").to_string() } else { name(&lang) };
    let parts = [stream.title.clone(), Some(language), Some(codec(stream).to_uppercase())];
    MediaStream {
        kind: "Subtitle",
        index: stream.index,
        codec: Some(codec(stream).to_owned()),
        language: Some(language_code(&lang).to_owned()),
        title: stream.title.clone(),
        display_title: Some(parts.into_iter().flatten().collect::<Vec<_>>().join(" - ")),
        delivery_method: Some("Embed"),
        is_forced: stream.is_forced,
        is_text_subtitle_stream: IMAGES.iter().all(|(ffmpeg, _)| *ffmpeg != stream.codec),
        ..MediaStream::unknown()
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::manifest::TextTrack;
    use serde_json::json;

    use super::*;
    use crate::{
        body::Body,
        playback::tests::{file, film, picture, sound, subtitles},
    };

    #[test]
    fn streams_replace_their_conversions_or_follow_all_tracks() {
        let formats = ["ass", "srt", "pgssub"].map(|format| json!({"Format": format, "Method": "Embed"}));
        let profile = Profile(Body::of(&json!({ "SubtitleProfiles": formats })));
        let inside = TextTrack { file: file("inside-0.eng.vtt", 1), ..subtitles("eng", "vtt") };
        let beside = subtitles("eng", "vtt");
        for (tracks, codecs, expected) in [
            (vec![], vec!["dvd_subtitle", "hdmv_pgs_subtitle"], "3 PGSSUB"),
            (vec![inside.clone()], vec!["subrip"], "2 vtt"),
            (vec![inside.clone()], vec!["ass", "hdmv_pgs_subtitle"], "2 ass, 3 PGSSUB"),
            (vec![inside.clone()], vec!["hdmv_pgs_subtitle", "subrip"], "2 vtt, 3 PGSSUB, 4 subrip"),
            (vec![beside, inside], vec!["ass"], "2 vtt, 3 vtt, 4 ass"),
        ] {
            let manifest =
                Manifest { subtitles: tracks, ..film(vec![picture("v480", 480, 1_000), sound("a0", 100)]) };
            let stream = |index: u32, codec: &str| SubtitleStream {
                index,
                codec: codec.to_owned(),
                lang: Some("eng".to_owned()),
                title: None,
                is_forced: false,
                is_plain: codec == "subrip",
            };
            let converted =
                texts(&manifest, false).into_iter().map(|(index, _)| listed(&stream(index, "vtt")));
            let mut source = MediaSource { media_streams: converted.collect(), ..MediaSource::file() };
            let found: Vec<_> = (2..).zip(codecs).map(|(index, codec)| stream(index, codec)).collect();
            add(&mut source, &manifest, &found, &profile);
            let named = |one: &MediaStream| format!("{} {}", one.index, one.codec.as_deref().unwrap());
            assert_eq!(source.media_streams.iter().map(named).collect::<Vec<_>>().join(", "), expected);
        }
    }
}
