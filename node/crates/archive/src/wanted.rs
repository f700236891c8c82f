//! The wanted list: requested videos that have no copy, and that their site does not give.
//!
//! It is derived from requests and failures, which all members of a group have. `statements` puts the public ones among
//! them on the lists of public groups.

use std::sync::Arc;

use horahora_ledger::{
    apply,
    catalogue::{Catalogue, Transaction, WITHHELD},
    keeping,
};
use horahora_protocol::{NodeId, Timestamp, VideoId, request::RequestStatus, step_limit::StepLimit};
use horahora_storage::{
    db::{Batch, StoreError, Table, if_readable},
    tables::{Code, RequestRow, State, VIDEOS, VideoRow},
};
use horahora_system::clock::{self, DAY_MS};
use serde::{Deserialize, Serialize};

use crate::{
    audience::Audience,
    jobs::{Deps, Jobs, RecoverError, RecoverySource},
    lookup::{CopyLookup, Lookup},
};

pub mod additions;
mod earlier;
mod search;
mod statements;

pub use search::Searcher;
pub use statements::Announcer;
pub(crate) use statements::details_of;

/// This node's actions for each wanted video.
const NOTES: Table<Note> = Table::named("wanted_notes");
/// Rows per database read.
const PAGE: StepLimit = StepLimit::new("wanted videos", 1_000, 1..=4);
/// Time between attempts to copy a video. Daily ones would always miss a node that is off at that hour.
const COPY_RETRY_MS: u64 = 3_600_000;

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Note {
    /// A user took the video off the list.
    is_removed: bool,
    /// The last lookup by the schedule.
    looked: Timestamp,
    /// Whether an offer was reported.
    is_offered: bool,
    /// The last attempt to bring a copy into the groups that want it.
    shared: Option<Timestamp>,
}

/// A video on the wanted list.
#[derive(Debug, Clone)]
pub struct WantedVideo {
    pub video: VideoRow,
    /// The requests that list it. Never empty.
    pub requests: Vec<RequestRow>,
    pub lookup: Option<Lookup>,
}

/// A wanted video that was recovered, or of which a copy is offered.
#[derive(Debug)]
pub struct News {
    pub video: VideoRow,
    pub requests: Vec<RequestRow>,
}

/// The result of [`WantedList::review`].
#[derive(Debug, Default)]
pub struct Review {
    pub news: Vec<News>,
    /// Videos that this node archived, and that another of its groups wants.
    pub to_publish: Vec<VideoId>,
}

/// Handle to the wanted list. Cheap to clone.
#[derive(Debug, Clone)]
pub struct WantedList {
    catalogue: Catalogue,
    jobs: Jobs,
    audience: Audience,
    lookup: Arc<CopyLookup>,
    deps: Arc<Deps>,
}

/// Whether a node made a request, or subscribed to it.
#[must_use]
pub fn is_made_by(request: &RequestRow, node: NodeId) -> bool {
    request.by.is_none_or(|by| by == node) || request.subscribers.contains(&node)
}

/// Whether a deletion was recorded only as a failure, as earlier versions do. A copy would erase that record.
fn lacks_gone_mark(video: &VideoRow) -> bool {
    video.manifest.is_none()
        && video.gone.is_none()
        && video.origin_said.is_none()
        && matches!(video.code, Some(Code::Gone | Code::Legal))
        && video.url.starts_with("http")
}

impl WantedVideo {
    /// The time since which the video is wanted.
    #[must_use]
    pub fn since(&self) -> Timestamp {
        self.video.added
    }

    /// Number of nodes that offer a copy.
    #[must_use]
    pub fn offers(&self) -> usize {
        self.lookup.as_ref().map_or(0, Lookup::nodes)
    }
}

impl WantedList {
    #[must_use]
    pub fn new(deps: &Deps, jobs: &Jobs) -> Self {
        let Deps { catalogue, audience, lookup, .. } = deps.clone();
        Self { catalogue, jobs: jobs.clone(), audience, lookup, deps: Arc::new(deps.clone()) }
    }

    /// Adds the failures that earlier versions stored. Only the first call on a database does anything.
    ///
    /// # Errors
    /// If the database fails.
    pub fn add_earlier(&self) -> Result<(), StoreError> {
        earlier::add(self)
    }

    /// Returns up to `limit` videos in the order of their ids, after the id `after`.
    ///
    /// # Errors
    /// If the database fails.
    pub fn page(&self, after: Option<&[u8]>, limit: usize) -> Result<Vec<WantedVideo>, StoreError> {
        let (mut found, mut after) = (Vec::new(), after.map(<[u8]>::to_vec));
        loop {
            let keys = self.catalogue.store.keys(&WITHHELD, after.as_deref(), PAGE.get())?;
            let Some(last) = keys.last().cloned() else { return Ok(found) };
            for key in keys {
                if found.len() >= limit {
                    return Ok(found);
                }
                if let Some(video) = self.row(&key)? {
                    found.extend(self.wanted(video)?);
                }
            }
            after = Some(last);
        }
    }

    /// Takes a video off this node's list, or puts it back. Returns false if it was never wanted.
    ///
    /// # Errors
    /// If the database fails.
    pub fn set_removed(&self, video: &VideoId, is_removed: bool) -> Result<bool, StoreError> {
        if self.catalogue.store.get(&WITHHELD, video.as_str().as_bytes())?.is_none() {
            return Ok(false);
        }
        self.change_note(video, |note| note.is_removed = is_removed)?;
        Ok(true)
    }

