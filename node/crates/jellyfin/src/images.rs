//! Thumbnails. Apps open them without a token, but with the pass that they got as the item's image tag.

use std::{collections::BTreeMap, sync::Arc};

use axum::{
    Extension, Json,
    extract::{FromRequestParts as _, Path, Request, State},
    http::{HeaderMap, HeaderValue, header, request::Parts},
    response::Response,
};
use horahora_app::services::visibility::VisibleVideo;
use horahora_http::{
    apps::{
        device::Device,
        ids::ItemId,
        query::Params,
        videos::{unknown_item, video_with},
    },
    auth::rights::{Need::Anyone, Routes, Subject},
    error::ApiError,
    media::{files, thumbnails},
    state::{
        AppState, Shared,
        passes::{Pass, Purpose},
    },
};
use horahora_protocol::VideoId;
use horahora_web::THUMBNAIL_WIDTHS;
use serde_json::{Value, json};

use crate::{
    access::Access,
    asker::AppUser,
    found::{Found, ItemPath, found},
};

/// The kinds of images for which the thumbnail stands. Apps would show a logo instead of the title.
const KINDS: [&str; 3] = ["Primary", "Thumb", "Backdrop"];

pub(super) fn routes() -> Routes {
    Routes::default()
        .get("/jellyfin/items/{item}/images", Anyone.of(Subject::Record), list)
        .get("/jellyfin/items/{item}/images/{kind}", Anyone.of(Subject::Record), image)
        .get("/jellyfin/items/{item}/images/{kind}/{number}", Anyone.of(Subject::Record), image)
        .get("/jellyfin/genres/{name}/images/{kind}", Anyone.of(Subject::Record), image)
        .get("/jellyfin/persons/{name}/images/{kind}", Anyone.of(Subject::Record), image)
        .get("/jellyfin/artists/{name}/images/{kind}", Anyone.of(Subject::Record), image)
        .extension(thumbnails::Turns::default())
}

/// `GET /Items/{item}/Images`
async fn list(
    State(state): Shared,
    user: AppUser,
    headers: HeaderMap,
    Path(path): Path<ItemPath>,
) -> Result<Json<Vec<Value>>, ApiError> {
    let found = path.find(&state, &user).await?;
    // Roku's app builds addresses without a tag from this list, and then prefers them to those that work.
    let is_roku = Device::of(&headers, &Params::default()).app.contains("Roku");
    let Some(video) = pictured(&state, &user, found)?.filter(|_| !is_roku) else {
        return Ok(Json(Vec::new()));
    };
    let tag = user.pass(&state, Purpose::Image, &video.id);
    let info = |kind: &str| {
        let index = (kind == "Backdrop").then_some(0);
        // Jellyfin also reports the size 0 for images that it has not loaded.
        json!({ "ImageType": kind, "ImageIndex": index, "ImageTag": tag, "Size": 0 })
    };
    Ok(Json(KINDS.map(info).into()))
}

async fn image(
    State(state): Shared,
    turns: Extension<thumbnails::Turns>,
    Path(path): Path<BTreeMap<String, String>>,
    params: Params,
    request: Request,
) -> Result<Response, ApiError> {
    if !path.get("kind").is_some_and(|kind| KINDS.iter().any(|known| known.eq_ignore_ascii_case(kind))) {
        return Err(ApiError::not_found("unknown-file", "The item has no image of this kind."));
    }
    let (mut parts, _) = request.into_parts();
    let item = path.get("item").and_then(|item| ItemId::parse(item));
    let video = requested_video(&state, &mut parts, &params, item).await?.ok_or_else(unknown_item)?;
    let (_, video) = Access::check(&state, &parts.headers, &params, Purpose::Image, &video)?;
    let manifest = video.manifest.filter(|_| video.poster).ok_or_else(unknown_item)?.to_string();
    let accepts = parts.headers.get(header::ACCEPT).and_then(|kinds| kinds.to_str().ok()).unwrap_or_default();
    let width: Option<u32> = ["maxWidth", "fillWidth", "width"].iter().find_map(|name| params.number(name));
    let small = THUMBNAIL_WIDTHS.into_iter().find(|small| width.is_some_and(|width| width <= *small));
    let (headers, shared) = (parts.headers.clone(), State(Arc::clone(&state)));
    let mut response = match small.filter(|_| accepts.contains("image/avif")) {
        Some(width) => {
            let file = Path((manifest, format!("{width}.avif")));
            thumbnails::small(shared, turns, file, headers).await?
        }
        None => files::poster(shared, Path(manifest), headers).await?,
    };
    // The address does not change with the image.
    let day = HeaderValue::from_static("private, max-age=86400");
    response.headers_mut().insert(header::CACHE_CONTROL, day);
    Ok(response)
}

/// The video whose thumbnail a request wants. The caller checks the access to it.
async fn requested_video(
    state: &Arc<AppState>,
    parts: &mut Parts,
    params: &Params,
    item: Option<ItemId>,
) -> Result<Option<VideoId>, ApiError> {
    if let Some(item) = item {
        if let Some(video) = video_with(state, item).await? {
            return Ok(Some(video));
        }
        if let Ok(user) = AppUser::from_request_parts(parts, state).await {
            return Ok(
                pictured(state, &user, found(state, &user, item).await?)?.map(|video| video.into_row().id)
            );
        }
    }
    // The pass of a creator, tag or list names the video whose thumbnail stands for it.
    let Some(pass) = params.text("tag").and_then(Pass::parse) else { return Ok(None) };
    Ok(state.search.by_key(pass.video_key).await?)
}

/// The video whose thumbnail stands for an item.
fn pictured(state: &AppState, user: &AppUser, found: Found) -> Result<Option<VisibleVideo>, ApiError> {
    let row = match found {
        Found::Video(video) => Some(*video),
        Found::Creator(_, video) | Found::Tag(_, video) => state.visibility.video(user.viewer, &video)?,
        Found::Playlist(list) => {
            list.videos.iter().find_map(|id| state.visibility.video(user.viewer, id).ok().flatten())
        }
        Found::View(_) => None,
    };
    Ok(row.filter(|row| row.poster))
}
