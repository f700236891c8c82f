//! The rows of requests and of their videos.

use horahora_protocol::{
    Cid, NodeId, Timestamp, Verified, VideoId, entry::Entry, group::GroupId, request::Options,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{
        Block, JobKey, JobRow, REQUEST_KEYS, REQUEST_VIDEOS, REQUESTS, RequestRow, VIDEOS, VideoRow,
        aged_key, request_video_key,
    },
};
use horahora_system::clock;
use url::Url;

/// The videos of a request whose rows no longer name it. The key is `request ‖ video`.
const DROPPED_LISTINGS: Table<bool> = Table::named("dropped_listings");

/// Options of a new request by default: a list is also followed for later videos.
pub fn default_options() -> Options {
    Options { follow: true, ..Options::default() }
}

/// Options of a request.
pub fn options_of(row: &RequestRow) -> Options {
    in_effect(row.options.clone().unwrap_or_default())
}

/// The meaning of stored options. Releases up to 0.4.0 add `newest: 10` to every subscription with a start date, although its
/// user wants all uploads since then.
pub fn in_effect(options: Options) -> Options {
    let is_implied = options.follow && options.since.is_some() && options.newest == Some(10);
    Options { newest: options.newest.filter(|_| !is_implied), ..options }
}

/// Whether new options want videos that the old ones left out.
pub fn is_wider(new: &Options, old: &Options) -> bool {
    old.newest.is_some_and(|old| new.newest.is_none_or(|new| new > old))
        || old.since.is_some_and(|old| new.since.is_none_or(|new| new < old))
        || old.max_bytes.is_some_and(|old| new.max_bytes.is_none_or(|new| new > old))
        || (old.title.is_some() && new.title != old.title)
}

/// Job that lists the videos of a request.
pub fn list_job(row: &RequestRow) -> JobRow {
    let key = JobKey::List { request: row.id, n: row.listings - 1 };
    let title = row.title.clone().unwrap_or_else(|| row.url.clone());
    JobRow::queued(key, None, row.url.clone(), title, clock::now())
}

/// Parses the name of a job as used in claims.
pub fn job_key(text: &str) -> Option<JobKey> {
    let (kind, subject) = text.split_once('/')?;
    match kind {
        "capture" => Some(JobKey::Capture { video: subject.parse().ok()? }),
        "list" => {
            let (request, n) = subject.split_once('/')?;
            Some(JobKey::List { request: request.parse().ok()?, n: n.parse().ok()? })
        }
        _ => None,
    }
}

/// Finds a request's key and row as they will be once `batch` is written.
pub(crate) fn find_after(
    store: &Store,
    batch: &Batch,
    id: &Cid,
) -> Result<Option<(Vec<u8>, RequestRow)>, StoreError> {
    let Some(Block(key)) = store.get_after(batch, &REQUEST_KEYS, &id.to_bytes())? else { return Ok(None) };
    Ok(store.get_after(batch, &REQUESTS, &key)?.map(|row| (key, row)))
}

/// Finds a request's key and row.
pub fn find(store: &Store, id: &Cid) -> Result<Option<(Vec<u8>, RequestRow)>, StoreError> {
    find_after(store, &Batch::default(), id)
}

/// Writes a request's row.
pub fn put(batch: &mut Batch, key: &[u8], row: &RequestRow) {
    batch.put(&REQUESTS, key, row);
}

/// Whether a source is a file or folder on this node's disk.
pub fn is_local(url: &str) -> bool {
    url.starts_with("file:")
}

/// Normalised URL of a source, without the fragment that only matters to browsers.
pub fn source(text: &str) -> Option<Url> {
    let mut url = Url::parse(text.trim()).ok()?;
    url.set_fragment(None);
    Some(url)
}

/// Lookup key of a source in a group. Different groups may request the same source.
pub fn canonical(url: &Url, group: &GroupId) -> String {
    format!("{url}#group={group}")
}

/// Options of a request according to its own entry. Other options follow in change entries.
pub fn told_options(follow: bool) -> Options {
    Options { follow, ..Options::default() }
}

/// Adds a new request of this node to the batch: its row, the lookup key of its ID, and the job that lists the source.
pub fn insert_request(
    batch: &mut Batch,
    entry: &Verified<Entry>,
    link: &str,
    options: Options,
) -> RequestRow {
    insert(batch, (entry.block().0, entry.at, entry.node), entry.group, link, options).1
}

/// Returns the key and the row.
pub(super) fn insert(
    batch: &mut Batch,
    (id, at, by): (Cid, Timestamp, NodeId),
    group: GroupId,
    link: &str,
    options: Options,
) -> (Vec<u8>, RequestRow) {
    // Another node's clock may run ahead.
    let at = at.min(clock::now());
    let row = RequestRow::new(id, link.trim(), at, group, by, options);
    let key = aged_key(at, &id.to_bytes());
    put(batch, &key, &row);
    batch.put(&REQUEST_KEYS, &id.to_bytes(), &Block(key.clone()));
    list_job(&row).put(batch);
    (key, row)
}

