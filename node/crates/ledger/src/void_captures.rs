//! Takes captures out of a group when their entries stop counting. A stored one may be forged, or the last copy of its video.
//! So it leaves the catalogue, through which viewers and other nodes reach all data, but stays on the disk.

use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId,
    entry::Capture,
    group::GroupId,
    group_mirror::Original,
    void_copy::{Description, MAX_LINKS},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{CAPTURES, CaptureRow, JOBS, JobKey, JobRow, MANIFESTS, SUMMARIES, State, VIDEOS, summary_key},
};
use horahora_system::{clock, secrets::has_secret, source_url::check_link};
use serde::{Deserialize, Serialize};

use crate::{
    apply::{
        admission, listings,
        recall::{RECALLS, Recalled},
        requests,
    },
    catalogue::{Catalogue, Transaction},
    group_mirrors::is_requested,
};

/// Under `capture ‖ group`.
const HIDDEN: Table<HiddenCopy> = Table::named("hidden_copies");

/// The data of a void capture on this node. It may be incomplete.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct HiddenCopy {
    pub capture: Cid,
    pub group: GroupId,
    /// The void revisions. Earlier ones of the same capture may be valid.
    pub revisions: Vec<Cid>,
    pub description: Description,
    pub since: Timestamp,
}

/// Adds the changes to the transaction that undo a capture entry which no longer counts for its group. A `disputed` entry is
/// part of a conflicting history: its capture stays visible. The caller applies the capture's other entries again.
pub fn revert(
    catalogue: &Catalogue,
    group: &GroupId,
    writer: &NodeId,
    body: &Capture,
    disputed: bool,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let key = body.capture.to_bytes();
    // A capture that its author has withdrawn is no longer in the group.
    let is_applied = |row: &CaptureRow| {
        row.by.unwrap_or(catalogue.me) == *writer
            && row.groups.contains(group)
            && row.revisions.contains(&body.manifest)
    };
    let Some(mut row) = catalogue.store.get_after(tx, &CAPTURES, &key)?.filter(is_applied) else {
        return Ok(());
    };
    if disputed {
        row.disputed = true;
    } else if row.groups.len() > 1 {
        // Another group still needs the revisions.
        hide(catalogue, (group, writer), body, &row, &row.revisions, tx)?;
        row.groups.retain(|known| known != group);
        catalogue.copies().move_own(&body.capture, &row.groups);
    } else {
        hide(catalogue, (group, writer), body, &row, &[body.manifest], tx)?;
        tx.remove(&MANIFESTS, &body.manifest.to_bytes());
        tx.remove(&SUMMARIES, &summary_key(&body.capture, &body.manifest));
        row.revisions.retain(|revision| *revision != body.manifest);
    }
    tx.put(&CAPTURES, &key, &row);
    if row.revisions.is_empty() {
        drop_with_details(catalogue, &key, &row, tx)?;
    } else {
        catalogue.update_shown(&row.video, tx)?;
    }
    let listed = listed_link(catalogue, group, &row.video, tx)?.filter(|_| !disputed);
    listed.map_or(Ok(false), |url| queue_download(catalogue, group, (&row.video, &url), None, tx)).map(drop)
}

/// The link, title and tags of a video can be forged too. So its row goes with its only capture, and its listings add it again.
fn drop_with_details(
    catalogue: &Catalogue,
    key: &[u8],
    row: &CaptureRow,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let id = row.video.as_str().as_bytes();
    let listing = store.get_after(tx, &VIDEOS, id)?.map(|video| video.requests).unwrap_or_default();
    catalogue.drop_capture(key, row, &[], tx)?;
    if store.get_after(tx, &VIDEOS, id)?.is_some() {
        return Ok(());
    }
    // A listing queues no video that has a job.
    let job = JobKey::Capture { video: row.video.clone() }.text();
    if store.get_after(tx, &JOBS, job.as_bytes())?.is_some_and(|job| job.state.ended()) {
        tx.remove(&JOBS, job.as_bytes());
    }
    for request in &listing {
        if let Some((_, request)) = requests::find_after(store, tx, request)?
            && let Some(group) = request.group
        {
            listings::restore_videos(catalogue, &group, &request, tx)?;
        }
    }
    Ok(())
}

/// Ends the mark of a revision whose entry counts again.
pub(crate) fn clear(
    store: &Store,
    group: &GroupId,
    body: &Capture,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let key = key(&body.capture, group);
    let Some(mut copy) = store.get_after(batch, &HIDDEN, &key)? else { return Ok(()) };
    copy.revisions.retain(|revision| *revision != body.manifest);
    if copy.revisions.is_empty() {
        batch.remove(&HIDDEN, &key);
    } else {
        batch.put(&HIDDEN, &key, &copy);
    }
    Ok(())
}

/// The void captures of which this node has data.
pub fn hidden(store: &Store) -> Result<Vec<HiddenCopy>, StoreError> {
    Ok(store.scan(&HIDDEN, b"", None, usize::MAX)?.into_iter().map(|(_, copy)| copy).collect())
}

/// Leaves the data of a void capture to the garbage collector.
pub fn release(store: &Store, copy: &HiddenCopy) -> Result<(), StoreError> {
    let mut tx = Transaction::begin(store);
    let key = key(&copy.capture, &copy.group);
    let Some(HiddenCopy { capture, mut revisions, description, .. }) = store.get(&HIDDEN, &key)? else {
        return Ok(());
    };
    revisions.extend(store.get(&RECALLS, &capture.to_bytes())?.into_iter().flat_map(|old| old.revisions));
    tx.put(&RECALLS, &capture.to_bytes(), &Recalled { capture, video: description.video, revisions });
    tx.remove(&HIDDEN, &key);
    tx.commit()
}

