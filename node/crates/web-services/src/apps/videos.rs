//! Lookup of videos by the IDs that Jellyfin apps use.

use horahora_protocol::VideoId;
use horahora_search::Search;
use horahora_storage::db::StoreError;
use horahora_system::boxed;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};

use crate::{Service, apps::ids::ItemId, error::ApiError, state::PrivateCatalogue};

crate::services! {
    /// Finds the videos and creators that apps name.
    pub struct AppVideos {
        catalogue: Service<PrivateCatalogue>,
        search: Service<Search>,
        visibility: Service<VisibilityRules>,
    }
}

/// An item that does not exist, or that the user may not see.
pub fn unknown_item() -> ApiError {
    ApiError::not_found("unknown-item", "This node does not have this item.")
}

/// The video with an ID of the Jellyfin API, if the viewer may see it.
#[boxed]
pub async fn app_video(videos: &AppVideos, viewer: Viewer, id: &str) -> Result<VisibleVideo, ApiError> {
    let id = video_with(&videos.search, ItemId::parse(id).ok_or_else(unknown_item)?)
        .await?
        .ok_or_else(unknown_item)?;
    videos.visibility.video(viewer.in_app(), &id)?.ok_or_else(unknown_item)
}

/// Translates an ID of the Jellyfin API.
#[boxed]
pub async fn video_with(search: &Search, id: ItemId) -> Result<Option<VideoId>, ApiError> {
    Ok(search.by_key(id.search_key()).await?.filter(|found| ItemId::of_video(found) == id))
}

/// The ID of a video's creator in the Jellyfin API. Apps also need it after a video was hidden, to update the creator's collection.
pub fn creator_item(videos: &AppVideos, video: &VideoId) -> Result<Option<ItemId>, StoreError> {
    let creator = videos.catalogue.video(video)?.and_then(|row| row.creator_id);
    Ok(creator.map(|id| ItemId::of_creator(video.site(), &id)))
}
