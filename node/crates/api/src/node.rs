//! This node: health endpoint, general information, and verification of its data.

use std::sync::LazyLock;

use axum::{
    Json,
    extract::State,
    response::{IntoResponse, Response},
};
use horahora_accounts::Rank;
use horahora_http::{
    error::ApiError,
    state::{Shared, viewer::CurrentViewer},
};
use horahora_protocol::VideoId;
use horahora_replication::verify as check;
use horahora_system::{
    identity,
    process::Strength,
    tools::{self, hardware::Hardware},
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

pub(crate) async fn node(State(state): Shared, CurrentViewer(viewer): CurrentViewer) -> Json<NodeInfo> {
    let found = state.tools.now();
    let version = |name: &&str| found.as_ref().and_then(|tools| tools.versions.get(*name).cloned());
    let (told, keys) = state.node_records.announced();
    let disk = state.blobs.room();
    let encoder = found.as_ref().and_then(|tools| tools.hardware).map_or("x264", Hardware::key);
    let status = |tool: &tools::ToolStatus| ToolStatus {
        name: tool.name.to_owned(),
        state: tool.state.name().to_owned(),
        progress: tool.progress,
        message: tool.message.clone(),
    };
    let mut tools_status: Vec<_> = state.tools.status().borrow().iter().map(status).collect();
    if let Some(ytdlp) = tools_status.first_mut().filter(|_| viewer.is(Rank::Admin)) {
        let notes = std::iter::once(ytdlp.message.clone()).chain(state.tools.site_notes());
        ytdlp.message = notes.filter(|note| !note.is_empty()).collect::<Vec<_>>().join(" ");
    }
    Json(NodeInfo {
        node_id: state.key.node_id().to_string(),
        name: state.name.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        addresses: state.net.addresses(),
        situation: state.net.diagnosis().situation.name().to_owned(),
        connected: state.net.peers().len() as u64,
        announced: Announced { keys: keys as u64, told: told as u64 },
        groups: state.visibility.groups_for(viewer).iter().map(|view| group_in_short(&state, view)).collect(),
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

pub(crate) async fn verify(State(state): Shared, body: Body<Verified>) -> Result<Json<Report>, ApiError> {
    let only = body.read("bad-video-id")?.video.as_deref().map(video_id).transpose()?;
    let check::Report { entries, manifests, blobs, bytes, strays, problems } =
        state.node_records.verify(only.as_ref()).await?;
    Ok(Json(Report { entries, manifests, blobs, bytes, strays, problems }))
}

pub(super) fn video_id(text: &str) -> Result<VideoId, ApiError> {
    text.parse()
        .map_err(|error: horahora_protocol::id::IdError| ApiError::bad("bad-video-id", error.to_string()))
}
