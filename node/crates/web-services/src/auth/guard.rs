//! Checks every request before its handler, so that pages of other sites cannot act for a user. Each route declares the access
//! that it needs.

use std::sync::Arc;

use axum::{
    extract::{Request, State},
    http::{HeaderMap, HeaderValue, Method, StatusCode, header},
    middleware::Next,
    response::{IntoResponse, Redirect, Response},
};
use horahora_system::boxed;
use tracing::Instrument as _;
use url::form_urlencoded;

use crate::{
    auth::rights::{Need, Rights},
    balancer::pass_on_visitor,
    error::{self, ApiError},
    services::link_sharing::SHARED_PATH,
    state::{AppState, auth::Caller},
};

/// Methods that at least one route supports.
const METHODS: [Method; 7] =
    [Method::GET, Method::HEAD, Method::POST, Method::PUT, Method::PATCH, Method::DELETE, Method::OPTIONS];
const POLICY: &str = "default-src 'self'; img-src 'self' data:; media-src 'self' blob:; style-src 'self'; \
    script-src 'self'; connect-src 'self'; object-src 'none'; base-uri 'none'; form-action 'self'; \
    frame-ancestors 'none'";

pub(super) type GuardState = State<(Arc<AppState>, Arc<Rights>)>;

/// Checks every request before its handler, and sets security headers on every answer.
#[boxed]
pub async fn guard(State((state, rights)): GuardState, mut request: Request, next: Next) -> Response {
    let need = rights.need(&request);
    // The moderation log reads it.
    request.extensions_mut().insert(need);
    // Browsers are redirected to the login page. Programs get an error.
    let path = request.uri().path();
    let page = request.method().is_safe()
        && !["/api/", "/media/", "/blobs/", "/metrics", "/jellyfin/"]
            .iter()
            .any(|part| path.starts_with(part));
    let back = request.uri().path_and_query().map_or("/", |path| path.as_str());
    let login = || {
        let next = form_urlencoded::Serializer::new(String::new()).append_pair("next", back).finish();
        format!("/login?{next}")
    };
    // The path of a share link is a secret.
    let logged = if path.starts_with(SHARED_PATH) { SHARED_PATH } else { path };
    let span = tracing::info_span!("request", method = %request.method(), path = logged);
    with_security_headers(match check(&state, need, request.method(), path, request.headers()) {
        Ok(()) if ends_with_client(&request) => next.run(request).instrument(span).await,
        Ok(()) => run_to_the_end(&state, next.run(request)).instrument(span).await,
        Err(error) if page && error.status == StatusCode::UNAUTHORIZED => {
            Redirect::to(&login()).into_response()
        }
        Err(error) => error.into_response(),
    })
}

/// Sets the security headers that every answer has.
pub fn with_security_headers(mut response: Response) -> Response {
    set_security_headers(response.headers_mut());
    response
}

pub(crate) fn set_security_headers(headers: &mut HeaderMap) {
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"));
    headers.entry(header::CONTENT_SECURITY_POLICY).or_insert(HeaderValue::from_static(POLICY));
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
}

/// Whether the request ends when the client disconnects: reads, and the verification of the archive. The verification is a
/// POST, but takes too long to continue if nobody reads the result.
fn ends_with_client(request: &Request) -> bool {
    request.method().is_safe() || request.uri().path() == "/api/v1/verify"
}

/// Runs a change to its end, even if the client disconnects. A partial change would be worse than none.
pub(crate) async fn run_to_the_end(
    state: &AppState,
    work: impl Future<Output = Response> + Send + 'static,
) -> Response {
    // In this order, a node that stops either waits for the change or refuses it.
    let change = state.open_changes.token();
    if state.open_changes.is_closed() {
        return ([(header::RETRY_AFTER, "1")], ApiError::stopping()).into_response();
    }
    let lang = horahora_web::Lang::now();
    let tasks = state.sync.tasks();
    let (tell, done) = tokio::sync::oneshot::channel();
    tasks.spawn("write", async move {
        let _ = tell.send(horahora_web::scoped(lang, work).await);
        drop(change);
    });
    match done.await {
        Ok(response) => response,
        Err(_) if tasks.stopping().is_cancelled() => ApiError::stopping().into_response(),
        Err(error) => ApiError::ours(error).into_response(),
    }
}

