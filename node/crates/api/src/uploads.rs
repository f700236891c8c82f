//! Uploads with the resumable protocol tus 1.0.0 (<https://tus.io/protocols/resumable-upload>) and its extensions creation,
//! expiration and termination, and their details as JSON.

use std::collections::BTreeMap;

use axum::{
    Json,
    body::{Body, to_bytes},
    extract::{FromRequest, Path, Query, Request},
    http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use horahora_accounts::Rank;
use horahora_http_server::byte_range::{RequestedRange, parse};
use horahora_storage::tables::{UploadMetadata, UploadStatus};
use horahora_user_actions::uploads::{LARGEST, PICTURE_BYTES, Upload, UploadError, Uploads};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::user_uploads::{UserUploads, metadata_from_form, parse_metadata},
    state::auth::{Auth, Caller},
};
use serde::Deserialize;
use tokio::io::{AsyncReadExt, AsyncSeekExt};
use tokio_util::io::ReaderStream;

use crate::types::{
    Items,
    bodies::{UploadVerdict, UploadWords},
    talk,
};

const VERSION: &str = "1.0.0";
const EXTENSIONS: &str = "creation,creation-with-upload,expiration,termination";
const RESUMABLE: HeaderName = HeaderName::from_static("tus-resumable");
const VERSIONS: HeaderName = HeaderName::from_static("tus-version");
const OFFSET: HeaderName = HeaderName::from_static("upload-offset");
const LENGTH: HeaderName = HeaderName::from_static("upload-length");
const METADATA: HeaderName = HeaderName::from_static("upload-metadata");
const EXPIRES: HeaderName = HeaderName::from_static("upload-expires");
const OVERRIDE: HeaderName = HeaderName::from_static("x-http-method-override");

/// The supported versions and extensions.
pub(crate) async fn supported_versions() -> Response {
    let told = [
        (RESUMABLE, VERSION.to_owned()),
        (VERSIONS, VERSION.to_owned()),
        (HeaderName::from_static("tus-extension"), EXTENSIONS.to_owned()),
        (HeaderName::from_static("tus-max-size"), LARGEST.to_string()),
    ];
    (StatusCode::NO_CONTENT, told).into_response()
}

horahora_web_services::services! {
    /// Starts uploads for their senders, and sets their details.
    pub(crate) struct UploadIntake {
        auth: Service<Auth>,
        uploads: Service<Uploads>,
        user_uploads: Service<UserUploads>,
    }
}

/// Starts an upload. `Upload-Metadata` has `filename`, and optionally `title`, `description`, `tags`
/// (comma-separated) and `group`. With `details` = `file`, the title comes from the file. The body can already have the first
/// part of the file.
pub(crate) async fn begin(intake: UploadIntake, headers: HeaderMap, body: Body) -> Response {
    with_version(create(&intake, &headers, body).await)
}

async fn create(intake: &UploadIntake, headers: &HeaderMap, body: Body) -> Result<Response, ApiError> {
    check_version(headers)?;
    let length = number(headers, &LENGTH)?;
    let told = metadata(headers)?;
    let text = |key: &str| told.get(key).cloned().unwrap_or_default();
    let words = told
        .contains_key("title")
        .then(|| metadata_from_form(&text("title"), &text("description"), &text("tags")));
    let from_file = words.is_none() && text("details") == "file";
    let named = if words.is_some() || from_file { text("group") } else { String::new() };
    let is_described = words.is_some();
    let audience = intake.user_uploads.in_group(words.unwrap_or_default(), &named).await?;
    let words = is_described.then(|| audience.clone());
    let id = intake
        .uploads
        .begin(&intake.user_uploads.sender(&intake.auth.who(headers))?, &text("filename"), length)
        .await?;
    if let Some(said) = headers.get(&METADATA).and_then(|said| said.to_str().ok()) {
        intake.uploads.set_metadata(&id, said).await.map_err(UploadError::from)?;
    }
    let first = async {
        if let Some(words) = words {
            intake.uploads.describe(&id, words).await?;
        } else if from_file {
            intake.uploads.describe_by_file(&id, &text("filename"), &audience).await?;
        }
        if !is_piece(headers) {
            return Ok(0);
        }
        match intake.uploads.append(&id, 0, body.into_data_stream()).await {
            // The client continues with the next part.
            Err(UploadError::Cut(here)) => Ok(here),
            done => done,
        }
    };
    let here = match first.await {
        Ok(here) => here,
        Err(error) => {
            // The client does not get the address of this upload, so nobody could continue it.
            intake.uploads.remove(&id)?;
            return Err(error.into());
        }
    };
    let mut response = (StatusCode::CREATED, [(OFFSET, here.to_string())]).into_response();
    set_header(&mut response, &header::LOCATION, &format!("/api/v1/uploads/{id}"));
    set_expiry(&mut response, &intake.uploads.get(&id)?);
    Ok(response)
}

