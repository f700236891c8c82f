//! Answers with file data: ranges, validators and caching (RFC 9110 sections 13 and 14, RFC 8246).

use std::ops::Range;

use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};

use crate::byte_range::{RequestedRange, parse};

/// Number of headers that an answer gets. A map that grows costs as much time as all of them.
const HEADERS: usize = 12;
const IMMUTABLE: HeaderValue = HeaderValue::from_static("public, max-age=31536000, immutable");
const NO_STORE: HeaderValue = HeaderValue::from_static("no-store");

/// Status and headers of an answer.
#[derive(Debug)]
pub struct FileResponse {
    /// Status.
    pub status: StatusCode,
    /// Headers.
    pub headers: HeaderMap,
    /// The bytes to send. None if the client has the data already, expects other data, or if its range is invalid.
    pub range: Option<Range<u64>>,
}

impl FileResponse {
    /// Answers a request for data that never changes. `tag` identifies exactly this data, and
    /// `total` is its length.
    #[must_use]
    pub fn new(request_headers: &HeaderMap, total: u64, tag: &str, media_type: HeaderValue) -> Self {
        let tag = format!("\"{tag}\"");
        let text = |name: HeaderName| request_headers.get(name).and_then(|value| value.to_str().ok());
        let is_known = text(header::IF_NONE_MATCH).is_some_and(|tags| {
            tags.split(',').any(|one| one.trim().trim_start_matches("W/") == tag || one.trim() == "*")
        });
        // Firefox continues a download with `If-Match`.
        let is_other = text(header::IF_MATCH)
            .is_some_and(|tags| !tags.split(',').any(|one| one.trim() == tag || one.trim() == "*"));
        // With `If-Range`, the range only applies if the client has part of the same data.
        let range = text(header::RANGE).filter(|_| text(header::IF_RANGE).is_none_or(|one| one == tag));
        let mut headers = HeaderMap::with_capacity(HEADERS);
        let (status, range) = match range.map_or(RequestedRange::All, |range| parse(range, total)) {
            _ if is_other => (StatusCode::PRECONDITION_FAILED, None),
            _ if is_known => (StatusCode::NOT_MODIFIED, None),
            RequestedRange::All => {
                headers.insert(header::CONTENT_LENGTH, total.into());
                (StatusCode::OK, Some(0..total))
            }
            RequestedRange::Part(range) => {
                set(
                    &mut headers,
                    header::CONTENT_RANGE,
                    format!("bytes {}-{}/{total}", range.start, range.end - 1),
                );
                headers.insert(header::CONTENT_LENGTH, (range.end - range.start).into());
                (StatusCode::PARTIAL_CONTENT, Some(range))
            }
            RequestedRange::Outside => {
                set(&mut headers, header::CONTENT_RANGE, format!("bytes */{total}"));
                (StatusCode::RANGE_NOT_SATISFIABLE, None)
            }
        };
        set(&mut headers, header::ETAG, tag);
        headers.insert(header::CONTENT_TYPE, media_type);
        // Data from strangers must not run as a page of this node.
        headers
            .insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("default-src 'none'; sandbox"));
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"));
        headers.insert(header::ACCEPT_RANGES, HeaderValue::from_static("bytes"));
        headers.insert(header::CACHE_CONTROL, if is_other { NO_STORE } else { IMMUTABLE });
        Self { status, headers, range }
    }
}

fn set(headers: &mut HeaderMap, name: HeaderName, value: String) {
    if let Ok(value) = HeaderValue::try_from(value) {
        headers.insert(name, value);
    }
}