    /// Ends the wants that are fulfilled. Each recovery and each video's first offer is reported once.
    ///
    /// # Errors
    /// If the database fails.
    pub fn review(&self) -> Result<Review, StoreError> {
        let mut review = Review::default();
        for key in self.catalogue.store.keys(&WITHHELD, None, usize::MAX)? {
            let Some(video) = self.row(&key)? else { continue };
            if lacks_gone_mark(&video) {
                self.mark_gone(&key)?;
            }
            if video.manifest.is_some() {
                self.fulfil(video, &mut review)?;
            } else if self.is_offered(&video.id)?
                && !self.note(&video.id)?.is_offered
                && let Some(WantedVideo { video, requests, .. }) = self.wanted(video)?
            {
                self.change_note(&video.id, |note| note.is_offered = true)?;
                review.news.push(News { video, requests });
            }
        }
        Ok(review)
    }

    fn mark_gone(&self, key: &[u8]) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.catalogue.store);
        if let Some(video) = self.row(key)?.filter(lacks_gone_mark) {
            tx.put_video(&VideoRow { gone: Some(video.added), ..video });
        }
        tx.commit()
    }

    fn is_offered(&self, video: &VideoId) -> Result<bool, StoreError> {
        let copies = self.lookup.last(video)?.map(|lookup| lookup.copies).unwrap_or_default();
        Ok(copies.iter().any(|copy| !self.jobs.takes_automatically(copy)))
    }

    /// A video plays on this node. It stays in the index until each group that wants it has a capture, because the other
    /// members do not see this node's other groups.
    fn fulfil(&self, video: VideoRow, review: &mut Review) -> Result<(), StoreError> {
        let (store, captures, now) = (&self.catalogue.store, &self.catalogue.captures, clock::now());
        let (requests, note) = (self.requests_of(&video)?, self.note(&video.id)?);
        let (own, mut is_lacking) = (captures.own(&video)?, false);
        for group in requests.iter().filter_map(|request| request.group) {
            // A node that is alone in a group needs a copy too, if the video only plays from a followed node.
            let needs_copy = self.catalogue.members(&group) > 1 || own.is_empty();
            is_lacking |= needs_copy && !captures.has_in(&video, &group, &Batch::default())?;
        }
        if is_lacking && own.is_empty() && video.state == State::Running {
            return Ok(());
        }
        let retry_ms = if own.is_empty() { COPY_RETRY_MS } else { DAY_MS };
        if !is_lacking {
            let mut batch = Batch::default();
            batch.remove(&WITHHELD, video.id.as_str().as_bytes());
            batch.remove(&NOTES, video.id.as_str().as_bytes());
            store.write(batch)?;
        } else if note.shared.is_none_or(|at| now.ms_since(at) >= retry_ms) {
            self.change_note(&video.id, |note| note.shared = Some(now))?;
            if own.is_empty() {
                self.take_copy(&video.id)?;
            } else {
                review.to_publish.push(video.id.clone());
            }
        }
        if note.shared.is_none() && !requests.is_empty() {
            review.news.push(News { video, requests });
        }
        Ok(())
    }

    fn take_copy(&self, video: &VideoId) -> Result<(), StoreError> {
        match self.jobs.recover(video, RecoverySource::Automatic) {
            Err(RecoverError::Store(error)) => Err(error),
            Ok(()) | Err(RecoverError::NotRequested | RecoverError::Removed | RecoverError::Busy) => Ok(()),
        }
    }

    fn wanted(&self, video: VideoRow) -> Result<Option<WantedVideo>, StoreError> {
        if video.manifest.is_some() {
            return Ok(None);
        }
        let requests = self.requests_of(&video)?;
        if requests.is_empty() {
            return Ok(None);
        }
        let lookup = self.lookup.last(&video.id)?;
        Ok(Some(WantedVideo { video, requests, lookup }))
    }

    /// The requests that still want a video. There are none if it was removed, deleted, taken down or rejected.
    fn requests_of(&self, video: &VideoRow) -> Result<Vec<RequestRow>, StoreError> {
        let store = &self.catalogue.store;
        if video.code.is_some_and(Code::is_left_out)
            || !self.jobs.is_requested(video)
            || self.note(&video.id)?.is_removed
            || keeping::is_deleted(store, &video.id)?
            || self.catalogue.measures().is_taken_down(&video.id)?
        {
            return Ok(Vec::new());
        }
        let mut requests = Vec::new();
        for id in &video.requests {
            let request = if_readable(apply::requests::find(store, id))?.map(|(_, request)| request);
            requests.extend(request.filter(|request| request.stand != RequestStatus::Removed));
        }
        Ok(requests)
    }

    fn row(&self, key: &[u8]) -> Result<Option<VideoRow>, StoreError> {
        if_readable(self.catalogue.store.get(&VIDEOS, key))
    }

    fn note(&self, video: &VideoId) -> Result<Note, StoreError> {
        Ok(if_readable(self.catalogue.store.get(&NOTES, video.as_str().as_bytes()))?.unwrap_or_default())
    }

    fn change_note(&self, video: &VideoId, change: impl FnOnce(&mut Note)) -> Result<(), StoreError> {
        let _changing = self.catalogue.store.changing();
        let mut note = self.note(video)?;
        change(&mut note);
        self.catalogue.store.put(&NOTES, video.as_str().as_bytes(), &note)
    }
}
