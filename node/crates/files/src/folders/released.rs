//! Reads the copy of the folder records that release 0.3 kept beside the videos.

use std::{fs, io};

use anyhow::Result;
use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::{Timestamp, VideoId, codec};
use horahora_storage::{
    db::{Batch, Store, Table},
    tables::PlacesRow,
};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{ABANDONED, FOLDERS, Identity, PATHS, Row};
use crate::{audience::FileAudience, places};

/// The time of the newest copy whose records the database has.
const SAVED: Table<Timestamp> = Table::named("meta");
const SAVED_KEY: &[u8] = b"folders_saved";
/// Enough for some million files.
const MAX_BYTES: usize = 1 << 30;

#[derive(Debug, Serialize, Deserialize)]
struct Records {
    at: Timestamp,
    /// Each path, whether its files stay in place, and its audience.
    folders: Vec<(ByteBuf, bool, FileAudience)>,
    paths: Vec<(ByteBuf, VideoId)>,
    abandoned: Vec<ByteBuf>,
    /// They show which folder is a private one under a new name.
    #[serde(default)]
    identities: Vec<(ByteBuf, Vec<Identity>)>,
    #[serde(default)]
    places: Vec<(VideoId, PlacesRow)>,
}

/// Adds the records of a newer copy to the database.
pub fn read_released_copy(catalogue: &Catalogue) -> Result<()> {
    let records: Records = match fs::read(catalogue.blobs().dir().join(format!("folders-{}", catalogue.me())))
    {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        bytes => codec::decode(&bytes?, MAX_BYTES)?,
    };
    if catalogue.store.get(&SAVED, SAVED_KEY)? < Some(records.at) {
        merge(&catalogue.store.derived(), records)?;
    }
    Ok(())
}

/// A folder keeps the narrower of its two audiences.
fn merge(store: &Store, records: Records) -> Result<()> {
    let mut batch = Batch::default();
    for (key, is_in_place, saved) in records.folders {
        let last = store.get(&FOLDERS, &key)?;
        let known = last.as_ref().map(|row| row.audience);
        let audience =
            known.filter(|known| *known != FileAudience::Unchosen).map_or(saved, |known| known.within(saved));
        batch.put(&FOLDERS, &key, &Row::new(is_in_place, audience, last));
    }
    for (key, identities) in records.identities {
        if let Some(row) = store.get_after(&batch, &FOLDERS, &key)? {
            batch.put(&FOLDERS, &key, &Row { identities, ..row });
        }
    }
    records.paths.iter().for_each(|(key, video)| batch.put(&PATHS, key, video));
    records.abandoned.iter().for_each(|key| batch.put(&ABANDONED, key, &true));
    places::add_missing(store, &records.places, &mut batch)?;
    batch.put(&SAVED, SAVED_KEY, &records.at);
    Ok(store.write(batch)?)
}
