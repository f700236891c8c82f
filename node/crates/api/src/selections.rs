//! Actions for many videos at once: preview, start, progress and stop.

use axum::{Json, extract::Path, http::StatusCode, response::Response};
use horahora_web_services::{
    error::ApiError,
    services::bulk::{self, Bulk, BulkOptions, BulkWork, NewSelection},
    state::{
        auth::Caller,
        selections::{Omission, Selection},
    },
};

use crate::types::selections::{OmittedVideos, VideoSelection};

pub(crate) async fn preview(
    bulk: Bulk,
    caller: Caller,
    Json(new): Json<NewSelection>,
) -> Result<(StatusCode, Json<VideoSelection>), ApiError> {
    let selection = bulk::preview(&bulk, &caller, new, "/".to_owned()).await?;
    Ok((StatusCode::CREATED, view(&selection)))
}

pub(crate) async fn show(
    bulk: Bulk,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<Json<VideoSelection>, ApiError> {
    let selection = bulk::get(&bulk, &caller, &id)?;
    Ok(view(&selection))
}

pub(crate) async fn start(
    bulk: Bulk,
    work: BulkWork,
    Path(id): Path<String>,
    caller: Caller,
    Json(options): Json<BulkOptions>,
) -> Result<(StatusCode, Json<VideoSelection>), ApiError> {
    let selection = bulk::get(&bulk, &caller, &id)?;
    bulk::start(&work, &caller, &selection, options).await?;
    Ok((StatusCode::ACCEPTED, view(&selection)))
}

pub(crate) async fn stop(
    bulk: Bulk,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<(StatusCode, Json<VideoSelection>), ApiError> {
    let selection = bulk::get(&bulk, &caller, &id)?;
    selection.stop();
    Ok((StatusCode::ACCEPTED, view(&selection)))
}

pub(crate) async fn export(bulk: Bulk, Path(id): Path<String>, caller: Caller) -> Result<Response, ApiError> {
    bulk::export(&bulk, &caller, &id).await
}

fn view(selection: &Selection) -> Json<VideoSelection> {
    let (preview, progress) = (&selection.preview, selection.progress());
    let (failed, skipped): (Vec<_>, Vec<_>) = progress.omissions.into_iter().partition(Omission::is_failure);
    Json(VideoSelection {
        id: selection.id.clone(),
        action: selection.action,
        state: progress.state,
        videos: preview.videos.iter().map(|video| video.id.to_string()).collect(),
        bytes: preview.bytes,
        beyond_limit: preview.beyond_limit,
        unaffected: preview.unaffected,
        last_copies: preview.last_copies,
        gone: preview.gone,
        personal: (preview.personal.len() + preview.marked_private.len()) as u64,
        personal_videos: preview.personal.iter().map(ToString::to_string).collect(),
        marked_private: preview.marked_private.iter().map(ToString::to_string).collect(),
        done: progress.done,
        freed: progress.freed_bytes,
        skipped: skipped.into_iter().map(omitted).collect(),
        failed: failed.into_iter().map(omitted).collect(),
    })
}

fn omitted(omission: Omission) -> OmittedVideos {
    OmittedVideos {
        code: omission.code.to_owned(),
        videos: omission.videos.iter().map(ToString::to_string).collect(),
        message: omission.message,
    }
}
