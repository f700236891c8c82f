//! Approval of videos, creators and tags for a group.

use horahora_archive::requests::{Filter, Requests, ruling};
use horahora_protocol::{
    approval::{Ruling, Step, Subject, Verdict},
    copying::{Exception, NoException},
    group::GroupId,
    limits,
};
use horahora_system::boxed;
use horahora_user_actions::services::names::Names;
use horahora_web::tr;
use serde::Deserialize;
use utoipa::ToSchema;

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
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreatorName {
    pub site: String,
    pub id: String,
}

/// Publishes approvals and refusals.
#[derive(Debug, Clone)]
pub struct Approvals {
    requests: Requests,
    names: Names,
}

impl Approvals {
    pub fn new(parts: &NodeParts, names: &Names) -> Self {
        Self { requests: parts.requests.clone(), names: names.clone() }
    }

    #[boxed]
    pub async fn judge(
        &self,
        group: &GroupId,
        judgement: Judgement,
    ) -> Result<(usize, ActionText), ApiError> {
        let Some(ruling) = ruling(&judgement.ruling) else {
            return Err(ApiError::bad("bad-verdict", "`ruling` must be approved, refused or open."));
        };
        let mut subjects = Vec::new();
        for id in &judgement.videos {
            let id = id
                .parse()
                .map_err(|error| ApiError::bad("bad-verdict", format!("{id} is not a video ID: {error}.")))?;
            subjects.push(Subject::Video(id));
        }
        let creators =
            judgement.creators.into_iter().map(|CreatorName { site, id }| Subject::Creator { site, id });
        subjects.extend(creators);
        subjects.extend(judgement.tags.iter().map(|tag| Subject::tag(tag)));
        let count = subjects.len();
        let (reason, step) = (judgement.reason.trim().to_owned(), step(&judgement.step)?);
        let key = match ruling {
            Ruling::Approved => "did-approve",
            Ruling::Refused => "did-refuse",
            Ruling::Open => "did-reopen",
        };
        let done = ActionText::new(|| {
            tr(key).with("what", self.describe_subjects(&subjects)).with("why", why(&reason))
        });
        self.requests.judge(*group, Verdict { v: 1, subjects, ruling, reason, step }).await?;
        Ok((count, done))
    }

    fn describe_subjects(&self, subjects: &[Subject]) -> String {
        let name = |subject: &Subject| match subject {
            Subject::Video(id) => self.names.video(id),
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
