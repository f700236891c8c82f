//! Mount points whose disk is missing. A data folder on such a disk looks like one that was never made.
//!
//! The evidence must be outside the disk: `/etc/fstab`, and a list of the mount points on which this user has run a node.

use std::{
    env,
    ffi::OsString,
    fs,
    os::unix::ffi::{OsStrExt, OsStringExt},
    path::{Path, PathBuf},
};

use super::{disk::entries, linux::files::mount_table};

/// The mount point above `dir` that has no disk now, if there is one.
#[must_use]
pub fn missing_above(dir: &Path) -> Option<PathBuf> {
    let (dir, mounted) = (resolved(dir), mounted()?);
    let fstab = fs::read("/etc/fstab").unwrap_or_default();
    let used = record_folder()
        .into_iter()
        .flat_map(|folder| entries(&folder))
        .filter_map(|record| fs::read_link(record).ok());
    let mut expected = column(&fstab, 1)
        .into_iter()
        .filter(|point| point.is_absolute())
        .map(|point| resolved(&point))
        .chain(used);
    expected.find(|point| point.parent().is_some() && dir.starts_with(point) && !mounted.contains(point))
}

/// Records the mount point of a data folder. A user without a home folder has only `/etc/fstab`.
pub fn remember(dir: &Path) {
    let above = mounted().unwrap_or_default().into_iter().filter(|point| dir.starts_with(point));
    let Some(point) =
        above.max_by_key(|point| point.as_os_str().len()).filter(|point| point.parent().is_some())
    else {
        return;
    };
    if let Some((folder, record)) = record_folder().zip(record_of(&point)) {
        let _ = fs::create_dir_all(folder).and_then(|()| std::os::unix::fs::symlink(&point, record));
    }
}

/// Removes the record of a mount point.
pub fn forget(point: &Path) {
    let _ = record_of(point).map(fs::remove_file);
}

fn record_folder() -> Option<PathBuf> {
    let state = env::var_os("XDG_STATE_HOME")
        .map(PathBuf::from)
        .or_else(|| Some(env::home_dir()?.join(".local/state")));
    Some(state?.join("horahora/mount-points"))
}

fn record_of(point: &Path) -> Option<PathBuf> {
    Some(record_folder()?.join(&blake3::hash(point.as_os_str().as_bytes()).to_hex()[..16]))
}

/// The present mount points. Reading them wakes no disk.
#[must_use]
pub fn mounted() -> Option<Vec<PathBuf>> {
    Some(column(&mount_table().ok()?, 4))
}

/// The path without links, as far as it exists.
fn resolved(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let real = |above: &Path| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?));
    path.ancestors().find_map(real).map_or_else(|| path.clone(), |real| real.components().collect())
}

/// The paths in one column of a table of mounts. Spaces in them are written as `\040`: see fstab(5) and proc(5).
pub(crate) fn column(table: &[u8], number: usize) -> Vec<PathBuf> {
    let lines = table.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii_start().starts_with(b"#"));
    let fields = lines
        .filter_map(|line| line.split(u8::is_ascii_whitespace).filter(|field| !field.is_empty()).nth(number));
    let unescape = |field: &[u8]| {
        let mut parts = field.split(|byte| *byte == b'\\');
        let mut path = parts.next().unwrap_or_default().to_vec();
        for part in parts {
            let (code, rest) = part.split_at_checked(3).unwrap_or((&[], part));
            path.extend(str::from_utf8(code).ok().and_then(|code| u8::from_str_radix(code, 8).ok()));
            path.extend(rest);
        }
        PathBuf::from(OsString::from_vec(path))
    };
    fields.map(unescape).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mount_points_are_read_with_their_spaces() {
        let fstab =
            b"# /dev/sda1 /old ext4\nUUID=1\t/mnt/My\\040Videos  ext4 nofail 0 2\n\n/dev/sdb1 /srv btrfs\n";
        assert_eq!(column(fstab, 1), [Path::new("/mnt/My Videos"), Path::new("/srv")]);
    }
}
