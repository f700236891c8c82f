//! Runs yt-dlp with Python code from a higher layer, so that a fix for a site does not rebuild the lower ones.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use super::Toolset;
use crate::process::Invocation;

mod loaded;
mod sandbox;

pub use loaded::{LoadedYtDlp, Run, RunOrder};
pub(super) use sandbox::Sandbox;

const DRIVER_FOLDER: &str = "driver";
const EXTRACTOR_FOLDER: &str = "horahora/yt_dlp_plugins/extractor";

/// The Python code for yt-dlp, as relative paths and texts. An update of yt-dlp must work with it.
#[derive(Debug)]
pub struct Scripts {
    /// The program that runs yt-dlp and writes lines of JSON: `__main__.py` and its package.
    pub driver: &'static [(&'static str, &'static str)],
    /// The plugins.
    pub extractors: &'static [(&'static str, &'static str)],
}

/// The folders in a data folder that yt-dlp can use.
#[derive(Debug)]
pub struct Workspace {
    /// The folder for yt-dlp's option `--plugin-dirs`, which also has the driver.
    pub plugins: PathBuf,
    /// The folder for runs that belong to no job.
    pub temporary: PathBuf,
    cache: PathBuf,
    jobs: PathBuf,
}

impl Workspace {
    /// Creates the folders, writes the code, and deletes the temporary files of a node that was killed.
    pub fn create(data: &Path, scripts: &Scripts) -> io::Result<Self> {
        let data = std::path::absolute(data)?;
        let [temporary, cache, jobs] =
            ["yt-dlp-work/tmp", "yt-dlp-work/cache", "jobs"].map(|name| data.join(name));
        // A run of that node may still write there.
        let _ = fs::remove_dir_all(&temporary);
        [&temporary, &cache, &jobs].into_iter().try_for_each(fs::create_dir_all)?;
        Ok(Self { plugins: scripts.write(&data)?, temporary, cache, jobs })
    }
}

impl Scripts {
    /// Writes the driver and the plugins to the data folder. Returns the folder for yt-dlp's option `--plugin-dirs`.
    pub fn write(&self, data: &Path) -> io::Result<PathBuf> {
        let root = std::path::absolute(data.join("yt-dlp-plugins"))?;
        let mut written = Vec::new();
        for (folder, files) in [(DRIVER_FOLDER, self.driver), (EXTRACTOR_FOLDER, self.extractors)] {
            for (name, text) in files {
                let path = root.join(folder).join(name);
                fs::create_dir_all(path.parent().unwrap_or(&root))?;
                // An unchanged file keeps its compiled form.
                if !fs::read(&path).is_ok_and(|found| found == text.as_bytes()) {
                    fs::write(&path, text)?;
                }
                written.push(path);
            }
        }
        fs::create_dir_all(&root)?;
        delete_others(&root, &written)?;
        Ok(root)
    }

    /// A short name that changes with the code.
    pub(super) fn fingerprint(&self) -> String {
        let mut hasher = blake3::Hasher::new();
        for (_, text) in self.driver.iter().chain(self.extractors) {
            hasher.update(text.as_bytes());
        }
        hasher.finalize().to_hex()[..12].to_owned()
    }
}

/// Deletes the plugins of earlier versions, because yt-dlp would load them as well. Python's caches stay: the driver of a node
/// that was just killed may still write there.
fn delete_others(folder: &Path, kept: &[PathBuf]) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let path = entry.path();
        match entry.file_type()?.is_dir() {
            true if entry.file_name() == "__pycache__" => (),
            true => delete_others(&path, kept)?,
            false if kept.contains(&path) => (),
            false => fs::remove_file(path)?,
        }
    }
    Ok(())
}

/// Makes `python` start the driver that [`Scripts::write`] has written to `plugins`, with the yt-dlp of `tools`.
pub(super) fn driver(python: Invocation, tools: &Toolset, plugins: &Path) -> Invocation {
    python.args([plugins.join(DRIVER_FOLDER)]).env("HORAHORA_YTDLP", tools.overlay())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_of_earlier_versions_are_deleted_but_caches_stay() {
        let data = tempfile::tempdir().unwrap();
        let earlier =
            Scripts { driver: &[("__pycache__/a.pyc", "")], extractors: &[("a.py", "1"), ("b.py", "")] };
        earlier.write(data.path()).unwrap();
        let root = Scripts { driver: &[], extractors: &[("a.py", "2")] }.write(data.path()).unwrap();
        let read = |name: &str| fs::read_to_string(root.join(EXTRACTOR_FOLDER).join(name)).ok();
        assert_eq!([read("a.py"), read("b.py")], [Some("2".to_owned()), None]);
        assert!(root.join("driver/__pycache__/a.pyc").exists());
    }
}
