//! Creates the jobs of mirrors, and counts their progress. Every member creates the same jobs, and the claims divide them.

use std::collections::BTreeMap;

use horahora_ledger::{
    catalogue::Transaction,
    events::Event,
    group_mirrors::{
        self, Mirror,
        rows::{self, REVISIONS},
        rules::Fate,
        selection::{Selection, select},
    },
};
use horahora_protocol::{NodeId, VideoId, group::GroupId, group_mirror::Progress};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Code, DROPPED, JOBS, JobKey, JobRow, State, VIDEOS, VideoRow},
};
use horahora_system::clock::{self, DAY_MS};

use super::{PAGE, Parts, each_copy, mirrors_of};
use crate::jobs::{Deps, MIRROR_REVISION, is_on_site, needed_by};

/// Time after which a job that has failed is created again.
const RETRY_MS: u64 = DAY_MS;

/// `writable` are the groups in which this node is a member. Other known mirrors are only counted.
pub(super) fn run(parts: &Parts, writable: &[GroupId]) -> Result<(), StoreError> {
    let Deps { catalogue, store, events, .. } = &parts.deps;
    let known: Vec<_> = catalogue.groups().all().iter().map(|view| view.id).collect();
    let mut mirrors = mirrors_of(catalogue, &known)?;
    let is_relevant =
        |mirror: &Mirror| writable.contains(&mirror.group) || writable.contains(&mirror.start.source);
    mirrors.retain(|mirror| known.contains(&mirror.start.source) && is_relevant(mirror));
    let mut has_mirrored = false;
    for group in &known {
        has_mirrored |= group_mirrors::has_mirrored(store, group)?;
    }
    if has_mirrored {
        remove_finished_jobs(&parts.deps, writable)?;
    }
    let progress =
        if mirrors.is_empty() { BTreeMap::new() } else { queue_videos(parts, &mirrors, writable)? };
    if !mirrors.is_empty() {
        queue_revisions(&parts.deps, writable)?;
        parts.jobs.wake();
    }
    if *parts.progress.borrow() != progress {
        parts.progress.send_replace(progress);
        events.emit(Event::Nodes);
    }
    Ok(())
}

fn queue_videos(
    parts: &Parts,
    mirrors: &[Mirror],
    writable: &[GroupId],
) -> Result<BTreeMap<(GroupId, GroupId), Progress>, StoreError> {
    let mut progress = vec![Progress::default(); mirrors.len()];
    // The claims see only both ends of a long queue, so the videos that no site offers are queued first.
    let mut on_site = Vec::new();
    for page in parts.deps.store.pages(&VIDEOS, b"", PAGE) {
        for (_, video) in page? {
            let is_rejected = video.unseen.as_ref().is_some_and(|hold| hold.code == Code::Disapproved);
            for (mirror, counts) in mirrors.iter().zip(&mut progress) {
                match select(&parts.deps.catalogue, mirror, &video)? {
                    Selection::Outside => {}
                    Selection::Present if is_rejected => counts.withheld += 1,
                    Selection::Present if has_given_way(&parts.deps, &mirror.group, &video)? => {
                        counts.waiting += 1
                    }
                    Selection::Present => counts.mirrored += 1,
                    Selection::Withheld => counts.withheld += 1,
                    Selection::Needed(_) => {
                        counts.waiting += 1;
                        if !writable.contains(&mirror.group) {
                            continue;
                        }
                        if is_on_site(&video) {
                            on_site.push((&mirror.group, video.id.clone()));
                        } else {
                            queue_video(&parts.deps, &mirror.group, &video.id)?;
                        }
                    }
                }
            }
        }
    }
    for (group, video) in on_site {
        queue_video(&parts.deps, group, &video)?;
    }
    Ok(mirrors.iter().map(|mirror| (mirror.group, mirror.start.source)).zip(progress).collect())
}

/// Whether only nodes outside a group store its video, as after the group's copies have made space for other videos.
pub(super) fn has_given_way(deps: &Deps, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    let (catalogue, mut is_elsewhere) = (&deps.catalogue, false);
    let is_member = |node: &NodeId| catalogue.groups().counts(group, node);
    for version in catalogue.captures.versions(video)?.iter().filter(|version| version.groups.contains(group))
    {
        let mut holders = catalogue.reported_holders(version);
        holders.extend(catalogue.holdings.is_stored(version)?.then(|| catalogue.me()));
        if holders.iter().any(is_member) {
            return Ok(false);
        }
        is_elsewhere |= !holders.is_empty();
    }
    Ok(is_elsewhere)
}

