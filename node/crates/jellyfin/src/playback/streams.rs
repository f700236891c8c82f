//! The file and the tracks of a video, as apps list them.

use std::{collections::BTreeSet, path::Path};

use horahora_media::recipe::is_copied;
use horahora_media::{
    one_file::fits_mp4,
    probe::{AudioStream, Light, Probe, VideoStream},
    tracks::rates::average,
};
use horahora_protocol::manifest::{Manifest, MediaKind, Rendition};
use horahora_storage::tables::VideoRow;
use horahora_subtitles::{
    languages::{language_code, name},
    texts::styled::ass_of,
    track_names::{NamedTrack, track_names},
};
use horahora_web::tr;

use crate::{
    playback::codecs::{self, Codec},
    types::{MediaSource, MediaStream, ticks},
};

/// An audio track with its renditions.
#[derive(Debug)]
pub(super) struct Sound<'a> {
    /// In stereo or mono, or the only one.
    pub(super) stereo: &'a Rendition,
    /// With more channels.
    pub(super) surround: Option<&'a Rendition>,
}

/// A subtitle track.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Text {
    /// The subtitles with this number in the manifest.
    Subtitles(usize),
    /// All danmaku.
    Danmaku,
}

pub(super) fn pictures(manifest: &Manifest) -> impl Iterator<Item = &Rendition> {
    let is_picture = |one: &&Rendition| one.kind == MediaKind::Video && !one.segments.is_empty();
    manifest.renditions.iter().filter(is_picture)
}

/// The audio tracks with the default one first. The rendition of `a1` with all its channels is called `a1s`.
pub(super) fn sounds(manifest: &Manifest) -> Vec<Sound<'_>> {
    let is_sound = |one: &&Rendition| one.kind == MediaKind::Audio && !one.segments.is_empty();
    let all: Vec<_> = manifest.renditions.iter().filter(is_sound).collect();
    let base = |one: &Rendition| one.id.strip_suffix('s').map(str::to_owned);
    let is_first = |one: &&&Rendition| base(one).is_none_or(|id| all.iter().all(|other| other.id != id));
    let surround =
        |stereo: &Rendition| all.iter().copied().find(|one| base(one).as_ref() == Some(&stereo.id));
    all.iter().filter(is_first).map(|stereo| Sound { stereo, surround: surround(stereo) }).collect()
}

/// The indexes of the video and of each of [`sounds`]. Apps select the tracks of a file by them, so they are those of the original
/// file. Merged files have the video first.
pub(super) fn indexes(manifest: &Manifest) -> (Option<u32>, Vec<u32>) {
    let (video, sounds) = (pictures(manifest).next(), sounds(manifest));
    let all = || video.into_iter().chain(sounds.iter().map(|sound| sound.stereo));
    let of_file = all().map(source_stream).collect::<Option<Vec<_>>>().filter(|found| {
        manifest.original.len() == 1 && found.iter().collect::<BTreeSet<_>>().len() == found.len()
    });
    let mut indexes = of_file.unwrap_or_else(|| (0..all().count() as u32).collect());
    (video.map(|_| indexes.remove(0)), indexes)
}

/// Index of the stream from which a rendition was made.
fn source_stream(rendition: &Rendition) -> Option<u32> {
    let map = rendition.recipe.args.iter().skip_while(|arg| *arg != "-map").nth(1)?;
    map.strip_prefix("0:")?.parse::<u16>().ok().map(u32::from)
}

/// The subtitle tracks with their indexes. Danmaku are last, because users can add some later.
pub(super) fn texts(manifest: &Manifest, has_danmaku: bool) -> Vec<(u32, Text)> {
    let shown = manifest.subtitles.iter().enumerate().filter(|(_, track)| track.format == "vtt");
    let all = shown.map(|(number, _)| Text::Subtitles(number)).chain(has_danmaku.then_some(Text::Danmaku));
    let (video, audio) = indexes(manifest);
    (audio.into_iter().chain(video).max().map_or(0, |last| last + 1)..).zip(all).collect()
}

/// The indexes of the subtitle tracks that were made from ASS files.
pub(super) fn with_ass_files(manifest: &Manifest) -> Vec<u32> {
    let tracks = manifest.subtitles.as_slice();
    let has_ass =
        |text: Text| matches!(text, Text::Subtitles(number) if ass_of(&tracks[number], tracks).is_some());
    texts(manifest, false).into_iter().filter(|(_, text)| has_ass(*text)).map(|(index, _)| index).collect()
}