/// The number of bytes received.
pub(crate) async fn head(
    uploads: Service<Uploads>,
    user_uploads: Service<UserUploads>,
    Path(id): Path<String>,
    headers: HeaderMap,
    caller: Caller,
) -> Response {
    let stand = async {
        check_version(&headers)?;
        let upload = user_uploads.get(&caller, &id)?;
        let numbers = [(OFFSET, upload.offset.to_string()), (LENGTH, upload.row.bytes.to_string())];
        let mut response = (numbers, [(header::CACHE_CONTROL, "no-store")]).into_response();
        if let Some(said) = uploads.metadata(&id).await {
            set_header(&mut response, &METADATA, &said);
        }
        set_expiry(&mut response, &upload);
        Ok(response)
    };
    with_version(stand.await)
}

/// Receives the next part.
pub(crate) async fn append(
    uploads: Service<Uploads>,
    user_uploads: Service<UserUploads>,
    Path(id): Path<String>,
    headers: HeaderMap,
    caller: Caller,
    body: Body,
) -> Response {
    let piece = async {
        check_version(&headers)?;
        if !is_piece(&headers) {
            let message = "Send the data with the header Content-Type: application/offset+octet-stream.";
            return Err(ApiError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "piece-needed", message));
        }
        let offset = number(&headers, &OFFSET)?;
        user_uploads.get(&caller, &id)?;
        let here = uploads.append(&id, offset, body.into_data_stream()).await?;
        let mut response = (StatusCode::NO_CONTENT, [(OFFSET, here.to_string())]).into_response();
        set_expiry(&mut response, &uploads.get(&id)?);
        Ok(response)
    };
    with_version(piece.await)
}

pub(crate) async fn remove(
    uploads: Service<Uploads>,
    user_uploads: Service<UserUploads>,
    Path(id): Path<String>,
    headers: HeaderMap,
    caller: Caller,
) -> Response {
    let removed = || {
        check_version(&headers)?;
        user_uploads.get(&caller, &id)?;
        uploads.remove(&id)?;
        Ok(StatusCode::NO_CONTENT.into_response())
    };
    with_version(removed())
}

/// Adds the protocol version to an answer. Clients with an unsupported version also get the supported ones.
fn with_version(answer: Result<Response, ApiError>) -> Response {
    let mut response = answer.unwrap_or_else(IntoResponse::into_response);
    set_header(&mut response, &RESUMABLE, VERSION);
    if response.status() == StatusCode::PRECONDITION_FAILED {
        set_header(&mut response, &VERSIONS, VERSION);
    }
    response
}

fn set_header(response: &mut Response, name: &HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
}

/// Sets the time at which an unfinished upload is deleted, in the form of RFC 9110, section 5.6.7.
fn set_expiry(response: &mut Response, upload: &Upload) {
    if let Some(end) = upload.expires().and_then(|end| http_date(end.0)) {
        set_header(response, &EXPIRES, &end);
    }
}

