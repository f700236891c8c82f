//! The physical disks below a folder. Containers on one computer get the same names.

use std::{
    collections::BTreeSet,
    fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use super::files::mount_table;
use crate::{disk::entries, mounts::column};

/// A random text that all processes of this computer can read, and that changes when it starts.
///
/// # Errors
/// If `/proc` is hidden.
pub fn boot_secret() -> io::Result<Vec<u8>> {
    fs::read("/proc/sys/kernel/random/boot_id")
}

/// The names of the disks that store a folder. They are unique only on this computer, and only until it restarts.
///
/// # Errors
/// If the folder cannot be read.
pub fn below(dir: &Path) -> io::Result<BTreeSet<String>> {
    let device = fs::metadata(dir)?.dev();
    let number = format!("{}:{}", rustix::fs::major(device), rustix::fs::minor(device));
    if let Ok(block_device) = Path::new("/sys/dev/block").join(&number).canonicalize() {
        return Ok(physical(&block_device));
    }
    let table = String::from_utf8_lossy(&mount_table().unwrap_or_default()).into_owned();
    let source = source_of(&table, &dir.canonicalize()?).unwrap_or(number);
    Ok(block_device(&source).map_or_else(|| [source].into(), |device| physical(&device)))
}

/// Follows a partition, an encrypted or logical volume, or a RAID in sysfs down to its disks.
fn physical(device: &Path) -> BTreeSet<String> {
    let device = device.parent().filter(|_| device.join("partition").exists()).unwrap_or(device);
    let parts: Vec<_> = entries(&device.join("slaves")).filter_map(|part| part.canonicalize().ok()).collect();
    if parts.is_empty() {
        return device.file_name().map(|name| name.to_string_lossy().into_owned()).into_iter().collect();
    }
    parts.iter().flat_map(|part| physical(part)).collect()
}

/// The storage of a file system that gives each subvolume, data set or mount a device number of its own.
fn source_of(mount_table: &str, dir: &Path) -> Option<String> {
    let mounts = mount_table.lines().filter_map(|line| Some((column(line.as_bytes(), 4).pop()?, line)));
    let (_, line) = mounts
        .filter(|(point, _)| dir.starts_with(point))
        .max_by_key(|(point, _)| point.as_os_str().len())?;
    let mut fields = line.split_once(" - ")?.1.split(' ');
    match (fields.next()?, fields.next()?) {
        ("zfs", data_set) => data_set.split('/').next().map(|pool| format!("zfs:{pool}")),
        // The layers of all containers are in one folder of the computer.
        ("overlay", _) => Some("overlay".to_owned()),
        (_, source) => source.contains('/').then(|| source.to_owned()),
    }
}

/// The folder in sysfs for a path in `/dev`. A container lacks the path itself.
fn block_device(source: &str) -> Option<PathBuf> {
    let path = Path::new(source).canonicalize().unwrap_or_else(|_| source.into());
    Path::new("/sys/class/block").join(path.strip_prefix("/dev").ok()?).canonicalize().ok()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn partitions_and_volumes_lead_to_their_disks() {
        let sys = tempfile::tempdir().unwrap();
        let path = |name: &str| sys.path().join(name);
        fs::create_dir_all(path("md0/slaves")).unwrap();
        for (partition, name) in [("sda/sda1", "sda1"), ("sdb/sdb2", "sdb2")] {
            fs::create_dir_all(path(partition)).unwrap();
            fs::write(path(partition).join("partition"), "1").unwrap();
            symlink(path(partition), path("md0/slaves").join(name)).unwrap();
        }
        assert_eq!(Vec::from_iter(physical(&path("sda/sda1"))), ["sda"]);
        assert_eq!(Vec::from_iter(physical(&path("md0"))), ["sda", "sdb"]);
    }

    #[test]
    fn subvolumes_and_data_sets_have_the_source_of_their_file_system() {
        let table = "1 0 0:30 /root / rw - btrfs /dev/sda2 rw\n2 1 0:31 / /tank/a rw shared:1 - zfs tank/a rw\n\
                     3 1 0:32 / /tank/b rw - zfs tank/b rw\n4 1 0:33 / /run rw - tmpfs tmpfs rw\n";
        let source = |dir| source_of(table, Path::new(dir));
        assert_eq!(source("/srv/node").as_deref(), Some("/dev/sda2"));
        assert_eq!(
            [source("/tank/a/node"), source("/tank/b")],
            [(); 2].map(|()| Some("zfs:tank".to_owned()))
        );
        assert_eq!(source("/run/node"), None);
    }
}
