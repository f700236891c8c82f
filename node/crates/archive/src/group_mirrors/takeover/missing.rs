//! Gives a group the downloads of the missing videos that it inherits. Members search only for requested videos, and no
//! subscription lists a deleted one.

use horahora_ledger::{
    catalogue::site_states,
    curation::{self, Wanted},
    donations,
    feeds::FeedsError,
    group_mirrors::Mirror,
    wanted,
};
use horahora_protocol::{
    VideoId,
    entry::{Body, Origin},
    group::GroupId,
    request::RequestStatus,
    wanted::WantedDetails,
};
use horahora_sources::check_link;
use horahora_storage::db::{StoreError, blocking_wait};
use horahora_system::boxed;

use crate::{
    audience::has_public_original,
    jobs::Deps,
    requests::{RequestError, Requests},
    wanted::additions,
};

/// Number of videos between two reports of the progress.
const STEP_VIDEOS: usize = 200;

/// The entries that the group still lacks for one video.
#[derive(Debug, Default)]
struct Lacking {
    /// Whether only the source has recorded that the site deleted the video.
    needs_site_state: bool,
    to_request: Option<WantedDetails>,
}

/// Writes only what the group lacks, one video at a time, so it continues after a crash.
#[boxed]
pub(super) async fn inherit(deps: &Deps, requests: &Requests, mirror: &Mirror) -> Result<(), RequestError> {
    let videos = blocking_wait(|| curation::wanted_videos(&deps.catalogue, &mirror.start.source))?;
    let (videos, mut done) = (Vec::from_iter(videos), 0);
    for step in videos.chunks(STEP_VIDEOS) {
        for id in step {
            match inherit_video(deps, mirror, id).await {
                Err(RequestError::Feeds(FeedsError::NotPermitted)) => {}
                result => result?,
            }
        }
        requests.wake_jobs();
        done += step.len();
        tracing::info!(group = %mirror.group, "the takeover has checked {done} of {} missing videos", videos.len());
        tokio::task::yield_now().await;
    }
    Ok(())
}

async fn inherit_video(deps: &Deps, mirror: &Mirror, id: &VideoId) -> Result<(), RequestError> {
    let Lacking { needs_site_state, to_request } = lacking(deps, mirror, id)?;
    if needs_site_state {
        let origin = Origin { v: 1, video: id.clone(), gone: true };
        deps.feeds.publish(&[mirror.group], Body::Origin(origin), |_, _| ()).await?;
    }
    if let Some(details) = to_request {
        additions::add(deps, mirror.group, id, details).await?;
    }
    Ok(())
}

fn lacking(deps: &Deps, mirror: &Mirror, id: &VideoId) -> Result<Lacking, StoreError> {
    let (catalogue, group, source) = (&deps.catalogue, &mirror.group, &mirror.start.source);
    let (Some(Wanted { details: Some(details), .. }), Some(Wanted { details: Some(_), group: origin, .. })) =
        (curation::wanted(catalogue, group, id)?, curation::wanted(catalogue, source, id)?)
    else {
        return Ok(Lacking::default());
    };
    let (local, described) = (catalogue.video(id)?, wanted::row_of(group, id, &details));
    let archived = local.as_ref().filter(|video| video.all_captures().next().is_some());
    // The search for a verified copy of a donated video needs a download too.
    if let Some(video) = archived
        && (!donations::awaits_verified_in(catalogue, video, source)?
            || (catalogue.captures.has_media_in(video, group)?
                && !donations::awaits_verified_in(catalogue, video, group)?))
    {
        return Ok(Lacking::default());
    }
    if !wanted::belongs(catalogue, source, archived.unwrap_or(&described))?
        || !wanted::is_requested(catalogue, &origin, &details)?
        || additions::is_excluded(deps, group, &described)?
    {
        return Ok(Lacking::default());
    }
    let states = site_states::of(&deps.store, id)?;
    let of_source = states.iter().rfind(|state| [*source, origin].contains(&state.group));
    let needs_site_state =
        of_source.is_some_and(|state| state.is_gone) && states.iter().all(|state| state.group != *group);
    let is_due = mirror.includes(&described) && may_request(deps, group, id, &details.url)?;
    Ok(Lacking { needs_site_state, to_request: is_due.then_some(*details) })
}

/// Whether a link of the source names a video of a site that the group has not requested, nor removed from its requests.
pub(crate) fn may_request(
    deps: &Deps,
    group: &GroupId,
    id: &VideoId,
    link: &str,
) -> Result<bool, StoreError> {
    let listed_by = deps.catalogue.video(id)?.map(|video| video.requests).unwrap_or_default();
    let is_settled = additions::known_requests(deps, group, id, link)?
        .iter()
        .any(|request| request.stand == RequestStatus::Removed || listed_by.contains(&request.id));
    // Any member of the source can have written the link.
    Ok(!is_settled && has_public_original(id, link) && check_link(link).is_ok())
}
