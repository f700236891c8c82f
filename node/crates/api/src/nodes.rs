//! Other nodes, connected or offline.

use axum::{Json, extract::Path, http::StatusCode};
use horahora_net::{Net, Offence};
use horahora_user_actions::services::{
    names::Names,
    peers::{KnownNode, Peers},
    visibility::Viewer,
};
use horahora_web_services::{
    Service, error::ApiError, services::memberships::Memberships, state::viewer::CurrentViewer,
};

use crate::{
    body::Body,
    types::{
        Nothing,
        bodies::NewNode,
        groups::{self, AddedNode, Holds, Nodes},
    },
};

pub(crate) async fn list(
    names: Service<Names>,
    net: Service<Net>,
    peers: Service<Peers>,
    CurrentViewer(viewer): CurrentViewer,
) -> Result<Json<Nodes>, ApiError> {
    let items =
        peers.known_nodes(viewer).iter().map(|known| peer_shown_to(&names, &peers, known, viewer)).collect();
    let refused = net.refusals().counts();
    let count = |offence: &Offence| refused.get(offence).copied().unwrap_or(0);
    let refusals = Offence::ALL.iter().map(|offence| (offence.name().to_owned(), count(offence))).collect();
    Ok(Json(Nodes { items, refusals }))
}

pub(crate) async fn add(
    net: Service<Net>,
    body: Body<NewNode>,
) -> Result<(StatusCode, Json<AddedNode>), ApiError> {
    let node = net.add(&body.read("bad-address")?.address).await?;
    Ok((StatusCode::ACCEPTED, Json(AddedNode { node_id: node.to_string() })))
}

pub(crate) async fn forget(
    memberships: Service<Memberships>,
    Path(node): Path<String>,
) -> Result<Json<Nothing>, ApiError> {
    memberships.forget_node(&node).await?;
    Ok(Json(Nothing {}))
}

/// Converts a node for a viewer. Only trusted users see its address.
fn peer_shown_to(names: &Names, peers: &Peers, known: &KnownNode, viewer: Viewer) -> groups::Peer {
    let holds = peers.stored_by(&known.id, viewer);
    let (peer, flow) = (known.peer.as_ref(), known.flow);
    groups::Peer {
        node_id: known.id.to_string(),
        name: names.reported(&known.id),
        connected: peer.is_some(),
        upgrade_needed: known.needs_upgrade,
        connected_since: peer.map(|peer| peer.since.0),
        last_seen: known.row.seen.0,
        followed: peer.map_or(known.row.followed, |peer| peer.follow),
        address: peer.filter(|_| viewer.is_insider()).map(|peer| peer.address.clone()),
        link: peer.map(|peer| peer.kind().to_owned()),
        outgoing: peer.map(|peer| peer.outgoing),
        software: peer
            .map(|peer| peer.software.clone())
            .or_else(|| known.needs_upgrade.then(|| known.row.software.clone())),
        holds: holds.map(|all| Holds { videos: all.whole, parts: all.part, bytes: all.bytes }),
        bytes_in: flow.bytes_in,
        bytes_out: flow.bytes_out,
        blobs_in: flow.blobs_in,
        blobs_out: flow.blobs_out,
        rate_in: flow.rate_in.round(),
        rate_out: flow.rate_out.round(),
    }
}
