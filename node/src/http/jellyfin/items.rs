//! Lists of items: the library, the home screen, search results and personal lists.

use std::sync::Arc;

use axum::{
    Json, Router,
    extract::{Path, State},
    routing::get,
};
use horahora_protocol::VideoId;
use serde_json::{Value, json};

use super::{
    asker::{AppUser, unknown_item},
    found::{Creator, Found, View},
    ids::ItemId,
    login::SETTINGS,
    query::Params,
    types::{Item, Page as Answer},
    wish::{ItemQuery, Kind, Marks},
};
use crate::{
    http::{
        error::ApiError,
        state::{AppState, Shared},
    },
    storage::tables::{VIDEOS_BY_AGE, VideoRow},
    system::clock,
    users::{
        accounts::Shelf,
        search::{Page, Query, Sort, number},
    },
};

/// Default and maximum number of items in a row of the home screen.
const ROW: usize = 20;
const LONGEST_ROW: usize = 100;
/// Number of videos to read for the latest ones. If more of them are still being archived, the search is faster.
const LOOKED_AT: usize = 200;

type Items = Result<Json<Answer<Item>>, ApiError>;

pub(super) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/jellyfin/userviews", get(views))
        .route("/jellyfin/users/{user}/views", get(views))
        .route("/jellyfin/items", get(items))
        .route("/jellyfin/users/{user}/items", get(items))
        .route("/jellyfin/items/latest", get(latest))
        .route("/jellyfin/users/{user}/items/latest", get(latest))
        .route("/jellyfin/useritems/resume", get(resume))
        .route("/jellyfin/users/{user}/items/resume", get(resume))
        .route("/jellyfin/items/suggestions", get(suggestions))
        .route("/jellyfin/users/{user}/suggestions", get(suggestions))
        .route("/jellyfin/items/counts", get(counts))
        .route("/jellyfin/items/root", get(root))
        .route("/jellyfin/users/{user}/items/root", get(root))
        .route("/jellyfin/items/{item}", get(one).delete(super::playlists::remove))
        .route("/jellyfin/users/{user}/items/{item}", get(one_of_user))
        .route("/jellyfin/items/{item}/ancestors", get(ancestors))
        .route("/jellyfin/items/{item}/collections", get(collections))
        .route("/jellyfin/items/{item}/similar", get(similar))
        .route("/jellyfin/movies/{item}/similar", get(similar))
        .route("/jellyfin/search/hints", get(hints))
}

/// `GET /UserViews`
async fn views(State(state): Shared, asker: AppUser, params: Params) -> Items {
    let mut views = state.view_items(&asker)?;
    let settings = state.preferences(asker.me(), SETTINGS)?.unwrap_or_default();
    let chosen = |name: &str| -> Vec<ItemId> {
        settings[name].as_array().into_iter().flatten().filter_map(|id| ItemId::parse(id.as_str()?)).collect()
    };
    // The page on which the user hides them needs all of them.
    if params.flag("includeHidden") != Some(true) {
        let hidden = chosen("mymediaexcludes");
        views.retain(|view| !hidden.contains(&view.id));
    }
    let order = chosen("orderedviews");
    views.sort_by_key(|view| order.iter().position(|id| *id == view.id).unwrap_or(usize::MAX));
    Ok(Json(Answer::all(views)))
}

/// `GET /Items`
async fn items(State(state): Shared, asker: AppUser, params: Params) -> Items {
    Ok(Json(state.items(&asker, &ItemQuery::read(&params)).await?))
}

/// `GET /Items/Latest`: the latest videos in the archive, as a plain list.
async fn latest(State(state): Shared, asker: AppUser, params: Params) -> Result<Json<Vec<Item>>, ApiError> {
    let mut wish = ItemQuery::read(&params);
    wish.sort = Some(Sort::Added);
    wish.page = Page { skip: 0, limit: params.number("limit").unwrap_or(ROW).min(LONGEST_ROW) };
    let settings = state.preferences(asker.me(), SETTINGS)?.unwrap_or_default();
    if settings["hideplayedinlatest"] == true {
        wish.marks.watched = Some(false);
    }
    if !wish.is_within(View::Videos) || !wish.wants(Kind::Video) {
        return Ok(Json(Vec::new()));
    }
    let plain = wish.marks == Marks::default() && wish.with.is_empty();
    let found = if plain { state.latest_rows(&asker, wish.page.limit)? } else { None };
    let Some(rows) = found else { return Ok(Json(state.video_items(&asker, &wish).await?.items)) };
    let items = rows.iter().map(|row| state.video_item(&asker, row, Some(&wish.fields)));
    Ok(Json(items.collect::<Result<_, _>>()?))
}

