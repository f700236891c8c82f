//! Search results, and the archived videos of a creator.

use axum::{
    Json,
    extract::{Path, Query, RawQuery, State},
    http::HeaderMap,
};
use horahora_http::{
    error::ApiError,
    params::{Paging, cursor_text},
    queries::search::SearchQuery,
    services::creators::CreatorVideos,
    state::{Shared, viewer::CurrentViewer},
};
use horahora_search::Length;

use crate::{
    types::videos::{Creator, Found, Name},
    videos::videos_for,
};

pub(crate) async fn list(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    RawQuery(raw): RawQuery,
    headers: HeaderMap,
) -> Result<Json<Found>, ApiError> {
    let asked = SearchQuery::read(raw.as_deref())?;
    let user = state.auth.who(&headers).person.map(|user| user.id);
    let named = state.video_links.resolve(viewer, &asked.text).await?;
    let found = match named.as_ref().and_then(|named| named.row.as_ref()) {
        Some(row) if asked.filters() == 0 => horahora_search::Found {
            ids: if asked.page == 1 { vec![row.id.clone()] } else { Vec::new() },
            total: 1,
            sites: [(row.id.site().to_owned(), 1)].into(),
            lengths: Length::ALL.map(|(_, length)| u64::from(length.includes(row.duration_ms))),
        },
        _ => state.browsing.find(&asked, viewer, user.as_ref(), asked.window()).await?,
    };
    let rows = state.videos.found_rows(viewer, &found)?;
    let lengths = Length::ALL.iter().zip(found.lengths).map(|((name, _), count)| ((*name).to_owned(), count));
    Ok(Json(Found {
        items: videos_for(&state, viewer, &rows)?,
        total: found.total,
        sites: found.sites,
        lengths: lengths.collect(),
        video: named.map(|named| named.id.to_string()),
    }))
}

pub(crate) async fn creator(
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
