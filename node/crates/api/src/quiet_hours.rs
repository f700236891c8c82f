//! Pauses of the node, and the daily quiet hours.

use axum::{
    Json,
    extract::State,
    response::{IntoResponse, Response},
};
use horahora_http::{
    error::ApiError,
    state::{AppState, Shared},
};
use horahora_net::bandwidth::Why;

use crate::types::{
    bodies::Pause,
    requests::{Metered, Rests},
};

pub(crate) async fn show(State(state): Shared) -> Json<Rests> {
    Json(rests(&state))
}

pub(crate) async fn begin(State(state): Shared, Json(begin): Json<Pause>) -> Result<Response, ApiError> {
    let done = state.settings.pause(begin.hours)?;
    Ok((axum::Extension(done), Json(rests(&state))).into_response())
}

pub(crate) async fn end(State(state): Shared) -> Result<Response, ApiError> {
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
