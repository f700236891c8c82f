//! Groups, their members and tickets.

use axum::{
    Json,
    extract::{Path, Query},
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
};
use horahora_accounts::Rank;
use horahora_archive::audience::Confirmed;
use horahora_http_server::https::Https;
use horahora_ledger::groups::{Groups, View};
use horahora_net::{FeedSync, Net, find_holders};
use horahora_protocol::{NodeId, follow_link::FollowLink, group::Role, message::Copies};
use horahora_user_actions::services::{
    names::Names,
    node_records::NodeRecords,
    peers::{MemberStatus, Peers},
    visibility::{Viewer, VisibilityRules},
};
use horahora_web_services::{
    Service,
    auth::client::public_base,
    error::ApiError,
    services::{
        budgets::Budgets,
        encrypted_copies::EncryptedCopies,
        follow_links::{FollowLinks, FollowPreview, MadeFollowLink},
        memberships::{Admission, Memberships, TicketPreview},
        volunteering::NewOffer,
    },
    state::viewer::CurrentViewer,
};
use serde::Deserialize;

use crate::{
    body::Body,
    node::video_id,
    safety::named,
    types::{
        Nothing,
        bodies::{GroupLink, NewFollow, NewGroup, NewTicket, Ticket},
        groups::{
            Brought, Fetches, Group, GroupState, Has, Joined, MadeGroup, MadeTicket, Member, Outlook, Policy,
            Spare, Waits,
        },
    },
};

/// Default validity of a ticket: one week.
const EXPIRES_S: u64 = 7 * 24 * 3600;

pub(crate) async fn list(
    memberships: Service<Memberships>,
    node_records: Service<NodeRecords>,
    visibility: Service<VisibilityRules>,
    CurrentViewer(viewer): CurrentViewer,
) -> Result<Json<Vec<GroupState>>, ApiError> {
    let mut all = Vec::new();
    for view in visibility.groups_for(viewer) {
        let Group { id, name, role, private, members, since, successor, warning } =
            group_in_short(&memberships, &view);
        let copies = node_records.copies_digest(&view);
        all.push(GroupState {
            id,
            name,
            role,
            private,
            members,
            since,
            successor,
            warning,
            state_digest: node_records.state_digest(&view)?.to_hex().to_string(),
            copies_digest: copies.to_hex().to_string(),
        });
    }
    Ok(Json(all))
}

pub(crate) async fn create(
    memberships: Service<Memberships>,
    body: Body<NewGroup>,
) -> Result<(StatusCode, Json<MadeGroup>), ApiError> {
    let NewGroup { name, private, copies, links } = body.read("bad-rules")?;
    let private = private.ok_or_else(|| {
        ApiError::bad("bad-rules", "Set `private` to true for a private group, or to false for a public one.")
    })?;
    let id = memberships.create(&name, private, copies, links).await?;
    let made = MadeGroup { id: id.to_string(), name: name.trim().to_owned() };
    Ok((StatusCode::CREATED, Json(made)))
}

horahora_web_services::services! {
    /// Joins a group, and applies the choices that come with the ticket.
    pub(crate) struct Joining {
        budgets: Service<Budgets>,
        encrypted_copies: Service<EncryptedCopies>,
        groups: Service<Groups>,
        memberships: Service<Memberships>,
        sync: Service<FeedSync>,
    }
}

pub(crate) async fn join(joining: Joining, body: Body<Ticket>) -> Result<Response, ApiError> {
    let Ticket { ticket, links, budget, encrypted_copies } = body.read("bad-ticket")?;
    let join = joining.memberships.join(&ticket, links == Some(true));
    let admission = joining.budgets.join_with(&ticket, budget, join).await?;
    joining.encrypted_copies.agree_by_joining(&ticket, encrypted_copies);
    match admission {
        Admission::Joined(group) => {
            let name = joining.groups.get(&group).map(|view| view.name.clone());
            Ok(Json(Joined { state: "joined".to_owned(), id: group.to_string(), name }).into_response())
        }
        Admission::Waiting(reason) => {
            let reply_code = joining.sync.rendezvous().code_for_ticket(&ticket);
            let waits = Waits { state: "waiting".to_owned(), reason, reply_code };
            Ok((StatusCode::ACCEPTED, Json(waits)).into_response())
        }
    }
}

