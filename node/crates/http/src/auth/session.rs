//! Browser sessions and their cookie.

use std::net::SocketAddr;

use axum::http::{HeaderMap, header};
use horahora_accounts::{PeopleError, PersonRow, SESSION_MS};

use crate::{
    auth::{
        client::{self, scheme},
        sign_up::Credentials,
    },
    error::ApiError,
    state::{
        AppState,
        auth::{self, COOKIE},
    },
};

impl AppState {
    pub(crate) async fn enter(
        &self,
        typed: &Credentials,
        from: &SocketAddr,
        headers: &HeaderMap,
    ) -> Result<(PersonRow, String), ApiError> {
        let person = self
            .people
            .log_in(&typed.name, &typed.password, &client::client(from.ip(), headers).to_string())
            .await?;
        let cookie = self.start_session(&person, headers).await?;
        Ok((person, cookie))
    }

    /// Starts a session and ends the previous one, so that an old cookie cannot be taken over.
    pub(super) async fn start_session(
        &self,
        person: &PersonRow,
        headers: &HeaderMap,
    ) -> Result<String, ApiError> {
        if let Some(old) = auth::cookie(headers, auth::COOKIE) {
            self.people.end_session(old).await?;
        }
        let secret = self.people.open_session(Some(person), agent(headers)).await?;
        Ok(session_cookie(&secret, headers))
    }

    /// Starts a new session for a person who just changed their password.
    pub(crate) async fn restart_session(
        &self,
        person: &PersonRow,
        headers: &HeaderMap,
    ) -> Result<String, ApiError> {
        let person = self.people.get(&person.id)?.ok_or(PeopleError::Unknown)?;
        self.start_session(&person, headers).await
    }

    /// Ends the session and returns the cookie that removes it from the browser.
    pub(crate) async fn end_session(&self, headers: &HeaderMap) -> Result<String, ApiError> {
        if let Some(secret) = auth::cookie(headers, auth::COOKIE) {
            self.people.end_session(secret).await?;
        }
        Ok(session_cookie("", headers))
    }
}

/// The name that the browser reports.
pub(super) fn agent(headers: &HeaderMap) -> &str {
    headers.get(header::USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or("a program")
}

/// The session cookie: not readable by scripts, not sent with forms of other sites, and only over TLS if the page uses it.
pub(crate) fn session_cookie(secret: &str, headers: &HeaderMap) -> String {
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
        let is_secure = |name: &'static str, said: &'static str| {
            let headers =
                HeaderMap::from_iter([(HeaderName::from_static(name), HeaderValue::from_static(said))]);
            session_cookie("secret", &headers).ends_with("; Secure")
        };
        // Opening a login link sends no `Origin` header, so either header must be enough.
        assert!(is_secure("x-forwarded-proto", "https") && is_secure("origin", "https://videos.example.org"));
        assert!(!is_secure("x-forwarded-proto", "http") && !is_secure("origin", "http://192.0.2.1:8080"));
    }
}
