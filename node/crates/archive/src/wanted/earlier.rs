//! Puts the failures that earlier versions stored on the wanted list.

use horahora_ledger::{
    apply,
    catalogue::{Transaction, WITHHELD},
};
use horahora_protocol::request::RequestStatus;
use horahora_sources::of_link;
use horahora_storage::{
    db::{StoreError, if_readable},
    tables::{REQUESTS, VIDEOS, VideoRow},
};
use horahora_system::clock;

use super::{PAGE, WantedList};
use crate::lookup::is_withheld;

/// Key of the row that means that the index is complete. It is not a video ID.
const COMPLETE: &[u8] = b"\0";

pub(super) fn add(list: &WantedList) -> Result<(), StoreError> {
    let catalogue = &list.catalogue;
    let store = &catalogue.store;
    if store.get(&WITHHELD, COMPLETE)?.is_some() {
        return Ok(());
    }
    let mut keys = store.keys(&VIDEOS, None, PAGE.get())?;
    while let Some(last) = keys.last().cloned() {
        for key in keys {
            let video = if_readable(store.get(&VIDEOS, &key))?;
            if let Some(video) = video.filter(VideoRow::is_withheld) {
                store.put(&WITHHELD, &key, &video.added)?;
            }
        }
        keys = store.keys(&VIDEOS, Some(&last), PAGE.get())?;
    }
    for key in store.keys(&REQUESTS, None, usize::MAX)? {
        add_dead_link(list, &key)?;
    }
    store.put(&WITHHELD, COMPLETE, &clock::now())
}

/// Earlier versions stored no video for a dead link. The request stays as programs know it, until it is tried again.
fn add_dead_link(list: &WantedList, key: &[u8]) -> Result<(), StoreError> {
    let WantedList { catalogue, jobs, audience, .. } = list;
    let store = &catalogue.store;
    let mut tx = Transaction::begin(store);
    let Some(request) = if_readable(store.get(&REQUESTS, key))? else { return Ok(()) };
    if request.count > 0 || request.is_list() || request.stand == RequestStatus::Removed {
        return Ok(());
    }
    let listing = if_readable(jobs.queue().get(&apply::requests::list_job(&request).key))?;
    let listing = listing.filter(|job| job.state.ended() && job.code.is_some_and(is_withheld));
    let (Some(listing), Some(id), Some(group)) = (listing, of_link(&request.url), request.group) else {
        return Ok(());
    };
    let mut video = match catalogue.video(&id)? {
        Some(video) if video.is_withheld() => video,
        Some(_) => return Ok(()),
        None => {
            let video = VideoRow::queued(id.clone(), id.to_string(), request.url.clone(), request.at);
            VideoRow { state: listing.state, code: listing.code, reason: listing.reason, ..video }
        }
    };
    if !video.requests.contains(&request.id) {
        video.requests.push(request.id);
    }
    audience.add(&mut video, group)?;
    tx.put_video(&video);
    tx.commit()
}
