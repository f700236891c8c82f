//! Searches that a user follows, and their new videos.

use axum::{
    Json,
    extract::State,
    http::{HeaderMap, StatusCode},
};
use horahora_http::{
    error::ApiError,
    state::{Shared, viewer::CurrentViewer},
};

use crate::{
    types::{Items, bodies::Search, people::Followed, videos::Video},
    videos::videos_for,
};

pub(crate) async fn list(
    State(state): Shared,
    headers: HeaderMap,
) -> Result<Json<Items<Followed>>, ApiError> {
    let searches = state.accounts.lists.followed(&state.auth.me(&headers)?.id)?;
    let items = searches.into_iter().map(|(search, since)| Followed { search, since: since.0 });
    Ok(Json(Items { items: items.collect() }))
}

pub(crate) async fn videos(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    headers: HeaderMap,
) -> Result<Json<Items<Video>>, ApiError> {
    let rows = state.following.new_videos(&state.auth.me(&headers)?.id, viewer).await?;
    Ok(Json(Items { items: videos_for(&state, viewer, &rows)? }))
}

pub(crate) async fn follow(
    State(state): Shared,
    headers: HeaderMap,
    Json(named): Json<Search>,
) -> Result<StatusCode, ApiError> {
    state.following.set_followed(&headers, &named.search, true)?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn unfollow(
    State(state): Shared,
    headers: HeaderMap,
    Json(named): Json<Search>,
) -> Result<StatusCode, ApiError> {
    state.following.set_followed(&headers, &named.search, false)?;
    Ok(StatusCode::NO_CONTENT)
}
