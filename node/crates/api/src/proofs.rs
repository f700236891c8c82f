//! Storage checks: whether other nodes have the data that they report.

use std::collections::BTreeMap;

use axum::{Json, extract::Path, http::StatusCode};
use horahora_net::fetch::Fetch;
use horahora_protocol::{NodeId, NodeKey};
use horahora_replication::storage_check::StorageChecks;
use horahora_user_actions::services::{names::Names, node_records::NodeRecords, video_records::VideoRecords};
use horahora_web_services::{
    Service,
    error::ApiError,
    state::viewer::{CurrentViewer, PathVideo},
};

use crate::types::groups::{Audit, HolderState};

pub(crate) async fn audit(
    storage_checks: Service<StorageChecks>,
    Path(node): Path<String>,
) -> Result<Json<Audit>, ApiError> {
    let unknown = || ApiError::not_found("unknown-node", "There is no known node with this ID.");
    let node: NodeId = node.parse().map_err(|_| unknown())?;
    let outcome = storage_checks.audit(&node).await?.ok_or_else(|| {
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

horahora_web_services::services! {
    /// Finds the nodes that have a copy of a video.
    pub(crate) struct HolderCensus {
        fetch: Service<Fetch>,
        key: Service<NodeKey>,
        names: Service<Names>,
        node_records: Service<NodeRecords>,
        video_records: Service<VideoRecords>,
    }
}

/// Connected nodes with a copy, and offline members that had reported one.
pub(crate) async fn holders(
    census: HolderCensus,
    CurrentViewer(viewer): CurrentViewer,
    PathVideo(row): PathVideo,
) -> Result<Json<Vec<HolderState>>, ApiError> {
    let mut keepers = census.video_records.holders(&row)?;
    let mut whole: BTreeMap<NodeId, bool> = keepers.iter().map(|node| (*node, true)).collect();
    if let Some(manifest) = row.manifest {
        let of = census.video_records.stored(&manifest)?;
        if of.blobs > 0 {
            whole.insert(census.key.node_id(), of.is_whole());
        }
        for (node, held) in census.fetch.holders(manifest).await {
            let all = if of.of_blobs > 0 { held.blobs >= of.of_blobs } else { keepers.contains(&node) };
            whole.insert(node, all);
        }
    }
    for node in census.video_records.holders_of_equal_files(&row)? {
        whole.insert(node, true);
        keepers.push(node);
    }
    whole.retain(|node, _| census.names.shows(viewer, node));
    let one = |(node, whole): (NodeId, bool)| {
        let said = census.node_records.reputation(&node);
        HolderState {
            node: node.to_string(),
            name: census.names.reported(&node),
            whole,
            counts: whole && keepers.contains(&node) && said.failing.is_none(),
            audited_at: said.proven.map(|at| at.0),
            failing_since: said.failing.map(|since| since.0),
        }
    };
    Ok(Json(whole.into_iter().map(one).collect()))
}
