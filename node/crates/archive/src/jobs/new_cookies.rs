//! Retries the jobs that failed for lack of an account, once a site has new cookies or this node lends them to another group.

use std::{sync::Arc, time::Duration};

use horahora_ledger::lending;
use horahora_storage::{
    db::StoreError,
    tables::{Code, JobKey, JobRow, State},
};
use horahora_system::tasks::{Tasks, spawn_blocking};
use parking_lot::Mutex;

use super::{Deps, queue::Queue};

/// Nothing announces a change of a file that config.toml names.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Interval at which the attempts that began with the earlier cookies are checked for their end.
const RUNNING_INTERVAL: Duration = Duration::from_secs(2);

/// The jobs that were running when their site got new cookies.
type RunningJobs = Mutex<Vec<JobKey>>;

pub(super) fn follow(deps: &Arc<Deps>, queue: &Arc<Queue>, tasks: &Tasks) {
    let (deps, queue) = (deps.clone(), queue.clone());
    tasks.spawn("new-cookies", async move {
        let running = Arc::<RunningJobs>::default();
        loop {
            let parts = (deps.clone(), queue.clone(), running.clone());
            let retry_all = move || {
                retry(&parts.0, &parts.1, &parts.2)?;
                retry_after_attempt(&parts.0, &parts.1, &parts.2)
            };
            if let Ok(Err(error)) = spawn_blocking(retry_all).await {
                tracing::error!("could not retry the jobs that wait for cookies: {error}");
            }
            let pause = if running.lock().is_empty() { CHECK_INTERVAL } else { RUNNING_INTERVAL };
            _ = tokio::time::timeout(pause, deps.ingest.cookie_changes().notified()).await;
        }
    });
}

fn retry(deps: &Deps, queue: &Queue, running: &RunningJobs) -> Result<(), StoreError> {
    let mut borrowers = Vec::new();
    for view in deps.catalogue.groups().all() {
        borrowers.extend(lending::is_lent(&deps.catalogue, &view.id)?.then(|| view.id.to_string()));
    }
    borrowers.sort_unstable();
    // The cookies that a node has at its first start are not new. Its jobs have failed with them.
    let is_first = queue.retry_after_update(b"retried_with_cookies", &String::new(), |_| false)?;
    for file in deps.ingest.cookie_files() {
        let is_affected = |job: &JobRow| {
            let is_running = job.state == State::Running;
            let is_affected = !is_first
                && matches!(job.key, JobKey::Capture { .. } | JobKey::List { .. })
                && (is_running || needs_account(job))
                && deps.ingest.uses_cookie_file(&job.url, &file);
            if is_affected && is_running {
                running.lock().push(job.key.clone());
            }
            is_affected
        };
        let key = format!("retried_with_cookies/{}", file.site);
        let version = format!("{} {}", file.version, borrowers.join(" "));
        if queue.retry_after_update(key.as_bytes(), &version, is_affected)? && !is_first {
            deps.ingest.reopen(&format!("https://{}/", file.site));
            queue.wake();
        }
    }
    Ok(())
}

/// Retries the jobs whose attempt with the earlier cookies has failed since the last call.
fn retry_after_attempt(deps: &Deps, queue: &Queue, running: &RunningJobs) -> Result<(), StoreError> {
    let keys = std::mem::take(&mut *running.lock());
    for key in keys {
        let Some(job) = queue.get(&key)? else { continue };
        if job.state == State::Running {
            running.lock().push(key);
        } else if job.state != State::Done && needs_account(&job) {
            queue.retry_if(key.text().as_bytes(), needs_account)?;
            deps.ingest.reopen(&job.url);
            queue.wake();
        }
    }
    Ok(())
}

/// An ended session and a check for bots are blocks.
fn needs_account(job: &JobRow) -> bool {
    matches!(job.code, Some(Code::Login | Code::RateLimited | Code::Forbidden))
}
