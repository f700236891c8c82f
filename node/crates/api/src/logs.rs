//! The latest log lines.

use axum::{
    Json,
    extract::{Query, State},
};
use horahora_http::{
    error::ApiError,
    queries::logs::{LINES_PER_PAGE, LogQuery},
    state::Shared,
};

use crate::types::measures::Log;

pub(crate) async fn list(State(state): Shared, Query(asked): Query<LogQuery>) -> Result<Json<Log>, ApiError> {
    let lines = state.logs.last(&asked.wanted()?, LINES_PER_PAGE);
    let next = (lines.len() == LINES_PER_PAGE).then(|| lines.last().map(|line| line.number)).flatten();
    Ok(Json(Log { items: lines, next }))
}
