//! Leaving a group, removing a member and changing its role. A departing member first hands over the videos that only it has.

use std::time::Duration;

use axum::{
    Json,
    extract::{Path, Query},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_ledger::{
    events::{Event, Events},
    handovers::Departure,
};
use horahora_protocol::NodeKey;
use horahora_replication::handover::{Handovers, Membership, Progress, Stage};
use horahora_user_actions::services::{
    names::Names,
    visibility::{Viewer, VisibilityRules},
};
use horahora_web_services::{
    Service,
    error::ApiError,
    params::node_id,
    services::memberships::{DepartureChoices, HandoverStatus, Memberships},
    state::viewer::CurrentViewer,
};
use serde::Deserialize;

use crate::{
    body::Body,
    safety::named,
    types::{Nothing, bodies::NewRole, groups::Left, safety::HandoverProgress},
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
    #[serde(default)]
    anyway: bool,
    keep_verdicts: Option<bool>,
    wait_s: Option<u64>,
}

impl Options {
    fn choices(&self) -> DepartureChoices {
        DepartureChoices { force: self.force, anyway: self.anyway, keep_verdicts: self.keep_verdicts }
    }

    fn limit(&self) -> Duration {
        Duration::from_secs(self.wait_s.unwrap_or(WAIT_S).min(3_600))
    }
}

horahora_web_services::services! {
    /// Starts the handover of a member, and reports its progress.
    pub(crate) struct Departures {
        memberships: Service<Memberships>,
        names: Service<Names>,
        visibility: Service<VisibilityRules>,
    }
}

pub(crate) async fn leave(
    departures: Departures,
    key: Service<NodeKey>,
    CurrentViewer(viewer): CurrentViewer,
    Path(group): Path<String>,
    Query(options): Query<Options>,
) -> Result<Response, ApiError> {
    exit(&departures, viewer, (departures.memberships.group(&group)?.id, key.node_id()), &options).await
}

pub(crate) async fn remove(
    departures: Departures,
    CurrentViewer(viewer): CurrentViewer,
    Path((group, node)): Path<(String, String)>,
    Query(options): Query<Options>,
) -> Result<Response, ApiError> {
    exit(&departures, viewer, departures.memberships.other_member(&group, &node)?, &options).await
}

pub(crate) async fn set_role(
    departures: Departures,
    CurrentViewer(viewer): CurrentViewer,
    Path((group, node)): Path<(String, String)>,
    Query(options): Query<Options>,
    body: Body<NewRole>,
) -> Result<Response, ApiError> {
    let NewRole { role, keep_verdicts } = body.read("bad-role")?;
    let choices = DepartureChoices { keep_verdicts, ..options.choices() };
    let memberships = &departures.memberships;
    let member = (memberships.group(&group)?.id, node_id(&node)?);
    match memberships.set_role((&group, &node), role, choices, options.limit()).await? {
        Some(progress) => respond(&departures, viewer, &memberships.handover_status(member, progress)?, None),
        None => Ok(Json(Nothing {}).into_response()),
    }
}

pub(crate) async fn show(
    handovers: Service<Handovers>,
    memberships: Service<Memberships>,
    names: Service<Names>,
    visibility: Service<VisibilityRules>,
    CurrentViewer(viewer): CurrentViewer,
    Path((group, node)): Path<(String, String)>,
) -> Result<Json<HandoverProgress>, ApiError> {
    let view = memberships.group(&group)?;
    let node = node_id(&node)?;
    let warning = memberships.departure_warning((view.id, node))?;
    let known = memberships.handovers(&view.id)?.into_iter().find(|one| one.node == node);
    if let Some(own) = known.as_ref().filter(|one| one.run_by.is_none()) {
        return Ok(Json(describe(&names, &visibility, viewer, own, warning)));
    }
    let sole = handovers.sole_copies((view.id, node)).await?;
    let mut progress = Progress::new(Stage::Cancelled, Vec::new());
    let run_by = known.as_ref().and_then(|one| one.run_by);
    // The handover may have ended while the videos were counted.
    if !memberships.group(&group)?.group.counts(&node) {
        progress.stage = Stage::Done;
    } else if let Some(HandoverStatus { progress: Progress { stage, obstacle, offline, .. }, .. }) = known {
        progress = Progress { stage, obstacle, offline, ..progress };
    }
    let status = HandoverStatus { node, run_by, is_demotion: false, sole_videos: sole.videos, progress };
    Ok(Json(HandoverProgress {
        videos: sole.videos,
        remaining: sole.videos,
        bytes: sole.bytes,
        remaining_bytes: sole.bytes,
        examples: named(&visibility, viewer, sole.examples.iter().take(MAX_NAMED)),
        ..describe(&names, &visibility, viewer, &status, warning)
    }))
}

pub(crate) async fn cancel(
    events: Service<Events>,
    memberships: Service<Memberships>,
    Path((group, node)): Path<(String, String)>,
) -> Result<Json<Nothing>, ApiError> {
    memberships.cancel_handover((memberships.group(&group)?.id, node_id(&node)?)).await?;
    events.emit(Event::Nodes);
    Ok(Json(Nothing {}))
}

async fn exit(
    departures: &Departures,
    viewer: Viewer,
    member: Membership,
    options: &Options,
) -> Result<Response, ApiError> {
    let Departures { memberships, .. } = departures;
    let warning = memberships.departure_warning(member)?;
    let progress =
        memberships.begin_handover(member, Departure::Exit, options.choices(), options.limit()).await?;
    respond(departures, viewer, &memberships.handover_status(member, progress)?, warning)
}

fn respond(
    departures: &Departures,
    viewer: Viewer,
    status: &HandoverStatus,
    warning: Option<String>,
) -> Result<Response, ApiError> {
    let message = match (status.progress.stage, status.failure()) {
        (Stage::Done, _) => return Ok(Json(Left { warning }).into_response()),
        (Stage::Copying, _) => {
            let progress = describe(&departures.names, &departures.visibility, viewer, status, warning);
            return Ok((StatusCode::ACCEPTED, Json(progress)).into_response());
        }
        (_, Some(reason)) => format!("{reason} To continue without these videos, add `?force=true`."),
        (_, None) => "The handover was cancelled. The node is still a member.".to_owned(),
    };
    Err(ApiError::new(StatusCode::CONFLICT, "handover-failed", message))
}

fn describe(
    names: &Names,
    visibility: &VisibilityRules,
    viewer: Viewer,
    status: &HandoverStatus,
    warning: Option<String>,
) -> HandoverProgress {
    let progress = &status.progress;
    let name = match progress.stage {
        Stage::Copying => "copying",
        Stage::Done => "done",
        Stage::Expired => "failed",
        Stage::Cancelled => "none",
    };
    HandoverProgress {
        state: name.to_owned(),
        videos: progress.videos as u64,
        remaining: progress.remaining.len() as u64,
        bytes: progress.bytes,
        remaining_bytes: progress.remaining_bytes(),
        proof: progress.proof.map(Into::into),
        reason: status.failure().map(Into::into),
        waiting: status.obstacle_text(names),
        only_here: status.sole_videos,
        warning,
        examples: named(visibility, viewer, progress.remaining.iter().take(MAX_NAMED).map(|(id, _)| id)),
    }
}
