//! Decides whether jobs may start: a request for the video must be active and not filter it out, and its group must approve.

use horahora_protocol::{
    Timestamp, VideoId,
    approval::Subject,
    entry::Body,
    request::{RequestChange, RequestStatus},
    step_limit::StepLimit,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{
        ApprovalHold, Block, Code, JOBS, JobKey, JobRow, LEFT_OUT, REQUEST_KEYS, REQUEST_VIDEOS, REQUESTS,
        RequestRow, State, VIDEOS, VideoRow,
    },
};
use horahora_system::clock;

use super::requests::{canonical, find, find_after, is_local, is_wider, list_job, options_of, put, source};
use crate::{
    approval::{Approvals, subjects_of},
    catalogue::{Catalogue, Transaction},
    filters,
};

mod affected;

pub use affected::Affected;

/// Start time of paused jobs: the year 2100, so never.
const NEVER: Timestamp = Timestamp(4_102_444_800_000);

/// The requests whose videos do not all have the request's status yet, with the key of the last one that has.
const UPDATES: Table<Block> = Table::named("request_updates");

/// Number of a request's videos in one transaction. Each of them needs about 25 kB of memory until it is written.
const PAGE: StepLimit = StepLimit::new("request update", 1_000, 1..=5);
/// Number of videos that are checked against the verdicts at once. Nothing else can change them meanwhile.
const APPROVAL_PAGE: StepLimit = StepLimit::new("approval update", 200, 1..=5);
/// The reason of a job whose request is paused.
pub const PAUSED: &str = "Paused. Resume the download on the Downloads page to continue.";

/// Adds the effects of a changed request to the transaction. Those on the videos of a long request are left to
/// [`continue_update`].
pub fn change_request(
    store: &Store,
    approvals: &Approvals,
    key: &[u8],
    row: &mut RequestRow,
    change: &RequestChange,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let filters = filters::filtered_options(row).filters;
    let is_widened = is_wider(&change.options, &options_of(row));
    let before = std::mem::replace(&mut row.stand, change.stand);
    row.options = Some(change.options.clone());
    if is_widened || (before == RequestStatus::Removed && row.stand != before) {
        row.widened_at = Some(clock::now());
    }
    put(tx, key, row);
    if row.stand == RequestStatus::Removed {
        tx.remove(&LEFT_OUT, &row.id.to_bytes());
        // A new request for the same source must start from scratch, so remove its lookup keys. Keys of another request
        // stay.
        for name in source_names(row) {
            let known: Option<Block> = store.get_after(tx, &REQUEST_KEYS, name.as_bytes())?;
            if known.is_some_and(|Block(known)| known == key) {
                tx.remove(&REQUEST_KEYS, name.as_bytes());
            }
        }
    }
    update_job(store, tx, &list_job(row).key, row.stand, None, None)?;
    let has_changed = is_widened || before != row.stand || filters != filters::filtered_options(row).filters;
    update_videos(store, approvals, row, has_changed, tx)
}

/// Adds the effects of a request's new filters and taken videos to the transaction, in the same way.
pub(crate) fn change_filters(
    store: &Store,
    approvals: &Approvals,
    before: &RequestRow,
    row: &RequestRow,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    for id in before.taken.symmetric_difference(&row.taken) {
        let video = store.get_after(tx, &VIDEOS, id.as_str().as_bytes())?;
        if video.is_some_and(|video| video.requests.contains(&row.id)) {
            update_video(store, approvals, tx, Some(row), id)?;
        }
    }
    if before.filters == row.filters { Ok(()) } else { update_videos(store, approvals, row, true, tx) }
}

fn update_videos(
    store: &Store,
    approvals: &Approvals,
    row: &RequestRow,
    has_changed: bool,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let id = row.id.to_bytes();
    if row.count <= PAGE.get() as u64 {
        for (_, video) in store.scan_after(tx, &REQUEST_VIDEOS, &id)? {
            update_video(store, approvals, tx, Some(row), &video)?;
        }
    } else if has_changed {
        // The request's ID comes before the keys of all its videos.
        tx.put(&UPDATES, &id, &Block(id.clone()));
    }
    Ok(())
}

