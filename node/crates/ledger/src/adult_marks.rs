//! The marks with which moderators and uploaders declare a video adult.
//!
//! Each decision is a row, which the log of decisions carries, and an entry in the groups of the video. `rules`
//! computes the result from both, and `repeats` carries marks into the groups that get a video later.

use horahora_protocol::{
    Timestamp, VideoId,
    entry::{Body, Entry},
    group::{GroupId, Role},
    moderation::AdultMark,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{CaptureRow, VideoRow},
};
use horahora_system::{boxed, clock};

use crate::{
    catalogue::Catalogue,
    feeds::{Feeds, FeedsError},
};

pub mod repeats;
mod rules;

use rules::{Marks, Reader};

/// Under the videos' IDs. The marks of a group stay when this node leaves it, because its videos can stay too.
const MARKS: Table<Marks> = Table::named("adult_marks");
/// The latest decision of this node, under the videos' IDs. Entries of the local group would be missing in the backups at members.
const DECISIONS: Table<AdultMark> = Table::named("adult_decisions");

/// Whether the mark of a moderator or an uploader is in effect on this node.
pub fn is_marked(catalogue: &Catalogue, video: &VideoId) -> Result<bool, StoreError> {
    Ok(marks_of(catalogue, video)?.is_marked(reader(catalogue)))
}

/// Whether a mark is in effect on this node, and was set at this time or later.
pub fn is_marked_since(catalogue: &Catalogue, video: &VideoId, since: Timestamp) -> Result<bool, StoreError> {
    Ok(marks_of(catalogue, video)?.is_marked_since(reader(catalogue), since))
}

/// Marks a video or clears its marks, on this node and in the groups in which this node may do that.
///
/// # Errors
/// If the entries could not be written.
#[boxed]
pub async fn decide(
    feeds: &Feeds,
    catalogue: &Catalogue,
    video: &VideoRow,
    is_adult: bool,
) -> Result<(), FeedsError> {
    let marks = marks_of(catalogue, &video.id)?;
    let mut groups = feeds.writable().await;
    groups.retain(|group| *group != catalogue.groups().local());
    let is_done = if is_adult {
        let mut places = catalogue.groups_of_video(video)?;
        places.extend(catalogue.captures.of(video)?.iter().flat_map(|(_, row)| groups_of(feeds, row)));
        groups.retain(|group| places.contains(group));
        marks.own_mark(reader(catalogue)).is_some()
    } else {
        let is_admin = |group: &GroupId| catalogue.groups().role(group) == Some(Role::Admin);
        groups.retain(|group| marks.can_clear(*group, catalogue.me(), is_admin(group)));
        groups.is_empty() && !marks.is_marked(reader(catalogue))
    };
    if is_done {
        return Ok(());
    }
    let at = catalogue.approvals().after_appointments(&groups, marks.next_time(clock::now()))?;
    let mark = AdultMark { v: 1, at, video: video.id.clone(), is_adult, is_repeated: false };
    let key = video.id.as_str().as_bytes();
    feeds
        .publish(&groups, Body::AdultMark(mark.clone()), |_, tx| tx.put(&DECISIONS, key, &mark))
        .await
        .map(drop)
}

pub(crate) fn apply(
    store: &Store,
    entry: &Entry,
    role: Role,
    mark: &AdultMark,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let key = mark.video.as_str().as_bytes();
    let mut marks = store.get_after(batch, &MARKS, key)?.unwrap_or_default();
    marks.record(entry.group, entry.node, role, mark);
    batch.put(&MARKS, key, &marks);
    Ok(())
}

/// Removes everything that the writer has stated about the video in the entry's group.
pub(crate) fn undo(
    store: &Store,
    entry: &Entry,
    mark: &AdultMark,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let key = mark.video.as_str().as_bytes();
    let Some(mut marks) = store.get_after(batch, &MARKS, key)? else { return Ok(()) };
    marks.forget(entry.group, entry.node);
    batch.put(&MARKS, key, &marks);
    Ok(())
}

/// Whether an earlier mark has named the video in this group.
pub(crate) fn is_known_in(store: &Store, group: &GroupId, video: &VideoId) -> Result<bool, StoreError> {
    Ok(store.get(&MARKS, video.as_str().as_bytes())?.is_some_and(|marks| marks.has_group(*group)))
}

fn marks_of(catalogue: &Catalogue, video: &VideoId) -> Result<Marks, StoreError> {
    let key = video.as_str().as_bytes();
    let mut marks = catalogue.store.get(&MARKS, key)?.unwrap_or_default();
    marks.narrow_early_clearings(|group, node| catalogue.approvals().appointed_at(group, node))?;
    if let Some(own) = catalogue.store.get(&DECISIONS, key)? {
        marks.record(catalogue.groups().local(), catalogue.me(), Role::Admin, &own);
    }
    Ok(marks)
}

fn reader(catalogue: &Catalogue) -> Reader {
    Reader { me: catalogue.me(), local: catalogue.groups().local() }
}

/// The captures of the first release have no group, and are in the node's own public one.
fn groups_of(feeds: &Feeds, capture: &CaptureRow) -> Vec<GroupId> {
    if capture.groups.is_empty() && capture.by.is_none() {
        vec![feeds.home()]
    } else {
        capture.groups.clone()
    }
}
