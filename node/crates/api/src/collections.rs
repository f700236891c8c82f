//! The lists of creators, tags and archived playlists.

use axum::{
    Json,
    extract::{RawQuery, State},
};
use horahora_app::services::visibility::Viewer;
use horahora_http::{
    error::ApiError,
    queries::collections::CollectionQuery,
    services::browsing::CollectionKind,
    state::{AppState, Shared, viewer::CurrentViewer},
};

use crate::types::collections::{Collection, Collections};

pub(crate) async fn creators(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    RawQuery(raw): RawQuery,
) -> Result<Json<Collections>, ApiError> {
    list(&state, CollectionKind::Creators, viewer, raw.as_deref()).await
}

pub(crate) async fn tags(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    RawQuery(raw): RawQuery,
) -> Result<Json<Collections>, ApiError> {
    list(&state, CollectionKind::Tags, viewer, raw.as_deref()).await
}

pub(crate) async fn playlists(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    RawQuery(raw): RawQuery,
) -> Result<Json<Collections>, ApiError> {
    list(&state, CollectionKind::Playlists, viewer, raw.as_deref()).await
}

async fn list(
    state: &AppState,
    kind: CollectionKind,
    viewer: Viewer,
    raw: Option<&str>,
) -> Result<Json<Collections>, ApiError> {
    let query = CollectionQuery::read(raw)?;
    let page = state.browsing.collections(kind, &query, viewer).await?;
    let items = page.items.into_iter().map(|one| Collection {
        id: one.id,
        name: one.name,
        videos: one.videos,
        bytes: one.bytes,
        cover: one.cover.id.to_string(),
    });
    Ok(Json(Collections { items: items.collect(), total: page.total }))
}
