//! Creators often delete in bulk. After one deletion, the group downloads that creator's waiting videos first, and checks a few
//! archived ones. If those are gone too, it checks the rest. Each member computes the same sample, and checks its own captures.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use horahora_ledger::catalogue::site_states::{
    NEW_DELETIONS, NEW_DELETIONS_PREFIX, WARNING_MS, is_recently_gone,
};
use horahora_protocol::{Timestamp, step_limit::StepLimit};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{VideoRow, creator_key},
};
use horahora_system::{
    clock,
    tasks::{Tasks, spawn_blocking},
};
use serde::{Deserialize, Serialize};

use super::{Deps, queue::Queue, recheck::schedule::RecheckSchedule};

/// Under [`PREFIX`] and a creator's key. Also under each request of a deleted video, because some lists name no creators.
const WAVES: Table<Wave> = Table::named("meta");
const PREFIX: &[u8] = b"local/deletion_wave/";
const TICK: Duration = Duration::from_secs(10);
/// Number of deletions per tick.
const PAGE: StepLimit = StepLimit::new("deletions per tick", 1_000, 2..=5);
/// Number of archived videos that are checked after the first deletion.
const SAMPLE: usize = 3;
/// Number of recent deletions from which all others are checked.
const BULK: usize = 3;

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Wave {
    since: Timestamp,
    is_bulk: bool,
}

/// Whether the creator of a waiting video has recently deleted another one.
pub(super) fn is_endangered(store: &Store, video: &VideoRow) -> Result<bool, StoreError> {
    let keys = match &video.creator_id {
        Some(id) => vec![creator_key(video.id.site(), id)],
        None => video.requests.iter().map(|request| request.to_bytes()).collect(),
    };
    keys.iter().try_fold(false, |any, key| Ok(any || current(store, key)?.is_some()))
}

fn current(store: &Store, key: &[u8]) -> Result<Option<Wave>, StoreError> {
    let wave = store.get(&WAVES, &[PREFIX, key].concat())?;
    Ok(wave.filter(|wave| clock::now().0.abs_diff(wave.since.0) < WARNING_MS))
}

/// Reacts to the deletions that any member has found.
#[derive(Debug, Clone)]
pub(super) struct DeletionWaves {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    rechecks: Arc<RecheckSchedule>,
}

impl DeletionWaves {
    pub(super) fn start(
        deps: &Arc<Deps>,
        queue: &Arc<Queue>,
        rechecks: &Arc<RecheckSchedule>,
        tasks: &Tasks,
    ) {
        let waves = Self { deps: deps.clone(), queue: queue.clone(), rechecks: rechecks.clone() };
        tasks.spawn("deletion-waves", async move {
            loop {
                tokio::time::sleep(TICK).await;
                let waves = waves.clone();
                if let Ok(Err(error)) = spawn_blocking(move || waves.react()).await {
                    tracing::error!("could not react to deleted videos: {error}");
                }
            }
        });
    }

    fn react(&self) -> Result<(), StoreError> {
        let store = &self.deps.store;
        let mut creators = BTreeSet::new();
        for (key, id) in store.scan(&NEW_DELETIONS, NEW_DELETIONS_PREFIX, None, PAGE.get())? {
            if let Some(video) = self.deps.catalogue.video(&id)?.filter(is_recently_gone)
                && let Some(creator) = &video.creator_id
                && creators.insert(creator_key(id.site(), creator))
            {
                self.warn(&video, creator)?;
            }
            store.remove(&NEW_DELETIONS, &key)?;
        }
        Ok(())
    }

    fn warn(&self, deleted: &VideoRow, creator: &str) -> Result<(), StoreError> {
        let store = &self.deps.store;
        let site = deleted.id.site();
        let known = current(store, &creator_key(site, creator))?;
        if known.is_some_and(|wave| wave.is_bulk) {
            return Ok(());
        }
        let videos = self.deps.catalogue.creators.videos(site, creator, None, usize::MAX)?;
        let is_bulk = videos.iter().filter(|(_, video)| is_recently_gone(video)).count() >= BULK;
        if known.is_some() && !is_bulk {
            return Ok(());
        }
        let on_site = videos.into_iter().map(|(_, video)| video).filter(|video| video.gone.is_none());
        let (mut archived, waiting): (Vec<_>, Vec<_>) = on_site.partition(|video| video.manifest.is_some());
        if !is_bulk {
            archived.sort_by_cached_key(|video| *blake3::hash(video.id.as_str().as_bytes()).as_bytes());
            archived.truncate(SAMPLE);
        }
        self.rechecks.queue_in_turn(&archived)?;
        let mut batch = Batch::default();
        for key in
            deleted.requests.iter().map(|request| request.to_bytes()).chain([creator_key(site, creator)])
        {
            batch.put(&WAVES, &[PREFIX, &key].concat(), &Wave { since: clock::now(), is_bulk });
        }
        store.write(batch)?;
        waiting.iter().try_for_each(|video| self.queue.update_priority(&video.id))?;
        self.queue.wake();
        Ok(())
    }
}