/// Adds a video to a request. Returns whether it is new. The caller must write both rows.
pub fn add_video(
    store: &Store,
    row: &mut RequestRow,
    video: &mut VideoRow,
    batch: &mut Batch,
) -> Result<bool, StoreError> {
    // A wanted video can name a dead link of an earlier version, whose request has no videos.
    if !video.requests.contains(&row.id) {
        video.requests.push(row.id);
        let key = listing_key(&row.id, &video.id);
        if store.get_after(batch, &DROPPED_LISTINGS, &key)?.is_some() {
            batch.remove(&DROPPED_LISTINGS, &key);
            return Ok(true);
        }
    } else if row.count > 0 {
        return Ok(false);
    }
    batch.put(&REQUEST_VIDEOS, &request_video_key(&row.id, row.count), &video.id);
    row.count += 1;
    Ok(true)
}

/// Records that requests still list a video whose row no longer names them, so that they do not count it twice.
pub(crate) fn note_dropped(requests: &[Cid], video: &VideoId, batch: &mut Batch) {
    for request in requests {
        batch.put(&DROPPED_LISTINGS, &listing_key(request, video), &true);
    }
}

/// The same for the videos whose rows the removal of a request has deleted.
pub(super) fn note_missing_videos(store: &Store, request: &Cid, batch: &mut Batch) -> Result<(), StoreError> {
    for (_, id) in store.scan_after(batch, &REQUEST_VIDEOS, &request.to_bytes())? {
        let video: Option<VideoRow> = store.get_after(batch, &VIDEOS, id.as_str().as_bytes())?;
        if video.is_none_or(|video| !video.requests.contains(request)) {
            note_dropped(&[*request], &id, batch);
        }
    }
    Ok(())
}

fn listing_key(request: &Cid, video: &VideoId) -> Vec<u8> {
    [&request.to_bytes()[..], video.as_str().as_bytes()].concat()
}

/// Returns the videos of a request after a key, each with its own key.
pub fn videos_of(
    store: &Store,
    request: &Cid,
    after: Option<&[u8]>,
    limit: usize,
) -> Result<Vec<(Vec<u8>, VideoId)>, StoreError> {
    store.scan(&REQUEST_VIDEOS, &request.to_bytes(), after, limit)
}

pub const DAY_MS: u64 = 24 * 3_600_000;

/// A listing whose number is a multiple of this reads the whole source, on whichever member it runs.
pub const FULL_PASS: u32 = 10;

/// Longest interval between two listings of a followed source.
pub const MAX_INTERVAL_MS: u64 = 8 * DAY_MS;

/// Records that a request has got further videos: from the listing `n`, or else from a check.
pub fn note_more_videos(row: &mut RequestRow, n: Option<u32>, now: Timestamp) {
    row.news = true;
    if n.is_some_and(|n| n.is_multiple_of(FULL_PASS)) {
        row.backlog_at = Some(now);
    }
}

/// Sets the time of the next listing: after one day if the last listing found new videos, otherwise after twice the
/// last interval, up to eight days.
pub fn schedule_next_listing(row: &mut RequestRow, at: Timestamp, news: bool) {
    let longer = row.interval_ms.saturating_mul(2).clamp(DAY_MS, MAX_INTERVAL_MS);
    row.interval_ms = if news { DAY_MS } else { longer };
    (row.listed_at, row.next_at) = (at, at.plus_ms(row.interval_ms));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(since: Option<u64>, newest: Option<u32>) -> Options {
        Options { since: since.map(Timestamp), newest, ..default_options() }
    }

    #[test]
    fn only_the_ten_newest_of_a_subscription_with_a_date_are_no_limit() {
        assert_eq!(in_effect(options(Some(5), Some(10))), options(Some(5), None));
        let once = Options { follow: false, ..options(Some(5), Some(10)) };
        for other in [options(Some(5), Some(11)), options(None, Some(10)), once] {
            assert_eq!(in_effect(other.clone()), other);
        }
    }

    #[test]
    fn options_are_wider_if_any_limit_is() {
        let old = options(Some(5), Some(3));
        for wider in [options(None, Some(3)), options(Some(4), Some(1)), options(Some(9), Some(4))] {
            assert!(is_wider(&wider, &old), "{wider:?}");
        }
        let titled = Options { title: Some("rabbit".to_owned()), ..old.clone() };
        assert!(is_wider(&old, &titled) && !is_wider(&titled, &old) && !is_wider(&old, &old));
    }
}
