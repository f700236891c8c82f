//! The routes of Jellyfin's plugin "Kodi Sync Queue". When Kodi starts, it requests the changes that it has missed.

use std::collections::BTreeSet;

use axum::Json;
use horahora_accounts::{Accounts, Login, PersonalList};
use horahora_protocol::Timestamp;
use horahora_system::clock;
use horahora_user_actions::services::visibility::VisibilityRules;
use horahora_web_services::{
    Service,
    apps::{ids::ItemId, query::Params},
    auth::rights::{Need::Viewer, Routes, Subject},
    error::ApiError,
};
use serde::Serialize;
use serde_json::{Value, json};

use crate::{
    asker::AppUser,
    item::user_data,
    library_changes::{ChangeReader, Library, LibraryChanges},
    types::{UserData, date},
};

/// Kodi reports a time that is two minutes before its last sync, and leaves out fractions of a second.
const KODI_OVERLAP_MS: u64 = 121_000;

/// The response (`SyncUpdateInfo`).
#[derive(Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
struct Queue {
    items_added: Vec<ItemId>,
    items_updated: Vec<ItemId>,
    items_removed: Vec<ItemId>,
    user_data_changed: Vec<UserData>,
}

pub(super) fn routes() -> Routes {
    Routes::default()
        .get("/jellyfin/jellyfin.plugin.kodisyncqueue/getpluginsettings", Viewer, settings)
        .get("/jellyfin/jellyfin.plugin.kodisyncqueue/getserverdatetime", Viewer, time)
        .get("/jellyfin/jellyfin.plugin.kodisyncqueue/{user}/getitems", Viewer.of(Subject::Record), queue)
}

/// The log of changes has no time limit, which the plugin reports as zero days.
async fn settings() -> Json<Value> {
    Json(json!({
        "IsEnabled": true, "RetentionDays": 0, "TrackMovies": true, "TrackBoxSets": true, "TrackTVShows": false,
        "TrackMusic": false, "TrackMusicVideos": false,
    }))
}

async fn time() -> Json<Value> {
    Json(json!({ "ServerDateTime": date(clock::now()), "RetentionDateTime": date(Timestamp(0)) }))
}

/// `GET …/{user}/GetItems?LastUpdateDT=…`. Without a time, everything counts as changed.
async fn queue(
    accounts: Service<Accounts>,
    library: Library,
    visibility: Service<VisibilityRules>,
    user: AppUser,
    params: Params,
) -> Result<Json<Queue>, ApiError> {
    let since = params.text("lastUpdateDT").map(parse_time).transpose()?.unwrap_or_default();
    let mut reader = ChangeReader::new(&accounts, &user, since)?;
    // Kodi's library has addresses of images with passes of the earlier token.
    if let Some(Login::Token(token)) = accounts.login(user.owner.login)?
        && token.made > since.plus_ms(KODI_OVERLAP_MS)
    {
        reader.rewind();
    }
    let mut changes = LibraryChanges::default();
    while let Some(more) = reader.next(&library)? {
        changes.extend(more);
        tokio::task::yield_now().await;
    }
    Ok(Json(Queue {
        items_updated: changes.updated_with_creators(),
        items_added: changes.added,
        items_removed: changes.removed,
        user_data_changed: changed_marks(&accounts, &visibility, &user, since)?,
    }))
}

fn parse_time(text: &str) -> Result<Timestamp, ApiError> {
    let time: jiff::Timestamp = text.parse().map_err(|_| {
        ApiError::bad("bad-request", "LastUpdateDT must be a time such as 2026-12-24T18:00:00Z.")
    })?;
    Ok(Timestamp(u64::try_from(time.as_millisecond()).unwrap_or(0)))
}

/// Positions, watched marks and favourites that were set since a time.
fn changed_marks(
    accounts: &Accounts,
    visibility: &VisibilityRules,
    user: &AppUser,
    since: Timestamp,
) -> Result<Vec<UserData>, ApiError> {
    let played = accounts.positions.all(user.me())?.into_iter().map(|(video, row)| (video, row.at));
    let marked = played.chain(accounts.lists.videos(user.me(), PersonalList::Favourites)?);
    let videos: BTreeSet<_> = marked.filter(|(_, at)| *at >= since).map(|(video, _)| video).collect();
    let mut marks = Vec::new();
    for video in videos {
        if let Some(row) = visibility.video(user.viewer, &video)? {
            marks.push(user_data(accounts, user, &row)?);
        }
    }
    Ok(marks)
}
