//! Applies the listings of members: this node then also wants their videos.
//!
//! A listing can arrive before its request, or before this node shares the group's work. All listings are therefore recorded under
//! their request, and applied again in steps when it gets a row.

use horahora_protocol::{
    Cid, Timestamp,
    entry::{Body, Entry, Listed, Listing},
    group::GroupId,
    request::RequestStatus,
    step_limit::StepLimit,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{
        Block, Code, ENTRIES, JOBS, JobKey, JobRow, REQUEST_KEYS, REQUESTS, RequestRow, State, VIDEOS,
        VideoRow,
    },
};
use horahora_system::clock;
use serde::{Deserialize, Serialize};

use super::{admission, requests};
use crate::{
    catalogue::{Catalogue, Transaction, creators::introduce, site_states},
    events::Event,
    group_mirrors,
    groups::{View, key_of},
    stored_entries::StoredEntry,
    subscriptions,
    withdrawals::GroupWithdrawals,
};

/// The keys of the listings that count, under `group ‖ l ‖ request ‖ whether it is an inner part ‖ key`. The ends come first, so
/// that a finished listing is not repeated.
const LISTINGS: Table<Block> = Table::named("subscriptions");
/// The requests whose listings are not all applied, under [`UNFINISHED_PREFIX`]` ‖ request`.
const UNFINISHED: Table<Unfinished> = Table::named("subscriptions");
const UNFINISHED_PREFIX: &[u8] = b"unfinished/";
/// Number of videos in one transaction. Each needs about 25 kB of memory until it is written.
const STEP_VIDEOS: StepLimit = StepLimit::new("applied videos of listings", 1_000, 1..=4);

#[derive(Debug, Serialize, Deserialize)]
struct Unfinished {
    group: GroupId,
    request: Cid,
    /// The key of the last applied row in [`LISTINGS`].
    after: Block,
}

/// Applies a new entry.
pub(crate) fn apply(
    catalogue: &Catalogue,
    view: &View,
    entry: &Entry,
    listing: &Listing,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    record(entry, listing, tx);
    if catalogue.groups.takes_part(view) { add_videos(catalogue, entry, listing, false, tx) } else { Ok(()) }
}

/// Records an entry whose videos this node has just added itself, unless another row has replaced theirs meanwhile.
pub(crate) fn apply_own(
    catalogue: &Catalogue,
    entry: &Entry,
    listing: &Listing,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    record(entry, listing, tx);
    let found = requests::find_after(&catalogue.store, tx, &listing.request)?;
    if found.is_some_and(|(_, row)| row.id != listing.request) {
        add_videos(catalogue, entry, listing, true, tx)
    } else {
        Ok(())
    }
}

/// Adds the videos of a listing that this node writes without having read a source.
pub fn add_own(
    catalogue: &Catalogue,
    entry: &Entry,
    listing: &Listing,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    add_videos(catalogue, entry, listing, false, tx)
}

pub(crate) fn record(entry: &Entry, listing: &Listing, batch: &mut Batch) {
    batch.put(&LISTINGS, &key(entry, listing), &Block(key_of(entry)));
}

/// Applies the listings of a request until the transaction is full. [`apply_next`] continues with the others.
pub(super) fn apply_again(
    catalogue: &Catalogue,
    group: &GroupId,
    request: &Cid,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    resume(catalogue, Unfinished { group: *group, request: *request, after: Block(Vec::new()) }, tx)
}

/// Applies the next listings of a long request. Returns false if there are none. The position is written together with their
/// effects, so a crash loses nothing.
pub fn apply_next(catalogue: &Catalogue) -> Result<bool, StoreError> {
    let next = || catalogue.store.scan(&UNFINISHED, UNFINISHED_PREFIX, None, 1).map(|mut rows| rows.pop());
    if next()?.is_none() {
        return Ok(false);
    }
    let mut tx = Transaction::begin(&catalogue.store);
    next()?.map_or(Ok(()), |(_, unfinished)| resume(catalogue, unfinished, &mut tx))?;
    tx.commit()?;
    Ok(true)
}

