//! Export and import of videos as a CAR file, for offline transfer.

use std::io;

use axum::{
    Json,
    body::Body,
    extract::{Query, RawQuery, State},
    response::Response,
};
use futures::StreamExt;
use horahora_app::services::visibility::Viewer;
use horahora_http::{
    error::ApiError,
    format,
    media::car::{self, roots_of},
    queries::search::SearchQuery,
    services::file_audiences::Fallback,
    state::{AppState, Shared, viewer::CurrentViewer},
};
use horahora_protocol::Cid;
use horahora_search::Page;
use horahora_system::clock;
use serde::Deserialize;

use crate::types::videos::Imported;

/// Exports the complete videos on this node, or those that a search finds.
pub(crate) async fn export(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    RawQuery(raw): RawQuery,
) -> Result<Response, ApiError> {
    let roots = roots(&state, viewer, raw.as_deref()).await?;
    let name = format!("horahora-{}.car", format::date(clock::now().0));
    car::export(&state, &name, roots)
}

/// Imports the videos of a CAR file.
pub(crate) async fn import(
    State(state): Shared,
    Query(into): Query<ImportQuery>,
    body: Body,
) -> Result<Json<Imported>, ApiError> {
    let choice = match into.group.as_deref().unwrap_or_default() {
        "default" => state.file_audiences.choose("", Fallback::FirstGroup).await?,
        named => state.file_audiences.choose(named, Fallback::Publish).await?,
    };
    let pieces = body.into_data_stream().map(|piece| piece.map_err(io::Error::other));
    let taken = state.jobs.take_car(pieces, choice).await?;
    Ok(Json(Imported {
        videos: taken.videos,
        others: taken.others,
        incomplete: taken.incomplete.iter().map(ToString::to_string).collect(),
        damaged: taken.damaged,
        bytes: taken.bytes,
    }))
}

#[derive(Debug, Deserialize)]
pub(crate) struct ImportQuery {
    group: Option<String>,
}

/// The manifests of all copies of videos that are complete on this node, without videos that were taken down.
async fn roots(state: &AppState, viewer: Viewer, raw: Option<&str>) -> Result<Vec<Cid>, ApiError> {
    let mut group = None;
    let videos = if raw.unwrap_or_default().is_empty() {
        state.videos.page(viewer, None, usize::MAX)?.0
    } else {
        let asked = SearchQuery::read(raw)?;
        group = asked.group.as_deref().and_then(|id| id.parse().ok());
        let all = usize::try_from(state.videos.count(viewer)?).unwrap_or(usize::MAX).max(1);
        let found = state.browsing.find(&asked, viewer, None, Page { skip: 0, limit: all }).await?;
        state.videos.found_rows(viewer, &found)?
    };
    let mut roots = Vec::new();
    for video in &videos {
        roots.extend(roots_of(state, video, group)?);
    }
    Ok(roots)
}
