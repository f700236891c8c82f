//! Deletion of this node's copy of a video.

use axum::{
    Json,
    extract::{Path, State},
    http::HeaderMap,
    response::{IntoResponse, Response},
};
use horahora_archive::deletion::Cause;
use horahora_storage::tables::VideoRow;
use horahora_system::disk::size;
use horahora_web::tr;
use serde::Deserialize;

use crate::{
    api::types::measures::Freed,
    auth::audit::{ActionText, why},
    error::ApiError,
    state::{AppState, Shared},
};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Deletion {
    pub(crate) reason: String,
    /// Whether to delete the shown version even if no other member has it, or a user wants it.
    pub(crate) last: bool,
    /// Captures whose versions are deleted even if no other member has them.
    pub(crate) versions: Vec<String>,
    /// Whether to delete the video even if a user wants it.
    pub(crate) wanted: bool,
}

/// `DELETE /api/v1/videos/{video}` `{"reason", "last", "versions", "wanted"}`
pub(crate) async fn api(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(asked): Json<Deletion>,
) -> Result<Response, ApiError> {
    let (freed, done) = state.delete(&state.video_row(&id)?, &headers, &asked).await?;
    Ok((axum::Extension(done), Json(Freed { freed })).into_response())
}

impl AppState {
    pub(crate) async fn delete(
        &self,
        row: &VideoRow,
        headers: &HeaderMap,
        asked: &Deletion,
    ) -> Result<(u64, ActionText), ApiError> {
        let by = self.sender_name(headers);
        let named = asked.versions.iter().filter_map(|version| version.parse().ok());
        let versions = named.chain(row.capture.filter(|_| asked.last)).collect();
        let cause = Cause::Admin { versions, wanted: asked.wanted || asked.last };
        let freed = self.jobs.delete(&row.id, cause, &by, &asked.reason).await?;
        self.delete_unwanted_files();
        if let Some(manifest) = &row.manifest {
            self.forget_thumbnails(manifest);
        }
        let words = || tr("did-delete").with("title", &row.title).with("size", size(freed));
        let done = ActionText::new(|| words().with("why", why(asked.reason.trim())));
        Ok((freed, done))
    }
}
