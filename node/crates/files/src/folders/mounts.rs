//! Notices new mounts. inotify reports nothing when a disk is mounted over a watched folder.

use std::{collections::BTreeSet, ffi::OsString, os::unix::ffi::OsStringExt, path::PathBuf};

use parking_lot::Mutex;

/// The lines of the kernel's table at the last check. Reading it wakes no disk.
#[derive(Debug)]
pub(super) struct Mounts(Mutex<BTreeSet<Vec<u8>>>);

impl Mounts {
    pub(super) fn new() -> Self {
        Self(Mutex::new(read()))
    }

    /// The mount points that are new since the last call.
    pub(super) fn take_new(&self) -> Vec<PathBuf> {
        let now = read();
        let before = std::mem::replace(&mut *self.0.lock(), now.clone());
        now.difference(&before).filter_map(|line| mount_point(line)).collect()
    }
}

fn read() -> BTreeSet<Vec<u8>> {
    let table = std::fs::read("/proc/self/mountinfo").unwrap_or_default();
    table.split(|byte| *byte == b'\n').map(<[u8]>::to_vec).collect()
}

/// The fifth field, in which white space and backslashes are octal escapes: see proc(5).
fn mount_point(line: &[u8]) -> Option<PathBuf> {
    let mut parts = line.split(|byte| *byte == b' ').nth(4)?.split(|byte| *byte == b'\\');
    let mut path = parts.next()?.to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(3)?;
        path.push(u8::from_str_radix(str::from_utf8(digits).ok()?, 8).ok()?);
        path.extend(rest);
    }
    Some(OsString::from_vec(path).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_point_can_have_spaces() {
        assert_eq!(
            mount_point(br"36 35 98:0 / /mnt/My\040Films rw - ext4 /dev/sdb1 rw"),
            Some("/mnt/My Films".into())
        );
    }
}