/// Gives the next videos of a changed request its status. Returns false if no request needs that. The position is written
/// together with the videos, so a crash loses nothing.
pub fn continue_update(store: &Store, approvals: &Approvals) -> Result<bool, StoreError> {
    if store.keys(&UPDATES, None, 1)?.is_empty() {
        return Ok(false);
    }
    let mut tx = Transaction::begin(store);
    let Some((id, Block(after))) = store.scan(&UPDATES, b"", None, 1)?.pop() else { return Ok(false) };
    let page = store.scan(&REQUEST_VIDEOS, &id, Some(&after), PAGE.get())?;
    let row = match store.get(&REQUEST_KEYS, &id)? {
        Some(Block(key)) => store.get(&REQUESTS, &key)?,
        None => None,
    };
    for (_, video) in &page {
        update_video(store, approvals, &mut tx, row.as_ref(), video)?;
    }
    match page.last() {
        Some((last, _)) => tx.put(&UPDATES, &id, &Block(last.clone())),
        None => tx.remove(&UPDATES, &id),
    }
    tx.commit()?;
    Ok(true)
}

/// Lookup keys of a request's source: the one for its group, and the one that earlier versions used.
fn source_names(row: &RequestRow) -> Vec<String> {
    let Some(url) = source(&row.url) else { return Vec::new() };
    let shared = row.group.map(|group| canonical(&url, &group));
    shared.into_iter().chain([url.into()]).collect()
}

/// Adjusts a job that would start automatically to the state of its requests and approvals.
pub fn admit(store: &Store, approvals: &Approvals, mut job: JobRow) -> Result<JobRow, StoreError> {
    // A verdict or filter may have been lifted while the download that it has stopped was still running.
    let was_stopped = job.is_excluded();
    if !matches!(job.state, State::Queued | State::Waiting) && !was_stopped {
        return Ok(job);
    }
    let mut status = None;
    let mut hold = None;
    match &job.key {
        JobKey::List { request, .. } => status = find(store, request)?.map(|(_, row)| row.stand),
        JobKey::Capture { video } => {
            let row: Option<VideoRow> = store.get(&VIDEOS, video.as_str().as_bytes())?;
            if let Some(row) =
                row.filter(|_| !is_local(&job.url) && crate::group_mirrors::group_of_job(&job).is_none())
            {
                (status, hold) = demand(store, approvals, &Batch::default(), None, &row)?;
                if was_stopped {
                    (job.state, job.code, job.reason) = (State::Queued, None, None);
                }
            }
        }
        JobKey::Rendition { .. } | JobKey::Keep { .. } | JobKey::Look { .. } => {}
    }
    match status {
        Some(RequestStatus::Paused) => pause(&mut job),
        Some(RequestStatus::Removed) => {
            let reason = "The request for this video was removed.".to_owned();
            (job.state, job.code, job.reason) = (State::Refused, Some(Code::Unwanted), Some(reason));
        }
        Some(RequestStatus::Active) | None => {
            if let Some(hold) = hold {
                apply_hold(&mut job, hold);
            }
        }
    }
    Ok(job)
}

