//! Checks whether a folder can store and run the tools, before hundreds of megabytes are downloaded into it.

use std::{
    fs::{self, Permissions},
    io::{self, ErrorKind},
    os::unix::fs::{PermissionsExt as _, symlink},
    path::Path,
};

use anyhow::{Context, Result};
use rustix::fs::Access;

use super::ToolFault;
use crate::disk::is_full;

/// Size of the tools before their unused programs are deleted.
const NEEDED_BYTES: u64 = 600_000_000;

/// Creates the folder, and checks that the node can write programs into it.
pub(super) fn prepare(dir: &Path) -> Result<()> {
    fs::create_dir_all(dir)
        .map_err(explain)
        .with_context(|| format!("could not create {}", dir.display()))?;
    let probe = tempfile::NamedTempFile::new_in(dir).map_err(explain)?;
    // A file system without permissions may refuse this. Its mount options then decide.
    let _ = probe.as_file().set_permissions(Permissions::from_mode(0o700));
    // This also fails on a mount with `noexec`, see access(2).
    rustix::fs::access(probe.path(), Access::EXEC_OK).map_err(|_| ToolFault::NoExec)?;
    Ok(())
}

/// Checks the free disk space. Some file systems do not report their size.
pub(super) fn check_space(dir: &Path) -> Result<(), ToolFault> {
    match rustix::fs::statvfs(dir) {
        Ok(disk) if disk.f_blocks > 0 && disk.f_bavail.saturating_mul(disk.f_frsize) < NEEDED_BYTES => {
            Err(ToolFault::DiskFull)
        }
        _ => Ok(()),
    }
}

/// Whether the folder can contain symbolic links. exFAT and many network shares have none.
pub(super) fn has_symbolic_links(dir: &Path) -> bool {
    tempfile::Builder::new().make_in(dir, |path| symlink("probe", path)).is_ok()
}

fn explain(error: io::Error) -> anyhow::Error {
    match error.kind() {
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => ToolFault::ReadOnly.into(),
        _ if is_full(&error) => ToolFault::DiskFull.into(),
        _ => error.into(),
    }
}
