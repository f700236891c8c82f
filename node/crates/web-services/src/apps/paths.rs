//! Recognises requests of apps for Jellyfin, and changes them to the form that the node's routes and its authentication expect.
//!
//! Their paths begin at the root and can have any case. Here they get one form below `/jellyfin`. Routes of the node have other
//! first parts, or a single part where Jellyfin has several.

use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, Uri, header, uri::PathAndQuery};

use crate::apps::{device::fields, query::Params};

/// First parts of the paths of Jellyfin.
const FIRST: [&str; 55] = [
    "albums",
    "artists",
    "audio",
    "auth",
    "branding",
    "channels",
    "clientlog",
    "collections",
    "devices",
    "displaypreferences",
    "environment",
    "fallbackfont",
    "genres",
    "getutctime",
    "items",
    "jellyfin.plugin.kodisyncqueue",
    "library",
    "livestreams",
    "livetv",
    "localization",
    "mediasegments",
    "movies",
    "musicgenres",
    "notifications",
    "packages",
    "persons",
    "playback",
    "playingitems",
    "playlists",
    "plugins",
    "quickconnect",
    "scheduledtasks",
    "search",
    "sessions",
    "shows",
    "socket",
    "songs",
    "startup",
    "studios",
    "syncplay",
    "system",
    "tags",
    "tmdb",
    "trailers",
    "userfavoriteitems",
    "userimage",
    "useritems",
    "userplayeditems",
    "users",
    "userviews",
    "videos",
    "web",
    "years",
    "providers",
    "backup",
];
/// First parts that the node uses as well, but only alone.
const SHARED: [&str; 2] = ["library", "search"];
/// Older apps put one of these before all paths. Many Jellyfin servers are below the last one, so people may type it.
const OLD: [&str; 3] = ["emby", "mediabrowser", "jellyfin"];
/// The description of the app, once `Authorization` has the token.
pub(crate) const APP: HeaderName = HeaderName::from_static("x-emby-authorization");
/// Headers with only the token.
const TOKENS: [&str; 2] = ["x-emby-token", "x-mediabrowser-token"];

/// Changes a request of an app. Returns whether it is one.
pub fn enter<B>(request: &mut Request<B>) -> bool {
    // Apps have a token. Without cookies, no page of another site can act for a user below `/jellyfin`.
    if request.uri().path().starts_with("/jellyfin") {
        request.headers_mut().remove(header::COOKIE);
    }
    let Some(path) = inner_path(request.uri().path()) else { return false };
    // Browsers ask with OPTIONS before they send a request of another site's page (CORS preflight).
    let asks = request.method() == Method::OPTIONS;
    let path = if asks { "/jellyfin/options".to_owned() } else { path };
    let params = Params::read(request.uri().query());
    let query = request.uri().query().map(|query| format!("?{query}")).unwrap_or_default();
    let mut parts = request.uri().clone().into_parts();
    parts.path_and_query = PathAndQuery::try_from(format!("{path}{query}")).ok();
    if let Ok(uri) = Uri::from_parts(parts) {
        *request.uri_mut() = uri;
    }
    let headers = request.headers_mut();
    headers.remove(header::COOKIE);
    take_token(headers, &params);
    true
}

/// Whether apps use this path.
pub(crate) fn is_app_path(path: &str) -> bool {
    inner_path(path).is_some()
}

/// The path below `/jellyfin`, or none if the path is not one of Jellyfin.
fn inner_path(path: &str) -> Option<String> {
    let mut parts: Vec<_> = path.split('/').filter(|part| !part.is_empty()).collect();
    let is_one = |part: &str, of: &[&str]| of.iter().any(|known| part.eq_ignore_ascii_case(known));
    let is_old = parts.first().is_some_and(|first| is_one(first, &OLD));
    if is_old {
        parts.remove(0);
    }
    let first = parts.first().filter(|first| is_one(first, &FIRST))?;
    if parts.len() == 1 && !is_old && is_one(first, &SHARED) {
        return None;
    }
    Some(format!("/jellyfin/{}", parts.join("/").to_ascii_lowercase()))
}

