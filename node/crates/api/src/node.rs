//! This node: health endpoint, general information, and verification of its data.

use std::sync::LazyLock;

use axum::{
    Json,
    response::{IntoResponse, Response},
};
use horahora_accounts::Rank;
use horahora_net::Net;
use horahora_protocol::{NodeKey, VideoId};
use horahora_replication::verify as check;
use horahora_storage::blobs::Blobs;
use horahora_system::{
    identity,
    process::Strength,
    tools::{self, Tools, hardware::Hardware},
};
use horahora_user_actions::{
    config::Config,
    services::{names::Names, node_records::NodeRecords, visibility::VisibilityRules},
};
use horahora_web_services::{
    Service, error::ApiError, services::memberships::Memberships, state::viewer::CurrentViewer,
};

use crate::{
    body::Body,
    groups::group_in_short,
    types::{
        bodies::Verified,
        groups::{Announced, Disk, NodeInfo, ToolStatus},
        requests::Report,
    },
};

/// The header `x-horahora-life` has a random value that changes at each start.
pub(crate) async fn healthz() -> Response {
    static LIFE: LazyLock<String> = LazyLock::new(|| identity::token()[..16].to_owned());
    ([("x-horahora-life", LIFE.as_str())], "ok\n").into_response()
}

horahora_web_services::services! {
    /// Collects the general information about this node.
    pub(crate) struct NodeOverview {
        blobs: Service<Blobs>,
        config: Service<Config>,
        key: Service<NodeKey>,
        memberships: Service<Memberships>,
        names: Service<Names>,
        net: Service<Net>,
        node_records: Service<NodeRecords>,
        tools: Service<Tools>,
        visibility: Service<VisibilityRules>,
    }
}

pub(crate) async fn node(overview: NodeOverview, CurrentViewer(viewer): CurrentViewer) -> Json<NodeInfo> {
    let found = overview.tools.now();
    let version = |name: &&str| found.as_ref().and_then(|tools| tools.versions.get(*name).cloned());
    let (told, keys) = overview.node_records.announced();
    let disk = overview.blobs.room();
    let encoder = found.as_ref().and_then(|tools| tools.hardware).map_or("x264", Hardware::key);
    let status = |tool: &tools::ToolStatus| ToolStatus {
        name: tool.name.to_owned(),
        state: tool.state.name().to_owned(),
        progress: tool.progress,
        message: tool.message.clone(),
    };
    let mut tools_status: Vec<_> = overview.tools.status().borrow().iter().map(status).collect();
    if let Some(ytdlp) = tools_status.first_mut().filter(|_| viewer.is(Rank::Admin)) {
        let notes = std::iter::once(ytdlp.message.clone()).chain(overview.tools.site_notes());
        ytdlp.message = notes.filter(|note| !note.is_empty()).collect::<Vec<_>>().join(" ");
    }
    Json(NodeInfo {
        node_id: overview.key.node_id().to_string(),
        name: overview.config.name.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        addresses: overview.names.addresses(viewer),
        situation: overview.net.diagnosis().situation.name().to_owned(),
        connected: overview.net.peers().len() as u64,
        announced: Announced { keys: keys as u64, told: told as u64 },
        groups: overview
            .visibility
            .groups_for(viewer)
            .iter()
            .map(|view| group_in_short(&overview.memberships, view))
            .collect(),
        disk: disk.map(|disk| Disk { free: disk.free, total: disk.total, keep_free: disk.keep_free }),
        confined: match Strength::here() {
            Strength::Whole => "whole",
            Strength::Files => "files",
            Strength::Limits => "limits",
        }
        .to_owned(),
        encoder: encoder.to_owned(),
        tools: tools::NAMES.iter().map(|name| ((*name).to_owned(), version(name))).collect(),
        tools_status,
    })
}

pub(crate) async fn verify(
    node_records: Service<NodeRecords>,
    body: Body<Verified>,
) -> Result<Json<Report>, ApiError> {
    let only = body.read("bad-video-id")?.video.as_deref().map(video_id).transpose()?;
    let check::Report { entries, manifests, blobs, bytes, strays, problems } =
        node_records.verify(only.as_ref()).await?;
    Ok(Json(Report { entries, manifests, blobs, bytes, strays, problems }))
}

pub(super) fn video_id(text: &str) -> Result<VideoId, ApiError> {
    text.parse()
        .map_err(|error: horahora_protocol::id::IdError| ApiError::bad("bad-video-id", error.to_string()))
}
