//! Checks links before the site is contacted, so that users see errors at once.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use horahora_protocol::limits;
use thiserror::Error;
use url::{Host, Url};

use super::links;
use crate::boxed;

/// The reason why a link cannot be archived.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SourceError {
    #[error(
        "This is not a link. Paste the address of a video, for example https://www.nicovideo.jp/watch/sm9"
    )]
    NotAUrl,
    /// It is longer than any site's links.
    #[error(
        "This link is longer than {} characters, so it cannot be the link of a video.",
        limits::URL_BYTES
    )]
    TooLong,
    /// The scheme is not http or https.
    #[error("Only http and https links can be archived, not {0}: links.")]
    Scheme(String),
    /// It contains a user name or a password.
    #[error("The link contains a user name or password. Other nodes would see it, so remove it first.")]
    Credentials,
    /// It leads to this computer or a private network.
    #[error(
        "{0} is on this computer or a private network. To archive from there, start the node with \
         --allow-private-sources."
    )]
    Private(String),
    /// It is a text with several links, so it is unclear which one is meant.
    #[error(
        "This text contains {0} links. Paste a single link, or only links without other text. `horahora archive --from FILE` reads a list."
    )]
    Several(usize),
}

impl SourceError {
    /// The stable error code.
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::NotAUrl => "not-a-url",
            Self::TooLong => "url-too-long",
            Self::Scheme(_) => "unsupported-scheme",
            Self::Credentials => "credentials-in-url",
            Self::Private(_) => "private-address",
            Self::Several(_) => "several-links",
        }
    }
}

/// Finds the links in a pasted text: a single link, or all links if there is no other text. A text without links is returned
/// unchanged, so that [`check_link`] can explain the error.
///
/// # Errors
/// If there are several links and other text.
pub fn pasted(text: &str) -> Result<Vec<String>, SourceError> {
    let (mut found, mut words) = (Vec::new(), false);
    for line in text.lines().map(links::read) {
        words |= line.words;
        for link in line.found {
            if !found.contains(&link) {
                found.push(link);
            }
        }
    }
    match found.len() {
        0 => Ok(vec![links::without_scheme(text).unwrap_or_else(|| text.trim().to_owned())]),
        several if several > 1 && words => Err(SourceError::Several(several)),
        _ => Ok(found),
    }
}

/// The first link in a pasted text.
///
/// # Errors
/// The same as for [`pasted`].
pub fn pasted_one(text: &str) -> Result<String, SourceError> {
    Ok(pasted(text)?.into_iter().next().unwrap_or_default())
}

/// The site in a text such as `nicovideo.jp`. A link, or a name with a leading `.` or `*.`, is also accepted.
#[must_use]
pub fn site_of(text: &str) -> Option<String> {
    let host = host_of(text)?;
    // Links usually lead to `www.`, but settings apply to the whole site.
    let site = host.strip_prefix("www.").filter(|site| text.contains('/') && site.contains('.'));
    Some(site.map_or_else(|| host.clone(), str::to_owned))
}

/// The host in a text. Accepts the same forms as [`site_of`].
#[must_use]
pub fn host_of(text: &str) -> Option<String> {
    let text = text.trim();
    let text = text.split_once("://").map_or(text, |(_, rest)| rest);
    let host = text.split(['/', '?', '#']).next()?;
    let host = host.strip_prefix('*').unwrap_or(host).trim_start_matches('.');
    let is_port = |port: &str| !port.is_empty() && port.bytes().all(|digit| digit.is_ascii_digit());
    let host = match host.rsplit_once(':') {
        Some((host, port)) if is_port(port) && (!host.contains(':') || host.ends_with(']')) => host,
        _ => host,
    };
    Host::parse(host).ok().map(|host| host.to_string().to_lowercase())
}

/// Checks whether a link can be archived. The host is looked up, unless a proxy does that. An unknown host is an error of the
/// site, not of the link, so it passes.
#[boxed]
pub async fn check_source(text: &str, allow_private: bool, proxied: bool) -> Result<Url, SourceError> {
    let url = check_link(text)?;
    let host = url.host().ok_or(SourceError::NotAUrl)?.to_owned();
    if !allow_private && is_private(&host, &url, proxied).await {
        return Err(SourceError::Private(host.to_string()));
    }
    Ok(url)
}

/// Checks a link without looking up its host.
pub fn check_link(text: &str) -> Result<Url, SourceError> {
    let text = text.trim();
    if text.len() > limits::URL_BYTES {
        return Err(SourceError::TooLong);
    }
    let url = Url::parse(text).map_err(|_| SourceError::NotAUrl)?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(SourceError::Scheme(url.scheme().to_owned()));
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err(SourceError::Credentials);
    }
    url.host().ok_or(SourceError::NotAUrl)?;
    Ok(url)
}

async fn is_private(host: &Host, url: &Url, proxied: bool) -> bool {
    match host {
        Host::Ipv4(ip) => private_v4(*ip),
        Host::Ipv6(ip) => private_v6(*ip),
        Host::Domain(name) => {
            let name = name.trim_end_matches('.');
            if name == "localhost" || name.ends_with(".localhost") || !name.contains('.') {
                return true;
            }
            if proxied {
                return false;
            }
            let port = url.port_or_known_default().unwrap_or(443);
            let found = tokio::net::lookup_host((name, port)).await;
            found.is_ok_and(|found| any_private(&found.map(|address| address.ip()).collect::<Vec<_>>()))
        }
    }
}

