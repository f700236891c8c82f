//! Deletion of this node's copy of a video.

use axum::{
    Json,
    extract::{Path, State},
    http::HeaderMap,
    response::{IntoResponse, Response},
};
use horahora_http::{error::ApiError, services::cleaner::Deletion, state::Shared};

use crate::types::measures::Freed;

pub(crate) async fn api(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(asked): Json<Deletion>,
) -> Result<Response, ApiError> {
    let (freed, done) = state.cleaner.delete_video(&state.videos.get(&id)?, &headers, &asked).await?;
    Ok((axum::Extension(done), Json(Freed { freed })).into_response())
}
