//! Settings in `config.toml`, the restart that some changes need, the information pages, and pauses of the node.

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_app::config::{
    keys,
    settings::{self, Kind, Setting},
};
use horahora_http::{
    auth::audit::{ActionText, RestartAfterwards},
    error::ApiError,
    services::settings::{PageText, known_page},
    setting_names::help,
    state::{AppState, Shared},
};
use horahora_net::bandwidth::Why;
use horahora_web::{Lang, scope, tr};

use crate::types::{
    Items, Nothing,
    bodies::{NewSettings, Pause},
    people::{self, Changed, HousePage},
    requests::{Metered, Rests},
};

pub(crate) async fn list(State(state): Shared) -> Result<Json<Items<people::Setting>>, ApiError> {
    let now = settings::read(&state.config.data_dir)?;
    let (all, waiting) = (settings::all(), state.config.waiting()?);
    let item = |setting: Setting| people::Setting {
        key: setting.key.to_owned(),
        label: setting.label.to_owned(),
        help: scope(Lang::En, || help(&setting)),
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
    let fixed = keys().filter(|key| state.config.given.sets(key)).map(str::to_owned).collect();
    let changed = Changed { changed: done.is_some(), waiting, fixed };
    Ok((done.map(axum::Extension), Json(changed)).into_response())
}

pub(crate) async fn restart() -> Response {
    let done = axum::Extension(ActionText::new(|| tr("did-again")));
    (StatusCode::ACCEPTED, done, axum::Extension(RestartAfterwards), Json(Nothing {})).into_response()
}

pub(crate) async fn page(
    State(state): Shared,
    Path(name): Path<String>,
) -> Result<Json<HousePage>, ApiError> {
    let (name, _) = known_page(&name)?;
    let own = state.accounts.about_pages.get(name)?;
    Ok(Json(HousePage {
        page: name.to_owned(),
        usual: own.is_none(),
        text: own.unwrap_or_else(|| state.settings.default_page(name)),
    }))
}

pub(crate) async fn set_page(
    State(state): Shared,
    Path(name): Path<String>,
    Json(text): Json<PageText>,
) -> Result<Response, ApiError> {
    let done = state.settings.set_page(known_page(&name)?.0, &text.text).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

pub(crate) async fn quiet_hours(State(state): Shared) -> Json<Rests> {
    Json(rests(&state))
}

pub(crate) async fn pause(State(state): Shared, Json(begin): Json<Pause>) -> Result<Response, ApiError> {
    let done = state.settings.pause(begin.hours)?;
    Ok((axum::Extension(done), Json(rests(&state))).into_response())
}

pub(crate) async fn resume(State(state): Shared) -> Result<Response, ApiError> {
    let done = state.settings.resume()?;
    Ok((axum::Extension(done), Json(rests(&state))).into_response())
}

fn rests(state: &AppState) -> Rests {
    let now = state.quiet_hours.now();
    let why = now.map(|rest| match rest.why {
        Why::Said => "said",
        Why::Hours => "hours",
        Why::Month => "month",
    });
    Rests {
        rests: now.is_some(),
        until: now.and_then(|rest| rest.until).map(|until| until.0),
        said: now.is_some_and(|rest| rest.why == Why::Said),
        why: why.map(str::to_owned),
        month: state.quiet_hours.month().map(|(bytes, most)| Metered { bytes, most }),
    }
}
