//! Decides whether a volunteer or a mirror may fetch and serve a video of a group that it only follows.

use horahora_protocol::group::GroupId;
use horahora_storage::{
    db::{Batch, StoreError},
    tables::VideoRow,
};

use crate::{
    catalogue::Catalogue,
    losses,
    objections::{Objection, objection},
};

/// The reason why a video must not be copied from its source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    /// The source has no capture of it, for example after a withdrawal.
    Absent,
    /// The source deleted its last copy on purpose.
    Deleted,
    /// The source hid it, took it down or has not approved it.
    Objection(Objection),
}

/// `None` if the video may be fetched from the source and served. The measures of this node are a separate check.
pub fn refusal(
    catalogue: &Catalogue,
    source: &GroupId,
    video: &VideoRow,
) -> Result<Option<Refusal>, StoreError> {
    if !catalogue.captures.has_in(video, source, &Batch::default())? {
        return Ok(Some(Refusal::Absent));
    }
    if let Some(objection) = objection(catalogue, source, video)? {
        return Ok(Some(Refusal::Objection(objection)));
    }
    for version in catalogue.captures.versions(video)? {
        if version.groups.contains(source) && !losses::is_accepted(&catalogue.store, &version)? {
            return Ok(None);
        }
    }
    Ok(Some(Refusal::Deleted))
}

/// The reason why this node, as a volunteer, serves a video neither to nodes nor to viewers.
pub fn withheld(catalogue: &Catalogue, video: &VideoRow) -> Result<Option<Objection>, StoreError> {
    let Some(capture) = video.capture.filter(|_| !catalogue.volunteering.is_empty()) else { return Ok(None) };
    let (groups, mut strongest) = (catalogue.captures.groups_of(&capture)?, None);
    if catalogue.volunteering.covers(&groups) {
        for group in groups.iter().filter(|group| catalogue.volunteering.get(group).is_some()) {
            strongest = strongest.max(objection(catalogue, group, video)?);
        }
    }
    Ok(strongest)
}
