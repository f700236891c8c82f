//! Ends the state "running" of videos whose extras wait for long. The first copies of a collection can take weeks, and its import
//! must not seem unfinished meanwhile.

use std::{sync::Arc, time::Duration};

use horahora_ledger::catalogue::Transaction;
use horahora_protocol::step_limit::StepLimit;
use horahora_storage::{
    db::{Store, StoreError, if_readable},
    tables::{Lane, OPEN_JOBS, State},
};
use horahora_system::tasks::{Tasks, spawn_blocking};

use super::rules::{is_old, is_postponed};
use crate::jobs::queue::Queue;

const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Jobs per database read.
const PAGE: StepLimit = StepLimit::new("postponed extras", 500, 1..=5);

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
        let page = store.scan(&OPEN_JOBS, &Lane::Extras.prefix(), last.as_deref(), PAGE.get())?;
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
