//! Creators on their sites, with their archived videos.

use axum::{
    Json,
    extract::{Path, Query, State},
};
use horahora_http::{
    error::ApiError,
    params::{Paging, cursor_text},
    services::creators::CreatorVideos,
    state::{Shared, viewer::CurrentViewer},
};

use crate::{
    types::videos::{Creator, Name},
    videos::videos_for,
};

pub(crate) async fn one(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    Path((site, id)): Path<(String, String)>,
    Query(query): Query<Paging>,
) -> Result<Json<Creator>, ApiError> {
    let (after, limit) = query.read()?;
    let CreatorVideos { names, videos, next } =
        state.creators.get(viewer, &site, &id, after.as_deref(), limit)?;
    Ok(Json(Creator {
        site,
        id,
        name: names.first().map(|row| row.name.clone()),
        url: names.first().and_then(|row| row.url.clone()),
        names: names.into_iter().map(|row| Name { name: row.name, since: row.since.0 }).collect(),
        items: videos_for(&state, viewer, &videos)?,
        next: next.as_deref().map(cursor_text),
    }))
}
