//! Favourites, videos to watch later, watch history, and followed searches.

use axum::{
    Json,
    extract::{Path, Query},
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::{Accounts, PersonalList, Progress, UserRow};
use horahora_protocol::{Timestamp, VideoId};
use horahora_search::Sort;
use horahora_user_actions::services::visibility::VisibleVideo;
use horahora_web_services::{
    Service,
    error::ApiError,
    queries::library::ShelfQuery,
    services::{
        browsing::Browsing,
        following::Following,
        subscriptions::Subscriptions,
        videos::{Videos, next_page},
    },
    state::{
        auth::{Auth, Caller},
        viewer::CurrentViewer,
    },
};

use crate::{
    types::{
        Items,
        bodies::{Rest, Search},
        people::{self, Followed, Kept, OnShelf, Shelves},
        progress::Played,
        videos::Video,
    },
    videos::{VideoViews, videos_for},
};

horahora_web_services::services! {
    /// Reads pages of the personal lists of a user.
    pub(crate) struct ShelfReader {
        accounts: Service<Accounts>,
        auth: Service<Auth>,
        videos: Service<Videos>,
    }
}

pub(crate) async fn favourites(
    reader: ShelfReader,
    Query(view): Query<ShelfQuery>,
    headers: HeaderMap,
) -> Result<Json<people::Shelf>, ApiError> {
    shelf(&reader, &headers, PersonalList::Favourites, view.from)
}

pub(crate) async fn keep_favourite(
    videos: Service<Videos>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<StatusCode, ApiError> {
    videos.change_list(&caller, PersonalList::Favourites, &id, true)?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn drop_favourite(
    videos: Service<Videos>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<StatusCode, ApiError> {
    videos.change_list(&caller, PersonalList::Favourites, &id, false)?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn later(
    reader: ShelfReader,
    Query(view): Query<ShelfQuery>,
    headers: HeaderMap,
) -> Result<Json<people::Shelf>, ApiError> {
    shelf(&reader, &headers, PersonalList::Later, view.from)
}

pub(crate) async fn keep_for_later(
    accounts: Service<Accounts>,
    videos: Service<Videos>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<StatusCode, ApiError> {
    let me = caller.account()?.id;
    accounts.lists.add(&me, PersonalList::Later, &videos.get(caller.viewer(), &id)?.id)?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn drop_later(
    videos: Service<Videos>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<StatusCode, ApiError> {
    videos.change_list(&caller, PersonalList::Later, &id, false)?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn history(
    reader: ShelfReader,
    Query(view): Query<ShelfQuery>,
    headers: HeaderMap,
) -> Result<Json<people::Shelf>, ApiError> {
    shelf(&reader, &headers, PersonalList::History, view.from)
}

pub(crate) async fn rest(
    accounts: Service<Accounts>,
    caller: Caller,
    Json(rest): Json<Rest>,
) -> Result<StatusCode, ApiError> {
    accounts.lists.set_paused(&caller.account()?.id, rest.paused)?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn clear_history(
    accounts: Service<Accounts>,
    caller: Caller,
) -> Result<StatusCode, ApiError> {
    accounts.lists.remove(&caller.account()?.id, PersonalList::History, None)?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn forget(
    videos: Service<Videos>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<StatusCode, ApiError> {
    videos.change_list(&caller, PersonalList::History, &id, false)?;
    Ok(StatusCode::NO_CONTENT)
}

fn shelf(
    reader: &ShelfReader,
    headers: &HeaderMap,
    shelf: PersonalList,
    from: usize,
) -> Result<Json<people::Shelf>, ApiError> {
    let person = reader.auth.who(headers).account()?;
    let all = reader.accounts.lists.videos(&person.id, shelf)?;
    let (total, rows) = reader.videos.page_of(reader.auth.viewer(headers), all, from)?;
    let item = |(video, at): (VisibleVideo, Timestamp)| Kept {
        video: video.id.to_string(),
        title: video.into_row().title,
        at: at.0,
    };
    Ok(Json(people::Shelf {
        items: rows.into_iter().map(item).collect(),
        total: total as u64,
        next: next_page(from, total).map(|next| next as u64),
        paused: (shelf == PersonalList::History)
            .then(|| reader.accounts.lists.is_paused(&person.id))
            .transpose()?,
    }))
}

/// Personal lists, playback positions and followed searches for an account export.
pub(super) fn shelves(accounts: &Accounts, person: &UserRow) -> Result<Shelves, ApiError> {
    let all = |shelf| {
        let rows = accounts.lists.videos(&person.id, shelf)?;
        let item = |(video, at): (VideoId, Timestamp)| OnShelf { video: video.to_string(), at: at.0 };
        Ok::<_, ApiError>(rows.into_iter().map(item).collect())
    };
    let searches = accounts.lists.followed(&person.id)?;
    let played = |(video, row): (VideoId, Progress)| Played {
        video: video.to_string(),
        position_ms: row.position_ms,
        duration_ms: row.duration_ms,
        watched: row.watched,
        at: row.at.0,
    };
    Ok(Shelves {
        favourites: all(PersonalList::Favourites)?,
        later: all(PersonalList::Later)?,
        history: all(PersonalList::History)?,
        history_paused: accounts.lists.is_paused(&person.id)?,
        progress: accounts.positions.all(&person.id)?.into_iter().map(played).collect(),
        searches: searches.into_iter().map(|(search, _)| search).collect(),
    })
}

pub(crate) async fn followed(
    accounts: Service<Accounts>,
    caller: Caller,
) -> Result<Json<Items<Followed>>, ApiError> {
    let searches = accounts.lists.followed(&caller.account()?.id)?;
    let items = searches.into_iter().map(|(search, since)| Followed { search, since: since.0 });
    Ok(Json(Items { items: items.collect() }))
}

pub(crate) async fn followed_videos(
    browsing: Service<Browsing>,
    following: Service<Following>,
    subscriptions: Service<Subscriptions>,
    views: VideoViews,
    CurrentViewer(viewer): CurrentViewer,
    caller: Caller,
) -> Result<Json<Items<Video>>, ApiError> {
    caller.account()?;
    let subscriber = following.subscriber(&caller);
    let mut own = subscriptions.all(subscriber).await?;
    own.retain(|subscription| !subscription.searches.is_empty());
    let rows = subscriptions.newest_videos(&browsing, subscriber, &own, (Sort::Added, 48)).await?;
    Ok(Json(Items { items: videos_for(&views, viewer, &rows)? }))
}

pub(crate) async fn follow(
    following: Service<Following>,
    caller: Caller,
    Json(named): Json<Search>,
) -> Result<StatusCode, ApiError> {
    following.set_followed(&caller, &named.search, true)?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn unfollow(
    following: Service<Following>,
    caller: Caller,
    Json(named): Json<Search>,
) -> Result<StatusCode, ApiError> {
    following.set_followed(&caller, &named.search, false)?;
    Ok(StatusCode::NO_CONTENT)
}