/// Checks whether the sender may make this request. Its address grants nothing, because the clients of a proxy come from loopback too.
pub(crate) fn check(
    state: &AppState,
    need: Need,
    method: &Method,
    path: &str,
    headers: &HeaderMap,
) -> Result<(), ApiError> {
    let auth = &state.auth;
    if !auth.knows_host(headers) {
        return Err(ApiError::new(
            StatusCode::MISDIRECTED_REQUEST,
            "unknown-host",
            "This node does not answer to this host name. Open it by its IP address and add the name in the settings, or start it with --hosts NAME.",
        ));
    }
    // Methods such as TRACE are not supported anywhere, so the role does not matter.
    if !METHODS.contains(method) {
        return Err(error::no_method());
    }
    // A restored database may show videos as public that were withdrawn later. Programs find the node by its status.
    let is_paused = need == Need::Watching && state.catalogue.public_pause.is_on() && path != "/api/v1/node";
    if is_paused && auth.who(headers).rank.is_none() {
        let message = "This node was restored from a backup, and its public videos are paused. Log in, or try again later.";
        let paused = ApiError { message: message.to_owned(), ..refusal(&auth.who(headers), Need::Viewer) };
        return Err(pass_on_visitor(paused, need, headers));
    }
    let reads = method.is_safe();
    let is_open = need == Need::Watching && auth.accounts.access_policy()?.visitors;
    // Identifying the sender takes longer than the rest, and players send many requests.
    if reads && is_open {
        return Ok(());
    }
    let who = auth.who(headers);

    let fine = match need {
        Need::Anyone => true,
        Need::Watching => is_open || who.rank.is_some(),
        Need::Viewer | Need::Trusted | Need::Moderator | Need::Admin => who.rank >= need.role(),
    };
    if !fine {
        return Err(pass_on_visitor(refusal(&who, need), need, headers));
    }
    if reads || changes_nothing(path) {
        return Ok(());
    }
    if who.reads {
        let message = "This token is read-only. Create one with more permissions on your account page.";
        return Err(ApiError::new(StatusCode::FORBIDDEN, "token-reads", message));
    }
    // Requests of apps come without cookies, so no page of another site can use them.
    if path.starts_with("/jellyfin/") {
        return Ok(());
    }
    let origin = headers.get(header::ORIGIN).map(|value| value.to_str().unwrap_or_default());
    let own = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    let same = |origin: &str| origin.strip_prefix("http://").or(origin.strip_prefix("https://")) == Some(own);
    // Browsers always send the origin of a page's request. Programs can leave it out, because they have a token.
    let program = who.by_token || (need.role().is_none() && !headers.contains_key(header::COOKIE));
    if !origin.map_or(program, same) {
        return Err(ApiError::new(
            StatusCode::FORBIDDEN,
            "other-origin",
            "The request came from a page of another site, so it was blocked.",
        ));
    }
    let json = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let json = json.is_some_and(|value| value.split(';').next() == Some("application/json"));
    // Uploads and CAR files are not JSON. Browsers ask the node before they send such bodies from another site's page.
    let bytes = ["/api/v1/uploads", "/api/v1/archive.car"].iter().any(|part| path.starts_with(part));
    // A request has a body if it has one of these headers (RFC 9112, section 6.3). Without a body, programs with a token need no
    // content type: pages of other sites have no token.
    let sent = headers.contains_key(header::TRANSFER_ENCODING)
        || headers.get(header::CONTENT_LENGTH).is_some_and(|length| length != "0");
    let nothing = who.by_token && !sent && !headers.contains_key(header::CONTENT_TYPE);
    if path.starts_with("/api/") && !bytes && !json && !nothing {
        return Err(ApiError::new(
            StatusCode::UNSUPPORTED_MEDIA_TYPE,
            "json-needed",
            "Send JSON with the header Content-Type: application/json.",
        ));
    }
    Ok(())
}

/// Whether a request changes nothing, although its method is POST. Read-only tokens can send it.
fn changes_nothing(path: &str) -> bool {
    let Some(path) = path.strip_prefix("/jellyfin/") else { return false };
    matches!(
        path.split('/').collect::<Vec<_>>().as_slice(),
        ["items", _, "playbackinfo"]
            | ["sessions", "capabilities"]
            | ["sessions", "capabilities", "full"]
            | ["livestreams", "open"]
    )
}

fn refusal(who: &Caller, need: Need) -> ApiError {
    match (&who.person, need.role()) {
        (Some(user), _) if user.banned.is_some() => {
            let reason = user.banned.as_deref().unwrap_or_default();
            ApiError::new(StatusCode::FORBIDDEN, "locked", format!("This account is locked: {reason}"))
        }
        (Some(user), Some(role)) => {
            let message = format!("This needs the role {}. Your role is {}.", role.name(), user.rank.name());
            ApiError::new(StatusCode::FORBIDDEN, "rank-needed", message)
        }
        _ => ApiError::new(
            StatusCode::UNAUTHORIZED,
            "login-needed",
            "Log in first. The node's admin can open the login link that was printed when the node started; `horahora login` prints a new \
                one.",
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_parameter_cannot_make_a_write_look_read_only() {
        assert!(changes_nothing("/jellyfin/items/1/playbackinfo"));
        assert!(!changes_nothing("/jellyfin/displaypreferences/playbackinfo"));
    }
}
