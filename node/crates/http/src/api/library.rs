//! Favourites, videos to watch later, and watch history.

use axum::{
    Json,
    extract::{Path, Query, State},
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::{PersonRow, Progress, Shelf};
use horahora_protocol::{Timestamp, VideoId};
use horahora_storage::tables::VideoRow;
use serde::Deserialize;

use crate::{
    api::types::{
        people::{self, Kept, OnShelf, Shelves},
        progress::Played,
    },
    error::ApiError,
    state::{AppState, Shared, viewer::Viewer},
};

/// Videos per page.
pub(crate) const SHOWN: usize = 48;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ShelfQuery {
    /// `history`, `later` or `unfinished`. Otherwise the favourites.
    pub(crate) of: String,
    /// Number of videos to skip.
    pub(crate) from: usize,
}

/// Start of the next page, if there is one. `from` comes from the client, so the sum could overflow.
pub(crate) fn next(from: usize, total: usize) -> Option<usize> {
    from.checked_add(SHOWN).filter(|next| *next < total)
}

/// `GET /api/v1/account/favourites?from`
pub(crate) async fn favourites(
    State(state): Shared,
    Query(view): Query<ShelfQuery>,
    headers: HeaderMap,
) -> Result<Json<people::Shelf>, ApiError> {
    state.shelf(&headers, Shelf::Favourites, view.from)
}

/// `PUT /api/v1/account/favourites/{video}`
pub(crate) async fn keep_favourite(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, ApiError> {
    let (me, video) = (state.me(&headers)?.id, state.visible(&headers, &id)?.id);
    state.people.put_on(&me, Shelf::Favourites, &video)?;
    state.people.tell_apps(&me, &video);
    Ok(StatusCode::NO_CONTENT)
}

/// `DELETE /api/v1/account/favourites/{video}`
pub(crate) async fn drop_favourite(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, ApiError> {
    state.off_shelf(&headers, Shelf::Favourites, &id)
}

/// `GET /api/v1/account/later?from`
pub(crate) async fn later(
    State(state): Shared,
    Query(view): Query<ShelfQuery>,
    headers: HeaderMap,
) -> Result<Json<people::Shelf>, ApiError> {
    state.shelf(&headers, Shelf::Later, view.from)
}

/// `PUT /api/v1/account/later/{video}`
pub(crate) async fn keep_for_later(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, ApiError> {
    let me = state.me(&headers)?.id;
    state.people.put_on(&me, Shelf::Later, &state.visible(&headers, &id)?.id)?;
    Ok(StatusCode::NO_CONTENT)
}

/// `DELETE /api/v1/account/later/{video}`
pub(crate) async fn drop_later(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, ApiError> {
    state.off_shelf(&headers, Shelf::Later, &id)
}

/// `GET /api/v1/account/history?from`
pub(crate) async fn history(
    State(state): Shared,
    Query(view): Query<ShelfQuery>,
    headers: HeaderMap,
) -> Result<Json<people::Shelf>, ApiError> {
    state.shelf(&headers, Shelf::History, view.from)
}

#[derive(Debug, Deserialize)]
pub(crate) struct Rest {
    paused: bool,
}

/// `POST /api/v1/account/history` `{"paused"}`
pub(crate) async fn rest(
    State(state): Shared,
    headers: HeaderMap,
    Json(rest): Json<Rest>,
) -> Result<StatusCode, ApiError> {
    state.people.set_paused(&state.me(&headers)?.id, rest.paused)?;
    Ok(StatusCode::NO_CONTENT)
}

/// `DELETE /api/v1/account/history`
pub(crate) async fn clear_history(State(state): Shared, headers: HeaderMap) -> Result<StatusCode, ApiError> {
    state.people.take_off(&state.me(&headers)?.id, Shelf::History, None)?;
    Ok(StatusCode::NO_CONTENT)
}

/// `DELETE /api/v1/account/history/{video}`
pub(crate) async fn forget(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, ApiError> {
    state.off_shelf(&headers, Shelf::History, &id)
}

pub(crate) fn unknown() -> ApiError {
    ApiError::not_found("unknown-video", "This node does not have this video.")
}

impl AppState {
    /// A video that the sender may see. Others are reported as unknown, so that nobody learns that they are here.
    pub(crate) fn visible(&self, headers: &HeaderMap, id: &str) -> Result<VideoRow, ApiError> {
        let row = self.video_row(id)?;
        if self.shows(self.viewer(headers), &row)? { Ok(row) } else { Err(unknown()) }
    }

    fn off_shelf(&self, headers: &HeaderMap, shelf: Shelf, id: &str) -> Result<StatusCode, ApiError> {
        let video = id.parse::<VideoId>().map_err(|_| unknown())?;
        let me = self.me(headers)?.id;
        self.people.take_off(&me, shelf, Some(&video))?;
        self.people.tell_apps(&me, &video);
        Ok(StatusCode::NO_CONTENT)
    }

    /// The number of videos that the viewer may see, and those of one page. Each has a value, such as a time.
    pub(crate) fn page_of<T>(
        &self,
        viewer: Viewer,
        all: Vec<(VideoId, T)>,
        from: usize,
    ) -> Result<(usize, Vec<(VideoRow, T)>), ApiError> {
        let mut there = Vec::new();
        for (video, value) in all {
            // Unknown videos stay in the list, and are shown again once the node knows them.
            if let Some(row) = self.catalogue.video(&video)?
                && self.shows(viewer, &row)?
            {
                there.push((row, value));
            }
        }
        let total = there.len();
        Ok((total, there.into_iter().skip(from).take(SHOWN).collect()))
    }

    fn shelf(&self, headers: &HeaderMap, shelf: Shelf, from: usize) -> Result<Json<people::Shelf>, ApiError> {
        let person = self.me(headers)?;
        let all = self.people.shelf(&person.id, shelf)?;
        let (total, rows) = self.page_of(self.viewer(headers), all, from)?;
        let item = |(video, at): (VideoRow, Timestamp)| Kept {
            video: video.id.to_string(),
            title: video.title,
            at: at.0,
        };
        Ok(Json(people::Shelf {
            items: rows.into_iter().map(item).collect(),
            total: total as u64,
            next: next(from, total).map(|next| next as u64),
            paused: (shelf == Shelf::History).then(|| self.people.is_paused(&person.id)).transpose()?,
        }))
    }

    /// Personal lists, playback positions and followed searches for an account export.
    pub(super) fn shelves(&self, person: &PersonRow) -> Result<Shelves, ApiError> {
        let all = |shelf| {
            let rows = self.people.shelf(&person.id, shelf)?;
            let item = |(video, at): (VideoId, Timestamp)| OnShelf { video: video.to_string(), at: at.0 };
            Ok::<_, ApiError>(rows.into_iter().map(item).collect())
        };
        let searches = self.people.followed(&person.id)?;
        let played = |(video, row): (VideoId, Progress)| Played {
            video: video.to_string(),
            position_ms: row.position_ms,
            duration_ms: row.duration_ms,
            watched: row.watched,
            at: row.at.0,
        };
        Ok(Shelves {
            favourites: all(Shelf::Favourites)?,
            later: all(Shelf::Later)?,
            history: all(Shelf::History)?,
            history_paused: self.people.is_paused(&person.id)?,
            progress: self.people.all_progress(&person.id)?.into_iter().map(played).collect(),
            searches: searches.into_iter().map(|(search, _)| search).collect(),
        })
    }
}
