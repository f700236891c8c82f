//! Error pages for browsers, and the page that waits while the node restarts.

use axum::{
    Json,
    extract::Request,
    http::{HeaderMap, Method, StatusCode, header},
    middleware::Next,
    response::{Html, IntoResponse, Redirect, Response},
};
use horahora_web::{MessagePage, StateView, tr};
use horahora_web_services::{
    auth::{audit::RestartAfterwards, guard, hosts::without_port},
    error::{PageError, Problem},
    state::frame::{Frames, page_frame},
};

/// Header that the page scripts send with their requests to the API.
const PAGE_LANGUAGE: &str = "x-horahora-language";

/// Shows errors as a page in browsers. Page scripts get JSON with the translated text, programs get it with the English message.
pub async fn errors_for_people(frames: Frames, request: Request, next: Next) -> Response {
    let path = request.uri().path();
    let programs = ["/api/", "/jellyfin/", "/ipfs/", "/metrics", "/oembed", "/healthz"];
    let accepted = request.headers().get(header::ACCEPT).and_then(|value| value.to_str().ok());
    let reads = accepted.is_some_and(|kinds| kinds.contains("text/html"));
    let is_page = reads && !programs.iter().any(|part| path.starts_with(part));
    let is_script = request.headers().contains_key(PAGE_LANGUAGE);
    let headers = is_page.then(|| request.headers().clone());
    let is_get = request.method() == Method::GET;
    let mut response = next.run(request).await;
    let Some(PageError { code, text }) = response.extensions_mut().remove() else { return response };
    let status = response.status();
    if is_script {
        let (mut parts, _) = response.into_parts();
        parts.headers.remove(header::CONTENT_LENGTH);
        let body = Json(Problem { code: code.to_owned(), message: text }).into_response().into_body();
        return Response::from_parts(parts, body);
    }
    let Some(headers) = headers else { return response };
    // A change of the language returns to the browser's address, which after a form may take only `POST`.
    if is_get && status == StatusCode::METHOD_NOT_ALLOWED {
        return guard::with_security_headers(Redirect::to("/").into_response());
    }
    if status == StatusCode::MISDIRECTED_REQUEST {
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
        let page = Html(horahora_web::unknown_host(without_port(host)));
        return guard::with_security_headers((status, page).into_response());
    }
    let (label, href) = if status == StatusCode::UNAUTHORIZED {
        (tr("nav-log-in"), "/login")
    } else {
        (tr("message-all"), "/")
    };
    let page = MessagePage {
        frame: page_frame(&frames, &headers),
        title: tr("message-error").into(),
        message: text,
        action: Some((label.into(), href.to_owned())),
        state: StateView::of("failed"),
        again: None,
    };
    guard::with_security_headers((status, Html(horahora_web::message(&page))).into_response())
}

/// Restarts the node, and shows a page that waits until the node answers again.
pub(super) fn restart_page(frames: &Frames, headers: &HeaderMap, then: &str) -> Response {
    let page = MessagePage {
        frame: page_frame(frames, headers),
        title: tr("message-restart").into(),
        message: tr("message-restart-why").into(),
        action: None,
        state: StateView::of("running"),
        again: Some(then.to_owned()),
    };
    (axum::Extension(RestartAfterwards), Html(horahora_web::message(&page))).into_response()
}
