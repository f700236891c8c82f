//! The latest log lines.

use axum::{
    Json,
    extract::{Query, State},
};
use horahora_system::logs::{Line, Wanted};
use serde::Deserialize;
use tracing::Level;

use crate::{
    api::types::measures::{Log, LogLine},
    error::ApiError,
    state::Shared,
};

/// Lines per page.
pub(crate) const SHOWN: usize = 200;
const LEVELS: [&str; 5] = ["error", "warn", "info", "debug", "trace"];

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct LogQuery {
    /// Minimum severity. The default is `info`.
    pub(crate) level: String,
    pub(crate) q: String,
    before: Option<u64>,
}

impl LogQuery {
    pub(crate) fn wanted(&self) -> Result<Wanted, ApiError> {
        let level = if self.level.is_empty() { "info" } else { &self.level };
        let level: Level = Some(level)
            .filter(|level| LEVELS.contains(level))
            .and_then(|level| level.parse().ok())
            .ok_or_else(|| {
                ApiError::bad("bad-level", "`level` must be error, warn, info, debug or trace.")
            })?;
        Ok(Wanted { level, words: self.q.clone(), before: self.before })
    }
}

/// `GET /api/v1/logs?level&q&before`
pub(crate) async fn list(State(state): Shared, Query(asked): Query<LogQuery>) -> Result<Json<Log>, ApiError> {
    let lines = state.logs.last(&asked.wanted()?, SHOWN);
    let next = (lines.len() == SHOWN).then(|| lines.last().map(|line| line.number)).flatten();
    Ok(Json(Log { items: lines.into_iter().map(Into::into).collect(), next }))
}

impl From<Line> for LogLine {
    fn from(line: Line) -> Self {
        let Line { number, at, level, room, text } = line;
        Self { number, at: at.0, level: level.to_owned(), room, text }
    }
}
