//! The people who see a video on this node. They can be fewer than the audience of its groups: a group can take its capture
//! down, its file can be in a narrower folder, and the node can hide adult videos.

use horahora_protocol::{VideoId, moderation::Action};
use horahora_storage::{
    db::StoreError,
    tables::{CaptureRow, VideoRow},
};

use crate::{adult_marks, audiences, catalogue::Catalogue, groups::Visibility, ratings};

pub mod changes;

/// The visibility of a video with its shown capture.
pub fn of_video(catalogue: &Catalogue, video: &VideoRow) -> Result<Visibility, StoreError> {
    let shown = video.capture.filter(|_| catalogue.measures().admins().any_binding());
    match shown.map(|capture| catalogue.captures.row(&capture)).transpose()?.flatten() {
        Some(capture) if !capture.groups.is_empty() => of_capture(catalogue, &capture),
        _ => within_local_limits(catalogue, &video.id, catalogue.visibility(video)?),
    }
}

/// The visibility of one capture.
pub fn of_capture(catalogue: &Catalogue, capture: &CaptureRow) -> Result<Visibility, StoreError> {
    let id = &capture.video;
    let measures = catalogue.measures();
    let video = if measures.admins().any_binding() { catalogue.video(id)? } else { None };
    let Some(video) = video.filter(|_| !capture.groups.is_empty()) else {
        return within_local_limits(catalogue, id, catalogue.visibility_in(id, &capture.groups)?);
    };
    let open = measures.open_groups(&video, capture, Action::Hide);
    let visibility = match (open.is_empty(), measures.of_video(&video)?) {
        (false, _) => catalogue.visibility_in(id, &open)?,
        // The whole video is held back, and its audience may read the reason.
        (true, Some(_)) => catalogue.visibility_in(id, &capture.groups)?,
        (true, None) => Visibility::Owner,
    };
    within_local_limits(catalogue, id, visibility)
}

/// Narrows a visibility to the stored limit, and for an adult video if this node hides them. A video counts as one while its
/// rating is unknown.
pub fn within_local_limits(
    catalogue: &Catalogue,
    video: &VideoId,
    visibility: Visibility,
) -> Result<Visibility, StoreError> {
    let visibility = visibility.max(audiences::limit_of(&catalogue.store, video)?);
    if !catalogue.hides_adult() {
        return Ok(visibility);
    }
    let is_adult = ratings::of_video(&catalogue.store, video)? != Some(false)
        || adult_marks::is_marked(catalogue, video)?;
    Ok(if is_adult { visibility.max(Visibility::Adults) } else { visibility })
}
