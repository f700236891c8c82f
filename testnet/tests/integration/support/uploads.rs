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
