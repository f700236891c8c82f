//! The row of a download.

use std::str::FromStr;

use horahora_accounts::Rank;
use horahora_archive::requests;
use horahora_files::imports::left_out;
use horahora_ledger::{apply, feeds::Feeds, groups::Groups};
use horahora_protocol::{Cid, request::RequestStatus};
use horahora_storage::tables::{Code, State as JobState};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use horahora_web::{RequestRow as RequestView, StateView, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{ago, host, import_left, reason_details, reason_text, translated},
    services::{
        archiving::{local_path, without_path},
        completeness::Completeness,
        finding::Finding,
        totals::Stage,
        videos::Videos,
    },
};

use crate::{
    following::checks_text,
    group_mark, request_options,
    requests::{missing, next_step},
    watch_path,
};

/// Number of videos of a list that are searched for a thumbnail.
pub(super) const MAX_POSTER_READS: usize = 5;

horahora_web_services::services! {
    /// Makes the rows of downloads.
    pub(crate) struct RequestRows {
        feeds: Service<Feeds>,
        finding: Service<Finding>,
        groups: Service<Groups>,
        videos: Service<Videos>,
        visibility: Service<VisibilityRules>,
    }
}

/// The row of a request. It names up to `named` videos that could not be archived.
pub(super) fn request_view(
    services: &RequestRows,
    request: &requests::RequestView,
    viewer: Viewer,
    named: usize,
) -> Result<RequestView, ApiError> {
    let listed = request.import.map_or(0, |left| left.listed);
    let video = match request.videos.as_slice() {
        [only] if listed == 0 => services.videos.get(viewer, only).ok(),
        _ => None,
    };
    let is_import = apply::requests::is_local(&request.url);
    let site = match &video {
        _ if is_import => match local_path(&request.url) {
            Some(path) if viewer.is(Rank::Admin) => tr("request-site-path").with("path", path).into(),
            _ => tr("request-site-folder").into(),
        },
        Some(video) => tr("request-site-video").with("site", video.id.site()).into(),
        None => host(&request.url),
    };
    let asked = match request.count + listed {
        0 | 1 => tr("request-asked"),
        many => tr("request-asked-many").with("n", many),
    };
    let asked = asked.with("site", site).with("ago", ago(request.at.0)).to_string();
    let next = checks_text(request);
    let wanted = (request.subscribers > 1).then(|| tr("request-wanted-by").with("n", request.subscribers));
    let wanted = wanted.map(String::from).unwrap_or_default();
    let paused = request.stand == RequestStatus::Paused;
    let missing = missing(&services.visibility, request, viewer, named)?;
    let left_out = request.left_out.as_ref();
    let lacks = missing.count > 0 || request.has_gaps();
    let status = match request.state {
        _ if paused => StateView::of("paused"),
        _ if request.is_deleted() => StateView::of("deleted"),
        JobState::Done if lacks => {
            StateView { word: tr("state-incomplete").into(), ..StateView::of(JobState::NeedsOperator.name()) }
        }
        status => StateView::of(status.name()),
    };
    let is_about_videos =
        !request.is_about_source && request.state.ended() && missing.count + missing.skipped > 0;
    let reason = if is_about_videos {
        let skipped = (missing.skipped > 0).then(|| tr("request-skipped").with("n", missing.skipped));
        let skipped = skipped.map(String::from).into_iter();
        let left_out = left_out.and_then(left_out::summary).map(|sentence| translated(&sentence));
        let all: Vec<_> = skipped.chain(left_out).collect();
        (!all.is_empty()).then(|| all.join(" "))
    } else {
        reason_text(request.code, request.reason.as_ref())
    };
    Ok(RequestView {
        id: request.id.clone(),
        title: request.name.clone().unwrap_or_else(|| without_path(&request.url)),
        href: video.as_ref().map(watch_path),
        poster: poster(&services.videos, request, viewer),
        url: request.url.clone(),
        what: asked + &wanted + &next.unwrap_or_default(),
        subscribe: !request.subscribed,
        group: Cid::from_str(&request.group)
            .ok()
            .and_then(|group| group_mark(&services.feeds, &services.groups, &group)),
        state: status,
        paused,
        decide: request.code == Some(Code::Approval) && !paused,
        goes_on: !request.state.ended() || request.next_at.is_some() || request.counts.waiting > 0,
        wish: request_options::of(&request.id, &request.filtered_options()),
        filtered: request.filtered,
        done: request.counts.archived(),
        deleted: request.counts.deleted,
        running: request.counts.running,
        failed: request.counts.failures(),
        skipped: request.counts.skipped,
        waiting: request.counts.waiting,
        progress: request.progress,
        completeness: match request.import {
            Some(left) => Some(import_left(left.bytes_left, left.seconds_left)),
            None => request.completeness.map(|counted| Completeness::from(counted).text()),
        },
        find: crate::find::request_step(&services.finding, request, viewer)?,
        step: reason.as_ref().and_then(|_| next_step(request.code, viewer, &request.id)),
        reason,
        details: reason_details(request.code, request.reason.as_ref()).filter(|_| !is_about_videos),
        missing: missing.first,
        missing_count: missing.count,
        is_import,
        offers_removal: !paused && offers_removal(request, lacks),
        retry: !paused
            && ((request.state.ended() && request.state != JobState::Done)
                || (request.state == JobState::Waiting && request.code != Some(Code::Approval))
                || (request.state == JobState::Done && lacks)),
    })
}

/// The state of a video in the list of its request.
pub(super) fn video_state(services: &RequestRows, video: &VisibleVideo) -> Result<StateView, ApiError> {
    Ok(StateView::of(services.videos.state_name(video)?))
}

/// One failure is no reason to end a subscription, or a list that is still downloading, with a single click.
fn offers_removal(request: &requests::RequestView, is_incomplete: bool) -> bool {
    let has_failed = matches!(Stage::of(request.state, request.code), Stage::Failed | Stage::Missing);
    let continues = request.count > 0 && request.next_check_at.is_some();
    (has_failed || is_incomplete) && !continues && (request.state.ended() || request.count <= 1)
}

fn poster(videos: &Videos, request: &requests::RequestView, viewer: Viewer) -> Option<String> {
    request.videos.iter().take(MAX_POSTER_READS).find_map(|id| {
        let video = videos.get(viewer, id).ok()?;
        let has_poster = video.poster && videos.deleted(&video.id).is_ok_and(|row| row.is_none());
        video.manifest.filter(|_| has_poster).map(|cid| format!("/media/{cid}/poster.jpg"))
    })
}
