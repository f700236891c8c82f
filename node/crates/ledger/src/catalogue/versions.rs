//! Versions of a video. Captures with the same original files are one version, and a copy of any of them preserves it.

use horahora_protocol::{Cid, NodeId, Timestamp, group::GroupId};
use horahora_storage::{
    db::StoreError,
    tables::{TOLD, VideoRow, told_key},
};

use super::Catalogue;

/// Programs measure the length of the same video differently, by up to this time.
const SAME_LENGTH_MS: u64 = 2_000;

/// The captures of a video that have the same original files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Version {
    /// The captures; never empty. If one of them is shown, it is the first.
    pub captures: Vec<StoredCapture>,
    /// Groups of all its captures.
    pub groups: Vec<GroupId>,
    /// Length in milliseconds.
    pub duration_ms: u64,
    /// Height of the best rendition in pixels.
    pub height: u32,
    /// Size of one copy in bytes, according to its author.
    pub bytes: u64,
    /// Whether only captures of an author with a conflicting history have this version.
    pub disputed: bool,
    /// First blob of each original file.
    original: Vec<Cid>,
}

/// A published capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredCapture {
    /// Id of the capture.
    pub id: Cid,
    /// Its latest manifest.
    pub manifest: Cid,
    /// The node that made it.
    pub author: NodeId,
    /// Time of the download or import.
    pub fetched_at: Timestamp,
    /// Size of its blobs in bytes, according to its author.
    pub bytes: u64,
}

impl Version {
    /// Id of the version: that of its first capture.
    #[must_use]
    pub fn id(&self) -> Cid {
        self.captures[0].id
    }

    /// Whether a capture belongs to this version.
    #[must_use]
    pub fn has(&self, capture: &Cid) -> bool {
        self.captures.iter().any(|known| known.id == *capture)
    }

    /// Time of the latest capture.
    #[must_use]
    pub fn fetched_at(&self) -> Timestamp {
        self.captures.iter().map(|capture| capture.fetched_at).max().unwrap_or_default()
    }
}

/// Whether two lengths can be measurements of the same video.
#[must_use]
pub fn is_same_length(one_ms: u64, other_ms: u64) -> bool {
    one_ms.abs_diff(other_ms) < SAME_LENGTH_MS
}

impl Catalogue {
    /// The versions of a video, the shown one first. Captures with only details are no version beside one with media.
    pub fn versions(&self, video: &VideoRow) -> Result<Vec<Version>, StoreError> {
        let (mut versions, mut only_details) = (Vec::<Version>::new(), Vec::new());
        for (id, row) in self.without_clips(video)? {
            let Some(manifest) = row.revisions.last().copied() else { continue };
            let told = self.store.get(&TOLD, &told_key(&id, &manifest))?;
            let has_no_media = told.as_ref().is_some_and(|told| told.original.is_empty());
            let told = told.unwrap_or_default();
            let (author, bytes) = (row.by.unwrap_or(self.me), told.summary.bytes);
            let capture =
                StoredCapture { id, manifest, author, fetched_at: told.fetched_at.max(row.started), bytes };
            // A file that was cut off has the same first blob as the complete one.
            let same = versions.iter_mut().find(|known| {
                !known.original.is_empty()
                    && known.original == told.original
                    && is_same_length(known.duration_ms, told.summary.duration_ms)
            });
            if let Some(known) = same {
                known.captures.push(capture);
                known.disputed &= row.disputed;
                let more: Vec<_> =
                    row.groups.into_iter().filter(|group| !known.groups.contains(group)).collect();
                known.groups.extend(more);
                continue;
            }
            let version = Version {
                captures: vec![capture],
                groups: row.groups,
                duration_ms: told.summary.duration_ms,
                height: told.summary.height.unwrap_or(0),
                bytes,
                disputed: row.disputed,
                original: told.original,
            };
            if has_no_media { only_details.push(version) } else { versions.push(version) }
        }
        only_details.truncate(1);
        Ok(if versions.is_empty() { only_details } else { versions })
    }

    /// Nodes that had a complete copy of a version at their latest report, including former members. This node is not included.
    #[must_use]
    pub fn reported_holders(&self, version: &Version) -> Vec<NodeId> {
        let in_groups =
            |group: &GroupId, _: &NodeId| version.groups.is_empty() || version.groups.contains(group);
        let mut nodes = Vec::new();
        for StoredCapture { id, author, fetched_at, .. } in &version.captures {
            nodes.extend(self.copies.holders(id, in_groups));
            let is_unreported = |group: &GroupId| self.copies.is_unreported(group, author, id, *fetched_at);
            if version.groups.iter().all(is_unreported) {
                nodes.push(*author);
            }
        }
        nodes.retain(|node| *node != self.me);
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }

    /// Whether this node has a complete copy of a version.
    pub fn is_stored(&self, version: &Version) -> Result<bool, StoreError> {
        for capture in &version.captures {
            // The report of this node also covers the time until it has fetched a new revision.
            if self.holding(&capture.manifest)?.is_whole()
                || !self.copies.holders(&capture.id, |_, node| *node == self.me).is_empty()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
