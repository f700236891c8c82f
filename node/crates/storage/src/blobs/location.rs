//! The one answer to where a blob is on this node.

use horahora_protocol::Cid;

use super::{ASIDE, Blobs};

/// The place of a blob. Only a read shows whether its bytes are intact.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Location {
    /// In a file, a patch or a bucket's object of its own.
    Loose,
    /// In the media of a pack, even while the disk with that media is not mounted.
    Packed,
    /// Loose or packed, but a read has failed, or the media of its pack is gone.
    Damaged,
    /// Loose or packed, but marked for deletion, or deleted from a folder in which a neighbour still needs it.
    Deleted,
    /// Only damaged remains of it exist.
    SetAside,
    Absent,
}

impl Location {
    /// Whether the blob counts as stored.
    #[must_use]
    pub fn is_stored(self) -> bool {
        matches!(self, Self::Loose | Self::Packed)
    }

    /// Whether a file or a pack has the blob's name. The blobs that such a block links must stay.
    #[must_use]
    pub fn is_on_disk(self) -> bool {
        !matches!(self, Self::SetAside | Self::Absent)
    }

    /// Whether a deletion has anything to remove.
    #[must_use]
    pub fn has_bytes(self) -> bool {
        self != Self::Absent
    }
}

pub(super) fn of(blobs: &Blobs, cid: &Cid) -> Location {
    let is_loose = blobs.found(cid).is_ok();
    let is_damaged = blobs.findings.has(cid);
    if !is_loose && !blobs.packs().contains(cid) {
        let has_remains = is_damaged || blobs.path(cid).with_extension(ASIDE).exists();
        return if has_remains { Location::SetAside } else { Location::Absent };
    }
    match () {
        () if blobs.is_deleted(cid) => Location::Deleted,
        () if is_damaged => Location::Damaged,
        () if is_loose => Location::Loose,
        () if blobs.packs().size(cid).is_some() => Location::Packed,
        () => Location::Damaged,
    }
}