/// Undoes an entry that no longer counts.
pub(crate) fn undo(
    catalogue: &Catalogue,
    entry: &Entry,
    listing: &Listing,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    tx.remove(&LISTINGS, &key(entry, listing));
    let Some(row) = row_of(catalogue, &entry.group, &listing.request, tx)?.map(|(_, row)| row) else {
        return Ok(());
    };
    remove_videos(catalogue, &row, &listing.items, tx)?;
    restore_videos(catalogue, &entry.group, &row, tx)
}

/// Removes the videos that only the listings of `request` have added to a row.
pub(super) fn detach(
    catalogue: &Catalogue,
    group: &GroupId,
    request: &Cid,
    row: &RequestRow,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let mut count = 0;
    for (_, Block(entry_key)) in
        catalogue.store.scan_after(tx, &LISTINGS, &subscriptions::key(group, b'l', &[request]))?
    {
        let Some((_, listing)) = read(&catalogue.store, tx, &entry_key)? else { continue };
        remove_videos(catalogue, row, &listing.items, tx)?;
        count += listing.items.len();
        if count >= STEP_VIDEOS.get() {
            count = 0;
            tx.commit()?;
        }
    }
    restore_videos(catalogue, group, row, tx)
}

/// Removes the records that earlier versions had for the same purpose.
pub(crate) fn remove_old_records(store: &Store, batch: &mut Batch) -> Result<(), StoreError> {
    for prefix in [b"early/".as_slice(), UNFINISHED_PREFIX] {
        for (key, _) in store.scan(&REQUEST_KEYS, prefix, None, usize::MAX)? {
            batch.remove(&REQUEST_KEYS, &key);
        }
    }
    Ok(())
}

/// Marks the subscriptions to new uploads that an earlier version took for single videos, because another member had listed them.
pub(crate) fn mark_lists(store: &Store) -> Result<(), StoreError> {
    let mut batch = Batch::default();
    for (key, row) in store.readable(&REQUESTS)? {
        let is_in_doubt = !row.is_list() && requests::options_of(&row).since.is_some();
        let Some(group) = row.group.filter(|_| is_in_doubt) else { continue };
        let prefix = subscriptions::key(&group, b'l', &[&row.id]);
        for (_, Block(entry_key)) in store.scan(&LISTINGS, &prefix, None, usize::MAX)? {
            if read(store, &batch, &entry_key)?.is_some_and(|(_, listing)| names_list(&listing)) {
                requests::put(&mut batch, &key, &RequestRow { list: true, ..row });
                break;
            }
        }
    }
    if batch.is_empty() { Ok(()) } else { store.write(batch) }
}

fn resume(catalogue: &Catalogue, mut unfinished: Unfinished, tx: &mut Transaction) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let marker = unfinished_key(&unfinished.request);
    let mut rows = store.scan_after(
        tx,
        &LISTINGS,
        &subscriptions::key(&unfinished.group, b'l', &[&unfinished.request]),
    )?;
    rows.retain(|(key, _)| *key > unfinished.after.0);
    let mut count = 0;
    for (key, Block(entry_key)) in rows {
        // Known videos add nothing to the transaction, but reading them takes time too.
        if count > 0 && (tx.is_full() || count >= STEP_VIDEOS.get()) {
            tx.put(&UNFINISHED, &marker, &unfinished);
            return Ok(());
        }
        if let Some((entry, listing)) = read(store, tx, &entry_key)? {
            add_videos(catalogue, &entry, &listing, true, tx)?;
            count += listing.items.len().max(1);
        }
        unfinished.after = Block(key);
    }
    if store.get_after(tx, &UNFINISHED, &marker)?.is_some() {
        tx.remove(&UNFINISHED, &marker);
    }
    Ok(())
}

