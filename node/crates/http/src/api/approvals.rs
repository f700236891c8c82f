//! Approval of videos, and the rules of a group.

use std::{collections::BTreeSet, sync::Arc};

use axum::{
    Json,
    extract::{Path, Query, State},
};
use bytes::Bytes;
use horahora_archive::requests::{Filter, ruling};
use horahora_ledger::{approval::VerdictRow, groups::View};
use horahora_protocol::{
    approval::{Approve, Category, Ruling, Step, Subject, Verdict},
    community::Talk,
    copying::{Exception, NoException},
    group::GroupId,
    limits,
};
use horahora_storage::tables::VideoRow;
use horahora_web::tr;
use serde::Deserialize;

use crate::{
    api::{
        read,
        types::{
            self,
            approvals::{CreatorCount, Judged, NameCount, Standing, TagCount, Waiting},
        },
    },
    auth::audit::{ActionText, why},
    error::ApiError,
    state::{AppState, Shared},
};

/// Default number of videos in the queue. One decision can cover twice as many.
pub(crate) const SHOWN: usize = 100;
/// Maximum number of decisions returned.
pub(crate) const STANDING: usize = 100;
/// Number of subjects that an entry of the moderation log names.
const NAMED: usize = 3;

/// Filters for the queue.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct ApprovalsQuery {
    #[serde(default)]
    pub(crate) group: String,
    pub(crate) category: Option<String>,
    #[serde(default)]
    pub(crate) q: String,
    pub(crate) limit: Option<usize>,
    /// Approval step: `fetch` or `show`.
    #[serde(default)]
    pub(crate) step: String,
}

/// Parses an approval step. The default is `fetch`.
fn step(name: &str) -> Result<Step, ApiError> {
    match name {
        "" | "fetch" => Ok(Step::Fetch),
        "show" => Ok(Step::Show),
        _ => Err(ApiError::bad("bad-verdict", "`step` must be fetch or show.")),
    }
}

impl ApprovalsQuery {
    pub(crate) fn step(&self) -> Result<Step, ApiError> {
        step(&self.step)
    }

    pub(crate) fn filter(&self) -> Filter {
        let category = self.category.clone().filter(|category| category != "*");
        Filter { category, words: self.q.clone() }
    }
}

/// `GET /api/v1/approvals`
pub(crate) async fn queue(
    State(state): Shared,
    Query(asked): Query<ApprovalsQuery>,
) -> Result<Json<types::approvals::Queue>, ApiError> {
    let view = state.group_or_own(&asked.group)?;
    let limit = asked.limit.unwrap_or(SHOWN).clamp(1, 1_000);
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

/// A decision about videos, creators or tags.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Judgement {
    #[serde(default)]
    pub(crate) group: String,
    pub(crate) ruling: String,
    #[serde(default)]
    pub(crate) videos: Vec<String>,
    #[serde(default)]
    pub(crate) creators: Vec<CreatorName>,
    #[serde(default)]
    pub(crate) tags: Vec<String>,
    #[serde(default)]
    pub(crate) reason: String,
    #[serde(default)]
    pub(crate) step: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CreatorName {
    pub(crate) site: String,
    pub(crate) id: String,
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
    let view = state.group_or_own(&said.group)?;
    let (subjects, done) = state.say(&view.id, said).await?;
    Ok((axum::Extension(done), Json(Judged { subjects: subjects as u64 })))
}

/// `GET /api/v1/groups/{group}/rules`
pub(crate) async fn rules(
    State(state): Shared,
    Path(group): Path<String>,
) -> Result<Json<types::groups::Rules>, ApiError> {
    Ok(Json(state.group(&group)?.group.rules.clone().into()))
}

/// `POST /api/v1/groups/{group}/rules`
pub(crate) async fn set_rules(
    State(state): Shared,
    Path(group): Path<String>,
    body: Bytes,
) -> Result<Json<types::groups::Rules>, ApiError> {
    let view = state.group(&group)?;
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
    state.feeds.set_rules(&view.id, rules.clone()).await?;
    Ok(Json(rules.into()))
}

/// Parses exceptions from a group's number of copies, such as `3 tag:piano`.
pub(crate) fn exceptions<'a>(texts: impl Iterator<Item = &'a str>) -> Result<Vec<Exception>, ApiError> {
    let texts = texts.filter(|text| !text.trim().is_empty());
    let read: Vec<Exception> = texts
        .map(|text| {
            text.parse().map_err(|error: NoException| ApiError::bad("bad-rules", format!("{error}.")))
        })
        .collect::<Result<_, _>>()?;
    if read.len() > limits::EXCEPTIONS {
        let message = format!("A group can have at most {} exceptions.", limits::EXCEPTIONS);
        return Err(ApiError::bad("bad-rules", message));
    }
    Ok(read)
}

impl AppState {
    /// The group with this id, or the node's own group if the id is empty.
    pub(crate) fn group_or_own(&self, id: &str) -> Result<Arc<View>, ApiError> {
        if id.is_empty() { self.group(&self.feeds.home().to_string()) } else { self.group(id) }
    }

    pub(crate) async fn say(
        &self,
        group: &GroupId,
        said: Judgement,
    ) -> Result<(usize, ActionText), ApiError> {
        let Some(ruling) = ruling(&said.ruling) else {
            return Err(ApiError::bad("bad-verdict", "`ruling` must be approved, refused or open."));
        };
        let mut subjects = Vec::new();
        for id in &said.videos {
            let id = id
                .parse()
                .map_err(|error| ApiError::bad("bad-verdict", format!("{id} is not a video ID: {error}.")))?;
            subjects.push(Subject::Video(id));
        }
        let creators =
            said.creators.into_iter().map(|CreatorName { site, id }| Subject::Creator { site, id });
        subjects.extend(creators);
        subjects.extend(said.tags.iter().map(|tag| Subject::tag(tag)));
        let count = subjects.len();
        let (reason, step) = (said.reason.trim().to_owned(), step(&said.step)?);
        let key = match ruling {
            Ruling::Approved => "did-approve",
            Ruling::Refused => "did-refuse",
            Ruling::Open => "did-reopen",
        };
        let done = ActionText::new(|| {
            tr(key).with("what", self.subjects_in_words(&subjects)).with("why", why(&reason))
        });
        self.requests.judge(*group, Verdict { v: 1, subjects, ruling, reason, step }).await?;
        Ok((count, done))
    }

    fn subjects_in_words(&self, subjects: &[Subject]) -> String {
        let name = |subject: &Subject| match subject {
            Subject::Video(id) => self.video_title(id),
            Subject::Creator { site, id } => format!("{site}/{id}"),
            Subject::Tag(tag) => format!("#{tag}"),
        };
        let names: Vec<_> = subjects.iter().take(NAMED).map(name).collect();
        let names = names.join(", ");
        match subjects.len().saturating_sub(NAMED) {
            0 => names,
            more => tr("did-more").with("names", names).with("n", more as u64).to_string(),
        }
    }
}
