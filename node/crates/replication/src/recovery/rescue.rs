//! Fetches lost videos from the volunteers and followers that have them.
//! Every byte is verified, so a false report only fails a job.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use horahora_ledger::{catalogue::Version, source_rules::refusal};
use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    rank::{self, Subject},
};
use horahora_storage::{
    db::{StoreError, if_readable},
    tables::{DROPPED, JobKey, State, VideoRow},
};
use horahora_system::clock;
use parking_lot::Mutex;

use super::Recovery;

/// Time that each member leaves to those before it, so that not all fetch the same video.
const TURN_MS: u64 = 60_000;
/// Maximum time for which a checked volunteer delays a new download from the site.
const HEAD_START_MS: u64 = 15 * 60_000;
/// Pause before a failed job is queued again.
const RETRY_MS: u64 = 3_600_000;
/// Maximum number of open jobs. The next check follows the end of each.
const MAX_JOBS: usize = 32;

/// The lost videos that volunteers report. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Rescues(Arc<Mutex<BTreeMap<VideoId, Rescue>>>);

#[derive(Debug, Clone, Copy)]
struct Rescue {
    since: Timestamp,
    queued: Option<Timestamp>,
    /// Whether a connected volunteer that has passed its check reports the video.
    is_promising: bool,
}

impl Rescues {
    /// Queues the jobs for those of these videos that were lost by accident.
    pub(super) fn update(&self, recovery: &Recovery, videos: &[VideoId]) -> Result<(), StoreError> {
        let found = recovery.followers.found();
        let (catalogue, now) = (&recovery.catalogue, clock::steady());
        let before = self.0.lock().clone();
        let (mut all, mut due, mut jobs) = (BTreeMap::new(), Vec::new(), 0);
        let mut room = recovery.share.room(catalogue.holdings.totals().bytes);
        for id in videos.iter().chain(&found).collect::<BTreeSet<_>>() {
            let mut rescue =
                before.get(id).copied().unwrap_or(Rescue { since: now, queued: None, is_promising: false });
            rescue.is_promising = false;
            if let Some(video) = catalogue.video(id)?
                && let Some((version, turn)) = rescuable(recovery, &video, found.contains(id))?
            {
                let is_checked =
                    |group| version.captures.iter().any(|one| catalogue.volunteers.has_copy(group, &one.id));
                rescue.is_promising = version.groups.iter().any(is_checked);
                let job = if_readable(recovery.jobs.queue().get(&JobKey::Keep { video: id.clone() }))?;
                if job.is_some_and(|job| matches!(job.state, State::Queued | State::Running)) {
                    jobs += 1;
                    room = room.saturating_sub(version.bytes);
                } else if now.ms_since(rescue.since) >= turn * TURN_MS
                    && rescue.queued.is_none_or(|at| now.ms_since(at) > RETRY_MS)
                {
                    due.push((turn, version.bytes, video));
                }
            }
            all.insert(id.clone(), rescue);
        }
        due.sort_by_key(|(turn, _, video)| (video.gone.is_none(), *turn));
        for (_, bytes, video) in due {
            if jobs < MAX_JOBS && bytes <= room {
                (jobs, room) = (jobs + 1, room - bytes);
                tracing::warn!(video = %video.id, "the group has lost a video; fetching it from a follower");
                recovery.jobs.pins().mirror(&video)?;
                all.entry(video.id).and_modify(|rescue| rescue.queued = Some(now));
            }
        }
        *self.0.lock() = all;
        Ok(())
    }

    /// Whether a new download of a video waits for a volunteer's copy.
    pub(super) fn is_awaited(&self, video: &VideoId) -> bool {
        let rescue = self.0.lock().get(video).copied();
        rescue.is_some_and(|rescue| {
            rescue.is_promising && clock::steady().ms_since(rescue.since) < HEAD_START_MS
        })
    }
}

/// A lost version that a connected volunteer or follower has, and the number of connected members that fetch it before this one.
fn rescuable(
    recovery: &Recovery,
    video: &VideoRow,
    is_at_follower: bool,
) -> Result<Option<(Version, u64)>, StoreError> {
    let (catalogue, me) = (&recovery.catalogue, recovery.catalogue.me());
    let is_unwanted = catalogue.measures().is_taken_down(&video.id)?
        || catalogue.blobs().packs().is_unmounted(&video.id)
        || catalogue.store.get(&DROPPED, video.id.as_str().as_bytes())?.is_some();
    let Some(assessment) = recovery.safety.assess(video)?.filter(|found| !found.is_deleted && !is_unwanted)
    else {
        return Ok(None);
    };
    let is_connected = |node: &NodeId| recovery.fetch.is_connected(node);
    for copies in assessment.versions.iter().filter(|copies| copies.holders.is_empty()) {
        let version = &copies.version;
        let mut claimants =
            version.captures.iter().flat_map(|capture| catalogue.volunteers.claimants(&capture.id));
        if !(is_at_follower || claimants.any(|node| is_connected(&node)))
            || !recovery.is_lost_by_accident(copies)
        {
            continue;
        }
        for view in version.groups.iter().filter_map(|group| catalogue.groups().get(group)) {
            if catalogue.groups().takes_part(&view) && refusal(catalogue, &view.id, video)?.is_none() {
                let subject = Subject::named(video.id.as_str());
                let earlier = view.group.members.keys().filter(|node| {
                    view.group.counts(node)
                        && is_connected(node)
                        && rank::lot(node, subject) < rank::lot(&me, subject)
                });
                return Ok(Some((version.clone(), earlier.count() as u64)));
            }
        }
    }
    Ok(None)
}
