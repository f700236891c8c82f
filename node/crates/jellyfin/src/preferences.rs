//! Settings that apps keep on the server, such as the order of their home screen. They are saved with the account.

use axum::{Json, extract::Path, http::StatusCode};
use horahora_accounts::{Accounts, LONGEST_SETTINGS, SETTINGS_EACH};
use horahora_protocol::NodeId;
use horahora_web_services::{
    Service,
    apps::query::Params,
    auth::rights::{Need::Viewer, Routes, Subject},
    error::ApiError,
};
use serde_json::{Value, json};

use crate::asker::AppUser;

pub(super) fn routes() -> Routes {
    Routes::default().get("/jellyfin/displaypreferences/{id}", Viewer.of(Subject::Record), show).post(
        "/jellyfin/displaypreferences/{id}",
        Viewer.of(Subject::Record),
        keep,
    )
}

/// `GET /DisplayPreferences/{id}?client=…`
async fn show(
    accounts: Service<Accounts>,
    asker: AppUser,
    params: Params,
    Path(id): Path<String>,
) -> Result<Json<Value>, ApiError> {
    let client = params.text("client").unwrap_or_default();
    let known = preferences(&accounts, asker.me(), &format!("{client}/{id}"))?;
    let new = || {
        json!({
            "Id": id, "SortBy": "SortName", "SortOrder": "Ascending", "RememberIndexing": false, "RememberSorting": false,
            "PrimaryImageHeight": 250, "PrimaryImageWidth": 250, "CustomPrefs": {}, "ScrollDirection": "Horizontal",
            "ShowBackdrop": true, "ShowSidebar": false, "Client": client,
        })
    };
    Ok(Json(known.unwrap_or_else(new)))
}

/// `POST /DisplayPreferences/{id}?client=…`
async fn keep(
    accounts: Service<Accounts>,
    asker: AppUser,
    params: Params,
    Path(id): Path<String>,
    body: Json<Value>,
) -> Result<StatusCode, ApiError> {
    let name = format!("{}/{id}", params.text("client").unwrap_or_default());
    set_preferences(&accounts, asker.me(), &name, &body.0)
}

/// Settings that an app saved for the user.
pub(super) fn preferences(accounts: &Accounts, user: &NodeId, name: &str) -> Result<Option<Value>, ApiError> {
    let text = accounts.app_settings.get(user, name)?;
    Ok(text.and_then(|text| serde_json::from_str(&text).ok()))
}

pub(super) fn set_preferences(
    accounts: &Accounts,
    user: &NodeId,
    name: &str,
    value: &Value,
) -> Result<StatusCode, ApiError> {
    if accounts.app_settings.set(user, name, &value.to_string())? {
        return Ok(StatusCode::NO_CONTENT);
    }
    let (longest, max) = (LONGEST_SETTINGS >> 10, SETTINGS_EACH);
    let message = format!(
        "These settings were not saved. An account can have {max} settings of apps, each with up to {longest} KiB."
    );
    Err(ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", message))
}
