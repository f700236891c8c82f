//! Applies entries that take captures and requests out of a group.

use horahora_protocol::{Cid, NodeId, VideoId, group::GroupId, withdrawal::Withdrawal};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Block, CAPTURES, CaptureRow, REQUEST_KEYS, VIDEOS, VideoRow},
};

use super::{
    recall::{RECALLS, Recalled},
    request_rows,
    requests::{canonical, find_after, put, source},
};
use crate::{
    audiences::{self, Choice, Facts},
    catalogue::{Catalogue, Transaction},
    feeds::repeats,
    keeping, subscriptions,
    volunteering::is_volunteered,
    withdrawals::Withdrawn,
};

/// Adds the effects of an entry by `author` in `group` to the transaction.
pub fn apply(
    catalogue: &Catalogue,
    (group, author): (&GroupId, &NodeId),
    withdrawal: &Withdrawal,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    for capture in &withdrawal.captures {
        withdraw_capture(catalogue, (group, author), capture, tx)?;
    }
    for request in &withdrawal.requests {
        Withdrawn::of(&catalogue.store, group, author).add_request(request, tx);
        subscriptions::record_withdrawal((group, author), request, tx);
        if *author == catalogue.me {
            make_request_local(catalogue, group, request, tx)?;
        }
        if subscriptions::requester(&catalogue.store, tx, group, request)? == Some(*author)
            && let Some(view) = catalogue.groups.get(group)
        {
            request_rows::remove(catalogue, &view, request, tx)?;
        }
    }
    Ok(())
}

/// Takes a video out of a group on this node. It belongs to the local group instead, so that the node's users still see it.
pub fn keep_out(catalogue: &Catalogue, group: &GroupId, video: &mut VideoRow, batch: &mut Batch) {
    Withdrawn::of(&catalogue.store, group, &catalogue.me).set_video(&video.id, true, batch);
    repeats::note_withheld(group, batch);
    replace(&mut video.groups, group, catalogue.groups.local());
}

/// No entry records that a capture left the local group, so a rebuild repeats that step. Captures that an earlier version put
/// into both groups have no recorded choice, and keep their viewers.
pub(super) fn repeat_move(
    catalogue: &Catalogue,
    row: &mut CaptureRow,
    batch: &Batch,
) -> Result<(), StoreError> {
    if row.groups.contains(&catalogue.groups.local())
        && audiences::get(&catalogue.store, batch, &row.video)?
            .is_none_or(|facts| facts.choice != Choice::None)
    {
        leave_local_group(catalogue, &mut row.groups);
    }
    Ok(())
}

/// The rules of a private group decide which users see its captures. The local group would show them to all.
fn leave_local_group(catalogue: &Catalogue, groups: &mut Vec<GroupId>) {
    let local = catalogue.groups.local();
    if groups.iter().any(|group| *group != local && !catalogue.groups.is_public(group)) {
        groups.retain(|group| *group != local);
    }
}

/// Records that a video has left a group with this capture, and returns whether it has. A further capture of the same node keeps
/// it there, such as the node's own import beside its mirrored capture.
pub(crate) fn note_leaving(
    catalogue: &Catalogue,
    (group, author): (&GroupId, &NodeId),
    (capture, id): (&Cid, &VideoId),
    batch: &mut Batch,
) -> Result<bool, StoreError> {
    let store = &catalogue.store;
    let video: Option<VideoRow> = store.get_after(batch, &VIDEOS, id.as_str().as_bytes())?;
    for other in video.iter().flat_map(VideoRow::all_captures).filter(|other| other != capture) {
        let row: Option<CaptureRow> = store.get_after(batch, &CAPTURES, &other.to_bytes())?;
        if row.is_some_and(|row| row.by.unwrap_or(catalogue.me) == *author && row.groups.contains(group)) {
            return Ok(false);
        }
    }
    Withdrawn::of(store, group, author).set_video(id, true, batch);
    Ok(true)
}

fn withdraw_capture(
    catalogue: &Catalogue,
    (group, author): (&GroupId, &NodeId),
    capture: &Cid,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let key = capture.to_bytes();
    let row = store.get_after(tx, &CAPTURES, &key)?;
    let Some(mut row) = row.filter(|row| row.by.unwrap_or(catalogue.me) == *author) else { return Ok(()) };
    let id = row.video.as_str().as_bytes().to_vec();
    let Some(mut video): Option<VideoRow> = store.get_after(tx, &VIDEOS, &id)? else { return Ok(()) };
    let is_known = Withdrawn::of(store, group, author).has_video(&row.video)?;
    let has_left = note_leaving(catalogue, (group, author), (capture, &row.video), tx)?;
    if row.by.is_none() {
        if has_left {
            keep_out(catalogue, group, &mut video, tx);
            tx.put_video(&video);
        }
        replace(&mut row.groups, group, catalogue.groups.local());
        // The entry is newer than a restored backup, whose record lacks the user's decision.
        if has_left
            && !is_known
            && !catalogue.captures.is_made_for_others(capture)?
            && let Some(facts) = audiences::get(store, tx, &row.video)?
        {
            audiences::put(
                &row.video,
                &Facts { choice: Choice::Private, marks_only_files: false, ..facts },
                tx,
            );
        }
        leave_local_group(catalogue, &mut row.groups);
    } else {
        row.groups.retain(|known| known != group);
    }
    if row.groups.is_empty() {
        if is_volunteered(catalogue, &video)? && !keeping::is_pinned(store, &video.id)? {
            // A volunteer stores the video only for the group.
            let video = row.video.clone();
            let revisions = row.revisions.clone();
            tx.put(&RECALLS, &key, &Recalled { capture: *capture, video, revisions });
            return catalogue.drop_capture(&key, &row, &row.revisions, tx);
        }
        let mut is_complete = false;
        for version in catalogue.captures.all_versions(&video)?.iter().filter(|version| version.has(capture))
        {
            is_complete = is_complete || catalogue.holdings.is_stored(version)?;
        }
        if !is_complete && !keeping::is_pinned(store, &video.id)? {
            return catalogue.drop_capture(&key, &row, &row.revisions, tx);
        }
        // The author cannot take a copy away from this node, but the node no longer passes it on.
        row.groups.push(catalogue.groups.local());
    }
    tx.put(&CAPTURES, &key, &row);
    catalogue.copies().move_own(capture, &row.groups);
    catalogue.announcer.request_pass();
    catalogue.update_shown(&row.video, tx)
}

fn make_request_local(
    catalogue: &Catalogue,
    group: &GroupId,
    request: &Cid,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let found = find_after(&catalogue.store, batch, request)?;
    let Some((key, mut row)) =
        found.filter(|(_, row)| row.id == *request && row.by.is_none_or(|by| by == catalogue.me))
    else {
        return Ok(());
    };
    let local = catalogue.groups.local();
    row.group = Some(local);
    put(batch, &key, &row);
    let Some(url) = source(&row.url) else { return Ok(()) };
    // Earlier versions stored the link without its group.
    for name in [canonical(&url, group), url.to_string()] {
        let known = catalogue.store.get_after(batch, &REQUEST_KEYS, name.as_bytes())?;
        if known.is_some_and(|Block(known)| known == key) {
            batch.remove(&REQUEST_KEYS, name.as_bytes());
            batch.put(&REQUEST_KEYS, canonical(&url, &local).as_bytes(), &Block(key.clone()));
        }
    }
    Ok(())
}

fn replace(groups: &mut Vec<GroupId>, old: &GroupId, new: GroupId) {
    groups.retain(|group| group != old && *group != new);
    groups.push(new);
}
