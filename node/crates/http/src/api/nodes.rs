//! Other nodes, connected or offline.

use axum::{
    Json,
    body::Bytes,
    extract::{Path, State},
    http::StatusCode,
};
use horahora_ledger::catalogue::Totals;
use horahora_net::{Flow, Offence, Peer};
use horahora_protocol::{NodeId, group::GroupId};
use horahora_storage::tables::PeerRow;
use serde_json::{Value, json};

use crate::{
    api::types::{
        Nothing,
        groups::{self, AddedNode, Holds, Nodes},
    },
    error::ApiError,
    state::{AppState, Shared, viewer::Viewer},
};

/// Maximum number of offline nodes in the list.
const AWAY: usize = 100;

/// Another node, connected or offline.
pub(crate) struct Known {
    pub(crate) id: NodeId,
    pub(crate) row: PeerRow,
    pub(crate) peer: Option<Peer>,
    pub(crate) flow: Flow,
}

/// `GET /api/v1/nodes`
pub(crate) async fn list(State(state): Shared, viewer: Viewer) -> Result<Json<Nodes>, ApiError> {
    let items = state.known_nodes()?.iter().map(|known| state.peer_shown_to(known, viewer)).collect();
    let refused = state.net.refusals().counts();
    let count = |offence: &Offence| refused.get(offence).copied().unwrap_or(0);
    let refusals = Offence::ALL.iter().map(|offence| (offence.name().to_owned(), count(offence))).collect();
    Ok(Json(Nodes { items, refusals }))
}

/// `POST /api/v1/nodes {"address"}`
pub(crate) async fn add(
    State(state): Shared,
    body: Bytes,
) -> Result<(StatusCode, Json<AddedNode>), ApiError> {
    let body: Value = serde_json::from_slice(&body)
        .map_err(|error| ApiError::bad("invalid-json", format!("The body is not valid JSON: {error}.")))?;
    let node = state.net.add(body["address"].as_str().unwrap_or_default()).await?;
    Ok((StatusCode::ACCEPTED, Json(AddedNode { node_id: node.to_string() })))
}

/// `DELETE /api/v1/nodes/{node}`
pub(crate) async fn forget(
    State(state): Shared,
    Path(node): Path<String>,
) -> Result<Json<Nothing>, ApiError> {
    state.forget(&node).await?;
    Ok(Json(Nothing {}))
}

impl AppState {
    pub(crate) async fn forget(&self, node: &str) -> Result<(), ApiError> {
        let unknown = || ApiError::not_found("unknown-node", "There is no known node with this ID.");
        let node: NodeId = node.parse().map_err(|_| unknown())?;
        self.net.book().get(&node).ok_or_else(unknown)?;
        self.net.forget(&node).await;
        self.feeds.unfollow(&node).await?;
        self.live.tell("node", json!({}));
        self.live.tell("video", json!({}));
        Ok(())
    }

    /// Connected nodes, the longest connection first, then offline nodes, the latest seen first.
    pub(crate) fn known_nodes(&self) -> Result<Vec<Known>, ApiError> {
        let mut peers = self.net.peers();
        let flows = self.net.traffic().flows();
        let flow = |id: &NodeId| flows.get(id).copied().unwrap_or_default();
        let mut all: Vec<_> = self
            .net
            .book()
            .all()
            .into_iter()
            .map(|(id, row)| Known { peer: peers.remove(&id), flow: flow(&id), id, row })
            .filter(|known| known.peer.is_some() || (known.row.followed && !known.row.ignored))
            .collect();
        all.extend(peers.into_iter().map(|(id, peer)| Known {
            flow: flow(&id),
            peer: Some(peer),
            row: PeerRow::default(),
            id,
        }));
        all.sort_by_key(|known| match &known.peer {
            Some(peer) => (0, peer.since.0, known.id),
            None => (1, u64::MAX - known.row.seen.0, known.id),
        });
        let connected = all.iter().filter(|known| known.peer.is_some()).count();
        all.truncate(connected + AWAY);
        Ok(all)
    }

    /// The amount of data that a node reports, for the groups that the viewer may see.
    pub(crate) fn holds_of(&self, node: &NodeId, viewer: Viewer) -> Option<Totals> {
        let shown = |group: &GroupId| viewer.is_insider() || self.groups.is_public(group);
        self.sync.holds(node, |group| self.groups.get(group).is_none() || shown(group))
    }

    /// Converts a node for a viewer. Only trusted users see its address.
    fn peer_shown_to(&self, known: &Known, viewer: Viewer) -> groups::Peer {
        let holds = self.holds_of(&known.id, viewer);
        let (peer, flow) = (known.peer.as_ref(), known.flow);
        groups::Peer {
            node_id: known.id.to_string(),
            name: self.name_of(&known.id),
            connected: peer.is_some(),
            connected_since: peer.map(|peer| peer.since.0),
            last_seen: known.row.seen.0,
            followed: peer.map_or(known.row.followed, |peer| peer.follow),
            address: peer.filter(|_| viewer.is_insider()).map(|peer| peer.address.clone()),
            link: peer.map(|peer| peer.kind().to_owned()),
            outgoing: peer.map(|peer| peer.outgoing),
            software: peer.map(|peer| peer.software.clone()),
            holds: holds.map(|all| Holds { videos: all.whole, parts: all.part, bytes: all.bytes }),
            bytes_in: flow.bytes_in,
            bytes_out: flow.bytes_out,
            blobs_in: flow.blobs_in,
            blobs_out: flow.blobs_out,
            rate_in: flow.rate_in.round(),
            rate_out: flow.rate_out.round(),
        }
    }
}
