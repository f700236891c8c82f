//! The page with the last lines of the log.

use axum::http::HeaderMap;
use horahora_system::logs::Logs;
use horahora_web::{LogPage, LogRow, logs};
use horahora_web_services::{
    format::ago,
    queries::logs::{LINES_PER_PAGE, LogQuery},
    state::frame::{Frames, page_frame},
};

use crate::{PageResult, show};

pub(super) fn show_log(
    log_service: &Logs,
    frames: &Frames,
    headers: &HeaderMap,
    query: &LogQuery,
) -> PageResult {
    let lines = log_service.last(&query.wanted()?, LINES_PER_PAGE);
    let level = if query.level.is_empty() { "info" } else { &query.level };
    let older = lines.last().filter(|_| lines.len() == LINES_PER_PAGE).map(|last| {
        let older = url::form_urlencoded::Serializer::new(String::new())
            .append_pair("level", level)
            .append_pair("q", &query.q)
            .append_pair("before", &last.number.to_string())
            .finish();
        format!("/settings?section=logs&{older}")
    });
    let page = LogPage {
        frame: page_frame(frames, headers),
        level: level.to_owned(),
        search: query.q.clone(),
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
    };
    show(logs(&page))
}