pub(crate) async fn members(
    memberships: Service<Memberships>,
    peers: Service<Peers>,
    CurrentViewer(viewer): CurrentViewer,
    Path(group): Path<String>,
) -> Result<Json<Vec<Member>>, ApiError> {
    let view = memberships.group(&group)?;
    Ok(Json(peers.members(&view).await?.iter().map(|member| member_for(member, viewer)).collect()))
}

pub(crate) async fn invite(
    encrypted_copies: Service<EncryptedCopies>,
    https: Service<Https>,
    memberships: Service<Memberships>,
    net: Service<Net>,
    Path(group): Path<String>,
    headers: HeaderMap,
    body: Body<NewTicket>,
) -> Result<(StatusCode, Json<MadeTicket>), ApiError> {
    let asked = body.read_strictly("bad-invitation")?;
    let view = memberships.group(&group)?;
    let expires_s = asked.expires_s.unwrap_or(EXPIRES_S);
    let base = public_base(&https, &headers);
    let mut issued = memberships.ticket(&view.id, asked.role, expires_s, asked.uses, &base).await?;
    issued.notes.extend(encrypted_copies.agree_by_invitation(&view.id, asked.role, asked.encrypted_copies));
    let made = MadeTicket {
        ticket: issued.text,
        link: issued.link,
        expires_at: issued.expires.0,
        situation: net.diagnosis().situation.name().to_owned(),
        notes: issued.notes,
        warnings: issued.warnings,
    };
    Ok((StatusCode::CREATED, Json(made)))
}

#[derive(Debug, Deserialize)]
pub(crate) struct BringOptions {
    #[serde(default)]
    keep_public: bool,
    #[serde(default)]
    personal: bool,
    #[serde(default)]
    marked_private: bool,
}

pub(crate) async fn bring(
    memberships: Service<Memberships>,
    visibility: Service<VisibilityRules>,
    Path(group): Path<String>,
    CurrentViewer(viewer): CurrentViewer,
    Query(options): Query<BringOptions>,
) -> Result<(StatusCode, Json<Brought>), ApiError> {
    let view = memberships.group(&group)?;
    let confirmed = Confirmed { personal: options.personal, marked_private: options.marked_private };
    let added = memberships
        .add_own_videos(&view, options.keep_public, horahora_archive::sharing::Replies::Options(confirmed))
        .await?;
    let brought = Brought {
        videos: added.videos as u64,
        requests: added.requests as u64,
        left_out: added.left_out() as u64,
        rejected: named(&visibility, viewer, &added.rejected),
        personal: named(&visibility, viewer, &added.personal),
        kept_personal: named(&visibility, viewer, &added.kept_personal),
        kept_private: named(&visibility, viewer, &added.kept_private),
        kept_subscriptions: added.kept_subscriptions.len() as u64,
        kept_unconfirmed: named(&visibility, viewer, &added.kept_unconfirmed),
    };
    Ok((StatusCode::ACCEPTED, Json(brought)))
}

pub(crate) async fn preview(
    encrypted_copies: Service<EncryptedCopies>,
    body: Body<Ticket>,
) -> Result<Json<TicketPreview>, ApiError> {
    Ok(Json(encrypted_copies.preview(&body.read("bad-ticket")?.ticket).await?))
}

pub(crate) async fn link(
    follow_links: Service<FollowLinks>,
    https: Service<Https>,
    memberships: Service<Memberships>,
    Path(group): Path<String>,
    headers: HeaderMap,
) -> Result<Json<MadeFollowLink>, ApiError> {
    let view = memberships.group(&group)?;
    let base = public_base(&https, &headers);
    Ok(Json(follow_links.create(&view, &base)?))
}

pub(crate) async fn preview_link(
    follow_links: Service<FollowLinks>,
    body: Body<GroupLink>,
) -> Result<Json<FollowPreview>, ApiError> {
    let link: FollowLink = body.read("bad-follow-link")?.link.parse()?;
    Ok(Json(follow_links.preview(&link).await?))
}

pub(crate) async fn follow(
    follow_links: Service<FollowLinks>,
    memberships: Service<Memberships>,
    body: Body<NewFollow>,
) -> Result<Json<MadeGroup>, ApiError> {
    let NewFollow { link, keep_bytes, uploads } = body.read("bad-follow-link")?;
    let link: FollowLink = link.parse()?;
    follow_links.follow(&link).await?;
    if let Some(keep_bytes) = keep_bytes {
        let view = memberships.group(&link.group().to_string())?;
        let offer = NewOffer { keep_bytes, uploads, confirmation: None };
        memberships.volunteering.set_unasked(view, offer).await?;
    }
    Ok(Json(MadeGroup { id: link.group().to_string(), name: link.name().to_owned() }))
}

