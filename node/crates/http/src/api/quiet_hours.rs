//! Pauses of the node, and the daily quiet hours.

use axum::{
    Json,
    extract::State,
    response::{IntoResponse, Response},
};
use horahora_net::bandwidth::Why;
use horahora_web::tr;
use serde::Deserialize;
use serde_json::json;

use crate::{
    api::types::requests::{Metered, Rests},
    auth::audit::ActionText,
    error::ApiError,
    state::{AppState, Shared},
};

const HOUR_MS: f64 = 3_600_000.0;
/// Maximum length of a pause. Without a length it has no end.
const LONGEST_H: f64 = 24.0 * 365.0;

/// Length of a new pause.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct Begin {
    /// Hours. Without them the pause lasts until a user ends it.
    hours: Option<f64>,
}

/// `GET /api/v1/rest`
pub(crate) async fn show(State(state): Shared) -> Json<Rests> {
    Json(state.rests())
}

/// `POST /api/v1/rest` `{hours?}`
pub(crate) async fn begin(State(state): Shared, Json(begin): Json<Begin>) -> Result<Response, ApiError> {
    let done = state.begin_rest(begin.hours)?;
    Ok((axum::Extension(done), Json(state.rests())).into_response())
}

/// `DELETE /api/v1/rest`
pub(crate) async fn end(State(state): Shared) -> Result<Response, ApiError> {
    let done = state.end_rest()?;
    Ok((axum::Extension(done), Json(state.rests())).into_response())
}

impl AppState {
    pub(crate) fn begin_rest(&self, hours: Option<f64>) -> Result<ActionText, ApiError> {
        if hours.is_some_and(|hours| !(hours > 0.0 && hours <= LONGEST_H)) {
            return Err(ApiError::bad("bad-change", "`hours` must be more than 0 and at most a year."));
        }
        self.rest.begin(hours.map(|hours| (hours * HOUR_MS) as u64))?;
        self.live.tell("job", json!({}));
        Ok(ActionText::new(|| tr("did-rest")))
    }

    pub(crate) fn end_rest(&self) -> Result<ActionText, ApiError> {
        self.rest.end()?;
        self.jobs.wake();
        self.live.tell("job", json!({}));
        Ok(ActionText::new(|| tr("did-rest-end")))
    }

    fn rests(&self) -> Rests {
        let now = self.rest.now();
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
            month: self.rest.month().map(|(bytes, most)| Metered { bytes, most }),
        }
    }
}
