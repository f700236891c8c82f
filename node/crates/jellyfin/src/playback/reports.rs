//! Positions that apps report during playback. They are saved like those of the web player.

use std::net::SocketAddr;

use axum::{
    extract::{ConnectInfo, Path},
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::{Accounts, PersonalList, Playback};
use horahora_system::clock;
use horahora_web_services::{
    Auth, Service,
    apps::{
        query::Params,
        videos::{AppVideos, app_video},
    },
    error::ApiError,
    services::videos::Videos,
};

use crate::{asker::AppUser, body::Body, found::ItemPath, item::user_data, types::TICKS_PER_MS};

/// Time without a report after which playback counts as a new view.
const PAUSE_MS: u64 = 30 * 60_000;
/// Positions before this are ignored, because apps report the start of the video before they jump to the last position.
const BEGUN_MS: u64 = 1_000;

type Done = Result<StatusCode, ApiError>;

/// The sender of a report.
type Sender = (ConnectInfo<SocketAddr>, HeaderMap);

horahora_web_services::services! {
    /// Saves positions and counts views.
    pub(super) struct PlaybackLog {
        accounts: Service<Accounts>,
        app_videos: AppVideos,
        auth: Service<Auth>,
        videos: Service<Videos>,
    }
}

/// Answers reports about encoders and sessions, which this node does not have.
pub(super) async fn nothing(_: AppUser) -> StatusCode {
    StatusCode::NO_CONTENT
}

/// `POST /Sessions/Playing`. The first progress report follows within seconds.
pub(super) async fn started(app_videos: AppVideos, asker: AppUser, body: Body) -> Done {
    app_video(&app_videos, asker.viewer, body.text("ItemId").unwrap_or_default()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// `POST /Sessions/Playing/Progress`
pub(super) async fn progress(log: PlaybackLog, asker: AppUser, sender: Sender, body: Body) -> Done {
    let id = body.text("ItemId").unwrap_or_default();
    reached(&log, &asker, sender, id, in_ms(body.number("PositionTicks"))).await
}

/// `POST /Sessions/Playing/Stopped`
pub(super) async fn stopped(log: PlaybackLog, asker: AppUser, sender: Sender, body: Body) -> Done {
    if body.flag("Failed") == Some(true) {
        return Ok(StatusCode::NO_CONTENT);
    }
    let id = body.text("ItemId").unwrap_or_default();
    let saved = played(&log, &asker, sender, id, in_ms(body.number("PositionTicks"))).await?;
    let video = app_video(&log.app_videos, asker.viewer, id).await?;
    asker.tell(&user_data(&log.accounts, &asker, &video)?);
    Ok(saved)
}

/// `POST /PlayingItems/{item}/Progress` of older apps
pub(super) async fn old_progress(
    log: PlaybackLog,
    asker: AppUser,
    sender: Sender,
    Path(path): Path<ItemPath>,
    params: Params,
) -> Done {
    reached(&log, &asker, sender, &path.item, in_ms(params.number("positionTicks"))).await
}

/// `DELETE /PlayingItems/{item}` of older apps
pub(super) async fn old_stopped(
    log: PlaybackLog,
    asker: AppUser,
    sender: Sender,
    Path(path): Path<ItemPath>,
    params: Params,
) -> Done {
    played(&log, &asker, sender, &path.item, in_ms(params.number("positionTicks"))).await
}

fn in_ms(ticks: Option<u64>) -> Option<u64> {
    ticks.map(|ticks| ticks / TICKS_PER_MS)
}

/// Saves a position during playback.
async fn reached(log: &PlaybackLog, asker: &AppUser, sender: Sender, id: &str, at_ms: Option<u64>) -> Done {
    match at_ms.filter(|at| *at >= BEGUN_MS) {
        Some(at) => played(log, asker, sender, id, Some(at)).await,
        None => Ok(StatusCode::NO_CONTENT),
    }
}

/// Saves a position. Without one, the video counts as watched to its end, as in Jellyfin.
async fn played(log: &PlaybackLog, asker: &AppUser, sender: Sender, id: &str, at_ms: Option<u64>) -> Done {
    let video = app_video(&log.app_videos, asker.viewer, id).await?;
    let (ConnectInfo(from), headers) = sender;
    // Paused apps repeat their position, which may be older than that of another device.
    if at_ms.is_some_and(|at| asker.repeats(&headers, &video.id, at)) {
        return Ok(StatusCode::NO_CONTENT);
    }
    let before = log.accounts.positions.get(asker.me(), &video.id)?;
    // Marks also set the time, but no position.
    let is_new = before.is_none_or(|before| {
        clock::now().ms_since(before.at) > PAUSE_MS || (before.position_ms == 0 && !before.watched)
    });
    if is_new {
        log.videos.count_view(&video.id, from.ip(), &log.auth.who(&headers))?;
    } else if !log.accounts.lists.contains(asker.me(), PersonalList::History, &video.id)? {
        log.accounts.lists.add(asker.me(), PersonalList::History, &video.id)?;
    }
    let position_ms = at_ms.unwrap_or(video.duration_ms);
    let (video, duration_ms) = (video.id.clone(), video.duration_ms);
    // While the user's history is paused, nothing is saved.
    log.accounts
        .positions
        .play(asker.me(), &[Playback { video, position_ms, duration_ms, at: clock::now() }])?;
    Ok(StatusCode::NO_CONTENT)
}
