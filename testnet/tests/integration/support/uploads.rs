//! Requests of the tus upload protocol.

use reqwest::Method;

use crate::support::client::Browser;

pub(crate) const UPLOADS: &str = "/api/v1/uploads";

pub(crate) async fn send_raw(
    who: &Browser<'_>,
    method: Method,
    path: &str,
    headers: &[(&str, &str)],
    body: &[u8],
) -> reqwest::Response {
    let request = headers
        .iter()
        .fold(who.request(method, path), |request, (name, value)| request.header(*name, *value));
    request.body(body.to_vec()).send().await.unwrap()
}

pub(crate) fn base64(text: &str) -> String {
    data_encoding::BASE64.encode(text.as_bytes())
}

pub(crate) async fn begin_upload(user: &Browser<'_>, name: &str, bytes: usize) -> reqwest::Response {
    let (length, name) = (bytes.to_string(), format!("filename {}", base64(name)));
    send_raw(
        user,
        Method::POST,
        UPLOADS,
        &[("tus-resumable", "1.0.0"), ("upload-length", &length), ("upload-metadata", &name)],
        b"",
    )
    .await
}

/// Uploads a whole file in one request, and returns the path of the upload.
pub(crate) async fn upload(user: &Browser<'_>, title: &str, audience: &str, bytes: &[u8]) -> String {
    upload_named(user, ("film.mp4", title), audience, bytes).await
}

pub(crate) async fn upload_named(
    user: &Browser<'_>,
    (name, title): (&str, &str),
    audience: &str,
    bytes: &[u8],
) -> String {
    let metadata = format!("filename {},title {},group {}", base64(name), base64(title), base64(audience));
    let length = bytes.len().to_string();
    let headers = [
        ("tus-resumable", "1.0.0"),
        ("upload-length", &length),
        ("upload-metadata", &metadata),
        ("content-type", "application/offset+octet-stream"),
    ];
    let response = send_raw(user, Method::POST, UPLOADS, &headers, bytes).await;
    assert!(response.status().is_success(), "{}", response.text().await.unwrap());
    format!("{UPLOADS}/{}", response.headers()["location"].to_str().unwrap().rsplit('/').next().unwrap())
}