/// `GET /UserItems/Resume`: the unfinished videos.
async fn resume(State(state): Shared, asker: AppUser, params: Params) -> Items {
    let mut wish = ItemQuery::read(&params);
    wish.marks.unfinished = true;
    (wish.sort, wish.by_watched) = (None, true);
    let has_videos = wish.is_within(View::Videos) && wish.wants(Kind::Video);
    Ok(Json(if has_videos { state.video_items(&asker, &wish).await? } else { Answer::all(Vec::new()) }))
}

/// `GET /Items/Suggestions`
async fn suggestions(State(state): Shared, asker: AppUser, params: Params) -> Items {
    let wish = ItemQuery { sort: Some(Sort::Random), ..ItemQuery::read(&params) };
    Ok(Json(state.video_items(&asker, &wish).await?))
}

/// `GET /Items/{item}`
async fn one(State(state): Shared, asker: AppUser, Path(item): Path<String>) -> Result<Json<Item>, ApiError> {
    let found = state.found(&asker, ItemId::parse(&item).ok_or_else(unknown_item)?).await?;
    Ok(Json(state.details(&asker, found).await?))
}

/// `GET /Users/{user}/Items/{item}`
async fn one_of_user(
    state: Shared,
    asker: AppUser,
    Path((_, item)): Path<(String, String)>,
) -> Result<Json<Item>, ApiError> {
    one(state, asker, Path(item)).await
}

/// `GET /Items/Root`: the folder with the views.
async fn root(State(state): Shared) -> Json<Value> {
    let id = ItemId::of("view", "root");
    Json(json!({
        "Name": state.name, "ServerId": state.server_id(), "Id": id, "Type": "UserRootFolder",
        "MediaType": "Unknown", "IsFolder": true, "LocationType": "FileSystem", "PlayAccess": "Full",
    }))
}

/// `GET /Items/Counts`
async fn counts(State(state): Shared, asker: AppUser) -> Result<Json<Value>, ApiError> {
    let videos = state.search.total(asker.viewer.sees())?;
    let creators = state.search.directory().await?.creators.len();
    Ok(Json(json!({
        "MovieCount": videos, "BoxSetCount": creators, "ItemCount": videos, "SeriesCount": 0, "EpisodeCount": 0,
        "ArtistCount": 0, "ProgramCount": 0, "TrailerCount": 0, "SongCount": 0, "AlbumCount": 0,
        "MusicVideoCount": 0, "BookCount": 0,
    })))
}

/// `GET /Items/{item}/Ancestors`
async fn ancestors(
    State(state): Shared,
    asker: AppUser,
    Path(item): Path<String>,
) -> Result<Json<Vec<Item>>, ApiError> {
    let view = match state.found(&asker, ItemId::parse(&item).ok_or_else(unknown_item)?).await? {
        Found::View(_) => return Ok(Json(Vec::new())),
        Found::Video(_) | Found::Tag(..) => View::Videos,
        Found::Creator(..) => View::Creators,
        Found::Playlist(_) => View::Playlists,
    };
    Ok(Json(vec![state.view_item(view, None)]))
}

/// `GET /Items/{item}/Collections`: the creator of a video, because apps show creators as collections.
async fn collections(State(state): Shared, asker: AppUser, Path(item): Path<String>) -> Items {
    let found = state.found(&asker, ItemId::parse(&item).ok_or_else(unknown_item)?).await?;
    let Found::Video(video) = found else { return Ok(Json(Answer::all(Vec::new()))) };
    let creator =
        Creator::of(&video).map(|creator| state.creator_item(&asker, &creator, "BoxSet", (None, &video.id)));
    Ok(Json(Answer::all(creator.transpose()?.into_iter().collect())))
}

/// `GET /Items/{item}/Similar`
async fn similar(State(state): Shared, asker: AppUser, params: Params, Path(item): Path<String>) -> Items {
    let wish = ItemQuery::read(&params);
    let Found::Video(video) = state.found(&asker, ItemId::parse(&item).ok_or_else(unknown_item)?).await?
    else {
        return Ok(Json(Answer::all(Vec::new())));
    };
    let limit = params.number("limit").unwrap_or(ROW).clamp(1, 100);
    let near = state.search.related(&video, asker.viewer.sees(), limit).await?;
    Ok(Json(Answer::all(state.rows_of(&asker, &near, &wish.fields)?)))
}

/// `GET /Search/Hints`: search results in a short form, for older apps.
async fn hints(State(state): Shared, asker: AppUser, params: Params) -> Result<Json<Value>, ApiError> {
    let wish = ItemQuery { recursive: true, ..ItemQuery::read(&params) };
    let found = if wish.term.is_some() { state.items(&asker, &wish).await? } else { Answer::all(Vec::new()) };
    let hint = |item: &Item| {
        json!({
            "ItemId": item.id, "Id": item.id, "Name": item.name, "Type": item.kind, "MediaType": item.media_type,
            "IsFolder": item.is_folder, "RunTimeTicks": item.run_time_ticks, "ProductionYear": item.production_year,
            "PrimaryImageTag": item.image_tags.get("Primary"), "PrimaryImageAspectRatio": item.primary_image_aspect_ratio,
            "Artists": [],
        })
    };
    let hints: Vec<_> = found.items.iter().map(hint).collect();
    Ok(Json(json!({ "SearchHints": hints, "TotalRecordCount": found.total_record_count })))
}

