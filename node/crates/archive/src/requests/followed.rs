//! The requests that follow a source. They are few among all requests, so their IDs are kept in memory.

use std::{collections::BTreeMap, sync::Arc};

use horahora_ledger::{
    apply::requests::{find, is_local, options_of},
    catalogue::source_names::source_key,
};
use horahora_protocol::{Cid, Timestamp, request::RequestStatus};
use horahora_sources::of_link;
use horahora_storage::{
    db::{Store, StoreError},
    tables::{Code, RequestRow},
};
use parking_lot::Mutex;

use super::{Late, checks::CheckPlanner};

/// The checks of a followed source for new videos.
#[derive(Debug, Clone, Default)]
pub struct SourceChecks {
    pub last: Option<Timestamp>,
    pub next: Option<Timestamp>,
    /// Reason why the source could not be read, or why the next check is late.
    pub problem: Option<Late>,
}

/// Finds the requests that follow a source, including paused ones.
#[derive(Debug, Clone)]
pub struct FollowedSources {
    store: Store,
    checks: Arc<CheckPlanner>,
    /// The [`source_key`] of each request. The task that starts the checks adds the requests of other members.
    keys: Arc<Mutex<BTreeMap<Cid, String>>>,
}

impl FollowedSources {
    pub(super) fn new(store: Store, checks: Arc<CheckPlanner>) -> Self {
        Self { store, checks, keys: Arc::default() }
    }

    /// The requests whose [`source_key`] is wanted. Those that were never listed may turn out to be single videos.
    pub fn matching(&self, is_wanted: impl Fn(&str) -> bool) -> Result<Vec<RequestRow>, StoreError> {
        let ids: Vec<Cid> =
            self.keys.lock().iter().filter(|(_, key)| is_wanted(key)).map(|(id, _)| *id).collect();
        let mut rows = Vec::new();
        for id in ids {
            if let Some(row) = find(&self.store, &id)?.map(|(_, row)| row).filter(may_follow) {
                rows.push(row);
            } else {
                self.keys.lock().remove(&id);
            }
        }
        Ok(rows)
    }

    /// Unlike the view of a request, this reads none of its videos.
    pub fn checks(&self, row: &RequestRow) -> Result<SourceChecks, StoreError> {
        let checks = self.checks.checks_of(row)?;
        let listing = self.checks.unfinished_listing(row)?;
        let failure = listing.and_then(|job| Some(Late { code: job.code?, reason: job.reason? }));
        let problem = failure.filter(|failure| failure.code != Code::Paused).or(checks.late);
        Ok(SourceChecks { last: checks.last, next: checks.next, problem })
    }

    /// Remembers a new or changed request if it follows its source.
    pub(super) fn note(&self, row: &RequestRow) {
        if may_follow(row) {
            self.keys.lock().entry(row.id).or_insert_with(|| source_key(&row.url));
        }
    }
}

fn may_follow(row: &RequestRow) -> bool {
    let may_be_list = row.is_list() || (row.count == 0 && of_link(&row.url).is_none());
    may_be_list && row.stand != RequestStatus::Removed && options_of(row).follow && !is_local(&row.url)
}
