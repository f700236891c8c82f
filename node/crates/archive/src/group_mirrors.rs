//! Groups that mirror other groups. Admins and members decide here, and a background task derives the work from the facts of
//! [`horahora_ledger::group_mirrors`]:
//!
//! - `removals` takes out the copies whose original was taken back, or whose mirror or consent has ended.
//! - `statements` writes what other nodes cannot know: holds, offers and the posts of users.
//! - `sources` follows the mirrored groups.
//! - `jobs` creates the jobs that copy videos and their revisions, and counts the progress.
//! - `holders` retries those jobs when a node with their video connects.
//! - `uncopied` requests the videos that no holder has sent after a takeover.
//! - `manifests` keeps the source's manifest beside each stored copy, and makes that of the copy again if it is lost.
//! - `reports` sends the progress to the sources.
//!
//! `takeover` makes a group continue the work of its source.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_ledger::{
    catalogue::Catalogue,
    changed_videos::{ChangedVideos, Scope},
    curation,
    events::Event,
    feeds::{Feeds, FeedsError},
    group_mirrors::{
        self, index, revocations,
        rows::{ADOPTIONS, ADOPTIONS_PREFIX, AdoptionRow},
    },
};
use horahora_net::FeedSync;
use horahora_protocol::{
    Cid, NodeId,
    group::GroupId,
    group_mirror::{MAX_CAPTURES, MirrorChange, Progress},
    step_limit::StepLimit,
};
use horahora_storage::{
    db::StoreError,
    tables::{CaptureRow, VideoRow},
};
use horahora_system::{boxed, clock, tasks::spawn_blocking};
use parking_lot::Mutex;
use tokio::{sync::watch, time::sleep};

use crate::{
    deletion::spot_check::unconfirmed,
    jobs::{Deps, Jobs},
};

mod holders;
mod jobs;
mod manifests;
mod removals;
mod reports;
mod sources;
mod statements;
pub mod takeover;
mod uncopied;

/// Captures per entry.
const ENTRY_CAPTURES: StepLimit = StepLimit::new("captures of a mirror change", MAX_CAPTURES, 1..=4);
/// Rows per database read.
const PAGE: usize = 1_000;

/// Minimum pause between two rounds.
const MIN_PAUSE: Duration = Duration::from_millis(500);
const ERROR_PAUSE: Duration = Duration::from_secs(5);
/// Maximum time between two rounds. Local measures change without an entry.
const MAX_PAUSE_MS: u64 = 60_000;

/// Minimum pause between two reads of new entries.
const INDEX_PAUSE: Duration = Duration::from_millis(200);

/// The effect of ending a mirror.
#[derive(Debug, Clone, Default)]
pub struct Ending {
    /// Number of videos that are deleted.
    pub videos: u64,
    /// Those of which no copy is known outside the mirroring group.
    pub last_copies: Vec<VideoRow>,
    /// The captures that stay, because the group has requested their videos itself.
    requested: Vec<Cid>,
}

/// Handle to the mirrors of all groups. Cheap to clone.
#[derive(Debug, Clone)]
pub struct GroupMirrors(Arc<Parts>);

#[derive(Debug)]
struct Parts {
    deps: Deps,
    jobs: Jobs,
    sync: FeedSync,
    /// By mirroring group and source.
    progress: watch::Sender<BTreeMap<(GroupId, GroupId), Progress>>,
    states: Mutex<jobs::States>,
    manifests: manifests::Backlog,
}

impl GroupMirrors {
    /// Creates the handle, and starts the background tasks.
    #[must_use]
    pub fn start(deps: &Deps, jobs: &Jobs, sync: &FeedSync) -> Self {
        let parts = Parts {
            deps: deps.clone(),
            jobs: jobs.clone(),
            sync: sync.clone(),
            progress: watch::Sender::default(),
            states: Mutex::default(),
            manifests: manifests::Backlog::default(),
        };
        let parts = Arc::new(parts);
        deps.tasks.keep("mirror-entries", keep_indexing(deps.feeds.clone(), deps.catalogue.clone()));
        deps.tasks.keep("group-mirrors", keep_mirroring(Arc::clone(&parts)));
        deps.tasks.keep("mirror-manifests", manifests::keep_completing(Arc::clone(&parts)));
        deps.tasks.keep("mirror-reports", reports::keep_reporting(Arc::clone(&parts)));
        Self(parts)
    }

