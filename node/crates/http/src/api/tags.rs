//! Corrections to the tags of several videos.

use axum::{
    Json,
    extract::State,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_protocol::{VideoId, limits};
use horahora_web::tr;
use serde::Deserialize;

use crate::{
    auth::audit::ActionText,
    error::ApiError,
    state::{AppState, Shared},
};

/// Tags to add and remove.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Corrected {
    videos: Vec<String>,
    #[serde(default)]
    add: Vec<String>,
    #[serde(default)]
    remove: Vec<String>,
}

/// `POST /api/v1/tags`
pub(crate) async fn correct(State(state): Shared, Json(said): Json<Corrected>) -> Result<Response, ApiError> {
    let done = state.retag(&said.videos, said.add, said.remove).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

impl AppState {
    pub(crate) async fn retag(
        &self,
        videos: &[String],
        add: Vec<String>,
        remove: Vec<String>,
    ) -> Result<ActionText, ApiError> {
        let ids = self.chosen(videos)?;
        let (more, less) = (add.join(", "), remove.join(", "));
        let key = match (add.is_empty(), remove.is_empty()) {
            (_, true) => "did-tags-add",
            (true, false) => "did-tags-remove",
            (false, false) => "did-tags-both",
        };
        let done = ActionText::new(|| {
            tr(key).with("add", &more).with("remove", &less).with("of", self.called_together(&ids))
        });
        self.measures.retag(ids, add, remove).await?;
        Ok(done)
    }

    pub(crate) fn chosen(&self, videos: &[String]) -> Result<Vec<VideoId>, ApiError> {
        if videos.is_empty() || videos.len() > limits::SUBJECTS {
            return Err(ApiError::bad("bad-choice", "Select 1 to 200 videos first."));
        }
        videos.iter().map(|id| Ok(self.video_row(id)?.id)).collect()
    }

    pub(crate) fn called_together(&self, ids: &[VideoId]) -> String {
        match ids {
            [one] => self.video_title(one),
            several => tr("did-videos").with("n", several.len() as u64).to_string(),
        }
    }
}