/// Removes a group that this node is not in.
pub(crate) async fn forget(
    memberships: Service<Memberships>,
    Path(group): Path<String>,
) -> Result<Json<Nothing>, ApiError> {
    memberships.forget_group(&group).await?;
    Ok(Json(Nothing {}))
}

pub(crate) async fn policy(
    memberships: Service<Memberships>,
    Path(group): Path<String>,
) -> Result<Json<Policy>, ApiError> {
    Ok(Json(Policy { members_invite: memberships.group(&group)?.group.members_invite }))
}

pub(crate) async fn set_policy(
    memberships: Service<Memberships>,
    Path(group): Path<String>,
    body: Body<Policy>,
) -> Result<Json<Policy>, ApiError> {
    let Policy { members_invite } = body.read("bad-policy")?;
    memberships.set_policy(&group, members_invite).await?;
    Ok(Json(Policy { members_invite }))
}

pub(crate) async fn who(
    names: Service<Names>,
    sync: Service<FeedSync>,
    Path(video): Path<String>,
) -> Result<Json<Vec<Has>>, ApiError> {
    let holders = find_holders(&sync, &video_id(&video)?).await;
    let one = |(node, copies): &(NodeId, Copies)| Has {
        node: node.to_string(),
        name: names.reported(node),
        copies: if *copies == Copies::Whole { "whole" } else { "part" }.to_owned(),
    };
    Ok(Json(holders.iter().map(one).collect()))
}

pub(super) fn group_in_short(memberships: &Memberships, view: &View) -> Group {
    Group {
        id: view.id.to_string(),
        name: view.name.clone(),
        role: memberships.role_in(view).to_owned(),
        private: !view.group.public,
        members: view.group.members.len() as u64,
        since: memberships.joined_at(&view.id).map(|since| since.0),
        successor: memberships.successor(&view.id).map(|group| group.to_string()),
        warning: memberships.warning(view),
    }
}

/// Converts a member for a viewer. Only trusted users see its address.
fn member_for(member: &MemberStatus, viewer: Viewer) -> Member {
    Member {
        node_id: member.node.to_string(),
        name: member.name.clone(),
        role: member.role.into(),
        via: member.via.to_string(),
        here: member.here,
        connected: member.connected,
        upgrade_needed: member.needs_upgrade,
        address_kind: member.kind.map(str::to_owned),
        address: member.address.clone().filter(|_| viewer.is_insider()),
        version: member.software.clone(),
        last_seen: member.seen.map(|seen| seen.0),
        head: member.head,
        videos: member.holds.map(|(videos, _, _)| videos),
        parts: member.holds.map(|(_, parts, _)| parts),
        bytes: member.holds.map(|(_, _, bytes)| bytes),
        free: member.free,
        room: member.room.filter(|_| viewer.is_insider()),
        forked: member.forked,
    }
}

#[derive(Debug, Deserialize)]
pub(crate) struct OutlookQuery {
    copies: u32,
}

/// Previews another number of copies in a group.
pub(crate) async fn outlook(
    groups: Service<Groups>,
    memberships: Service<Memberships>,
    names: Service<Names>,
    CurrentViewer(viewer): CurrentViewer,
    Path(group): Path<String>,
    Query(asked): Query<OutlookQuery>,
) -> Result<Json<Outlook>, ApiError> {
    let view = memberships.group(&group)?;
    if groups.role(&view.id) < Some(Role::Member) {
        let message = "This node is not a member of the group, so it has no list of the copies.";
        return Err(ApiError::new(StatusCode::FORBIDDEN, "not-a-member", message));
    }
    let outlook = memberships.outlook(&view, asked.copies, viewer.is(Rank::Admin)).await?;
    let fetched = outlook.fetched.iter().map(|part| Fetches {
        node: part.node.to_string(),
        name: names.reported(&part.node),
        videos: part.videos as u64,
        bytes: part.bytes,
    });
    Ok(Json(Outlook {
        copies: asked.copies.into(),
        videos: outlook.videos,
        fetched: fetched.collect(),
        lacking: outlook.lacking,
        spare: Spare { copies: outlook.spare, bytes: outlook.spare_bytes },
    }))
}
