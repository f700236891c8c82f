//! The note about the video that a link or an id names, on the search page and the Add page.

use horahora_sources::link_of;
use horahora_storage::tables::State;
use horahora_user_actions::services::visibility::{Viewer, VisibleVideo};
use horahora_web::NamedVideo;
use horahora_web_services::{
    error::ApiError,
    services::{
        video_links::{Named, VideoLinks},
        videos::Videos,
    },
};

use crate::watch_path;

/// Returns the note for a text, or None if the text names no video.
pub(crate) async fn note(
    video_links: &VideoLinks,
    videos: &Videos,
    viewer: Viewer,
    text: &str,
) -> Result<Option<NamedVideo>, ApiError> {
    let Some(Named { id, row }) = video_links.resolve(viewer, text).await? else { return Ok(None) };
    let is_playable = match &row {
        Some(row) => is_playable(videos, viewer, row).await?,
        None => false,
    };
    Ok(Some(NamedVideo {
        id: id.to_string(),
        title: row.as_ref().map(|row| row.title.clone()).unwrap_or_default(),
        href: row.as_ref().map(watch_path),
        is_playable,
        is_gone: row.as_ref().is_some_and(|row| row.gone.is_some() || row.state == State::Gone),
        find: format!("/find/{}", id.in_path()),
        link: link_of(&id),
    }))
}

async fn is_playable(videos: &Videos, viewer: Viewer, row: &VisibleVideo) -> Result<bool, ApiError> {
    if row.manifest.is_none() || videos.deleted(&row.id)?.is_some() {
        return Ok(false);
    }
    let row = videos.available_version(viewer, row.clone()).await?;
    let manifest = videos.capture(&row).await?.manifest;
    Ok(manifest.is_some_and(|(_, manifest)| !manifest.renditions.is_empty()))
}
