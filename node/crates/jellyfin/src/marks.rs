//! Favourites and watched marks. They are the same as in the web interface.

use axum::{
    Json,
    extract::{Path, State},
    http::Method,
};
use horahora_accounts::{PersonalList, Playback};
use horahora_http::{
    apps::videos::app_video,
    auth::rights::{Need::Viewer, Routes, Subject},
    error::ApiError,
    queries::search::SearchQuery,
    state::Shared,
};
use horahora_system::clock;

use crate::{
    asker::AppUser,
    body::Body,
    found::{Found, ItemPath},
    item::{details, user_data},
    types::{TICKS_PER_MS, UserData},
};

type Marks = Result<Json<UserData>, ApiError>;

pub(super) fn routes() -> Routes {
    Routes::default()
        .post("/jellyfin/userfavoriteitems/{item}", Viewer.of(Subject::Record), set_favourite)
        .delete("/jellyfin/userfavoriteitems/{item}", Viewer.of(Subject::Record), set_favourite)
        .post("/jellyfin/users/{user}/favoriteitems/{item}", Viewer.of(Subject::Record), set_favourite)
        .delete("/jellyfin/users/{user}/favoriteitems/{item}", Viewer.of(Subject::Record), set_favourite)
        .post("/jellyfin/userplayeditems/{item}", Viewer.of(Subject::Record), set_watched)
        .delete("/jellyfin/userplayeditems/{item}", Viewer.of(Subject::Record), set_watched)
        .post("/jellyfin/users/{user}/playeditems/{item}", Viewer.of(Subject::Record), set_watched)
        .delete("/jellyfin/users/{user}/playeditems/{item}", Viewer.of(Subject::Record), set_watched)
        .get("/jellyfin/useritems/{item}/userdata", Viewer.of(Subject::Record), marks)
        .post("/jellyfin/useritems/{item}/userdata", Viewer.of(Subject::Record), set)
        .get("/jellyfin/users/{user}/items/{item}/userdata", Viewer.of(Subject::Record), marks)
        .post("/jellyfin/users/{user}/items/{item}/userdata", Viewer.of(Subject::Record), set)
}

async fn marks(State(state): Shared, asker: AppUser, Path(path): Path<ItemPath>) -> Marks {
    let found = path.find(&state, &asker).await?;
    let data = match found {
        Found::Video(video) => Some(user_data(&state, &asker, &video)?),
        other => details(&state, &asker, other).await?.user_data,
    };
    Ok(Json(data.unwrap_or_default()))
}

/// `POST /UserItems/{item}/UserData`: changes the given marks.
async fn set(State(state): Shared, asker: AppUser, Path(path): Path<ItemPath>, body: Body) -> Marks {
    let video = app_video(&state, asker.viewer, &path.item).await?;
    if let Some(watched) = body.flag("Played") {
        state.accounts.positions.set_watched(asker.me(), &video.id, watched)?;
    }
    if let Some(ticks) = body.number("PlaybackPositionTicks").filter(|ticks| *ticks > 0) {
        let (position_ms, duration_ms) = (ticks / TICKS_PER_MS, video.duration_ms);
        let played = Playback { video: video.id.clone(), position_ms, duration_ms, at: clock::now() };
        state.accounts.positions.play(asker.me(), &[played])?;
    }
    if let Some(favourite) = body.flag("IsFavorite") {
        state.videos.set_listed(asker.me(), PersonalList::Favourites, &video.id, favourite)?;
    }
    Ok(told(&asker, user_data(&state, &asker, &video)?))
}

/// Answers with the new marks, and sends them to the other apps of the user.
fn told(asker: &AppUser, marks: UserData) -> Json<UserData> {
    asker.tell(&marks);
    Json(marks)
}

async fn set_watched(State(state): Shared, asker: AppUser, method: Method, path: Path<ItemPath>) -> Marks {
    let video = app_video(&state, asker.viewer, &path.item).await?;
    state.accounts.positions.set_watched(asker.me(), &video.id, method == Method::POST)?;
    Ok(told(&asker, user_data(&state, &asker, &video)?))
}

/// Adds or removes a favourite. For a creator, this follows or unfollows their videos.
async fn set_favourite(State(state): Shared, asker: AppUser, method: Method, path: Path<ItemPath>) -> Marks {
    let (state, asker, favourite) = (&*state, &asker, method == Method::POST);
    let found = path.find(state, asker).await?;
    match &found {
        Found::Video(video) => {
            state.videos.set_listed(asker.me(), PersonalList::Favourites, &video.id, favourite)?;
            return Ok(told(asker, user_data(state, asker, video)?));
        }
        Found::Creator(creator, _) => {
            if let Some(search) = SearchQuery::of_creator(&creator.site, &creator.id).followable() {
                state.accounts.lists.set_followed(asker.me(), &search, favourite)?;
            }
        }
        // The web interface has no favourite lists or tags.
        Found::Playlist(_) | Found::Tag(..) | Found::View(_) => {}
    }
    Ok(told(asker, details(state, asker, found).await?.user_data.unwrap_or_default()))
}
