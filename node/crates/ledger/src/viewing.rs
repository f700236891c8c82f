//! The people who see a video on this node. They can be fewer than the audience of its groups: a group can reject its capture or
//! take it down, its file can be in a narrower folder, and the node can hide adult videos.

use horahora_protocol::{VideoId, moderation::Action};
use horahora_storage::{
    db::StoreError,
    tables::{CaptureRow, VideoRow},
};

use crate::{adult_marks, audiences, catalogue::Catalogue, groups::Visibility, ratings};

pub mod changes;

/// The visibility of a video with its shown capture.
pub fn of_video(catalogue: &Catalogue, video: &VideoRow) -> Result<Visibility, StoreError> {
    let shown =
        video.capture.filter(|_| !video.exclusions.is_empty() || catalogue.measures().admins().any_binding());
    match shown.map(|capture| catalogue.captures.row(&capture)).transpose()?.flatten() {
        Some(capture) if !capture.groups.is_empty() => in_open_groups(catalogue, video, &capture),
        _ => within_local_limits(catalogue, &video.id, catalogue.visibility(video)?),
    }
}

/// The visibility of one capture.
pub fn of_capture(catalogue: &Catalogue, capture: &CaptureRow) -> Result<Visibility, StoreError> {
    let id = &capture.video;
    let video = if may_close_groups(catalogue) { catalogue.video(id)? } else { None };
    match video.filter(|_| !capture.groups.is_empty()) {
        Some(video) => in_open_groups(catalogue, &video, capture),
        None => within_local_limits(catalogue, id, catalogue.visibility_in(id, &capture.groups)?),
    }
}

/// Whether any group can hide a capture that it has. If not, the row of its video is not needed.
#[must_use]
pub fn may_close_groups(catalogue: &Catalogue) -> bool {
    catalogue.measures().admins().any_binding() || catalogue.approvals().may_exclude()
}

fn in_open_groups(
    catalogue: &Catalogue,
    video: &VideoRow,
    capture: &CaptureRow,
) -> Result<Visibility, StoreError> {
    let (id, measures) = (&video.id, catalogue.measures());
    let (open, of_all) =
        (measures.open_groups(video, capture, Action::Hide), catalogue.visibility_in(id, &capture.groups)?);
    let visibility = match open.is_empty() {
        // The household can be wider than a private group, whose rejection must not widen the audience.
        false => catalogue.visibility_in(id, &open)?.max(of_all),
        // The whole video is held back, and its audience may read the reason.
        true if video.unseen.is_some() || measures.of_video(video)?.is_some() => of_all,
        true => Visibility::Owner,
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
