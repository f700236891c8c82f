//! Creates the jobs of mirrors, and counts their progress. Every member creates the same jobs, and the claims divide them.

use std::collections::BTreeMap;

use horahora_ledger::{
    catalogue::Transaction,
    changed_videos::Scope,
    events::Event,
    group_mirrors::{
        self, Mirror,
        rows::{self, REVISIONS},
        rules::Fate,
        selection::{Selection, select},
    },
    keeping,
};
use horahora_protocol::{NodeId, VideoId, group::GroupId, group_mirror::Progress, rank::Subject};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Code, JOBS, JobKey, JobRow, State, VideoRow},
};
use horahora_system::clock::{self, DAY_MS};

use super::{PAGE, Parts, each_copy, mirrors_of};
use crate::jobs::{Deps, MIRROR_REVISION, is_on_site, needed_by};

/// Time after which a job that has failed is created again.
const RETRY_MS: u64 = DAY_MS;

/// The state of a video in a mirror.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progressed {
    Mirrored,
    Waiting,
    Withheld,
}

/// The videos of each mirror, by its group and source. Hashes stand for their IDs, which need much more memory.
#[derive(Debug, Default)]
pub(super) struct States(BTreeMap<(GroupId, GroupId), BTreeMap<Subject, Progressed>>);

impl States {
    pub(super) fn videos(&self) -> usize {
        self.0.values().map(BTreeMap::len).sum()
    }

    fn progress(&self) -> BTreeMap<(GroupId, GroupId), Progress> {
        let progress = |videos: &BTreeMap<_, _>| {
            let count = |state| videos.values().filter(|one| **one == state).count() as u32;
            let [mirrored, waiting, withheld] =
                [Progressed::Mirrored, Progressed::Waiting, Progressed::Withheld].map(count);
            Progress { mirrored, waiting, withheld }
        };
        self.0.iter().map(|(mirror, videos)| (*mirror, progress(videos))).collect()
    }
}

/// `writable` are the groups in which this node is a member. Other known mirrors are only counted.
pub(super) fn run(parts: &Parts, scope: &Scope, writable: &[GroupId]) -> Result<(), StoreError> {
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
        remove_finished_jobs(&parts.deps, scope, writable)?;
    }
    let mut states = parts.states.lock();
    match scope {
        Scope::All => {
            states.0 = mirrors.iter().map(|one| ((one.group, one.start.source), BTreeMap::new())).collect()
        }
        Scope::Videos(ids) if ids.is_empty() => return Ok(()),
        Scope::Videos(ids) => {
            let subjects: Vec<_> = ids.iter().map(|id| Subject::named(id.as_str())).collect();
            states.0.values_mut().for_each(|videos| subjects.iter().for_each(|one| _ = videos.remove(one)));
        }
    }
    if !mirrors.is_empty() {
        queue_videos(&parts.deps, scope, &mirrors, writable, &mut states)?;
        queue_revisions(&parts.deps, scope, writable)?;
        parts.jobs.wake();
    }
    let progress = states.progress();
    if *parts.progress.borrow() != progress {
        parts.progress.send_replace(progress);
        events.emit(Event::Nodes);
    }
    Ok(())
}

