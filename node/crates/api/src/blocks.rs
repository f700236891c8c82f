//! The blocks of groups: list, preview, block and undo.

use axum::{Extension, Json, extract::Query};
use horahora_protocol::approval::Subject;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use horahora_web_services::{
    Service,
    auth::audit::{ActionText, LoggedByService},
    error::ApiError,
    services::blocks::{BlockPlan, BlockReason, BlockUndoing, Blocks, NewBlock},
    state::viewer::CurrentViewer,
};
use serde::Deserialize;

use crate::{
    body::Body,
    safety::named,
    types::{
        Items,
        blocks::{Block, BlockEffect, Unblocked},
    },
};

#[derive(Debug, Deserialize)]
pub(crate) struct BlocksQuery {
    #[serde(default)]
    group: String,
}

pub(crate) async fn list(
    blocks: Blocks,
    visibility: Service<VisibilityRules>,
    CurrentViewer(viewer): CurrentViewer,
    Query(query): Query<BlocksQuery>,
) -> Result<Json<Items<Block>>, ApiError> {
    let all = blocks.list(viewer, &query.group).await?.into_iter().map(move |(view, vote)| Block {
        group: view.id.to_string(),
        group_name: view.name.clone(),
        title: match &vote.subject {
            Subject::Video(id) => named(&visibility, viewer, [id]).pop().map(|video| video.title),
            Subject::Creator { .. } | Subject::Tag(_) => None,
        },
        subject: vote.subject,
        reason: BlockReason::of(vote.reach),
        note: vote.reason,
        earlier: vote.covers_earlier,
        at: vote.at.0,
        by: vote.by.to_string(),
    });
    let items =
        horahora_system::tasks::spawn_blocking(move || all.collect()).await.map_err(ApiError::ours)?;
    Ok(Json(Items { items }))
}

/// A preview changes nothing, so the moderation log leaves it out.
pub(crate) async fn preview(
    blocks: Blocks,
    visibility: Service<VisibilityRules>,
    CurrentViewer(viewer): CurrentViewer,
    body: Body<NewBlock>,
) -> Result<(Extension<LoggedByService>, Json<BlockEffect>), ApiError> {
    let plan = blocks.preview(&body.read("bad-block")?).await?.into_plan()?;
    Ok((Extension(LoggedByService), effect(&visibility, viewer, &plan)))
}

pub(crate) async fn block(
    blocks: Blocks,
    visibility: Service<VisibilityRules>,
    CurrentViewer(viewer): CurrentViewer,
    body: Body<NewBlock>,
) -> Result<(Extension<ActionText>, Json<BlockEffect>), ApiError> {
    let (plan, done) = blocks.block(&body.read("bad-block")?).await?;
    Ok((Extension(done), effect(&visibility, viewer, &plan)))
}

pub(crate) async fn undo(
    blocks: Blocks,
    body: Body<BlockUndoing>,
) -> Result<(Extension<ActionText>, Json<Unblocked>), ApiError> {
    let (view, subjects, done) = blocks.undo(&body.read("bad-block")?).await?;
    let result =
        Unblocked { group: view.id.to_string(), group_name: view.name.clone(), subjects: subjects as u64 };
    Ok((Extension(done), Json(result)))
}

fn effect(visibility: &VisibilityRules, viewer: Viewer, plan: &BlockPlan) -> Json<BlockEffect> {
    Json(BlockEffect {
        group: plan.group.id.to_string(),
        group_name: plan.group.name.clone(),
        subjects: plan.subjects.len() as u64,
        earlier: plan.earlier,
        identical: named(visibility, viewer, &plan.identical),
        outside: named(visibility, viewer, &plan.outside),
    })
}
