//! Approval of videos, creators and tags for a group.

use horahora_accounts::Rank;
use horahora_archive::requests::{Filter, Requests, ruling};
use horahora_ledger::{catalogue::Catalogue, groups::View};
use horahora_protocol::{
    approval::{GroupBlock, Reach, Ruling, Step, Subject, Verdict},
    copying::{Exception, NoException},
    limits,
};
use horahora_sources::anthology::{PartId, Place, parts_of};
use horahora_storage::db::{Store, StoreError};
use horahora_system::{boxed, tasks::spawn_blocking};
use horahora_user_actions::services::{names::Names, visibility::Viewer};
use horahora_web::tr;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::blocks::{admins_only, survey};
use crate::{
    auth::audit::{ActionText, why},
    error::ApiError,
    schemas,
    state::NodeParts,
};

/// Default number of videos in the queue. One decision can cover twice as many.
pub const SHOWN: usize = 100;
/// Default number of rejected videos that are listed, and of decisions about creators and tags.
const STANDING: usize = 100;
/// Number of subjects that an entry of the moderation log names.
const NAMED: usize = 3;

/// Filters for the queue.
#[derive(Debug, Default, Deserialize)]
pub struct ApprovalsQuery {
    #[serde(default)]
    pub group: String,
    pub category: Option<String>,
    #[serde(default)]
    pub q: String,
    pub limit: Option<usize>,
    /// Whether to list all decisions in force instead of the latest.
    #[serde(default)]
    pub all_standing: bool,
    /// Approval step: `fetch` or `show`.
    #[serde(default)]
    pub step: String,
}

impl ApprovalsQuery {
    pub fn step(&self) -> Result<Step, ApiError> {
        step(&self.step)
    }

    pub fn max_standing(&self) -> usize {
        if self.all_standing { usize::MAX } else { STANDING }
    }