impl AppState {
    pub(super) fn view_items(&self, asker: &AppUser) -> Result<Vec<Item>, ApiError> {
        let videos = self.search.total(asker.viewer.sees())?;
        let count = |view| (view == View::Videos).then_some(videos);
        Ok(View::ALL.map(|view| self.view_item(view, count(view))).into())
    }

    /// The latest videos that the user can play. None if there are too many others between them.
    fn latest_rows(&self, asker: &AppUser, limit: usize) -> Result<Option<Vec<VideoRow>>, ApiError> {
        let (mut rows, mut after, portion) = (Vec::new(), None::<Vec<u8>>, limit.max(1));
        for _ in 0..LOOKED_AT.div_ceil(portion) {
            let ids = self.store.scan(&VIDEOS_BY_AGE, b"", after.as_deref(), portion)?;
            let is_last = ids.len() < portion;
            for (key, id) in ids {
                if rows.len() == limit {
                    return Ok(Some(rows));
                }
                let row = self.catalogue.video(&id)?.filter(|row| row.manifest.is_some());
                rows.extend(row.filter(|row| self.shows(asker.viewer, row).unwrap_or(false)));
                after = Some(key);
            }
            if is_last || rows.len() == limit {
                return Ok(Some(rows));
            }
        }
        Ok(None)
    }

    /// The answer to a query for any kind of item.
    pub(super) async fn items(&self, asker: &AppUser, wish: &ItemQuery) -> Result<Answer<Item>, ApiError> {
        if wish.is_for_views() {
            return Ok(Answer::all(self.view_items(asker)?));
        }
        if !wish.ids.is_empty() {
            return self.named_items(asker, wish).await;
        }
        let mut wish = wish.clone();
        let mut videos = None;
        match wish.parent {
            Some(parent) if !View::ALL.iter().any(|view| view.id() == parent) => {
                match self.found(asker, parent).await? {
                    Found::Playlist(list) => videos = Some(list.videos),
                    Found::Creator(..) | Found::Tag(..) => wish.with.push(vec![parent]),
                    Found::Video(_) | Found::View(_) => return Ok(Answer::all(Vec::new())),
                }
                wish.parent = None;
            }
            Some(parent) if wish.kinds.is_none() && parent == View::Creators.id() => {
                wish.kinds = Some(vec![Kind::Creator])
            }
            Some(parent) if wish.kinds.is_none() && parent == View::Playlists.id() => {
                wish.kinds = Some(vec![Kind::Playlist])
            }
            _ => {}
        }
        // Creators, lists and tags come first. There are few that fit.
        let others = if videos.is_none() { self.others(asker, &wish).await? } else { Vec::new() };
        let (skip, all) = (wish.page.skip, others.len());
        let mut items = self.items_of(asker, &others, wish.page)?;
        let mut total = all as u64;
        if wish.wants(Kind::Video) && wish.is_within(View::Videos) {
            wish.page = Page { skip: skip.saturating_sub(all), limit: wish.page.limit - items.len() };
            let found = match videos {
                Some(videos) => self.chosen_items(asker, &wish, videos).await?,
                None => self.video_items(asker, &wish).await?,
            };
            total += found.total_record_count;
            items.extend(found.items);
        }
        Ok(Answer { items, total_record_count: total, start_index: skip as u64 })
    }

