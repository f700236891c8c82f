//! The proof that the viewer of a request may see a video.

use std::ops::Deref;

use horahora_protocol::Cid;
use horahora_storage::tables::VideoRow;

/// A video that passed the visibility rules. Only they create this value, and handlers get videos in no other form.
#[derive(Debug, Clone)]
pub struct VisibleVideo(pub(super) VideoRow);

impl VisibleVideo {
    /// The same video with another revision of its capture.
    #[must_use]
    pub fn with_manifest(&self, manifest: Option<Cid>) -> Self {
        Self(VideoRow { manifest, ..self.0.clone() })
    }

    /// Gives up the proof, to move the fields into a response.
    pub fn into_row(self) -> VideoRow {
        self.0
    }
}

impl Deref for VisibleVideo {
    type Target = VideoRow;

    fn deref(&self) -> &VideoRow {
        &self.0
    }
}
