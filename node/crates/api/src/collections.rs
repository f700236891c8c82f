//! The lists of creators, tags and archived playlists.

use axum::{Json, extract::RawQuery};
use horahora_user_actions::services::visibility::Viewer;
use horahora_web_services::{
    Service,
    error::ApiError,
    queries::collections::CollectionQuery,
    services::browsing::{Browsing, CollectionKind},
    state::viewer::CurrentViewer,
};

use crate::types::collections::{Collection, Collections};

pub(crate) async fn creators(
    browsing: Service<Browsing>,
    CurrentViewer(viewer): CurrentViewer,
    RawQuery(raw): RawQuery,
) -> Result<Json<Collections>, ApiError> {
    list(&browsing, CollectionKind::Creators, viewer, raw.as_deref()).await
}

pub(crate) async fn tags(
    browsing: Service<Browsing>,
    CurrentViewer(viewer): CurrentViewer,
    RawQuery(raw): RawQuery,
) -> Result<Json<Collections>, ApiError> {
    list(&browsing, CollectionKind::Tags, viewer, raw.as_deref()).await
}

pub(crate) async fn playlists(
    browsing: Service<Browsing>,
    CurrentViewer(viewer): CurrentViewer,
    RawQuery(raw): RawQuery,
) -> Result<Json<Collections>, ApiError> {
    list(&browsing, CollectionKind::Playlists, viewer, raw.as_deref()).await
}

async fn list(
    browsing: &Browsing,
    kind: CollectionKind,
    viewer: Viewer,
    raw: Option<&str>,
) -> Result<Json<Collections>, ApiError> {
    let query = CollectionQuery::read(raw)?;
    let page = browsing.collections(kind, &query, viewer).await?;
    let items = page.items.into_iter().map(|one| Collection {
        id: one.id,
        name: one.name,
        videos: one.videos,
        bytes: one.bytes,
        cover: one.cover.id.to_string(),
    });
    Ok(Json(Collections { items: items.collect(), total: page.total }))
}
