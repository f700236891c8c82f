//! Captures in progress. Other nodes can play a video before its capture has a manifest.
//!
//! The capturing node publishes signed records. Each has only the segments since an earlier record, so it is small
//! enough for gossip. A node that missed some requests them. The records are deleted when the manifest arrives.

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    codec::{self, Cid, Codec, CodecError},
    group::GroupId,
    id::{NodeId, VideoId},
    limits,
    manifest::{Rendition, Segment},
    sign::{BadSignature, Signable, Signed, Verified},
    summary::Summary,
    time::Timestamp,
};

/// The progress of a capture since an earlier record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CaptureProgress {
    /// Format version: 1.
    pub v: u8,
    /// The capturing node.
    pub node: NodeId,
    /// The group for which it captures.
    pub group: GroupId,
    /// The capture's id.
    pub capture: Cid,
    /// The captured video.
    pub video: VideoId,
    /// The URL from which it is downloaded.
    pub source_url: String,
    /// The details known so far.
    pub summary: Summary,
    /// Start time of this attempt. After a crash a capture may start again. A later attempt replaces an earlier one.
    pub run: Timestamp,
    /// Time of writing. The later one of two records is newer.
    pub at: Timestamp,
    /// Progress in thousandths.
    pub permille: u16,
    /// The renditions that have something to play.
    pub rungs: Vec<Grown>,
}

/// A rendition in progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Grown {
    /// The rendition with its init segment. Its list of segments is empty.
    pub head: Rendition,
    /// Index of the first segment in `segments`, from 0.
    pub from: u32,
    /// The segments from `from` on.
    pub segments: Vec<Segment>,
}

impl Signable for CaptureProgress {
    const PURPOSE: &'static str = "horahora/growing/1";

    fn signer(&self) -> NodeId {
        self.node
    }
}

/// Why a record was rejected.
#[derive(Debug, Error)]
pub enum GrowingError {
    /// Not readable, too large or not canonical.
    #[error(transparent)]
    Codec(#[from] CodecError),
    /// The signature is not valid.
    #[error(transparent)]
    Signature(#[from] BadSignature),
    /// A field exceeds its limit or is not valid.
    #[error("invalid {0} in the record of a capture in progress")]
    Field(&'static str),
}

impl CaptureProgress {
    /// Decodes and checks a signed record.
    ///
    /// # Errors
    /// See [`GrowingError`].
    pub fn decode(block: &[u8]) -> Result<Verified<Self>, GrowingError> {
        let signed: Signed<Self> = codec::decode(block, limits::GROWING_BYTES)?;
        let record = signed.verify()?;
        record.check()?;
        Ok(record)
    }

    fn check(&self) -> Result<(), GrowingError> {
        use GrowingError::Field;
        if self.v != 1 {
            return Err(Field("version"));
        }
        if self.permille > 1000 {
            return Err(Field("progress"));
        }
        if self.source_url.len() > limits::URL_BYTES || !self.summary.is_bounded() {
            return Err(Field("description"));
        }
        if self.rungs.len() > limits::RUNGS {
            return Err(Field("number of renditions"));
        }
        let blob = |cid: &Cid, bytes: u64| cid.codec() == Codec::Raw && bytes <= limits::BLOB_BYTES as u64;
        for Grown { head, from, segments } in &self.rungs {
            let last = u64::from(*from) + segments.len() as u64;
            let fits = head.segments.is_empty()
                && blob(&head.init.cid, head.init.bytes)
                && segments.iter().all(|s| blob(&s.cid, s.bytes) && s.duration <= u64::from(u32::MAX))
                && last <= limits::SEGMENTS as u64
                && head.is_plain();
            if !fits {
                return Err(Field("rendition"));
            }
        }
        Ok(())
    }
}

impl Grown {
    /// Whether it has segments that are not known yet. `have` is the number of known segments by rendition.
    #[must_use]
    pub fn beyond(&self, have: &std::collections::BTreeMap<String, u32>) -> bool {
        let known = have.get(&self.head.id).copied().unwrap_or(0);
        let end = u64::from(self.from) + self.segments.len() as u64;
        !self.segments.is_empty() && end > u64::from(known)
    }
}
