//! Maps that a holder passes to a node that copies a video, so that this node needs no ffmpeg. They are only hints.

use serde::{Deserialize, Serialize};
use serde_bytes::{ByteArray, ByteBuf};

use crate::{Cid, limits, manifest::Manifest, message::Message};

/// A stream has one [`MapsRequest`], and one [`crate::message::Answer`] with the bytes of [`Maps`].
pub const MAPS: &str = "/horahora/maps/1";

/// Asks a holder for the maps of a video.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MapsRequest {
    /// The manifest of the video. It decides whether the requesting node may get the maps.
    pub manifest: Cid,
}

/// The places of a video's blobs in its ordinary file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Maps {
    /// `None` if the file is the only original.
    pub merged: Option<MergedFile>,
    /// Segments, each with a map that builds it from the file.
    pub segments: Vec<(Cid, ByteBuf)>,
}

/// The file into which a holder has merged several originals.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MergedFile {
    /// Size of the file.
    pub bytes: u64,
    /// BLAKE3 hash that the file had when it was written.
    pub hash: ByteArray<32>,
    /// A map that builds the file from the originals, one after the other.
    pub map: ByteBuf,
}

impl Maps {
    /// Maximum size of the maps of a video. They grow with the number of frames, so the share must suffice for low bitrates.
    #[must_use]
    pub fn max_bytes(manifest: &Manifest) -> u64 {
        let originals: u64 = manifest.original.iter().map(|file| file.bytes).sum();
        (originals / 4 + (64 << 10)).min(Self::CAP as u64)
    }
}

impl Message for MapsRequest {
    const CAP: usize = 128;

    fn check(&self) -> Result<(), &'static str> {
        Ok(())
    }
}

impl Message for Maps {
    const CAP: usize = limits::BLOB_BYTES;

    fn check(&self) -> Result<(), &'static str> {
        Ok(())
    }
}