/// Whether a host name with these addresses is private. The driver (`outside.py`) never connects to the skipped ones.
fn any_private(addresses: &[IpAddr]) -> bool {
    let has_ipv4 = addresses.iter().any(IpAddr::is_ipv4);
    addresses.iter().any(|address| match *address {
        IpAddr::V4(ip) => private_v4(ip),
        IpAddr::V6(ip) if has_ipv4 && is_proxy_placeholder(ip) => false,
        IpAddr::V6(ip) => private_v6(ip),
    })
}

/// Clash assigns addresses in `fdfe:dcba:9876::/64` to host names, and sing-box in `fc00::/18`.
fn is_proxy_placeholder(ip: Ipv6Addr) -> bool {
    matches!(ip.segments(), [0xfdfe, 0xdcba, 0x9876, 0, ..] | [0xfc00, 0..0x4000, ..])
}

fn private_v4(ip: Ipv4Addr) -> bool {
    let [a, b, ..] = ip.octets();
    // 100.64/10 is the address space that providers share between customers (RFC 6598). 198.18/15 is allowed: proxies for a
    // whole computer (Clash, sing-box) assign these addresses to host names.
    let shared = a == 100 && (64..128).contains(&b);
    ip.is_private() || ip.is_loopback() || ip.is_link_local() || a == 0 || a >= 224 || shared
}

fn private_v6(ip: Ipv6Addr) -> bool {
    let mapped = ip.to_ipv4_mapped().is_some_and(private_v4);
    mapped
        || ip.is_loopback()
        || ip.is_unspecified()
        || ip.is_multicast()
        || ip.is_unique_local()
        || ip.is_unicast_link_local()
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn code(text: &str) -> &'static str {
        check_source(text, false, true).await.map_or_else(|error| error.code(), |_| "fine")
    }

    #[tokio::test]
    async fn invalid_and_private_links_are_refused() {
        for (text, expected) in [
            ("https://www.nicovideo.jp/watch/sm9", "fine"),
            ("  https://youtu.be/x  ", "fine"),
            ("sm9", "not-a-url"),
            ("", "not-a-url"),
            ("file:///etc/passwd", "unsupported-scheme"),
            ("javascript:alert(1)", "unsupported-scheme"),
            ("ftp://a.example/x", "unsupported-scheme"),
            ("https://me:secret@a.example/x", "credentials-in-url"),
            ("http://127.0.0.1:8080/x", "private-address"),
            ("http://2130706433/x", "private-address"),
            ("http://0x7f.1/x", "private-address"),
            ("http://[::1]/x", "private-address"),
            ("http://[::ffff:10.0.0.1]/x", "private-address"),
            ("http://localhost/x", "private-address"),
            ("http://a.localhost./x", "private-address"),
            ("http://router/x", "private-address"),
            ("http://192.168.1.1/x", "private-address"),
            ("http://169.254.169.254/latest", "private-address"),
            ("http://100.100.100.100/", "private-address"),
            ("http://198.18.0.7/", "fine"),
        ] {
            assert_eq!(code(text).await, expected, "{text}");
        }
        assert!(check_source("http://127.0.0.1/x", true, false).await.is_ok());
    }

    #[test]
    fn ipv6_placeholders_of_proxies_are_skipped_if_the_host_has_ipv4() {
        for (addresses, is_private) in [
            ("198.18.0.7 fdfe:dcba:9876::7", false),
            ("fc00::7 198.18.0.7", false),
            ("fc00::7", true),
            ("192.168.1.1 fc00::7", true),
            ("198.18.0.7 fc00:4000::7", true),
            ("198.18.0.7 fd00::7", true),
        ] {
            let parsed: Vec<IpAddr> = addresses.split(' ').map(|address| address.parse().unwrap()).collect();
            assert_eq!(any_private(&parsed), is_private, "{addresses}");
        }
    }

    #[test]
    fn links_are_found_in_pasted_text() {
        let nico = "https://www.nicovideo.jp/watch/sm9";
        for text in [
            nico.to_owned(),
            format!("【豪血寺】\n{nico} #sm9"),
            format!("<{nico}>"),
            format!("{nico} {nico}"),
        ] {
            assert_eq!(pasted(&text).unwrap(), [nico], "{text}");
        }
        assert_eq!(pasted("https://a.example/1https://a.example/2").unwrap().len(), 2);
        assert_eq!(pasted("peertube.example/w/x").unwrap(), ["https://peertube.example/w/x"]);
        assert!(matches!(
            pasted("One https://a.example/1 two https://a.example/2"),
            Err(SourceError::Several(2))
        ));
        for text in ["sm9", "", "file:///etc/passwd", "javascript:alert(1)"] {
            assert_eq!(pasted(text).unwrap(), [text]);
        }
    }

    #[test]
    fn a_site_is_found_in_a_host_name_or_a_link() {
        for (text, host) in [
            ("nicovideo.jp", Some("nicovideo.jp")),
            ("www.nicovideo.jp", Some("www.nicovideo.jp")),
            (" https://www.nicovideo.jp/ ", Some("nicovideo.jp")),
            ("www.nicovideo.jp/watch/sm9", Some("nicovideo.jp")),
            (".nicovideo.jp", Some("nicovideo.jp")),
            ("*.NicoVideo.jp", Some("nicovideo.jp")),
            ("http://127.0.0.1:8080/x", Some("127.0.0.1")),
            ("http://[::1]:8080/x", Some("[::1]")),
            ("localhost", Some("localhost")),
            ("", None),
            ("../x", None),
            ("a b.c", None),
        ] {
            assert_eq!(site_of(text).as_deref(), host, "{text}");
        }
        assert_eq!(host_of("https://www.attic.example/").as_deref(), Some("www.attic.example"));
    }
}
