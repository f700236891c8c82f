//! The address under which a client reaches this node.

use axum::http::{HeaderMap, header};
use horahora_http_server::https::Https;

/// The path below which a reverse proxy serves this node. `web-services/outside` has checked it.
pub(crate) const PREFIX: &str = "x-forwarded-prefix";

/// The scheme that the client uses, according to the proxy. The `Origin` header can name another site, so it does not help.
pub(super) fn scheme(headers: &HeaderMap) -> &'static str {
    let forwarded = headers.get("x-forwarded-proto").and_then(|chain| chain.to_str().ok()?.split(',').next());
    if forwarded == Some("https") { "https" } else { "http" }
}

/// The path to continue at, or `/` if it could lead to another site.
pub fn local(next: Option<&str>) -> &str {
    let fine = |next: &&str| {
        next.starts_with('/') && !next[1..].starts_with(['/', '\\']) && !next.chars().any(char::is_control)
    };
    next.filter(fine).unwrap_or("/")
}

/// The path below which a reverse proxy serves this node, such as `/videos`. Empty without one.
pub(crate) fn prefix(headers: &HeaderMap) -> &str {
    headers.get(PREFIX).and_then(|path| path.to_str().ok()).unwrap_or_default()
}

/// The URL of this node as the client sees it, without a slash at its end. The guard has already checked the host.
pub fn base(headers: &HeaderMap) -> String {
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or("localhost");
    format!("{}://{host}{}", scheme(headers), prefix(headers))
}

/// The start of links that other people open: the node's HTTPS name if it works, or else the address of this request.
pub fn public_base(https: &Https, headers: &HeaderMap) -> String {
    https.url().unwrap_or_else(|| base(headers))
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    #[test]
    fn the_first_proxy_of_a_chain_names_the_scheme() {
        for (sent, expected) in [("https", "https"), ("https, http", "https"), ("http, https", "http")] {
            let mut headers = HeaderMap::new();
            headers.insert("x-forwarded-proto", HeaderValue::from_static(sent));
            assert_eq!(scheme(&headers), expected, "{sent}");
        }
    }

    #[test]
    fn the_origin_does_not_change_the_scheme() {
        let elsewhere =
            HeaderMap::from_iter([(header::ORIGIN, HeaderValue::from_static("https://blog.example"))]);
        assert_eq!(scheme(&elsewhere), "http");
    }

    #[test]
    fn redirects_stay_on_this_node() {
        for next in ["/", "/watch/a?b=/c", "/search?q=%2F%2F"] {
            assert_eq!(local(Some(next)), next);
        }
        for next in [
            "//evil.example",
            "/\\evil.example",
            "https://evil.example",
            "javascript:alert(1)",
            "",
            "/a\r\nb",
        ] {
            assert_eq!(local(Some(next)), "/", "{next}");
        }
    }
}
