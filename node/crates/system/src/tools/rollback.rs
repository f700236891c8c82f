//! Undoes an update of yt-dlp for all sites, if the new version does not run and the previous one does.
//!
//! The rejected version is not installed again. It is kept for links that only it can read, until a newer version is installed.

use std::{fs, path::Path};

use anyhow::Result;

use super::{
    Toolset,
    versions::{CURRENT, folder_of, forget, is_newer, numbers, over, pinned, version, write_name},
};

/// File with the version before the last update. It does not exist if that was the environment's own version.
const BEFORE: &str = "yt-dlp-before";
/// File with the rejected version.
const GIVEN_UP: &str = "yt-dlp-given-up";

/// Records the version that an update replaces.
pub(super) fn note_before(dir: &Path, using: &Toolset) -> Result<()> {
    match &using.newer {
        Some(_) => write_name(dir, BEFORE, version(using)),
        None => forget(dir, BEFORE),
    }
}

/// Whether this version was rejected, or is older than the rejected one.
pub(super) fn is_given_up(dir: &Path, version: &str) -> bool {
    read(dir, GIVEN_UP).is_some_and(|given_up| numbers(version) <= numbers(&given_up))
}

/// The tools with the other installed version of yt-dlp: a newer one that was rejected, or else the one before the last update.
pub(super) fn other(dir: &Path, using: &Toolset) -> Option<Toolset> {
    let pinned = pinned(dir, using)?;
    let found = |name, than: &Toolset| {
        let version = read(dir, name).filter(|version| is_newer(version, than))?;
        let folder = folder_of(dir, &version);
        folder.is_dir().then(|| over(pinned.clone(), folder, &version))
    };
    let other = found(GIVEN_UP, using).or_else(|| found(BEFORE, &pinned)).unwrap_or_else(|| pinned.clone());
    (version(&other) != version(using)).then_some(other)
}

/// Goes back to the older version `better` and rejects `worse`.
pub(super) fn go_back(dir: &Path, worse: &Toolset, better: &Toolset) -> Result<()> {
    write_name(dir, GIVEN_UP, version(worse))?;
    match &better.newer {
        Some(_) => write_name(dir, CURRENT, version(better)),
        None => forget(dir, CURRENT),
    }
}

/// The message that a newer version was rejected, if the current one is older.
pub(super) fn note(dir: &Path, using: &Toolset) -> Option<String> {
    let (given_up, used) = (read(dir, GIVEN_UP)?, version(using));
    is_newer(&given_up, using).then(|| {
        format!(
            "yt-dlp {given_up} failed where {used} works. The node uses {used} until the next version is released."
        )
    })
}

fn read(dir: &Path, name: &str) -> Option<String> {
    let version = fs::read_to_string(dir.join(name)).ok()?.trim().to_owned();
    (!version.is_empty()).then_some(version)
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    fn tools(version: &str, newer: Option<PathBuf>) -> Toolset {
        Toolset {
            python: PathBuf::new(),
            bin: PathBuf::new(),
            ffmpeg: PathBuf::new(),
            ffprobe: PathBuf::new(),
            newer,
            hardware: None,
            versions: [("yt-dlp".to_owned(), version.to_owned())].into(),
        }
    }

    #[test]
    fn a_rejected_version_is_not_installed_again_but_a_newer_one_is() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path();
        let (old, new) = (tools("2026.12.12", None), tools("2027.1.5", Some(folder_of(dir, "2027.1.5"))));
        assert!(!is_given_up(dir, "2027.1.5") && note(dir, &new).is_none());
        write_name(dir, CURRENT, "2027.1.5").unwrap();
        go_back(dir, &new, &old).unwrap();
        assert!(!dir.join(CURRENT).exists(), "the environment's own version is used");
        assert!(is_given_up(dir, "2027.1.5") && !is_given_up(dir, "2027.1.20"));
        let message = note(dir, &old).unwrap();
        assert!(message.starts_with("yt-dlp 2027.1.5 failed where 2026.12.12 works"), "{message}");
        assert_eq!(note(dir, &tools("2027.1.20", None)), None);
        // Go back from one update to the previous one.
        let newest = tools("2027.2.1", Some(folder_of(dir, "2027.2.1")));
        note_before(dir, &new).unwrap();
        go_back(dir, &newest, &new).unwrap();
        assert_eq!(read(dir, CURRENT).as_deref(), Some("2027.1.5"));
    }
}
