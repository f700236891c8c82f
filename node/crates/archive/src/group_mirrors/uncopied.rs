//! After a takeover, requests the videos that the mirror cannot copy. The source would have downloaded them again or listed them
//! as lost, but it may be gone.

use std::sync::Arc;

use horahora_ledger::{
    changed_videos::Scope,
    curation::{self, Wanted},
    donations,
    group_mirrors::{
        self, Mirror,
        rows::{self, TAKEN_SUBSCRIPTIONS},
        rules::may_download,
        selection::{Selection, select},
        takeover::{is_taken_over, subscription_mark},
    },
    ratings, wanted,
};
use horahora_protocol::{
    VideoId,
    group::{GroupId, Role},
    wanted::WantedDetails,
};
use horahora_storage::{
    db::StoreError,
    tables::{JOBS, JobKey, VideoRow},
};
use horahora_system::clock;

use super::{Parts, blocking, holders::awaits_holder, mirrors_of, takeover::may_request};
use crate::{
    jobs::Deps,
    wanted::{additions, details_of},
};

/// Number of requests after which a round leaves the other videos to their next failed attempt, so that take-backs do not wait.
const MAX_REQUESTS: usize = 1_000;

type Due = (GroupId, VideoId, WantedDetails);

/// Only admins write these requests, as they write the takeover.
pub(super) async fn request(
    parts: &Arc<Parts>,
    scope: &Arc<Scope>,
    writable: &[GroupId],
) -> Result<(), StoreError> {
    let deps = &parts.deps;
    let mut mirrors = Vec::new();
    for mirror in mirrors_of(&deps.catalogue, writable)? {
        if deps.catalogue.groups().role(&mirror.group) == Some(Role::Admin)
            && is_taken_over(&deps.catalogue, &mirror.group, &mirror.start.source)?
        {
            mirrors.push(mirror);
        }
    }
    if mirrors.is_empty() {
        return Ok(());
    }
    let scope = Arc::clone(scope);
    let due = blocking(parts, move |parts| find_due(&parts.deps, &scope, &mirrors)).await?;
    for (group, video, details) in due {
        // No user of this node has chosen the link, so it does not get the node's cookies.
        let key = rows::taken_subscription_key(&group, &subscription_mark(&details.url));
        deps.store.put(&TAKEN_SUBSCRIPTIONS, &key, &true)?;
        if let Err(error) = additions::add(deps, group, &video, details).await {
            tracing::warn!(%group, %video, "could not request a video that its mirror cannot copy: {error}");
        }
        parts.jobs.wake();
    }
    Ok(())
}

fn find_due(deps: &Deps, scope: &Scope, mirrors: &[Mirror]) -> Result<Vec<Due>, StoreError> {
    let mut due = Vec::new();
    scope.each(&deps.catalogue, &mut |video| {
        let key = JobKey::Capture { video: video.id.clone() };
        let Some(job) = deps.store.get(&JOBS, key.text().as_bytes())?.filter(awaits_holder) else {
            return Ok(());
        };
        if due.len() >= MAX_REQUESTS || !may_download(job.attempts, clock::now().ms_since(job.created)) {
            return Ok(());
        }
        for mirror in mirrors.iter().filter(|one| group_mirrors::group_of_job(&job) == Some(one.group)) {
            if let Some(details) = details_to_request(deps, mirror, &video)? {
                due.push((mirror.group, video.id.clone(), details));
                break;
            }
        }
        Ok(())
    })?;
    Ok(due)
}

/// `None` if the video must not be requested, or has a request.
fn details_to_request(
    deps: &Deps,
    mirror: &Mirror,
    video: &VideoRow,
) -> Result<Option<WantedDetails>, StoreError> {
    let (catalogue, group) = (&deps.catalogue, &mirror.group);
    let details = match curation::wanted(catalogue, group, &video.id)? {
        Some(Wanted { details: None, .. }) => return Ok(None),
        Some(Wanted { details: Some(details), .. }) => *details,
        None => {
            let is_adult = ratings::of_video(&deps.store, &video.id)? != Some(false);
            WantedDetails { is_adult, ..details_of(video) }
        }
    };
    let is_due = matches!(select(catalogue, mirror, video)?, Selection::Needed(_))
        // A download does not bring back a further version.
        && (!catalogue.captures.has_media_in(video, group)? || donations::awaits_verified_in(catalogue, video, group)?)
        && details.is_bounded()
        && !wanted::was_restricted(&deps.store, &video.id)?
        && !additions::is_excluded(deps, group, video)?
        && may_request(deps, group, &video.id, &details.url)?;
    Ok(is_due.then_some(WantedDetails { is_lost: true, ..details }))
}