/// The status of the most active request that wants a video, and the reason why the video must not be downloaded. `changed` is a
/// request whose row may not be written yet.
pub fn demand(
    store: &Store,
    approvals: &Approvals,
    batch: &Batch,
    changed: Option<&RequestRow>,
    video: &VideoRow,
) -> Result<(Option<RequestStatus>, Option<ApprovalHold>), StoreError> {
    let mut others = Vec::new();
    for request in video.requests.iter().filter(|other| changed.is_none_or(|row| **other != row.id)) {
        others.extend(find_after(store, batch, request)?.map(|(_, row)| row));
    }
    let (mut statuses, mut exclusion) = (Vec::new(), None);
    for row in others.iter().chain(changed) {
        match filters::of_request(store, batch, row, video)? {
            Some(found) if row.stand != RequestStatus::Removed => _ = exclusion.get_or_insert(found),
            _ => statuses.push(row.stand),
        }
    }
    let status = statuses.into_iter().min();
    Ok(match exclusion {
        // Such a video is neither paused nor offered for approval.
        Some(exclusion) if status.is_none_or(|status| status == RequestStatus::Removed) => (
            Some(RequestStatus::Active),
            Some(ApprovalHold { code: Code::Filtered, reason: exclusion.to_string() }),
        ),
        // A further recording has no link, but the verdicts about its site's ID apply to it.
        _ if is_local(&video.url) && video.id.recorded_under().is_none() => (status, None),
        _ => (status, approvals.hold(batch, video)?),
    })
}

/// Pauses a job until its request is resumed.
pub fn pause(job: &mut JobRow) {
    (job.state, job.code, job.reason) = (State::Waiting, Some(Code::Paused), Some(PAUSED.to_owned()));
    job.not_before = NEVER;
}

fn apply_hold(job: &mut JobRow, hold: ApprovalHold) {
    let waits = hold.code == Code::Approval;
    job.state = if waits { State::Waiting } else { State::Refused };
    (job.code, job.reason, job.not_before) = (Some(hold.code), Some(hold.reason), NEVER);
}

/// Starts or stops the download of a video: at least one of its requests must be active, and a group must approve.
/// `row` is a request that is about to be written.
pub fn update_video(
    store: &Store,
    approvals: &Approvals,
    tx: &mut Transaction,
    row: Option<&RequestRow>,
    id: &VideoId,
) -> Result<(), StoreError> {
    let Some(mut video) = store.get_after(tx, &VIDEOS, id.as_str().as_bytes())? else { return Ok(()) };
    let (status, hold) = demand(store, approvals, tx, row, &video)?;
    let status = status.unwrap_or_default();
    let key = JobKey::Capture { video: id.clone() };
    let Some(job) = update_job(store, tx, &key, status, hold, row)? else { return Ok(()) };
    if status == RequestStatus::Removed && video.all_captures().next().is_none() {
        tx.remove_video(&video);
        return Ok(());
    }
    // A video that only another group has archived also shows the state of its job.
    if video.manifest.is_none() || video.state != State::Done {
        (video.state, video.code, video.reason) = (job.state, job.code, job.reason);
        tx.put_video(&video);
    }
    Ok(())
}

/// Whether a request has come or widened after a job ended at a limit of date or size. Each member ends its own job, so the member
/// that reads the list again cannot start it for the others. Only another attempt shows whether the new limits include the video.
fn lifts_limits(request: &RequestRow, job: &JobRow) -> bool {
    job.code == Some(Code::Unwanted)
        && !is_local(&job.url)
        && request.stand != RequestStatus::Removed
        && job.updated < request.widened_at.unwrap_or(request.at)
}

