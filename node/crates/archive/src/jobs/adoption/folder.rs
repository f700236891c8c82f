//! The work folder of one adoption.

use std::{collections::BTreeSet, fs, path::PathBuf};

use horahora_protocol::{Cid, manifest::Manifest};
use horahora_storage::blobs::journal;

use crate::jobs::work_folder::WorkFolders;

/// Deletes the folder when dropped. A new scrub cancels a repair at any point, and a video cannot be deleted while its folder exists.
#[derive(Debug)]
pub(super) struct AdoptionFolder<'a> {
    pub(super) folders: &'a WorkFolders,
    pub(super) dir: PathBuf,
    pub(super) manifest: &'a Manifest,
    /// Whether the adoption has made a complete copy.
    pub(super) is_complete: bool,
}

impl AdoptionFolder<'_> {
    /// Whether the journal lists a blob that the manifest does not link. A copy that only lacks blobs has none.
    fn has_other_blobs(&self) -> bool {
        let linked: BTreeSet<Cid> = self.manifest.blobs().into_iter().map(|blob| blob.cid).collect();
        journal::read(&self.dir.join(journal::NAME)).iter().any(|cid| !linked.contains(cid))
    }
}

impl Drop for AdoptionFolder<'_> {
    fn drop(&mut self) {
        let has_garbage = !self.is_complete && self.has_other_blobs();
        let ended = self.folders.end_journal(&self.dir, has_garbage);
        if let Err(error) = ended.and_then(|()| fs::remove_dir_all(&self.dir)) {
            tracing::warn!(dir = %self.dir.display(), "could not delete the folder of an adoption: {error}");
        }
    }
}
