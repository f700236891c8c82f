//! The charter of a group, its tickets, and the contributions of its members.

use axum::{Json, extract::Path};
use horahora_ledger::groups::Groups;
use horahora_net::rendezvous::OpenTicket as TicketRow;
use horahora_user_actions::services::names::Names;
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        governance::{ContributionChoice, Contributions, Governance},
        memberships::Memberships,
    },
    state::auth::Caller,
};

use crate::{
    body::Body,
    types::groups::{Charter, MemberContributions, NewCharter, OpenTicket, RevokedTicket},
};

pub(crate) async fn charter(
    governance: Service<Governance>,
    memberships: Service<Memberships>,
    Path(group): Path<String>,
) -> Result<Json<Charter>, ApiError> {
    let view = memberships.group(&group)?;
    Ok(Json(Charter {
        admins_decide: view.group.is_governed(),
        apply_takedowns: governance.applies_takedowns(&view.id)?,
    }))
}

pub(crate) async fn set_charter(
    governance: Service<Governance>,
    memberships: Service<Memberships>,
    Path(group): Path<String>,
    body: Body<NewCharter>,
) -> Result<Json<Charter>, ApiError> {
    let new = body.read_strictly("bad-policy")?;
    governance.change(&group, new.admins_decide, new.apply_takedowns).await?;
    charter(governance, memberships, Path(group)).await
}

pub(crate) async fn tickets(
    governance: Service<Governance>,
    groups: Service<Groups>,
) -> Json<Vec<OpenTicket>> {
    let describe = |ticket: TicketRow| OpenTicket {
        id: ticket.invite.to_string(),
        group: ticket.group.to_string(),
        name: groups.get(&ticket.group).map(|view| view.name.clone()).unwrap_or_default(),
        uses: ticket.uses_left,
        created_at: ticket.created.0,
        expires_at: ticket.expires.0,
    };
    Json(governance.tickets().into_iter().map(describe).collect())
}

pub(crate) async fn revoke(
    governance: Service<Governance>,
    memberships: Service<Memberships>,
    body: Body<RevokedTicket>,
) -> Result<Json<Charter>, ApiError> {
    let group = governance.revoke(&body.read("bad-ticket")?.ticket).await?;
    charter(governance, memberships, Path(group.to_string())).await
}

pub(crate) async fn contributions(
    governance: Service<Governance>,
    memberships: Service<Memberships>,
    names: Service<Names>,
    Path((group, node)): Path<(String, String)>,
) -> Result<Json<MemberContributions>, ApiError> {
    let found = governance.contributions(&group, &node, false).await?;
    let (group, node) = memberships.other_member(&group, &node)?;
    Ok(Json(MemberContributions {
        has_verdicts: memberships.have_verdicts(&group, &[node])?,
        invitees_have_verdicts: memberships.have_verdicts(&group, &found.invitees)?,
        ..describe(&names, &found)
    }))
}

pub(crate) async fn remove_contributions(
    governance: Service<Governance>,
    names: Service<Names>,
    caller: Caller,
    Path((group, node)): Path<(String, String)>,
    body: Body<ContributionChoice>,
) -> Result<Json<MemberContributions>, ApiError> {
    let choice = body.read_strictly("bad-option")?;
    let removed = governance.remove_contributions(&caller, (&group, &node), choice).await?;
    Ok(Json(describe(&names, &removed)))
}

fn describe(names: &Names, found: &Contributions) -> MemberContributions {
    MemberContributions {
        subscriptions: found.requests.len() as u64,
        uploads: found.uploads.len() as u64,
        invitees: found.invitees.iter().map(|node| names.node(node)).collect(),
        has_verdicts: false,
        invitees_have_verdicts: false,
    }
}
