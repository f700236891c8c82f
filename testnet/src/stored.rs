//! Inspects and damages the blobs on a node's disk, whether they are loose or packed.

use std::{
    fs,
    os::unix::fs::{FileExt, MetadataExt},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};
use horahora_protocol::Cid;
use horahora_storage::blobs::packs::PackIndex;
use horahora_system::disk;

use crate::cluster::Node;

#[derive(Debug, Clone, Copy)]
pub struct DiskUsage {
    pub bytes: u64,
    pub files: u64,
}

/// All files below a folder, sorted.
#[must_use]
pub fn files_in(dir: &Path) -> Vec<PathBuf> {
    let mut all: Vec<_> = disk::entries(dir)
        .flat_map(|path| if path.is_dir() { files_in(&path) } else { vec![path] })
        .collect();
    all.sort();
    all
}

/// The files of the videos and of unfinished jobs.
#[must_use]
pub fn disk_usage(node: &Node) -> DiskUsage {
    let files = ["blobs", "jobs"].map(|folder| files_in(&node.data().join(folder))).concat();
    DiskUsage {
        bytes: files.iter().filter_map(|file| file.metadata().ok()).map(|found| found.blocks() * 512).sum(),
        files: files.len() as u64,
    }
}

/// Waits until a node has no jobs, and all videos have their files.
pub async fn until_idle(node: &Node) -> Result<()> {
    until_idle_except(node, &[]).await
}

/// The same, but jobs with these codes may remain.
pub async fn until_idle_except(node: &Node, codes: &[&str]) -> Result<()> {
    node.until("all jobs are done and all files are written", async || is_idle_except(node, codes).await)
        .await
}

pub(crate) async fn is_idle_except(node: &Node, codes: &[&str]) -> Result<bool> {
    let jobs = node.get_as_admin("/api/v1/jobs").await?;
    Ok(jobs["items"]
        .as_array()
        .into_iter()
        .flatten()
        .all(|job| codes.iter().any(|code| job["code"] == *code))
        && node.get_as_admin("/api/v1/storage").await?["converting"] == 0)
}

#[must_use]
pub fn loose_path(node: &Node, cid: &Cid) -> PathBuf {
    let name = cid.to_string();
    node.data().join("blobs").join(&name[name.len() - 3..name.len() - 1]).join(name)
}

/// A file and a position in it without which a node cannot read a blob.
pub fn locate(node: &Node, cid: &Cid) -> Result<(PathBuf, u64)> {
    let (path, dir) = (loose_path(node, cid), node.data().join("blobs"));
    if let Ok(found) = path.metadata() {
        return Ok((path, found.len() / 2));
    }
    let found = PackIndex::read_only(&dir)?.containing(*cid).find_map(|pack| pack.locate(cid, &dir));
    found.with_context(|| format!("{cid} is not on the disk"))
}

/// Changes one bit of a blob, and returns its file. As with a failing disk, the file keeps its time.
pub fn flip_bit(node: &Node, cid: &Cid) -> Result<PathBuf> {
    let ((path, at), mut byte) = (locate(node, cid)?, [0]);
    let file = fs::File::options().read(true).write(true).open(&path)?;
    file.read_exact_at(&mut byte, at)?;
    let modified = file.metadata()?.modified()?;
    file.write_all_at(&[byte[0] ^ 1], at)?;
    file.set_modified(modified)?;
    Ok(path)
}

/// Replaces the bytes of a file as a failing disk does: its time stays, so the node does not take it for an edit.
pub fn corrupt(path: &Path, bytes: &[u8]) -> Result<()> {
    let modified = path.metadata()?.modified()?;
    fs::write(path, bytes)?;
    Ok(fs::File::open(path)?.set_modified(modified)?)
}
