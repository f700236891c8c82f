//! Groups, their members and tickets.

use std::sync::Arc;

use axum::{
    Json,
    body::Bytes,
    extract::{Path, Query, State},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_archive::sharing::Added;
use horahora_ledger::{
    feeds::{DEFAULT_EXTRA_COPIES, MembershipError},
    groups::View,
};
use horahora_net::Joining;
use horahora_protocol::{
    NodeId,
    group::{GroupId, Role, fold::Gone},
    message::Copies,
};
use horahora_system::clock;
use serde::Deserialize;
use serde_json::json;

use crate::{
    api::{
        node_id, read,
        types::{
            Nothing,
            groups::{Brought, Group, GroupState, Has, Joined, MadeGroup, MadeTicket, Member, Policy, Waits},
            safety::{GroupSize, TicketPreview},
        },
    },
    error::ApiError,
    state::{AppState, Shared, viewer::Viewer},
};

/// Default validity of a ticket: one week.
const EXPIRES_S: u64 = 7 * 24 * 3600;
/// Maximum validity of a ticket: one year.
const LONGEST_S: u64 = 366 * 24 * 3600;
/// Number of other members whose addresses a ticket has. If this node is offline, new nodes can join through them.
const MORE_NODES: usize = 3;

/// `GET /api/v1/groups`
pub(crate) async fn list(State(state): Shared, viewer: Viewer) -> Result<Json<Vec<GroupState>>, ApiError> {
    let mut all = Vec::new();
    for view in state.groups_for(viewer) {
        let Group { id, name, role, private, members, since } = state.group_in_short(&view);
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
    let id = state.feeds.create(name, body["private"] == true, copies).await?;
    state.live.tell("node", json!({}));
    let made = MadeGroup { id: id.to_string(), name: name.trim().to_owned() };
    Ok((StatusCode::CREATED, Json(made)))
}

/// `POST /api/v1/groups/join {"ticket"}`
pub(crate) async fn join(State(state): Shared, body: Bytes) -> Result<Response, ApiError> {
    let ticket = read(&body)?["ticket"].as_str().unwrap_or_default().to_owned();
    match state.sync.join(&ticket).await? {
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
    viewer: Viewer,
    Path(group): Path<String>,
) -> Result<Json<Vec<Member>>, ApiError> {
    let view = state.group(&group)?;
    Ok(Json(state.members(&view).await?.iter().map(|member| member.shown_to(viewer)).collect()))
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
    let view = state.group(&group)?;
    let expires_s = asked.expires_s.unwrap_or(EXPIRES_S);
    if expires_s == 0 || expires_s > LONGEST_S {
        return Err(ApiError::bad("bad-invitation", "A ticket must be valid for one second to one year."));
    }
    let (ticket, expires) = state.ticket(&view.id, asked.role, expires_s, asked.uses)?;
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
    state.set_role(&group, &node, role).await?;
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
    let view = state.group(&group)?;
    let Added { videos, requests, left_out } = state.bring(&view, options.keep_public).await?;
    Ok((
        StatusCode::ACCEPTED,
        Json(Brought { videos: videos as u64, requests: requests as u64, left_out: left_out as u64 }),
    ))
}

/// `POST /api/v1/groups/preview {"ticket"}`
pub(crate) async fn preview(State(state): Shared, body: Bytes) -> Result<Json<TicketPreview>, ApiError> {
    Ok(Json(preview_of(&state, read(&body)?["ticket"].as_str().unwrap_or_default()).await?))
}

/// The group of a ticket, without joining it.
pub(crate) async fn preview_of(state: &AppState, ticket: &str) -> Result<TicketPreview, ApiError> {
    let (ticket, preview) = state.sync.preview(ticket).await?;
    let keeps_copies = ticket.invite().is_ok_and(|invite| invite.role >= Role::Member);
    let group = preview.map(|preview| GroupSize {
        private: preview.private,
        members: preview.members.into(),
        videos: preview.videos,
        bytes: preview.bytes,
        copies: preview.copies.into(),
        share_bytes: if keeps_copies { preview.share_bytes() } else { 0 },
        free_bytes: state.config.share.room(state.catalogue.totals().bytes),
    });
    Ok(TicketPreview { name: ticket.name, group })
}

/// `DELETE /api/v1/groups/{group}`: removes a group that this node is not in.
pub(crate) async fn forget(
    State(state): Shared,
    Path(group): Path<String>,
) -> Result<Json<Nothing>, ApiError> {
    state.forget_group(&group).await?;
    Ok(Json(Nothing {}))
}

/// `GET /api/v1/groups/{group}/policy`
pub(crate) async fn policy(
    State(state): Shared,
    Path(group): Path<String>,
) -> Result<Json<Policy>, ApiError> {
    Ok(Json(Policy { members_invite: state.group(&group)?.group.members_invite }))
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
    state.set_group_policy(&group, members_invite).await?;
    Ok(Json(Policy { members_invite }))
}

/// `GET /api/v1/videos/{video}/who`
pub(crate) async fn who(State(state): Shared, Path(video): Path<String>) -> Result<Json<Vec<Has>>, ApiError> {
    let id = video
        .parse()
        .map_err(|error: horahora_protocol::id::IdError| ApiError::bad("bad-video-id", error.to_string()))?;
    let holders = state.sync.who(&id).await;
    let one = |(node, copies): &(NodeId, Copies)| Has {
        node: node.to_string(),
        name: state.name_of(node),
        copies: if *copies == Copies::Whole { "whole" } else { "part" }.to_owned(),
    };
    Ok(Json(holders.iter().map(one).collect()))
}

impl AppState {
    /// Moves this node's own videos, follows and open requests to a group.
    pub(crate) async fn bring(&self, view: &View, keep_public: bool) -> Result<Added, ApiError> {
        Ok(self.sharing.add_all(view.id, keep_public).await.map_err(MembershipError::Feeds)?)
    }

    /// Sets the role of a node in a group.
    pub(crate) async fn set_role(&self, group: &str, node: &str, role: Role) -> Result<(), ApiError> {
        let (view, node) = (self.group(group)?, node_id(node)?);
        Ok(self.feeds.rule(&view.id, &node, Some(role)).await?)
    }

    /// Sets whether members can invite nodes.
    pub(crate) async fn set_group_policy(&self, group: &str, members_invite: bool) -> Result<(), ApiError> {
        Ok(self.feeds.set_policy(&self.group(group)?.id, members_invite).await?)
    }

    /// Removes a group that this node is not in.
    pub(crate) async fn forget_group(&self, group: &str) -> Result<(), ApiError> {
        let view = self.group(group)?;
        if self.groups.role(&view.id).is_some() {
            let message = "This node is a member of the group. Leave the group first.";
            return Err(ApiError::new(StatusCode::CONFLICT, "still-a-member", message));
        }
        self.feeds.drop_group(&view.id).await?;
        self.live.tell("video", json!({}));
        Ok(())
    }

    /// This node's role in a group: `admin`, `member`, `follower`, `left` or `removed`. Public groups without a role count as
    /// `follower`.
    pub(crate) fn role_in(&self, view: &View) -> &'static str {
        let me = self.key.node_id();
        match (view.group.role(&me), view.group.gone.get(&me)) {
            (Some(role), _) => role.name(),
            (None, Some(Gone::Left)) => "left",
            (None, Some(Gone::Removed)) => "removed",
            (None, None) => "follower",
        }
    }

    pub(super) fn group_in_short(&self, view: &View) -> Group {
        Group {
            id: view.id.to_string(),
            name: view.name.clone(),
            role: self.role_in(view).to_owned(),
            private: !view.group.public,
            members: view.group.members.len() as u64,
            since: self.joined(&view.id).map(|since| since.0),
        }
    }

    pub(crate) fn ticket(
        &self,
        group: &GroupId,
        role: Role,
        expires_s: u64,
        uses: u32,
    ) -> Result<(String, horahora_protocol::Timestamp), ApiError> {
        let expires = clock::now().plus_ms(expires_s * 1000);
        let mut addresses = for_others(self.net.addresses());
        let view = self.groups.get(group).ok_or(MembershipError::UnknownGroup)?;
        let peers = self.net.peers();
        let fellows = view.group.members.keys().filter(|node| peers.contains_key(node)).take(MORE_NODES);
        for node in fellows {
            let known = self.net.book().get(node).unwrap_or_default();
            let named = known.addresses.iter().take(2).map(|address| match address.contains("/p2p/") {
                true if address.ends_with(&node.to_string()) => address.clone(),
                _ => format!("{address}/p2p/{node}"),
            });
            addresses.extend(named);
        }
        addresses.truncate(horahora_protocol::limits::ADDRESSES);
        let ticket = self.feeds.invite(group, role, expires, uses, addresses)?;
        Ok((ticket.to_string(), expires))
    }

    /// The groups that this node has created or joined and can add videos to, without its own ones. The first is the default for new
    /// videos, because people who join a group want to archive with it.
    pub(crate) async fn joined_groups(&self) -> Vec<Arc<View>> {
        let own = [self.feeds.home(), self.groups.local()];
        let writable = self.feeds.writable().await.into_iter().filter(|id| !own.contains(id));
        let mut groups: Vec<_> = writable.filter_map(|id| self.groups.get(&id)).collect();
        groups.sort_by_key(|view| self.joined(&view.id));
        groups
    }
}

/// Addresses for a ticket: no loopback addresses if there are others, and always a relayed one.
fn for_others(all: Vec<String>) -> Vec<String> {
    let (relayed, mut direct): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|address| address.contains("/p2p-circuit"));
    let here = |address: &String| address.starts_with("/ip4/127.") || address.starts_with("/ip6/::1/");
    if !direct.iter().all(here) {
        direct.retain(|address| !here(address));
    }
    direct.truncate(4);
    direct.extend(relayed.into_iter().take(2));
    direct
}
