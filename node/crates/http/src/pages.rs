//! The pages of the web interface. They fill the view structs of the web crate. This file has the parts that several pages share.

use axum::response::Response;
use horahora_archive::safety::SafetyState;
use horahora_protocol::group::GroupId;
use horahora_storage::tables::{State as Stand, VideoRow};
use horahora_web::{Card, GroupMark, StateView};
use serde::Deserialize;

use crate::{
    error::ApiError,
    format::{date, duration, reason_text},
    state::AppState,
};

pub(super) mod about_pages;
pub(super) mod account;
pub(super) mod archive;
pub(super) mod assets;
pub(super) mod audit;
pub(super) mod browsers;
pub(super) mod cleanup;
pub(super) mod comments;
pub(super) mod creators;
pub(super) mod deletion;
pub(super) mod following;
pub(super) mod groups;
pub(super) mod handover;
pub(super) mod health;
pub(super) mod holders;
pub(super) mod home;
pub(super) mod jobs;
pub(super) mod join;
pub(super) mod library;
pub(super) mod lists;
pub(super) mod logs;
pub(super) mod measures;
pub(super) mod messages;
pub(super) mod moderate;
pub(super) mod nodes;
pub(super) mod outlook;
pub(super) mod people;
pub(super) mod popular;
pub(super) mod quiet_hours;
pub(super) mod replies;
pub(super) mod reports;
pub(super) mod request_options;
pub(super) mod requests;
pub(super) mod safety;
pub(super) mod search;
pub(super) mod selection;
pub(super) mod settings;
pub(super) mod setup;
pub(super) mod share;
pub(super) mod shared_links;
pub(super) mod sharing;
pub(super) mod sites;
pub(super) mod tokens;
pub(super) mod uploads;
pub(super) mod watch;

type PageResult = Result<Response, ApiError>;

#[derive(Debug, Deserialize)]
pub(crate) struct PageOptions {
    pub(crate) fragment: Option<String>,
    /// The group that is preselected in a form.
    pub(crate) group: Option<String>,
    pub(crate) after: Option<String>,
    /// ID of the list that is playing.
    pub(crate) list: Option<String>,
    /// ID of the capture to play instead of the best one.
    pub(crate) copy: Option<String>,
    /// Second at which playback begins.
    pub(crate) t: Option<String>,
    /// Set after a report was sent.
    pub(crate) reported: Option<String>,
    /// `all` to show all comments from the original site.
    pub(crate) replies: Option<String>,
}

/// The card of a video, for grids and lists.
fn card(state: &AppState, video: &VideoRow) -> Card {
    let assessment = state.jobs.safety().assess(video).ok().flatten();
    let safety = assessment.as_ref().and_then(|found| match found.state() {
        SafetyState::Lost if !found.has_any_copy() => Some(safety::lost_state(found)),
        // Uploads never had a site, so only a removal there is news.
        SafetyState::LastCopy if video.gone.is_some() => Some(StateView::of("last-copy")),
        _ => None,
    });
    let title = if video.title.is_empty() { video.id.to_string() } else { video.title.clone() };
    Card {
        id: video.id.to_string(),
        href: watch_path(video),
        title,
        creator: video.creator.clone(),
        creator_href: creator_path(video),
        duration: (video.duration_ms > 0).then(|| duration(video.duration_ms)),
        poster: video.manifest.filter(|_| video.poster).map(|cid| format!("/media/{cid}/poster.jpg")),
        site: video.id.site().to_owned(),
        year: video.published_at.map(|at| date(at.0)[..4].to_owned()),
        audio_only: video.audio_only,
        rescued: video.gone.is_some() && assessment.is_some_and(|found| found.has_any_copy()),
        state: safety
            .filter(|_| video.state.ended())
            .or_else(|| (video.state != Stand::Done).then(|| StateView::of(video.state.name()))),
        why: reason_text(video.code, video.reason.as_ref())
            .filter(|_| video.state.ended() && video.state != Stand::Done),
        tags: Vec::new(),
        views: None,
        own: library::own(&video.id),
    }
}

/// Path of the creator's page, if the site reported the creator's ID.
fn creator_path(video: &VideoRow) -> Option<String> {
    video.creator_id.as_ref().map(|id| creators::path(video.id.site(), id))
}

fn watch_path(video: &VideoRow) -> String {
    format!("/watch/{}", video.id.in_path())
}

/// Name and ID of a group. None for the node's own groups, which pages do not mention.
fn group_mark(state: &AppState, group: &GroupId) -> Option<GroupMark> {
    let view = state
        .groups
        .get(group)
        .filter(|view| ![state.feeds.home(), state.groups.local()].contains(&view.id))?;
    Some(GroupMark { id: view.id.to_string(), name: view.name.clone(), private: !view.group.public })
}