/// The original file of a video. `probed` has the properties of its streams, which are otherwise only known if they were copied.
pub(super) fn source(
    row: &VideoRow,
    manifest: &Manifest,
    has_danmaku: bool,
    probed: Option<&Probe>,
) -> MediaSource {
    let duration_ms = if manifest.meta.duration_ms > 0 { manifest.meta.duration_ms } else { row.duration_ms };
    let size: u64 = manifest.original.iter().map(|file| file.bytes).sum();
    let bitrate = (duration_ms > 0 && size > 0).then(|| (size as f64 * 8_000.0 / duration_ms as f64) as u64);
    let sounds = sounds(manifest);
    let (video_index, audio_indexes) = indexes(manifest);
    let video = picture(manifest, bitrate, probed).zip(video_index);
    let mut streams: Vec<_> =
        video.map(|(stream, index)| MediaStream { index, ..stream }).into_iter().collect();
    streams.extend(sounds.iter().zip(&audio_indexes).enumerate().map(|(number, (audio, &index))| {
        let stream = heard(audio, probed.and_then(|probed| probed.audio.get(number)));
        MediaStream { index, is_default: number == 0, ..stream }
    }));
    streams.sort_by_key(|stream| stream.index);
    let container = container(manifest, &streams);
    let [unknown, automatic] = [tr("language-unknown"), tr("subtitles-automatic")].map(String::from);
    let names = track_names(&manifest.subtitles, &unknown, &automatic);
    streams.extend(texts(manifest, has_danmaku).into_iter().map(|(index, text)| read(&names, index, text)));
    MediaSource {
        name: row.title.clone(),
        path: container.as_ref().map(|container| file_path(row, container)),
        size: (size > 0).then_some(size),
        // Jellyfin's web client takes audio of known length for a broken video, and starts it again and again.
        run_time_ticks: (duration_ms > 0 && video_index.is_some()).then(|| ticks(duration_ms)),
        bitrate,
        supports_direct_play: container.is_some(),
        supports_direct_stream: container.is_some(),
        default_audio_stream_index: audio_indexes.first().copied(),
        container,
        media_streams: streams,
        ..MediaSource::file()
    }
}

/// The path from which apps take the name of the video's file. No such file exists.
pub(crate) fn file_path(row: &VideoRow, container: &str) -> String {
    let name: String =
        row.title.chars().map(|c| if c.is_control() || matches!(c, '/' | '\\') { '_' } else { c }).collect();
    format!("/{name}.{container}")
}

/// The extension of the original file. Separate video and audio files are merged for apps.
pub(super) fn container(manifest: &Manifest, streams: &[MediaStream]) -> Option<String> {
    match manifest.original.as_slice() {
        [] => None,
        [file] => {
            let extension =
                Path::new(&file.name).extension().map(|ending| ending.to_string_lossy().to_lowercase());
            let of_type = || file.media_type.rsplit('/').next().unwrap_or_default().to_owned();
            Some(extension.unwrap_or_else(of_type))
        }
        _ => {
            let fits = streams.iter().filter_map(|stream| stream.codec.as_deref()).all(fits_mp4);
            Some(if fits { "mp4" } else { "mkv" }.to_owned())
        }
    }
}

fn picture(manifest: &Manifest, bitrate: Option<u64>, probed: Option<&Probe>) -> Option<MediaStream> {
    let best = pictures(manifest).find(|one| is_copied(one)).or_else(|| pictures(manifest).next())?;
    let (n, d) = best.frame_rate;
    let stream = match probed.and_then(|probed| probed.video.as_ref()) {
        Some(video) => seen(video),
        None => MediaStream {
            width: Some(best.width),
            height: Some(best.height),
            average_frame_rate: (n > 0).then(|| f64::from(n) / f64::from(d)),
            ..MediaStream::unknown()
        },
    };
    let stream = match codecs::read(&best.codecs).filter(|_| is_copied(best)) {
        Some(codec) => MediaStream {
            bit_rate: Some(average(best)),
            codec_tag: best.codecs.split('.').next().map(str::to_owned),
            video_range: if probed.is_some() { stream.video_range } else { "SDR" },
            video_range_type: if probed.is_some() { stream.video_range_type } else { "SDR" },
            ..described(stream, &codec)
        },
        None => MediaStream { bit_rate: bitrate, ..stream },
    };
    let (width, height) = (stream.width.unwrap_or_default(), stream.height.unwrap_or_default());
    let codec = stream.codec.as_deref().unwrap_or_default().to_uppercase();
    let title = format!("{}p {codec}", width.min(height));
    Some(MediaStream {
        kind: "Video",
        is_avc: Some(stream.codec.as_deref() == Some("h264")),
        real_frame_rate: stream.average_frame_rate,
        aspect_ratio: aspect(width, height),
        display_title: Some(title.trim_end().to_owned()),
        is_default: true,
        ..stream
    })
}

