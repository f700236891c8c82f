//! Reads the start of a form with files, and leaves all of its bytes to the handler.

use axum::{
    body::Body,
    extract::{FromRequest as _, Multipart, Request},
    http::request::Parts,
};
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use horahora_system::clock;

use crate::forms::{MAX_FORM_BYTES, markup::Field, stamp::digest};

/// The facts that the start of a form shows.
#[derive(Debug)]
pub(super) struct Start {
    /// The fields without a file.
    pub(super) fields: Vec<Field>,
    /// The digest of the files. It is random if they are too large to wait in memory, so that such a form is never a repeat.
    pub(super) files: String,
}

/// Returns the start of a form, and a body with the same bytes.
pub(super) async fn peek(head: &Parts, body: Body) -> (Start, Body) {
    let mut rest = body.into_data_stream().fuse();
    let (mut bytes, mut error) = (Vec::new(), None);
    while bytes.len() < MAX_FORM_BYTES && error.is_none() {
        match rest.next().await {
            Some(Ok(chunk)) => bytes.extend_from_slice(&chunk),
            Some(Err(cut)) => error = Some(cut),
            None => break,
        }
    }
    let bytes = Bytes::from(bytes);
    // axum refuses a larger body before it shows the first field.
    let mut request = Request::new(Body::from(bytes.slice(..bytes.len().min(MAX_FORM_BYTES))));
    request.headers_mut().clone_from(&head.headers);
    let mut fields = Vec::new();
    let files = read(request, &mut fields).await.unwrap_or_else(|| digest(&clock::random::<16>()));
    let start = stream::iter([Ok(bytes)].into_iter().chain(error.map(Err)));
    (Start { fields, files }, Body::from_stream(start.chain(rest)))
}

/// Returns the digest of the files, if the form is complete.
async fn read(request: Request, fields: &mut Vec<Field>) -> Option<String> {
    let mut form = Multipart::from_request(request, &()).await.ok()?;
    let mut files = Vec::new();
    while let Some(field) = form.next_field().await.ok()? {
        let name = field.name().unwrap_or_default().to_owned();
        match field.file_name().map(str::to_owned) {
            Some(file) => files.push((name, file, blake3::hash(&field.bytes().await.ok()?).to_string())),
            None => fields.push((name, field.text().await.ok()?)),
        }
    }
    Some(digest(&files))
}

#[cfg(test)]
mod tests {
    use axum::{body::to_bytes, http::header};

    use super::*;

    async fn start_of(boundary: &str, file: &str) -> Start {
        let part = format!("--{boundary}\r\nContent-Disposition: form-data;");
        let sent = format!(
            "{part} name=\"donor\"\r\n\r\nAda\r\n{part} name=\"file\"; filename=\"a\"\r\n\r\n{file}\r\n--{boundary}--\r\n"
        );
        let kind = format!("multipart/form-data; boundary={boundary}");
        let (head, ()) = Request::builder().header(header::CONTENT_TYPE, kind).body(()).unwrap().into_parts();
        let (start, body) = peek(&head, Body::from(sent.clone())).await;
        assert_eq!(to_bytes(body, usize::MAX).await.unwrap(), sent.as_bytes());
        assert_eq!(start.fields, [("donor".to_owned(), "Ada".to_owned())]);
        start
    }

    #[tokio::test]
    async fn only_the_same_small_files_are_a_repeat() {
        let first = start_of("one", "video").await.files;
        assert_eq!(first, start_of("other", "video").await.files);
        assert_ne!(first, start_of("one", "audio").await.files);
        let large = "x".repeat(MAX_FORM_BYTES);
        assert_ne!(start_of("one", &large).await.files, start_of("one", &large).await.files);
    }
}
