//! The installed versions of yt-dlp, and the one in use.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::Result;

use super::{Toolset, install};
use crate::file_system::{Readers, write_durably};

/// File with the newer version in use. Without this file, the environment's own version is used.
pub(super) const CURRENT: &str = "yt-dlp-current";

/// The tools with the newer yt-dlp, if one is in use.
pub(super) fn with_current(dir: &Path, pinned: Toolset) -> Toolset {
    let Ok(version) = fs::read_to_string(dir.join(CURRENT)) else { return pinned };
    with_version(dir, pinned, version.trim())
}

/// The tools with this yt-dlp, if it is installed and newer than the environment's.
pub(super) fn with_version(dir: &Path, pinned: Toolset, version: &str) -> Toolset {
    let folder = folder_of(dir, version);
    if !folder.join("yt_dlp/version.py").is_file() || !is_newer(version, &pinned) {
        return pinned;
    }
    over(pinned, folder, version)
}

/// The tools with the environment's own yt-dlp.
pub(super) fn pinned(dir: &Path, using: &Toolset) -> Option<Toolset> {
    Some(Toolset { newer: None, versions: install::find(dir)?.versions, ..using.clone() })
}

/// The folder of a newer yt-dlp.
pub(super) fn folder_of(dir: &Path, version: &str) -> PathBuf {
    dir.join(format!("yt-dlp-{version}"))
}

pub(super) fn over(mut tools: Toolset, folder: PathBuf, version: &str) -> Toolset {
    tools.newer = Some(folder);
    tools.versions.insert("yt-dlp".to_owned(), version.to_owned());
    tools
}

/// Deletes a file that contains a version. Without [`CURRENT`], the environment's own version is used.
pub(super) fn forget(dir: &Path, name: &str) -> Result<()> {
    match fs::remove_file(dir.join(name)) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error.into()),
        _ => Ok(()),
    }
}

pub(super) fn write_name(dir: &Path, name: &str, version: &str) -> Result<()> {
    Ok(write_durably(&dir.join(name), version.as_bytes(), Readers::Unchanged)?)
}

pub(super) fn version(tools: &Toolset) -> &str {
    tools.versions.get("yt-dlp").map(String::as_str).unwrap_or_default()
}

pub(super) fn is_newer(version: &str, than: &Toolset) -> bool {
    numbers(version) > numbers(self::version(than))
}

/// Splits a version such as `2026.10.26` into numbers.
pub(super) fn numbers(version: &str) -> Vec<u32> {
    version.split('.').map_while(|part| part.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_as_numbers() {
        let using = |version: &str| Toolset {
            python: PathBuf::new(),
            bin: PathBuf::new(),
            ffmpeg: PathBuf::new(),
            ffprobe: PathBuf::new(),
            newer: None,
            hardware: None,
            versions: [("yt-dlp".to_owned(), version.to_owned())].into(),
        };
        assert!(is_newer("2026.11.2", &using("2026.10.26")));
        assert!(is_newer("2026.10.26.233001", &using("2026.10.26")));
        assert!(!is_newer("2026.9.30", &using("2026.10.26")));
        assert!(!is_newer("2026.10.26", &using("2026.10.26")));
        assert!(!is_newer("", &using("2026.10.26")));
    }
}
