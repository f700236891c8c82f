//! Temporary file systems for the scenarios. Mounting them needs root.

use std::path::Path;

use anyhow::{Context, Result};
use tempfile::TempDir;

use super::done;

/// A mounted file system. Dropping this value unmounts it.
#[derive(Debug)]
pub struct Mounted(TempDir);

impl Mounted {
    /// Mounts a file system with these arguments of mount(8).
    pub async fn new(args: &[&str]) -> Result<Self> {
        let dir = Self(TempDir::with_prefix("horahora-disk-")?);
        dir.mount(args).await?;
        Ok(dir)
    }

    /// Mounts a file system with a program of its own. `mount` receives the mount point.
    pub async fn by(mount: impl AsyncFnOnce(&Path)) -> Result<Self> {
        let dir = Self(TempDir::with_prefix("horahora-disk-")?);
        mount(dir.path()).await;
        Ok(dir)
    }

    /// Mounts the file system again.
    pub async fn mount(&self, args: &[&str]) -> Result<()> {
        let folder = self.path().display().to_string();
        done("mount", &[args, &[&folder]].concat()).await.context("nothing can be mounted; run this as root")
    }

    /// Mount point.
    #[must_use]
    pub fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        // A process of the node may still be ending, so unmount later if necessary.
        let _ = std::process::Command::new("umount").arg("--lazy").arg(self.path()).status();
    }
}
