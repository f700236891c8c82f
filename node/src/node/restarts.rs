//! Restarts a running node after a fault that a new start repairs.

use std::time::Duration;

use horahora_ledger::catalogue::Catalogue;
use horahora_replication::own_disk;
use horahora_system::{clock, tasks::Tasks};
use horahora_web_services::AppState;
use tokio_util::sync::CancellationToken;

/// Interval for checking whether a full disk has free space again.
const DISK_CHECK: Duration = Duration::from_secs(5);
/// Free space in bytes that is enough to restart after the disk was full.
const SPACE_TO_RESTART: u64 = 64 << 20;
/// Delay before a restart after a crash of a background task, because it may crash again.
const CRASH_DELAY: Duration = Duration::from_secs(600);

/// Starts the tasks that watch for these faults.
pub(super) fn start(state: &AppState, catalogue: &Catalogue, tasks: &Tasks) {
    own_disk::watch(state.config.space.clone(), catalogue.clone(), state.restart.clone(), tasks);
    restart_after_full_disk(state, catalogue.store.failed(), tasks);
    restart_after_clock_change(state, tasks);
    restart_after_crash(state, tasks);
}

/// Restarts the node after the database could not write, for example because the disk was full. Waits until there is free
/// space.
fn restart_after_full_disk(state: &AppState, failed: CancellationToken, tasks: &Tasks) {
    let restart = state.restart.clone();
    let space = state.config.space.clone();
    tasks.spawn("mend-store", async move {
        failed.cancelled().await;
        tracing::error!("the database could not write; the node restarts when the disk has free space");
        loop {
            tokio::time::sleep(DISK_CHECK).await;
            if space.room().is_ok_and(|disk_space| disk_space.free >= SPACE_TO_RESTART)
                && space.can_write(SPACE_TO_RESTART)
            {
                return restart.cancel();
            }
        }
    });
}

/// Restarts the node after the clock was set back. Otherwise many delays would last until the clock reaches the old time again.
fn restart_after_clock_change(state: &AppState, tasks: &Tasks) {
    let restart = state.restart.clone();
    tasks.spawn("mend-clock", async move {
        clock::set_back().await;
        tracing::warn!("the system clock was set back; restarting the node");
        restart.cancel();
    });
}

/// Restarts the node after a crash of a task that it needs. Waits first, because the task may crash again.
fn restart_after_crash(state: &AppState, tasks: &Tasks) {
    let (died, restart) = (tasks.died(), state.restart.clone());
    tasks.spawn("mend-tasks", async move {
        let begun = clock::steady();
        died.cancelled().await;
        // A crash soon after the start will probably happen again after a restart.
        let soon = clock::steady().ms_since(begun) < 1_800_000;
        let pause = if soon { CRASH_DELAY * 6 } else { CRASH_DELAY };
        tracing::error!("a background task crashed; restarting the node in {} min", pause.as_secs() / 60);
        tokio::time::sleep(pause).await;
        restart.cancel();
    });
}
