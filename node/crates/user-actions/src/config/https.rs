//! Reads the settings for HTTPS.

use std::{
    net::{Ipv6Addr, SocketAddr},
    path::PathBuf,
};

use horahora_system::{
    https::{CertificateSource, HTTPS_PORT, HttpsOptions},
    settings::written,
};
use url::Url;

use super::{ConfigError, RunOptions, is_url};

const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";
const HTTP_PORT: u16 = 80;

/// The settings for HTTPS. None without a host name.
pub(super) fn read(given: &RunOptions) -> Result<Option<HttpsOptions>, ConfigError> {
    let Some(name) = text(given.https_host.as_deref()) else {
        if given.https_certificate.is_some() || given.https_key.is_some() {
            return Err(invalid("https_certificate", "also set `https_host` to the name in the certificate"));
        }
        return Ok(None);
    };
    let (host, public_port) = host_and_port(name).ok_or_else(|| {
        invalid("Host name for HTTPS", format!("{name:?} is not a host name such as videos.example.org"))
    })?;
    let listen = given.https_listen.unwrap_or_else(|| SocketAddr::from((Ipv6Addr::UNSPECIFIED, public_port)));
    let redirect = match text(given.https_redirect.as_deref()) {
        None => Some(SocketAddr::new(listen.ip(), HTTP_PORT)),
        Some("none") => None,
        Some(address) => {
            Some(written::read::<SocketAddr>(address).map_err(|why| invalid("https_redirect", why))?)
        }
    };
    Ok(Some(HttpsOptions { host, public_port, listen, redirect, source: source(given)? }))
}

fn source(given: &RunOptions) -> Result<CertificateSource, ConfigError> {
    let path = |path: &PathBuf| std::path::absolute(path).unwrap_or_else(|_| path.clone());
    match (&given.https_certificate, &given.https_key) {
        (Some(certificate), Some(key)) => {
            Ok(CertificateSource::Files { certificate: path(certificate), key: path(key) })
        }
        (Some(_), None) => Err(invalid("https_certificate", "also set `https_key`")),
        (None, Some(_)) => Err(invalid("https_key", "also set `https_certificate`")),
        (None, None) => {
            let directory = text(given.acme_directory.as_deref()).unwrap_or(LETS_ENCRYPT);
            if !is_url(directory, &["https"]) {
                return Err(invalid("acme_directory", format!("it must be a URL such as {LETS_ENCRYPT}")));
            }
            let root = given.acme_root.as_ref().map(path);
            Ok(CertificateSource::Acme { directory: directory.to_owned(), root })
        }
    }
}

/// Reads `NAME`, `NAME:PORT` or a URL without a path. IP addresses and wildcards are not host names.
fn host_and_port(text: &str) -> Option<(String, u16)> {
    let rest = text.split_once("://").map_or(text, |(_, rest)| rest);
    let url = Url::parse(&format!("https://{rest}")).ok()?;
    let (host, port) = (url.domain()?.trim_end_matches('.'), url.port().unwrap_or(HTTPS_PORT));
    let is_label = |label: &str| {
        !label.is_empty() && label.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-')
    };
    let is_plain = url.path() == "/" && url.username().is_empty() && port != 0;
    (is_plain && host.split('.').all(is_label)).then(|| (host.to_owned(), port))
}

fn text(value: Option<&str>) -> Option<&str> {
    value.map(str::trim).filter(|value| !value.is_empty())
}

fn invalid(key: &'static str, why: impl Into<String>) -> ConfigError {
    ConfigError::Value { label: key, why: why.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_name_is_enough() {
        let given = RunOptions { https_host: Some("Videos.Example.org".to_owned()), ..RunOptions::default() };
        let options = read(&given).unwrap().unwrap();
        assert_eq!(options.url(), "https://videos.example.org");
        assert_eq!((options.listen.port(), options.redirect.unwrap().port()), (443, 80));
        let given = RunOptions { https_key: Some("key.pem".into()), ..given };
        assert!(read(&given).unwrap_err().to_string().contains("https_certificate"));
    }

    #[test]
    fn only_host_names_with_an_optional_port_are_accepted() {
        assert_eq!(host_and_port("https://a.example:8443/"), Some(("a.example".to_owned(), 8443)));
        for wrong in
            ["192.0.2.1", "[::1]", "*.a.example", "a.example/videos", "a b", "a.example:0", "me@a.example"]
        {
            assert_eq!(host_and_port(wrong), None, "{wrong}");
        }
    }
}
