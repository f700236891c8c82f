//! Quick Connect: an app shows a code, and the user enters it on the account page instead of a password in the app.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use axum::{
    Extension, Json, Router,
    extract::{ConnectInfo, State},
    http::{HeaderMap, StatusCode},
    routing::{get, post},
};
use horahora_accounts::{PeopleError, Throttle};
use horahora_protocol::{NodeId, Timestamp};
use horahora_system::{clock, identity};
use serde_json::{Value, json};

use super::{asker::AppUser, body::Body, device::Device, query::Params, types::date};
use crate::{
    auth::client::client,
    error::ApiError,
    state::{AppState, Shared},
};

/// Time until a code expires.
const VALID_MS: u64 = 10 * 60_000;
/// Maximum number of codes, so that nobody can fill the memory.
const CODES: usize = 1_000;
/// Maximum number of codes per address within the time above.
const CODES_EACH: u32 = 30;
const DIGITS: u32 = 6;

/// Codes that wait for their users. They are lost when the node restarts; the app then shows a new one.
#[derive(Debug, Clone, Default)]
pub(crate) struct QuickConnect(Arc<Mutex<Vec<Request>>>, Arc<Throttle>);

#[derive(Debug, Clone)]
struct Request {
    /// Only the app knows it.
    secret: String,
    code: String,
    device: Device,
    at: Timestamp,
    began: Timestamp,
    /// The user who entered the code.
    by: Option<NodeId>,
}

impl Request {
    fn answer(&self) -> Json<Value> {
        let Device { app, version, name, id } = &self.device;
        Json(json!({
            "Authenticated": self.by.is_some(), "Secret": self.secret, "Code": self.code, "DateAdded": date(self.at),
            "DeviceId": id, "DeviceName": name, "AppName": app, "AppVersion": version,
        }))
    }
}

impl QuickConnect {
    fn begin(&self, device: Device) -> Request {
        let (secret, at, began) = (identity::token(), clock::now(), clock::steady());
        let mut waiting = self.waiting();
        let code = loop {
            let code = u64::from_le_bytes(clock::random()) % 10_u64.pow(DIGITS);
            let code = format!("{code:0width$}", width = DIGITS as usize);
            if !waiting.iter().any(|request| request.code == code) {
                break code;
            }
        };
        let request = Request { secret, code, device, at, began, by: None };
        if waiting.len() >= CODES {
            waiting.remove(0);
        }
        waiting.push(request.clone());
        request
    }

    /// Logs the user in on the device that shows this code. Returns the names of the app and the device.
    pub(crate) fn allow(&self, code: &str, person: &NodeId) -> Option<String> {
        let code: String = code.chars().filter(char::is_ascii_digit).collect();
        let mut waiting = self.waiting();
        let request = waiting.iter_mut().find(|request| request.code == code && request.by.is_none())?;
        request.by = Some(*person);
        Some(request.device.to_string())
    }

    fn find(&self, secret: &str) -> Option<Request> {
        self.waiting().iter().find(|request| request.secret == secret).cloned()
    }

    /// Ends a request that was allowed, so that it works only once.
    fn take(&self, secret: &str) -> Option<(NodeId, Device)> {
        let mut waiting = self.waiting();
        let at = waiting.iter().position(|request| request.secret == secret && request.by.is_some())?;
        let request = waiting.remove(at);
        Some((request.by?, request.device))
    }

    fn waiting(&self) -> MutexGuard<'_, Vec<Request>> {
        let mut waiting = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        waiting.retain(|request| clock::steady().ms_since(request.began) < VALID_MS);
        waiting
    }
}

pub(super) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/jellyfin/quickconnect/enabled", get(async || Json(true)))
        .route("/jellyfin/quickconnect/initiate", post(begin))
        .route("/jellyfin/quickconnect/connect", get(state_of))
        .route("/jellyfin/quickconnect/authorize", post(allow))
        .route("/jellyfin/users/authenticatewithquickconnect", post(log_in))
}

/// `POST /QuickConnect/Initiate`
async fn begin(
    Extension(quick): Extension<QuickConnect>,
    ConnectInfo(from): ConnectInfo<std::net::SocketAddr>,
    params: Params,
    headers: HeaderMap,
) -> Result<Json<Value>, ApiError> {
    if !quick.1.allow(&client(from.ip(), &headers).to_string(), CODES_EACH, VALID_MS) {
        return Err(PeopleError::TooMany(VALID_MS).into());
    }
    Ok(quick.begin(Device::of(&headers, &params)).answer())
}

/// `GET /QuickConnect/Connect?secret=…`: whether the user has entered the code.
async fn state_of(
    Extension(quick): Extension<QuickConnect>,
    params: Params,
) -> Result<Json<Value>, ApiError> {
    let found = params.text("secret").and_then(|secret| quick.find(secret));
    found.map(|request| request.answer()).ok_or_else(expired)
}

/// `POST /QuickConnect/Authorize`: only the web interface can log in other devices, because a token must not create tokens.
async fn allow(_: AppUser) -> ApiError {
    let message = "Enter the code on your account page in the web interface.";
    ApiError::new(StatusCode::FORBIDDEN, "session-needed", message)
}

/// `POST /Users/AuthenticateWithQuickConnect` `{"Secret"}`
async fn log_in(
    State(state): Shared,
    Extension(quick): Extension<QuickConnect>,
    Extension(sessions): Extension<super::sessions::Sessions>,
    body: Body,
) -> Result<Json<Value>, ApiError> {
    let (person, device) = body.text("Secret").and_then(|secret| quick.take(secret)).ok_or_else(expired)?;
    let person = state.people.get(&person)?.ok_or(PeopleError::Unknown)?;
    state.logged_in(&sessions, &person, &device).await
}

/// The error for a code or secret that does not exist any more.
pub(crate) fn expired() -> ApiError {
    ApiError::not_found("unknown-code", "This code is wrong or has expired. Check it in the app.")
}

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;

    #[test]
    fn a_code_works_once_for_one_user() {
        let (quick, ada) = (QuickConnect::default(), NodeKey::from_secret(&[1; 32]).node_id());
        let device = Device::of(&HeaderMap::new(), &Params::default());
        let request = quick.begin(device.clone());
        assert!(quick.take(&request.secret).is_none(), "the code was not entered");
        assert!(quick.allow("", &ada).is_none() && quick.allow("12", &ada).is_none());
        let typed = format!("{} {}", &request.code[..3], &request.code[3..]);
        assert_eq!(quick.allow(&typed, &ada), Some("Jellyfin app".to_owned()));
        assert!(quick.allow(&request.code, &ada).is_none(), "it was already entered");
        assert_eq!(quick.find(&request.secret).unwrap().by, Some(ada));
        assert_eq!(quick.take(&request.secret), Some((ada, device.clone())));
        assert!(quick.take(&request.secret).is_none() && quick.find(&request.secret).is_none());
        for _ in 0..=CODES {
            quick.begin(device.clone());
        }
        assert_eq!(quick.waiting().len(), CODES);
    }
}
