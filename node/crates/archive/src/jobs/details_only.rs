//! Downloads the videos that were archived with their details alone, once their request wants the media too. A check for changes
//! does that, but the next regular one can be half a year away.

use std::{sync::Arc, time::Duration};

use horahora_ledger::apply::requests::options_of;
use horahora_protocol::{Cid, step_limit::StepLimit};
use horahora_storage::{
    db::{StoreError, Table},
    tables::{REQUEST_VIDEOS, REQUESTS},
};
use horahora_system::tasks::{Tasks, spawn_blocking};
use tokio::time::sleep;

use super::{Deps, recheck::schedule::RecheckSchedule};

/// The requests that wanted no media when this node last saw them, under [`PREFIX`] and their IDs.
const DETAILS_ONLY: Table<bool> = Table::named("meta");
const PREFIX: &[u8] = b"local/details_only/";
const PAGE: StepLimit = StepLimit::new("videos that lack their media", 5_000, 1..=3);
/// A listing changes its request with every page, so changes are collected for this time.
const PAUSE: Duration = Duration::from_secs(1);

pub(super) fn follow(deps: &Arc<Deps>, rechecks: &Arc<RecheckSchedule>, tasks: &Tasks) {
    let (deps, rechecks) = (deps.clone(), rechecks.clone());
    tasks.spawn("details-only", async move {
        let changes = deps.store.follow(&[REQUESTS.name()]);
        let mut changed = None;
        loop {
            let parts = (deps.clone(), rechecks.clone());
            if let Ok(Err(error)) = spawn_blocking(move || compare(&parts.0, &parts.1, changed)).await {
                tracing::error!("could not look for videos that lack their media: {error}");
            }
            changes.some().await;
            sleep(PAUSE).await;
            changed =
                Some(changes.take().into_iter().filter_map(|key| Some(key.get(1..)?.to_vec())).collect());
        }
    });
}

/// Without `keys`, all requests are compared.
fn compare(deps: &Deps, rechecks: &RecheckSchedule, keys: Option<Vec<Vec<u8>>>) -> Result<(), StoreError> {
    let store = deps.store.derived();
    for key in keys.map_or_else(|| store.keys(&REQUESTS, None, usize::MAX), Ok)? {
        let Some(row) = store.get(&REQUESTS, &key)? else { continue };
        let marker = [PREFIX, &row.id.to_bytes()].concat();
        match (options_of(&row).media, store.get(&DETAILS_ONLY, &marker)?) {
            (false, None) => store.put(&DETAILS_ONLY, &marker, &true)?,
            (true, Some(_)) => {
                queue_checks(deps, rechecks, &row.id)?;
                store.remove(&DETAILS_ONLY, &marker)?;
            }
            _ => {}
        }
    }
    Ok(())
}

fn queue_checks(deps: &Deps, rechecks: &RecheckSchedule, request: &Cid) -> Result<(), StoreError> {
    for page in deps.store.pages(&REQUEST_VIDEOS, &request.to_bytes(), PAGE.get()) {
        let mut videos = Vec::new();
        for (_, video) in page? {
            videos.extend(deps.catalogue.video(&video)?);
        }
        rechecks.queue_in_turn(&videos)?;
    }
    Ok(())
}
