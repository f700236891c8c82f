//! The background work of a check: reads lists, asks sites and nodes, and recovers videos.

use std::{collections::HashMap, sync::Arc};

use horahora_accounts::Rank;
use horahora_archive::{audience::RequestGroup, jobs::RecoverySource, lookup::Reach};
use horahora_protocol::{Timestamp, group::GroupId};
use horahora_sources::{Kind, ListRange};
use horahora_storage::tables::{Code, Failure};
use horahora_system::{clock, secrets};
use parking_lot::Mutex;

use super::{
    CHECKS, Deps, Owner,
    record::{Entry, MAX_VIDEOS, Outcome, Record},
};
use crate::error::ApiError;

const SAVE_INTERVAL_MS: u64 = 10_000;
/// Number of failures in a row after which a site is no longer asked in this run.
const MAX_FAILURES: u32 = 5;

/// One run of a check or of its recovery.
pub(super) struct Run {
    deps: Arc<Deps>,
    owner: Owner,
    record: Arc<Mutex<Record>>,
    saved: Timestamp,
    /// Failures in a row of each site.
    failures: HashMap<String, u32>,
}

impl Run {
    pub(super) fn new(deps: Arc<Deps>, owner: Owner, record: Arc<Mutex<Record>>) -> Self {
        Self { deps, owner, record, saved: clock::steady(), failures: HashMap::new() }
    }

    /// Checks the videos that have no result yet.
    pub(super) async fn check(&mut self) -> Result<(), ApiError> {
        let unread = self.record.lock().unread.clone();
        for link in unread {
            match self.read_list(&link).await {
                Ok(()) => self.record.lock().unread.retain(|other| *other != link),
                Err(failure) => self.note(Some(failure.code), &failure.reason),
            }
            self.save()?;
        }
        for (index, entry) in self.entries(|entry| entry.outcome == Outcome::NotChecked) {
            let outcome = self.outcome(&entry).await?;
            self.update(index, Entry { outcome, ..entry })?;
        }
        Ok(())
    }

    /// Requests the missing videos, and takes the copies that the check has found.
    pub(super) async fn recover(&mut self, group: Option<GroupId>) -> Result<(), ApiError> {
        for (index, entry) in self.entries(|entry| entry.outcome.is_missing() && !entry.is_requested) {
            let result = self.recover_one(&entry, group).await;
            if let Err(error) = &result {
                self.note(None, &error.message);
            }
            self.update(index, Entry { is_requested: result.is_ok(), ..entry })?;
        }
        Ok(())
    }

    /// Stores the record. Fails if the user was deleted or may no longer archive.
    pub(super) fn save(&mut self) -> Result<(), ApiError> {
        let _changing = self.deps.store.changing();
        if let Some(user) = &self.owner.user
            && self.deps.accounts.get(user)?.is_none_or(|user| user.rank < Rank::Trusted)
        {
            return Err(ApiError::bad("forbidden", "The user may no longer archive videos."));
        }
        let record = self.record.lock().clone();
        self.deps.store.put(&CHECKS, &self.owner.key(), &record)?;
        self.saved = clock::steady();
        Ok(())
    }

    pub(super) fn note(&self, code: Option<Code>, reason: &str) {
        self.record.lock().problem = Some((code, secrets::hide(reason).into_owned()));
    }

    fn entries(&self, is_wanted: impl Fn(&Entry) -> bool) -> Vec<(usize, Entry)> {
        self.record.lock().entries.iter().cloned().enumerate().filter(|(_, entry)| is_wanted(entry)).collect()
    }

    fn update(&mut self, index: usize, entry: Entry) -> Result<(), ApiError> {
        self.record.lock().entries[index] = entry;
        if clock::steady().ms_since(self.saved) >= SAVE_INTERVAL_MS { self.save() } else { Ok(()) }
    }

