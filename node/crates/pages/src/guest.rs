//! The page that a share link opens for somebody without an account.

use axum::{
    extract::{Path, Query},
    http::StatusCode,
    response::{Html, IntoResponse, Response},
};
use horahora_user_actions::{config::Config, services::visibility::VisibleVideo};
use horahora_web::{Card, Frame, PlayList, Player, WatchPage, tr};
use horahora_web_services::{
    Service,
    format::duration,
    media::guest::for_guest,
    services::{
        link_sharing::{LinkSharing, SHARED_PATH, SharedVideos},
        videos::Videos,
    },
};
use serde::Deserialize;

use crate::{
    PageResult,
    watch::{Playback, player},
};

#[derive(Debug, Deserialize)]
pub(crate) struct Choice {
    /// The video of a list. Default: the first.
    v: Option<String>,
}

/// `GET /shared/{key}`
pub(crate) async fn page(
    config: Service<Config>,
    link_sharing: Service<LinkSharing>,
    video_service: Service<Videos>,
    playback: Playback,
    Path(key): Path<String>,
    Query(choice): Query<Choice>,
) -> PageResult {
    let Some(SharedVideos { list, videos }) = link_sharing.open(&key)? else { return Ok(ended()) };
    let at = videos.iter().position(|video| choice.v.as_deref() == Some(video.id.as_str())).unwrap_or(0);
    let Some(row) = videos.get(at) else { return Ok(ended()) };
    let base = format!("{SHARED_PATH}{key}");
    let found = video_service.capture(row).await?.manifest;
    let row = row.with_manifest(found.as_ref().map(|(cid, _)| *cid).or(row.manifest));
    let manifest = found.as_ref().map(|(_, manifest)| &**manifest);
    let player = player(&playback, &row, manifest, None).await?.map(|player| below(&base, player));
    let playing = list.map(|list| PlayList {
        href: base.clone(),
        name: list.name,
        place: tr("list-place").with("at", at + 1).with("all", videos.len()).into(),
        at,
        cards: videos.iter().map(|video| card(&base, video)).collect(),
        ..PlayList::default()
    });
    // Only the fields that are named here reach the guest.
    let page = WatchPage {
        frame: Frame { node_name: config.name.clone(), ..Frame::default() },
        id: row.id.to_string(),
        title: row.title.clone(),
        creator: row.creator.clone(),
        description: manifest.map(|manifest| manifest.meta.description.clone()).unwrap_or_default(),
        next: playing.iter().filter_map(|list| list.cards.get(at + 1)).cloned().collect(),
        player,
        playing,
        ..WatchPage::default()
    };
    Ok(for_guest(Html(horahora_web::guest(Some(&page))).into_response()))
}

/// The same page for every link that opens nothing, so that it does not reveal the reason.
fn ended() -> Response {
    for_guest((StatusCode::NOT_FOUND, Html(horahora_web::guest(None))).into_response())
}

/// Moves the addresses of a player below the link.
fn below(base: &str, mut player: Player) -> Player {
    player.mpd.insert_str(0, base);
    player.poster.iter_mut().chain(&mut player.danmaku).for_each(|address| address.insert_str(0, base));
    player.tracks.iter_mut().for_each(|track| track.src.insert_str(0, base));
    if let Some(board) = &mut player.board {
        board.src.insert_str(0, base);
    }
    player
}

fn card(base: &str, video: &VisibleVideo) -> Card {
    Card {
        id: video.id.to_string(),
        // With `list`, the player also continues with videos that the tab has already played.
        href: format!("{base}?v={}&list", video.id.in_path()),
        title: video.title.clone(),
        creator: video.creator.clone(),
        duration: (video.duration_ms > 0).then(|| duration(video.duration_ms)),
        poster: video.manifest.filter(|_| video.poster).map(|cid| format!("{base}/media/{cid}/poster.jpg")),
        ..Card::default()
    }
}