/// With `is_repeat`, the listing may have been applied before, so only what is missing is added.
fn add_videos(
    catalogue: &Catalogue,
    entry: &Entry,
    listing: &Listing,
    is_repeat: bool,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let group = &entry.group;
    let Some((key, before)) = row_of(catalogue, group, &listing.request, tx)? else { return Ok(()) };
    if before.stand == RequestStatus::Removed {
        return Ok(());
    }
    let mut row = before.clone();
    row.title =
        if is_repeat { row.title.or(listing.title.clone()) } else { listing.title.clone().or(row.title) };
    row.list |= names_list(listing);
    let withdrawn = if is_repeat {
        GroupWithdrawals::with_former(catalogue, group)?
    } else {
        GroupWithdrawals::default()
    };
    // Files on this node's disk are not available to other nodes.
    for item in listing.items.iter().filter(|item| !requests::is_local(&item.url)) {
        let known: Option<VideoRow> = store.get_after(tx, &VIDEOS, item.video.as_str().as_bytes())?;
        let is_listed = known.as_ref().is_some_and(|video| video.requests.contains(&row.id));
        if !(is_repeat && is_listed || known.is_none() && withdrawn.has_video(&item.video)?) {
            add_video(catalogue, entry, &mut row, item, known, tx)?;
        }
    }
    if row.count > before.count {
        requests::note_more_videos(&mut row, Some(listing.n), clock::now());
    }
    let at = entry.at.min(clock::now());
    if listing.last && (!is_repeat || row.next_at < at) {
        let news = std::mem::take(&mut row.news);
        requests::schedule_next_listing(&mut row, at, news);
    }
    if listing.last {
        row.listings = row.listings.max(listing.n.saturating_add(1));
        if !lacks_wanted_videos(catalogue, group, &row, listing, tx)? {
            catalogue.close(tx, &JobKey::List { request: row.id, n: listing.n })?;
        }
    }
    if row != before {
        requests::put(tx, &key, &row);
    }
    catalogue.events.emit(Event::Request(row.id));
    Ok(())
}

/// Whether this is the first listing of a member that subscribed with narrower options, and did not know the row's request.
fn lacks_wanted_videos(
    catalogue: &Catalogue,
    group: &GroupId,
    row: &RequestRow,
    listing: &Listing,
    batch: &Batch,
) -> Result<bool, StoreError> {
    match catalogue.groups.get(group).filter(|_| listing.n == 0 && listing.request != row.id) {
        Some(view) => subscriptions::began_narrower(&catalogue.store, batch, &view, &listing.request),
        None => Ok(false),
    }
}

fn add_video(
    catalogue: &Catalogue,
    entry: &Entry,
    row: &mut RequestRow,
    item: &Listed,
    known: Option<VideoRow>,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let (store, group) = (&catalogue.store, &entry.group);
    let now = clock::now();
    let title = item.title.clone().unwrap_or_else(|| item.video.to_string());
    let mut video =
        known.unwrap_or_else(|| VideoRow::queued(item.video.clone(), title.clone(), item.url.clone(), now));
    if !video.groups.contains(group) {
        video.groups.push(*group);
    }
    requests::add_video(store, row, &mut video, tx)?;
    introduce(store, &mut video, item.title.as_deref(), item.about.as_ref(), tx)?;
    let job = JobKey::Capture { video: item.video.clone() };
    let known_job: Option<JobRow> = store.get_after(tx, &JOBS, job.text().as_bytes())?;
    // The item of a dead link has no title.
    if item.title.is_some()
        && video.manifest.is_none()
        && let Some(failed) = known_job.as_ref().filter(|job| has_failed_before(job, entry.at.min(now)))
    {
        let mut again = failed.clone();
        (again.state, again.code, again.reason) = (State::Queued, None, None);
        (again.attempts, again.not_before, again.updated) = (0, Timestamp::default(), now);
        again.put(tx);
        (video.state, video.code, video.reason) = (State::Queued, None, None);
    }
    site_states::mark(store, &mut video, tx)?;
    catalogue.put_video(tx, &video);
    if known_job.as_ref().is_none_or(group_mirrors::gives_way)
        && !catalogue.captures.has_in(&video, group, tx)?
    {
        JobRow::queued(job, Some(item.video.clone()), item.url.clone(), title, now).put(tx);
    }
    admission::update_video(store, &catalogue.approvals, tx, Some(row), &item.video)
}

