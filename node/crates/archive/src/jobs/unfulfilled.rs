//! Downloads the videos of this node's own requests that the data of a release counts as done, although only a followed group
//! has them.

use std::sync::Arc;

use horahora_ledger::{
    apply::requests::is_local, catalogue::Transaction, group_mirrors::gives_way, keeping,
    source_rules::is_only_for_others,
};
use horahora_protocol::{VideoId, group::GroupId, request::RequestStatus};
use horahora_storage::{
    db::{Batch, StoreError, Table, if_readable},
    tables::{JobKey, REQUEST_VIDEOS, REQUESTS, State},
};
use horahora_system::{
    clock,
    tasks::{Tasks, spawn_blocking},
};

use super::{Deps, queue::Queue, rows::job_for};

/// Set after the pass, which reads every video of the node's own requests.
const REOPENED: Table<bool> = Table::named("meta");
const REOPENED_KEY: &[u8] = b"reopened_unfulfilled_requests";
const ROWS_PER_READ: usize = 1_000;

pub(super) fn reopen_once(deps: &Arc<Deps>, queue: &Arc<Queue>, tasks: &Tasks) {
    let (deps, queue) = (deps.clone(), queue.clone());
    tasks.spawn("unfulfilled-requests", async move {
        if let Ok(Err(error)) = spawn_blocking(move || reopen_all(&deps, &queue)).await {
            tracing::error!("could not queue the requested videos that only followed groups have: {error}");
        }
    });
}

fn reopen_all(deps: &Deps, queue: &Queue) -> Result<(), StoreError> {
    let store = &deps.store;
    if store.get(&REOPENED, REOPENED_KEY)?.is_some() {
        return Ok(());
    }
    let own_groups = [deps.feeds.home(), deps.audience.local()];
    for (_, request) in store.readable(&REQUESTS)? {
        let group = request.group.unwrap_or_else(|| deps.feeds.home());
        if !own_groups.contains(&group) || request.stand == RequestStatus::Removed || is_local(&request.url) {
            continue;
        }
        for page in store.pages(&REQUEST_VIDEOS, &request.id.to_bytes(), ROWS_PER_READ) {
            for (_, video) in page? {
                if_readable(reopen(deps, queue, &video, &group).map(Some))?;
            }
        }
    }
    store.put(&REOPENED, REOPENED_KEY, &true)
}

fn reopen(deps: &Deps, queue: &Queue, video: &VideoId, group: &GroupId) -> Result<(), StoreError> {
    let mut tx = Transaction::begin(&deps.store);
    let Some(row) = deps.catalogue.video(video)?.filter(|row| row.url.starts_with("http")) else {
        return Ok(());
    };
    let key = JobKey::Capture { video: video.clone() };
    if is_only_for_others(&deps.catalogue, &row)?
        && !deps.catalogue.captures.has_in(&row, group, &Batch::default())?
        && !keeping::is_deleted(&deps.store, video)?
        && queue.get(&key)?.is_none_or(|job| job.state == State::Done || gives_way(&job))
    {
        queue.put_job(&mut tx, job_for(key, &row, clock::now()))?;
        tx.commit()?;
        queue.wake();
    }
    Ok(())
}
