//! Keeps both manifests of a mirrored video on each node that stores it. The source needs its own to verify what it gets back.
//! The mirror counts a copy only under the manifest of the copied capture, which the source cannot send after a loss.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use anyhow::Result;
use horahora_ledger::{
    changed_videos::Scope,
    events::Event,
    group_mirrors::rows::{KEPT_MANIFESTS, kept_manifest_key},
};
use horahora_net::fetch::{FetchError, MAX_REVISIONS, Source, remake};
use horahora_protocol::{Cid, Timestamp, group::GroupId, group_mirror::Terms, manifest::Manifest};
use horahora_storage::db::StoreError;
use horahora_system::clock;
use parking_lot::Mutex;
use tokio::{sync::Notify, time::timeout};

use super::{Parts, each_copy};
use crate::jobs::Deps;

/// Pause after a failed attempt. It doubles up to the maximum, because the source may be gone for good.
const FIRST_PAUSE_MS: u64 = 20_000;
const MAX_PAUSE_MS: u64 = 6 * 3_600_000;

/// The mirrored captures that lack a manifest.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    due: Mutex<Schedule>,
    news: Notify,
}

#[derive(Debug, Default)]
struct Schedule {
    captures: BTreeMap<Cid, Due>,
    /// The same captures by the time of their next attempt.
    turns: BTreeSet<(Timestamp, Cid)>,
}

impl Schedule {
    fn insert(&mut self, capture: Cid, due: Due) {
        self.remove(&capture);
        self.turns.insert((due.not_before, capture));
        self.captures.insert(capture, due);
    }

    fn remove(&mut self, capture: &Cid) {
        if let Some(due) = self.captures.remove(capture) {
            self.turns.remove(&(due.not_before, *capture));
        }
    }

    fn first(&self) -> Option<(Cid, Due)> {
        let (_, capture) = self.turns.first()?;
        Some((*capture, *self.captures.get(capture)?))
    }
}

