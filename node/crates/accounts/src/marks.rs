//! Tells the apps of a user about positions and marks that were changed in the web interface.

use horahora_protocol::{NodeId, VideoId};
use tokio::sync::broadcast;

use super::People;

/// Maximum number of changes that wait for a connection to an app.
const WAITING: usize = 64;

pub(super) fn channel() -> broadcast::Sender<(NodeId, VideoId)> {
    broadcast::channel(WAITING).0
}

impl People {
    /// Tells the user's apps that the web interface changed the position or a mark of a video.
    pub fn tell_apps(&self, person: &NodeId, video: &VideoId) {
        // Without a connected app, nobody receives it.
        let _ = self.marked.send((*person, video.clone()));
    }

    /// Receives the user and the video of each change in the web interface.
    #[must_use]
    pub fn marked(&self) -> broadcast::Receiver<(NodeId, VideoId)> {
        self.marked.subscribe()
    }
}
