//! The captures to which this node adds the news of their site.

use horahora_ledger::{catalogue::Catalogue, group_mirrors};
use horahora_protocol::Cid;
use horahora_storage::{
    db::StoreError,
    tables::{CaptureRow, VideoRow},
};

/// Those of a video, the preferred one first. A later capture of the household must not end the checks for a group.
pub(super) fn checked(catalogue: &Catalogue, video: &VideoRow) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
    let mut found = Vec::new();
    for (capture, row) in catalogue.captures.own(video)? {
        if !catalogue.captures.is_made_for_others(&capture)? || is_checked_copy(catalogue, &capture, &row)? {
            found.push((capture, row));
        }
    }
    found.sort_by_key(|(_, row)| (!is_household(catalogue, row), row.started));
    found.reverse();
    Ok(found)
}

/// Whether a capture is this node's continuation or mirrored copy, in a group that has no source to get its changes from.
pub(super) fn is_checked_copy(
    catalogue: &Catalogue,
    capture: &Cid,
    row: &CaptureRow,
) -> Result<bool, StoreError> {
    if row.by.is_some() || !catalogue.captures.is_made_for_others(capture)? {
        return Ok(false);
    }
    for group in row.groups.iter().filter(|group| **group != catalogue.groups().local()) {
        if !group_mirrors::relies_on_source(catalogue, group, capture)? {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(super) fn is_household(catalogue: &Catalogue, row: &CaptureRow) -> bool {
    row.groups == [catalogue.groups().local()]
}
