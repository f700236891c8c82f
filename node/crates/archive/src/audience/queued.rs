//! The videos and requests that are still to be compared with their groups.

use horahora_protocol::{Cid, VideoId, group::GroupId};
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::VideoRow,
};
use serde::{Deserialize, Serialize};

/// Under `group ‖ 0 ‖ time ‖ video` and `group ‖ 1 ‖ request`. The members see the videos in the order in which they arrive. They
/// get the captures before the requests, so that they do not download these videos again.
pub(crate) const MOVES: Table<Step> = Table::named("sharing_moves");

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Step {
    Video(VideoId),
    Request(Cid),
    /// A request whose link is no secret, as its site has shown.
    AnsweredRequest(Cid),
}

pub(crate) fn video_key(group: &GroupId, video: &VideoRow) -> Vec<u8> {
    [&group.to_bytes()[..], &[0], &video.added.0.to_be_bytes(), video.id.as_str().as_bytes()].concat()
}

pub(crate) fn request_key(group: &GroupId, request: &Cid) -> Vec<u8> {
    [&group.to_bytes()[..], &[1], &request.to_bytes()[..]].concat()
}

pub(super) fn queued_videos(store: &Store, group: &GroupId) -> Result<Vec<VideoId>, StoreError> {
    let steps = store.scan(&MOVES, &group.to_bytes(), None, usize::MAX)?.into_iter();
    Ok(steps.filter_map(|(_, step)| if let Step::Video(id) = step { Some(id) } else { None }).collect())
}
