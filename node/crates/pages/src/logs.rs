//! The page with the last lines of the log.

use axum::{
    extract::{Query, State},
    http::HeaderMap,
    response::{Html, IntoResponse, Response},
};
use horahora_http::{
    error::ApiError,
    format::ago,
    queries::logs::{LINES_PER_PAGE, LogQuery},
    state::{AppState, Shared, frame::page_frame},
};
use horahora_system::logs::Wanted;
use horahora_web::{LogPage, LogRow, logs};

/// `GET /settings/log`
pub(crate) async fn page(
    State(state): Shared,
    Query(query): Query<LogQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let wanted = query.wanted()?;
    Ok(Html(logs(&log_page(&state, &headers, &query, &wanted))).into_response())
}

fn log_page(state: &AppState, headers: &HeaderMap, asked: &LogQuery, wanted: &Wanted) -> LogPage {
    let lines = state.logs.last(wanted, LINES_PER_PAGE);
    let level = if asked.level.is_empty() { "info" } else { &asked.level };
    let older = lines.last().filter(|_| lines.len() == LINES_PER_PAGE).map(|last| {
        let query = url::form_urlencoded::Serializer::new(String::new())
            .append_pair("level", level)
            .append_pair("q", &asked.q)
            .append_pair("before", &last.number.to_string())
            .finish();
        format!("/settings/log?{query}")
    });
    LogPage {
        frame: page_frame(state, headers),
        level: level.to_owned(),
        search: asked.q.clone(),
        lines: lines
            .into_iter()
            .map(|line| LogRow {
                level: line.level.to_owned(),
                module: line.room,
                text: line.text,
                when: ago(line.at.0),
            })
            .collect(),
        older,
    }
}
