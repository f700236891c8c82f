//! Retries the jobs that failed for lack of an account, once a site has new cookies or this node lends them to another group.

use std::{sync::Arc, time::Duration};

use horahora_ledger::lending;
use horahora_storage::{
    db::StoreError,
    tables::{Code, JobKey, JobRow},
};
use horahora_system::tasks::{Tasks, spawn_blocking};

use super::{Deps, queue::Queue};

/// Nothing announces a change of a file that config.toml names.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

pub(super) fn follow(deps: &Arc<Deps>, queue: &Arc<Queue>, tasks: &Tasks) {
    let (deps, queue) = (deps.clone(), queue.clone());
    tasks.spawn("new-cookies", async move {
        loop {
            let parts = (deps.clone(), queue.clone());
            if let Ok(Err(error)) = spawn_blocking(move || retry(&parts.0, &parts.1)).await {
                tracing::error!("could not retry the jobs that wait for cookies: {error}");
            }
            _ = tokio::time::timeout(CHECK_INTERVAL, deps.ingest.cookie_changes().notified()).await;
        }
    });
}

fn retry(deps: &Deps, queue: &Queue) -> Result<(), StoreError> {
    let mut borrowers = Vec::new();
    for view in deps.catalogue.groups().all() {
        borrowers.extend(lending::is_lent(&deps.catalogue, &view.id)?.then(|| view.id.to_string()));
    }
    borrowers.sort_unstable();
    // The cookies that a node has at its first start are not new. Its jobs have failed with them.
    let is_first = queue.retry_after_update(b"retried_with_cookies", &String::new(), |_| false)?;
    for file in deps.ingest.cookie_files() {
        // An ended session and a check for bots are blocks.
        let needs_account = |job: &JobRow| {
            !is_first
                && matches!(job.key, JobKey::Capture { .. } | JobKey::List { .. })
                && matches!(job.code, Some(Code::Login | Code::RateLimited | Code::Forbidden))
                && deps.ingest.uses_cookie_file(&job.url, &file)
        };
        let key = format!("retried_with_cookies/{}", file.site);
        let version = format!("{} {}", file.version, borrowers.join(" "));
        if queue.retry_after_update(key.as_bytes(), &version, needs_account)? && !is_first {
            deps.ingest.reopen(&format!("https://{}/", file.site));
            queue.wake();
        }
    }
    Ok(())
}
