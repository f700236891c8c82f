//! Plays a copy that a lookup found on another node. The data passes through memory and is not stored.

use axum::{
    extract::Path,
    http::{HeaderMap, HeaderValue, header},
    response::{IntoResponse, Response},
};
use horahora_archive::lookup::{CopyLookup, FoundCopy};
use horahora_media::{
    hls::{self, Additions},
    mpd::{Presentation, mpd as describe},
    tracks::rates::target,
};

use crate::{
    Service,
    error::ApiError,
    media::{
        MediaResult, PLAYLIST, find, piece_of,
        playlists::{dash, m3u8},
    },
    services::finding::{Finding, video_id},
    state::auth::Auth,
};

/// `GET /find/{video}/{manifest}/manifest.mpd`
pub(crate) async fn mpd(
    auth: Service<Auth>,
    finding: Service<Finding>,
    lookup: Service<CopyLookup>,
    Path((video, manifest)): Path<(String, String)>,
    headers: HeaderMap,
) -> MediaResult {
    let copy = found_copy(&auth, &finding, &headers, &video, &manifest)?;
    let manifest = lookup.manifest(&copy).await?;
    Ok(private(dash(describe(&manifest.renditions, Presentation::Static))))
}

/// `GET /find/{video}/{manifest}/playlist.m3u8`
pub(crate) async fn playlist(
    auth: Service<Auth>,
    finding: Service<Finding>,
    lookup: Service<CopyLookup>,
    Path((video, manifest)): Path<(String, String)>,
    headers: HeaderMap,
) -> MediaResult {
    let copy = found_copy(&auth, &finding, &headers, &video, &manifest)?;
    let manifest = lookup.manifest(&copy).await?;
    let renditions = &manifest.renditions;
    Ok(private(m3u8(hls::multivariant(renditions, target(renditions), &Additions::default()))))
}

/// `GET /find/{video}/{manifest}/{rendition}/{file}`
pub(crate) async fn segment(
    auth: Service<Auth>,
    finding: Service<Finding>,
    lookup: Service<CopyLookup>,
    Path((video, manifest, rendition, file)): Path<(String, String, String, String)>,
    headers: HeaderMap,
) -> MediaResult {
    let copy = found_copy(&auth, &finding, &headers, &video, &manifest)?;
    let manifest = lookup.manifest(&copy).await?;
    let renditions = &manifest.renditions;
    if file == PLAYLIST {
        let text = hls::media(find(renditions, &rendition)?, target(renditions), "");
        return Ok(private(m3u8(text)));
    }
    // The media type is one of two fixed ones, never a text of the other node.
    let (blob, media_type) = piece_of(renditions, (&rendition, &file))?;
    let bytes = lookup.blob(&copy, blob).await?;
    Ok(private(([(header::CONTENT_TYPE, media_type)], bytes).into_response()))
}

fn found_copy(
    auth: &Auth,
    finding: &Finding,
    headers: &HeaderMap,
    video: &str,
    manifest: &str,
) -> Result<FoundCopy, ApiError> {
    finding.copy(auth.viewer(headers), &video_id(video)?, manifest)
}

fn private(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-store"));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}
