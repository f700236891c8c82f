//! Reports by users, and the moderators' answers.

use axum::{
    Json,
    extract::{Path, Query, State},
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::PersonRow;
use horahora_app::moderation::About;
use horahora_protocol::Cid;
use horahora_storage::tables::ReportRow;
use horahora_web::tr;
use serde::Deserialize;
use serde_json::json;

use crate::{
    api::types::{
        Id, Items,
        talk::{ReportAnswer, UserReport},
    },
    auth::audit::{ActionText, why},
    error::ApiError,
    state::{AppState, Shared},
};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Reported {
    /// Type of the report.
    kind: String,
    text: String,
    /// Id of the reported comment. Without it the report is about the video.
    comment: Option<String>,
}

/// `POST /api/v1/videos/{video}/reports` `{"kind", "text", "comment"}`
pub(crate) async fn report(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(reported): Json<Reported>,
) -> Result<(StatusCode, Json<Id>), ApiError> {
    let id = state.report(&headers, &id, &reported).await?;
    Ok((StatusCode::CREATED, Json(Id { id })))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ReportsQuery {
    /// `open`, `answered`, or empty for both.
    state: String,
}

/// `GET /api/v1/reports?state`
pub(crate) async fn list(
    State(state): Shared,
    Query(which): Query<ReportsQuery>,
) -> Result<Json<Items<UserReport>>, ApiError> {
    let mut all = state.moderation.reports()?;
    match which.state.as_str() {
        "" => {}
        "open" | "answered" => all.retain(|(_, row)| row.answer.is_some() == (which.state == "answered")),
        _ => return Err(ApiError::bad("bad-option", "`state` must be open or answered, or missing.")),
    }
    Ok(Json(Items { items: all.iter().map(|(id, row)| user_report(id, row)).collect() }))
}

/// `GET /api/v1/account/reports`: the user's own reports, with their answers.
pub(crate) async fn mine(
    State(state): Shared,
    headers: HeaderMap,
) -> Result<Json<Items<UserReport>>, ApiError> {
    let me = state.me(&headers)?;
    let all = state.reports_of(&me)?;
    Ok(Json(Items { items: all.iter().map(|(id, row)| user_report(id, row)).collect() }))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct GivenAnswer {
    /// Id of the report, from a form.
    pub(crate) report: String,
    pub(crate) text: String,
}

/// `POST /api/v1/reports/{report}` `{"text"}`: the answer.
pub(crate) async fn answer(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(said): Json<GivenAnswer>,
) -> Result<(axum::Extension<ActionText>, Json<UserReport>), ApiError> {
    let (row, done) = state.answer_report(&headers, &id, &said.text).await?;
    Ok((axum::Extension(done), Json(user_report(&id, &row))))
}

impl AppState {
    pub(crate) async fn report(
        &self,
        headers: &HeaderMap,
        id: &str,
        reported: &Reported,
    ) -> Result<String, ApiError> {
        let me = self.me(headers)?;
        let video = self.visible(headers, id)?.id;
        let unknown = || ApiError::not_found("unknown-act", "This comment does not exist.");
        let comment = match reported.comment.as_deref().filter(|text| !text.is_empty()) {
            Some(text) => {
                let act: Cid = text.parse().map_err(|_| unknown())?;
                Some(
                    self.community
                        .said(&act)?
                        .filter(|row| row.video == video)
                        .map(|_| act)
                        .ok_or_else(unknown)?,
                )
            }
            None => None,
        };
        let about = About { video, comment };
        let id = self.moderation.report(&me, about, &reported.kind, &reported.text).await?;
        self.live.tell("report", json!({ "id": id }));
        Ok(id)
    }

    pub(crate) async fn answer_report(
        &self,
        headers: &HeaderMap,
        id: &str,
        text: &str,
    ) -> Result<(ReportRow, ActionText), ApiError> {
        let row = self.moderation.answer(id, &self.sender_name(headers), text).await?;
        self.live.tell("report", json!({ "id": id }));
        let words = || tr("did-answer").with("name", &row.by_name).with("video", row.video.as_str());
        let done = ActionText::new(|| words().with("why", why(text.trim())));
        Ok((row, done))
    }

    pub(crate) fn reports_of(&self, person: &PersonRow) -> Result<Vec<(String, ReportRow)>, ApiError> {
        let mut all = self.moderation.reports()?;
        all.retain(|(_, row)| row.by == person.id);
        Ok(all)
    }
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
