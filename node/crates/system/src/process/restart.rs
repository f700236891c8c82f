//! Restarts the node inside the same process. This applies new settings, or starts a newly installed version.

use std::{env, io, os::unix::process::CommandExt, process::Command};

/// Replaces the process with a new run of the program, with the same arguments. Service managers do not notice it. Returns only
/// if this fails.
#[must_use]
pub fn restart() -> io::Error {
    let program = match env::current_exe() {
        // Linux appends this to the path of a program whose file was replaced.
        Ok(path) if !path.to_string_lossy().ends_with(" (deleted)") => path,
        _ => env::args_os().next().unwrap_or_default().into(),
    };
    Command::new(&program).args(env::args_os().skip(1)).exec()
}
