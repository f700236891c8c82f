//! Announces the ratings that this node has read, so that nodes without a copy can show the videos to visitors.
//!
//! A node announces those of its own captures and of the captures of former members, until the group has them.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    time::Duration,
};

use horahora_protocol::{
    Cid, entry::Body, group::GroupId, limits, manifest::Manifest, moderation::Ratings, step_limit::StepLimit,
};
use horahora_storage::{
    db::StoreError,
    tables::{CAPTURES, CaptureRow, VIDEOS},
};
use horahora_system::{boxed, tasks::spawn_blocking};
use tokio::time::sleep;

use super::{announced_in, has_site, read_here, statements};
use crate::{
    catalogue::{Catalogue, site_counts::SITE_COUNTS},
    feeds::{Feeds, FeedsError},
    permits,
};

/// The ratings of this time share their entries.
const BATCH_DELAY: Duration = Duration::from_secs(1);
const RETRY_DELAY: Duration = Duration::from_secs(30);
/// Captures per database read.
const PAGE: usize = 1_000;
/// The sizes of metadata whose rating is read again. Its later versions can have taken half of the reader's 16 MiB.
const SKIPPED_BYTES: Range<u64> = 8 << 20..256 << 20;
const CAPTURES_PER_ENTRY: StepLimit = StepLimit::new("announced ratings", limits::RATED, 1..=3);

/// The captures to announce in each group, with whether they are adult.
type Due = BTreeMap<GroupId, Vec<(Cid, bool)>>;

/// Keeps writing the entries that become due.
#[boxed]
pub async fn follow(feeds: Feeds, catalogue: Catalogue) {
    let changes = catalogue.store.follow(&[CAPTURES.name(), SITE_COUNTS.name()]);
    let mut changed = None;
    loop {
        changed = match write_due(&feeds, &catalogue, changed).await {
            Ok(()) => {
                changes.some().await;
                sleep(BATCH_DELAY).await;
                Some(changes.take())
            }
            Err(error) => {
                tracing::warn!("could not announce the age ratings of videos, trying again soon: {error}");
                sleep(RETRY_DELAY).await;
                None
            }
        };
    }
}

/// Without `changed`, all captures are checked.
async fn write_due(
    feeds: &Feeds,
    catalogue: &Catalogue,
    changed: Option<BTreeSet<Vec<u8>>>,
) -> Result<(), FeedsError> {
    let mut groups = feeds.writable().await;
    groups.retain(|group| *group != catalogue.groups().local());
    let mut search = Search { catalogue: catalogue.clone(), groups, due: Due::new() };
    let found = spawn_blocking(move || {
        match changed {
            Some(keys) => search.check_changed(&keys),
            None => search.check_all(),
        }
        .map(|()| search.due)
    });
    for (group, captures) in found.await.map_err(|error| StoreError::Io(std::io::Error::other(error)))?? {
        for part in captures.chunks(CAPTURES_PER_ENTRY.get()) {
            let mut part = part.to_vec();
            for (capture, is_adult) in &mut part {
                *is_adult = *is_adult || has_large_adult_info(catalogue, capture).await == Some(true);
            }
            feeds.publish(&[group], Body::Ratings(Ratings::of(&part)), |_, _| ()).await?;
        }
    }
    Ok(())
}

/// Release 0.4.0 stored "not adult" for metadata that it had skipped for its size. `None` if no such file is stored.
async fn has_large_adult_info(catalogue: &Catalogue, capture: &Cid) -> Option<bool> {
    let cid = catalogue.captures.revisions(capture).ok()?.pop()?;
    let manifest = Manifest::decode(&catalogue.blobs().read_verified(cid).await.ok()?).ok()?;
    let mut info = Vec::new();
    for chunk in manifest.info.filter(|file| SKIPPED_BYTES.contains(&file.bytes))?.chunks {
        info.extend_from_slice(&catalogue.blobs().read_verified(chunk.cid).await.ok()?);
    }
    spawn_blocking(move || super::is_adult(&info)).await.ok()
}

struct Search {
    catalogue: Catalogue,
    /// The groups to which this node writes.
    groups: Vec<GroupId>,
    due: Due,
}

impl Search {
    fn check_all(&mut self) -> Result<(), StoreError> {
        let store = self.catalogue.store.clone();
        for page in store.pages(&CAPTURES, b"", PAGE) {
            for (key, row) in page? {
                Cid::from_bytes(&key).map_or(Ok(()), |capture| self.check(capture, &row))?;
            }
        }
        Ok(())
    }

    /// The first byte of each key is 0 for a capture, and 1 for a video.
    fn check_changed(&mut self, keys: &BTreeSet<Vec<u8>>) -> Result<(), StoreError> {
        let mut captures = BTreeSet::new();
        for key in keys {
            match key.split_first() {
                Some((0, capture)) => captures.extend(Cid::from_bytes(capture).ok()),
                Some((_, video)) => {
                    let video = self.catalogue.store.get(&VIDEOS, video)?;
                    captures.extend(
                        video.into_iter().flat_map(|row| row.captures.into_iter().chain(row.capture)),
                    );
                }
                None => {}
            }
        }
        for capture in captures {
            self.catalogue.captures.row(&capture)?.map_or(Ok(()), |row| self.check(capture, &row))?;
        }
        Ok(())
    }

    fn check(&mut self, capture: Cid, row: &CaptureRow) -> Result<(), StoreError> {
        let Self { catalogue, groups, due } = self;
        for group in groups.iter().filter(|_| has_site(&row.video)) {
            let is_left_to_author = row.by.is_some_and(|author| catalogue.groups().counts(group, &author));
            if !is_left_to_author
                && permits::may_rate(catalogue, group, row)?
                && let Some(is_adult) = read_here(&catalogue.store, &row.video)?
                && Some(is_adult) > announced_in(&statements(&catalogue.store, &capture)?, &[*group])
            {
                due.entry(*group).or_default().push((capture, is_adult));
            }
        }
        Ok(())
    }
}