/// Moves the token from where the app sent it to where the node reads it.
fn take_token(headers: &mut HeaderMap, params: &Params) {
    let sent = headers.remove(header::AUTHORIZATION);
    let described =
        sent.as_ref().filter(|value| !fields(value).is_empty()).or_else(|| headers.get(&APP)).cloned();
    let text = |value: &HeaderValue| value.to_str().ok().map(str::to_owned);
    let token = described
        .as_ref()
        .and_then(|value| fields(value).remove("token"))
        .or_else(|| TOKENS.iter().find_map(|name| headers.get(*name).and_then(text)))
        .or_else(|| params.text("apikey").or(params.text("api_key")).map(str::to_owned))
        .filter(|token| !token.is_empty());
    let bearer = token.and_then(|token| HeaderValue::try_from(format!("Bearer {token}")).ok());
    // Scripts can also use the node's own form.
    if let Some(value) = bearer.or_else(|| sent.filter(|value| value.as_bytes().starts_with(b"Bearer "))) {
        headers.insert(header::AUTHORIZATION, value);
    }
    match described {
        Some(value) => headers.insert(APP, value),
        None => headers.remove(&APP),
    };
}

/// Lets web clients on other addresses read the answer. They have no cookies, only their token.
pub fn leave(headers: &mut HeaderMap) {
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
    headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("*"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_paths_of_jellyfin_are_changed() {
        for (path, inner) in [
            ("/System/Info/Public", Some("/jellyfin/system/info/public")),
            ("/emby/Users/AuthenticateByName", Some("/jellyfin/users/authenticatebyname")),
            ("//Items/", Some("/jellyfin/items")),
            ("/Search/Hints", Some("/jellyfin/search/hints")),
            ("/Genres/%E9%9F%B3MAD", Some("/jellyfin/genres/%e9%9f%b3mad")),
            ("/emby/Library", Some("/jellyfin/library")),
            ("/search", None),
            ("/library", None),
            ("/", None),
            ("/emby", None),
            ("/api/v1/search", None),
            ("/media/bafy/v480/1.m4s", None),
            ("/jellyfin/Items", Some("/jellyfin/items")),
            ("/jellyfin/options", None),
        ] {
            assert_eq!(inner_path(path).as_deref(), inner, "{path}");
        }
    }

    #[test]
    fn tokens_are_found_wherever_apps_send_them() {
        let app = r#"MediaBrowser Client="Web", Device="a, b", DeviceId="1", Version="2", Token="hh_x""#;
        for (name, value, query) in [
            ("authorization", app, ""),
            ("x-emby-authorization", app, ""),
            ("authorization", "Emby Token=hh_x", ""),
            ("x-emby-token", "hh_x", ""),
            ("x-mediabrowser-token", "hh_x", ""),
            ("authorization", "Bearer hh_x", ""),
            ("accept", "*/*", "?ApiKey=hh_x"),
            ("accept", "*/*", "?api_key=hh_x"),
        ] {
            let request = Request::builder().uri(format!("/Items{query}")).header(name, value);
            let mut request = request.header("cookie", "horahora_session=y").body(()).unwrap();
            assert!(enter(&mut request));
            assert_eq!(request.headers()[header::AUTHORIZATION], "Bearer hh_x", "{name}: {value} {query}");
            assert!(!request.headers().contains_key(header::COOKIE));
        }
        let mut request =
            Request::builder().uri("/Items").header("authorization", "Basic eDp5").body(()).unwrap();
        assert!(enter(&mut request) && !request.headers().contains_key(header::AUTHORIZATION));
        let mut request =
            Request::builder().uri("/jellyfin/options").header("cookie", "a=b").body(()).unwrap();
        assert!(!enter(&mut request) && !request.headers().contains_key(header::COOKIE));
        let mut request = Request::builder().method("OPTIONS").uri("/Items/a?b=c").body(()).unwrap();
        assert!(enter(&mut request) && request.uri() == "/jellyfin/options?b=c");
    }
}
