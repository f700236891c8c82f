//! Configures the memory allocator (glibc): few pools, which keep some freed memory for reuse.
//!
//! By default, each thread has a pool and keeps freed memory in it. While a 10 GiB file was packaged, a dozen threads kept
//! megabytes of segments: 77 MiB in total instead of 35 MiB. With a single pool, waiting for its lock took a seventh of the
//! time of small blob requests. Also by default, each freed megabyte goes back to the kernel, which clears it before its next
//! use. That took a third of the time of exchanging blobs. glibc reads these settings only when a program starts (mallopt(3)).

use std::{
    env, fs,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::Command,
};

/// Use four pools, take memory for blobs from them, and keep 16 MiB of freed memory.
const SETTINGS: [(&str, &str); 3] = [
    ("MALLOC_ARENA_MAX", "4"),
    ("MALLOC_MMAP_THRESHOLD_", "8388608"),
    ("MALLOC_TRIM_THRESHOLD_", "16777216"),
];

/// Restarts the program with these settings. Returns if they are already set, or if the restart fails.
pub fn configure() {
    if SETTINGS.iter().any(|(name, _)| env::var_os(name).is_none()) {
        let mut args = env::args_os();
        let name = args.next().unwrap_or_else(|| "horahora".into());
        let error = Command::new(super::confine::OWN).arg0(name).args(args).envs(SETTINGS).exec();
        tracing::debug!("could not configure the memory allocator: {error}");
    }
    // After the restart the process is listed as `exe`, the name of the link that was started (proc_pid_comm(5)). Restore its
    // name.
    let own = env::args_os().next().map(PathBuf::from);
    if let Some(name) = own.as_deref().and_then(Path::file_name) {
        let _ = fs::write("/proc/self/comm", name.as_encoded_bytes());
    }
}

/// Removes the settings, so that child processes use the defaults.
pub(super) fn reset(command: &mut tokio::process::Command) {
    for (name, _) in SETTINGS {
        command.env_remove(name);
    }
}
