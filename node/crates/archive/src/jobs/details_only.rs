//! Downloads the videos that were archived with their details alone, once a request wants the media too. A check for changes
//! does that, but the next regular one can be half a year away.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use horahora_ledger::apply::requests::{find, options_of};
use horahora_protocol::{VideoId, step_limit::StepLimit};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{REQUEST_VIDEOS, REQUESTS, VIDEOS},
};
use horahora_system::tasks::Tasks;
use tokio::{task::yield_now, time::sleep};

use super::{Deps, recheck::schedule::RecheckSchedule};

/// The requests that have ever wanted no media, each with whether it still does, under [`REQUEST_PREFIX`] and its ID.
const DETAILS_ONLY: Table<bool> = Table::named("meta");
const REQUEST_PREFIX: &[u8] = b"local/details_only/";
/// The number of requests that wanted the media of a video at its last check, under [`VIDEO_PREFIX`] and its ID. A check that
/// fails changes the video's row, and must not cause another.
const WANTED_BY: Table<usize> = Table::named("meta");
const VIDEO_PREFIX: &[u8] = b"local/media_wanted/";
const PAGE: StepLimit = StepLimit::new("videos that lack their media", 5_000, 1..=3);
/// A listing changes its request with every page, so changes are collected for this time.
const PAUSE: Duration = Duration::from_secs(1);

struct Watch {
    deps: Arc<Deps>,
    rechecks: Arc<RecheckSchedule>,
}

pub(super) fn follow(deps: &Arc<Deps>, rechecks: &Arc<RecheckSchedule>, tasks: &Tasks) {
    let watch = Watch { deps: deps.clone(), rechecks: rechecks.clone() };
    tasks.spawn("details-only", async move {
        let changes = watch.deps.store.follow(&[REQUESTS.name(), VIDEOS.name()]);
        let mut changed = None;
        loop {
            if let Err(error) = watch.compare(changed).await {
                tracing::error!("could not look for videos that lack their media: {error}");
            }
            changes.some().await;
            sleep(PAUSE).await;
            changed = Some(changes.take());
        }
    });
}

/// Whether this node has queued a download of a video's media since a request wants them.
pub(crate) fn has_tried(store: &Store, video: &VideoId) -> Result<bool, StoreError> {
    Ok(store.get(&WANTED_BY, &video_key(video))?.is_some())
}

fn video_key(video: &VideoId) -> Vec<u8> {
    [VIDEO_PREFIX, video.as_str().as_bytes()].concat()
}

impl Watch {
    /// The first byte of each key is 0 for a request, and 1 for a video. Without keys, all requests are compared.
    async fn compare(&self, changed: Option<BTreeSet<Vec<u8>>>) -> Result<(), StoreError> {
        let store = &self.deps.store;
        let of_table = |table: u8| changed.iter().flatten().filter_map(move |key| key.strip_prefix(&[table]));
        let requests = match changed {
            Some(_) => of_table(0).map(<[u8]>::to_vec).collect(),
            None => store.keys(&REQUESTS, None, usize::MAX)?,
        };
        for key in requests {
            self.compare_request(&key).await?;
        }
        if store.scan(&DETAILS_ONLY, REQUEST_PREFIX, None, 1)?.is_empty() {
            return Ok(());
        }
        let videos: Vec<VideoId> =
            of_table(1).filter_map(|id| str::from_utf8(id).ok()?.parse().ok()).collect();
        // The only request of a video has been compared above.
        self.queue_checks(&videos, 2).await
    }

    async fn compare_request(&self, key: &[u8]) -> Result<(), StoreError> {
        yield_now().await;
        let store = self.deps.store.derived();
        let Some(row) = store.get(&REQUESTS, key)? else { return Ok(()) };
        let marker = [REQUEST_PREFIX, &row.id.to_bytes()].concat();
        let is_details_only = !options_of(&row).media;
        if store.get(&DETAILS_ONLY, &marker)?.unwrap_or(false) == is_details_only {
            return Ok(());
        }
        if !is_details_only {
            for page in store.pages(&REQUEST_VIDEOS, &row.id.to_bytes(), PAGE.get()) {
                self.queue_checks(&Vec::from_iter(page?.into_iter().map(|(_, video)| video)), 1).await?;
            }
        }
        store.put(&DETAILS_ONLY, &marker, &is_details_only)
    }

    /// Checks the stored videos without media that have at least `requests`, if a further one wants the media.
    async fn queue_checks(&self, videos: &[VideoId], requests: usize) -> Result<(), StoreError> {
        let (store, mut due, mut own) = (self.deps.store.derived(), Vec::new(), Vec::new());
        let mut tried = Batch::default();
        let own_groups = [self.deps.audience.local(), self.deps.feeds.home()];
        for id in videos {
            yield_now().await;
            let video = self.deps.catalogue.video(id)?.filter(|video| video.requests.len() >= requests);
            let Some(video) = video else { continue };
            let (mut wanted_by, mut is_own) = (0, false);
            for request in &video.requests {
                let Some((_, row)) = find(&store, request)?.filter(|(_, row)| options_of(row).media) else {
                    continue;
                };
                wanted_by += 1;
                is_own |= row.group.is_none_or(|group| own_groups.contains(&group));
            }
            let key = video_key(id);
            if wanted_by > store.get(&WANTED_BY, &key)?.unwrap_or(0)
                && self.deps.catalogue.captures.has_only_details(&video)?
            {
                tried.put(&WANTED_BY, &key, &wanted_by);
                // The member that archived the details never learns of a request that stays on this node.
                if is_own { own.push(video.id) } else { due.push(video) }
            }
        }
        self.rechecks.queue_missing_media(&own)?;
        self.rechecks.queue_in_turn(&due)?;
        store.write(tried)
    }
}
