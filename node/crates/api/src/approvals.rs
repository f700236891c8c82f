//! Approval of videos, and the rules of a group.

use axum::{
    Json,
    extract::{Path, Query},
};
use horahora_archive::requests::Requests;
use horahora_ledger::feeds::{Feeds, membership};
use horahora_protocol::{approval::Ruling, belonging::Vote};
use horahora_user_actions::services::visibility::VisibleVideo;
use horahora_web_services::{
    Service,
    auth::audit::ActionText,
    error::ApiError,
    schemas,
    services::{
        approvals::{self, Approvals, ApprovalsQuery, Judgement, exceptions},
        archiving::Archiving,
        memberships::Memberships,
    },
    state::viewer::CurrentViewer,
};

use crate::{
    body::Body,
    types::{
        approvals::{CreatorCount, Judged, NameCount, Standing, TagCount, Waiting},
        bodies::NewRules,
        {self},
    },
};

pub(crate) async fn queue(
    archiving: Service<Archiving>,
    memberships: Service<Memberships>,
    requests: Service<Requests>,
    CurrentViewer(viewer): CurrentViewer,
    Query(asked): Query<ApprovalsQuery>,
) -> Result<Json<types::approvals::Queue>, ApiError> {
    let view = memberships.group_or_own(&asked.group)?;
    let limit = asked.limit.unwrap_or(approvals::SHOWN).clamp(1, 1_000);
    let step = asked.step()?;
    let queue = archiving.waiting(viewer, &view.id, step, &asked.filter(), limit)?;
    let approvals = requests.approvals();
    let standing = approvals.standing(&view.id, step, asked.max_standing())?;
    let categories = queue.categories.into_iter().map(|(name, count)| NameCount { name, count });
    let creators = queue.creators.into_iter().map(|(video, count)| CreatorCount {
        site: video.id.site().to_owned(),
        id: video.creator_id.clone(),
        name: video.into_row().creator,
        count,
    });
    let tags = queue.tags.into_iter().map(|(tag, count)| TagCount { tag, count });
    Ok(Json(types::approvals::Queue {
        group: view.id.to_string(),
        step,
        needed: approvals.needed(&view.id) as u64,
        waiting: queue.waiting,
        found: queue.found,
        more: false,
        categories: categories.collect(),
        creators: creators.collect(),
        tags: tags.collect(),
        items: queue.videos.into_iter().map(|(video, category)| waiting(video, category)).collect(),
        standing: standing.into_iter().map(Into::into).collect(),
    }))
}

fn waiting(video: VisibleVideo, category: Option<String>) -> Waiting {
    let video = video.into_row();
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

impl From<Vote> for Standing {
    fn from(row: Vote) -> Self {
        Self {
            subject: row.subject,
            ruling: match row.ruling {
                Ruling::Approved => schemas::Ruling::Approved,
                Ruling::Refused => schemas::Ruling::Refused,
                Ruling::Open => schemas::Ruling::Open,
            },
            reason: row.reason,
            at: row.at.0,
            by: row.by.to_string(),
        }
    }
}

pub(crate) async fn judge(
    approvals: Service<Approvals>,
    memberships: Service<Memberships>,
    CurrentViewer(viewer): CurrentViewer,
    body: Body<Judgement>,
) -> Result<(axum::Extension<ActionText>, Json<Judged>), ApiError> {
    let said = body.read_strictly("bad-verdict")?;
    let view = memberships.group_or_own(&said.group)?;
    let approvals::Judged { subjects, still_shown, still_rejected, may_block, done } =
        approvals.judge(viewer, &view, said).await?;
    Ok((
        axum::Extension(done),
        Json(Judged { subjects: subjects as u64, still_shown, still_rejected, may_block }),
    ))
}

pub(crate) async fn rules(
    memberships: Service<Memberships>,
    Path(group): Path<String>,
) -> Result<Json<types::groups::Rules>, ApiError> {
    Ok(Json(memberships.group(&group)?.group.rules.clone().into()))
}

pub(crate) async fn set_rules(
    feeds: Service<Feeds>,
    memberships: Service<Memberships>,
    Path(group): Path<String>,
    body: Body<NewRules>,
) -> Result<Json<types::groups::Rules>, ApiError> {
    let view = memberships.group(&group)?;
    let new = body.read("bad-rules")?;
    let mut rules = view.group.rules.clone();
    rules.approve = new.approve.unwrap_or(rules.approve);
    rules.categories = new.categories.unwrap_or(rules.categories);
    rules.show = new.show.unwrap_or(rules.show);
    rules.copies = new.copies.unwrap_or(rules.copies);
    rules.off = new.off.unwrap_or(rules.off);
    if let Some(needed) = new.needed {
        rules.further = needed
            .checked_sub(1)
            .ok_or_else(|| ApiError::bad("bad-rules", "`needed` must be at least 1."))?;
    }
    if let Some(texts) = new.exceptions {
        rules.exceptions = exceptions(texts.iter().map(String::as_str))?;
    }

    membership::set_rules(&feeds, &view.id, rules.clone()).await?;
    Ok(Json(rules.into()))
}
