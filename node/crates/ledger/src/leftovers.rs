//! The remains of others' videos: copies that stayed on this node when their author withdrew them, or when their mirror ended.
//! They are in the local group, but are not this household's until an admin keeps them. Nobody has chosen the household
//! as their audience, so the verdicts and measures of their groups still apply.

use horahora_plan::mirror;
use horahora_protocol::{Cid, Timestamp, group::GroupId};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{CaptureRow, VideoRow},
};

use crate::{
    apply::publications,
    catalogue::{Catalogue, Version},
    group_mirrors::{is_made_for_others, is_requested},
    groups::Groups,
    keeping,
};

pub fn is_leftover(catalogue: &Catalogue, video: &VideoRow, version: &Version) -> Result<bool, StoreError> {
    let local = catalogue.groups().local();
    let is_in_group = |group: &GroupId| *group != local && catalogue.groups().role(group).is_some();
    if !version.groups.contains(&local) || version.groups.iter().any(is_in_group) {
        return Ok(false);
    }
    for capture in version.captures.iter().filter(|capture| capture.author == catalogue.me()) {
        if !catalogue.captures.is_made_for_others(&capture.id)? {
            return Ok(false);
        }
    }
    let is_pinned = keeping::is_pinned(&catalogue.store, &video.id)?;
    Ok(mirror::is_leftover(is_pinned, is_requested(&catalogue.store, &local, video)?))
}

/// The groups that decide whether a capture is shown. The local group is among them only for the household's own captures.
pub(crate) fn deciding_groups(
    store: &Store,
    groups: &Groups,
    (capture, row): (&Cid, &CaptureRow),
) -> Result<Vec<GroupId>, StoreError> {
    let (local, mut deciding) = (groups.local(), row.groups.clone());
    if deciding.contains(&local) && (row.by.is_some() || is_made_for_others(store, capture, &groups.me())?) {
        deciding.retain(|group| *group != local);
    }
    Ok(deciding)
}

/// The groups that a leftover has left, each with the time at which it entered. Empty for any other capture.
pub(crate) fn former_groups(
    store: &Store,
    batch: &Batch,
    groups: &Groups,
    (capture, row): (&Cid, &CaptureRow),
) -> Result<Vec<(GroupId, Timestamp)>, StoreError> {
    let mut former = Vec::new();
    if row.groups == [groups.local()] && deciding_groups(store, groups, (capture, row))?.is_empty() {
        let author = row.by.unwrap_or(groups.me());
        for view in groups.all() {
            former.extend(
                publications::entered(store, batch, (&view.id, &author), capture)?.map(|at| (view.id, at)),
            );
        }
    }
    Ok(former)
}
