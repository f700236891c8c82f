//! The clean-up rules.

use axum::{
    Json,
    extract::State,
    response::{IntoResponse, Response},
};
use horahora_app::cleanup::{Protected, Rules};

use crate::{
    api::types::cleanup::{CleanupProtected, CleanupRules, CleanupVideo, NewCleanup},
    cleanup::cleanup_reason,
    error::ApiError,
    state::{AppState, Shared},
};

/// `GET /api/v1/settings/cleanup`
pub(crate) async fn show(State(state): Shared) -> Result<Json<CleanupRules>, ApiError> {
    Ok(Json(state.cleanup_rules(state.cleanup().rules()?).await?))
}

/// `POST /api/v1/settings/cleanup` `{watched_days?, newest?, unwatched_days?, last_copies?, gone?, preview?}`
pub(crate) async fn set(State(state): Shared, Json(new): Json<NewCleanup>) -> Result<Response, ApiError> {
    let NewCleanup { watched_days, newest, unwatched_days, last_copies, gone, preview } = new;
    if newest == Some(0) || unwatched_days == Some(0) {
        let message =
            "`newest` and `unwatched_days` must be at least 1. Leave them out to turn the rules off.";
        return Err(ApiError::bad("bad-change", message));
    }
    let rules = Rules { watched_days, newest, unwatched_days, last_copies, gone };
    let mut answer = Json(state.cleanup_rules(rules).await?).into_response();
    if !preview {
        answer.extensions_mut().insert(state.set_cleanup(rules).await?);
    }
    Ok(answer)
}

impl AppState {
    async fn cleanup_rules(&self, rules: Rules) -> Result<CleanupRules, ApiError> {
        let plan = self.cleanup_plan(rules).await?;
        let Rules { watched_days, newest, unwatched_days, last_copies, gone } = rules;
        let Protected { wanted, group, last, gone: gone_videos } = plan.protected;
        Ok(CleanupRules {
            watched_days,
            newest,
            unwatched_days,
            last_copies,
            gone,
            bytes: plan.bytes(),
            protected: CleanupProtected { wanted, group, last, gone: gone_videos },
            videos: plan
                .removals
                .into_iter()
                .map(|removal| CleanupVideo {
                    id: removal.video.id.to_string(),
                    title: removal.video.title,
                    bytes: removal.bytes,
                    reason: cleanup_reason(&removal.why).into(),
                })
                .collect(),
        })
    }
}
