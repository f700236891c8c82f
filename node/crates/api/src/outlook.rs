//! Preview of another number of copies in a group.

use axum::{
    Json,
    extract::{Path, Query, State},
    http::StatusCode,
};
use horahora_http::{error::ApiError, state::Shared};
use horahora_protocol::group::Role;
use serde::Deserialize;

use crate::types::groups::{self, Fetches, Spare};

#[derive(Debug, Deserialize)]
pub(crate) struct OutlookQuery {
    copies: u32,
}

pub(crate) async fn api(
    State(state): Shared,
    Path(group): Path<String>,
    Query(asked): Query<OutlookQuery>,
) -> Result<Json<groups::Outlook>, ApiError> {
    let view = state.memberships.group(&group)?;
    if state.groups.role(&view.id) < Some(Role::Member) {
        let message = "This node is not a member of the group, so it has no list of the copies.";
        return Err(ApiError::new(StatusCode::FORBIDDEN, "not-a-member", message));
    }
    let outlook = state.memberships.outlook(&view, asked.copies).await?;
    let fetched = outlook.fetched.iter().map(|part| Fetches {
        node: part.node.to_string(),
        name: state.names.node(&part.node),
        videos: part.videos as u64,
        bytes: part.bytes,
    });
    Ok(Json(groups::Outlook {
        copies: asked.copies.into(),
        videos: outlook.videos,
        fetched: fetched.collect(),
        lacking: outlook.lacking,
        spare: Spare { copies: outlook.spare, bytes: outlook.spare_bytes },
    }))
}
