//! Searches that a user follows, and their new videos.

use std::collections::BTreeSet;

use axum::{
    Json,
    extract::State,
    http::{HeaderMap, StatusCode},
};
use horahora_protocol::NodeId;
use horahora_search::{Page, Sort};
use horahora_storage::tables::VideoRow;
use serde::Deserialize;

use crate::{
    api::{
        search::SearchQuery,
        types::{Items, people::Followed, videos::Video},
    },
    error::ApiError,
    state::{AppState, Shared, viewer::Viewer},
};

/// Maximum number of new videos.
const SHOWN: usize = 48;

/// `GET /api/v1/account/following`
pub(crate) async fn list(
    State(state): Shared,
    headers: HeaderMap,
) -> Result<Json<Items<Followed>>, ApiError> {
    let searches = state.people.followed(&state.me(&headers)?.id)?;
    let items = searches.into_iter().map(|(search, since)| Followed { search, since: since.0 });
    Ok(Json(Items { items: items.collect() }))
}

/// `GET /api/v1/account/following/videos`
pub(crate) async fn videos(
    State(state): Shared,
    viewer: Viewer,
    headers: HeaderMap,
) -> Result<Json<Items<Video>>, ApiError> {
    let rows = state.new_for(&state.me(&headers)?.id, viewer).await?;
    Ok(Json(Items { items: state.videos_for(viewer, &rows)? }))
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
    state.set_followed(&headers, &named.search, true)?;
    Ok(StatusCode::NO_CONTENT)
}

/// `DELETE /api/v1/account/following` `{"search"}`
pub(crate) async fn unfollow(
    State(state): Shared,
    headers: HeaderMap,
    Json(named): Json<Named>,
) -> Result<StatusCode, ApiError> {
    state.set_followed(&headers, &named.search, false)?;
    Ok(StatusCode::NO_CONTENT)
}

impl AppState {
    pub(crate) fn set_followed(
        &self,
        headers: &HeaderMap,
        search: &str,
        follows: bool,
    ) -> Result<SearchQuery, ApiError> {
        let me = self.me(headers)?.id;
        let asked = SearchQuery::read(Some(search))?.whole();
        if follows {
            asked.check_group(self, self.viewer(headers))?;
        }
        let Some(search) = asked.followable() else {
            return Err(ApiError::bad("bad-search", "Enter keywords or choose a filter to follow a search."));
        };
        self.people.set_followed(&me, &search, follows)?;
        Ok(asked)
    }

    /// The latest videos from all searches that a user follows.
    pub(crate) async fn new_for(&self, person: &NodeId, viewer: Viewer) -> Result<Vec<VideoRow>, ApiError> {
        let (mut rows, mut seen) = (Vec::new(), BTreeSet::new());
        for (search, _) in self.people.followed(person)? {
            let mut asked = SearchQuery::read(Some(&search))?;
            asked.sort = Sort::Added;
            let found = self.search.find(asked.query(viewer), Page { skip: 0, limit: SHOWN }).await?;
            let fresh = self.found_rows(viewer, &found)?.into_iter();
            rows.extend(fresh.filter(|row| seen.insert(row.id.clone())));
        }
        rows.sort_by(|a, b| b.added.cmp(&a.added).then_with(|| a.id.cmp(&b.id)));
        rows.truncate(SHOWN);
        Ok(rows)
    }
}
