//! Corrections to the tags of several videos.

use axum::{
    Json,
    extract::State,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_http::{error::ApiError, state::Shared};

use crate::types::bodies::Corrected;

pub(crate) async fn correct(State(state): Shared, Json(said): Json<Corrected>) -> Result<Response, ApiError> {
    let done = state.decisions.retag(&said.videos, said.add, said.remove).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}
