//! Reports videos as changed when their visibility changes without a change of their rows: by a rating, the setting `hide_adult`,
//! or a group whose objections begin or cease to apply.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::group::GroupId;
use horahora_storage::{
    db::{Store, StoreError},
    tables::{CAPTURES, VIDEOS},
};
use horahora_system::{
    settings::LiveSettings,
    tasks::{Tasks, spawn_blocking},
};
use tokio::sync::watch::Receiver;

use crate::{catalogue::Catalogue, ratings::RATINGS, volunteering::Offer};

/// Call this before the search starts, so that its index misses no change.
pub fn start(catalogue: &Catalogue, settings: &LiveSettings, tasks: &Tasks) {
    let mut settings = settings.changes();
    catalogue.set_hides_adult(!settings.borrow_and_update().shows_adult);
    let (store, ratings) = (catalogue.store.clone(), catalogue.store.follow(&[RATINGS.name()]));
    tasks.keep("ratings", async move {
        loop {
            ratings.some().await;
            let keys = ratings.take();
            report(&store, move |store| rated_videos(store, &keys)).await;
        }
    });
    follow_sources(catalogue, tasks);
    let catalogue = catalogue.clone();
    tasks.spawn("hide-adult", async move {
        while settings.changed().await.is_ok() {
            let hides_adult = !settings.borrow_and_update().shows_adult;
            if hides_adult != catalogue.hides_adult() {
                catalogue.set_hides_adult(hides_adult);
                report(&catalogue.store, |store| store.keys(&VIDEOS, None, usize::MAX)).await;
            }
        }
    });
}

/// The objections of a group apply while this node volunteers for it, and once it is the source of a mirror.
fn follow_sources(catalogue: &Catalogue, tasks: &Tasks) {
    let (mut offers, mut mirrored) =
        (catalogue.volunteering.subscribe(), catalogue.mirror_sources.subscribe());
    let mut known = sources(&offers, &mirrored);
    let store = catalogue.store.clone();
    tasks.spawn("withheld-videos", async move {
        loop {
            let changed = tokio::select! {
                changed = offers.changed() => changed,
                changed = mirrored.changed() => changed,
            };
            if changed.is_err() {
                return;
            }
            let current = sources(&offers, &mirrored);
            if current != known {
                known = current;
                report(&store, |store| store.keys(&VIDEOS, None, usize::MAX)).await;
            }
        }
    });
}

fn sources(
    offers: &Receiver<BTreeMap<GroupId, Offer>>,
    mirrored: &Receiver<BTreeSet<GroupId>>,
) -> BTreeSet<GroupId> {
    let mut all = BTreeSet::clone(&mirrored.borrow());
    all.extend(offers.borrow().keys().copied());
    all
}

async fn report(
    store: &Store,
    find: impl FnOnce(&Store) -> Result<Vec<Vec<u8>>, StoreError> + Send + 'static,
) {
    let reader = store.clone();
    let found = spawn_blocking(move || find(&reader)).await;
    match found.unwrap_or_else(|error| Err(StoreError::Io(std::io::Error::other(error)))) {
        Ok(videos) => store.changed_videos().put_back(videos.into_iter().collect()),
        Err(error) => tracing::error!("could not update which videos the search shows to visitors: {error}"),
    }
}

/// A capture that is still unknown changes its video when it arrives.
fn rated_videos(store: &Store, keys: &BTreeSet<Vec<u8>>) -> Result<Vec<Vec<u8>>, StoreError> {
    let mut videos = Vec::new();
    for capture in keys.iter().filter_map(|key| key.get(1..)) {
        videos.extend(store.get(&CAPTURES, capture)?.map(|row| row.video.as_str().as_bytes().to_vec()));
    }
    Ok(videos)
}
