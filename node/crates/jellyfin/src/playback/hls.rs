//! HLS playlists for apps. They list the renditions that fit the device: stored ones, or else those that are encoded on demand.

use axum::{extract::Path, http::HeaderMap, response::Response};
use horahora_media::{
    display::Display,
    hls::{Additions, Subtitles, multivariant},
    on_demand,
    recipe::is_copied,
    tracks::rates::{average, target},
};
use horahora_protocol::{
    Cid,
    manifest::{Manifest, Rendition},
};
use horahora_user_actions::services::{video_records::VideoRecords, visibility::VisibleVideo};
use horahora_web_services::{
    Service,
    apps::{ids::ItemId, query::Params},
    error::ApiError,
    media::{
        playlists::{m3u8, target_parameter},
        segments::{self, MediaOptions, Segments},
    },
    services::{media_files::MediaFiles, transcoder::Transcoder, videos::Videos},
    state::passes::Purpose,
};
use url::form_urlencoded;

use crate::{
    access::{Access, AccessChecks},
    playback::{
        Film, codecs, film,
        streams::{Text, indexes, pictures, sounds, texts},
    },
};

const STEREO: u32 = 2;

/// The stream that an app requests. Missing values set no limit.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct StreamOptions {
    pub(super) video_codecs: Vec<String>,
    pub(super) audio_codecs: Vec<String>,
    /// Maximum bit rate of video and audio together.
    pub(super) bits: Option<u64>,
    pub(super) width: Option<u32>,
    pub(super) height: Option<u32>,
    pub(super) channels: Option<u32>,
    /// Index of the audio track.
    pub(super) audio: Option<u32>,
    /// Index of the subtitle track to show first, if subtitles belong into the playlist.
    pub(super) subtitles: Option<i64>,
    /// Whether the device cannot play the original video or audio, although it lists the codec.
    pub(super) refuses_video_copy: bool,
    pub(super) refuses_audio_copy: bool,
}

/// The facts that renditions on demand depend on.
#[derive(Debug, Clone, Copy, Default)]
struct Encoding {
    display: Display,
    has_card: bool,
}

impl StreamOptions {
    /// Reads the address of a playlist: one of [`StreamOptions::query`], or one that an app made itself.
    pub(super) fn read(params: &Params) -> Self {
        let video = params.number::<u64>("videoBitrate");
        let video =
            video.map(|video| video.saturating_add(params.number("audioBitrate").unwrap_or_default()));
        let in_playlist =
            params.text("subtitleMethod").is_some_and(|method| method.eq_ignore_ascii_case("hls"))
                || params.flag("enableSubtitlesInManifest") == Some(true);
        let subtitles = params.number("subtitleStreamIndex").unwrap_or(-1);
        Self {
            video_codecs: params.list("videoCodec"),
            audio_codecs: params.list("audioCodec"),
            bits: params.number("maxStreamingBitrate").or(video),
            width: params.number("maxWidth"),
            height: params.number("maxHeight"),
            channels: params.number("transcodingMaxAudioChannels").or(params.number("maxAudioChannels")),
            audio: params.number("audioStreamIndex"),
            subtitles: in_playlist.then_some(subtitles),
            refuses_video_copy: params.flag("allowVideoStreamCopy") == Some(false),
            refuses_audio_copy: params.flag("allowAudioStreamCopy") == Some(false),
        }
    }

    /// The query for the address of the playlist.
    pub(super) fn query(&self) -> String {
        let mut query = form_urlencoded::Serializer::new(String::new());
        let mut add = |name: &str, value: Option<String>| {
            if let Some(value) = value.filter(|value| !value.is_empty()) {
                query.append_pair(name, &value);
            }
        };
        add("VideoCodec", Some(self.video_codecs.join(",")));
        add("AudioCodec", Some(self.audio_codecs.join(",")));
        add("MaxStreamingBitrate", self.bits.map(|bits| bits.to_string()));
        add("MaxWidth", self.width.map(|width| width.to_string()));
        add("MaxHeight", self.height.map(|height| height.to_string()));
        add("TranscodingMaxAudioChannels", self.channels.map(|channels| channels.to_string()));
        add("AudioStreamIndex", self.audio.map(|index| index.to_string()));
        add("SubtitleMethod", self.subtitles.map(|_| "Hls".to_owned()));
        add("SubtitleStreamIndex", self.subtitles.map(|index| index.to_string()));
        add("AllowVideoStreamCopy", self.refuses_video_copy.then(|| "false".to_owned()));
        add("AllowAudioStreamCopy", self.refuses_audio_copy.then(|| "false".to_owned()));
        query.finish()
    }

