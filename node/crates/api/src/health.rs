//! Health checks, logs, backups and scrubs. For admins and `horahora doctor`.

use axum::{
    Json,
    body::Body,
    extract::{Query, State},
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse, Response},
};
use horahora_http::{
    auth::audit::ActionText,
    error::ApiError,
    format::date,
    queries::logs::{LINES_PER_PAGE, LogQuery},
    state::{AppState, Shared},
};
use horahora_replication::{scrub::Round, statistics::Sample};
use horahora_system::{clock, logs::Line, tasks::spawn_blocking};
use horahora_web::{Finding, tr};
use tokio_util::io::ReaderStream;

use crate::types::measures::{
    Health, LeftWith, Log, LogLine, LostParts, Scrubbed, {self},
};

pub(crate) async fn api(State(state): Shared) -> Result<Json<Health>, ApiError> {
    state.tools.test().await;
    let (now, findings) = state.health.examine().await?;
    Ok(Json(Health {
        findings: findings.into_iter().map(Into::into).collect(),
        now: now.into(),
        history: state.history.all()?.into_iter().map(Into::into).collect(),
    }))
}

impl From<Finding> for measures::Finding {
    fn from(finding: Finding) -> Self {
        // Programs find a check by its fixed name.
        let Finding { name, severity, message: said, todo, .. } = finding;
        Self { state: severity.name().to_owned(), title: name.to_owned(), said, todo }
    }
}

impl From<Sample> for measures::Sample {
    fn from(sample: Sample) -> Self {
        Self {
            at: sample.at.0,
            held: sample.held,
            free: sample.free,
            videos: sample.videos,
            ours: sample.ours,
            single: sample.single,
            lost: sample.lost,
            received: sample.received,
            sent: sample.sent,
        }
    }
}

pub(crate) async fn download(State(state): Shared, headers: HeaderMap) -> Result<Response, ApiError> {
    // A backup contains the node's key, so a stolen access token must not be enough. The node's own token belongs to no user.
    if state.auth.who(&headers).person.is_some() {
        state.auth.who(&headers).session_account()?;
    }
    let (dir, records) = (state.config.data_dir.clone(), state.node_records.clone());
    let made = spawn_blocking(move || records.back_up(&dir)).await;
    let file = made.map_err(ApiError::ours)?.map_err(ApiError::ours)?;
    let bytes = file.metadata().map_err(ApiError::ours)?.len();

    let plain = |letter: char| if letter.is_ascii_alphanumeric() { letter } else { '-' };
    let name: String = state.name.chars().map(plain).collect();
    let by = state.auth.who(&headers).name();
    let told = [
        (header::CONTENT_TYPE, "application/gzip".to_owned()),
        (header::CONTENT_LENGTH, bytes.to_string()),
        (header::CACHE_CONTROL, "no-store".to_owned()),
        (
            header::CONTENT_DISPOSITION,
            format!("attachment; filename=\"horahora-{name}-{}.tar.gz\"", date(clock::now().0)),
        ),
    ];
    let body = Body::from_stream(ReaderStream::new(tokio::fs::File::from_std(file)));
    // Reads are not logged automatically.
    state.moderation.note(&by, ActionText::new(|| tr("did-backup")).0)?;
    Ok((told, body).into_response())
}

/// Stores a small backup on other members.
pub(crate) async fn leave(
    State(state): Shared,
) -> Result<(axum::Extension<ActionText>, Json<LeftWith>), ApiError> {
    let left = state.peer_backups.renew().await;
    let left = left.map_err(|error| {
        ApiError::new(
            StatusCode::CONFLICT,
            "no-keeper",
            format!("No member could store the backup: {error:#}."),
        )
    })?;
    let left = LeftWith { at: left.at.0, with: left.with.iter().map(ToString::to_string).collect() };
    let done = axum::Extension(ActionText::new(|| tr("did-backup-left")));
    Ok((done, Json(left)))
}

pub(crate) async fn mark_phrase_saved(
    State(state): Shared,
) -> Result<(StatusCode, axum::Extension<ActionText>), ApiError> {
    state.node_records.mark_phrase_saved().await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(ActionText::new(|| tr("did-phrase-saved")))))
}

pub(crate) async fn scrub(State(state): Shared) -> Result<Json<Scrubbed>, ApiError> {
    Ok(Json(scrubbed(&state, &state.scrub.round()?.unwrap_or_default())))
}

pub(crate) async fn scrub_now(State(state): Shared) -> Result<(StatusCode, Json<Scrubbed>), ApiError> {
    Ok((StatusCode::ACCEPTED, Json(scrubbed(&state, &state.scrub.now()?))))
}

fn scrubbed(state: &AppState, round: &Round) -> Scrubbed {
    let lost = round.lost.iter().map(|(video, blobs)| LostParts { video: video.to_string(), blobs: *blobs });
    Scrubbed {
        begun: round.begun.0,
        ended: round.ended.map(|at| at.0),
        blobs: round.blobs,
        bytes: round.bytes,
        of_bytes: state.node_records.totals().blob_bytes,
        healed: round.healed,
        swept: round.swept,
        lost: lost.collect(),
    }
}

pub(crate) async fn logs(State(state): Shared, Query(asked): Query<LogQuery>) -> Result<Json<Log>, ApiError> {
    let lines = state.logs.last(&asked.wanted()?, LINES_PER_PAGE);
    let next = (lines.len() == LINES_PER_PAGE).then(|| lines.last().map(|line| line.number)).flatten();
    let line = |Line { number, at, level, room, text }| LogLine {
        number,
        at: at.0,
        level: level.to_owned(),
        room,
        text,
    };
    Ok(Json(Log { items: lines.into_iter().map(line).collect(), next }))
}
