//! Lookup of videos by the IDs that Jellyfin apps use.

use horahora_accounts::Rank;
use horahora_app::services::visibility::Viewer;
use horahora_storage::tables::{VIDEOS, VideoRow};

use crate::{apps::ids::ItemId, error::ApiError, state::AppState};

/// Limits the rights of a viewer, so that hidden videos never appear in apps, not even for moderators.
pub fn limited(viewer: Viewer) -> Viewer {
    Viewer(viewer.0.map(|role| role.min(Rank::Trusted)))
}

/// An item that does not exist, or that the user may not see.
pub fn unknown_item() -> ApiError {
    ApiError::not_found("unknown-item", "This node does not have this item.")
}

/// The video with an ID of the Jellyfin API, if the viewer may see it.
pub async fn app_video(state: &AppState, viewer: Viewer, id: &str) -> Result<VideoRow, ApiError> {
    let row = video_with(state, ItemId::parse(id).ok_or_else(unknown_item)?).await?;
    row.filter(|row| state.visibility.shows(limited(viewer), row).unwrap_or(false)).ok_or_else(unknown_item)
}

pub async fn video_with(state: &AppState, id: ItemId) -> Result<Option<VideoRow>, ApiError> {
    let found = state.search.by_key(id.search_key()).await?;
    let Some(found) = found.filter(|found| ItemId::of_video(found) == id) else { return Ok(None) };
    Ok(state.store.get(&VIDEOS, found.as_str().as_bytes())?)
}