fn queue_videos(
    deps: &Deps,
    scope: &Scope,
    mirrors: &[Mirror],
    writable: &[GroupId],
    states: &mut States,
) -> Result<(), StoreError> {
    // The claims see only both ends of a long queue, so the videos that no site offers are queued first.
    let mut on_site = Vec::new();
    scope.each(&deps.catalogue, &mut |video| {
        let is_rejected = video.unseen.as_ref().is_some_and(|hold| hold.code == Code::Disapproved);
        for mirror in mirrors {
            // A new mirror begins with a pass over all videos.
            let Some(videos) = states.0.get_mut(&(mirror.group, mirror.start.source)) else { continue };
            let selection = select(&deps.catalogue, mirror, &video)?;
            let state = match selection {
                Selection::Outside => continue,
                Selection::Present if is_rejected => Progressed::Withheld,
                Selection::Present if has_given_way(deps, &mirror.group, &video)? => Progressed::Waiting,
                Selection::Present => Progressed::Mirrored,
                Selection::Withheld => Progressed::Withheld,
                Selection::Needed(_) => Progressed::Waiting,
            };
            videos.insert(Subject::named(video.id.as_str()), state);
            if !matches!(selection, Selection::Needed(_)) || !writable.contains(&mirror.group) {
                continue;
            }
            if is_on_site(&video) {
                on_site.push((&mirror.group, video.id.clone()));
            } else {
                queue_video(deps, &mirror.group, &video.id)?;
            }
        }
        Ok(())
    })?;
    on_site.into_iter().try_for_each(|(group, video)| queue_video(deps, group, &video))
}

/// Whether only nodes outside a group store its video, as after the group's copies have made space for other videos.
pub(super) fn has_given_way(deps: &Deps, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    let catalogue = &deps.catalogue;
    let mut is_elsewhere = false;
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
    Ok(keeping::is_deleted(&deps.store, video)? || deps.catalogue.measures().is_taken_down(video)?)
}

fn queue_video(deps: &Deps, group: &GroupId, video: &VideoId) -> Result<(), StoreError> {
    let is_refused = is_unwanted(deps, video)?;
    let key = JobKey::Capture { video: video.clone() };
    let _changing = deps.store.changing();
    let known = deps.store.get(&JOBS, key.text().as_bytes())?;
    if is_refused
        || known.is_some_and(|job| !job.state.ended() || group_mirrors::group_of_job(&job).is_some())
    {
        return Ok(());
    }
    let title = deps.catalogue.video(video)?.map(|row| row.title).unwrap_or_default();
    let link = group_mirrors::job_link(group);
    let mut batch = Batch::default();
    JobRow::queued(key, Some(video.clone()), link, title, clock::now()).put(&mut batch);
    deps.store.write(batch)
}

/// A job that stayed would keep requests from archiving the video for other groups.
fn remove_finished_jobs(deps: &Deps, scope: &Scope, writable: &[GroupId]) -> Result<(), StoreError> {
    let check = |job: JobRow| {
        let (Some(group), Some(video)) = (group_mirrors::group_of_job(&job), &job.video) else {
            return Ok(());
        };
        let is_over = match job.state {
            State::Running => false,
            State::Done => true,
            state if state.ended() && clock::now().ms_since(job.updated) > RETRY_MS => true,
            _ => !writable.contains(&group) || needed_by(&deps.catalogue, &group, video)?.is_empty(),
        };
        if is_over { remove_job(deps, job.key.text().as_bytes(), video) } else { Ok(()) }
    };
    let Scope::Videos(ids) = scope else {
        let mut pages = deps.store.pages(&JOBS, b"capture/", PAGE);
        return pages.try_for_each(|page| page?.into_iter().try_for_each(|(_, job)| check(job)));
    };
    let mut keys = ids.iter().map(|id| JobKey::Capture { video: id.clone() }.text());
    keys.try_for_each(|key| deps.store.get(&JOBS, key.as_bytes())?.map_or(Ok(()), check))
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
fn queue_revisions(deps: &Deps, scope: &Scope, writable: &[GroupId]) -> Result<(), StoreError> {
    let Deps { catalogue, store, .. } = deps;
    each_copy(catalogue, scope, |copy, row| {
        let (Some(terms), Some(own)) = (copy.adoption.terms, row.revisions.last()) else { return Ok(()) };
        if row.by.is_some() || !writable.contains(&copy.group) {
            return Ok(());
        }
        let capture = copy.adoption.capture;
        let latest = catalogue.captures.revisions(&terms.copied)?.pop();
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
        let link = group_mirrors::job_link(&copy.group);
        let mut batch = Batch::default();
        JobRow::queued(key, Some(row.video), link, video.title, clock::now()).put(&mut batch);
        store.write(batch)
    })
}
