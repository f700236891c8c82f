//! Transfers over home connections: blobs with acknowledgements, and smaller segments that their holder encodes.

use serde::{Deserialize, Serialize};

use crate::{
    Cid,
    message::{Message, Want},
};

/// A stream has one [`TranscodeRequest`], and one [`crate::message::Answer`] with its bytes.
pub const TRANSCODE: &str = "/horahora/transcode/1";

/// A frame from the requesting node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Frame {
    /// Requests a blob, or cancels that.
    Want(Want),
    /// Confirms received bytes.
    Ack(Ack),
}

/// Lets the sender measure the delay of its data.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ack {
    /// All bytes of blobs that have arrived on this stream.
    pub bytes: u64,
    /// Arrival of the last one in milliseconds. Only differences count, so the clock may have any origin.
    pub at: u64,
}

/// Asks a member for a segment in a lower quality.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TranscodeRequest {
    /// The manifest of the video.
    pub manifest: Cid,
    /// The ID of a rendition that is encoded on demand.
    pub rendition: String,
    /// The index of the segment, or `None` for the init segment.
    pub index: Option<u32>,
    /// The requesting node's version of ffmpeg. Segments of another version may not fit its own.
    pub ffmpeg: String,
}

impl Message for Frame {
    const CAP: usize = Want::CAP + 16;

    fn check(&self) -> Result<(), &'static str> {
        match self {
            Self::Want(want) => want.check(),
            Self::Ack(_) => Ok(()),
        }
    }
}

impl Message for TranscodeRequest {
    const CAP: usize = 512;

    fn check(&self) -> Result<(), &'static str> {
        Ok(())
    }
}
