//! Original files for apps, with ranges. Separate video and audio files are merged into one.

use std::convert::Infallible;

use axum::{
    Extension,
    body::{Body, Bytes},
    extract::{Path, Request},
    http::{HeaderMap, HeaderValue, Uri, header},
    response::{IntoResponse, Response},
};
use horahora_web_services::{
    Service,
    apps::query::Params,
    error::ApiError,
    media::{
        bytes::attachment,
        download::{self, Downloads, Turn},
        files,
    },
    services::{media_files::MediaFiles, transcoder::Transcoder, videos::Videos},
    state::passes::Revocations,
};

use crate::{
    access::{Access, AccessChecks},
    playback::{Film, film, hls, streams::container},
};

/// Sizes for measuring a connection, as in Jellyfin.
const TEST_BYTES: usize = 102_400;
const MAX_TEST_BYTES: usize = 100_000_000;
const BLOCK: usize = 64 << 10;

horahora_web_services::services! {
    /// Sends original files for as long as the access lasts.
    pub(super) struct Originals {
        checks: AccessChecks,
        downloads: Downloads,
        media: Service<MediaFiles>,
        revocations: Revocations,
        videos: Service<Videos>,
    }
}

/// `GET /Videos/{id}/stream`, `…/stream.{container}` and the main playlists
pub(super) async fn stream(
    originals: Originals,
    transcoder: Service<Transcoder>,
    turn: Extension<Turn>,
    Path((id, file)): Path<(String, String)>,
    request: Request,
) -> Result<Response, ApiError> {
    match file.split_once('.').unwrap_or((&file, "")) {
        ("master" | "main" | "live", "m3u8") => {
            let params = Params::read(request.uri().query());
            let (access, row) = Access::to_play(&originals.checks, request.headers(), &params, &id).await?;
            hls::main(&originals.videos, &originals.media, &transcoder, access, row, &params).await
        }
        ("stream", _) => {
            let (access, film) =
                requested_video(&originals.checks, &originals.videos, &id, request.headers(), request.uri())
                    .await?;
            original(originals, turn, access, film, request).await
        }
        _ => Err(ApiError::not_found("unknown-file", "The video does not have this file.")),
    }
}

/// `GET /Items/{id}/File`
pub(super) async fn file(
    originals: Originals,
    turn: Extension<Turn>,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    let (access, film) =
        requested_video(&originals.checks, &originals.videos, &id, request.headers(), request.uri()).await?;
    original(originals, turn, access, film, request).await
}

/// `GET /Items/{id}/Download`
pub(super) async fn download(
    originals: Originals,
    turn: Extension<Turn>,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    let (access, film) =
        requested_video(&originals.checks, &originals.videos, &id, request.headers(), request.uri()).await?;
    let ending = container(&film.manifest, &[]).unwrap_or_default();
    let name = attachment(&format!("{}.{ending}", film.row.title));
    let mut response = original(originals, turn, access, film, request).await?;
    // Merged files have their name already.
    if let Ok(name) = HeaderValue::try_from(name) {
        response.headers_mut().entry(header::CONTENT_DISPOSITION).or_insert(name);
    }
    Ok(response)
}

/// The original file. A merged one has a name for downloads.
async fn original(
    Originals { downloads, media, revocations, .. }: Originals,
    turn: Extension<Turn>,
    access: Access,
    Film { cid, manifest, .. }: Film,
    request: Request,
) -> Result<Response, ApiError> {
    if manifest.original.len() != 1 {
        let merged = download::merged(downloads, turn, Path(cid.to_string()), request).await?;
        return Ok(access.guard(revocations, merged));
    }
    let headers = request.headers().clone();
    let mut response = files::original(media, Path((cid.to_string(), 0)), headers).await?;
    response.headers_mut().remove(header::CONTENT_DISPOSITION);
    Ok(access.guard(revocations, response))
}

async fn requested_video(
    checks: &AccessChecks,
    videos: &Videos,
    id: &str,
    headers: &HeaderMap,
    uri: &Uri,
) -> Result<(Access, Film), ApiError> {
    let (access, row) = Access::to_play(checks, headers, &Params::read(uri.query()), id).await?;
    let message = "No node that can be reached has the file of this video.";
    let film = film(videos, access.viewer, row).await?;
    Ok((access, film.ok_or_else(|| ApiError::not_found("unknown-file", message))?))
}

/// `GET /Playback/BitrateTest`: data with which apps measure the speed of the connection.
pub(super) async fn bit_rate_test(params: Params) -> Result<Response, ApiError> {
    let size = params.number("size").unwrap_or(TEST_BYTES);
    if !(1..=MAX_TEST_BYTES).contains(&size) {
        let message = format!("The size must be between 1 and {MAX_TEST_BYTES}.");
        return Err(ApiError::bad("bad-request", message));
    }
    // A proxy could compress equal bytes, and the measured speed would be too high.
    let mut block = vec![0; BLOCK];
    blake3::Hasher::new().finalize_xof().fill(&mut block);
    let block = Bytes::from(block);
    let parts = (0..size).step_by(BLOCK).map(move |at| block.slice(..BLOCK.min(size - at)));
    let body = Body::from_stream(futures::stream::iter(parts.map(Ok::<_, Infallible>)));
    let head = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (header::CONTENT_LENGTH, size.to_string()),
    ];
    Ok((head, body).into_response())
}
