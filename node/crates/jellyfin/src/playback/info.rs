//! The choice between the original file and HLS for a device (`PlaybackInfo`).

use axum::{Json, extract::Path, http::HeaderMap};
use horahora_archive::jobs::Jobs;
use horahora_media::recipe::is_copied;
use horahora_protocol::manifest::Manifest;
use horahora_subtitles::texts::output::Format;
use horahora_system::{clock, tools::Tools};
use horahora_user_actions::services::{visibility::VisibleVideo, visible_comments::VisibleComments};
use horahora_web_services::{
    Service,
    apps::{
        ids::ItemId,
        query::Params,
        videos::{AppVideos, app_video},
    },
    auth::client::base,
    error::ApiError,
    services::{media_files::MediaFiles, videos::Videos},
    state::passes::{Passes, Purpose},
};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;

use crate::{
    asker::AppUser,
    body::Body,
    playback::{
        Film, embedded, film, fonts, has_danmaku,
        hls::StreamOptions,
        original::{probed, subtitles_within},
        profile::{Delivery, Profile},
        streams::{
            pictures, {self},
        },
    },
    types::{MediaSource, MediaStream, Page},
};

/// Maximum size of separate video and audio files that are merged for playback. It takes some seconds per GB, and apps give up
/// after ten.
const MERGED_BYTES: u64 = 2 << 30;

horahora_web_services::services! {
    /// Describes the ways in which a video can be played.
    pub(super) struct Offers {
        jobs: Service<Jobs>,
        media: Service<MediaFiles>,
        passes: Service<Passes>,
        tools: Service<Tools>,
        videos: Service<Videos>,
        visible_comments: Service<VisibleComments>,
    }
}

/// The answer (`PlaybackInfoResponse`).
#[derive(Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Info {
    media_sources: Vec<MediaSource>,
    play_session_id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    error_code: Option<&'static str>,
}

/// The answer for a stream that an app opens (`LiveStreamResponse`).
#[derive(Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Opened {
    media_source: MediaSource,
}

/// The request of an app.
#[derive(Debug, Default)]
struct PlaybackRequest {
    profile: Option<Profile>,
    bits: Option<u64>,
    audio: Option<u32>,
    subtitles: Option<i64>,
    /// Language of the subtitles that the user always wants, if the app did not choose any.
    language: Option<String>,
    channels: Option<u32>,
    /// Whether the app wants the original file if possible, and HLS otherwise.
    direct: bool,
    hls: bool,
    /// Apps turn these off when they try again after an error.
    copies_video: bool,
    copies_audio: bool,
}

impl PlaybackRequest {
    /// Reads the query and the body. Older apps use the query.
    fn read(params: &Params, body: &Body, language: Option<String>) -> Self {
        let number = |name: &str| {
            let sent =
                body.get(name).and_then(|value| value.as_i64().or_else(|| value.as_str()?.parse().ok()));
            params.number::<i64>(name).or(sent)
        };
        let positive = |name: &str| number(name).and_then(|number| u32::try_from(number).ok());
        let allows = |name: &str| params.flag(name).or(body.flag(name)).unwrap_or(true);
        let profile = body.get("DeviceProfile").filter(|value| value.is_object());
        let profile = profile.map(|value| Profile(Body::of(value)));
        let bits = number("MaxStreamingBitrate").and_then(|bits| u64::try_from(bits).ok());
        Self {
            bits: bits.filter(|bits| *bits > 0).or_else(|| profile.as_ref()?.most_bits()),
            audio: positive("AudioStreamIndex"),
            subtitles: number("SubtitleStreamIndex"),
            channels: positive("MaxAudioChannels"),
            direct: allows("EnableDirectPlay"),
            hls: allows("EnableTranscoding"),
            copies_video: allows("AllowVideoStreamCopy"),
            copies_audio: allows("AllowAudioStreamCopy"),
            language,
            profile,
        }
    }
}

