//! The node as browsers see it. Several nodes can share a host name, and a reverse proxy can serve a node below a path such as
//! `/videos`. Handlers, templates and scripts know neither: their paths start at `/`, and the session cookie has one name.

use std::{net::IpAddr, sync::Arc};

use axum::http::{HeaderMap, HeaderValue, Request, Uri, header, uri::PathAndQuery};
use horahora_protocol::NodeId;
use url::{Url, form_urlencoded};

use crate::{
    apps::paths::is_app_path,
    auth::{client::PREFIX, proxies::TrustedProxies},
    error::ApiError,
    state::auth::{COOKIE, cookie},
};

pub mod links;

/// Number of characters of the node's ID in the name of its session cookie.
const ID_CHARS: usize = 8;
/// Maximum length of the path.
const MAX_CHARS: usize = 200;

/// Translates between browsers and this node. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ProxyPaths {
    /// Name of the session cookie in browsers. Browsers send the cookies of a host to all of its ports, so nodes with the same
    /// name would overwrite each other's sessions.
    cookie: Arc<str>,
    proxies: TrustedProxies,
}

impl ProxyPaths {
    pub fn new(node: &NodeId, proxies: TrustedProxies) -> Self {
        // All IDs start with the same characters.
        let id = node.to_string();
        Self { cookie: format!("{COOKIE}_{}", &id[id.len().saturating_sub(ID_CHARS)..]).into(), proxies }
    }

    /// Changes a request to the form that handlers expect. Returns the path below which a proxy serves the node, or an empty
    /// text.
    pub fn enter<B>(&self, from: IpAddr, request: &mut Request<B>) -> Result<String, ApiError> {
        self.take_cookie(request.headers_mut());
        // Clients on the internet cannot choose the path.
        let sent =
            request.headers_mut().remove(PREFIX).filter(|_| is_near(from) || self.proxies.trusts(from));
        let Some(sent) = sent else { return Ok(String::new()) };
        let base = sent.to_str().ok().and_then(read_base).ok_or_else(|| {
            let message = "The reverse proxy sent an invalid X-Forwarded-Prefix header. It must be a path such as /videos.";
            ApiError::bad("bad-prefix", message)
        })?;
        if base.is_empty() {
            return Ok(base);
        }
        // Some proxies remove the path from requests, others do not. A path with the name of a page can be both.
        if !links::is_route(&base)
            && let Some(uri) = without(&base, request.uri())
            && !is_removed(request.uri().path(), uri.path())
        {
            *request.uri_mut() = uri;
        }
        if let Some(uri) = oembed_url(&base, request.uri()) {
            *request.uri_mut() = uri;
        }
        let headers = request.headers_mut();
        let referer = headers.get(header::REFERER).and_then(|from| from.to_str().ok()?.parse().ok());
        if let Some(referer) = referer.and_then(|from| without(&base, &from)) {
            set(headers, header::REFERER, &referer.to_string());
        }
        set(headers, header::HeaderName::from_static(PREFIX), &base);
        Ok(base)
    }

    /// Changes the headers of an answer to the form that browsers expect. `links` does the same for its content.
    pub fn leave(&self, base: &str, headers: &mut HeaderMap) {
        let location = headers.get(header::LOCATION).and_then(|path| path.to_str().ok());
        if let Some(path) = location.filter(|path| !base.is_empty() && path.starts_with('/')) {
            let path = format!("{base}{path}");
            set(headers, header::LOCATION, &path);
        }
        if !headers.contains_key(header::SET_COOKIE) {
            return;
        }
        let cookies: Vec<_> = headers.get_all(header::SET_COOKIE).iter().cloned().collect();
        headers.remove(header::SET_COOKIE);
        for value in cookies {
            let named = value.to_str().ok().map(|text| {
                let text = match text.strip_prefix(COOKIE) {
                    Some(rest) if rest.starts_with('=') => format!("{}{rest}", self.cookie),
                    _ => text.to_owned(),
                };
                if base.is_empty() { text } else { text.replacen("; Path=/;", &format!("; Path={base};"), 1) }
            });
            let named = named.and_then(|text| HeaderValue::from_str(&text).ok());
            headers.append(header::SET_COOKIE, named.unwrap_or(value));
        }
    }

