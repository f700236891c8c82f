//! Groups, their members and tickets.

use axum::{
    Json,
    body::Bytes,
    extract::{Path, Query, State},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_archive::sharing::Added;
use horahora_http::{
    error::ApiError,
    services::memberships::TicketPreview,
    state::{AppState, Shared, viewer::CurrentViewer},
};
use horahora_ledger::{events::Event, feeds::{DEFAULT_EXTRA_COPIES, membership},
    groups::View,
};
use horahora_net::{Joining, find_holders, join_group};
use horahora_protocol::{NodeId, group::Role, message::Copies};
use serde::Deserialize;

use crate::{
    members::member_for,
    read,
    types::{
        Nothing,
        groups::{Brought, Group, GroupState, Has, Joined, MadeGroup, MadeTicket, Member, Policy, Waits},
    },
};

/// Default validity of a ticket: one week.
const EXPIRES_S: u64 = 7 * 24 * 3600;

/// `GET /api/v1/groups`
pub(crate) async fn list(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
) -> Result<Json<Vec<GroupState>>, ApiError> {
    let mut all = Vec::new();
    for view in state.visibility.groups_for(viewer) {
        let Group { id, name, role, private, members, since } = group_in_short(&state, &view);
        let copies = state.catalogue.copies().digest(&view.id, |node| view.group.counts(node));
        all.push(GroupState {
            id,
            name,
            role,
            private,
            members,
            since,
            state_digest: state.catalogue.state_digest(&view)?.to_hex().to_string(),
            copies_digest: copies.to_hex().to_string(),
        });
    }
    Ok(Json(all))
}

/// `POST /api/v1/groups {"name", "private", "copies"}`
pub(crate) async fn create(
    State(state): Shared,
    body: Bytes,
) -> Result<(StatusCode, Json<MadeGroup>), ApiError> {
    let body = read(&body)?;
    let name = body["name"].as_str().unwrap_or_default();
    let copies = match &body["copies"] {
        serde_json::Value::Null => Some(DEFAULT_EXTRA_COPIES),
        copies => copies.as_u64().and_then(|copies| u32::try_from(copies).ok()),
    };
    let copies =
        copies.ok_or_else(|| ApiError::bad("bad-rules", "`copies` must be a whole number, 0 or more."))?;
    let id = membership::create(&state.feeds, name, body["private"] == true, copies).await?;
    state.events.emit(Event::Nodes);
    let made = MadeGroup { id: id.to_string(), name: name.trim().to_owned() };
    Ok((StatusCode::CREATED, Json(made)))
}

/// `POST /api/v1/groups/join {"ticket"}`
pub(crate) async fn join(State(state): Shared, body: Bytes) -> Result<Response, ApiError> {
    let ticket = read(&body)?["ticket"].as_str().unwrap_or_default().to_owned();
    match join_group(&state.sync, &ticket).await? {
        Joining::Joined(group) => {
            let name = state.groups.get(&group).map(|view| view.name.clone());
            Ok(Json(Joined { state: "joined".to_owned(), id: group.to_string(), name }).into_response())
        }
        Joining::Waiting(reason) => {
            let waits = Waits { state: "waiting".to_owned(), reason };
            Ok((StatusCode::ACCEPTED, Json(waits)).into_response())
        }
        Joining::Refused(why) => Err(ApiError::new(StatusCode::CONFLICT, "ticket-refused", why)),
    }
}

/// `GET /api/v1/groups/{group}/members`
pub(crate) async fn members(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    Path(group): Path<String>,
) -> Result<Json<Vec<Member>>, ApiError> {
    let view = state.memberships.group(&group)?;
    Ok(Json(state.peers.members(&view).await?.iter().map(|member| member_for(member, viewer)).collect()))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Invitation {
    #[serde(default = "member")]
    role: Role,
    expires_s: Option<u64>,
    #[serde(default = "one")]
    uses: u32,
}

fn member() -> Role {
    Role::Member
}

fn one() -> u32 {
    1
}

/// `POST /api/v1/groups/{group}/invites {"role", "expires_s", "uses"}`
pub(crate) async fn invite(
    State(state): Shared,
    Path(group): Path<String>,
    body: Bytes,
) -> Result<(StatusCode, Json<MadeTicket>), ApiError> {
    let asked: Invitation = serde_json::from_slice(&body).map_err(|error| {
        ApiError::bad(
            "bad-invitation",
            format!("Send JSON such as {{\"role\": \"member\", \"uses\": 1}}: {error}."),
        )
    })?;
    let view = state.memberships.group(&group)?;
    let expires_s = asked.expires_s.unwrap_or(EXPIRES_S);
    let (ticket, expires) = state.memberships.ticket(&view.id, asked.role, expires_s, asked.uses)?;
    Ok((StatusCode::CREATED, Json(MadeTicket { ticket, expires_at: expires.0 })))
}

/// `POST /api/v1/groups/{group}/members/{node} {"role"}`
pub(crate) async fn rule(
    State(state): Shared,
    Path((group, node)): Path<(String, String)>,
    body: Bytes,
) -> Result<Json<Nothing>, ApiError> {
    let role = serde_json::from_value(read(&body)?["role"].clone())
        .map_err(|_| ApiError::bad("bad-role", "`role` must be admin, member or follower."))?;
    state.memberships.set_role(&group, &node, role).await?;
    Ok(Json(Nothing {}))
}

#[derive(Debug, Deserialize)]
pub(crate) struct BringOptions {
    #[serde(default)]
    keep_public: bool,
}

/// `POST /api/v1/groups/{group}/bring`
pub(crate) async fn bring(
    State(state): Shared,
    Path(group): Path<String>,
    Query(options): Query<BringOptions>,
) -> Result<(StatusCode, Json<Brought>), ApiError> {
    let view = state.memberships.group(&group)?;
    let Added { videos, requests, left_out } =
        state.memberships.add_own_videos(&view, options.keep_public).await?;
    Ok((
        StatusCode::ACCEPTED,
        Json(Brought { videos: videos as u64, requests: requests as u64, left_out: left_out as u64 }),
    ))
}

/// `POST /api/v1/groups/preview {"ticket"}`
pub(crate) async fn preview(State(state): Shared, body: Bytes) -> Result<Json<TicketPreview>, ApiError> {
    Ok(Json(state.memberships.preview(read(&body)?["ticket"].as_str().unwrap_or_default()).await?))
}

/// `DELETE /api/v1/groups/{group}`: removes a group that this node is not in.
pub(crate) async fn forget(
    State(state): Shared,
    Path(group): Path<String>,
) -> Result<Json<Nothing>, ApiError> {
    state.memberships.forget_group(&group).await?;
    Ok(Json(Nothing {}))
}

/// `GET /api/v1/groups/{group}/policy`
pub(crate) async fn policy(
    State(state): Shared,
    Path(group): Path<String>,
) -> Result<Json<Policy>, ApiError> {
    Ok(Json(Policy { members_invite: state.memberships.group(&group)?.group.members_invite }))
}

/// `POST /api/v1/groups/{group}/policy {"members_invite"}`
pub(crate) async fn set_policy(
    State(state): Shared,
    Path(group): Path<String>,
    body: Bytes,
) -> Result<Json<Policy>, ApiError> {
    let asked = read(&body)?;
    let Some(members_invite) = asked["members_invite"].as_bool() else {
        return Err(ApiError::bad("bad-policy", "Send {\"members_invite\": true} or false."));
    };
    state.memberships.set_policy(&group, members_invite).await?;
    Ok(Json(Policy { members_invite }))
}

/// `GET /api/v1/videos/{video}/who`
pub(crate) async fn who(State(state): Shared, Path(video): Path<String>) -> Result<Json<Vec<Has>>, ApiError> {
    let id = video
        .parse()
        .map_err(|error: horahora_protocol::id::IdError| ApiError::bad("bad-video-id", error.to_string()))?;
    let holders = find_holders(&state.sync, &id).await;
    let one = |(node, copies): &(NodeId, Copies)| Has {
        node: node.to_string(),
        name: state.names.node(node),
        copies: if *copies == Copies::Whole { "whole" } else { "part" }.to_owned(),
    };
    Ok(Json(holders.iter().map(one).collect()))
}

pub(super) fn group_in_short(state: &AppState, view: &View) -> Group {
    Group {
        id: view.id.to_string(),
        name: view.name.clone(),
        role: state.memberships.role_in(view).to_owned(),
        private: !view.group.public,
        members: view.group.members.len() as u64,
        since: state.memberships.joined_at(&view.id).map(|since| since.0),
    }
}
