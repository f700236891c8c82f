//! Quick Connect: an app shows a code, and the user enters it on the account page instead of a password in the app.

use axum::{
    Extension, Json,
    extract::ConnectInfo,
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::{AccountError, Accounts};
use horahora_web_services::{
    Service,
    apps::{
        device::Device,
        query::Params,
        quick_connect::{self, QuickConnect, Request},
    },
    auth::rights::{
        Need::{Anyone, Viewer},
        Routes,
    },
    error::ApiError,
};
use serde_json::{Value, json};

use crate::{asker::AppUser, body::Body, login::logged_in, sessions::Sessions, system::Server, types::date};

pub(super) fn routes() -> Routes {
    Routes::default()
        .get("/jellyfin/quickconnect/enabled", Anyone, async || Json(true))
        .post("/jellyfin/quickconnect/initiate", Anyone, begin)
        .get("/jellyfin/quickconnect/connect", Anyone, state_of)
        .post("/jellyfin/quickconnect/authorize", Viewer, allow)
        .post("/jellyfin/users/authenticatewithquickconnect", Anyone, log_in)
}

fn response(request: &Request) -> Json<Value> {
    let Device { app, version, name, id } = &request.device;
    Json(json!({
        "Authenticated": request.by.is_some(), "Secret": request.secret, "Code": request.code, "DateAdded": date(request.at),
        "DeviceId": id, "DeviceName": name, "AppName": app, "AppVersion": version,
    }))
}

/// `POST /QuickConnect/Initiate`
async fn begin(
    Extension(quick): Extension<QuickConnect>,
    ConnectInfo(from): ConnectInfo<std::net::SocketAddr>,
    params: Params,
    headers: HeaderMap,
) -> Result<Json<Value>, ApiError> {
    quick.check_rate_limit(from.ip())?;
    Ok(response(&quick.begin(Device::of(&headers, &params))))
}

/// `GET /QuickConnect/Connect?secret=…`: whether the user has entered the code.
async fn state_of(
    Extension(quick): Extension<QuickConnect>,
    params: Params,
) -> Result<Json<Value>, ApiError> {
    let found = params.text("secret").and_then(|secret| quick.find(secret));
    found.map(|request| response(&request)).ok_or_else(quick_connect::expired)
}

/// `POST /QuickConnect/Authorize`: only the web interface can log in other devices, because a token must not create tokens.
async fn allow(_: AppUser) -> ApiError {
    let message = "Enter the code on your account page in the web interface.";
    ApiError::new(StatusCode::FORBIDDEN, "session-needed", message)
}

/// `POST /Users/AuthenticateWithQuickConnect` `{"Secret"}`
async fn log_in(
    accounts: Service<Accounts>,
    server: Server,
    Extension(quick): Extension<QuickConnect>,
    Extension(sessions): Extension<Sessions>,
    body: Body,
) -> Result<Json<Value>, ApiError> {
    let (user, device) =
        body.text("Secret").and_then(|secret| quick.take(secret)).ok_or_else(quick_connect::expired)?;
    let user = accounts.get(&user)?.ok_or(AccountError::Unknown)?;
    logged_in(&accounts, &server, &sessions, &user, &device).await
}
