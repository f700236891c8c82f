//! Search results.

use axum::{
    Json,
    extract::{RawQuery, State},
};
use horahora_http::{
    error::ApiError,
    queries::search::SearchQuery,
    state::{Shared, viewer::CurrentViewer},
};
use horahora_search::Length;

use crate::{types::videos, videos::videos_for};

pub(crate) async fn list(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    RawQuery(raw): RawQuery,
) -> Result<Json<videos::Found>, ApiError> {
    let asked = SearchQuery::read(raw.as_deref())?;
    asked.check_group(&state.visibility, viewer)?;
    let found = state.search.find(asked.query(viewer), asked.window()).await?;
    let rows = state.videos.found_rows(viewer, &found)?;
    let lengths = Length::ALL.iter().zip(found.lengths).map(|((name, _), count)| ((*name).to_owned(), count));
    Ok(Json(videos::Found {
        items: videos_for(&state, viewer, &rows)?,
        total: found.total,
        sites: found.sites,
        lengths: lengths.collect(),
    }))
}
