//! Deletion of this node's copy of a video, and its progress.

use std::time::Duration;

use axum::{
    Extension, Json,
    extract::Query,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_protocol::VideoId;
use horahora_web_services::{
    Service,
    auth::audit::LoggedByService,
    error::{ApiError, Problem},
    services::{
        cleaner::Deletion,
        deletions::{DeletionState, Deletions},
    },
    state::{auth::Caller, viewer::PathVideo},
};
use serde::Deserialize;

use crate::types::{measures::Freed, safety::DeletionProgress};

/// Longest time for which a request waits. It is also the default, because released clients know only the final response.
const MAX_WAIT_S: u64 = 3_600;

#[derive(Debug, Deserialize)]
pub(crate) struct Options {
    wait_s: Option<u64>,
}

pub(crate) async fn start(
    deletions: Service<Deletions>,
    PathVideo(row): PathVideo,
    Query(options): Query<Options>,
    caller: Caller,
    Json(deletion): Json<Deletion>,
) -> Result<Response, ApiError> {
    let limit = Duration::from_secs(options.wait_s.unwrap_or(MAX_WAIT_S).min(MAX_WAIT_S));
    let response = match deletions.request(&row, &caller.name(), &deletion, limit).await? {
        Some(freed) => Json(Freed { freed }).into_response(),
        None => (StatusCode::ACCEPTED, Json(describe(&deletions, &row.id))).into_response(),
    };
    Ok((Extension(LoggedByService), response).into_response())
}

pub(crate) async fn show(deletions: Service<Deletions>, PathVideo(row): PathVideo) -> Json<DeletionProgress> {
    Json(describe(&deletions, &row.id))
}

pub(crate) async fn cancel(
    deletions: Service<Deletions>,
    PathVideo(row): PathVideo,
) -> Result<Response, ApiError> {
    deletions.cancel(&row.id).await?;
    Ok((Extension(LoggedByService), Json(describe(&deletions, &row.id))).into_response())
}

fn describe(deletions: &Deletions, video: &VideoId) -> DeletionProgress {
    let (name, freed, error) = match deletions.state(video) {
        None => ("none", 0, None),
        Some(DeletionState::Running) => ("running", 0, None),
        Some(DeletionState::Waiting) => ("waiting", 0, None),
        Some(DeletionState::Done(freed)) => ("done", freed, None),
        Some(DeletionState::Failed(error)) => {
            ("failed", 0, Some(Problem { code: error.code.to_owned(), message: error.message }))
        }
    };
    DeletionProgress {
        state: name.to_owned(),
        proof: deletions.progress(video).map(Into::into),
        freed,
        error,
    }
}
