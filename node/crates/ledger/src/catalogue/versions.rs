//! Versions of a video. Captures with the same original files are one version, and a copy of any of them preserves it.

use horahora_protocol::{Cid, NodeId, Timestamp, group::GroupId};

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
    /// Whether a capture has renditions of nearly the whole length. The file of another version may be destroyed.
    pub is_playable: bool,
    /// Size of one copy in bytes, according to its author.
    pub bytes: u64,
    /// Whether only captures of an author with a conflicting history have this version.
    pub disputed: bool,
    pub standing: Standing,
    /// First blob of each original file.
    pub(super) original: Vec<Cid>,
}

/// The state of a version after a change of its file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// The archive keeps it safe.
    Current,
    /// Its file in place was overwritten, and the new content is still being imported.
    Overwritten,
    /// A later version of this node's file plays instead, but may be another video. This node still keeps it safe.
    InDoubt,
    /// A later version of the file plays instead. Its copies stay, but no node makes further ones.
    Replaced,
}

/// A published capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredCapture {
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
