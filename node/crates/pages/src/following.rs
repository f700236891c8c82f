//! The page of followed searches and their new videos.

use axum::{
    Form,
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::Rank;
use horahora_app::services::visibility::Viewer;
use horahora_archive::requests::RequestView;
use horahora_http::{
    error::ApiError,
    format::{ago, reason_text, size, until},
    queries::search::SearchQuery,
    services::creators::UploadEstimate,
    state::{AppState, frame::page_frame},
};
use horahora_protocol::{VideoId, request::RequestStatus};
use horahora_storage::tables::VideoRow;
use horahora_system::clock;
use horahora_web::{ArchiveNew, Follow, FollowedSearch, FollowingPage, tr};
use serde::Deserialize;

use crate::{
    PageResult, account::to_sign_up, card, creators, extract::Visit, redirect, search::words, show,
    watch_path,
};

/// If a check has not begun after this time, other jobs of this node delay it.
const BUSY_MS: u64 = 3 * 60_000;
/// Number of users to name who can archive new uploads.
const NAMED: usize = 5;

/// `GET /following`
pub(crate) async fn page(Visit { state, headers, viewer }: Visit) -> PageResult {
    let Some(user) = state.auth.who(&headers).person else { return Ok(to_sign_up()) };
    let mut searches = Vec::new();
    for (search, since) in state.accounts.lists.followed(&user.id)? {
        let query = SearchQuery::read(Some(&search))?;
        let request = match query.creator() {
            Some((site, id)) => state.creators.uploads_request(viewer, site, id)?.1,
            None => None,
        };
        let request = request.filter(archives_new);
        searches.push(FollowedSearch {
            archived: request.as_ref().map(|request| checks_text(request).unwrap_or_default()),
            request: request.map(|request| format!("/archive/{}", request.id)),
            label: words(&state, &query)?,
            href: query.href(),
            feed: query.feed_href(),
            since: ago(since.0),
            search,
        });
    }
    let page = FollowingPage {
        frame: page_frame(&state, &headers),
        videos: state
            .following
            .new_videos(&user.id, viewer)
            .await?
            .iter()
            .map(|video| card(&state, video))
            .collect(),
        searches,
    };
    show(horahora_web::following(&page))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct FollowingForm {
    /// `follow` or `unfollow`.
    #[serde(rename = "do")]
    what: String,
    search: String,
    /// The page with the form: `search`, `creator`, `watch/` and the ID of a video, or empty for the page of followed
    /// searches.
    at: String,
    /// `new` to also archive new uploads of the creator.
    archive: String,
    /// `1` to also archive the existing ones.
    existing: String,
}

/// `POST /following`
pub(crate) async fn change(
    Visit { state, headers, viewer }: Visit,

    Form(change): Form<FollowingForm>,
) -> PageResult {
    let follows = match change.what.as_str() {
        "follow" => true,
        "unfollow" => false,
        _ => return Err(ApiError::bad("bad-change", "`do` must be follow or unfollow.")),
    };
    let (archive, existing) = (!change.archive.is_empty(), !change.existing.is_empty());
    if follows && (archive || existing) {
        if !viewer.is(Rank::Trusted) {
            let message = "Only users with the role trusted or higher can archive new uploads.";
            return Err(ApiError::new(StatusCode::FORBIDDEN, "rank-needed", message));
        }
        let query = SearchQuery::read(Some(&change.search))?;
        let Some((site, id)) = query.creator() else {
            return Err(ApiError::bad("bad-search", "Only new uploads of a creator can be archived."));
        };
        state.creators.archive_uploads(viewer, site, id, existing).await?;
    }
    let query = state.following.set_followed(&headers, &change.search, follows)?;
    let video = change.at.strip_prefix("watch/").and_then(|id| id.parse::<VideoId>().ok());
    let video = video.and_then(|id| state.videos.get(id.as_str()).ok());
    let to = match (change.at.as_str(), query.creator(), video) {
        (_, _, Some(video)) => watch_path(&video),
        ("creator", Some((site, id)), _) => creators::path(site, id),
        ("search", ..) => query.href(),
        _ => "/following".to_owned(),
    };
    redirect(&to)
}

/// The button that follows a search. Viewers without an account get it only on the pages of creators and videos, where it
/// explains how to get an account.
pub(super) fn follow_button(
    state: &AppState,
    headers: &HeaderMap,
    query: &SearchQuery,
    at: &str,
) -> Result<Option<Follow>, ApiError> {
    let Some(search) = query.clone().whole().followable() else { return Ok(None) };
    let Some(user) = state.auth.who(headers).person else {
        let archive = Some(ArchiveNew { needs_account: true, ..ArchiveNew::default() });
        let button = Follow { on: false, search, at: at.to_owned(), archive };
        return Ok(Some(button).filter(|_| at != "search"));
    };
    let on = state.accounts.lists.follows(&user.id, &search)?;
    let archive = match query.creator().filter(|_| at != "search") {
        Some((site, id)) => Some(archive_new(state, state.auth.viewer(headers), site, id)?),
        None => None,
    };
    Ok(Some(Follow { on, search, at: at.to_owned(), archive }))
}

/// The button that follows the creator of a video. None if the creator is unknown.
pub(super) fn follow_video(
    state: &AppState,
    headers: &HeaderMap,
    video: &VideoRow,
) -> Result<Option<Follow>, ApiError> {
    let Some(id) = &video.creator_id else { return Ok(None) };
    let query = SearchQuery::of_creator(video.id.site(), id);
    follow_button(state, headers, &query, &format!("watch/{}", video.id))
}

/// The part of the follow form that archives the new uploads of a creator.
fn archive_new(state: &AppState, viewer: Viewer, site: &str, id: &str) -> Result<ArchiveNew, ApiError> {
    let (sources, request) = state.creators.uploads_request(viewer, site, id)?;
    if let Some(request) = request.filter(archives_new) {
        return Ok(ArchiveNew {
            now: Some(checks_text(&request).unwrap_or_default()),
            request: Some(format!("/archive/{}", request.id)),
            ..ArchiveNew::default()
        });
    }
    let (possible, may) = (!sources.is_empty(), viewer.is(Rank::Trusted));
    if !possible || !may {
        let who = if may { String::new() } else { who_can_request(state)? };
        return Ok(ArchiveNew { possible, may, who, ..ArchiveNew::default() });
    }
    let UploadEstimate { per_month, mean_bytes } = state.creators.estimate_uploads(viewer, site, id)?;
    let monthly = match (per_month, mean_bytes) {
        (Some(number), Some(bytes)) => tr("follow-monthly")
            .with("size", size((number * bytes as f64) as u64))
            .with("n", number.round().max(1.0) as u64),
        _ => tr("follow-monthly-unknown"),
    };
    let each = match mean_bytes {
        Some(bytes) => tr("follow-each").with("size", size(bytes)),
        None => tr("follow-each-unknown"),
    };
    Ok(ArchiveNew { possible, may, monthly: monthly.into(), each: each.into(), ..ArchiveNew::default() })
}

/// Names of users who can request videos, those with the highest role first.
fn who_can_request(state: &AppState) -> Result<String, ApiError> {
    let mut people = state.accounts.all()?;
    people.retain(|user| user.allowed() >= Some(Rank::Trusted));
    people.sort_by(|a, b| b.rank.cmp(&a.rank).then_with(|| a.name.cmp(&b.name)));
    let names: Vec<_> = people.into_iter().take(NAMED).map(|user| user.name).collect();
    Ok(names.join(", "))
}

/// Last and next check of a followed source, as the continuation of a sentence, and the reason if the next one is late.
pub(super) fn checks_text(request: &RequestView) -> Option<String> {
    let at = request.next_check_at?;
    let next = tr("request-again").with("next", until(at.0));
    let text = next.with("ago", ago(request.checked_at?.0)).to_string();
    let late = request.late.as_ref();
    let late = late.and_then(|late| reason_text(Some(late.code), Some(&late.reason)));
    let busy = clock::now().ms_since(at) > BUSY_MS;
    let late = late.or_else(|| busy.then(|| tr("request-late-busy").into()));
    let late = late.map(|why| tr("request-late").with("why", why.trim_end_matches('.')).to_string());
    Some(text + &late.unwrap_or_default())
}

/// Whether a request archives new videos of its source.
fn archives_new(request: &RequestView) -> bool {
    request.options.follow && request.stand == RequestStatus::Active
}
