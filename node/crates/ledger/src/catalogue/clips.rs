//! Recognises captures that were published again as separate videos. The id of such a video follows from the capture, so that
//! every node recognises them without further data, also after a rebuild.

use horahora_protocol::{Cid, VideoId};
use horahora_storage::{
    db::StoreError,
    tables::{CaptureRow, VideoRow},
};

use super::Catalogue;

/// The id under which a capture becomes a separate video.
///
/// # Panics
/// Never: a hash is a valid id.
#[must_use]
pub fn id_of_clip(capture: &Cid) -> VideoId {
    VideoId::new("upload", &blake3::hash(&capture.to_bytes()).to_hex()).expect("a hash is a valid id")
}

impl Catalogue {
    /// The captures of a video without those that have become separate videos. The shown one is first.
    pub fn without_clips(&self, video: &VideoRow) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
        let mut copies = Vec::new();
        for (capture, row) in self.captures(video)? {
            if video.capture == Some(capture) || !self.is_separate(&capture, &row)? {
                copies.push((capture, row));
            }
        }
        Ok(copies)
    }

    fn is_separate(&self, capture: &Cid, row: &CaptureRow) -> Result<bool, StoreError> {
        let Some(clip) = self.video(&id_of_clip(capture))? else { return Ok(false) };
        let original = |capture: &Cid, row: &CaptureRow| {
            row.revisions.last().map(|last| self.original_of(capture, last)).transpose()
        };
        // Any member can publish a video with this id. It only counts if it has the same files.
        let own = original(capture, row)?;
        for (capture, row) in self.captures(&clip)? {
            if original(&capture, &row)? == own {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
