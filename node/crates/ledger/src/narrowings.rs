//! The time at which the audience of each own video last became narrower. Earlier share links do not open the video.

use horahora_protocol::{Timestamp, VideoId};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::clock;

/// Under the video's ID. A row outlasts a wider audience and a deletion, so that neither revives a link.
const NARROWINGS: Table<Timestamp> = Table::named("narrowings");

/// Adds to the batch that the audience of a video becomes narrower now.
pub fn note(video: &VideoId, batch: &mut Batch) {
    batch.put(&NARROWINGS, video.as_str().as_bytes(), &clock::now());
}

/// Whether the audience of a video has become narrower since a time.
pub fn is_narrowed_since(store: &Store, video: &VideoId, since: Timestamp) -> Result<bool, StoreError> {
    Ok(store.get(&NARROWINGS, video.as_str().as_bytes())?.is_some_and(|at| at >= since))
}
