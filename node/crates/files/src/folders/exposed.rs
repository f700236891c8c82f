//! The videos that groups have although their files are hidden or in a narrower folder. The admin decides about their take-back.

use std::path::{Path, PathBuf};

use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::VideoId;
use horahora_storage::db::{Batch, Store, StoreError, Table};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{audience_at, folder_of, key, path_of, rows, rules::narrowed_by_move};
use crate::{audience::FileAudience, places};

/// Under [`PREFIX`] and the video's ID.
const EXPOSED: Table<ExposedVideo> = Table::named("meta");
const PREFIX: &[u8] = b"exposed/";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExposedVideo {
    pub video: VideoId,
    file: ByteBuf,
    /// The audience that the video is still to get on this node. A scan records it together with the move.
    pub narrower: Option<FileAudience>,
}

impl ExposedVideo {
    #[must_use]
    pub fn file(&self) -> PathBuf {
        path_of(&self.file)
    }
}

pub fn add(video: &VideoId, file: &Path, narrower: Option<FileAudience>, batch: &mut Batch) {
    let row = ExposedVideo { video: video.clone(), file: key(file).to_vec().into(), narrower };
    batch.put(&EXPOSED, &row_key(video), &row);
}

/// Treats a new file with the content of a stored video as a move, if that has left all its places. A scan recognises only the
/// moves of files that it has seen, and whose names are not used again. This blocks.
pub fn note_arrival(catalogue: &Catalogue, video: &VideoId, file: &Path) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let Some(row) = catalogue.video(video)? else { return Ok(()) };
    let records = rows(store)?;
    let mut narrower = None;
    for place in places::of(store, video)?.places {
        // No scan would ever notice that a file which was imported alone has gone.
        let is_alone = folder_of(&records, place.file()).is_none();
        // The files of a card or a disk that is not connected have not moved.
        let is_connected = place.file().parent().is_some_and(Path::is_dir);
        if place.file() == file || !(is_alone || (is_connected && places::is_vacated(store, video, &place)?))
        {
            return Ok(());
        }
        let origin = audience_at(store, place.file())?;
        narrower =
            narrower.or(narrowed_by_move(origin, audience_at(store, file)?, catalogue.is_public(&row)?));
    }
    if narrower.is_none() {
        return Ok(());
    }
    let mut batch = Batch::default();
    add(video, file, narrower, &mut batch);
    store.write(batch)
}

/// Ends the question about a video, if there is one.
pub fn end(store: &Store, video: &VideoId, batch: &mut Batch) -> Result<(), StoreError> {
    if of(store, video, batch)?.is_some() {
        batch.remove(&EXPOSED, &row_key(video));
    }
    Ok(())
}

/// The row of a video as it will be once the batch is written.
pub fn of(store: &Store, video: &VideoId, batch: &Batch) -> Result<Option<ExposedVideo>, StoreError> {
    store.get_after(batch, &EXPOSED, &row_key(video))
}

pub fn all(store: &Store) -> Result<Vec<ExposedVideo>, StoreError> {
    Ok(store.scan(&EXPOSED, PREFIX, None, usize::MAX)?.into_iter().map(|(_, row)| row).collect())
}

fn row_key(video: &VideoId) -> Vec<u8> {
    [PREFIX, video.as_str().as_bytes()].concat()
}