    /// The renditions for the playlist. If none fits, the smallest one is better than nothing.
    fn choose(&self, manifest: &Manifest, Encoding { display, has_card }: Encoding) -> Vec<Rendition> {
        let audio = self.sound(manifest);
        let left = self.bits.map(|bits| bits.saturating_sub(audio.as_ref().map_or(0, average)));
        // Apple's players ignore the rotation in HLS.
        let is_refused = |one: &Rendition| is_copied(one) && (self.refuses_video_copy || display.is_turned);
        let plays = |one: &&Rendition| supports(&self.video_codecs, one) && !is_refused(one);
        let mut known: Vec<_> = pictures(manifest).filter(plays).collect();
        let encoded = on_demand::pictures(&manifest.renditions, display).into_iter();
        let encoded: Vec<_> =
            encoded.map(|one| if has_card { on_demand::for_card(one) } else { one }).collect();
        let mut more: Vec<_> = encoded.iter().filter(plays).collect();
        if known.is_empty() {
            known.append(&mut more);
        }
        if known.is_empty() {
            known = pictures(manifest).collect();
        }
        let fits = |one: &&&Rendition| {
            left.is_none_or(|left| average(one) <= left)
                && self.width.is_none_or(|width| one.width <= width)
                && self.height.is_none_or(|height| one.height <= height)
        };
        let mut chosen: Vec<_> = known.iter().filter(fits).copied().collect();
        if chosen.is_empty() {
            chosen.extend(more.iter().filter(fits));
        }
        if chosen.is_empty() {
            chosen.extend(known.into_iter().chain(more).min_by_key(|one| average(one)));
        }
        chosen.into_iter().cloned().chain(audio).collect()
    }

    /// The selected track with as many channels as the device plays, as AAC if it cannot play the stored one.
    fn sound(&self, manifest: &Manifest) -> Option<Rendition> {
        let number = indexes(manifest).1.iter().position(|index| Some(*index) == self.audio);
        let track = sounds(manifest).into_iter().nth(number.unwrap_or(0))?;
        let plays = |one: &Rendition| {
            supports(&self.audio_codecs, one) && !(self.refuses_audio_copy && is_copied(one))
        };
        let playable = |stored: &Rendition| {
            let forms = [Some(stored.clone()), on_demand::aac(&manifest.renditions, stored)];
            forms.into_iter().flatten().find(plays)
        };
        let full = track.surround.filter(|one| one.channels <= self.channels.unwrap_or(STEREO));
        full.and_then(playable).or_else(|| playable(track.stereo)).or_else(|| Some(track.stereo.clone()))
    }
}

/// Whether a list of codecs has that of a rendition. An empty list has all.
fn supports(codecs: &[String], rendition: &Rendition) -> bool {
    let name = codecs::read(&rendition.codecs).map(|codec| codec.name);
    codecs.is_empty() || name.is_some_and(|name| codecs.iter().any(|codec| codec == name))
}

/// The main playlist. `pass` is the part of a query that lets a player load the files, because players send no headers.
fn main_playlist(
    id: &str,
    (cid, manifest): (&Cid, &Manifest),
    options: &StreamOptions,
    encoding: Encoding,
    pass: &str,
) -> String {
    let track = |(index, text): (u32, Text)| {
        let Text::Subtitles(number) = text else { return None };
        Some(Subtitles {
            number,
            lang: &manifest.subtitles[number].lang,
            is_default: i64::from(index) == options.subtitles?,
            url: format!("{id}/subtitles/{index}/subtitles.m3u8?{pass}"),
        })
    };
    let subtitles: Vec<_> = texts(manifest, false).into_iter().filter_map(track).collect();
    let chosen = options.choose(manifest, encoding);
    let additions = Additions {
        folder: &format!("hls1/{cid}/"),
        query: &format!("?{pass}{}", target_parameter(&chosen, &manifest.renditions, '&')),
        subtitles: &subtitles,
        display: encoding.display,
    };
    multivariant(&chosen, target(&chosen), &additions)
}