    /// Gives this node's session cookie its common name. Without one, the common name stays: sessions of earlier versions use it.
    fn take_cookie(&self, headers: &mut HeaderMap) {
        let Some(session) = cookie(headers, &self.cookie).map(str::to_owned) else { return };
        let all = headers.get_all(header::COOKIE).iter().filter_map(|value| value.to_str().ok());
        let is_session = |pair: &&str| {
            let name = pair.split('=').next().unwrap_or_default();
            name == COOKIE || name == &*self.cookie
        };
        let others = all.flat_map(|value| value.split(';')).map(str::trim).filter(|pair| !is_session(pair));
        let text = others.fold(format!("{COOKIE}={session}"), |text, pair| format!("{text}; {pair}"));
        set(headers, header::COOKIE, &text);
    }
}

fn set(headers: &mut HeaderMap, name: header::HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        headers.insert(name, value);
    }
}

/// Whether an address belongs to the local network.
pub fn is_near(from: IpAddr) -> bool {
    match from.to_canonical() {
        IpAddr::V4(ip) => ip.is_loopback() || ip.is_private() || ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

/// The path in the header, without a slash at its end. None if it is invalid.
fn read_base(sent: &str) -> Option<String> {
    let base = sent.split(',').next().unwrap_or_default().trim().trim_end_matches('/');
    let plain = |letter: char| letter.is_ascii_alphanumeric() || "/-_.~%".contains(letter);
    let fine = base.is_empty()
        || (base.starts_with('/')
            && base.len() <= MAX_CHARS
            && base.chars().all(plain)
            && base[1..].split('/').all(|part| !["", ".", ".."].contains(&part)));
    fine.then(|| base.to_owned())
}

/// An address without the path at its start. None if it does not start with this path.
fn without(base: &str, uri: &Uri) -> Option<Uri> {
    let rest = uri.path().strip_prefix(base).filter(|rest| rest.is_empty() || rest.starts_with('/'))?;
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    let rest = format!("{}{query}", if rest.is_empty() { "/" } else { rest });
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(PathAndQuery::try_from(rest).ok()?);
    Uri::from_parts(parts).ok()
}

/// Whether a proxy has already removed its path, although the rest starts with the same one. Apps for Jellyfin use paths such as
/// `/videos/ID/stream`, and many nodes are below `/videos`.
fn is_removed(path: &str, rest: &str) -> bool {
    is_app_path(path) && rest != "/" && !links::is_route(rest) && !is_app_path(rest)
}

/// A request for oEmbed names a page by its address in the browser.
fn oembed_url(base: &str, uri: &Uri) -> Option<Uri> {
    let query = uri.query().filter(|_| uri.path() == "/oembed")?;
    let own = |url: &str| {
        let mut url = Url::parse(url).ok()?;
        let path = url.path().strip_prefix(base).filter(|path| path.starts_with('/'))?.to_owned();
        url.set_path(&path);
        Some(url.to_string())
    };
    let pairs = form_urlencoded::parse(query.as_bytes()).map(|(name, value)| {
        let inner = if name == "url" { own(&value) } else { None };
        (name, inner.unwrap_or_else(|| value.into_owned()))
    });
    let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish();
    format!("/oembed?{query}").parse().ok()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;

    fn node(seed: u8) -> ProxyPaths {
        let proxies =
            TrustedProxies::new(&[horahora_user_actions::config::AddressRange::read("192.0.2.9").unwrap()]);
        ProxyPaths::new(&NodeKey::from_secret(&[seed; 32]).node_id(), proxies)
    }

    fn asked(outside: &ProxyPaths, path: &str, sent: &[(&str, &str)]) -> Request<()> {
        let request = Request::builder().uri(path);
        let request = sent.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let mut request = request.body(()).unwrap();
        outside.enter("127.0.0.1".parse().unwrap(), &mut request).unwrap();
        request
    }

    #[test]
    fn nodes_on_one_host_keep_their_own_sessions() {
        let (one, other) = (node(1), node(2));
        let given = |outside: &ProxyPaths, secret: &str| {
            let mut headers = HeaderMap::new();
            set(&mut headers, header::SET_COOKIE, &format!("{COOKIE}={secret}; Path=/; HttpOnly"));
            outside.leave("", &mut headers);
            headers[header::SET_COOKIE].to_str().unwrap().split(';').next().unwrap().to_owned()
        };
        let sent = format!("theme=dark; {}; {COOKIE}=old; {}", given(&one, "a"), given(&other, "b"));
        let seen = |outside: &ProxyPaths, sent: &str| {
            let request = asked(outside, "/", &[("cookie", sent)]);
            (
                cookie(request.headers(), COOKIE).map(str::to_owned),
                cookie(request.headers(), "theme").is_some(),
            )
        };
        assert_eq!(seen(&one, &sent), (Some("a".to_owned()), true));
        assert_eq!(seen(&other, &sent), (Some("b".to_owned()), true));
        assert_eq!(seen(&node(3), &sent), (Some("old".to_owned()), true), "a session of an earlier version");
    }

    #[test]
    fn the_path_of_the_proxy_is_removed_once() {
        let outside = node(1);
        let path =
            |path: &str, base: &str| asked(&outside, path, &[("x-forwarded-prefix", base)]).uri().to_string();
        for (sent, base, seen) in [
            ("/videos/search?q=a", "/videos/", "/search?q=a"),
            ("/search?q=a", "/videos", "/search?q=a"),
            ("/videos", "/videos", "/"),
            ("/videosearch", "/videos", "/videosearch"),
            ("/a/b/watch/x%2Fy", "/a/b", "/watch/x%2Fy"),
            // The name of a page: the proxy must remove the path.
            ("/archive/7", "/archive", "/archive/7"),
            // Paths of apps, from proxies that remove the path and from others.
            ("/videos/6d78/stream", "/videos", "/videos/6d78/stream"),
            ("/videos/videos/6d78/stream", "/videos", "/videos/6d78/stream"),
            ("/videos/Items", "/videos", "/Items"),
            ("/search", "/", "/search"),
            (
                "/videos/oembed?url=https%3A%2F%2Fexample.org%2Fvideos%2Fwatch%2Fa",
                "/videos",
                "/oembed?url=https%3A%2F%2Fexample.org%2Fwatch%2Fa",
            ),
        ] {
            assert_eq!(path(sent, base), seen, "{sent} below {base}");
        }
        let page = [("x-forwarded-prefix", "/videos"), ("referer", "https://example.org/videos/search?q=a")];
        assert_eq!(
            asked(&outside, "/language", &page).headers()[header::REFERER],
            "https://example.org/search?q=a"
        );
    }

    #[test]
    fn only_addresses_of_the_local_network_are_near() {
        for (ip, near) in
            [("192.168.1.7", true), ("::ffff:10.0.0.1", true), ("fd00::1", true), ("203.0.113.5", false)]
        {
            assert_eq!(is_near(ip.parse().unwrap()), near, "{ip}");
        }
    }

    #[test]
    fn only_near_or_trusted_proxies_may_set_a_valid_path() {
        let enter = |from: &str, base: &str| {
            let mut request = Request::builder().uri("/x").header(PREFIX, base).body(()).unwrap();
            node(1).enter(from.parse().unwrap(), &mut request).map_err(|error| error.code)
        };
        assert_eq!(enter("172.18.0.2", "/videos").unwrap(), "/videos");
        assert_eq!(enter("192.0.2.9", "/videos").unwrap(), "/videos");
        assert_eq!(enter("203.0.113.5", "/videos").unwrap(), "");
        for bad in ["videos", "//evil.example", "/a;b", "/a b", "/a/../b", "/\"x"] {
            assert!(enter("::1", bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn redirects_and_cookies_stay_below_the_path() {
        let mut headers = HeaderMap::new();
        set(&mut headers, header::LOCATION, "/login?next=%2Fsearch");
        headers.append(header::SET_COOKIE, HeaderValue::from_static("lang=ja; Path=/; SameSite=Lax"));
        node(1).leave("/videos", &mut headers);
        assert_eq!(headers[header::LOCATION], "/videos/login?next=%2Fsearch");
        assert_eq!(headers[header::SET_COOKIE], "lang=ja; Path=/videos; SameSite=Lax");
    }
}
