//! The clean-up rules.

use axum::{
    Json,
    response::{IntoResponse, Response},
};
use horahora_user_actions::cleanup::{Protected, Rules};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::cleaner::{Cleaner, cleanup_reason},
};

use crate::types::cleanup::{CleanupProtected, CleanupRules, CleanupVideo, NewCleanup};

pub(crate) async fn show(cleaner: Service<Cleaner>) -> Result<Json<CleanupRules>, ApiError> {
    Ok(Json(cleanup_rules(&cleaner, cleaner.cleanup.rules()?).await?))
}

pub(crate) async fn set(
    cleaner: Service<Cleaner>,
    Json(new): Json<NewCleanup>,
) -> Result<Response, ApiError> {
    let NewCleanup { watched_days, newest, unwatched_days, last_copies, gone, preview } = new;
    if newest == Some(0) || unwatched_days == Some(0) {
        let message =
            "`newest` and `unwatched_days` must be at least 1. Leave them out to turn the rules off.";
        return Err(ApiError::bad("bad-change", message));
    }
    let rules = Rules { watched_days, newest, unwatched_days, last_copies, gone };
    let mut answer = Json(cleanup_rules(&cleaner, rules).await?).into_response();
    if !preview {
        answer.extensions_mut().insert(cleaner.set_rules(rules).await?);
    }
    Ok(answer)
}

async fn cleanup_rules(cleaner: &Cleaner, rules: Rules) -> Result<CleanupRules, ApiError> {
    let plan = cleaner.plan(rules).await?;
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