/// The playlist of subtitles. They are one file, which players load once.
pub(super) fn subtitle_playlist(duration_ms: u64, pass: &str) -> Response {
    let seconds = duration_ms.max(1) as f64 / 1_000.0;
    m3u8(format!(
        "#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:{}\n#EXT-X-PLAYLIST-TYPE:VOD\n#EXTINF:{seconds:.3},\nstream.vtt?{pass}\n\
        #EXT-X-ENDLIST\n",
        seconds.ceil()
    ))
}

/// `GET /Videos/{id}/master.m3u8`
pub(super) async fn main(
    videos: &Videos,
    media: &MediaFiles,
    transcoder: &Transcoder,
    access: Access,
    row: VisibleVideo,
    params: &Params,
) -> Result<Response, ApiError> {
    let (id, pass) = (ItemId::of_video(&row.id).to_string(), access.query());
    let Film { cid, manifest, .. } = film(videos, access.viewer, row).await?.ok_or_else(unknown)?;
    // Without the init segment, the app reports the missing data when it requests that segment.
    let display = transcoder.display(&manifest, media.source(&cid.to_string())?).await;
    let encoding = Encoding { display: display.unwrap_or_default(), has_card: transcoder.has_card() };
    Ok(m3u8(main_playlist(&id, (&cid, &manifest), &StreamOptions::read(params), encoding, &pass)))
}

/// `GET /Videos/{id}/hls1/{manifest}/{rendition}/{file}`
pub(super) async fn file(
    checks: AccessChecks,
    video_records: Service<VideoRecords>,
    segments: Segments,
    Path((id, manifest, rendition, file)): Path<(String, String, String, String)>,
    params: Params,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let access = segment_access(&checks, &video_records, &headers, &params, &id, &manifest)?;
    let options = MediaOptions { target: params.number("target"), query: format!("?{}", access.query()) };
    segments::send(&segments, (manifest, rendition, file), &headers, &options).await
}

/// Checks the access to a segment. Players request many segments, so the manifest leads to the video, which is faster than the
/// search index.
fn segment_access(
    checks: &AccessChecks,
    video_records: &VideoRecords,
    headers: &HeaderMap,
    params: &Params,
    id: &str,
    manifest: &str,
) -> Result<Access, ApiError> {
    let cid: Cid = manifest.parse().map_err(|_| unknown())?;
    let made = video_records.manifest(&cid)?.ok_or_else(unknown)?;

    // Another error would reveal that the manifest exists.
    let (access, row) = Access::check(checks, headers, params, Purpose::Playback, &made.video)
        .map_err(|error| if error.status.is_client_error() { unknown() } else { error })?;
    // Another capture of a public video may be private.
    let found = checks.visibility.audience_of_capture(&made.capture)?;
    let is_open = found.is_some_and(|(_, audience)| access.viewer.may_see(&audience));
    if ItemId::parse(id) != Some(ItemId::of_video(&row.id)) || !is_open {
        return Err(unknown());
    }
    Ok(access)
}