/// Whether a site has refused a download before a member listed its video at `listed_at`. Each member ends its own job, and the
/// one that retries may have no disk space, so its listing starts the job again for the others.
fn has_failed_before(job: &JobRow, listed_at: Timestamp) -> bool {
    job.state.ended()
        && job.updated < listed_at
        && job.code.is_some_and(|code| code.is_withheld() || code == Code::ExtractorBroken)
        && !requests::is_local(&job.url)
        && group_mirrors::group_of_job(job).is_none()
}

fn remove_videos(
    catalogue: &Catalogue,
    row: &RequestRow,
    items: &[Listed],
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let removed = RequestRow { stand: RequestStatus::Removed, ..row.clone() };
    for Listed { video: id, .. } in items {
        let read = |tx: &Transaction| store.get_after(tx, &VIDEOS, id.as_str().as_bytes());
        if read(tx)?.is_some_and(|video| video.requests.contains(&row.id)) {
            admission::update_video(store, &catalogue.approvals, tx, Some(&removed), id)?;
            requests::note_dropped(&[row.id], id, tx);
            if let Some(mut video) = read(tx)? {
                video.requests.retain(|request| *request != row.id);
                tx.put_video(&video);
            }
        }
    }
    Ok(())
}

/// Applies the listings of the row's subscription again, because they may name videos that were just removed.
pub(crate) fn restore_videos(
    catalogue: &Catalogue,
    group: &GroupId,
    row: &RequestRow,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let source = subscriptions::source_of(store, tx, group, &row.id)?;
    let Some((view, source)) = catalogue.groups.get(group).zip(source) else { return Ok(()) };
    for request in subscriptions::of_source(store, tx, &view, &source)?.iter().flat_map(|one| &one.requests) {
        let unfinished = Unfinished { group: *group, request: request.id, after: Block(Vec::new()) };
        tx.put(&UNFINISHED, &unfinished_key(&request.id), &unfinished);
    }
    Ok(())
}

/// The row for a request that counts in this group.
fn row_of(
    catalogue: &Catalogue,
    group: &GroupId,
    request: &Cid,
    batch: &Batch,
) -> Result<Option<(Vec<u8>, RequestRow)>, StoreError> {
    let found = requests::find_after(&catalogue.store, batch, request)?;
    Ok(found.filter(|(_, row)| row.group.is_none_or(|of| of == *group)))
}

/// Whether a listing shows that its source is a list, although it may have one video or none. The first listing of a single video
/// has that video's title.
fn names_list(listing: &Listing) -> bool {
    let has_other_title = |item: &Listed| item.title != listing.title;
    let is_no_video = listing.items.is_empty() || listing.n == 0 && listing.items.iter().any(has_other_title);
    listing.last && listing.title.is_some() && is_no_video
}

fn read(store: &Store, batch: &Batch, entry_key: &[u8]) -> Result<Option<(Entry, Listing)>, StoreError> {
    let blocks = store.get_after(batch, &ENTRIES, entry_key)?;
    Ok(match blocks.and_then(|blocks| StoredEntry::decode(&blocks, |_| true)) {
        Some(StoredEntry { entry, body: Body::Listing(listing), .. }) => Some((entry, listing)),
        _ => None,
    })
}

fn key(entry: &Entry, listing: &Listing) -> Vec<u8> {
    [
        subscriptions::key(&entry.group, b'l', &[&listing.request]),
        vec![u8::from(!listing.last)],
        key_of(entry),
    ]
    .concat()
}

fn unfinished_key(request: &Cid) -> Vec<u8> {
    [UNFINISHED_PREFIX, &request.to_bytes()].concat()
}