/// `GET` and `POST /Items/{id}/PlaybackInfo`
pub(super) async fn info(
    app_videos: AppVideos,
    offers: Offers,
    asker: AppUser,
    Path(id): Path<String>,
    params: Params,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Info>, ApiError> {
    let row = app_video(&app_videos, asker.viewer, &id).await?;
    let request = PlaybackRequest::read(&params, &body, asker.subtitles.clone());
    Ok(Json(playback_info(&offers, &asker, row, &request, &base(&headers)).await?))
}

/// `POST /LiveStreams/Open`. No video needs it, but some apps always send it.
pub(super) async fn open(
    app_videos: AppVideos,
    offers: Offers,
    asker: AppUser,
    params: Params,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Opened>, ApiError> {
    let id = params.text("itemId").or(body.text("ItemId")).unwrap_or_default();
    let row = app_video(&app_videos, asker.viewer, id).await?;
    let request = PlaybackRequest::read(&params, &body, asker.subtitles.clone());
    let info = playback_info(&offers, &asker, row, &request, &base(&headers)).await?;
    let none = || ApiError::not_found("unknown-file", "No node that can be reached has this video.");
    Ok(Json(Opened { media_source: info.media_sources.into_iter().next().ok_or_else(none)? }))
}

/// `GET /MediaSegments/{id}`: intros and other parts to skip. No site reports them.
pub(super) async fn segments(
    app_videos: AppVideos,
    asker: AppUser,
    Path(id): Path<String>,
) -> Result<Json<Page<()>>, ApiError> {
    app_video(&app_videos, asker.viewer, &id).await?;
    Ok(Json(Page::all(Vec::new())))
}

/// `base` is the address of the node as the app sees it.
async fn playback_info(
    offers: &Offers,
    user: &AppUser,
    row: VisibleVideo,
    request: &PlaybackRequest,
    base: &str,
) -> Result<Info, ApiError> {
    offers.videos.check_taken_down(&row)?;
    let (id, pass) =
        (ItemId::of_video(&row.id).to_string(), user.pass(&offers.passes, Purpose::Playback, &row.id));
    // Some apps send only the session's ID with the stream, so it starts with the pass.
    let session = format!("{pass}{:08x}", u32::from_le_bytes(clock::random()));
    let query = format!("tag={pass}");
    let mut sources = Vec::new();
    if let Some(film) = film(&offers.videos, user.viewer, row).await? {
        offers.jobs.note_watched(&film.manifest);
        let probed = probed(&offers.tools, &offers.media, &film).await;
        let has_danmaku = has_danmaku(&offers.visible_comments, &film.row, &film.manifest);
        let source = streams::source(&film.row, &film.manifest, has_danmaku, probed.as_ref());
        let mut source = MediaSource { id: id.clone(), etag: Some(pass.clone()), ..source };
        choose(&mut source, &film, request, &format!("PlaySessionId={session}&{query}"));
        if let Some(profile) =
            request.profile.as_ref().filter(|one| embedded::may_have_subtitles(&source, one))
        {
            let found = subtitles_within(&offers.tools, &offers.media, &film).await;
            embedded::add(&mut source, &film.manifest, &found, profile);
        }
        deliver_texts(&mut source, &film.manifest, request, &pass);
        if request.profile.as_ref().is_some_and(Profile::lists_no_formats) {
            give_address(&mut source, base, &query);
        }
        if source.media_streams.iter().any(|stream| stream.kind == "Subtitle") {
            source.media_attachments.extend(fonts::attachment(&id, &query));
        }
        if source.supports_direct_play || source.supports_transcoding {
            sources.push(source);
        }
    }
    let error_code = sources.is_empty().then_some("NoCompatibleStream");
    Ok(Info { media_sources: sources, play_session_id: session, error_code })
}

/// Puts the complete address into a source. For any other source, Findroid builds an address that has no credential.
fn give_address(source: &mut MediaSource, base: &str, query: &str) {
    let path = match (&source.container, &source.transcoding_url) {
        (Some(container), _) => {
            let extension = utf8_percent_encode(container, NON_ALPHANUMERIC);
            format!("/videos/{}/stream.{extension}?static=true&{query}", source.id)
        }
        (None, Some(playlist)) => playlist.clone(),
        (None, None) => return,
    };
    (source.protocol, source.path) = ("Http", Some(format!("{base}{path}")));
    source.supports_direct_play = true;
}

/// Decides how the device plays a video. `ends` is added to the query in the address of the playlist.
fn choose(source: &mut MediaSource, Film { manifest, .. }: &Film, request: &PlaybackRequest, ends: &str) {
    let index = request.audio.or(source.default_audio_stream_index);
    let sounds = || source.media_streams.iter().filter(|stream| stream.kind == "Audio");
    let audio = sounds().find(|stream| Some(stream.index) == index).or_else(|| sounds().next());
    let too_fast = request.bits.zip(source.bitrate).is_some_and(|(max, bits)| bits > max);
    let has_hls = manifest.renditions.iter().any(|rendition| !rendition.segments.is_empty());
    let reason = if manifest.original.is_empty() || !request.direct {
        Some("DirectPlayError")
    } else if too_fast {
        Some("ContainerBitrateExceedsLimit")
    } else if has_hls && starts_sooner_over_hls(manifest) {
        Some("ContainerNotSupported")
    } else {
        request.profile.as_ref().and_then(|profile| {
            let needs_hls = has_hls && request.hls && shows_subtitles_only_over_hls(profile, source);
            profile.refuses(source, audio).or(needs_hls.then_some("SubtitleCodecNotSupported"))
        })
    };
    source.default_audio_stream_index = audio.map(|stream| stream.index);
    source.supports_direct_play = reason.is_none();
    source.supports_direct_stream = reason.is_none();
    source.supports_transcoding = has_hls && request.hls;
    let Some(reason) = reason.filter(|_| source.supports_transcoding) else { return };
    let wish = wish(source, request);
    let (id, query) = (&source.id, wish.query());
    source.transcoding_url =
        Some(format!("/videos/{id}/master.m3u8?MediaSourceId={id}&{query}&TranscodeReasons={reason}&{ends}"));
    source.transcoding_sub_protocol = "hls";
    source.transcoding_container = Some("mp4".to_owned());
}

/// Whether the video has subtitles that the device shows only as a part of HLS, as Apple's player does.
fn shows_subtitles_only_over_hls(profile: &Profile, source: &MediaSource) -> bool {
    source.media_streams.iter().any(|stream| stream.codec.as_deref() == Some("vtt"))
        && profile.subtitles("vtt", false).is_none()
        && profile.subtitles("vtt", true).is_some()
}

/// Whether the original is in separate files, and HLS has the same data or the files are too large to merge them first.
fn starts_sooner_over_hls(manifest: &Manifest) -> bool {
    let bytes: u64 = manifest.original.iter().map(|file| file.bytes).sum();
    manifest.original.len() > 1 && (pictures(manifest).any(is_copied) || bytes > MERGED_BYTES)
}

fn wish(source: &MediaSource, request: &PlaybackRequest) -> StreamOptions {
    let profile = request.profile.as_ref();
    let codecs = |kind: &str| profile.map(|profile| profile.streamed(kind)).unwrap_or_default();
    let in_playlist = profile
        .and_then(|profile| profile.subtitles("vtt", true))
        .is_some_and(|delivery| delivery.method == "Hls");
    let video = source.media_streams.iter().find(|stream| stream.kind == "Video");
    let refused = video.filter(|video| {
        profile.is_some_and(|profile| !profile.decodes("Video", video, source, &["hls", "mp4"]))
    });
    let limit = |kind: &str, codec: &str, property: &str| profile?.limit(kind, codec, property);
    let channels = request.channels.or_else(|| profile?.channels());
    StreamOptions {
        video_codecs: if refused.is_some() { vec!["h264".to_owned()] } else { codecs("VideoCodec") },
        refuses_video_copy: refused.is_some() || !request.copies_video,
        refuses_audio_copy: !request.copies_audio || profile.is_some_and(|one| refuses_audio(one, source)),
        width: refused.and_then(|_| limit("Video", "h264", "Width")),
        height: refused.and_then(|_| limit("Video", "h264", "Height")),
        audio_codecs: codecs("AudioCodec"),
        bits: request.bits,
        channels: channels.map(|max| limit("VideoAudio", "aac", "AudioChannels").unwrap_or(max).min(max)),
        audio: source.default_audio_stream_index,
        subtitles: in_playlist.then(|| request.subtitles.unwrap_or(-1)),
    }
}

/// Whether the selected audio track is beyond the device's limits for its codec. In HLS it is the first and only track.
fn refuses_audio(profile: &Profile, source: &MediaSource) -> bool {
    let sounds = || source.media_streams.iter().filter(|stream| stream.kind == "Audio");
    let selected = sounds().find(|stream| Some(stream.index) == source.default_audio_stream_index);
    selected.zip(sounds().next()).is_some_and(|(selected, first)| {
        let alone = MediaStream { index: first.index, ..selected.clone() };
        !profile.decodes("VideoAudio", &alone, source, &["hls", "mp4"])
    })
}

/// Gives each subtitle track the address of a format that the device shows. Tracks that it cannot show are left out.
fn deliver_texts(source: &mut MediaSource, manifest: &Manifest, request: &PlaybackRequest, pass: &str) {
    let (id, over_hls) = (source.id.clone(), source.transcoding_url.is_some());
    let styled = streams::with_ass_files(manifest);
    let is_ass = |delivery: &Delivery| Format::named(&delivery.format) == Some(Format::Ass);
    let as_ass = request.profile.as_ref().and_then(|profile| profile.subtitles("ass", false)).filter(is_ass);
    source.media_streams.retain_mut(|stream| {
        if stream.kind != "Subtitle" || !stream.is_external {
            return true;
        }
        let codec = stream.codec.clone().unwrap_or_default();
        let delivery = match &request.profile {
            Some(profile) => profile.subtitles(&codec, over_hls),
            None => Some(Delivery { method: "External", format: codec }),
        };
        let Some(delivery) = delivery else { return false };
        let keeps_styles = delivery.method == "External" && styled.contains(&stream.index);
        let Delivery { method, format } = as_ass.clone().filter(|_| keeps_styles).unwrap_or(delivery);
        stream.delivery_method = Some(method);
        if method == "External" {
            let index = stream.index;
            // The pass also replaces the source's ID, because Roku's app cuts off the query.
            stream.delivery_url =
                Some(format!("/videos/{id}/{pass}/subtitles/{index}/0/stream.{format}?tag={pass}"));
            stream.is_external_url = Some(false);
            // Apps choose their reader by the codec, so it names the format of the delivered file.
            match Format::named(&format) {
                Some(Format::Srt) => stream.codec = Some("subrip".to_owned()),
                Some(Format::Ass) => stream.codec = Some("ass".to_owned()),
                Some(Format::Vtt) => stream.codec = Some("vtt".to_owned()),
                Some(Format::Json) | None => {}
            }
        }
        true
    });
    let has = |index: &i64| {
        source.media_streams.iter().any(|one| one.kind == "Subtitle" && i64::from(one.index) == *index)
    };
    source.default_subtitle_stream_index = match request.subtitles {
        Some(index) => Some(index).filter(has).and_then(|index| i32::try_from(index).ok()),
        None => streams::usual_text(source, request.language.as_deref()),
    };
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use horahora_protocol::manifest::{Recipe, Rendition};
    use horahora_storage::tables::{State as JobState, VideoRow};
    use serde_json::{Value, json};

    use super::*;
    use crate::playback::tests::{file, film, picture, sound, subtitles};

    fn row(manifest: &Manifest) -> VideoRow {
        VideoRow {
            id: manifest.video.clone(),
            title: "a/b".to_owned(),
            creator: None,
            creator_id: None,
            tags: Vec::new(),
            duration_ms: 10_000,
            url: String::new(),
            added: manifest.fetched_at,
            published_at: None,
            capture: None,
            manifest: None,
            poster: false,
            audio_only: false,
            state: JobState::Done,
            code: None,
            reason: None,
            groups: Vec::new(),
            captures: Vec::new(),
            requests: Vec::new(),
            gone: None,
            origin_said: None,
            unseen: None,
            exclusions: Vec::new(),
            uncorrected_tags: None,
        }
    }

    /// The source that an app gets for a request.
    fn source(manifest: Manifest, query: &str, body: &Value) -> MediaSource {
        let row = row(&manifest);
        let video = Film { row, cid: manifest.capture, manifest: Arc::new(manifest) };
        let mut source = streams::source(&video.row, &video.manifest, true, None);
        "1f".clone_into(&mut source.id);
        let request =
            PlaybackRequest::read(&Params::read(Some(query)), &Body::of(body), Some("jpn".to_owned()));
        choose(&mut source, &video, &request, "PlaySessionId=y&tag=x");
        deliver_texts(&mut source, &video.manifest, &request, "x");
        source
    }

    fn tv(codecs: &str) -> Value {
        json!({"DeviceProfile": {
            "MaxStreamingBitrate": 20_000_000,
            "DirectPlayProfiles": [{"Type": "Video", "Container": "mp4,webm", "VideoCodec": codecs, "AudioCodec": "aac"}],
            "TranscodingProfiles": [{"Type": "Video", "Protocol": "hls", "VideoCodec": codecs, "AudioCodec": "aac", "MaxAudioChannels": "6"}],
            "SubtitleProfiles": [{"Format": "vtt", "Method": "External"}, {"Format": "ass", "Method": "External"}]
        }})
    }

    fn usual() -> Manifest {
        film(vec![picture("v480", 480, 4_000_000), picture("v240", 240, 300_000), sound("a0", 100_000)])
    }

    #[test]
    fn supported_files_play_directly_and_others_over_hls() {
        let direct = source(usual(), "", &tv("h264,vp9"));
        assert!(direct.supports_direct_play && direct.transcoding_url.is_none());
        assert_eq!((direct.container.as_deref(), direct.path.as_deref()), (Some("mp4"), Some("/a_b.mp4")));

        for (query, codecs, reason, limit) in [
            ("", "vp9", "VideoCodecNotSupported", "MaxStreamingBitrate=20000000"),
            (
                "maxStreamingBitrate=1000000",
                "h264",
                "ContainerBitrateExceedsLimit",
                "MaxStreamingBitrate=1000000",
            ),
            ("enableDirectPlay=false", "h264", "DirectPlayError", "TranscodingMaxAudioChannels=6"),
        ] {
            let over_hls = source(usual(), query, &tv(codecs));
            let url = over_hls.transcoding_url.unwrap();
            assert!(!over_hls.supports_direct_play && !over_hls.supports_direct_stream);
            assert!(url.starts_with("/videos/1f/master.m3u8?MediaSourceId=1f&"), "{url}");
            assert!(url.contains(reason) && url.contains(limit) && url.ends_with("&tag=x"), "{url}");
        }
        let neither = source(usual(), "EnableTranscoding=false", &tv("vp9"));
        assert!(!neither.supports_transcoding && neither.transcoding_url.is_none());
        assert!(source(usual(), "", &json!({})).supports_direct_play, "without a profile");
    }

    #[test]
    fn tracks_have_the_indexes_of_the_file() {
        let from = |stream: u32, mut rendition: Rendition| {
            rendition.recipe.args.extend(["-map".to_owned(), format!("0:{stream}")]);
            rendition
        };
        let renditions =
            vec![from(1, picture("v480", 480, 1)), from(3, sound("a0", 1)), from(0, sound("a1", 1))];
        let found = source(film(renditions), "", &tv("h264"));
        let tracks: Vec<_> =
            found.media_streams.iter().map(|one| (one.index, one.kind, one.is_default)).collect();
        assert_eq!(
            tracks,
            [(0, "Audio", false), (1, "Video", true), (3, "Audio", true), (4, "Subtitle", false)]
        );
        assert_eq!(found.default_audio_stream_index, Some(3));
    }

    #[test]
    fn a_refused_copy_is_encoded_within_the_limits_of_the_device() {
        let mut small = tv("h264");
        let limit = json!({"Condition": "LessThanEqual", "Property": "Width", "Value": "640"});
        small["DeviceProfile"]["CodecProfiles"] = json!([{"Type": "Video", "Conditions": [limit]}]);
        let url = source(usual(), "", &small).transcoding_url.unwrap();
        assert!(url.contains("MaxWidth=640") && url.contains("AllowVideoStreamCopy=false"), "{url}");
        assert!(!url.contains("AllowAudioStreamCopy"), "{url}");

        let limit = json!({"Condition": "LessThanEqual", "Property": "AudioChannels", "Value": "2"});
        small["DeviceProfile"]["CodecProfiles"] = json!([{"Type": "VideoAudio", "Conditions": [limit]}]);
        let mut surround = usual();
        surround.renditions.push(Rendition { channels: 6, ..sound("a0s", 400_000) });
        let url = source(surround, "", &small).transcoding_url.unwrap();
        assert!(url.contains("MaxAudioChannels=2") && url.contains("AllowAudioStreamCopy=false"), "{url}");
    }

    #[test]
    fn subtitles_that_need_hls_rule_out_direct_play() {
        let mut native = tv("h264");
        native["DeviceProfile"]["SubtitleProfiles"] = json!([{"Format": "vtt", "Method": "Hls"}]);
        assert!(source(usual(), "", &native).supports_direct_play, "danmaku is never a part of HLS");
        let manifest = Manifest { subtitles: vec![subtitles("ja", "vtt")], ..usual() };
        let url = source(manifest, "", &native).transcoding_url.unwrap();
        assert!(url.contains("SubtitleMethod=Hls") && url.contains("SubtitleCodecNotSupported"), "{url}");
    }

    #[test]
    fn separate_files_are_merged_only_if_hls_has_less() {
        let parts = vec![file("v.mp4", 6_000_000), file("a.m4a", 100_000)];
        let copied = source(Manifest { original: parts.clone(), ..usual() }, "", &tv("h264"));
        assert!(!copied.supports_direct_play && copied.transcoding_url.is_some());
        let recipe = Recipe { tool: String::new(), args: Vec::new() };
        let encoded = Rendition { recipe, ..picture("v480", 480, 4_000_000) };
        let made = film(vec![encoded, sound("a0", 100_000)]);
        let any = json!({"DeviceProfile": {"DirectPlayProfiles": [{"Type": "Video"}]}});
        let merged = source(Manifest { original: parts, ..made.clone() }, "", &any);
        assert!(merged.supports_direct_play);
        let large = vec![file("v.mp4", MERGED_BYTES), file("a.m4a", 100_000)];
        assert!(!source(Manifest { original: large, ..made }, "", &any).supports_direct_play);
    }

    #[test]
    fn subtitles_and_danmaku_have_addresses() {
        let mut manifest = usual();
        manifest.subtitles = vec![subtitles("ja", "srt"), subtitles("ja", "vtt")];
        let tracks = |source: &MediaSource| -> Vec<_> {
            let texts = source.media_streams.iter().filter(|one| one.kind == "Subtitle");
            texts.map(|one| (one.index, one.delivery_url.clone().unwrap_or_default())).collect()
        };
        let web = source(manifest.clone(), "SubtitleStreamIndex=3", &tv("h264"));
        assert_eq!(
            tracks(&web),
            [
                (2, "/videos/1f/x/subtitles/2/0/stream.vtt?tag=x".to_owned()),
                (3, "/videos/1f/x/subtitles/3/0/stream.ass?tag=x".to_owned()),
            ]
        );
        assert_eq!(web.default_subtitle_stream_index, Some(3));
        let shown = |manifest, query| source(manifest, query, &tv("h264")).default_subtitle_stream_index;
        assert_eq!(shown(manifest.clone(), ""), Some(2), "the user's language");
        assert_eq!(shown(manifest.clone(), "SubtitleStreamIndex=-1"), None);
        assert_eq!(shown(usual(), ""), Some(2), "danmaku");
        let blind = json!({"DeviceProfile": {"DirectPlayProfiles": [{"Type": "Video"}]}});
        assert!(tracks(&source(manifest, "", &blind)).is_empty());
    }
}