fn unknown() -> ApiError {
    ApiError::not_found("unknown-segment", "This stream does not exist.")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::playback::tests::{film, picture, sound, subtitles};

    fn ids(options: &StreamOptions, manifest: &Manifest) -> Vec<String> {
        options.choose(manifest, Encoding::default()).into_iter().map(|one| one.id).collect()
    }

    #[test]
    fn limits_of_the_app_select_the_renditions() {
        let surround = Rendition { channels: 6, ..sound("a0s", 400_000) };
        let manifest = film(vec![
            picture("v1080", 1080, 4_000_000),
            picture("v480", 480, 1_000_000),
            picture("v240", 240, 300_000),
            sound("a0", 100_000),
            surround,
            sound("a1", 100_000),
        ]);
        let read = |query: &str| StreamOptions::read(&Params::read(Some(query)));
        for (query, expected) in [
            ("", &["v1080", "v480", "v240", "a0"][..]),
            ("MaxStreamingBitrate=1100000", &["v480", "v240", "a0"]),
            ("videoBitrate=900000&AudioBitrate=192000", &["v240", "a0"]),
            ("maxStreamingBitrate=1", &["v240", "a0"]),
            ("MaxHeight=480&AudioStreamIndex=2", &["v480", "v240", "a1"]),
            ("TranscodingMaxAudioChannels=6&MaxWidth=500", &["v240", "a0s"]),
            ("TranscodingMaxAudioChannels=6&AudioCodec=mp3&MaxWidth=500", &["v240", "a0"]),
            ("VideoCodec=hevc&AudioStreamIndex=99", &["v1080", "v480", "v240", "a0"]),
        ] {
            assert_eq!(ids(&read(query), &manifest), expected, "{query}");
            assert_eq!(read(&read(query).query()), read(query), "{query}");
        }
        let both = film(vec![
            Rendition { codecs: "av01.0.08M.08".to_owned(), ..picture("w720", 720, 500_000) },
            picture("v720", 720, 900_000),
        ]);
        assert_eq!(ids(&read("VideoCodec=h264,hevc"), &both), ["v720"]);
        assert_eq!(ids(&read("VideoCodec=av1"), &both), ["w720"]);
    }

    #[test]
    fn streams_that_the_app_cannot_play_are_encoded() {
        let opus = Rendition { codecs: "opus".to_owned(), ..sound("a0", 100_000) };
        let manifest = film(vec![picture("v240", 240, 300_000), opus]);
        let read = |query: &str| StreamOptions::read(&Params::read(Some(query)));
        for (query, expected) in [
            ("AudioCodec=aac,opus", ["v240", "a0"]),
            ("AudioCodec=aac", ["v240", "ondemanda0"]),
            ("AllowVideoStreamCopy=false&AllowAudioStreamCopy=false", ["ondemand240v2", "ondemanda0"]),
        ] {
            assert_eq!(ids(&read(query), &manifest), expected, "{query}");
            assert_eq!(read(&read(query).query()), read(query), "{query}");
        }
        let turned = Encoding { display: Display { is_turned: true, ..Display::default() }, has_card: true };
        assert_eq!(read("").choose(&manifest, turned)[0].id, "ondemand240card");
    }

    #[test]
    fn every_address_in_a_playlist_has_the_pass() {
        let mut manifest = film(vec![picture("v480", 480, 1_000_000), sound("a0", 100_000)]);
        manifest.subtitles =
            vec![subtitles("ja", "vtt"), subtitles("ja", "srt"), subtitles("a \"b\"", "vtt")];
        let cid = manifest.capture;
        let options = StreamOptions { subtitles: Some(2), ..StreamOptions::default() };
        let list = main_playlist("0123", (&cid, &manifest), &options, Encoding::default(), "tag=x");
        let addresses = list.lines().filter(|line| !line.starts_with('#') || line.contains("URI="));
        let addresses: Vec<_> = addresses
            .map(|line| line.split_once("URI=\"").map_or(line, |(_, uri)| uri.trim_end_matches('"')))
            .collect();
        assert_eq!(
            addresses,
            [
                format!("hls1/{cid}/a0/playlist.m3u8?tag=x").as_str(),
                format!("hls1/{cid}/v480/playlist.m3u8?tag=x").as_str(),
                "0123/subtitles/2/subtitles.m3u8?tag=x",
                "0123/subtitles/3/subtitles.m3u8?tag=x",
            ]
        );
        assert!(list.contains("AUDIO=\"stereo\",SUBTITLES=\"texts\"\n"), "{list}");
        assert!(list.contains("NAME=\"1 ja\",LANGUAGE=\"ja\",DEFAULT=YES"), "{list}");
        assert!(list.contains("NAME=\"3 a b\",LANGUAGE=\"und\",DEFAULT=NO"), "{list}");
    }
}