    /// Items by their IDs. Those that the user may not see are left out.
    async fn named_items(&self, asker: &AppUser, wish: &ItemQuery) -> Result<Answer<Item>, ApiError> {
        let mut items = Vec::new();
        for id in &wish.ids {
            match self.found(asker, *id).await {
                Ok(Found::Video(video)) => items.push(self.video_item(asker, &video, Some(&wish.fields))?),
                Ok(other) => items.push(self.details(asker, other).await?),
                Err(error) if error.status.is_client_error() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Answer::all(items))
    }

    /// Videos with the marks of the user.
    pub(super) async fn video_items(
        &self,
        asker: &AppUser,
        wish: &ItemQuery,
    ) -> Result<Answer<Item>, ApiError> {
        let Marks { favourite, watched, unfinished } = wish.marks;
        let ids = |rows: Vec<(VideoId, _)>| rows.into_iter().map(|(video, _)| video).collect::<Vec<_>>();
        let chosen = if unfinished {
            Some(ids(self.people.unfinished(asker.me())?))
        } else if wish.by_watched || watched == Some(true) {
            let mut rows = self.people.all_progress(asker.me())?;
            rows.retain(|(_, row)| watched.is_none_or(|watched| row.watched == watched));
            Some(ids(rows))
        } else if favourite == Some(true) {
            Some(
                self.people
                    .shelf(asker.me(), Shelf::Favourites)?
                    .into_iter()
                    .map(|(video, _)| video)
                    .collect(),
            )
        } else {
            None
        };
        match chosen {
            Some(chosen) => self.chosen_items(asker, wish, chosen).await,
            None => self.searched_items(asker, wish, wish.search(asker.viewer.sees())).await,
        }
    }

    /// Some of these videos. Without another order, they stay in this one.
    async fn chosen_items(
        &self,
        asker: &AppUser,
        wish: &ItemQuery,
        mut chosen: Vec<VideoId>,
    ) -> Result<Answer<Item>, ApiError> {
        if wish.marks.favourite == Some(true) {
            let favourites = self.people.shelf(asker.me(), Shelf::Favourites)?;
            chosen.retain(|video| favourites.iter().any(|(favourite, _)| favourite == video));
        }
        let mut search = wish.search(asker.viewer.sees());
        if !is_plain(&search) || (wish.sort.is_some() && !wish.by_watched) {
            search.only = Some(chosen.iter().map(|video| number(video.as_str().as_bytes())).collect());
            return self.searched_items(asker, wish, search).await;
        }
        // Videos after the page are only counted, not loaded.
        let Page { skip, limit } = wish.page;
        let (mut items, mut before, mut left) = (Vec::new(), 0, chosen.len());
        for video in &chosen {
            if items.len() == limit {
                break;
            }
            left -= 1;
            let row = self.catalogue.video(video)?.filter(|row| row.manifest.is_some());
            let Some(row) = row.filter(|row| self.shows(asker.viewer, row).unwrap_or(false)) else {
                continue;
            };
            if before < skip {
                before += 1;
            } else {
                items.push(self.video_item(asker, &row, Some(&wish.fields))?);
            }
        }
        let total = (before + items.len() + left) as u64;
        Ok(Answer { items, total_record_count: total, start_index: skip as u64 })
    }

    async fn searched_items(
        &self,
        asker: &AppUser,
        wish: &ItemQuery,
        mut search: Query,
    ) -> Result<Answer<Item>, ApiError> {
        if wish.marks.watched == Some(false) {
            let watched = self.people.all_progress(asker.me())?.into_iter().filter(|(_, row)| row.watched);
            search.except = watched.map(|(video, _)| number(video.as_str().as_bytes())).collect();
        }
        if wish.marks.favourite == Some(false) {
            let favourites = self.people.shelf(asker.me(), Shelf::Favourites)?;
            search.except.extend(favourites.iter().map(|(video, _)| number(video.as_str().as_bytes())));
        }
        // The random order is fixed. A random start returns different videos each time.
        let is_random = search.sort == Sort::Random;
        let page = |total: u64| match is_random {
            true => {
                let last = total.saturating_sub(wish.page.limit as u64);
                let skip = u64::from_le_bytes(clock::random()) % (last + 1);
                Page { skip: usize::try_from(skip).unwrap_or(0), ..wish.page }
            }
            false => wish.page,
        };
        let (ids, total) = if is_plain(&search) {
            let (directory, sees) = (self.search.directory().await?, search.sees);
            let total = directory.videos.total(sees) as u64;
            (directory.videos.page(sees, search.sort, page(total)), total)
        } else {
            let first = Page { skip: 0, limit: 1 };
            let all = if is_random { self.search.find(search.clone(), first).await?.total } else { 0 };
            let found = self.search.find(search, page(all)).await?;
            (found.ids, found.total)
        };
        // Apps ask for no items if they only need the number.
        let ids = &ids[..ids.len().min(wish.page.limit)];
        let items = self.rows_of(asker, ids, &wish.fields)?;
        Ok(Answer { items, total_record_count: total, start_index: wish.page.skip as u64 })
    }

    fn rows_of(&self, asker: &AppUser, ids: &[VideoId], fields: &[String]) -> Result<Vec<Item>, ApiError> {
        let mut items = Vec::with_capacity(ids.len());
        for id in ids {
            // The search index can be slightly outdated.
            if let Some(row) = self.catalogue.video(id)?
                && self.shows(asker.viewer, &row)?
            {
                items.push(self.video_item(asker, &row, Some(fields))?);
            }
        }
        Ok(items)
    }
}

/// Whether a search has no filters.
fn is_plain(search: &Query) -> bool {
    search.parts.is_empty()
        && search.marks.is_empty()
        && search.names == (None, None)
        && search.published == (None, None)
        && search.only.is_none()
        && search.except.is_empty()
}
