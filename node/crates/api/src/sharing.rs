//! The videos that strangers can see, and changes to who sees a video.

use axum::{
    Json,
    extract::{Path, State},
};
use horahora_app::services::visibility::VisibleVideo;
use horahora_http::{
    error::ApiError,
    services::publishing::NewAudience,
    state::{AppState, Shared, viewer::CurrentViewer},
};
use horahora_ledger::groups::Visibility;

use crate::{
    safety::named,
    types::safety::{Audience, PublicContent, Withdrawal, Withdrawn},
};

/// Maximum number of videos that a response names.
const MAX_NAMED: usize = 50;

pub(crate) async fn show(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
) -> Result<Json<PublicContent>, ApiError> {
    let content = state.sharing.public_content().await?;
    Ok(Json(PublicContent {
        videos: content.archived as u64,
        personal: content.personal.len() as u64,
        requests: content.requests.len() as u64,
        examples: named(&state, viewer, content.personal.iter().take(MAX_NAMED)),
    }))
}

pub(crate) async fn withdraw(
    State(state): Shared,
    Json(body): Json<Withdrawal>,
) -> Result<Json<Withdrawn>, ApiError> {
    Ok(Json(Withdrawn { videos: state.publishing.withdraw_all(body.only_personal).await? as u64 }))
}

pub(crate) async fn set(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
    Json(body): Json<NewAudience>,
) -> Result<Json<Audience>, ApiError> {
    let video = state.videos.get(viewer, &id)?;
    let change = state.publishing.set_audience(&video, &body.group).await?;
    Ok(Json(Audience {
        taken_back: change.is_taken_back,
        offline_members: change.offline_members.iter().map(|node| state.names.node(node)).collect(),
        in_former_group: state.audience.records().facts(&video.id)?.is_in_former_group,
        visibility: visibility_name(&state, &state.videos.get(viewer, &id)?)?.to_owned(),
    }))
}

/// The audience of a video: `public`, `group` for the members of private groups, `private` for only this node, or `me`.
pub(crate) fn visibility_name(state: &AppState, video: &VisibleVideo) -> Result<&'static str, ApiError> {
    let is_in_group = state.video_records.groups(video)?.iter().any(|group| *group != state.groups.local());
    Ok(match state.video_records.visibility(video)? {
        Visibility::Public => "public",
        Visibility::Owner => "me",
        _ if is_in_group => "group",
        _ => "private",
    })
}