#[derive(Debug, Clone, Copy)]
struct Due {
    terms: Terms,
    lack: Lack,
    /// By the steady clock.
    not_before: Timestamp,
    attempts: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lack {
    /// This revision of the copy is complete, but the manifest from which it was copied may be missing.
    SourceManifest(Cid),
    /// The files have returned from the source, and count only as its capture.
    OwnManifest,
}

/// Reads only the database, so that the disks of videos can sleep. `writable` are the groups in which this node is a member.
pub(super) fn find_due(parts: &Parts, scope: &Scope, writable: &[GroupId]) -> Result<(), StoreError> {
    let Deps { catalogue, store, .. } = &parts.deps;
    each_copy(catalogue, scope, |copy, row| {
        let (capture, Some(terms)) = (copy.adoption.capture, copy.adoption.terms) else { return Ok(()) };
        let key = kept_manifest_key(&capture);
        let (kept, complete) =
            (store.get(&KEPT_MANIFESTS, &key)?, catalogue.holdings.complete_revision(&capture)?);
        // A lost disk takes both manifests with it.
        if kept.is_some() && complete.is_none() {
            store.remove(&KEPT_MANIFESTS, &key)?;
        }
        // A member that cannot read a private source learns nothing more of it.
        let is_open = writable.contains(&copy.group)
            && row.groups.contains(&copy.group)
            && kept.zip(complete).is_none_or(|(kept, complete)| kept != complete)
            && catalogue.captures.row(&terms.copied)?.is_some();
        let lack = match complete {
            _ if !is_open => None,
            Some(revision) => Some(Lack::SourceManifest(revision)),
            None => (catalogue.holdings.complete_revision(&terms.copied)?.is_some()
                && (row.by.is_none() || catalogue.is_kept(&row.video)?))
            .then_some(Lack::OwnManifest),
        };
        let mut due = parts.manifests.due.lock();
        match lack {
            None => due.remove(&capture),
            Some(lack) if due.captures.get(&capture).is_some_and(|known| known.lack == lack) => {}
            Some(lack) => {
                due.insert(capture, Due { terms, lack, not_before: Timestamp::default(), attempts: 0 });
                parts.manifests.news.notify_one();
            }
        }
        Ok(())
    })
}

pub(super) async fn keep_completing(parts: Arc<Parts>) {
    let Backlog { due, news } = &parts.manifests;
    loop {
        let first = due.lock().first();
        let Some((capture, one)) = first else {
            news.notified().await;
            continue;
        };
        let wait_ms = one.not_before.ms_since(clock::steady());
        if wait_ms > 0 {
            _ = timeout(Duration::from_millis(wait_ms), news.notified()).await;
            continue;
        }
        let result = match one.lack {
            Lack::SourceManifest(own) => Box::pin(keep_source_manifest(&parts.deps, own, &one.terms)).await,
            Lack::OwnManifest => Box::pin(count_again(&parts, capture, &one.terms)).await,
        };
        let is_done = result.unwrap_or_else(|error| {
            tracing::warn!(%capture, "could not store the manifests of a mirrored video: {error}");
            false
        });
        let mut due = due.lock();
        let Some(entry) = due.captures.get(&capture).copied().filter(|entry| entry.lack == one.lack) else {
            continue;
        };
        if is_done || matches!(parts.deps.catalogue.captures.row(&capture), Ok(None)) {
            due.remove(&capture);
        } else {
            let pause_ms = clock::growing_pause_ms(FIRST_PAUSE_MS, MAX_PAUSE_MS, entry.attempts);
            let not_before = clock::steady().plus_ms(pause_ms);
            due.insert(capture, Due { not_before, attempts: entry.attempts + 1, ..entry });
        }
    }
}

/// Returns false if no node has the manifest now.
async fn keep_source_manifest(deps: &Deps, own: Cid, terms: &Terms) -> Result<bool> {
    let Deps { blobs, catalogue, fetch, store, .. } = deps;
    let ours = fetch.read_manifest(own).await?;
    let revisions = catalogue.captures.revisions(&terms.copied)?;
    if let Some(theirs) = ours.adopted.filter(|cid| revisions.contains(cid) && !blobs.has(cid))
        && remake(fetch, terms.copied, (own, Arc::clone(&ours))).await? != Some(theirs)
        && read_from_source(deps, theirs, terms).await?.is_none()
    {
        return Ok(false);
    }
    store.put(&KEPT_MANIFESTS, &kept_manifest_key(&ours.capture), &own)?;
    Ok(true)
}

/// Completes and counts the newest revision of a mirrored capture that can still be had. Returns false if there is none.
async fn count_again(parts: &Parts, capture: Cid, terms: &Terms) -> Result<bool> {
    let Deps { blobs, catalogue, events, fetch, .. } = &parts.deps;
    let revisions = catalogue.captures.revisions(&capture)?;
    if revisions.last().is_some_and(|latest| !blobs.has(latest)) {
        for cid in catalogue.captures.revisions(&terms.copied)?.into_iter().rev().take(MAX_REVISIONS) {
            if let Some(theirs) = read_from_source(&parts.deps, cid, terms).await?
                && remake(fetch, capture, (cid, theirs)).await?.is_some()
            {
                break;
            }
        }
    }
    for cid in revisions.into_iter().rev().filter(|cid| blobs.has(cid)) {
        let ours = fetch.read_manifest(cid).await?;
        if !fetch_replaced_blobs(&parts.deps, &ours, terms).await? {
            continue;
        }
        blobs.sync().await?;
        // A deletion must not run between the count and its record.
        let _revisions = parts.jobs.garbage().lock_revisions().await;
        if catalogue.holdings.count(cid, &ours)?.is_whole() {
            catalogue.holdings.fall_back_to(&capture, &cid)?;
            events.emit(Event::Video(ours.video.clone()));
            return Ok(true);
        }
    }
    Ok(false)
}

/// A later revision of the source may have replaced a few blobs, such as a thumbnail. Returns whether all are stored now.
async fn fetch_replaced_blobs(deps: &Deps, ours: &Manifest, terms: &Terms) -> Result<bool> {
    let mut missing = ours.blobs();
    missing.retain(|blob| !deps.blobs.has(&blob.cid));
    // Only the plan decides whether this node fetches the files of a video.
    let has_files = ours.original.iter().flat_map(|file| &file.chunks).all(|one| deps.blobs.has(&one.cid));
    if !has_files || deps.quiet_hours.now().is_some() || !has_source(deps, terms) {
        return Ok(missing.is_empty());
    }
    let maker = deps.catalogue.captures.maker(&terms.copied)?;
    let source = Source { manifest: ours.adopted, capture: None, maker };
    for blob in missing {
        match deps.fetch.blob(blob.cid, Some(blob.bytes), source, false).await {
            Err(FetchError::NoHolder { .. }) => return Ok(false),
            fetched => fetched?,
        }
    }
    Ok(true)
}

/// A manifest of the source, from the disk or from its members. `None` if none of them has it.
async fn read_from_source(deps: &Deps, cid: Cid, terms: &Terms) -> Result<Option<Arc<Manifest>>> {
    if !deps.blobs.has(&cid) && !has_source(deps, terms) {
        return Ok(None);
    }
    match deps.fetch.read_manifest(cid).await {
        Err(FetchError::NoHolder { .. }) => Ok(None),
        read => Ok(Some(read?)),
    }
}

/// Without a connected member, each request would wait for the DHT.
fn has_source(deps: &Deps, terms: &Terms) -> bool {
    let view = deps.catalogue.groups().get(&terms.source);
    view.is_some_and(|view| view.group.members.keys().any(|node| deps.fetch.is_connected(node)))
}
