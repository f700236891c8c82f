//! Videos that no other member lists. Their feeds are lost with the disk, so the backup at members carries their names.

use horahora_protocol::{VideoId, group::GroupId};
use horahora_storage::{
    db::{Batch, StoreError, Table},
    tables::VIDEOS,
};
use serde::{Deserialize, Serialize};

use super::{Census, Safety};

/// The names from a backup, under [`PREFIX`] and the video's ID. Only a restored database has any.
const NAMES: Table<UnsharedVideo> = Table::named("meta");
const PREFIX: &[u8] = b"unshared/";
/// Number of videos read from the database at once.
const PAGE: usize = 500;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UnsharedVideo {
    pub id: VideoId,
    pub title: String,
    pub url: String,
}

impl UnsharedVideo {
    /// Adds the name to the records of a backup.
    pub fn put(&self, batch: &mut Batch) {
        batch.put(&NAMES, &[PREFIX, self.id.as_str().as_bytes()].concat(), self);
    }
}

/// The videos that a backup must name. This reads the whole archive.
pub fn current(safety: &Safety) -> Result<Vec<UnsharedVideo>, StoreError> {
    let (catalogue, census, mut videos) = (&safety.catalogue, safety.census(), Vec::new());
    let is_shared = |group: &GroupId| {
        catalogue.groups().get(group).is_some_and(|view| {
            view.group.members.keys().any(|node| *node != catalogue.me() && view.group.counts(node))
        })
    };
    for page in catalogue.store.pages(&VIDEOS, b"", PAGE) {
        for (_, video) in page? {
            if !catalogue.groups_of_video(&video)?.iter().any(is_shared)
                && census.assess(&video)?.is_some_and(|found| found.is_ours && !found.is_deleted)
            {
                videos.push(UnsharedVideo { id: video.id, title: video.title, url: video.url });
            }
        }
    }
    Ok(videos)
}

/// The videos that the restored backup names and the archive lacks. Only admins may see them.
pub fn lost(safety: &Safety) -> Result<Vec<UnsharedVideo>, StoreError> {
    let (census, mut videos) = (safety.census(), Vec::new());
    for (_, video) in safety.catalogue.store.scan(&NAMES, PREFIX, None, usize::MAX)? {
        if !is_back(&census, &video.id)? {
            videos.push(video);
        }
    }
    Ok(videos)
}

/// Deletes the names of videos that are in the archive again.
pub fn prune(safety: &Safety) -> Result<(), StoreError> {
    let census = safety.census();
    remove_if(safety, |id| is_back(&census, id))
}

/// Stops reporting the lost videos, and deletes their names.
pub fn give_up(safety: &Safety) -> Result<(), StoreError> {
    remove_if(safety, |_| Ok(true))
}

fn remove_if(
    safety: &Safety,
    matches: impl Fn(&VideoId) -> Result<bool, StoreError>,
) -> Result<(), StoreError> {
    let (store, mut batch) = (&safety.catalogue.store, Batch::default());
    for (key, video) in store.scan(&NAMES, PREFIX, None, usize::MAX)? {
        if matches(&video.id)? {
            batch.remove(&NAMES, &key);
        }
    }
    store.write(batch)
}

fn is_back(census: &Census<'_>, id: &VideoId) -> Result<bool, StoreError> {
    let Some(video) = census.safety.catalogue.video(id)? else { return Ok(false) };
    Ok(census.assess(&video)?.is_some_and(|found| found.is_ours))
}
