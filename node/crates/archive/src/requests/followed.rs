//! The requests that follow a source, and the other lists. They are read once, and then kept current in memory from the changed rows.

use std::{collections::BTreeMap, sync::Arc};

use horahora_ledger::{
    apply::requests::{is_local, options_of},
    catalogue::source_names::{creator_of, source_key},
};
use horahora_protocol::{Timestamp, request::RequestStatus};
use horahora_sources::{is_arranged, of_link};
use horahora_storage::{
    db::{Changes, Store, StoreError, if_readable},
    tables::{Code, REQUESTS, RequestRow},
};
use parking_lot::Mutex;

use super::{Late, checks::CheckPlanner};

/// The sources under their keys in [`REQUESTS`], so the newest is first.
type Sources = BTreeMap<Vec<u8>, Source>;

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
    changes: Changes,
    /// `None` until they are needed.
    sources: Arc<Mutex<Option<Sources>>>,
}

#[derive(Debug)]
struct Source {
    /// Its [`source_key`].
    key: String,
    is_known_list: bool,
    may_follow: bool,
}

impl FollowedSources {
    pub(super) fn new(store: Store, checks: Arc<CheckPlanner>) -> Self {
        Self { changes: store.follow(&[REQUESTS.name()]), store, checks, sources: Arc::default() }
    }

    /// The requests whose [`source_key`] is wanted. Those that were never listed may turn out to be single videos.
    pub fn matching(&self, is_wanted: impl Fn(&str) -> bool) -> Result<Vec<RequestRow>, StoreError> {
        self.rows(&mut |source| is_wanted(&source.key))
    }

    /// The requests for which [`is_known_list`] holds, and this number of the newest others.
    pub fn lists(&self, max_unknown: usize) -> Result<Vec<RequestRow>, StoreError> {
        let mut unknown = 0..max_unknown;
        self.rows(&mut |source| source.is_known_list || unknown.next().is_some())
    }

    /// The followed sources that have stopped working.
    pub(super) fn failing(&self) -> Result<Vec<RequestRow>, StoreError> {
        let mut failing = Vec::new();
        for row in self.lists(0)? {
            if self.checks.is_failing(&row)? {
                failing.push(row);
            }
        }
        Ok(failing)
    }

    /// Unlike the view of a request, this reads none of its videos.
    pub fn checks(&self, row: &RequestRow) -> Result<SourceChecks, StoreError> {
        let checks = self.checks.checks_of(row)?;
        let listing = self.checks.unfinished_listing(row)?;
        let failure = listing.and_then(|job| Some(Late { code: job.code?, reason: job.reason? }));
        let problem = failure.filter(|failure| failure.code != Code::Paused).or(checks.late);
        Ok(SourceChecks { last: checks.last, next: checks.next, problem })
    }

    /// The requests that can be due for a listing, each with its key.
    pub(super) fn all(&self) -> Result<Vec<(Vec<u8>, RequestRow)>, StoreError> {
        let mut all = Vec::new();
        for key in self.keys(&mut |_| true)? {
            all.extend(self.row(&key)?.map(|row| (key, row)));
        }
        Ok(all)
    }

    fn rows(&self, is_wanted: &mut dyn FnMut(&Source) -> bool) -> Result<Vec<RequestRow>, StoreError> {
        let mut rows = Vec::new();
        for key in self.keys(&mut |source| source.may_follow && is_wanted(source))? {
            rows.extend(self.row(&key)?.filter(may_follow));
        }
        Ok(rows)
    }

    fn keys(&self, is_wanted: &mut dyn FnMut(&Source) -> bool) -> Result<Vec<Vec<u8>>, StoreError> {
        let mut known = self.sources.lock();
        // After an error, all requests are read again.
        let sources = self.updated(known.take())?;
        let keys: Vec<_> =
            sources.iter().filter(|(_, source)| is_wanted(source)).map(|(key, _)| key.clone()).collect();
        *known = Some(sources);
        Ok(keys)
    }

    fn updated(&self, known: Option<Sources>) -> Result<Sources, StoreError> {
        let changed = self.changes.take();
        let (mut sources, keys) = match known {
            Some(sources) => (sources, changed.iter().map(|key| key[1..].to_vec()).collect()),
            None => (Sources::new(), self.store.keys(&REQUESTS, None, usize::MAX)?),
        };
        for key in keys {
            match self.row(&key)? {
                Some(row) => sources.insert(
                    key,
                    Source {
                        key: source_key(&row.url),
                        is_known_list: is_known_list(&row),
                        may_follow: may_follow(&row),
                    },
                ),
                None => sources.remove(&key),
            };
        }
        Ok(sources)
    }

    fn row(&self, key: &[u8]) -> Result<Option<RequestRow>, StoreError> {
        Ok(if_readable(self.store.get(&REQUESTS, key))?.filter(|row| row.is_list() || may_follow(row)))
    }
}

/// Before its first check, only the address or a limit to new videos shows that a request is a list.
#[must_use]
pub fn is_known_list(row: &RequestRow) -> bool {
    row.is_list()
        || is_arranged(&row.url)
        || options_of(row).since.is_some()
        || creator_of(&row.url).is_some()
}

fn may_follow(row: &RequestRow) -> bool {
    let may_be_list = row.is_list() || (row.count == 0 && of_link(&row.url).is_none());
    may_be_list && row.stand != RequestStatus::Removed && options_of(row).follow && !is_local(&row.url)
}
