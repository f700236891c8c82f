//! Files of a video: images, subtitles, metadata, originals, and blobs by CID.

use std::io;

use axum::{
    body::Body,
    extract::Path,
    http::{HeaderMap, HeaderValue, header},
    response::IntoResponse as _,
};
use futures::stream;
use horahora_ledger::in_progress::CapturesInProgress;
use horahora_net::fetch::{Fetch, Source};
use horahora_protocol::{
    Codec,
    manifest::{Blob, File},
};
use horahora_sources::formats;
use horahora_storage::blobs::Blobs;
use horahora_system::{boxed, tracking};

use crate::{
    Service,
    error::ApiError,
    media::{
        MediaResult, address,
        bytes::{ANY_DATA, Content, answer, attachment},
    },
    services::{hidden_blobs::HiddenBlobs, media_files::MediaFiles},
};

/// Maximum size of an info.json that is searched for tracking parameters. Each request holds the file in memory.
const MAX_CLEANED_INFO_BYTES: u64 = 16 << 20;
/// Maximum length of the name of a secret field, which can lie across two chunks.
const NAME_BYTES: usize = 64;

/// `GET /media/{manifest}/poster.jpg`
#[boxed]
pub async fn poster(
    media: Service<MediaFiles>,
    Path(manifest): Path<String>,
    request_headers: HeaderMap,
) -> MediaResult {
    let source = media.source(&manifest)?;
    let manifest = media.manifest(&manifest).await?;
    media.file(manifest.poster.as_ref(), source, None, &request_headers).await
}

/// `GET /media/live/{capture}/poster.jpg`
pub(crate) async fn live_poster(
    in_progress: Service<CapturesInProgress>,
    media: Service<MediaFiles>,
    Path(capture): Path<String>,
    request_headers: HeaderMap,
) -> MediaResult {
    let cid = address(&capture)?;
    if let Some(elsewhere) = in_progress.elsewhere(&cid) {
        let poster = elsewhere.summary.poster.map(|blob| File {
            name: "poster.jpg".to_owned(),
            media_type: "image/jpeg".to_owned(),
            bytes: blob.bytes,
            chunks: vec![blob],
        });
        let source = Source { manifest: None, capture: Some(cid), maker: Some(elsewhere.node) };
        return media.file(poster.as_ref(), source, None, &request_headers).await;
    }
    let draft = media.draft(&capture).await?;
    media.file(draft.poster.as_ref(), Source::default(), None, &request_headers).await
}

/// `GET /media/live/{capture}/subtitles/{number}`
pub(crate) async fn live_subtitles(
    media: Service<MediaFiles>,
    Path((capture, number)): Path<(String, usize)>,
    request_headers: HeaderMap,
) -> MediaResult {
    let draft = media.draft(&capture).await?;
    media
        .file(draft.subtitles.get(number).map(|track| &track.file), Source::default(), None, &request_headers)
        .await
}

/// `GET /media/{manifest}/info.json`
pub(crate) async fn info(
    media: Service<MediaFiles>,
    Path(manifest): Path<String>,
    request_headers: HeaderMap,
) -> MediaResult {
    let source = media.source(&manifest)?;
    let manifest = media.manifest(&manifest).await?;
    let stored = async || {
        media.file(manifest.last_info(), source, Some("info.json".to_owned()), &request_headers).await
    };
    // Files from older versions can have secrets and tracking parameters, and stored files never change.
    let body = match manifest.last_info() {
        Some(file) if file.bytes <= MAX_CLEANED_INFO_BYTES => {
            let json = formats::without_secret_fields(media.read(file, source).await?);
            match tracking::remove_in_json(&json) {
                Some(json) => Body::from(json),
                None if json.len() as u64 != file.bytes => Body::from(json),
                None => return stored().await,
            }
        }
        Some(file) if has_secret_field(&media, file, source).await? => {
            without_secret_fields(MediaFiles::clone(&media), file.chunks.clone(), source)
        }
        _ => return stored().await,
    };
    let headers = [
        (header::CONTENT_TYPE, "application/json".to_owned()),
        (header::CONTENT_DISPOSITION, attachment("info.json")),
    ];
    Ok((headers, body).into_response())
}

async fn has_secret_field(media: &MediaFiles, file: &File, source: Source) -> Result<bool, ApiError> {
    let mut end = Vec::new();
    for chunk in &file.chunks {
        let piece = [end.as_slice(), &media.read_blob(*chunk, source).await?].concat();
        if formats::has_secret_field(&piece) {
            return Ok(true);
        }
        end = piece[piece.len().saturating_sub(NAME_BYTES)..].to_vec();
    }
    Ok(false)
}

/// Sends a large info.json with one chunk in memory at a time.
fn without_secret_fields(media: MediaFiles, chunks: Vec<Blob>, source: Source) -> Body {
    let start = (media, chunks.into_iter(), formats::SecretFilter::default());
    Body::from_stream(stream::try_unfold(start, move |(media, mut chunks, mut filter)| async move {
        let Some(chunk) = chunks.next() else { return Ok::<_, io::Error>(None) };
        let piece = media
            .read_blob(chunk, source)
            .await
            .map_err(|_| io::Error::other("a chunk of info.json is missing"))?;
        Ok(Some((filter.push(&piece, chunks.len() == 0), (media, chunks, filter))))
    }))
}

/// `GET /media/{manifest}/subtitles/{number}`
#[boxed]
pub async fn subtitles(
    media: Service<MediaFiles>,
    Path((manifest, number)): Path<(String, usize)>,
    request_headers: HeaderMap,
) -> MediaResult {
    let source = media.source(&manifest)?;
    let manifest = media.manifest(&manifest).await?;
    media.file(manifest.subtitles.get(number).map(|track| &track.file), source, None, &request_headers).await
}

/// `GET /media/{manifest}/original/{number}`
#[boxed]
pub async fn original(
    media: Service<MediaFiles>,
    Path((manifest, number)): Path<(String, usize)>,
    request_headers: HeaderMap,
) -> MediaResult {
    let source = media.source(&manifest)?;
    let manifest = media.manifest(&manifest).await?;
    let file = manifest.original.get(number);
    let name = file.map(|file| format!("{}-{}", manifest.video.as_str().replace([':', '/'], "-"), file.name));
    media.file(file, source, name, &request_headers).await
}

/// `GET /blobs/{cid}`
pub(crate) async fn blob(
    blobs: Service<Blobs>,
    fetch: Service<Fetch>,
    hidden_blobs: Service<HiddenBlobs>,
    Path(cid): Path<String>,
    request_headers: HeaderMap,
) -> MediaResult {
    let cid = address(&cid)?;
    hidden_blobs.check(&cid, &request_headers).await?;
    let found = blobs.find(cid)?;
    hidden_blobs.check_for_secrets(&cid, &found, &request_headers).await?;
    let parts = vec![Blob { cid, bytes: found.bytes }];
    let media_type = match cid.codec() {
        Codec::Raw => ANY_DATA,
        Codec::DagCbor => HeaderValue::from_static("application/vnd.ipld.dag-cbor"),
    };
    let tag = cid.to_string();
    let content =
        Content { parts, tag, media_type, save_as: None, source: Source::default(), found: Some(found) };
    answer(&blobs, &fetch, content, &request_headers).await
}
