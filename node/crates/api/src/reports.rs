//! Reports by users and visitors, and the moderators' answers.

use std::net::SocketAddr;

use axum::{
    Json,
    extract::{ConnectInfo, Path, Query},
    http::StatusCode,
};
use horahora_storage::tables::ReportRow;
use horahora_web_services::{
    Service,
    auth::audit::ActionText,
    error::ApiError,
    services::reports::{Reported, Reports},
    state::{auth::Caller, viewer::CurrentViewer},
};
use serde::Deserialize;

use crate::types::{
    Id, Items,
    bodies::Answered,
    talk::{ReportAnswer, UserReport},
};

pub(crate) async fn report(
    reports: Service<Reports>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    Path(id): Path<String>,
    caller: Caller,
    Json(reported): Json<Reported>,
) -> Result<(StatusCode, Json<Id>), ApiError> {
    let id = reports.submit(&caller, from.ip(), &id, &reported).await?;
    Ok((StatusCode::CREATED, Json(Id { id })))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ReportsQuery {
    /// `open`, `answered`, or empty for both.
    state: String,
}

pub(crate) async fn list(
    reports: Service<Reports>,
    CurrentViewer(viewer): CurrentViewer,
    Query(which): Query<ReportsQuery>,
) -> Result<Json<Items<UserReport>>, ApiError> {
    let mut all = reports.all(viewer)?;
    match which.state.as_str() {
        "" => {}
        "open" | "answered" => all.retain(|(_, row)| row.answer.is_some() == (which.state == "answered")),
        _ => return Err(ApiError::bad("bad-option", "`state` must be open or answered, or missing.")),
    }
    Ok(Json(Items { items: all.iter().map(|(id, row)| user_report(id, row)).collect() }))
}

/// The user's own reports, with their answers.
pub(crate) async fn mine(
    reports: Service<Reports>,
    caller: Caller,
) -> Result<Json<Items<UserReport>>, ApiError> {
    let me = caller.account()?;
    let all = reports.of_user(&me)?;
    Ok(Json(Items { items: all.iter().map(|(id, row)| user_report(id, row)).collect() }))
}

pub(crate) async fn answer(
    reports: Service<Reports>,
    Path(id): Path<String>,
    caller: Caller,
    Json(said): Json<Answered>,
) -> Result<(axum::Extension<ActionText>, Json<UserReport>), ApiError> {
    let (row, done) = reports.answer(&caller, &id, &said.text).await?;
    Ok((axum::Extension(done), Json(user_report(&id, &row))))
}

fn user_report(id: &str, row: &ReportRow) -> UserReport {
    UserReport {
        id: id.to_owned(),
        at: row.at.0,
        by: row.by_name.clone(),
        video: row.video.to_string(),
        comment: row.comment.map(|comment| comment.to_string()),
        kind: row.kind.as_str().into(),
        text: row.text.clone(),
        answer: row.answer.as_ref().map(|answer| ReportAnswer {
            at: answer.at.0,
            by: answer.by.clone(),
            text: answer.text.clone(),
        }),
    }
}