/// Pauses, resumes or removes a job that is not running. Returns the job if it changed. `request` is one that lists its video.
fn update_job(
    store: &Store,
    batch: &mut Batch,
    key: &JobKey,
    status: RequestStatus,
    hold: Option<ApprovalHold>,
    request: Option<&RequestRow>,
) -> Result<Option<JobRow>, StoreError> {
    let job: Option<JobRow> = store.get_after(batch, &JOBS, key.text().as_bytes())?;
    let refused = |job: &JobRow| {
        job.code.is_some_and(Code::is_exclusion) || request.is_some_and(|request| lifts_limits(request, job))
    };
    let open = |job: &JobRow| (!job.state.ended() || refused(job)) && job.state != State::Running;
    let Some(mut job) = job.filter(open) else { return Ok(None) };
    let held = refused(&job) || matches!(job.code, Some(Code::Paused | Code::Approval));
    match (status, hold) {
        (RequestStatus::Active, Some(hold))
            if job.code == Some(hold.code) && job.reason.as_ref() == Some(&hold.reason) =>
        {
            return Ok(None);
        }
        (RequestStatus::Active, Some(hold)) => apply_hold(&mut job, hold),
        (RequestStatus::Active, None) if held => {
            (job.state, job.code, job.reason) = (State::Queued, None, None);
            job.not_before = Timestamp::default();
        }
        (RequestStatus::Active, None) => return Ok(None),
        (RequestStatus::Paused, _) if job.code == Some(Code::Paused) => return Ok(None),
        (RequestStatus::Paused, _) => pause(&mut job),
        (RequestStatus::Removed, _) => {
            batch.remove(&JOBS, key.text().as_bytes());
            return Ok(Some(JobRow { state: State::Refused, ..job }));
        }
    }
    job.updated = clock::now();
    job.put(batch);
    Ok(Some(job))
}

/// Updates the videos that a verdict or a block names. [`update_affected`] covers those of a creator or a tag.
pub(crate) fn update_subjects(
    catalogue: &Catalogue,
    body: &Body,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    for subject in subjects_of(body).1 {
        if let Subject::Video(id) = subject {
            for id in catalogue.with_recordings(id, tx)? {
                update_video(&catalogue.store, catalogue.approvals(), tx, None, &id)?;
                update_visibility(catalogue, tx, &id)?;
            }
        }
    }
    Ok(())
}

/// Updates the videos that some verdicts can change.
pub fn update_affected(catalogue: &Catalogue, affected: &Affected) -> Result<(), StoreError> {
    if affected.is_all {
        return update_all(catalogue);
    }
    for page in Vec::from_iter(affected.videos(catalogue)?).chunks(APPROVAL_PAGE.get()) {
        let mut tx = Transaction::begin(&catalogue.store);
        for id in page {
            if let Some(video) = catalogue.video(id)? {
                apply_verdicts(catalogue, &mut tx, &video)?;
            }
        }
        tx.commit()?;
    }
    Ok(())
}

/// Updates all videos according to the current rules and verdicts.
pub fn update_all(catalogue: &Catalogue) -> Result<(), StoreError> {
    let (store, mut after) = (&catalogue.store, None::<Vec<u8>>);
    loop {
        let mut tx = Transaction::begin(store);
        let page: Vec<(_, VideoRow)> = store.scan(&VIDEOS, b"", after.as_deref(), APPROVAL_PAGE.get())?;
        let Some((last, _)) = page.last() else { return Ok(()) };
        after = Some(last.clone());
        for (_, video) in page {
            apply_verdicts(catalogue, &mut tx, &video)?;
        }
        tx.commit()?;
    }
}

fn apply_verdicts(catalogue: &Catalogue, tx: &mut Transaction, video: &VideoRow) -> Result<(), StoreError> {
    match video.manifest {
        None => update_video(&catalogue.store, catalogue.approvals(), tx, None, &video.id),
        Some(_) => update_visibility(catalogue, tx, &video.id),
    }
}

/// Updates which groups show a captured video, according to the verdicts on it.
pub fn update_visibility(
    catalogue: &Catalogue,
    tx: &mut Transaction,
    id: &VideoId,
) -> Result<(), StoreError> {
    let video: Option<VideoRow> = catalogue.store.get_after(tx, &VIDEOS, id.as_str().as_bytes())?;
    let Some(mut video) = video.filter(|video| video.manifest.is_some()) else { return Ok(()) };
    let approvals = catalogue.approvals();
    if approvals.exclusions(tx, &video)? != video.exclusions || approvals.unseen(tx, &video)? != video.unseen
    {
        catalogue.captures.show(&mut video, tx)?;
        tx.put_video(&video);
    }
    Ok(())
}
