//! Runs yt-dlp with Python code from a higher layer, so that a fix for a site does not rebuild the lower ones.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use super::Toolset;
use crate::process::Invocation;

mod loaded;

pub use loaded::{LoadedYtDlp, Run, RunOrder};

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

impl Scripts {
    /// Writes the driver and the plugins to the data folder. Returns the folder for yt-dlp's option `--plugin-dirs`.
    pub fn write(&self, data: &Path) -> io::Result<PathBuf> {
        let root = std::path::absolute(data.join("yt-dlp-plugins"))?;
        // Delete the plugins of earlier versions, because yt-dlp would load them as well.
        match fs::remove_dir_all(&root) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        for (folder, files) in [(DRIVER_FOLDER, self.driver), (EXTRACTOR_FOLDER, self.extractors)] {
            for (name, text) in files {
                let path = root.join(folder).join(name);
                fs::create_dir_all(path.parent().unwrap_or(&root))?;
                fs::write(path, text)?;
            }
        }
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

/// Starts the driver that [`Scripts::write`] has written to `plugins`, with the yt-dlp of `tools`.
pub(super) fn driver(tools: &Toolset, plugins: &Path) -> Invocation {
    Invocation::new(&tools.python)
        .args(["-I", "-X", "utf8"])
        .args([plugins.join(DRIVER_FOLDER)])
        .env("HORAHORA_YTDLP", tools.overlay())
}
