//! Figures of a group for a node that has a ticket or a follow link, before it joins or follows.

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use crate::{VideoId, group::GroupId, limits, message::Message};

/// Name of the libp2p protocol. A stream has one request and one response. It ends without a response if the invitation is
/// not valid.
pub const PREVIEW: &str = "/horahora/preview/1";
/// Name of the libp2p protocol for public groups. A stream ends without a response if the group is unknown or private.
pub const PUBLIC_PREVIEW: &str = "/horahora/public-preview/1";
/// Maximum number of videos in a [`PublicPreview`]. They fit on one screen.
pub const PREVIEW_VIDEOS: usize = 12;
/// Maximum length of their titles in bytes.
pub const PREVIEW_TITLE_BYTES: usize = 300;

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

/// Request for the preview of a public group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PublicPreviewRequest {
    /// The group.
    pub group: GroupId,
}

/// The size and the newest videos of a public group, as one node reports them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PublicPreview {
    /// The group.
    pub group: GroupId,
    /// Number of members that keep copies.
    pub members: u64,
    /// Number of videos that the node shows to visitors.
    pub videos: u64,
    /// Size of one copy of all videos in bytes, or 0 if it is unknown.
    pub bytes: u64,
    /// The videos that were added last, newest first.
    pub newest: Vec<PreviewVideo>,
}

/// A video in a [`PublicPreview`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PreviewVideo {
    /// The video.
    pub id: VideoId,
    /// Its title, which may be shortened.
    pub title: String,
    /// Its length in milliseconds.
    pub duration_ms: u64,
}

impl Message for PublicPreviewRequest {
    const CAP: usize = 128;

    fn check(&self) -> Result<(), &'static str> {
        Ok(())
    }
}

impl Message for PublicPreview {
    const CAP: usize = 16 << 10;

    fn check(&self) -> Result<(), &'static str> {
        let is_bounded = self.newest.len() <= PREVIEW_VIDEOS
            && self.newest.iter().all(|video| video.title.len() <= PREVIEW_TITLE_BYTES);
        if is_bounded { Ok(()) } else { Err("list of videos") }
    }
}
