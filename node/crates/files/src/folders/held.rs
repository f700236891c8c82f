//! The videos that stay in the household only until the admin confirms. Any other choice of an audience ends that.

use std::path::{Path, PathBuf};

use horahora_protocol::VideoId;
use horahora_storage::db::{Batch, Store, StoreError, Table};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{key, path_of, rules::Hold};

/// Under the video's ID.
const HELD: Table<Row> = Table::named("held_videos");

#[derive(Debug, Serialize, Deserialize)]
struct Row {
    video: VideoId,
    file: ByteBuf,
    hold: Hold,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldVideo {
    pub video: VideoId,
    pub file: PathBuf,
    pub hold: Hold,
}

pub fn add(video: &VideoId, file: &Path, hold: Hold, batch: &mut Batch) {
    batch.put(
        &HELD,
        video.as_str().as_bytes(),
        &Row { video: video.clone(), file: key(file).to_vec().into(), hold },
    );
}

/// Ends the hold of a video, if it has one.
pub fn end(store: &Store, video: &VideoId, batch: &mut Batch) -> Result<(), StoreError> {
    if store.get_after(batch, &HELD, video.as_str().as_bytes())?.is_some() {
        batch.remove(&HELD, video.as_str().as_bytes());
    }
    Ok(())
}

pub fn of(store: &Store, video: &VideoId) -> Result<Option<HeldVideo>, StoreError> {
    Ok(store.get(&HELD, video.as_str().as_bytes())?.map(from_row))
}

pub(super) fn all(store: &Store) -> Result<Vec<HeldVideo>, StoreError> {
    Ok(store.scan(&HELD, b"", None, usize::MAX)?.into_iter().map(|(_, row)| from_row(row)).collect())
}

fn from_row(Row { video, file, hold }: Row) -> HeldVideo {
    HeldVideo { video, file: path_of(&file), hold }
}
