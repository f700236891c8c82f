//! Browser sessions and their cookie.

use axum::http::{HeaderMap, header};
use horahora_accounts::SESSION_MS;

use crate::{auth::client::scheme, state::auth::COOKIE};

/// The name that the browser reports.
pub(crate) fn agent(headers: &HeaderMap) -> &str {
    headers.get(header::USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or("a program")
}

/// The session cookie: not readable by scripts, not sent with forms of other sites, and only over TLS if the page uses it.
pub fn session_cookie(secret: &str, headers: &HeaderMap) -> String {
    // Some proxies do not report the scheme. A login comes from a page of this node, so its origin shows the scheme as well.
    let origin = headers.get(header::ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"https://"));
    let secure = if origin || scheme(headers) == "https" { "; Secure" } else { "" };
    let seconds = if secret.is_empty() { 0 } else { SESSION_MS / 1000 };
    format!("{COOKIE}={secret}; Path=/; HttpOnly; SameSite=Lax; Max-Age={seconds}{secure}")
}

#[cfg(test)]
mod tests {
    use axum::http::{HeaderName, HeaderValue};

    use super::*;

    #[test]
    fn sessions_started_over_tls_are_limited_to_tls() {
        let is_secure = |name: &'static str, message: &'static str| {
            let headers =
                HeaderMap::from_iter([(HeaderName::from_static(name), HeaderValue::from_static(message))]);
            session_cookie("secret", &headers).ends_with("; Secure")
        };
        // Opening a login link sends no `Origin` header, so either header must be enough.
        assert!(is_secure("x-forwarded-proto", "https") && is_secure("origin", "https://videos.example.org"));
        assert!(!is_secure("x-forwarded-proto", "http") && !is_secure("origin", "http://192.0.2.1:8080"));
    }
}
