//! Restarts a running node after a fault that a new start repairs.

use std::time::Duration;

use horahora_ledger::catalogue::Catalogue;
use horahora_replication::own_disk;
use horahora_system::{
    clock,
    disk::{Disk, DiskSpace},
    tasks::Tasks,
};
use horahora_web_services::AppState;
use tokio_util::sync::CancellationToken;

/// Interval for checking whether a full disk has free space again.
const DISK_CHECK: Duration = Duration::from_secs(5);
/// Free space in bytes that is enough to restart after the disk was full.
const SPACE_TO_RESTART: u64 = 64 << 20;
/// Bytes that the node occupies on a disk that is nearly full. Another program can take every free byte, and the node then needs
/// these to restart and to move its copies to other members.
const BALLAST_BYTES: u64 = 2 * SPACE_TO_RESTART;
/// A disk is nearly full while its free space is below this multiple of the reserve.
const NEARLY_FULL_FACTOR: u64 = 5;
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
        failed.run_until_cancelled(hold_ballast(&space)).await;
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

/// Occupies the ballast once the disk is nearly full, until the future is dropped.
async fn hold_ballast(disk: &Disk) {
    while !disk.data_room().is_ok_and(needs_ballast) {
        tokio::time::sleep(DISK_CHECK).await;
    }
    // Some file systems cannot reserve space, and further attempts would keep their disks awake.
    let _ballast = disk.occupy(BALLAST_BYTES).inspect_err(|error| {
        tracing::debug!("could not set disk space aside for a restart after a full disk: {error}");
    });
    std::future::pending::<()>().await;
}

/// Below the reserve, the database needs the space that is left.
fn needs_ballast(DiskSpace { free, keep_free, .. }: DiskSpace) -> bool {
    (keep_free.max(2 * BALLAST_BYTES)..keep_free.saturating_mul(NEARLY_FULL_FACTOR)).contains(&free)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_nearly_full_disk_above_its_reserve_needs_ballast() {
        for (free_mb, keep_free_mb, expected) in [
            (5_000, 1_000, false),
            (4_999, 1_000, true),
            (1_000, 1_000, true),
            (999, 1_000, false),
            (200, 100, false),
            (1_000, 0, false),
        ] {
            let (free, keep_free) = (free_mb * 1_000_000, keep_free_mb * 1_000_000);
            let disk_space = DiskSpace { free, total: u64::MAX, keep_free };
            assert_eq!(needs_ballast(disk_space), expected, "{disk_space:?}");
        }
    }
}
