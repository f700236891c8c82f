//! The address of a client, and the address under which it reaches this node.

use std::net::{IpAddr, Ipv4Addr};

use axum::http::{HeaderMap, header};
use horahora_server::https::Https;

const FORWARDED: &str = "x-forwarded-for";
/// The path below which a reverse proxy serves this node. `http/outside` has checked it.
pub(crate) const PREFIX: &str = "x-forwarded-prefix";

/// The client's IP address. Local proxies name the client in a header, so that it does not count as local.
pub fn client(from: IpAddr, headers: &HeaderMap) -> IpAddr {
    match headers.get_all(FORWARDED).iter().next_back() {
        Some(forwarded) if from.is_loopback() => {
            let last = forwarded
                .to_str()
                .ok()
                .and_then(|forwarded| forwarded.rsplit(',').next()?.trim().parse().ok());
            last.filter(|ip: &IpAddr| !ip.is_loopback()).unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED))
        }
        _ => from,
    }
}

/// The scheme that the client uses, according to the proxy. The `Origin` header can name another site, so it does not help.
pub(super) fn scheme(headers: &HeaderMap) -> &'static str {
    let forwarded = headers.get("x-forwarded-proto").is_some_and(|scheme| scheme == "https");
    if forwarded { "https" } else { "http" }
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
    fn clients_behind_a_proxy_are_not_local() {
        let at = |from: &str, forwarded: Option<&str>| {
            let mut headers = HeaderMap::new();
            forwarded.map(|forwarded| headers.insert(FORWARDED, HeaderValue::from_str(forwarded).unwrap()));
            client(from.parse().unwrap(), &headers).to_string()
        };
        assert_eq!(at("127.0.0.1", None), "127.0.0.1");
        assert_eq!(at("::1", Some("198.51.100.7, 203.0.113.5")), "203.0.113.5");
        // Unreadable and invented addresses do not count as local.
        assert_eq!(at("127.0.0.1", Some("unknown")), "0.0.0.0");
        assert_eq!(at("127.0.0.1", Some("127.0.0.1")), "0.0.0.0");
        // Only a local proxy may name another client.
        assert_eq!(at("192.0.2.1", Some("127.0.0.1")), "192.0.2.1");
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
