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
use serde::Deserialize;

use crate::{
    types::{Items, people::Followed, videos::Video},
    videos::videos_for,
};

/// `GET /api/v1/account/following`
pub(crate) async fn list(
    State(state): Shared,
    headers: HeaderMap,
) -> Result<Json<Items<Followed>>, ApiError> {
    let searches = state.accounts.lists.followed(&state.auth.me(&headers)?.id)?;
    let items = searches.into_iter().map(|(search, since)| Followed { search, since: since.0 });
    Ok(Json(Items { items: items.collect() }))
}

/// `GET /api/v1/account/following/videos`
pub(crate) async fn videos(
    State(state): Shared,
    CurrentViewer(viewer): CurrentViewer,
    headers: HeaderMap,
) -> Result<Json<Items<Video>>, ApiError> {
    let rows = state.following.new_videos(&state.auth.me(&headers)?.id, viewer).await?;
    Ok(Json(Items { items: videos_for(&state, viewer, &rows)? }))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Named {
    search: String,
}

/// `POST /api/v1/account/following` `{"search"}`
pub(crate) async fn follow(
    State(state): Shared,
    headers: HeaderMap,
    Json(named): Json<Named>,
) -> Result<StatusCode, ApiError> {
    state.following.set_followed(&headers, &named.search, true)?;
    Ok(StatusCode::NO_CONTENT)
}

/// `DELETE /api/v1/account/following` `{"search"}`
pub(crate) async fn unfollow(
    State(state): Shared,
    headers: HeaderMap,
    Json(named): Json<Named>,
) -> Result<StatusCode, ApiError> {
    state.following.set_followed(&headers, &named.search, false)?;
    Ok(StatusCode::NO_CONTENT)
}
