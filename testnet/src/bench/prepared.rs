//! Large data folders, which take minutes to make. Each is made once, and every round gets its own copy.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use tokio::process::Command;

use super::page::until_quiet;
use crate::{
    cluster::{Node, fixture},
    large_archive::{large_node, large_public_node},
};

pub(super) struct Prepared {
    dir: PathBuf,
    _temporary: Option<TempDir>,
}

/// Facts from the making of a data folder. Only the archive with subtitles has more than the first.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Origin {
    pub(super) indexed_s: f64,
    pub(super) subtitles_bytes: u64,
    pub(super) peak_bytes: u64,
    /// Path of a segment of the real video.
    pub(super) segment: String,
}

impl Prepared {
    pub(super) fn new() -> Result<Self> {
        let temporary = TempDir::with_prefix("horahora-bench-")?;
        Ok(Self { dir: temporary.path().to_owned(), _temporary: Some(temporary) })
    }

    /// Uses the data folders that earlier runs have left in `dir`, and leaves new ones.
    pub(super) fn kept_in(dir: PathBuf) -> Result<Self> {
        fs::create_dir_all(&dir)?;
        Ok(Self { dir, _temporary: None })
    }

    /// A stopped node with this many indexed videos.
    pub(super) async fn archive(&self, videos: usize) -> Result<(Node, Origin)> {
        let make = Box::pin(async {
            let (node, indexed_s) = large_node(videos).await?;
            until_quiet(&node).await?;
            Ok((node, Origin { indexed_s, ..Origin::default() }))
        });
        self.copy(&format!("archive-{videos}"), make).await
    }

    /// The same with all videos in a public group.
    pub(super) async fn public_archive(&self, videos: usize) -> Result<Node> {
        let make = Box::pin(async {
            let (node, _) = large_public_node(videos).await?;
            until_quiet(&node).await?;
            Ok((node, Origin::default()))
        });
        Ok(self.copy(&format!("public-archive-{videos}"), make).await?.0)
    }

    /// A stopped node with a copy of the data folder `name`. Only the first call awaits `make`.
    pub(super) async fn copy(
        &self,
        name: &str,
        make: impl Future<Output = Result<(Node, Origin)>>,
    ) -> Result<(Node, Origin)> {
        let (folder, origin_file) = (self.dir.join(name), self.dir.join(format!("{name}.json")));
        let known =
            fs::read(&origin_file).ok().and_then(|bytes| serde_json::from_slice::<Origin>(&bytes).ok());
        let origin = match known {
            Some(origin) => origin,
            None => {
                let (mut node, origin) = make.await?;
                node.stop().await?;
                if folder.exists() {
                    fs::remove_dir_all(&folder)?;
                }
                copy_folder(node.data(), &folder).await?;
                fs::write(&origin_file, serde_json::to_vec(&origin)?)?;
                origin
            }
        };
        let mut node = Node::at_with(&fixture().await?, &["--encoders", "0"]).await?;
        node.stop().await?;
        fs::remove_dir_all(node.data())?;
        copy_folder(&folder, node.data()).await?;
        Ok((node, origin))
    }
}

async fn copy_folder(from: &Path, to: &Path) -> Result<()> {
    let copied = Command::new("cp").arg("-aT").args([from, to]).status().await?;
    // Otherwise the kernel would write the copy during the measurement.
    let synced = Command::new("sync").arg("-f").arg(to).status().await?;
    ensure!(copied.success() && synced.success(), "could not copy {}", from.display());
    Ok(())
}
