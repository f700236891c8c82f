//! Lookups for copies on other nodes, and the recovery of a video from one of them.

use axum::{Json, extract::Path, http::StatusCode};
use horahora_archive::{
    jobs::{Jobs, RecoverySource},
    lookup::Lookup,
};
use horahora_protocol::VideoId;
use horahora_web_services::{
    Service,
    error::ApiError,
    services::finding::{Finding, video_id},
    state::auth::Caller,
};

use crate::types::lookup::{CopyLookup, FoundCopy, NewRecovery};

pub(crate) async fn last(
    finding: Service<Finding>,
    jobs: Service<Jobs>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<Json<CopyLookup>, ApiError> {
    let video = video_id(&id)?;
    let lookup = finding.last(caller.viewer(), &video)?;
    Ok(Json(response(&jobs, &video, lookup.as_ref())?))
}

pub(crate) async fn run(
    finding: Service<Finding>,
    jobs: Service<Jobs>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<Json<CopyLookup>, ApiError> {
    let video = video_id(&id)?;
    let lookup = finding.look_up(caller.viewer(), &video).await?;
    Ok(Json(response(&jobs, &video, Some(&lookup))?))
}

pub(crate) async fn recover(
    finding: Service<Finding>,
    jobs: Service<Jobs>,
    Path(id): Path<String>,
    caller: Caller,
    Json(body): Json<NewRecovery>,
) -> Result<(StatusCode, Json<CopyLookup>), ApiError> {
    let (video, viewer) = (video_id(&id)?, caller.viewer());
    if body.web_archives {
        finding.recover(viewer, &video, RecoverySource::WebArchives)?;
    } else {
        let user = caller.person.as_ref().map(|user| user.id);
        finding.by(user).keep(viewer, &video, body.manifest.as_deref()).await?;
    }
    let lookup = finding.last(viewer, &video)?;
    Ok((StatusCode::ACCEPTED, Json(response(&jobs, &video, lookup.as_ref())?)))
}

fn response(jobs: &Jobs, video: &VideoId, lookup: Option<&Lookup>) -> Result<CopyLookup, ApiError> {
    let problem = jobs.recovery_problem(video)?;
    let web_archives_missed_at = jobs.web_archives_missed_at(video)?.map(|at| at.0);
    let Some(lookup) = lookup else {
        return Ok(CopyLookup { problem, web_archives_missed_at, ..CopyLookup::default() });
    };
    let copies = lookup.copies.iter().map(|copy| FoundCopy {
        node: copy.node.to_string(),
        manifest: copy.manifest.to_string(),
        title: copy.title.clone(),
        creator: copy.creator.clone(),
        duration_s: copy.duration_ms as f64 / 1000.0,
        bytes: copy.bytes,
        unverified: copy.is_unverified(),
        independent_nodes: lookup.independent_nodes(copy),
    });
    Ok(CopyLookup {
        at: Some(lookup.at.0),
        asked_everyone: lookup.asked_everyone,
        copies: copies.collect(),
        problem,
        web_archives_missed_at,
    })
}