/// Marks a copy that this node has reported, because a rebuild may have nothing else.
pub(crate) fn restore(
    store: &Store,
    (capture, group): (Cid, GroupId),
    description: &Description,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    if store.get_after(batch, &HIDDEN, &key(&capture, &group))?.is_none() {
        let revisions = vec![description.manifest];
        let copy =
            HiddenCopy { capture, group, revisions, description: description.clone(), since: clock::now() };
        batch.put(&HIDDEN, &key(&capture, &group), &copy);
    }
    Ok(())
}

/// Whether a video has a link from which every member may download it.
pub(crate) fn is_downloadable(video: &VideoId, url: &str) -> bool {
    video.site() != "upload" && url.starts_with("http") && !has_secret(url) && check_link(url).is_ok()
}

/// Whether a video's capture job has to be queued. One that was done after `since` has had its attempt.
#[must_use]
pub fn needs_download(job: Option<&JobRow>, since: Option<Timestamp>) -> bool {
    job.is_none_or(|job| job.state == State::Done && since.is_none_or(|since| job.updated < since))
}

/// Queues the download of a video unless the group has a capture. Returns whether it did.
pub(crate) fn queue_download(
    catalogue: &Catalogue,
    group: &GroupId,
    (id, url): (&VideoId, &str),
    since: Option<Timestamp>,
    tx: &mut Transaction,
) -> Result<bool, StoreError> {
    let store = &catalogue.store;
    let Some(mut video) = store.get_after(tx, &VIDEOS, id.as_str().as_bytes())? else { return Ok(false) };
    if catalogue.captures.has_in(&video, group, tx)? {
        return Ok(false);
    }
    let key = JobKey::Capture { video: id.clone() };
    let known = store.get_after(tx, &JOBS, key.text().as_bytes())?;
    let is_new = needs_download(known.as_ref(), since);
    let job = known.filter(|_| !is_new).unwrap_or_else(|| {
        JobRow::queued(key, Some(id.clone()), url.to_owned(), video.title.clone(), clock::now())
    });
    if video.manifest.is_none() && (is_new || job.state.ended()) && video.state != job.state {
        (video.state, video.code, video.reason) = (job.state, job.code, job.reason.clone());
        video.poster = false;
        catalogue.put_video(tx, &video);
    }
    if is_new {
        job.put(tx);
        admission::update_video(store, &catalogue.approvals, tx, None, id)?;
    }
    Ok(is_new)
}

/// The link of a video that a request of the group lists, if this node shares the group's work.
fn listed_link(
    catalogue: &Catalogue,
    group: &GroupId,
    id: &VideoId,
    batch: &Batch,
) -> Result<Option<String>, StoreError> {
    let takes_part = catalogue.groups.get(group).is_some_and(|view| catalogue.groups.takes_part(&view));
    let video = catalogue.store.get_after(batch, &VIDEOS, id.as_str().as_bytes())?;
    let Some(video) = video.filter(|video| takes_part && is_downloadable(id, &video.url)) else {
        return Ok(None);
    };
    Ok(is_requested(&catalogue.store, group, &video)?.then_some(video.url))
}

/// Marks these revisions as void, if this node has data of their capture.
fn hide(
    catalogue: &Catalogue,
    (group, author): (&GroupId, &NodeId),
    body: &Capture,
    row: &CaptureRow,
    void: &[Cid],
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let capture = body.capture;
    let known = store.get_after(batch, &HIDDEN, &key(&capture, group))?;
    // The count of a complete revision gives way to that of the next, so any data is enough.
    let mut has_data = known.is_some();
    for revision in &row.revisions {
        has_data |= catalogue.holdings.get(revision)?.blobs > 0 || catalogue.blobs().has(revision);
    }
    if !has_data || body.original.is_empty() {
        return Ok(());
    }
    let (mut revisions, mut listing) =
        known.map_or_else(Default::default, |copy| (copy.revisions, copy.description.requests));
    revisions.retain(|revision| !void.contains(revision));
    revisions.extend(void);
    for request in store
        .get_after(batch, &VIDEOS, row.video.as_str().as_bytes())?
        .iter()
        .flat_map(|video| &video.requests)
    {
        let is_ours = requests::find(store, request)?.is_some_and(|(_, row)| row.group == Some(*group));
        listing.extend((is_ours && !listing.contains(request)).then_some(*request));
    }
    listing.truncate(MAX_LINKS);
    let summary = body.summary.as_ref();
    let description = Description {
        author: *author,
        original: Original { group: *group, capture, author: *author, after: Timestamp::default() },
        manifest: body.manifest,
        video: row.video.clone(),
        url: Some(body.source_url.clone()).filter(|url| is_downloadable(&row.video, url)),
        title: summary.map(|summary| summary.title.clone()).unwrap_or_default(),
        duration_ms: summary.map_or(0, |summary| summary.duration_ms),
        files: body.original.iter().take(MAX_LINKS).copied().collect(),
        requests: listing,
    };
    let copy = HiddenCopy { capture, group: *group, revisions, description, since: clock::now() };
    batch.put(&HIDDEN, &key(&capture, group), &copy);
    Ok(())
}

fn key(capture: &Cid, group: &GroupId) -> Vec<u8> {
    [capture.to_bytes(), group.to_bytes()].concat()
}
