//! Waiting for a condition.

use std::time::Duration;

use anyhow::{Error, Result};
use futures::future::LocalBoxFuture;
use horahora_system::clock;

const FIRST_PAUSE: Duration = Duration::from_millis(10);
/// The pause grows up to this. Unoptimised nodes take long for each response, and benchmarks need exact times.
const LONGEST_PAUSE: Duration = Duration::from_millis(if cfg!(debug_assertions) { 400 } else { 150 });
/// Maximum additional pause after a slow check, which takes processor time from the nodes that it waits for.
const SLOW_CHECK_PAUSE_MS: u64 = if cfg!(debug_assertions) { 2_000 } else { 0 };

/// A condition as a trait object. The tests have thousands, and each would otherwise compile its own copy of the waiting code.
pub(crate) trait Condition {
    fn check(&mut self) -> LocalBoxFuture<'_, Result<bool>>;
}

impl<F: AsyncFnMut() -> Result<bool>> Condition for F {
    fn check(&mut self) -> LocalBoxFuture<'_, Result<bool>> {
        Box::pin(async move { (*self)().await })
    }
}

/// Waits until a condition is true.
///
/// # Errors
/// With the last error of the condition, if there was one, when it is not true within `deadline`.
pub(crate) async fn until(
    deadline: Duration,
    condition: &mut impl AsyncFnMut() -> Result<bool>,
) -> Result<(), Option<Error>> {
    let mut last = None;
    let mut pause = FIRST_PAUSE;
    let waiting = async {
        loop {
            let begun = clock::steady();
            match condition().await {
                Ok(true) => return,
                Ok(false) => {}
                Err(error) => last = Some(error),
            }
            let check_ms = clock::steady().ms_since(begun);
            tokio::time::sleep(pause + Duration::from_millis(check_ms.clamp(0, SLOW_CHECK_PAUSE_MS))).await;
            pause = (pause * 3 / 2).min(LONGEST_PAUSE);
        }
    };
    if tokio::time::timeout(deadline, waiting).await.is_ok() { Ok(()) } else { Err(last) }
}

/// Whether a child process has ended. Its first thread also ends when another one restarts the program, so no other may be left.
pub(crate) fn has_exited(id: u32) -> bool {
    std::fs::read_to_string(format!("/proc/{id}/status"))
        .is_ok_and(|status| status.contains("State:\tZ") && status.contains("Threads:\t1\n"))
}
