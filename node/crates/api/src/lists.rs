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
use serde::Deserialize;

use crate::types::{Items, people::List};

/// `GET /api/v1/account/lists`
pub(crate) async fn mine(State(state): Shared, headers: HeaderMap) -> Result<Json<Items<List>>, ApiError> {
    Ok(Json(Items { items: lists_of(&state, &state.auth.me(&headers)?)? }))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Wanted {
    name: Option<String>,
    about: Option<String>,
    public: Option<bool>,
    videos: Option<Vec<String>>,
}

impl Wanted {
    fn read(self) -> Result<ListChange, ApiError> {
        let one = |text: String| {
            text.parse().map_err(|_| ApiError::bad("unknown-video", format!("{text} is not a video ID.")))
        };
        let videos = self.videos.map(|videos| videos.into_iter().map(one).collect()).transpose()?;
        let Self { name, about, public, .. } = self;
        Ok(ListChange { name, about, public, videos, ..ListChange::default() })
    }
}

/// `POST /api/v1/account/lists` `{"name", "about", "public", "videos"}`
pub(crate) async fn api_make(
    State(state): Shared,
    headers: HeaderMap,
    Json(wanted): Json<Wanted>,
) -> Result<(StatusCode, Json<List>), ApiError> {
    let me = state.auth.me(&headers)?;
    let id = state.accounts.playlists.create(&me, wanted.read()?).await?;
    let row = state.accounts.playlists.get(&id, Some(&me.id))?;
    Ok((StatusCode::CREATED, Json(list(id, row))))
}

/// `GET /api/v1/lists/{list}`
pub(crate) async fn one(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<Json<List>, ApiError> {
    let me = state.auth.who(&headers).person.map(|me| me.id);
    let row = state.accounts.playlists.get(&id, me.as_ref())?;
    Ok(Json(list(id, row)))
}

/// `POST /api/v1/lists/{list}`: changes the given fields. `videos` replaces the whole list.
pub(crate) async fn api_change(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(wanted): Json<Wanted>,
) -> Result<Json<List>, ApiError> {
    let row = state.accounts.playlists.change(&state.auth.me(&headers)?.id, &id, wanted.read()?).await?;
    Ok(Json(list(id, row)))
}

/// `DELETE /api/v1/lists/{list}`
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
