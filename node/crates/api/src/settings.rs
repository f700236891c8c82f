//! Settings in `config.toml`, and the restart that some changes need.

use axum::{
    Json,
    extract::State,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_app::config::settings::{self, Kind, Setting};
use horahora_http::{
    auth::audit::{ActionText, RestartAfterwards},
    error::ApiError,
    state::Shared,
};
use horahora_web::tr;

use crate::types::{
    Items, Nothing,
    bodies::NewSettings,
    people::{self, Changed},
};

pub(crate) async fn list(State(state): Shared) -> Result<Json<Items<people::Setting>>, ApiError> {
    let now = settings::read(&state.config.data_dir)?;
    let (all, waiting) = (settings::all(), state.config.waiting()?);
    let item = |setting: &Setting| people::Setting {
        key: setting.key.to_owned(),
        label: setting.label.to_owned(),
        help: setting.help.to_owned(),
        value: now.get(setting.key).cloned(),
        fixed: state.config.given.sets(setting.key),
        waiting: waiting.contains(&setting.key),
    };
    Ok(Json(Items { items: all.map(item).collect() }))
}

pub(crate) async fn set(
    State(state): Shared,
    Json(NewSettings(new)): Json<NewSettings>,
) -> Result<Response, ApiError> {
    let text = |(key, text): (String, Option<String>)| {
        // Some keys switch a function off, but the web interface shows a checkbox that switches it on.
        let kind = settings::setting(&key).map(|setting| setting.kind);
        let text = text.unwrap_or_default();
        let text = match kind {
            Some(Kind::InvertedSwitch) => (text != "true").to_string(),
            _ => text,
        };
        (key, text)
    };
    let done = state.settings.set(&new.into_iter().map(text).collect())?;
    let waiting = state.config.waiting()?.into_iter().map(str::to_owned).collect();
    let changed = Changed { changed: done.is_some(), waiting };
    Ok((done.map(axum::Extension), Json(changed)).into_response())
}

pub(crate) async fn restart() -> Response {
    let done = axum::Extension(ActionText::new(|| tr("did-again")));
    (StatusCode::ACCEPTED, done, axum::Extension(RestartAfterwards), Json(Nothing {})).into_response()
}
