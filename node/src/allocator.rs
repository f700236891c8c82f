//! Makes mimalloc return freed memory to the system.

use std::{convert::Infallible, ffi::c_long, time::Duration};

use horahora_system::tasks::spawn_blocking;

/// Freed memory of this size, such as a buffer of sled's log, returns to the system at once. That lowers the peak of long
/// listings. The buffers of most blobs are smaller, and are still reused.
const PURGE_KIB: c_long = 4 << 10;
/// mimalloc's own delay for returning memory. It has no timer, and checks the delay only while the program allocates.
const PURGE_INTERVAL: Duration = Duration::from_secs(4);
/// A thread that frees a block takes its page back only while it has at most this many pages of that block size. Without a limit, it
/// collects half-empty pages that no other thread can fill.
const MAX_RECLAIMED_PAGES: c_long = 2;

/// Time after which an idle thread of the runtime ends. Each thread keeps about 5 MiB of partly used pages. Idle threads take turns,
/// so with Tokio's 10 s a busy node would keep all the dozens that its start has needed.
pub(crate) const IDLE_THREAD_LIFE: Duration = Duration::from_millis(200);

pub(crate) fn configure() {
    mimalloc::option_set(mimalloc::sys::mi_option_arena_purge_immediate_size, PURGE_KIB);
    mimalloc::option_set(mimalloc::sys::mi_option_page_max_reclaim, MAX_RECLAIMED_PAGES);
}

/// Without this, an idle node keeps the memory of its last task.
pub(crate) async fn purge_regularly() -> Infallible {
    loop {
        tokio::time::sleep(PURGE_INTERVAL).await;
        _ = spawn_blocking(|| mimalloc::collect(true)).await;
    }
}
