//! The downloads with an account whose site has not yet shown whether a guest gets them. They count as personal until it does.

use horahora_ledger::catalogue::Transaction;
use horahora_protocol::{Timestamp, VideoId, group::GroupId};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::clock;
use serde::{Deserialize, Serialize};

use super::{Audience, Protection};

/// Under [`PREFIX`]` ‖ video`. No restore needs them, because the admin is also offered to share these videos.
const CHECKS: Table<GuestCheck> = Table::named("meta");
const PREFIX: &[u8] = b"local/guest_checks/";
const FIRST_PAUSE_MS: u64 = 10 * 60_000;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct GuestCheck {
    pub(crate) video: VideoId,
    pub(crate) url: String,
    /// The default groups that get the video if it is public.
    pub(crate) groups: Vec<GroupId>,
    pub(crate) not_before: Timestamp,
    attempts: u32,
}

pub(crate) fn add(store: &Store, video: &VideoId, url: &str, groups: Vec<GroupId>) -> Result<(), StoreError> {
    let check = GuestCheck {
        video: video.clone(),
        url: url.to_owned(),
        groups,
        not_before: Timestamp::default(),
        attempts: 0,
    };
    store.put(&CHECKS, &key(video), &check)
}

pub(crate) fn of(store: &Store, video: &VideoId) -> Result<Option<GuestCheck>, StoreError> {
    store.get(&CHECKS, &key(video))
}

/// The next checks in the order of their videos.
pub(crate) fn page(
    store: &Store,
    after: Option<&VideoId>,
    limit: usize,
) -> Result<Vec<GuestCheck>, StoreError> {
    let rows = store.scan(&CHECKS, PREFIX, after.map(key).as_deref(), limit)?;
    Ok(rows.into_iter().map(|(_, check)| check).collect())
}

/// Counts an attempt. The growing pause keeps a video whose check always fails from taking the turns of the others.
pub(crate) fn postpone(store: &Store, video: &VideoId) -> Result<(), StoreError> {
    let Some(mut check) = of(store, video)? else { return Ok(()) };
    check.not_before =
        clock::now().plus_ms(clock::growing_pause_ms(FIRST_PAUSE_MS, clock::DAY_MS, check.attempts));
    check.attempts = check.attempts.saturating_add(1);
    store.put(&CHECKS, &key(video), &check)
}

pub(crate) fn end(store: &Store, video: &VideoId) -> Result<(), StoreError> {
    store.remove(&CHECKS, &key(video))
}

/// Adds to the batch that no check sends its video to this group.
pub(crate) fn forget_group(store: &Store, group: &GroupId, batch: &mut Batch) -> Result<(), StoreError> {
    for (key, mut check) in store.scan(&CHECKS, PREFIX, None, usize::MAX)? {
        check.groups.retain(|known| known != group);
        batch.put(&CHECKS, &key, &check);
    }
    Ok(())
}

/// Records that a guest has got a video. A user's narrower choice stays as it is.
pub(crate) fn note_public(audience: &Audience, video: &VideoId) -> Result<(), StoreError> {
    let records = audience.records();
    let mut tx = Transaction::begin(&audience.catalogue.store);
    if records.protection(video)? < Protection::MarkedPrivate && records.facts(video)?.limit.is_none() {
        records.change(video, &mut tx, |facts| facts.is_personal = false)?;
    }
    tx.commit()
}

fn key(video: &VideoId) -> Vec<u8> {
    [PREFIX, video.as_str().as_bytes()].concat()
}
