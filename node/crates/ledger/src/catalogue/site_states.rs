//! The times at which members found a video removed from its original site, or back on it. The video's row has only the latest.

use std::collections::BTreeSet;

use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    entry::{Entry, Origin},
    group::GroupId,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{VIDEOS, VideoRow},
};
use horahora_system::clock;
use serde::{Deserialize, Serialize};

use super::{Catalogue, Transaction};

/// The states of each video in order, under its id.
const SITE_STATES: Table<Vec<SiteState>> = Table::named("site_states");
/// The recently deleted videos to which this node has not reacted yet.
pub const NEW_DELETIONS: Table<VideoId> = Table::named("meta");
pub const NEW_DELETIONS_PREFIX: &[u8] = b"local/deleted_on_site/";
/// Time for which one deletion warns of the next.
pub const WARNING_MS: u64 = 7 * clock::DAY_MS;
/// Rows per database read.
const PAGE: usize = 1_000;
/// Maximum number of states per video, because any member can publish them. The latest ones stay.
const MAX_STATES: usize = 128;

/// The content of one `origin` entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SiteState {
    /// Time of the entry, by its author's clock.
    pub at: Timestamp,
    /// The group in which the entry was published.
    pub group: GroupId,
    pub is_gone: bool,
}

/// The states of a video, oldest first.
pub fn of(store: &Store, video: &VideoId) -> Result<Vec<SiteState>, StoreError> {
    Ok(store.get(&SITE_STATES, video.as_str().as_bytes())?.unwrap_or_default())
}

/// Marks a video that is in no group of which this node is a member.
pub fn mark_locally(catalogue: &Catalogue, origin: &Origin, tx: &mut Transaction) -> Result<(), StoreError> {
    let row: Option<VideoRow> = catalogue.store.get_after(tx, &VIDEOS, origin.video.as_str().as_bytes())?;
    let Some(mut video) = row else { return Ok(()) };
    let at = video.origin_said.map_or(clock::now(), |(at, _)| at.max(clock::now()));
    let before = video.gone;
    video.gone = origin.gone.then(|| video.gone.unwrap_or(clock::now()));
    note_deletion(before, &video, tx);
    video.origin_said = Some((at, catalogue.me));
    catalogue.put_video(tx, &video);
    Ok(())
}

/// Adds a state. The result does not depend on the order in which entries arrive.
pub(crate) fn apply(
    catalogue: &Catalogue,
    entry: &Entry,
    origin: &Origin,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let state = SiteState { at: entry.at, group: entry.group, is_gone: origin.gone };
    change(catalogue, &origin.video, tx, |states| {
        if let Err(index) = states.binary_search(&state) {
            states.insert(index, state);
            states.drain(..states.len().saturating_sub(MAX_STATES));
        }
    })
}

pub(crate) fn undo(
    catalogue: &Catalogue,
    entry: &Entry,
    origin: &Origin,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    change(catalogue, &origin.video, tx, |states| {
        states.retain(|state| (state.at, state.group) != (entry.at, entry.group))
    })
}

/// Removes all states that were published in these groups.
pub(crate) fn forget_groups(
    catalogue: &Catalogue,
    groups: &BTreeSet<GroupId>,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    for page in catalogue.store.pages(&SITE_STATES, b"", PAGE) {
        for video in page?.into_iter().filter_map(|(key, _)| String::from_utf8(key).ok()?.parse().ok()) {
            change(catalogue, &video, tx, |states| states.retain(|state| !groups.contains(&state.group)))?;
        }
        tx.commit()?;
    }
    Ok(())
}

/// Gives a video's row its latest state, unless this node has a later mark of its own. States can arrive before the video is known.
pub(crate) fn mark(store: &Store, video: &mut VideoRow, batch: &Batch) -> Result<(), StoreError> {
    let states = store.get_after(batch, &SITE_STATES, video.id.as_str().as_bytes())?.unwrap_or_default();
    let is_later = |state: &&SiteState| video.origin_said.is_none_or(|(at, _)| at <= state.at);
    let Some(latest) = states.last().filter(is_later) else { return Ok(()) };
    let since =
        states.iter().rev().take_while(|state| state.is_gone).last().map(|first| first.at.min(clock::now()));
    video.gone = since.map(|since| video.gone.map_or(since, |known| known.min(since)));
    // States have no author.
    video.origin_said = Some((latest.at, NodeId::from_public_key([0; 32])));
    Ok(())
}

fn change(
    catalogue: &Catalogue,
    id: &VideoId,
    tx: &mut Transaction,
    change: impl FnOnce(&mut Vec<SiteState>),
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let key = id.as_str().as_bytes();
    let before = store.get_after(tx, &SITE_STATES, key)?.unwrap_or_default();
    let mut states = before.clone();
    change(&mut states);
    if states != before {
        tx.put(&SITE_STATES, key, &states);
    }
    let Some(known): Option<VideoRow> = store.get_after(tx, &VIDEOS, key)? else { return Ok(()) };
    let mut video = known.clone();
    let is_void = |state: &SiteState| {
        !states.contains(state) && known.origin_said.is_some_and(|(at, _)| at <= state.at)
    };
    if before.last().is_some_and(is_void) {
        (video.gone, video.origin_said) = (None, None);
    }
    mark(store, &mut video, tx)?;
    if (video.gone, video.origin_said) != (known.gone, known.origin_said) {
        note_deletion(known.gone, &video, tx);
        catalogue.put_video(tx, &video);
    }
    Ok(())
}

/// Whether a site has deleted a video so recently that its creator may be deleting others.
#[must_use]
pub fn is_recently_gone(video: &VideoRow) -> bool {
    video.gone.is_some_and(|at| clock::now().ms_since(at) < WARNING_MS)
}

fn note_deletion(before: Option<Timestamp>, video: &VideoRow, batch: &mut Batch) {
    if before.is_none() && is_recently_gone(video) && video.creator_id.is_some() {
        batch.put(&NEW_DELETIONS, &[NEW_DELETIONS_PREFIX, video.id.as_str().as_bytes()].concat(), &video.id);
    }
}
