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
use horahora_system::logs::Line;

use crate::types::measures::{Log, LogLine};

pub(crate) async fn list(State(state): Shared, Query(asked): Query<LogQuery>) -> Result<Json<Log>, ApiError> {
    let lines = state.logs.last(&asked.wanted()?, LINES_PER_PAGE);
    let next = (lines.len() == LINES_PER_PAGE).then(|| lines.last().map(|line| line.number)).flatten();
    Ok(Json(Log { items: lines.into_iter().map(Into::into).collect(), next }))
}

impl From<Line> for LogLine {
    fn from(line: Line) -> Self {
        let Line { number, at, level, room, text } = line;
        Self { number, at: at.0, level: level.to_owned(), room, text }
    }
}