fn http_date(ms: u64) -> Option<String> {
    let at = jiff::Timestamp::from_millisecond(i64::try_from(ms).ok()?).ok()?;
    Some(at.strftime("%a, %d %b %Y %H:%M:%S GMT").to_string())
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct UploadsQuery {
    /// `waiting` for all uploads that wait for a moderator.
    of: String,
}

/// The user's own uploads, or those that wait for a moderator.
pub(crate) async fn list(
    user_uploads: Service<UserUploads>,
    Query(which): Query<UploadsQuery>,
    caller: Caller,
) -> Result<Json<Items<talk::Upload>>, ApiError> {
    let all = match which.of.as_str() {
        "" => user_uploads.own(&caller)?,
        "waiting" if caller.rank >= Some(Rank::Moderator) => user_uploads.waiting(&caller)?,
        "waiting" => {
            return Err(ApiError::new(
                StatusCode::FORBIDDEN,
                "rank-needed",
                "Only moderators can list the uploads that wait for approval.",
            ));
        }
        _ => return Err(ApiError::bad("bad-option", "`of` must be waiting, or missing.")),
    };
    Ok(Json(Items { items: all.into_iter().map(answer).collect() }))
}

pub(crate) async fn one(
    user_uploads: Service<UserUploads>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<Json<talk::Upload>, ApiError> {
    Ok(Json(answer(user_uploads.get(&caller, &id)?)))
}

/// Sets the details. With a method override it does what the other method does, for clients
/// behind a proxy that only allows POST.
pub(crate) async fn post(
    intake: UploadIntake,
    Path(id): Path<String>,
    caller: Caller,
    request: Request,
) -> Response {
    let headers = request.headers().clone();
    let method = headers.get(&OVERRIDE).and_then(|method| method.to_str().ok()).unwrap_or_default();
    match method.to_ascii_uppercase().as_str() {
        "PATCH" => {
            append(intake.uploads, intake.user_uploads, Path(id), headers, caller, request.into_body()).await
        }
        "DELETE" => remove(intake.uploads, intake.user_uploads, Path(id), headers, caller).await,
        "HEAD" => head(intake.uploads, intake.user_uploads, Path(id), headers, caller).await,
        _ => match Json::<UploadWords>::from_request(request, &()).await {
            Ok(Json(said)) => describe(&intake, &id, &headers, said).await.into_response(),
            Err(error) => error.into_response(),
        },
    }
}

async fn describe(
    intake: &UploadIntake,
    id: &str,
    headers: &HeaderMap,
    said: UploadWords,
) -> Result<Json<talk::Upload>, ApiError> {
    intake.user_uploads.get(&intake.auth.who(headers), id)?;
    let UploadWords { title, description, tags, group } = said;
    let words = UploadMetadata { title, description, tags, ..UploadMetadata::default() };
    Ok(Json(answer(intake.user_uploads.describe(id, words, &group).await?)))
}

/// The body is a JPEG, PNG or WebP image.
pub(crate) async fn thumbnail(
    uploads: Service<Uploads>,
    user_uploads: Service<UserUploads>,
    Path(id): Path<String>,
    caller: Caller,
    body: Body,
) -> Result<StatusCode, ApiError> {
    user_uploads.get(&caller, &id)?;
    let bytes = to_bytes(body, PICTURE_BYTES).await.map_err(|_| UploadError::Picture)?;
    uploads.set_thumbnail(&id, &bytes).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn judge(
    user_uploads: Service<UserUploads>,
    caller: Caller,
    Path(id): Path<String>,
    Json(verdict): Json<UploadVerdict>,
) -> Result<Response, ApiError> {
    let (upload, done) = user_uploads.judge(&caller, &id, verdict.approved, &verdict.reason).await?;
    Ok((axum::Extension(done), Json(answer(upload))).into_response())
}

/// The received data, for its sender and for moderators.
pub(crate) async fn file(
    uploads: Service<Uploads>,
    user_uploads: Service<UserUploads>,
    Path(id): Path<String>,
    headers: HeaderMap,
    caller: Caller,
) -> Result<Response, ApiError> {
    let upload = user_uploads.get(&caller, &id)?;
    let mut file = tokio::fs::File::open(uploads.file(&upload)).await.map_err(|_| UploadError::Unknown)?;
    let total = file.metadata().await.map_err(ApiError::ours)?.len();
    let range = headers.get(header::RANGE).and_then(|range| range.to_str().ok());
    let (status, range) = match range.map_or(RequestedRange::All, |range| parse(range, total)) {
        RequestedRange::All => (StatusCode::OK, 0..total),
        RequestedRange::Part(range) => (StatusCode::PARTIAL_CONTENT, range),
        RequestedRange::Outside => {
            let told = [(header::CONTENT_RANGE, format!("bytes */{total}"))];
            return Ok((StatusCode::RANGE_NOT_SATISFIABLE, told).into_response());
        }
    };
    file.seek(std::io::SeekFrom::Start(range.start)).await.map_err(ApiError::ours)?;
    let length = range.end - range.start;
    let body = Body::from_stream(ReaderStream::new(file.take(length)));
    let told = [
        (header::CONTENT_TYPE, horahora_archive::jobs::media_type(&upload.row.name).to_owned()),
        (header::CONTENT_LENGTH, length.to_string()),
        (header::ACCEPT_RANGES, "bytes".to_owned()),
        // Data from strangers must not run as a page of this node.
        (header::CONTENT_SECURITY_POLICY, "default-src 'none'; sandbox".to_owned()),
    ];
    let mut response = (status, told, body).into_response();
    if status == StatusCode::PARTIAL_CONTENT {
        let range = format!("bytes {}-{}/{total}", range.start, range.end - 1);
        set_header(&mut response, &header::CONTENT_RANGE, &range);
    }
    Ok(response)
}

fn answer(upload: Upload) -> talk::Upload {
    let (state, row) = (upload.state().to_owned(), upload.row);
    let (video, reason) = match row.stand {
        UploadStatus::Taken(video) => (Some(video.to_string()), None),
        UploadStatus::Refused(reason) | UploadStatus::Failed(reason) => (None, Some(reason)),
        UploadStatus::Open | UploadStatus::Approved => (None, None),
    };
    talk::Upload {
        id: upload.id,
        name: row.name,
        bytes: row.bytes,
        offset: upload.waiting,
        state,
        by: row.by_name,
        changed_at: row.at.0,
        title: row.words.as_ref().map(|words| words.title.clone()),
        description: row.words.as_ref().map(|words| words.description.clone()),
        tags: row.words.map(|words| words.tags),
        video,
        reason,
    }
}

/// Returns an error if the client uses another version of the protocol. Without a version header, assumes this one.
fn check_version(headers: &HeaderMap) -> Result<(), ApiError> {
    match headers.get(&RESUMABLE) {
        Some(version) if version != VERSION => Err(ApiError::new(
            StatusCode::PRECONDITION_FAILED,
            "other-version",
            format!("This node supports version {VERSION} of the tus protocol."),
        )),
        _ => Ok(()),
    }
}

fn is_piece(headers: &HeaderMap) -> bool {
    let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    kind.split(';').next().is_some_and(|kind| kind.trim() == "application/offset+octet-stream")
}

fn number(headers: &HeaderMap, name: &HeaderName) -> Result<u64, ApiError> {
    let value = headers.get(name).and_then(|value| value.to_str().ok()?.parse().ok());
    value.ok_or_else(|| ApiError::bad("bad-number", format!("The header {name} must be a number of bytes.")))
}

/// Parses metadata such as `filename aG9saWRheS5tcDQ=,title SG9saWRheQ==`.
fn metadata(headers: &HeaderMap) -> Result<BTreeMap<String, String>, ApiError> {
    let bad =
        || ApiError::bad("bad-metadata", "Upload-Metadata must have pairs of a key and a base64 value.");
    let Some(value) = headers.get(&METADATA) else { return Ok(BTreeMap::new()) };
    value.to_str().ok().and_then(parse_metadata).ok_or_else(bad)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metadata_follows_the_protocol() {
        let read = |text: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(METADATA, HeaderValue::from_str(text).unwrap());
            metadata(&headers).map_err(|error| error.code)
        };
        let told = read("filename 5aSP56Wt44KKLm1wNA==, is_confidential,title").unwrap();
        assert_eq!(told["filename"], "夏祭り.mp4");
        assert_eq!(told["is_confidential"], "");
        assert_eq!(read("filename $$$"), Err("bad-metadata"));
        assert!(metadata(&HeaderMap::new()).unwrap().is_empty());
        // Some programs send file names that are not UTF-8.
        assert!(read("filename icQubXA0").unwrap()["filename"].ends_with(".mp4"));
    }

    #[test]
    fn errors_have_the_version_and_a_status_that_clients_retry() {
        let header = |response: &Response, name: &HeaderName| response.headers().get(name).cloned();
        let of = |error: UploadError| with_version(Err(error.into()));
        // tus-js-client and other clients retry only after 409, 423 and 5xx.
        for (error, status) in [
            (UploadError::Offset(5), StatusCode::CONFLICT),
            (UploadError::Cut(5), StatusCode::CONFLICT),
            (UploadError::Busy, StatusCode::LOCKED),
            (UploadError::Many, StatusCode::FORBIDDEN),
            (UploadError::Unknown, StatusCode::NOT_FOUND),
            (UploadError::Large, StatusCode::PAYLOAD_TOO_LARGE),
        ] {
            let response = of(error);
            assert_eq!(
                (response.status(), header(&response, &RESUMABLE)),
                (status, Some(HeaderValue::from_static(VERSION)))
            );
            assert_eq!(header(&response, &VERSIONS), None);
        }
        let other = HeaderMap::from_iter([(RESUMABLE, HeaderValue::from_static("0.2.2"))]);
        let response = with_version(check_version(&other).map(|()| StatusCode::OK.into_response()));
        assert_eq!(
            (response.status().as_u16(), header(&response, &VERSIONS).unwrap().to_str().unwrap()),
            (412, "1.0.0")
        );
        assert_eq!(http_date(784_111_777_000).unwrap(), "Sun, 06 Nov 1994 08:49:37 GMT");
    }
}
