//! File operations that differ between file systems, such as exFAT, mergerfs and encrypted folders.

use std::{
    fs,
    io::{self, ErrorKind},
    os::unix::fs::MetadataExt as _,
    path::Path,
};

use tempfile::NamedTempFile;

use super::file_name;
pub use super::linux::files::{is_noexec, sync};

/// Moves a file to another folder. It appears there complete or not at all.
pub fn move_file(from: &Path, to: &Path) -> io::Result<()> {
    match (fs::rename(from, to), to.parent()) {
        // mergerfs can store the two folders on different disks.
        (Err(error), Some(folder)) if error.kind() == ErrorKind::CrossesDevices => {
            let copy = NamedTempFile::new_in(folder)?;
            fs::copy(from, copy.path())?;
            copy.as_file().sync_all()?;
            copy.persist(to)?;
            fs::remove_file(from)
        }
        (renamed, _) => renamed,
    }
}

/// Gives a temporary file its final name, unless a file has that name.
///
/// # Errors
/// If the name is in use or the disk fails.
pub fn persist_new(file: NamedTempFile, path: &Path) -> io::Result<()> {
    match file.persist_noclobber(path) {
        Ok(_) => Ok(()),
        // Doing both in one step needs hard links or RENAME_NOREPLACE. File systems without them return various errors.
        Err(failed) => match path.symlink_metadata() {
            Ok(_) => Err(ErrorKind::AlreadyExists.into()),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(failed.file.persist(path).map(drop)?),
            Err(error) => Err(error),
        },
    }
}

/// Maximum length of a file name in `dir`, in bytes. Names are tried, because EncFS reports a higher limit than it has.
#[must_use]
pub fn max_name_bytes(dir: &Path) -> usize {
    const SHORTEST: usize = 12;
    let fits = |bytes: usize| tempfile::Builder::new().prefix("").rand_bytes(bytes).tempfile_in(dir).is_ok();
    // If a short name fails too, the length is not the cause.
    if fits(file_name::MAX_BYTES) || !fits(SHORTEST) {
        return file_name::MAX_BYTES;
    }
    let lengths: Vec<usize> = (SHORTEST + 1..file_name::MAX_BYTES).collect();
    SHORTEST + lengths.partition_point(|bytes| fits(*bytes))
}

/// Whether all users of this computer can read a file. File systems such as exFAT give all files the same permissions.
#[must_use]
pub fn is_readable_by_all(file: &Path) -> bool {
    let allows = |path: &Path, bit: u32| fs::metadata(path).is_ok_and(|found| found.mode() & bit != 0);
    allows(file, 0o004) && file.ancestors().skip(1).all(|folder| allows(folder, 0o001))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_existing_file_is_not_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let (path, new) = (dir.path().join("backup"), || NamedTempFile::new_in(dir.path()).unwrap());
        persist_new(new(), &path).unwrap();
        fs::write(&path, "first").unwrap();
        assert_eq!(persist_new(new(), &path).unwrap_err().kind(), ErrorKind::AlreadyExists);
        assert_eq!(fs::read_to_string(&path).unwrap(), "first");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