    pub fn filter(&self) -> Filter {
        let category = self.category.clone().filter(|category| category != "*");
        Filter { category, words: self.q.clone() }
    }
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Judgement {
    #[serde(default)]
    pub group: String,
    #[schema(value_type = schemas::Ruling)]
    pub ruling: String,
    #[serde(default)]
    pub videos: Vec<String>,
    #[serde(default)]
    pub creators: Vec<CreatorName>,
    #[serde(default)]
    pub tags: Vec<String>,
    #[serde(default)]
    pub reason: String,
    #[serde(default)]
    #[schema(value_type = schemas::Step)]
    pub step: String,
    #[serde(default)]
    pub earlier: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreatorName {
    pub site: String,
    pub id: String,
}

impl CreatorName {
    /// Parses `site/id`.
    pub fn of(text: &str) -> Option<Self> {
        text.split_once('/').map(|(site, id)| Self { site: site.to_owned(), id: id.to_owned() })
    }
}

/// The result of a judgement.
#[derive(Debug)]
pub struct Judged {
    pub subjects: usize,
    /// Number of the videos that the group still shows after a rejection.
    pub still_shown: u64,
    /// Number of the subjects that stay rejected after an approval or a reopening.
    pub still_rejected: u64,
    /// Whether the viewer can block them, as an admin on the node of one of the group's admins.
    pub may_block: bool,
    pub done: ActionText,
}

/// Publishes approvals and refusals.
#[derive(Debug, Clone)]
pub struct Approvals {
    catalogue: Catalogue,
    requests: Requests,
    names: Names,
}

impl Approvals {
    pub fn new(parts: &NodeParts, names: &Names) -> Self {
        Self { catalogue: parts.catalogue.clone(), requests: parts.requests.clone(), names: names.clone() }
    }

    #[boxed]
    pub async fn judge(&self, viewer: Viewer, view: &View, judgement: Judgement) -> Result<Judged, ApiError> {
        let Some(ruling) = ruling(&judgement.ruling) else {
            return Err(ApiError::bad("bad-verdict", "`ruling` must be approved, refused or open."));
        };
        let mut subjects = subjects(&judgement.videos, &judgement.creators, &judgement.tags)?;
        if ruling == Ruling::Refused {
            subjects = with_parts(&self.catalogue.store, subjects)?;
        }
        let (reason, step) = (judgement.reason.trim().to_owned(), step(&judgement.step)?);
        let (group, is_admin_node) = (view.id, self.catalogue.approvals().may_block(&view.id));
        let may_block = is_admin_node && viewer.is(Rank::Admin);
        // A verdict counts with the role of the node, so that of a moderator would replace the block.
        for subject in subjects.iter().filter(|_| is_admin_node && !may_block) {
            if self.catalogue.approvals().is_blocked(&group, subject)? {
                return Err(admins_only(view));
            }
        }
        let key = match (ruling, judgement.earlier) {
            (Ruling::Approved, false) => "did-approve",
            (Ruling::Refused, false) => "did-refuse",
            (Ruling::Open, false) => "did-reopen",
            (Ruling::Refused, true) if may_block => "did-refuse-earlier",
            (Ruling::Refused, true) => return Err(admins_only(view)),
            (_, true) => return Err(ApiError::bad("bad-verdict", "`earlier` needs the ruling refused.")),
        };
        let done = ActionText::new(|| {
            tr(key).with("what", describe_subjects(&self.names, &subjects)).with("why", why(&reason))
        });
        let mut judged =
            Judged { subjects: subjects.len(), still_shown: 0, still_rejected: 0, may_block, done };
        if judgement.earlier {
            let block = GroupBlock { v: 1, subjects, reason, reach: Reach::Everywhere, covers_earlier: true };
            self.requests.block(group, block).await?;
            return Ok(judged);
        }
        self.requests
            .judge(group, Verdict { v: 1, subjects: subjects.clone(), ruling, reason, step })
            .await?;
        if ruling == Ruling::Refused {
            let catalogue = self.catalogue.clone();
            let shown = spawn_blocking(move || survey::shown(&catalogue, &group, &subjects));
            judged.still_shown = shown.await.map_err(ApiError::ours)??;
        } else {
            for subject in &subjects {
                judged.still_rejected += u64::from(survey::is_rejected(&self.catalogue, &group, subject)?);
            }
        }
        Ok(judged)
    }
}

pub(super) fn subjects(
    videos: &[String],
    creators: &[CreatorName],
    tags: &[String],
) -> Result<Vec<Subject>, ApiError> {
    let mut subjects = Vec::new();
    for id in videos {
        let id = id
            .parse()
            .map_err(|error| ApiError::bad("bad-verdict", format!("{id} is not a video ID: {error}.")))?;
        subjects.push(Subject::Video(id));
    }
    subjects.extend(creators.iter().cloned().map(|CreatorName { site, id }| Subject::Creator { site, id }));
    subjects.extend(tags.iter().map(|tag| Subject::tag(tag)));
    Ok(subjects)
}

/// Replaces the ID of a whole video on Bilibili by those of its known parts.
fn with_parts(store: &Store, subjects: Vec<Subject>) -> Result<Vec<Subject>, StoreError> {
    let (mut all, mut parts) = (Vec::new(), Vec::new());
    for subject in subjects {
        let known = if let Subject::Video(id) = &subject
            && let Some(PartId { bvid, place: Place::Whole }) = PartId::of(id)
        {
            parts_of(store, &bvid)?
        } else {
            Vec::new()
        };
        all.extend(known.is_empty().then_some(subject));
        parts.extend(known.into_iter().map(|part| Subject::Video(part.id)));
    }
    for part in parts {
        if !all.contains(&part) {
            all.push(part);
        }
    }
    Ok(all)
}

/// The first subjects, for the moderation log.
pub(super) fn describe_subjects(names: &Names, subjects: &[Subject]) -> String {
    let name = |subject: &Subject| match subject {
        Subject::Video(id) => names.video(id),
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

/// Parses an approval step. The default is `fetch`.
fn step(name: &str) -> Result<Step, ApiError> {
    match name {
        "" | "fetch" => Ok(Step::Fetch),
        "show" => Ok(Step::Show),
        _ => Err(ApiError::bad("bad-verdict", "`step` must be fetch or show.")),
    }
}

/// Parses exceptions from a group's number of copies, such as `3 tag:piano`.
pub fn exceptions<'a>(texts: impl Iterator<Item = &'a str>) -> Result<Vec<Exception>, ApiError> {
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
