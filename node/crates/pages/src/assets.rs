//! Scripts, styles and images of the pages.

use axum::{
    extract::Path,
    http::{HeaderMap, HeaderValue, header},
    response::{IntoResponse, Response},
};
use horahora_user_actions::config::Config;
use horahora_web_services::{Service, error::ApiError};
use serde_json::json;

use crate::PageResult;

/// `GET /assets/{name}`: browsers can cache it for ever, because the address contains a hash of the content.
///
/// Installed apps and other sites know some files by their plain names.
pub(crate) async fn asset(Path(name): Path<String>, request_headers: HeaderMap) -> PageResult {
    let unknown = || ApiError::not_found("unknown-asset", "This file does not exist.");
    let hashed = horahora_web::hashed_asset(&name);
    let found = hashed.or_else(|| horahora_web::asset(&name)).ok_or_else(unknown)?;
    let caching = HeaderValue::from_static(if hashed.is_some() {
        "public, max-age=31536000, immutable"
    } else {
        "no-cache"
    });
    let tag = format!("\"{}\"", found.hash);
    let headers = [(header::CONTENT_TYPE, found.content_type.to_owned()), (header::ETAG, tag)];
    let takes = request_headers
        .get(header::ACCEPT_ENCODING)
        .and_then(|value| value.to_str().ok())
        .unwrap_or_default();
    let kept =
        [(header::CACHE_CONTROL, caching), (header::VARY, HeaderValue::from_static("accept-encoding"))];
    if takes.split(',').any(|way| way.split(';').next().unwrap_or_default().trim() == "gzip") {
        let packed = [(header::CONTENT_ENCODING, "gzip")];
        return Ok((headers, kept, packed, found.gzip).into_response());
    }
    Ok((headers, kept, found.bytes).into_response())
}

/// `GET /app.webmanifest`: lets browsers install the web interface as an app (W3C Web Application Manifest). Other apps can then
/// share links with the archive page (W3C Web Share Target).
pub(crate) async fn app(config: Service<Config>) -> Response {
    let app = json!({
        "id": "/",
        "name": format!("{} · Horahora", config.name),
        "short_name": "Horahora",
        "start_url": "/",
        "display": "standalone",
        "background_color": "#f3f5f5",
        "theme_color": "#0b8794",
        "icons": [
            { "src": horahora_web::asset_url("logo.svg"), "type": "image/svg+xml", "sizes": "any" },
            { "src": horahora_web::asset_url("logo.png"), "type": "image/png", "sizes": "512x512", "purpose": "any maskable" },
        ],
        "share_target": {
            "action": "/archive",
            "method": "GET",
            "enctype": "application/x-www-form-urlencoded",
            "params": { "title": "title", "text": "text", "url": "url" },
        },
    });
    ([(header::CONTENT_TYPE, "application/manifest+json")], app.to_string()).into_response()
}
