//! Leaving a group and removing a member. Both first hand over the videos that only that node has.

use std::time::Duration;

use axum::{
    Json,
    extract::{Path, Query, State},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_ledger::feeds::MembershipError;
use horahora_replication::handover::{Membership, Progress, Stage};
use horahora_web::{Text, tr};
use serde::Deserialize;
use serde_json::json;
use tokio::time::timeout;

use crate::{
    api::{
        node_id,
        safety::named,
        types::{Nothing, safety::HandoverProgress},
    },
    error::ApiError,
    state::{AppState, Shared},
};

/// Default time for which a request waits for the handover. Most clients give up after 30 seconds.
const WAIT_S: u64 = 25;
/// Maximum number of videos that a response names.
const MAX_NAMED: usize = 20;

#[derive(Debug, Deserialize)]
pub(crate) struct Options {
    /// Whether to skip the handover.
    #[serde(default)]
    force: bool,
    wait_s: Option<u64>,
}

/// `POST /api/v1/groups/{group}/leave`
pub(crate) async fn leave(
    State(state): Shared,
    Path(group): Path<String>,
    Query(options): Query<Options>,
) -> Result<Response, ApiError> {
    respond(&state, (state.group(&group)?.id, state.key.node_id()), &options).await
}

/// `DELETE /api/v1/groups/{group}/members/{node}`
pub(crate) async fn remove(
    State(state): Shared,
    Path((group, node)): Path<(String, String)>,
    Query(options): Query<Options>,
) -> Result<Response, ApiError> {
    respond(&state, other_member(&state, &group, &node)?, &options).await
}

/// `GET /api/v1/groups/{group}/members/{node}/handover`
pub(crate) async fn show(
    State(state): Shared,
    Path((group, node)): Path<(String, String)>,
) -> Result<Json<HandoverProgress>, ApiError> {
    let (view, node) = (state.group(&group)?, node_id(&node)?);
    if let Some((_, progress)) = state.handovers.of(&view.id).into_iter().find(|(known, _)| *known == node) {
        return Ok(Json(describe(&state, &progress)));
    }
    let remaining = state.handovers.sole_copies((view.id, node)).await?;
    let mut progress =
        Progress { stage: Stage::Cancelled, videos: remaining.len(), bytes: 0, remaining: remaining.into() };
    progress.bytes = progress.remaining_bytes();
    // The handover may have ended while the videos were counted.
    if state.group(&group)?.group.role(&node).is_none() {
        progress.stage = Stage::Done;
    }
    Ok(Json(describe(&state, &progress)))
}

/// `DELETE /api/v1/groups/{group}/members/{node}/handover`
pub(crate) async fn cancel(
    State(state): Shared,
    Path((group, node)): Path<(String, String)>,
) -> Result<Json<Nothing>, ApiError> {
    state
        .handovers
        .cancel((state.group(&group)?.id, node_id(&node)?))
        .await
        .map_err(MembershipError::from)?;
    state.live.tell("node", json!({}));
    Ok(Json(Nothing {}))
}

/// A member that is to be removed.
pub(crate) fn other_member(state: &AppState, group: &str, node: &str) -> Result<Membership, ApiError> {
    let member = (state.group(group)?.id, node_id(node)?);
    let own = MembershipError::NotAllowed(
        "only an admin who is closer to the group's founder than that node can change its role",
    );
    if member.1 == state.key.node_id() { Err(own.into()) } else { Ok(member) }
}

/// Starts to take a member out of its group, and waits for the end up to `limit`.
pub(crate) async fn begin(
    state: &AppState,
    member: Membership,
    force: bool,
    limit: Duration,
) -> Result<Progress, ApiError> {
    let mut progress = state.handovers.begin(member, !force).await?;
    state.live.tell("node", json!({}));
    let _ = timeout(limit, progress.wait_for(|progress| progress.stage != Stage::Copying)).await;
    Ok(progress.borrow().clone())
}

/// The reason why a handover failed, if it did.
pub(crate) fn failure(progress: &Progress) -> Option<Text> {
    let reason = match progress.stage {
        Stage::Offline => tr("handover-offline"),
        Stage::Stalled => tr("handover-stalled"),
        Stage::Copying | Stage::Done | Stage::Cancelled => return None,
    };
    Some(reason.with("n", progress.remaining.len()))
}

async fn respond(state: &AppState, member: Membership, options: &Options) -> Result<Response, ApiError> {
    let limit = Duration::from_secs(options.wait_s.unwrap_or(WAIT_S).min(3_600));
    let progress = begin(state, member, options.force, limit).await?;
    let message = match (progress.stage, failure(&progress)) {
        (Stage::Done, _) => return Ok(Json(Nothing {}).into_response()),
        (Stage::Copying, _) => {
            return Ok((StatusCode::ACCEPTED, Json(describe(state, &progress))).into_response());
        }
        (_, Some(reason)) => format!("{reason} To continue without these videos, add `?force=true`."),
        (_, None) => "The handover was cancelled. The node is still a member.".to_owned(),
    };
    Err(ApiError::new(StatusCode::CONFLICT, "handover-failed", message))
}

fn describe(state: &AppState, progress: &Progress) -> HandoverProgress {
    let name = match progress.stage {
        Stage::Copying => "copying",
        Stage::Done => "done",
        Stage::Offline | Stage::Stalled => "failed",
        Stage::Cancelled => "none",
    };
    HandoverProgress {
        state: name.to_owned(),
        videos: progress.videos as u64,
        remaining: progress.remaining.len() as u64,
        bytes: progress.bytes,
        remaining_bytes: progress.remaining_bytes(),
        reason: failure(progress).map(Into::into),
        examples: named(state, progress.remaining.iter().take(MAX_NAMED).map(|(id, _)| id)),
    }
}