/// Whether this node copies a video for no mirror, because it was deleted or taken down here.
pub(super) fn is_unwanted(deps: &Deps, video: &VideoId) -> Result<bool, StoreError> {
    Ok(deps.store.get(&DROPPED, video.as_str().as_bytes())?.is_some()
        || deps.catalogue.measures().is_taken_down(video)?)
}

fn queue_video(deps: &Deps, group: &GroupId, video: &VideoId) -> Result<(), StoreError> {
    let is_refused = is_unwanted(deps, video)?;
    let (key, _changing) = (JobKey::Capture { video: video.clone() }, deps.store.changing());
    let known = deps.store.get(&JOBS, key.text().as_bytes())?;
    if is_refused
        || known.is_some_and(|job| !job.state.ended() || group_mirrors::group_of_job(&job).is_some())
    {
        return Ok(());
    }
    let title = deps.catalogue.video(video)?.map(|row| row.title).unwrap_or_default();
    let (link, mut batch) = (group_mirrors::job_link(group), Batch::default());
    JobRow::queued(key, Some(video.clone()), link, title, clock::now()).put(&mut batch);
    deps.store.write(batch)
}

/// A job that stayed would keep requests from archiving the video for other groups.
fn remove_finished_jobs(deps: &Deps, writable: &[GroupId]) -> Result<(), StoreError> {
    for page in deps.store.pages(&JOBS, b"capture/", PAGE) {
        for (key, job) in page? {
            let (Some(group), Some(video)) = (group_mirrors::group_of_job(&job), &job.video) else {
                continue;
            };
            let is_over = match job.state {
                State::Running => false,
                State::Done => true,
                state if state.ended() && clock::now().ms_since(job.updated) > RETRY_MS => true,
                _ => !writable.contains(&group) || needed_by(&deps.catalogue, &group, video)?.is_none(),
            };
            if is_over {
                remove_job(deps, &key, video)?;
            }
        }
    }
    Ok(())
}

fn remove_job(deps: &Deps, key: &[u8], video: &VideoId) -> Result<(), StoreError> {
    let mut tx = Transaction::begin(&deps.store);
    if !deps.store.get(&JOBS, key)?.is_some_and(|job| group_mirrors::gives_way(&job)) {
        return Ok(());
    }
    tx.remove(&JOBS, key);
    // The state of a video follows from its job.
    if let Some(row) =
        deps.catalogue.video(video)?.filter(|row| row.manifest.is_some() && row.state != State::Done)
    {
        tx.put_video(&VideoRow { state: State::Done, code: None, reason: None, ..row });
    }
    tx.commit()
}

/// Later comments, danmaku and renditions arrive as revisions of the source's capture.
fn queue_revisions(deps: &Deps, writable: &[GroupId]) -> Result<(), StoreError> {
    let Deps { catalogue, store, .. } = deps;
    each_copy(catalogue, |copy, row| {
        let (Some(terms), Some(own)) = (copy.adoption.terms, row.revisions.last()) else { return Ok(()) };
        if row.by.is_some() || !writable.contains(&copy.group) {
            return Ok(());
        }
        let (capture, latest) = (copy.adoption.capture, catalogue.captures.revisions(&terms.copied)?.pop());
        let key = JobKey::Rendition { capture, rung: MIRROR_REVISION.to_owned() };
        let is_pending = |job: JobRow| {
            !job.state.ended() || (job.state != State::Done && clock::now().ms_since(job.updated) < RETRY_MS)
        };
        if latest.is_none()
            || latest == store.get(&REVISIONS, &rows::revision_key(&capture))?
            || store.get(&JOBS, key.text().as_bytes())?.is_some_and(is_pending)
            || !catalogue.holdings.get(own)?.is_whole()
            || group_mirrors::fate(catalogue, &copy)? != Fate::Mirrored
        {
            return Ok(());
        }
        let Some(video) = catalogue.video(&row.video)? else { return Ok(()) };
        if !horahora_ledger::budgets::admits_revision(catalogue, &video)? {
            return Ok(());
        }
        let (link, mut batch) = (group_mirrors::job_link(&copy.group), Batch::default());
        JobRow::queued(key, Some(row.video), link, video.title, clock::now()).put(&mut batch);
        store.write(batch)
    })
}
