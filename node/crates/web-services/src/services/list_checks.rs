//! Checks which videos of a list are gone from their sites, and recovers them. Each user has one check.

use std::{collections::HashMap, sync::Arc};

use axum::http::StatusCode;
use horahora_accounts::{Accounts, PersonalList};
use horahora_archive::{jobs::Jobs, lookup::CopyLookup, requests::Requests};
use horahora_protocol::{NodeId, VideoId, group::GroupId};
use horahora_sources::{check_link, link_of, of_link, sites::pasted_links};
use horahora_storage::{
    db::{Store, Table},
    tables::Code,
};
use horahora_system::{clock, tasks::Tasks};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use horahora_web::{Lang, Text, scope, tr};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::{
    error::ApiError,
    format::reason_text,
    services::{archiving::request_id, finding::Finding},
    state::{NodeParts, auth::Caller},
};

mod record;
mod run;

pub use record::{CheckedVideo, ListCheck, MAX_VIDEOS, Outcome};
use record::{Entry, Phase, Record};
use run::Run;

/// The last check of each user. Deleting an account deletes its row.
const CHECKS: Table<Record> = Table::named("list_checks");
/// Maximum number of checks that run at the same time.
const MAX_RUNNING: usize = 2;
/// Maximum number of links in a check that must be read from their sites.
const MAX_LISTS: usize = 100;

/// Starts, reports and ends checks.
#[derive(Debug)]
pub struct ListChecks {
    deps: Arc<Deps>,
}

/// The user of a check.
#[derive(Debug, Clone, Copy)]
pub struct Owner {
    /// None for an admin without an account.
    user: Option<NodeId>,
    viewer: Viewer,
}

#[derive(Debug)]
struct Deps {
    accounts: Accounts,
    finding: Finding,
    jobs: Jobs,
    lookup: Arc<CopyLookup>,
    requests: Requests,
    store: Store,
    tasks: Tasks,
    visibility: VisibilityRules,
    running: Mutex<HashMap<Vec<u8>, Running>>,
}

#[derive(Debug)]
struct Running {
    record: Arc<Mutex<Record>>,
    cancel: CancellationToken,
}

/// Frees the place of a run, also after a crash.
struct Place {
    deps: Arc<Deps>,
    key: Vec<u8>,
}

impl Drop for Place {
    fn drop(&mut self) {
        self.deps.running.lock().remove(&self.key);
    }
}

impl Owner {
    fn key(&self) -> Vec<u8> {
        self.user.map_or_else(|| b"admin".to_vec(), |user| user.public_key().to_vec())
    }
}

