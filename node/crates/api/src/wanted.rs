//! The wanted list.

use axum::{
    Json,
    extract::{Path, Query},
    http::StatusCode,
};
use horahora_web_services::{
    Service,
    error::ApiError,
    params::{Paging, cursor_text},
    services::{finding::video_id, wanted::Wanted},
    state::viewer::CurrentViewer,
};

use crate::types::{Page, wanted::WantedVideo};

pub(crate) async fn list(
    wanted: Service<Wanted>,
    CurrentViewer(viewer): CurrentViewer,
    Query(query): Query<Paging>,
) -> Result<Json<Page<WantedVideo>>, ApiError> {
    let (after, limit) = query.read()?;
    let (found, next) = wanted.page(viewer, after.as_deref(), limit)?;
    let items = found.into_iter().map(|wanted| WantedVideo {
        since: wanted.since().0,
        offers: wanted.offers(),
        looked_at: wanted.lookup.as_ref().map(|lookup| lookup.at.0),
        requests: wanted.requests.iter().map(|request| request.id.to_string()).collect(),
        id: wanted.video.id.to_string(),
        duration_s: (wanted.video.duration_ms > 0).then_some(wanted.video.duration_ms as f64 / 1000.0),
        published_at: wanted.video.published_at.map(|at| at.0),
        title: wanted.video.title,
        creator: wanted.video.creator,
        reason: wanted.video.reason,
    });
    Ok(Json(Page { items: items.collect(), next: next.as_deref().map(cursor_text) }))
}

pub(crate) async fn remove(
    wanted: Service<Wanted>,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    wanted.remove(viewer, &video_id(&id)?)?;
    Ok(StatusCode::NO_CONTENT)
}
