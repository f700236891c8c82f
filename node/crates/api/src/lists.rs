//! Video lists of users.

use axum::{
    Json,
    extract::{Path, State},
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::{ListChange, UserRow};
use horahora_http::{
    error::ApiError,
    state::{AppState, Shared},
};
use horahora_storage::tables::ListRow;

use crate::types::{Items, bodies::NewList, people::List};

pub(crate) async fn mine(State(state): Shared, headers: HeaderMap) -> Result<Json<Items<List>>, ApiError> {
    Ok(Json(Items { items: lists_of(&state, &state.auth.me(&headers)?)? }))
}

fn list_change(NewList { name, about, public, videos }: NewList) -> Result<ListChange, ApiError> {
    let one = |text: String| {
        text.parse().map_err(|_| ApiError::bad("unknown-video", format!("{text} is not a video ID.")))
    };
    let videos = videos.map(|videos| videos.into_iter().map(one).collect()).transpose()?;
    Ok(ListChange { name, about, public, videos, ..ListChange::default() })
}

pub(crate) async fn api_make(
    State(state): Shared,
    headers: HeaderMap,
    Json(wanted): Json<NewList>,
) -> Result<(StatusCode, Json<List>), ApiError> {
    let me = state.auth.me(&headers)?;
    let id = state.accounts.playlists.create(&me, list_change(wanted)?).await?;
    let row = state.accounts.playlists.get(&id, Some(&me.id))?;
    Ok((StatusCode::CREATED, Json(list(id, row))))
}

pub(crate) async fn one(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<Json<List>, ApiError> {
    let me = state.auth.who(&headers).person.map(|me| me.id);
    let row = state.accounts.playlists.get(&id, me.as_ref())?;
    Ok(Json(list(id, row)))
}

/// Changes the given fields. `videos` replaces the whole list.
pub(crate) async fn api_change(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(wanted): Json<NewList>,
) -> Result<Json<List>, ApiError> {
    let row =
        state.accounts.playlists.change(&state.auth.me(&headers)?.id, &id, list_change(wanted)?).await?;
    Ok(Json(list(id, row)))
}

pub(crate) async fn remove(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, ApiError> {
    state.accounts.playlists.remove(&state.auth.me(&headers)?.id, &id)?;
    Ok(StatusCode::NO_CONTENT)
}

/// All lists of a user.
pub(super) fn lists_of(state: &AppState, person: &UserRow) -> Result<Vec<List>, ApiError> {
    Ok(state.accounts.playlists.owned_by(&person.id)?.into_iter().map(|(id, row)| list(id, row)).collect())
}

fn list(id: String, row: ListRow) -> List {
    List {
        id,
        name: row.name,
        about: row.about,
        public: row.public,
        by: row.owner_name,
        changed_at: row.at.0,
        videos: row.videos.iter().map(ToString::to_string).collect(),
    }
}