impl ListChecks {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        let deps = Deps {
            accounts: parts.accounts.clone(),
            finding: Finding::new(parts, visibility),
            jobs: parts.jobs.clone(),
            lookup: parts.lookup.clone(),
            requests: parts.requests.clone(),
            store: parts.store.clone(),
            tasks: parts.sync.tasks().clone(),
            visibility: visibility.clone(),
            running: Mutex::default(),
        };
        Self { deps: Arc::new(deps) }
    }

    #[must_use]
    pub fn owner(&self, caller: &Caller) -> Owner {
        Owner { user: caller.person.as_ref().map(|user| user.id), viewer: caller.viewer() }
    }

    /// Starts a check, which replaces the user's last one. `source` is `history`, `favourites`, `later`, `list:ID`,
    /// `request:ID` or pasted links. `links` are checked in addition.
    pub fn start(&self, owner: Owner, source: &str, links: &[String]) -> Result<(), ApiError> {
        let mut record = Record { at: clock::now().0, ..Record::default() };
        let source = source.trim();
        let mut pasted = Vec::new();
        if let Some(id) = source.strip_prefix("request:") {
            for row in self.deps.requests.videos(&request_id(id)?, None, MAX_VIDEOS + 1)?.0 {
                if self.deps.visibility.shows(owner.viewer, &row)? {
                    let is_gone = matches!(row.code, Some(Code::Gone | Code::Legal));
                    record.add(Entry::new(row.id, Some(row.url), Some(row.title.as_str()), is_gone));
                }
            }
        } else if let Some(videos) = self.personal_videos(owner, source)? {
            for video in videos {
                let row = self.deps.visibility.video(owner.viewer, &video)?;
                let link = link_of(&video).or_else(|| row.as_ref().map(|row| row.url.clone()));
                record.add(Entry::new(video, link, row.as_ref().map(|row| row.title.as_str()), false));
            }
        } else if !source.is_empty() {
            pasted = pasted_links(source)?;
        }
        for link in pasted.iter().chain(links) {
            if record.is_truncated {
                break;
            }
            if let Some(video) = of_link(link) {
                let link = link_of(&video).unwrap_or_else(|| link.clone());
                record.add(Entry::new(video, Some(link), None, false));
            } else if record.unread.len() < MAX_LISTS {
                record.unread.push(check_link(link)?.to_string());
            } else {
                record.is_truncated = true;
            }
        }
        if record.entries.is_empty() && record.unread.is_empty() {
            return Err(refusal(StatusCode::BAD_REQUEST, "empty-list", || tr("list-check-empty")));
        }
        self.spawn(owner, record, None)
    }

    /// Checks the videos of the last check that have no result.
    pub fn resume(&self, owner: Owner) -> Result<(), ApiError> {
        self.spawn(owner, Record { phase: Phase::Checking, ..self.existing(owner)? }, None)
    }

    /// Requests the missing videos of the last check in this group, and takes the found copies.
    pub fn recover(&self, owner: Owner, group: Option<GroupId>) -> Result<(), ApiError> {
        self.spawn(owner, Record { phase: Phase::Recovering, ..self.existing(owner)? }, group)
    }

    /// Stops a running check. Its results so far stay.
    pub fn cancel(&self, owner: Owner) {
        if let Some(running) = self.deps.running.lock().get(&owner.key()) {
            running.cancel.cancel();
        }
    }

    /// Deletes the result of a check that has ended.
    pub fn delete(&self, owner: Owner) -> Result<(), ApiError> {
        if self.deps.running.lock().contains_key(&owner.key()) {
            return Err(refusal(StatusCode::CONFLICT, "busy", || tr("list-check-running")));
        }
        Ok(self.deps.store.remove(&CHECKS, &owner.key())?)
    }

    /// The user's running or last check.
    pub fn report(&self, owner: Owner) -> Result<Option<ListCheck>, ApiError> {
        let Some(record) = self.record(owner)? else { return Ok(None) };
        let complete = record.unread.is_empty()
            && record.entries.iter().all(|entry| entry.outcome != Outcome::NotChecked);
        let mut videos = Vec::new();
        for entry in record.entries {
            let is_recovered = entry.outcome.is_missing() && self.deps.jobs.is_held(&entry.video)?;
            let outcome = if is_recovered { Outcome::GoneArchived } else { entry.outcome };
            videos.push(CheckedVideo {
                id: entry.video.to_string(),
                title: entry.title,
                result: outcome.name().to_owned(),
                requested: entry.is_requested,
            });
        }
        Ok(Some(ListCheck {
            at: record.at,
            state: record.phase.name().to_owned(),
            complete,
            truncated: record.is_truncated,
            problem: record.problem.and_then(|(code, reason)| reason_text(code, Some(&reason))),
            videos,
        }))
    }

    fn record(&self, owner: Owner) -> Result<Option<Record>, ApiError> {
        let running = self.deps.running.lock().get(&owner.key()).map(|running| Arc::clone(&running.record));
        if let Some(record) = running {
            return Ok(Some(record.lock().clone()));
        }
        Ok(self.deps.store.get(&CHECKS, &owner.key())?.map(|record| match record.phase {
            Phase::Checking | Phase::Recovering => Record { phase: Phase::Interrupted, ..record },
            Phase::Done | Phase::Cancelled | Phase::Interrupted => record,
        }))
    }

    fn existing(&self, owner: Owner) -> Result<Record, ApiError> {
        Ok(Record { problem: None, ..self.record(owner)?.ok_or_else(unknown_check)? })
    }

    /// `None` if `source` names no personal list.
    fn personal_videos(&self, owner: Owner, source: &str) -> Result<Option<Vec<VideoId>>, ApiError> {
        let accounts = &self.deps.accounts;
        if let Some(id) = source.strip_prefix("list:") {
            return Ok(Some(accounts.playlists.get(id, owner.user.as_ref())?.videos));
        }
        let list = match source {
            "history" => PersonalList::History,
            "favourites" => PersonalList::Favourites,
            "later" => PersonalList::Later,
            _ => return Ok(None),
        };
        let no_account = || refusal(StatusCode::FORBIDDEN, "account-needed", || tr("list-check-no-account"));
        let videos = accounts.lists.videos(&owner.user.ok_or_else(no_account)?, list)?;
        Ok(Some(videos.into_iter().map(|(video, _)| video).collect()))
    }

    fn spawn(&self, owner: Owner, record: Record, group: Option<GroupId>) -> Result<(), ApiError> {
        let is_recovery = record.phase == Phase::Recovering;
        let (record, cancel) = (Arc::new(Mutex::new(record)), CancellationToken::new());
        let place = self.reserve(owner, Running { record: Arc::clone(&record), cancel: cancel.clone() })?;
        let mut run = Run::new(Arc::clone(&place.deps), owner, Arc::clone(&record));
        run.save()?;
        self.deps.tasks.spawn("list-check", async move {
            let work = async { if is_recovery { run.recover(group).await } else { run.check().await } };
            let result = cancel.run_until_cancelled(work).await;
            let phase = match result {
                Some(Ok(())) => Phase::Done,
                Some(Err(error)) => {
                    run.note(None, &error.message);
                    Phase::Done
                }
                None => Phase::Cancelled,
            };
            let ended = Record { phase, ..record.lock().clone() };
            // Reports show the end only when the place is free, so that the next action is not refused.
            if let Err(error) = Run::new(Arc::clone(&place.deps), owner, Arc::new(Mutex::new(ended))).save() {
                tracing::warn!("could not store the check of a list: {}", error.message);
            }
            drop(place);
        });
        Ok(())
    }

    fn reserve(&self, owner: Owner, run: Running) -> Result<Place, ApiError> {
        let (mut running, key) = (self.deps.running.lock(), owner.key());
        if running.contains_key(&key) {
            return Err(refusal(StatusCode::CONFLICT, "busy", || tr("list-check-running")));
        }
        if running.len() >= MAX_RUNNING {
            return Err(refusal(StatusCode::CONFLICT, "busy", || tr("list-check-busy")));
        }
        running.insert(key.clone(), run);
        Ok(Place { deps: Arc::clone(&self.deps), key })
    }
}

#[must_use]
pub fn unknown_check() -> ApiError {
    refusal(StatusCode::NOT_FOUND, "unknown-check", || tr("list-check-none"))
}

/// An error whose message for programs is the English text of the page.
pub(super) fn refusal(status: StatusCode, code: &'static str, text: impl Fn() -> Text) -> ApiError {
    ApiError::new(status, code, scope(Lang::En, || text().to_string())).with_text(text())
}
