//! Uploads and imports with the audience "only me": in the local group, only their owners and the admins see them.

use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId, entry::Body, step_limit::StepLimit, viewers::Owners,
    withdrawal::PrivateMark,
};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::boxed;

use super::{
    feeds::{Feeds, FeedsError, membership},
    narrowings,
};

/// The owners, under a video's ID, the ID of an import or the hash in a [`PrivateMark`].
/// Several users can upload the same file. Without any, only admins
/// see the video.
pub const SOLE_VIEWERS: Table<Vec<NodeId>> = Table::named("sole_viewers");
/// Even with the longest IDs, an entry stays within its size limit.
const VIDEOS_PER_ENTRY: StepLimit = StepLimit::new("videos of sole viewers", 50, 1..=3);

/// The owners of a video, if it is limited to them.
pub fn of(store: &Store, video: &VideoId) -> Result<Option<Vec<NodeId>>, StoreError> {
    match store.get(&SOLE_VIEWERS, video.as_str().as_bytes())? {
        None => store.get(&SOLE_VIEWERS, &PrivateMark::only_me(video).video.to_bytes()),
        owners => Ok(owners),
    }
}

/// The time at which a video was last limited to its owners. Zero if it is not limited.
pub fn limited_at(store: &Store, video: &VideoId) -> Result<Timestamp, StoreError> {
    match of(store, video)? {
        Some(_) => store.decisions().time_of(&SOLE_VIEWERS, video.as_str().as_bytes()),
        None => Ok(Timestamp::default()),
    }
}

/// Whether the videos of an import are limited to the admins.
pub fn has_import(store: &Store, request: &Cid) -> Result<bool, StoreError> {
    Ok(store.get(&SOLE_VIEWERS, &request.to_bytes())?.is_some())
}

/// Lets the groups of a video decide again who sees it.
pub fn clear(video: &VideoId, batch: &mut Batch) {
    batch.remove(&SOLE_VIEWERS, video.as_str().as_bytes());
    batch.remove(&SOLE_VIEWERS, &PrivateMark::only_me(video).video.to_bytes());
}

/// Limits a video to the admins if the mark is one for "only me". Its hash does not show that, so every mark gets a row.
pub(crate) fn note_mark(mark: &PrivateMark, batch: &mut Batch) {
    batch.put(&SOLE_VIEWERS, &mark.video.to_bytes(), &Vec::new());
}

/// Sets the owners of videos, or ends their limit with `None`. An entry records this, because the videos would be visible to
/// all users after the loss of the database otherwise.
#[boxed]
pub async fn set(feeds: &Feeds, videos: &[VideoId], users: Option<Vec<NodeId>>) -> Result<(), FeedsError> {
    let groups = [membership::local_group(feeds).await?];
    for videos in videos.chunks(VIDEOS_PER_ENTRY.get()) {
        let body = Owners { v: 1, videos: videos.to_vec(), users: users.clone() };
        let mut narrowed = Vec::new();
        for video in videos.iter().filter(|_| users.is_some()) {
            let is_archived = feeds.catalogue.video(video)?.is_some_and(|row| row.manifest.is_some());
            narrowed.extend((is_archived && of(&feeds.catalogue.store, video)?.is_none()).then_some(video));
        }
        let publish = feeds.publish(&groups, Body::Owners(body.clone()), |_, tx| {
            apply(&body, tx);
            for video in &narrowed {
                narrowings::note(video, tx);
            }
        });
        publish.await?;
    }
    Ok(())
}

/// Limits an import, and the videos that it finds from now on, to the admins.
pub fn add_import(request: &Cid, batch: &mut Batch) {
    batch.put(&SOLE_VIEWERS, &request.to_bytes(), &Vec::new());
}

pub(super) fn apply(body: &Owners, batch: &mut Batch) {
    for video in &body.videos {
        match &body.users {
            Some(users) => batch.put(&SOLE_VIEWERS, video.as_str().as_bytes(), users),
            None => clear(video, batch),
        }
    }
}
