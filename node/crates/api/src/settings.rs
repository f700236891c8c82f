//! Settings in `config.toml`, the restart that some changes need, the information pages, and pauses of the node.

use axum::{
    Json,
    extract::Path,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_accounts::Accounts;
use horahora_net::bandwidth::{QuietHours, Why};
use horahora_user_actions::config::{
    Config, keys,
    settings::{self, Kind, Setting},
};
use horahora_web::{Lang, scope, tr};
use horahora_web_services::{
    Service,
    auth::audit::{ActionText, RestartAfterwards},
    error::ApiError,
    services::settings::{PageText, Settings, known_page},
    setting_names::help,
};

use crate::types::{
    Items, Nothing,
    bodies::{NewSettings, Pause},
    people::{self, Changed, HousePage},
    requests::{Metered, Rests},
};

pub(crate) async fn list(config: Service<Config>) -> Result<Json<Items<people::Setting>>, ApiError> {
    let now = settings::read(&config.data_dir)?;
    let (all, waiting) = (settings::all(), config.waiting()?);
    let item = |setting: Setting| people::Setting {
        key: setting.key.to_owned(),
        label: setting.label.to_owned(),
        help: scope(Lang::En, || help(&setting)),
        value: now.get(setting.key).cloned(),
        fixed: config.given.sets(setting.key),
        waiting: waiting.contains(&setting.key),
    };
    Ok(Json(Items { items: all.map(item).collect() }))
}

pub(crate) async fn set(
    config: Service<Config>,
    settings: Service<Settings>,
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
    let done = settings.set(&new.into_iter().map(text).collect())?;
    let waiting = config.waiting()?.into_iter().map(str::to_owned).collect();
    let fixed = keys().filter(|key| config.given.sets(key)).map(str::to_owned).collect();
    let changed = Changed { changed: done.is_some(), waiting, fixed };
    Ok((done.map(axum::Extension), Json(changed)).into_response())
}

pub(crate) async fn restart() -> Response {
    let done = axum::Extension(ActionText::new(|| tr("did-again")));
    (StatusCode::ACCEPTED, done, axum::Extension(RestartAfterwards), Json(Nothing {})).into_response()
}

pub(crate) async fn page(
    accounts: Service<Accounts>,
    settings: Service<Settings>,
    Path(name): Path<String>,
) -> Result<Json<HousePage>, ApiError> {
    let (name, _) = known_page(&name)?;
    let own = accounts.about_pages.get(name)?;
    Ok(Json(HousePage {
        page: name.to_owned(),
        usual: own.is_none(),
        text: own.unwrap_or_else(|| settings.default_page(name)),
    }))
}

pub(crate) async fn set_page(
    settings: Service<Settings>,
    Path(name): Path<String>,
    Json(text): Json<PageText>,
) -> Result<Response, ApiError> {
    let done = settings.set_page(known_page(&name)?.0, &text.text).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

pub(crate) async fn quiet_hours(quiet_hours: Service<QuietHours>) -> Json<Rests> {
    Json(rests(&quiet_hours))
}

pub(crate) async fn pause(
    quiet_hours: Service<QuietHours>,
    settings: Service<Settings>,
    Json(begin): Json<Pause>,
) -> Result<Response, ApiError> {
    let done = settings.pause(begin.hours)?;
    Ok((axum::Extension(done), Json(rests(&quiet_hours))).into_response())
}

pub(crate) async fn resume(
    quiet_hours: Service<QuietHours>,
    settings: Service<Settings>,
) -> Result<Response, ApiError> {
    let done = settings.resume()?;
    Ok((axum::Extension(done), Json(rests(&quiet_hours))).into_response())
}

fn rests(quiet_hours: &QuietHours) -> Rests {
    let now = quiet_hours.now();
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
        month: quiet_hours.month().map(|(bytes, most)| Metered { bytes, most }),
    }
}
