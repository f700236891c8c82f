//! The files that the player of a share link needs, below the link's own path. Originals and metadata are not among them.

use axum::{
    extract::{Path, Query},
    http::{HeaderMap, HeaderValue, header},
    response::Response,
};

use crate::{
    Service,
    error::ApiError,
    media::{
        MediaResult, PLAYLIST, address,
        conversion::Converter,
        danmaku, files,
        playlists::{self, Playlists},
        segments::{self, Segments},
        storyboard,
    },
    services::{
        link_sharing::{LinkSharing, unknown_link},
        media_files::MediaFiles,
    },
};

/// `GET /shared/{key}/media/{manifest}/{file}`
pub(crate) async fn file(
    link_sharing: Service<LinkSharing>,
    media: Service<MediaFiles>,
    converter: Converter,
    lists: Playlists,
    Path((key, manifest, file)): Path<(String, String, String)>,
    options: Query<playlists::PlaylistOptions>,
    headers: HeaderMap,
) -> MediaResult {
    check(&link_sharing, &key, &manifest)?;
    let manifest = Path(manifest);
    let response = match file.as_str() {
        "manifest.mpd" => playlists::mpd(lists, manifest, options).await,
        PLAYLIST => playlists::playlist(lists, manifest, options).await,
        "poster.jpg" => files::poster(media, manifest, headers).await,
        "danmaku.json" => danmaku::all_danmaku(media, converter, manifest).await,
        _ => Err(unknown_file()),
    };
    response.map(for_guest)
}

/// `GET /shared/{key}/media/{manifest}/{folder}/{file}`
pub(crate) async fn in_folder(
    link_sharing: Service<LinkSharing>,
    media: Service<MediaFiles>,
    sender: Segments,
    Path((key, manifest, folder, file)): Path<(String, String, String, String)>,
    options: Query<segments::MediaOptions>,
    headers: HeaderMap,
) -> MediaResult {
    check(&link_sharing, &key, &manifest)?;
    let response = if folder == "subtitles" {
        let number: usize = file.parse().map_err(|_| unknown_file())?;
        files::subtitles(media, Path((manifest, number)), headers).await
    } else if folder == "storyboard" {
        storyboard::sheet(media, Path((manifest, file)), headers).await
    } else {
        segments::send(&sender, (manifest, folder, file), &headers, &options).await
    };
    response.map(for_guest)
}

/// Keeps a response out of search engines and caches, so that revoking a link works immediately.
pub fn for_guest(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-store"));
    headers.insert("x-robots-tag", HeaderValue::from_static("noindex, nofollow"));
    response
}

fn check(link_sharing: &LinkSharing, key: &str, manifest: &str) -> Result<(), ApiError> {
    if link_sharing.opens_manifest(key, &address(manifest)?)? { Ok(()) } else { Err(unknown_link()) }
}

fn unknown_file() -> ApiError {
    ApiError::not_found("unknown-file", "The video does not have this file.")
}
