//! Playback positions and watched marks of the user's videos.

use axum::{
    Json,
    extract::{Path, Query},
    http::StatusCode,
};
use horahora_accounts::{Accounts, Playback, Progress, UserRow};
use horahora_protocol::{Timestamp, VideoId};
use horahora_system::clock;
use horahora_user_actions::services::visibility::VisibleVideo;
use horahora_web_services::{
    Service,
    error::ApiError,
    queries::library::ShelfQuery,
    services::videos::{Videos, next_page, unknown_video},
    state::auth::Caller,
};

use crate::types::progress::{KeptPosition, KeptPositions, PlaybackReport, Position, Positions};

/// The unfinished videos.
pub(crate) async fn list(
    accounts: Service<Accounts>,
    videos: Service<Videos>,
    Query(view): Query<ShelfQuery>,
    caller: Caller,
) -> Result<Json<Positions>, ApiError> {
    let person = caller.account()?;
    let all = accounts.positions.unfinished(&person.id)?;
    let (total, rows) = videos.page_of(caller.viewer(), all, view.from)?;
    Ok(Json(Positions {
        items: rows.into_iter().map(|(video, row)| position(video, row)).collect(),
        total: total as u64,
        next: next_page(view.from, total).map(|next| next as u64),
    }))
}

/// Takes over positions that a browser kept before the login.
pub(crate) async fn take_over(
    accounts: Service<Accounts>,
    videos: Service<Videos>,
    caller: Caller,
    Json(kept): Json<KeptPositions>,
) -> Result<StatusCode, ApiError> {
    let person = owner(&caller, kept.user.as_deref())?;
    // The browser may remember videos that were deleted or hidden.
    let played = kept.items.into_iter().filter_map(|KeptPosition { video, position_ms, duration_ms, at }| {
        let video = videos.get(caller.viewer(), &video).ok()?;
        Some(playback(&video, position_ms, duration_ms, at))
    });
    play(&accounts, &person, &played.collect::<Vec<_>>())?;
    Ok(StatusCode::NO_CONTENT)
}

/// Forgets all positions and watched marks.
pub(crate) async fn forget_all(accounts: Service<Accounts>, caller: Caller) -> Result<StatusCode, ApiError> {
    accounts.positions.forget(&caller.account()?.id, None)?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn one(
    accounts: Service<Accounts>,
    videos: Service<Videos>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<Json<Position>, ApiError> {
    let person = caller.account()?;
    position_response(&accounts, &person, videos.get(caller.viewer(), &id)?)
}

pub(crate) async fn report(
    accounts: Service<Accounts>,
    videos: Service<Videos>,
    Path(id): Path<String>,
    caller: Caller,
    Json(report): Json<PlaybackReport>,
) -> Result<Json<Position>, ApiError> {
    let person = owner(&caller, report.user.as_deref())?;
    let video = videos.get(caller.viewer(), &id)?;
    match (report.position_ms, report.watched) {
        (Some(position_ms), None) => {
            play(&accounts, &person, &[playback(&video, position_ms, report.duration_ms, report.at)])?;
        }
        (None, Some(watched)) => {
            accounts.positions.set_watched(&person.id, &video.id, watched)?;
            accounts.positions.notify_apps(&person.id, &video.id);
        }
        _ => return Err(ApiError::bad("bad-request", "Send either `position_ms` or `watched`.")),
    }
    position_response(&accounts, &person, video)
}

pub(crate) async fn forget(
    accounts: Service<Accounts>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<StatusCode, ApiError> {
    let video = id.parse::<VideoId>().map_err(|_| unknown_video())?;
    accounts.positions.forget(&caller.account()?.id, Some(&video))?;
    Ok(StatusCode::NO_CONTENT)
}

/// The caller's account, unless the positions are meant for another: a page can play on after somebody else has logged in.
fn owner(caller: &Caller, user: Option<&str>) -> Result<UserRow, ApiError> {
    let person = caller.account()?;
    if user.is_some_and(|user| user != person.id.to_string()) {
        let message = "The position was not saved, because it belongs to another account.";
        return Err(ApiError::new(StatusCode::FORBIDDEN, "not-allowed", message));
    }
    Ok(person)
}

fn playback(video: &VisibleVideo, position_ms: u64, duration_ms: Option<u64>, at: Option<u64>) -> Playback {
    Playback {
        video: video.id.clone(),
        position_ms,
        duration_ms: duration_ms.unwrap_or(video.duration_ms),
        at: at.map_or_else(clock::now, Timestamp),
    }
}

fn play(accounts: &Accounts, person: &UserRow, played: &[Playback]) -> Result<(), ApiError> {
    if accounts.positions.play(&person.id, played)? {
        played.iter().for_each(|played| accounts.positions.notify_apps(&person.id, &played.video));
        return Ok(());
    }
    let message = "The position was not saved, because your watch history is paused. Resume it on the page /library?of=history.";
    Err(ApiError::new(StatusCode::CONFLICT, "history-paused", message))
}

fn position_response(
    accounts: &Accounts,
    person: &UserRow,
    video: VisibleVideo,
) -> Result<Json<Position>, ApiError> {
    let row = accounts.positions.get(&person.id, &video.id)?;
    Ok(Json(position(video, row.unwrap_or_default())))
}

fn position(video: VisibleVideo, row: Progress) -> Position {
    Position {
        video: video.id.to_string(),
        title: video.title.clone(),
        position_ms: row.resume_ms(),
        duration_ms: if row.duration_ms > 0 { row.duration_ms } else { video.duration_ms },
        watched: row.watched,
        at: (row.at.0 > 0).then_some(row.at.0),
    }
}
