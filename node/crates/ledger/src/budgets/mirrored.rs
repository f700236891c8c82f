//! Recognises the videos and jobs that a group has only because it mirrors another group.

use horahora_protocol::group::GroupId;
use horahora_storage::{
    db::StoreError,
    tables::{JobRow, VideoRow},
};

use crate::catalogue::Catalogue;

/// Whether a group mirrors another one.
pub fn has_mirror(_: &Catalogue, _: &GroupId) -> Result<bool, StoreError> {
    Ok(false)
}

/// Whether every version of a video in a group is mirrored.
pub fn is_video(_: &Catalogue, _: &GroupId, _: &VideoRow) -> Result<bool, StoreError> {
    Ok(false)
}

/// Whether a job copies a video from a mirrored group.
#[must_use]
pub fn is_job(_: &JobRow) -> bool {
    false
}
