//! Storage checks: whether other nodes have the data that they report.

use std::collections::BTreeMap;

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
};
use horahora_http::{
    error::ApiError,
    state::{Shared, viewer::PathVideo},
};
use horahora_protocol::NodeId;

use crate::types::groups::{Audit, HolderState};

pub(crate) async fn audit(State(state): Shared, Path(node): Path<String>) -> Result<Json<Audit>, ApiError> {
    let unknown = || ApiError::not_found("unknown-node", "There is no known node with this ID.");
    let node: NodeId = node.parse().map_err(|_| unknown())?;
    let outcome = state.storage_checks.audit(&node).await?.ok_or_else(|| {
        let message =
            "The node is not connected, or both nodes have no data in common that is old enough to check.";
        ApiError::new(StatusCode::CONFLICT, "nothing-to-prove", message)
    })?;
    Ok(Json(Audit {
        node: node.to_string(),
        asked: outcome.proofs.asked as u64,
        proven: outcome.proofs.proven as u64,
        at: outcome.at.0,
        failing_since: outcome.failing_since.map(|since| since.0),
    }))
}

/// Connected nodes with a copy, and offline members that had reported one.
pub(crate) async fn holders(
    State(state): Shared,
    PathVideo(row): PathVideo,
) -> Result<Json<Vec<HolderState>>, ApiError> {
    let mut keepers = state.video_records.holders(&row)?;
    let mut whole: BTreeMap<NodeId, bool> = keepers.iter().map(|node| (*node, true)).collect();
    if let Some(manifest) = row.manifest {
        let of = state.video_records.stored(&manifest)?;
        if of.blobs > 0 {
            whole.insert(state.key.node_id(), of.is_whole());
        }
        for (node, held) in state.fetch.holders(manifest).await {
            let all = if of.of_blobs > 0 { held.blobs >= of.of_blobs } else { keepers.contains(&node) };
            whole.insert(node, all);
        }
    }
    for node in state.video_records.holders_of_equal_files(&row)? {
        whole.insert(node, true);
        keepers.push(node);
    }
    let one = |(node, whole): (NodeId, bool)| {
        let said = state.node_records.reputation(&node);
        HolderState {
            node: node.to_string(),
            name: state.names.reported(&node),
            whole,
            counts: whole && keepers.contains(&node) && said.failing.is_none(),
            audited_at: said.proven.map(|at| at.0),
            failing_since: said.failing.map(|since| since.0),
        }
    };
    Ok(Json(whole.into_iter().map(one).collect()))
}
