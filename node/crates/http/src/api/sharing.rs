//! The videos that strangers can see, and changes to who sees a video.

use std::collections::BTreeMap;

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
};
use horahora_ledger::{feeds::MembershipError, groups::Visibility};
use horahora_storage::tables::VideoRow;

use crate::{
    api::{
        safety::named,
        types::safety::{Audience, NewAudience, PublicContent, Withdrawal, Withdrawn},
    },
    error::ApiError,
    state::{AppState, Shared},
};

/// Maximum number of videos that a response names.
const MAX_NAMED: usize = 50;

/// `GET /api/v1/sharing`
pub(crate) async fn show(State(state): Shared) -> Result<Json<PublicContent>, ApiError> {
    let content = state.sharing.public_content().await?;
    Ok(Json(PublicContent {
        videos: content.archived as u64,
        personal: content.personal.len() as u64,
        requests: content.requests.len() as u64,
        examples: named(&state, content.personal.iter().take(MAX_NAMED)),
    }))
}

/// `POST /api/v1/sharing/withdraw {"only_personal"}`
pub(crate) async fn withdraw(
    State(state): Shared,
    Json(body): Json<Withdrawal>,
) -> Result<Json<Withdrawn>, ApiError> {
    Ok(Json(Withdrawn { videos: withdraw_all(&state, body.only_personal).await? as u64 }))
}

/// `POST /api/v1/videos/{video}/visibility {"group"}`
pub(crate) async fn set(
    State(state): Shared,
    Path(id): Path<String>,
    Json(body): Json<NewAudience>,
) -> Result<Json<Audience>, ApiError> {
    change(&state, &state.video_row(&id)?, &body.group).await?;
    Ok(Json(Audience { visibility: visibility_name(&state, &state.video_row(&id)?)?.to_owned() }))
}

/// Withdraws the node's public videos. Without `only_personal`, new videos stay private as well, unless the setting is fixed.
pub(crate) async fn withdraw_all(state: &AppState, only_personal: bool) -> Result<usize, ApiError> {
    if !only_personal && !state.config.given.sets("publish") {
        state.set(&BTreeMap::from([("publish".to_owned(), "nothing".to_owned())]))?;
    }
    let videos = state.sharing.withdraw_all(only_personal).await.map_err(MembershipError::from)?;
    state.sharing.mark_reviewed()?;
    Ok(videos)
}

/// Withdraws a video from the public with `private`. Otherwise adds it to the named group.
pub(crate) async fn change(state: &AppState, video: &VideoRow, group: &str) -> Result<(), ApiError> {
    if state.catalogue.own_captures(video)?.is_empty() {
        let message = "This node did not archive this video. Only the node that did can change who sees it.";
        return Err(ApiError::new(StatusCode::CONFLICT, "not-captured-here", message));
    }
    match state.destination(group)?.ok_or(MembershipError::UnknownGroup)? {
        group if group == state.groups.local() => {
            Ok(state.sharing.withdraw(video).await.map_err(MembershipError::from)?)
        }
        group => {
            state.check_taken_down(video)?;
            Ok(state.sharing.add(std::slice::from_ref(&video.id), group).await?)
        }
    }
}

/// The audience of a video: `public`, `group` for the members of private groups, or `private` for only this node.
pub(crate) fn visibility_name(state: &AppState, video: &VideoRow) -> Result<&'static str, ApiError> {
    let is_in_group = state.groups_of(video)?.iter().any(|group| *group != state.groups.local());
    Ok(match state.catalogue.visibility(video)? {
        Visibility::Public => "public",
        _ if is_in_group => "group",
        _ => "private",
    })
}
