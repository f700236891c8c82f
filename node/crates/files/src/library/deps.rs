//! The parts of a node that the library uses.

use std::{fmt::Debug, path::PathBuf};

use horahora_import_readers::Mark;
use horahora_ledger::{catalogue::Catalogue, events::Events};
use horahora_net::bandwidth::QuietHours;
use horahora_protocol::{Cid, VideoId};
use horahora_storage::{
    blobs::Blobs,
    db::{Store, StoreError},
};
use horahora_system::{disk::Disk, tools::Tools};

#[derive(Debug)]
pub struct Deps {
    pub store: Store,
    pub blobs: Blobs,
    pub disk: Disk,
    /// The folder for the files of unfinished jobs.
    pub dir: PathBuf,
    pub catalogue: Catalogue,
    pub events: Events,
    pub tools: Tools,
    pub quiet_hours: QuietHours,
    pub facts: Box<dyn VideoFacts>,
}

/// The answers that the library needs from the layer above it.
pub trait VideoFacts: Debug + Send + Sync {
    /// The audience that the side files of a capture carry.
    fn mark(&self, video: &VideoId, capture: &Cid) -> Result<Option<Mark>, StoreError>;

    /// Whether this node has fetched a video from members, and they still have all of its versions.
    fn is_from_members(&self, video: &VideoId) -> Result<bool, StoreError>;
}
