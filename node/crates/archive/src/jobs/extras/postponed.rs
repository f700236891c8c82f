//! Ends the state "running" of videos whose extras wait for long. The first copies of a collection can take weeks, and its import
//! must not seem unfinished meanwhile.

use std::{sync::Arc, time::Duration};

use horahora_ledger::catalogue::Transaction;
use horahora_storage::{
    db::{Store, StoreError, if_readable},
    tables::{JobRow, OPEN_JOBS, State},
};
use horahora_system::{
    clock,
    tasks::{Tasks, spawn_blocking},
};

use crate::jobs::{kind::JobKind, queue::Queue};

/// Time after which open extras no longer count for the state of their video.
const POSTPONED_MS: u64 = 5 * 60_000;
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// The queue of renditions and extras.
const LANE: u8 = 2;
/// Jobs per database read.
const PAGE: usize = 500;

pub(in crate::jobs) fn is_postponed(job: &JobRow) -> bool {
    matches!(JobKind::of(&job.key), JobKind::Extras { .. }) && !job.state.ended() && is_old(job)
}

pub(in crate::jobs) fn follow(store: Store, queue: Arc<Queue>, tasks: &Tasks) {
    tasks.spawn("postponed-extras", async move {
        let mut last = None;
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let store = store.clone();
            let queue = Arc::clone(&queue);
            let after = last.take();
            match spawn_blocking(move || update_videos(&store, &queue, after)).await {
                Ok(Ok(key)) => last = key,
                Ok(Err(error)) => tracing::error!("could not update the videos whose extras wait: {error}"),
                Err(_) => return,
            }
        }
    });
}

/// The queue is ordered by age, so each job is visited once. Takes and returns the key of the last one.
fn update_videos(
    store: &Store,
    queue: &Queue,
    mut last: Option<Vec<u8>>,
) -> Result<Option<Vec<u8>>, StoreError> {
    loop {
        let page = store.scan(&OPEN_JOBS, &[LANE], last.as_deref(), PAGE)?;
        if page.is_empty() {
            return Ok(last);
        }
        for (position, key) in page {
            let mut tx = Transaction::begin(store);
            match if_readable(queue.get(&key))? {
                Some(job) if !is_old(&job) => return Ok(last),
                Some(job) if is_postponed(&job) && job.state == State::Queued => {
                    queue.put_job(&mut tx, job)?;
                    tx.commit()?;
                }
                _ => {}
            }
            last = Some(position);
        }
    }
}

fn is_old(job: &JobRow) -> bool {
    clock::now().ms_since(job.created) >= POSTPONED_MS
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec, Timestamp};
    use horahora_storage::tables::JobKey;

    use super::*;

    #[test]
    fn only_extras_that_have_waited_for_long_are_postponed() {
        let job = |rung: &str, age_ms: u64| {
            let key = JobKey::Rendition { capture: Cid::of(Codec::DagCbor, b"a"), rung: rung.to_owned() };
            JobRow::queued(key, None, String::new(), String::new(), Timestamp(clock::now().0 - age_ms))
        };
        assert!(is_postponed(&job("extras", POSTPONED_MS)));
        assert!(!is_postponed(&job("extras", 0)) && !is_postponed(&job("v360", POSTPONED_MS)));
        assert!(!is_postponed(&job("extras", POSTPONED_MS).done(clock::now())));
    }
}
