//! This process: its program, its resources and its lifetime. See proc(5) and prctl(2).

use std::{fs, io};

use rustix::process::{Signal, set_parent_process_death_signal};

/// This program. The path stays valid after the file was replaced by a newer version.
pub(crate) const OWN_PROGRAM: &str = "/proc/self/exe";

/// Physical memory in use. 0 if it is unknown.
#[must_use]
pub fn memory_bytes() -> usize {
    let sizes = fs::read_to_string("/proc/self/statm").unwrap_or_default();
    let pages = sizes.split(' ').nth(1).and_then(|pages| pages.parse::<usize>().ok()).unwrap_or_default();
    pages * rustix::param::page_size()
}

/// Number of open files and connections. 0 if it is unknown.
#[must_use]
pub fn open_files() -> usize {
    fs::read_dir("/proc/self/fd").map_or(0, Iterator::count)
}

/// Lets the kernel kill this process when the thread that started it ends.
pub(crate) fn end_with_parent() -> io::Result<()> {
    Ok(set_parent_process_death_signal(Some(Signal::KILL))?)
}