fn described(stream: MediaStream, codec: &Codec) -> MediaStream {
    MediaStream {
        codec: Some(codec.name.to_owned()),
        profile: codec.profile.map(str::to_owned),
        level: codec.level,
        bit_depth: codec.bit_depth,
        ..stream
    }
}

fn seen(video: &VideoStream) -> MediaStream {
    let (n, d) = video.frame_rate;
    let (range, kind) = match video.light {
        Light::Standard => ("SDR", "SDR"),
        Light::Pq => ("HDR", "HDR10"),
        Light::Hlg => ("HDR", "HLG"),
    };
    let depth =
        [(10, "10"), (12, "12")].into_iter().find(|(_, digits)| video.pixels.contains(&format!("p{digits}")));
    MediaStream {
        codec: Some(video.codec.clone()),
        pixel_format: Some(video.pixels.clone()),
        bit_depth: Some(depth.map_or(8, |(bits, _)| bits)),
        width: Some(video.width),
        height: Some(video.height),
        average_frame_rate: Some(f64::from(n) / f64::from(d)),
        is_interlaced: video.interlaced,
        video_range: range,
        video_range_type: kind,
        ..MediaStream::unknown()
    }
}

fn heard(sound: &Sound<'_>, probed: Option<&AudioStream>) -> MediaStream {
    let fullest = sound.surround.unwrap_or(sound.stereo);
    let copied = [sound.surround, Some(sound.stereo)].into_iter().flatten().find(|one| is_copied(one));
    let stream = MediaStream {
        channels: Some(fullest.channels),
        sample_rate: Some(fullest.sample_rate),
        bit_rate: Some(average(copied.unwrap_or(fullest))),
        ..MediaStream::unknown()
    };
    let stream = match (copied.and_then(|one| codecs::read(&one.codecs)), probed) {
        (Some(codec), _) => described(stream, &codec),
        (None, Some(audio)) => MediaStream {
            codec: Some(audio.codec.clone()),
            profile: Some(audio.profile.clone()).filter(|profile| !profile.is_empty()),
            channels: Some(audio.channels),
            sample_rate: Some(audio.sample_rate),
            ..stream
        },
        (None, None) => stream,
    };
    let (layout, channels) = match stream.channels {
        Some(1) => ("mono", "Mono".to_owned()),
        Some(2) | None => ("stereo", "Stereo".to_owned()),
        Some(6) => ("5.1", "5.1".to_owned()),
        Some(8) => ("7.1", "7.1".to_owned()),
        Some(n) => ("", format!("{n} ch")),
    };
    let lang = sound.stereo.lang.as_deref();
    let codec = stream.codec.as_deref().map(str::to_uppercase);
    let parts = [sound.stereo.name.clone(), lang.map(spoken_language), codec, Some(channels)];
    MediaStream {
        kind: "Audio",
        language: lang.map(|lang| language_code(lang).to_owned()),
        title: sound.stereo.name.clone(),
        display_title: Some(parts.into_iter().flatten().collect::<Vec<_>>().join(" - ")),
        channel_layout: (!layout.is_empty()).then(|| layout.to_owned()),
        ..stream
    }
}

fn read(names: &[NamedTrack], index: u32, text: Text) -> MediaStream {
    let (codec, title, lang) = match names.iter().find(|track| text == Text::Subtitles(track.number)) {
        Some(track) => ("vtt", track.label.clone(), Some(language_code(&track.lang).to_owned())),
        None => ("ass", tr("danmaku").to_string(), None),
    };
    MediaStream {
        kind: "Subtitle",
        index,
        codec: Some(codec.to_owned()),
        language: lang,
        title: Some(title.clone()),
        display_title: Some(title),
        is_external: true,
        is_text_subtitle_stream: true,
        supports_external_stream: true,
        ..MediaStream::unknown()
    }
}

/// The subtitle track for a user who always wants one: in this language, or else danmaku, or else the first.
pub(super) fn usual_text(source: &MediaSource, language: Option<&str>) -> Option<i32> {
    let language = language?;
    let texts = || source.media_streams.iter().filter(|stream| stream.kind == "Subtitle");
    let own = texts().find(|stream| stream.language.as_deref() == Some(language));
    // Only danmaku has no language.
    let danmaku = || texts().find(|stream| stream.language.is_none());
    let text = own.or_else(danmaku).or_else(|| texts().next())?;
    i32::try_from(text.index).ok()
}

/// The name for `zh` has a script, which speech lacks.
fn spoken_language(tag: &str) -> String {
    name(if tag == "zh" { "zho" } else { tag })
}

fn aspect(width: u32, height: u32) -> Option<String> {
    let (mut a, mut b) = (width, height);
    while b > 0 {
        (a, b) = (b, a % b);
    }
    (a > 0 && height > 0).then(|| format!("{}:{}", width / a, height / a))
}
