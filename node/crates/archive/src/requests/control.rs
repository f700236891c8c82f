//! Starts the listings of known sources: regularly for followed ones, and on request.

use std::sync::Arc;

use horahora_ledger::apply::{
    admission::pause,
    requests::{FULL_PASS, MAX_INTERVAL_MS, is_local, list_job, options_of, put},
};
use horahora_protocol::{Timestamp, request::RequestStatus};
use horahora_sources::of_link;
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{Code, JOBS, JobRow, REQUESTS, RequestRow, State},
};
use horahora_system::clock::{self, DAY_MS};

use super::{FollowedSources, checks::CheckPlanner, is_followed};
use crate::jobs::{Jobs, ListCount};

/// The reason for another listing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    /// The source is followed, or its last listing had a gap.
    Schedule,
    /// A user has added the link again.
    Request,
    /// A user retries the request, so the whole list is read.
    Retry,
    /// Earlier listings have left out videos that are wanted now, so the whole list is read from its start.
    WiderOptions,
}

/// Keeps starting the listings and checks of followed sources.
pub(super) async fn follow(store: Store, jobs: Jobs, checks: Arc<CheckPlanner>, followed: FollowedSources) {
    let mut ticks = tokio::time::interval(checks.tick());
    loop {
        ticks.tick().await;
        if let Err(error) = start_due(&store, &jobs, &checks, &followed, clock::now()).await {
            tracing::error!("could not check which followed sources are due: {error}");
        }
    }
}

/// Adds a listing or a quick check for each followed source that is due.
async fn start_due(
    store: &Store,
    jobs: &Jobs,
    checks: &CheckPlanner,
    followed: &FollowedSources,
    now: Timestamp,
) -> Result<(), StoreError> {
    let (mut listed, mut all) = (Vec::new(), Vec::new());
    for (key, row) in followed.all()? {
        all.extend(is_followed(&row).then(|| row.clone()));
        if awaits_first_listing(store, &row, now)? {
            list_again(store, jobs, &key, Cause::Schedule)?;
            continue;
        }
        if !is_followed(&row) && (!row.is_list() || ListCount::of(store, &row.id)?.is_none()) {
            continue;
        }
        let job: Option<JobRow> = store.get(&JOBS, list_job(&row).key.text().as_bytes())?;
        // If another member listed the source first, this node has no job for it yet.
        if job.is_some_and(|job| !job.state.ended()) {
            // A large source takes hours, and a failing listing days. New uploads can be deleted before its end.
            listed.extend(is_followed(&row).then_some(row));
            continue;
        }
        let tool = jobs.ytdlp_version().filter(|_| row.stand == RequestStatus::Active);
        if is_due(&row, now) || tool.map_or(Ok(false), |tool| ListCount::take_due(store, &row, now, &tool))? {
            list_again(store, jobs, &key, Cause::Schedule)?;
        } else if is_followed(&row) {
            listed.push(row);
        }
    }
    checks.check_due(&listed, now).await?;
    checks.retry_new_videos(all, now).await
}

/// Whether a source that has never been read is due for another attempt. It may have been empty or private. The delay is the age
/// of the request, so it doubles.
fn awaits_first_listing(store: &Store, row: &RequestRow, now: Timestamp) -> Result<bool, StoreError> {
    let is_unread = row.next_at.0 == 0 && row.stand == RequestStatus::Active && options_of(row).follow;
    if !is_unread || (row.count > 0 && !row.is_list()) || is_local(&row.url) || of_link(&row.url).is_some() {
        return Ok(false);
    }
    let job: Option<JobRow> = store.get(&JOBS, list_job(row).key.text().as_bytes())?;
    Ok(job.filter(|job| job.state.ended() && job.state != State::Done).is_some_and(|job| {
        now.ms_since(job.updated) >= job.updated.ms_since(row.at).clamp(DAY_MS, MAX_INTERVAL_MS)
    }))
}

