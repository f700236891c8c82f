//! The charter of a group, its tickets, and the contributions of its members.

use axum::{
    Json,
    extract::{Path, State},
};
use horahora_http::{
    error::ApiError,
    services::governance::{ContributionChoice, Contributions},
    state::{AppState, Shared, auth::Caller},
};
use horahora_net::rendezvous::OpenTicket as TicketRow;

use crate::{
    body::Body,
    types::groups::{Charter, MemberContributions, NewCharter, OpenTicket, RevokedTicket},
};

pub(crate) async fn charter(
    State(state): Shared,
    Path(group): Path<String>,
) -> Result<Json<Charter>, ApiError> {
    let view = state.memberships.group(&group)?;
    Ok(Json(Charter {
        admins_decide: view.group.is_governed(),
        apply_takedowns: state.governance.applies_takedowns(&view.id)?,
        outdated_members: state.governance.outdated_members(&view),
    }))
}

pub(crate) async fn set_charter(
    State(state): Shared,
    Path(group): Path<String>,
    body: Body<NewCharter>,
) -> Result<Json<Charter>, ApiError> {
    let new = body.read_strictly("bad-policy")?;
    state.governance.change(&group, new.admins_decide, new.apply_takedowns).await?;
    charter(State(state), Path(group)).await
}

pub(crate) async fn tickets(State(state): Shared) -> Json<Vec<OpenTicket>> {
    let describe = |ticket: TicketRow| OpenTicket {
        id: ticket.invite.to_string(),
        group: ticket.group.to_string(),
        name: state.groups.get(&ticket.group).map(|view| view.name.clone()).unwrap_or_default(),
        uses: ticket.uses_left,
        created_at: ticket.created.0,
        expires_at: ticket.expires.0,
    };
    Json(state.governance.tickets().into_iter().map(describe).collect())
}

pub(crate) async fn revoke(
    State(state): Shared,
    body: Body<RevokedTicket>,
) -> Result<Json<Charter>, ApiError> {
    let group = state.governance.revoke(&body.read("bad-ticket")?.ticket).await?;
    charter(State(state), Path(group.to_string())).await
}

pub(crate) async fn contributions(
    State(state): Shared,
    Path((group, node)): Path<(String, String)>,
) -> Result<Json<MemberContributions>, ApiError> {
    Ok(Json(describe(&state, &state.governance.contributions(&group, &node, false).await?)))
}

pub(crate) async fn remove_contributions(
    State(state): Shared,
    caller: Caller,
    Path((group, node)): Path<(String, String)>,
    body: Body<ContributionChoice>,
) -> Result<Json<MemberContributions>, ApiError> {
    let choice = body.read_strictly("bad-option")?;
    let removed = state.governance.remove_contributions(&caller, (&group, &node), choice).await?;
    Ok(Json(describe(&state, &removed)))
}

fn describe(state: &AppState, found: &Contributions) -> MemberContributions {
    MemberContributions {
        subscriptions: found.requests.len() as u64,
        uploads: found.uploads.len() as u64,
        invitees: found.invitees.iter().map(|node| state.names.node(node)).collect(),
    }
}
