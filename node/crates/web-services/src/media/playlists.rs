//! Manifests and playlists for players: MPEG-DASH and HLS.

use axum::{
    extract::{Path, Query},
    http::{HeaderMap, HeaderValue, header},
    response::{IntoResponse, Response},
};
use horahora_archive::jobs::Jobs;
use horahora_media::{
    display::Display,
    hls::{self, Additions},
    mpd::{Presentation, mpd as describe},
    on_demand::{self, Need, Options},
    tracks::rates::{planned_target, target},
};
use horahora_protocol::manifest::{Manifest, Rendition};

use crate::{
    Service,
    auth::client::base,
    error::ApiError,
    media::{MediaResult, PlayableCapture, bytes::attachment, for_ever, is_playable},
    services::{media_files::MediaFiles, transcoder::Transcoder},
};

/// In `without`, the name for a player that ignores the rotation of videos.
const ROTATION: &str = "rotation";
/// The same for a player that cannot change between rotated and upright renditions.
const ROTATION_CHANGE: &str = "rotation-change";

#[derive(Debug, serde::Deserialize)]
pub(crate) struct PlaylistOptions {
    transcode: Option<Need>,
    /// The codecs that the player lacks, with commas between them.
    without: Option<String>,
}

crate::services! {
    /// Lists the renditions of finished captures.
    pub(crate) struct Playlists {
        jobs: Service<Jobs>,
        media: Service<MediaFiles>,
        transcoder: Service<Transcoder>,
    }
}

/// The content of a main playlist.
struct Listing {
    renditions: Vec<Rendition>,
    display: Display,
    /// Whether every version of every node lists the same.
    is_final: bool,
}

impl PlaylistOptions {
    fn is_plain(&self) -> bool {
        self.transcode.is_none() && self.without.is_none()
    }

    /// Apple's players ignore the rotation in HLS.
    async fn listing(
        &self,
        playlists: &Playlists,
        (cid, manifest): (&str, &Manifest),
        is_hls: bool,
    ) -> Result<Listing, ApiError> {
        // Without the init segment, the player reports the missing data when it requests that segment.
        let found = playlists.transcoder.display(manifest, playlists.media.source(cid)?).await.ok();
        let display = found.unwrap_or_default();
        let without: Vec<_> = self.without.iter().flat_map(|names| names.split(',')).collect();
        let options = Options {
            need: self.transcode,
            without: &without,
            needs_upright: is_hls || without.contains(&ROTATION),
            keeps_rotation: without.contains(&ROTATION_CHANGE),
            has_card: playlists.transcoder.has_card(),
        };
        let renditions = on_demand::offer(&manifest.renditions, display, options);
        Ok(Listing {
            renditions,
            display,
            is_final: self.is_plain() && found.is_some() && !display.is_turned,
        })
    }
}

impl Listing {
    fn cached(&self, mut response: Response) -> Response {
        if self.is_final {
            return for_ever(response);
        }
        response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-cache"));
        response
    }
}

/// The end of the addresses of the renditions' playlists, with `&` or `?` before it. It gives all of them the same target duration,
/// if that differs from the one of the stored renditions.
pub fn target_parameter(listed: &[Rendition], stored: &[Rendition], before: char) -> String {
    let seconds = target(listed);
    if seconds == target(stored) { String::new() } else { format!("{before}target={seconds}") }
}

/// `GET /media/{manifest}/manifest.mpd`
pub(crate) async fn mpd(
    playlists: Playlists,
    Path(cid): Path<String>,
    options: Query<PlaylistOptions>,
) -> MediaResult {
    let manifest = playlists.media.manifest(&cid).await?;
    playlists.jobs.note_watched(&manifest);
    if options.is_plain() {
        return Ok(for_ever(dash(describe(&manifest.renditions, Presentation::Static))));
    }
    let listing = options.listing(&playlists, (&cid, &manifest), false).await?;
    Ok(listing.cached(dash(describe(&listing.renditions, Presentation::Static))))
}

/// `GET /media/live/{capture}/manifest.mpd`: the manifest of an unfinished capture. It becomes static once the capture is
/// complete.
pub(crate) async fn live_mpd(media: Service<MediaFiles>, Path(capture): Path<String>) -> MediaResult {
    let PlayableCapture { renditions, presentation, .. } = media.playable(&capture).await?;
    if !is_playable(&renditions) {
        return Err(ApiError::not_found("not-playable-yet", "Nothing of this capture can be played yet."));
    }
    Ok(dash(describe(&renditions, presentation)))
}

/// `GET /media/{manifest}/playlist.m3u8`
pub(crate) async fn playlist(
    playlists: Playlists,
    Path(cid): Path<String>,
    options: Query<PlaylistOptions>,
) -> MediaResult {
    let manifest = playlists.media.manifest(&cid).await?;
    playlists.jobs.note_watched(&manifest);
    let listing = options.listing(&playlists, (&cid, &manifest), true).await?;
    let query = target_parameter(&listing.renditions, &manifest.renditions, '?');
    let additions = Additions { query: &query, display: listing.display, ..Additions::default() };
    Ok(listing.cached(m3u8(hls::multivariant(&listing.renditions, target(&listing.renditions), &additions))))
}

/// `GET /media/{manifest}/open.m3u`: a playlist with one entry, for players that open such files.
pub(crate) async fn open(
    media: Service<MediaFiles>,
    Path(cid): Path<String>,
    headers: HeaderMap,
) -> MediaResult {
    let manifest = media.manifest(&cid).await?;
    let base = base(&headers);
    let title: String = manifest.meta.title.chars().filter(|c| !c.is_control()).collect();
    let seconds = manifest.meta.duration_ms / 1000;
    let text = format!("#EXTM3U\n#EXTINF:{seconds},{title}\n{base}/media/{cid}/playlist.m3u8\n");
    let name = attachment(&format!("{}.m3u", manifest.video.as_str().replace(':', "-")));
    let head = [
        (header::CONTENT_TYPE, "audio/x-mpegurl; charset=utf-8".to_owned()),
        (header::CONTENT_DISPOSITION, name),
    ];
    Ok((head, text).into_response())
}

/// `GET /media/live/{capture}/playlist.m3u8`
pub(crate) async fn live_playlist(media: Service<MediaFiles>, Path(capture): Path<String>) -> MediaResult {
    let PlayableCapture { renditions, .. } = media.playable(&capture).await?;
    if !is_playable(&renditions) {
        return Err(ApiError::not_found("not-playable-yet", "Nothing of this capture can be played yet."));
    }
    Ok(m3u8(hls::multivariant(&renditions, planned_target(&renditions), &Additions::default())))
}

pub fn m3u8(text: String) -> Response {
    ([(header::CONTENT_TYPE, "application/vnd.apple.mpegurl")], text).into_response()
}

pub(super) fn dash(xml: String) -> Response {
    ([(header::CONTENT_TYPE, "application/dash+xml")], xml).into_response()
}