/// Lists a source again, because it is followed or because somebody asked for it.
pub(super) fn list_again(store: &Store, jobs: &Jobs, key: &[u8], cause: Cause) -> Result<(), StoreError> {
    let _changing = store.changing();
    let Some(mut row): Option<RequestRow> = store.get(&REQUESTS, key)? else { return Ok(()) };
    let previous = jobs.queue().get(&list_job(&row).key)?.filter(|job| job.state != State::Done);
    let is_open = previous.as_ref().is_some_and(|job| !job.state.ended());
    if cause == Cause::Retry && is_open && (row.listings - 1).is_multiple_of(FULL_PASS) {
        return Ok(());
    }
    // The position belongs to an unfinished listing of this node, unless another member has finished that.
    if previous.is_none() || cause == Cause::WiderOptions {
        row.reached = 0;
    }
    row.listings = next_number(&row, cause).saturating_add(1);
    row.by_itself = cause == Cause::Schedule;
    if !row.by_itself {
        row.repeated_at = Some(clock::now());
    }
    if row.next_at.0 > 0 {
        // If this listing fails, the next one is at least a day away, because the source may be gone for good.
        row.next_at = clock::now().plus_ms(row.interval_ms.clamp(DAY_MS, MAX_INTERVAL_MS));
    }
    let (mut batch, mut listing) = (Batch::default(), list_job(&row));
    if row.stand == RequestStatus::Paused {
        pause(&mut listing);
    }
    // Only the latest listing is resumed. Other earlier ones end when they run, which also ends their claims.
    if let Some(paused) = previous.filter(|job| job.code == Some(Code::Paused)) {
        paused.done(clock::now()).put(&mut batch);
    }
    put(&mut batch, key, &row);
    if let Some(check) = jobs.queue().get(&listing.key)? {
        // The listing replaces a quick check that waits.
        check.done(clock::now()).put(&mut batch);
    }
    listing.put(&mut batch);
    store.write(batch)?;
    jobs.wake();
    Ok(())
}

/// The number of the next listing, which also determines how far it reads.
fn next_number(row: &RequestRow, cause: Cause) -> u32 {
    let is_whole =
        cause == Cause::WiderOptions || (cause == Cause::Retry && row.is_list() && !is_local(&row.url));
    row.listings.checked_next_multiple_of(FULL_PASS).filter(|_| is_whole).unwrap_or(row.listings)
}

/// Records that a user repeats a request. A listing that still waits then outranks the deletions so far.
pub(super) fn note_repetition(store: &Store, key: &[u8]) -> Result<(), StoreError> {
    let _changing = store.changing();
    let Some(row): Option<RequestRow> = store.get(&REQUESTS, key)? else { return Ok(()) };
    let mut batch = Batch::default();
    put(&mut batch, key, &RequestRow { repeated_at: Some(clock::now()), ..row });
    store.write(batch)
}

/// Whether a followed source is due for a new listing.
fn is_due(row: &RequestRow, now: Timestamp) -> bool {
    // A time further away than the longest interval was set while the clock was wrong.
    let is_time = row.next_at <= now || row.next_at.ms_since(now) > MAX_INTERVAL_MS + DAY_MS;
    is_time && is_followed(row)
}

#[cfg(test)]
mod tests {
    use horahora_ledger::apply::requests::schedule_next_listing;
    use horahora_protocol::{
        Cid, Codec, NodeKey,
        request::{Options, RequestStatus},
    };

    use super::*;

    fn row() -> RequestRow {
        let (id, by) = (Cid::of(Codec::DagCbor, b"a request"), NodeKey::from_secret(&[7; 32]).node_id());
        let options = Options { follow: true, ..Options::default() };
        RequestRow::new(id, "https://example.org/tag", Timestamp(1), id, by, options)
    }

    #[test]
    fn a_source_without_new_videos_is_listed_less_often() {
        let mut row = row();
        let days = |row: &RequestRow| row.next_at.0 / DAY_MS;
        for (news, day) in [(true, 1), (false, 2), (false, 4), (false, 8), (false, 8), (true, 1), (false, 2)]
        {
            schedule_next_listing(&mut row, Timestamp(0), news);
            assert_eq!(days(&row), day);
        }
    }

    #[test]
    fn only_active_followed_lists_are_listed_again_when_due() {
        let day = Timestamp(DAY_MS);
        let mut due = row();
        assert!(!is_due(&due, day), "it was never listed");
        schedule_next_listing(&mut due, Timestamp(0), true);
        assert!(!is_due(&due, day), "a single video");
        due.list = true;
        assert!(is_due(&due, day) && !is_due(&due, Timestamp(DAY_MS - 1)));
        let wrong = RequestRow { next_at: Timestamp(1_501 * DAY_MS), ..due.clone() };
        assert!(is_due(&wrong, day), "the clock was years ahead when it was set");
        assert!(!is_due(&RequestRow { stand: RequestStatus::Paused, ..due.clone() }, day));
        assert!(!is_due(&RequestRow { options: Some(Options::default()), ..due }, day));
    }
}