    /// The progress of a mirror. `None` until it is counted, and if this node cannot read the source.
    #[must_use]
    pub fn progress(&self, group: &GroupId, source: &GroupId) -> Option<Progress> {
        self.0.progress.borrow().get(&(*group, *source)).copied()
    }

    /// Publishes a decision. It is in effect on this node when this returns.
    ///
    /// # Errors
    /// If this node may not write in the group, or the disk fails.
    #[boxed]
    pub async fn decide(&self, group: &GroupId, change: MirrorChange) -> Result<(), FeedsError> {
        let Deps { feeds, catalogue, events, .. } = &self.0.deps;
        feeds.publish(&[*group], change.into(), |_, _| ()).await?;
        index::catch_up(feeds, catalogue).await?;
        events.emit(Event::Nodes);
        Ok(())
    }

    /// Retries the jobs that wait for a video of these nodes, which have just connected.
    #[boxed]
    pub async fn retry_jobs(&self, connected: Vec<NodeId>) -> Result<(), StoreError> {
        blocking(&self.0, move |parts| holders::retry_jobs(parts, &connected)).await
    }

    /// Finds out what the end of a mirror would delete.
    #[boxed]
    pub async fn preview_end(&self, group: GroupId, source: GroupId) -> Result<Ending, StoreError> {
        let (mut ending, reported) =
            blocking(&self.0, move |parts| removals::preview_end(parts, &group, &source)).await?;
        for video in unconfirmed(&self.0.deps.gate, reported).await? {
            ending.last_copies.extend(self.0.deps.catalogue.video(&video)?);
        }
        Ok(ending)
    }

    /// Ends a mirror. Without an `ending`, its videos stay in the group.
    ///
    /// # Errors
    /// If this node may not write in the group, or the disk fails.
    #[boxed]
    pub async fn end(
        &self,
        group: &GroupId,
        source: GroupId,
        ending: Option<&Ending>,
    ) -> Result<(), FeedsError> {
        if let Some(ending) = ending {
            let keep = |captures| MirrorChange::Keep { captures };
            publish_in_parts(&self.0.deps.feeds, group, &ending.requested, keep).await?;
        } else {
            curation::inherit(&self.0.deps.feeds, group, &source).await?;
        }
        self.decide(group, MirrorChange::End { source, keep: ending.is_none() }).await
    }
}

/// Keeps the facts current, also during the long pauses of a large archive.
async fn keep_indexing(feeds: Feeds, catalogue: Catalogue) {
    let mut moved = feeds.moved();
    loop {
        if let Err(error) = index::catch_up(&feeds, &catalogue).await {
            tracing::error!("could not read the entries about mirrors: {error}");
        }
        sleep(INDEX_PAUSE).await;
        if moved.changed().await.is_err() {
            return;
        }
    }
}

async fn keep_mirroring(parts: Arc<Parts>) {
    let mut moved = parts.deps.feeds.moved();
    let mut changed = ChangedVideos::follow(&parts.deps.catalogue);
    loop {
        let scope;
        (changed, scope) = blocking(&parts, move |_| {
            let scope = changed.take();
            (changed, scope)
        })
        .await;
        let begun = clock::steady();
        let is_pass = matches!(scope, Ok(Scope::All));
        match Box::pin(async { round(&parts, Arc::new(scope?)).await }).await {
            Ok(true) => {}
            Ok(false) => changed.request_pass(),
            Err(error) => {
                tracing::error!("could not update the mirrors of groups: {error}");
                changed.request_pass();
                sleep(ERROR_PAUSE).await;
            }
        }
        if is_pass {
            changed.passed(begun, parts.states.lock().videos());
        }
        sleep(MIN_PAUSE).await;
        tokio::select! {
            () = sleep(Duration::from_millis(changed.pass_in_ms().unwrap_or(MAX_PAUSE_MS).min(MAX_PAUSE_MS))) => {}
            () = changed.some() => {}
            _ = moved.changed() => changed.note_activity(),
        }
    }
}