    async fn read_list(&self, link: &str) -> Result<(), Failure> {
        let ingest = self.deps.requests.ingest();
        let mut lister = ingest.list(link, ListRange { skip: 0, most: MAX_VIDEOS + 1, since: None }).await?;
        loop {
            let page = ingest.next(&mut lister, |_| false).await?;
            if page.is_empty() {
                return Ok(());
            }
            for item in page {
                // The title of a deleted entry is only a placeholder.
                let is_gone = !lister.has_listed(&item.id);
                let title = item.title.as_deref().filter(|_| !is_gone);
                self.record.lock().add(Entry::new(item.id, Some(item.url), title, is_gone));
            }
        }
    }

    async fn outcome(&mut self, entry: &Entry) -> Result<Outcome, ApiError> {
        let (deps, video) = (Arc::clone(&self.deps), &entry.video);
        if !deps.finding.is_open_to(self.owner.viewer, video)? {
            return Ok(Outcome::NotChecked);
        }
        let row = deps.visibility.video(self.owner.viewer, video)?;
        if let Some(row) = &row
            && deps.jobs.is_held(video)?
        {
            let is_gone = entry.is_gone || row.gone.is_some();
            return Ok(if is_gone { Outcome::GoneArchived } else { Outcome::Archived });
        }
        if !entry.is_gone {
            match self.is_on_site(entry).await {
                Some(true) => return Ok(Outcome::OnSite),
                Some(false) => {}
                None => return Ok(Outcome::NotChecked),
            }
        }
        // Strangers are not asked for the video of a private group.
        let reach = if row.is_some() { Reach::Automatic } else { Reach::Everyone };
        let lookup = deps.lookup.run(video, reach).await?;
        Ok(match lookup.copies.first() {
            Some(copy) if copy.is_unverified() => Outcome::Unverified,
            Some(_) => Outcome::Recoverable,
            None => Outcome::NoCopy,
        })
    }

    /// `None` if the site gives no clear response.
    async fn is_on_site(&mut self, entry: &Entry) -> Option<bool> {
        let link = entry.link.as_deref()?;
        let site = entry.video.site();
        let failures = self.failures.get(site).copied().unwrap_or(0);
        if failures >= MAX_FAILURES {
            return None;
        }
        let ingest = self.deps.requests.ingest();
        // The link may come from a page of a site, so it must pass the rules for addresses.
        ingest.check(link).await.ok()?;
        let (is_on_site, failures) = match ingest.ask(link).await {
            Ok(found) => (found.filter(|found| found.kind != Kind::Unsupported).map(|_| true), 0),
            Err(failure) if failure.is_removal() => (Some(false), 0),
            // The site calls it unavailable. A report changes no video, so it needs no confirmation.
            Err(failure) if failure.code == Code::Forbidden && failure.announced.is_some() => {
                (Some(false), 0)
            }
            Err(failure) => {
                self.note(Some(failure.code), &failure.reason);
                match failure.code {
                    code if code.is_site_pause() => (None, MAX_FAILURES),
                    // These concern single videos.
                    Code::Geo | Code::NotYet => (None, failures),
                    _ => (None, failures + 1),
                }
            }
        };
        self.failures.insert(site.to_owned(), failures);
        is_on_site
    }

    async fn recover_one(&self, entry: &Entry, group: Option<GroupId>) -> Result<(), ApiError> {
        let (finding, viewer) = (self.deps.finding.by(self.owner.user), self.owner.viewer);
        if self.deps.jobs.is_held(&entry.video)? {
            return Ok(());
        }
        // The user agreed only to the unverified copies that the result showed.
        let copies = finding.last(viewer, &entry.video)?.map(|lookup| lookup.copies).unwrap_or_default();
        let copy =
            copies.into_iter().find(|copy| !copy.is_unverified() || entry.outcome == Outcome::Unverified);
        let source = copy.map(|copy| RecoverySource::Node { node: copy.node, manifest: copy.manifest });
        let group = group.map_or(RequestGroup::Default(None), RequestGroup::Named);
        finding.request(viewer, &entry.video, entry.link.clone(), group, source).await
    }
}
