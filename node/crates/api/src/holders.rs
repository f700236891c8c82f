//! Nodes with a copy of a video, in responses.

use horahora_http::{error::ApiError, services::copies::Holder, state::AppState};
use horahora_protocol::manifest::Manifest;
use horahora_storage::tables::VideoRow;

use crate::types::videos;

/// The same list as the API returns it.
pub(super) async fn holders_for(
    state: &AppState,
    row: &VideoRow,
    manifest: Option<&Manifest>,
) -> Result<Vec<videos::Holder>, ApiError> {
    let one = |holder: Holder| videos::Holder {
        node: holder.node.to_string(),
        held: if holder.is_whole() { "whole" } else { "part" }.to_owned(),
        name: holder.name,
        blobs: holder.blobs,
        of_blobs: holder.of,
    };
    Ok(state.copies.holders(row, manifest).await?.into_iter().map(one).collect())
}

/// The copy on this node: `whole`, `part` or `none`.
pub(super) fn held(state: &AppState, row: &VideoRow) -> Result<&'static str, ApiError> {
    let held = row.manifest.map(|cid| state.catalogue.holdings.get(&cid)).transpose()?;
    Ok(match (held, &row.capture) {
        (Some(held), _) if held.is_whole() => "whole",
        (Some(held), _) if held.blobs > 0 => "part",
        (None, Some(capture)) if !state.jobs.renditions_in_progress(capture)?.is_empty() => "part",
        _ => "none",
    })
}