/// Returns false if work is left that only a pass over all videos finds.
async fn round(parts: &Arc<Parts>, scope: Arc<Scope>) -> anyhow::Result<bool> {
    let Deps { feeds, catalogue, .. } = &parts.deps;
    index::catch_up(feeds, catalogue).await?;
    let writable = feeds.writable().await;
    // Read first, so that a revocation is confirmed only after a pass that knew it.
    let confirmations = due_confirmations(catalogue, &writable)?;
    let mut is_done = removals::run(parts, &scope, &writable).await?;
    is_done &= confirmations.is_empty() || matches!(*scope, Scope::All);
    for (source, mark) in confirmations.into_iter().filter(move |_| is_done) {
        feeds.publish(&[source], MirrorChange::Revoke { captures: vec![mark] }.into(), |_, _| ()).await?;
        index::catch_up(feeds, catalogue).await?;
    }
    sources::follow(parts, &scope, &writable).await?;
    let (checked, groups) = (Arc::clone(&scope), writable.clone());
    blocking(parts, move |parts| manifests::find_due(parts, &checked, &groups)).await?;
    // A restored node may still lack the entries that end a mirror or a consent.
    if !catalogue.public_pause.is_on() {
        statements::publish(parts, &scope, &writable).await?;
        is_done &= statements::publish_posts(parts, &scope, &writable).await?;
        uncopied::request(parts, &scope, &writable).await?;
        blocking(parts, move |parts| jobs::run(parts, &scope, &writable)).await?;
    }
    Ok(is_done)
}

/// The marks with which this node answers for its groups in the private groups that they mirror, each with its source.
fn due_confirmations(catalogue: &Catalogue, writable: &[GroupId]) -> Result<Vec<(GroupId, Cid)>, StoreError> {
    let mut due = Vec::new();
    for source in writable.iter().filter_map(|group| catalogue.groups().get(group)) {
        let open = revocations::unconfirmed(catalogue, &source)?.into_iter();
        due.extend(open.filter(|one| writable.contains(&one.mirror)).map(|one| (source.id, one.mark)));
    }
    Ok(due)
}

/// Visits the published captures that their authors have declared copies.
fn each_copy(
    catalogue: &Catalogue,
    scope: &Scope,
    mut visit: impl FnMut(AdoptionRow, CaptureRow) -> Result<(), StoreError>,
) -> Result<(), StoreError> {
    let mut visit_published = |copy: AdoptionRow| {
        let row = catalogue.captures.row(&copy.adoption.capture)?;
        let is_published =
            |row: &CaptureRow| !row.revisions.is_empty() && row.by.unwrap_or(catalogue.me()) == copy.author;
        row.filter(is_published).map_or(Ok(()), |row| visit(copy, row))
    };
    let mut pages = catalogue.store.pages(&ADOPTIONS, ADOPTIONS_PREFIX, PAGE);
    if matches!(scope, Scope::All) {
        return pages.try_for_each(|page| page?.into_iter().try_for_each(|(_, copy)| visit_published(copy)));
    }
    if catalogue.store.scan(&ADOPTIONS, ADOPTIONS_PREFIX, None, 1)?.is_empty() {
        return Ok(());
    }
    scope.each(catalogue, &mut |video| {
        for (capture, row) in catalogue.captures.of(&video)? {
            let copy =
                group_mirrors::adoption(&catalogue.store, &capture, &row.by.unwrap_or(catalogue.me()))?;
            copy.map_or(Ok(()), &mut visit_published)?;
        }
        Ok(())
    })
}

/// The mirrors of these groups.
fn mirrors_of(catalogue: &Catalogue, groups: &[GroupId]) -> Result<Vec<group_mirrors::Mirror>, StoreError> {
    let mut mirrors = Vec::new();
    for group in groups {
        mirrors.extend(group_mirrors::active(catalogue, group)?);
    }
    Ok(mirrors)
}

async fn publish_in_parts(
    feeds: &Feeds,
    group: &GroupId,
    captures: &[Cid],
    change: impl Fn(Vec<Cid>) -> MirrorChange,
) -> Result<(), FeedsError> {
    for part in captures.chunks(ENTRY_CAPTURES.get()) {
        feeds.publish(&[*group], change(part.to_vec()).into(), |_, _| ()).await?;
    }
    Ok(())
}

async fn blocking<T: Send + 'static>(
    parts: &Arc<Parts>,
    work: impl FnOnce(&Parts) -> T + Send + 'static,
) -> T {
    let parts = Arc::clone(parts);
    spawn_blocking(move || work(&parts))
        .await
        .unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}
