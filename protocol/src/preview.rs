//! Figures of a group for a node that has a ticket and has not joined yet.

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use crate::{limits, message::Message};

/// Name of the libp2p protocol. A stream has one request and one response. It ends without a response if the invitation is
/// not valid.
pub const PREVIEW: &str = "/horahora/preview/1";

/// Request for the figures of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PreviewRequest {
    /// The signed invitation of the ticket.
    pub invite: ByteBuf,
}

/// The figures of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupPreview {
    /// Whether only members can see the group.
    pub private: bool,
    /// Number of members that keep copies.
    pub members: u32,
    /// Number of videos.
    pub videos: u64,
    /// Size of one copy of all videos in bytes.
    pub bytes: u64,
    /// Number of copies that the group keeps in addition to the first one.
    pub copies: u32,
    /// Size of the copies that the group wants and lacks, at most one for each video, in bytes.
    pub lacking_bytes: u64,
}

impl GroupPreview {
    /// Estimates the bytes that a new member stores: the lacking copies, or its equal share if that is more.
    #[must_use]
    pub fn share_bytes(&self) -> u64 {
        if self.copies == 0 {
            return 0;
        }
        let (copies, members) = (u64::from(self.copies) + 1, u64::from(self.members) + 1);
        (self.bytes / members).saturating_mul(copies).min(self.bytes).max(self.lacking_bytes)
    }
}

impl Message for PreviewRequest {
    const CAP: usize = limits::INVITE_BYTES + 64;

    fn check(&self) -> Result<(), &'static str> {
        Ok(())
    }
}

impl Message for GroupPreview {
    const CAP: usize = 256;

    fn check(&self) -> Result<(), &'static str> {
        Ok(())
    }
}
