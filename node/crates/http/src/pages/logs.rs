//! The page with the last lines of the log.

use axum::{
    extract::{Query, State},
    http::HeaderMap,
    response::{Html, IntoResponse, Response},
};
use horahora_system::logs::Wanted;
use horahora_web::{LogPage, LogRow, logs};

use crate::{
    api::logs::{LogQuery, SHOWN},
    error::ApiError,
    format::ago,
    state::{AppState, Shared},
};

/// `GET /settings/log`
pub(crate) async fn page(
    State(state): Shared,
    Query(asked): Query<LogQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let wanted = asked.wanted()?;
    Ok(Html(logs(&state.log_page(&headers, &asked, &wanted))).into_response())
}

impl AppState {
    fn log_page(&self, headers: &HeaderMap, asked: &LogQuery, wanted: &Wanted) -> LogPage {
        let lines = self.logs.last(wanted, SHOWN);
        let level = if asked.level.is_empty() { "info" } else { &asked.level };
        let older = lines.last().filter(|_| lines.len() == SHOWN).map(|last| {
            let query = url::form_urlencoded::Serializer::new(String::new())
                .append_pair("level", level)
                .append_pair("q", &asked.q)
                .append_pair("before", &last.number.to_string())
                .finish();
            format!("/settings/log?{query}")
        });
        LogPage {
            frame: self.frame(headers),
            level: level.to_owned(),
            words: asked.q.clone(),
            lines: lines
                .into_iter()
                .map(|line| LogRow {
                    level: line.level.to_owned(),
                    room: line.room,
                    text: line.text,
                    when: ago(line.at.0),
                })
                .collect(),
            older,
        }
    }
}
