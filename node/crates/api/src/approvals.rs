//! Approval of videos, and the rules of a group.

use std::collections::BTreeSet;

use axum::{
    Json,
    extract::{Path, Query, State},
};
use bytes::Bytes;
use horahora_http::{
    auth::audit::ActionText,
    error::ApiError,
    services::approvals::{self, ApprovalsQuery, Judgement, STANDING, exceptions},
    state::Shared,
};
use horahora_ledger::{approval::VerdictRow, feeds::membership};
use horahora_protocol::{
    approval::{Approve, Category, Ruling},
    community::Talk,
};
use horahora_storage::tables::VideoRow;
use serde::Deserialize as _;

use crate::{
    read,
    types::{
        self,
        approvals::{CreatorCount, Judged, NameCount, Standing, TagCount, Waiting},
    },
};

/// `GET /api/v1/approvals`
pub(crate) async fn queue(
    State(state): Shared,
    Query(asked): Query<ApprovalsQuery>,
) -> Result<Json<types::approvals::Queue>, ApiError> {
    let view = state.memberships.group_or_own(&asked.group)?;
    let limit = asked.limit.unwrap_or(approvals::SHOWN).clamp(1, 1_000);
    let step = asked.step()?;
    let queue = state.requests.waiting(&view.id, step, &asked.filter(), limit)?;
    let approvals = state.requests.approvals();
    let standing = approvals.standing(&view.id, step, STANDING)?;
    let categories = queue.categories.into_iter().map(|(name, count)| NameCount { name, count });
    let creators = queue.creators.into_iter().map(|(video, count)| CreatorCount {
        site: video.id.site().to_owned(),
        id: video.creator_id,
        name: video.creator,
        count,
    });
    let tags = queue.tags.into_iter().map(|(tag, count)| TagCount { tag, count });
    Ok(Json(types::approvals::Queue {
        group: view.id.to_string(),
        step,
        needed: approvals.needed(&view.id) as u64,
        waiting: queue.waiting,
        found: queue.found,
        more: queue.more,
        categories: categories.collect(),
        creators: creators.collect(),
        tags: tags.collect(),
        items: queue.videos.into_iter().map(|(video, category)| waiting(video, category)).collect(),
        standing: standing.into_iter().map(Into::into).collect(),
    }))
}

fn waiting(video: VideoRow, category: Option<String>) -> Waiting {
    Waiting {
        id: video.id.to_string(),
        title: video.title,
        url: horahora_system::secrets::hide(&video.url).into_owned(),
        creator: video.creator,
        creator_id: video.creator_id,
        tags: video.tags,
        category,
        duration_ms: video.duration_ms,
        added: video.added.0,
        requests: video.requests.iter().map(ToString::to_string).collect(),
    }
}

impl From<VerdictRow> for Standing {
    fn from(row: VerdictRow) -> Self {
        Self {
            subject: row.subject,
            ruling: match row.ruling {
                Ruling::Approved => types::approvals::Ruling::Approved,
                Ruling::Refused => types::approvals::Ruling::Refused,
                Ruling::Open => types::approvals::Ruling::Open,
            },
            reason: row.reason,
            at: row.at.0,
            by: row.by.to_string(),
        }
    }
}

/// `POST /api/v1/approvals`
pub(crate) async fn judge(
    State(state): Shared,
    body: Bytes,
) -> Result<(axum::Extension<ActionText>, Json<Judged>), ApiError> {
    let said: Judgement = serde_json::from_slice(&body).map_err(|error| {
        let example = r#"{"ruling": "approved", "videos": ["niconico:sm9"]}"#;
        ApiError::bad("bad-verdict", format!("Send JSON such as {example}: {error}."))
    })?;
    let view = state.memberships.group_or_own(&said.group)?;
    let (subjects, done) = state.approvals.judge(&view.id, said).await?;
    Ok((axum::Extension(done), Json(Judged { subjects: subjects as u64 })))
}

/// `GET /api/v1/groups/{group}/rules`
pub(crate) async fn rules(
    State(state): Shared,
    Path(group): Path<String>,
) -> Result<Json<types::groups::Rules>, ApiError> {
    Ok(Json(state.memberships.group(&group)?.group.rules.clone().into()))
}

/// `POST /api/v1/groups/{group}/rules`
pub(crate) async fn set_rules(
    State(state): Shared,
    Path(group): Path<String>,
    body: Bytes,
) -> Result<Json<types::groups::Rules>, ApiError> {
    let view = state.memberships.group(&group)?;
    let asked = read(&body)?;
    let mut rules = view.group.rules.clone();
    let bad = |error: serde_json::Error| {
        let message = format!(
            "Invalid rules: {error}. `approve` and `show` must be never, new-creators or always; `categories` a list of {{\"name\", \
                \"words\"}}; `needed` a number from 1; `copies` a number from 0; `exceptions` a list of texts such as 3 tag:音MAD; \
                `off` a list of comments, danmaku, votes and views."
        );
        ApiError::bad("bad-rules", message)
    };
    if !asked["approve"].is_null() {
        rules.approve = Approve::deserialize(&asked["approve"]).map_err(bad)?;
    }
    if !asked["categories"].is_null() {
        rules.categories = Vec::<Category>::deserialize(&asked["categories"]).map_err(bad)?;
    }
    if !asked["show"].is_null() {
        rules.show = Approve::deserialize(&asked["show"]).map_err(bad)?;
    }
    if !asked["needed"].is_null() {
        let needed = u32::deserialize(&asked["needed"]).map_err(bad)?.checked_sub(1);
        rules.further = needed.ok_or_else(|| ApiError::bad("bad-rules", "`needed` must be at least 1."))?;
    }
    if !asked["copies"].is_null() {
        rules.copies = u32::deserialize(&asked["copies"]).map_err(bad)?;
    }
    if !asked["exceptions"].is_null() {
        let texts = Vec::<String>::deserialize(&asked["exceptions"]).map_err(bad)?;
        rules.exceptions = exceptions(texts.iter().map(String::as_str))?;
    }
    if !asked["off"].is_null() {
        rules.off = BTreeSet::<Talk>::deserialize(&asked["off"]).map_err(bad)?;
    }
    membership::set_rules(&state.feeds, &view.id, rules.clone()).await?;
    Ok(Json(rules.into()))
}
