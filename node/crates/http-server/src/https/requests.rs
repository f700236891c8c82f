//! Prepares requests that arrive over TLS, and redirects those that arrive without it.

use std::{
    convert::Infallible,
    future::ready,
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
};

use axum::{
    body::Body,
    extract::ConnectInfo,
    http::{HeaderValue, Request, StatusCode, header, uri::Authority},
    response::{IntoResponse as _, Redirect, Response},
};
use tower::{Service as _, ServiceExt as _, service_fn};

use super::Site;
use crate::Handler;

const SCHEME: &str = "x-forwarded-proto";
const CLIENT: &str = "x-forwarded-for";
/// Start of the path for the challenge HTTP-01 (RFC 8555, section 8.3).
const CHALLENGE_PATH: &str = "/.well-known/acme-challenge/";

/// The handler for the port with TLS.
pub(crate) fn over_tls(handler: Handler) -> Handler {
    Handler::new(handler.map_request(mark_as_tls))
}

/// The handler for the usual address of the web interface. Only direct requests for the host name are redirected.
pub(crate) fn beside_tls(site: Arc<Site>, handler: Handler) -> Handler {
    Handler::new(service_fn(move |request: Request<Body>| {
        let is_proxied = [SCHEME, CLIENT].iter().any(|name| request.headers().contains_key(*name));
        let response = proof(&site, &request)
            .or_else(|| (!is_proxied && is_for_host(&site, &request)).then(|| redirect(&site, &request)));
        let mut handler = handler.clone();
        async move {
            match response {
                Some(response) => Ok(response),
                None => handler.call(request).await,
            }
        }
    }))
}

/// The handler for the public port without TLS. It never serves the web interface.
pub(crate) fn redirects(site: Arc<Site>) -> Handler {
    Handler::new(service_fn(move |request: Request<Body>| {
        ready(Ok::<_, Infallible>(proof(&site, &request).unwrap_or_else(|| redirect(&site, &request))))
    }))
}

/// Gives a request the form that it has behind a reverse proxy with TLS, so that cookies and links follow the same rules.
fn mark_as_tls(mut request: Request<Body>) -> Request<Body> {
    if let Some(ConnectInfo(from)) = request.extensions_mut().get_mut::<ConnectInfo<SocketAddr>>() {
        // Tunnels and container runtimes connect from this computer, on behalf of anyone.
        let ip = from.ip().to_canonical();
        from.set_ip(if ip.is_loopback() { Ipv4Addr::UNSPECIFIED.into() } else { ip });
    }
    let headers = request.headers_mut();
    headers.insert(SCHEME, HeaderValue::from_static("https"));
    headers.remove(CLIENT);
    headers.remove("x-forwarded-prefix");
    // Anyone on the network path can forge a page without TLS, also one with this node's name.
    if headers.get(header::ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"http://")) {
        headers.insert(header::ORIGIN, HeaderValue::from_static("null"));
    }
    request
}

fn is_for_host(site: &Site, request: &Request<Body>) -> bool {
    let host = request.headers().get(header::HOST).and_then(|host| Authority::try_from(host.as_bytes()).ok());
    host.is_some_and(|host| host.host().eq_ignore_ascii_case(&site.options.host))
}

/// The response to the certificate authority, if the request names the open challenge.
fn proof(site: &Site, request: &Request<Body>) -> Option<Response> {
    let token = request.uri().path().strip_prefix(CHALLENGE_PATH)?;
    let state = site.state.lock();
    let proof = state.proof.as_ref().filter(|proof| proof.token == token)?;
    Some(proof.text.clone().into_response())
}

/// The redirect is temporary, because browsers would remember a permanent one after HTTPS is turned off.
fn redirect(site: &Site, request: &Request<Body>) -> Response {
    if site.validity().is_none() {
        let message =
            "This node has no HTTPS certificate yet. Its admin finds the reason with `horahora doctor`\n";
        return (StatusCode::SERVICE_UNAVAILABLE, message).into_response();
    }
    let path = request.uri().path_and_query().map(|path| path.as_str());
    let path = path.filter(|path| path.starts_with('/') && path.is_ascii()).unwrap_or("/");
    Redirect::temporary(&format!("{}{path}", site.options.url())).into_response()
}
