//! Health checks, logs, backups and scrubs. For admins and `horahora doctor`.

use axum::{
    Json,
    body::Body,
    extract::Query,
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse, Response},
};
use horahora_replication::{
    peer_backup::PeerBackups,
    scrub::{Round, Scrub},
    statistics::{History, Sample},
};
use horahora_system::{
    clock,
    logs::{Line, Logs},
    tasks::spawn_blocking,
    tools::Tools,
};
use horahora_user_actions::{config::Config, moderation::Moderation, services::node_records::NodeRecords};
use horahora_web::{Finding, tr};
use horahora_web_services::{
    Service,
    auth::audit::ActionText,
    error::ApiError,
    format::date,
    queries::logs::{LINES_PER_PAGE, LogQuery},
    services::health::Health as HealthService,
    state::auth::Auth,
};
use tokio_util::io::ReaderStream;

use crate::types::measures::{
    Health, LeftWith, Log, LogLine, LostParts, Scrubbed, {self},
};

pub(crate) async fn api(
    health: Service<HealthService>,
    history: Service<History>,
    tools: Service<Tools>,
) -> Result<Json<Health>, ApiError> {
    tools.test().await;
    let (now, findings) = health.examine().await?;
    Ok(Json(Health {
        findings: findings.into_iter().map(Into::into).collect(),
        now: now.into(),
        history: history.all()?.into_iter().map(Into::into).collect(),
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

pub(crate) async fn download(
    auth: Service<Auth>,
    config: Service<Config>,
    moderation: Service<Moderation>,
    node_records: Service<NodeRecords>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    // A backup contains the node's key, so a stolen access token must not be enough. The node's own token belongs to no user.
    if auth.who(&headers).person.is_some() {
        auth.who(&headers).session_account()?;
    }
    let dir = config.data_dir.clone();
    let made = spawn_blocking(move || node_records.back_up(&dir)).await;
    let file = made.map_err(ApiError::ours)?.map_err(ApiError::ours)?;
    let bytes = file.metadata().map_err(ApiError::ours)?.len();

    let plain = |letter: char| if letter.is_ascii_alphanumeric() { letter } else { '-' };
    let name: String = config.name.chars().map(plain).collect();
    let by = auth.who(&headers).name();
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
    moderation.note(&by, ActionText::new(|| tr("did-backup")).0)?;
    Ok((told, body).into_response())
}

/// Stores a snapshot of this node's decisions on other members.
pub(crate) async fn leave(
    peer_backups: Service<PeerBackups>,
) -> Result<(axum::Extension<ActionText>, Json<LeftWith>), ApiError> {
    let left = peer_backups.renew().await;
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
    node_records: Service<NodeRecords>,
) -> Result<(StatusCode, axum::Extension<ActionText>), ApiError> {
    node_records.mark_phrase_saved().await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(ActionText::new(|| tr("did-phrase-saved")))))
}

pub(crate) async fn scrub(
    node_records: Service<NodeRecords>,
    scrub: Service<Scrub>,
) -> Result<Json<Scrubbed>, ApiError> {
    Ok(Json(scrubbed(&node_records, &scrub.round()?.unwrap_or_default(), scrub.failure())))
}

pub(crate) async fn scrub_now(
    node_records: Service<NodeRecords>,
    scrub: Service<Scrub>,
) -> Result<(StatusCode, Json<Scrubbed>), ApiError> {
    Ok((StatusCode::ACCEPTED, Json(scrubbed(&node_records, &scrub.now()?, None))))
}

fn scrubbed(node_records: &NodeRecords, round: &Round, failure: Option<String>) -> Scrubbed {
    let lost = round.lost.iter().map(|(video, blobs)| LostParts { video: video.to_string(), blobs: *blobs });
    Scrubbed {
        begun: round.begun.0,
        ended: round.ended.map(|at| at.0),
        blobs: round.blobs,
        bytes: round.bytes,
        of_bytes: node_records.totals().blob_bytes,
        healed: round.healed,
        swept: round.swept,
        lost: lost.collect(),
        failure,
    }
}

pub(crate) async fn logs(logs: Service<Logs>, Query(asked): Query<LogQuery>) -> Result<Json<Log>, ApiError> {
    let lines = logs.last(&asked.wanted()?, LINES_PER_PAGE);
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
