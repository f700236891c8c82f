//! Response bodies for requests, jobs and source sites. The descriptions of types and fields are in `web/locales/api`.

use std::collections::BTreeMap;

use horahora_sources::Kind;
use horahora_storage::tables::{
    Code, {self},
};
use horahora_web_services::services::{completeness::Completeness, space_check::Shortage};
use serde::{Deserialize, Serialize};
use utoipa::{
    PartialSchema, ToSchema,
    openapi::{ObjectBuilder, RefOr, Schema},
};

#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// Not started.
    #[default]
    Queued,
    /// In progress.
    Running,
    /// Retried automatically.
    Waiting,
    /// Stopped until the node's admin acts.
    NeedsOperator,
    /// Complete.
    Done,
    /// Given up.
    Failed,
    /// No longer on the original site.
    Gone,
    /// Skipped: it cannot be archived or is not wanted.
    Refused,
}

impl From<tables::State> for State {
    fn from(state: tables::State) -> Self {
        match state {
            tables::State::Queued => Self::Queued,
            tables::State::Running => Self::Running,
            tables::State::Waiting => Self::Waiting,
            tables::State::NeedsOperator => Self::NeedsOperator,
            tables::State::Done => Self::Done,
            tables::State::Failed => Self::Failed,
            tables::State::Gone => Self::Gone,
            tables::State::Refused => Self::Refused,
        }
    }
}

#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Stand {
    /// Its videos are downloaded.
    #[default]
    Active,
    /// Nothing new starts. Running downloads finish.
    Paused,
    /// Its remaining videos are no longer wanted.
    Removed,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Priority {
    /// A quarter of the usual chance.
    Low,
    /// The default.
    Usual,
    /// Four times the usual chance.
    High,
}

#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Options {
    pub follow: bool,
    pub newest: Option<u32>,
    pub since: Option<u64>,
    pub title: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = u32)]
    pub min_length_s: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = u32)]
    pub max_length_s: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Vec<String>)]
    pub without_tags: Option<Vec<String>>,
    pub max_height: Option<u32>,
    pub max_bytes: Option<u64>,
    pub comments: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool)]
    pub media: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Priority)]
    pub priority: Option<Priority>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Requested {
    pub id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String)]
    pub notice: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Request {
    pub id: String,
    pub url: String,
    pub title: Option<String>,
    pub name: Option<String>,
    pub at: u64,
    pub state: State,
    #[schema(value_type = Option<String>)]
    pub code: Option<Code>,
    pub reason: Option<String>,
    pub progress: f64,
    pub videos: Vec<String>,
    pub count: u64,
    pub counts: Counts,
    #[serde(default)]
    pub filtered: u64,
    #[serde(default)]
    pub deleted: bool,
    pub completeness: Option<Completeness>,
    pub subscribers: u32,
    pub subscribed: bool,
    pub group: String,
    pub stand: Stand,
    pub options: Options,
    pub checked_at: Option<u64>,
    pub next_check_at: Option<u64>,
    pub next_at: Option<u64>,
    pub late: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = LeftOut)]
    pub left_out: Option<LeftOut>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = ImportProgress)]
    pub import: Option<ImportProgress>,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize, ToSchema)]
pub struct ImportProgress {
    pub listed: u64,
    pub bytes_left: u64,
    pub seconds_left: Option<u64>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct LeftOut {
    pub count: u64,
    pub first: Vec<LeftOutPart>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct LeftOutPart {
    pub name: String,
    pub reason: String,
}

#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Counts {
    pub done: u64,
    #[serde(default)]
    pub deleted: u64,
    pub running: u64,
    pub failed: u64,
    #[serde(default)]
    pub skipped: u64,
    pub waiting: u64,
}

impl Counts {
    /// Number of the videos that are done and not deleted.
    #[must_use]
    pub fn archived(&self) -> u64 {
        self.done.saturating_sub(self.deleted)
    }

    /// Number of the videos that are wanted and could not be archived.
    #[must_use]
    pub fn failures(&self) -> u64 {
        self.failed.saturating_sub(self.skipped)
    }
}

#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct RequestedVideo {
    #[serde(default)]
    pub deleted: bool,
    #[serde(default)]
    pub rejection: Option<String>,
    #[serde(default)]
    pub visibility: String,
    pub id: String,
    pub title: String,
    pub state: State,
    #[schema(value_type = Option<String>)]
    pub code: Option<Code>,
    pub reason: Option<String>,
    pub manifest: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Inspected {
    pub url: String,
    #[schema(value_type = String)]
    pub kind: Kind,
    pub extractor: Option<String>,
    pub id: Option<String>,
    pub title: Option<String>,
    pub count: Option<u64>,
    pub archived: bool,
    pub first: Option<First>,
    pub estimate: Option<Estimate>,
    pub says: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct SpaceEstimate {
    pub shortage: Option<Shortage>,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize, ToSchema)]
pub struct First {
    pub listed: u64,
    pub archived: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Estimate {
    pub bytes: u64,
    pub seconds: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Site {
    pub(crate) site: String,
    pub(crate) requests_minute: u64,
    pub(crate) requests_per_minute: Option<u32>,
    pub(crate) requests_today: u64,
    pub(crate) requests_per_day: Option<u64>,
    pub(crate) bytes_today: u64,
    pub(crate) bytes_per_day: Option<u64>,
    pub(crate) hours: Option<String>,
    pub(crate) closed_until: Option<u64>,
    #[schema(value_type = Option<String>)]
    pub(crate) code: Option<Code>,
    pub(crate) reason: Option<String>,
    pub(crate) cookies: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SiteTest {
    pub(crate) site: String,
    pub(crate) url: String,
    pub(crate) ok: bool,
    pub(crate) steps: Vec<SiteTestStep>,
    pub(crate) warnings: Vec<String>,
    pub(crate) settings: BTreeMap<String, String>,
    pub(crate) versions: BTreeMap<String, String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SiteTestStep {
    pub(crate) step: String,
    pub(crate) state: String,
    #[schema(value_type = Option<String>)]
    pub(crate) code: Option<Code>,
    pub(crate) message: String,
}

/// A job, with the details that this node and its groups have.
#[derive(Debug, Serialize, Deserialize)]
pub struct Job {
    #[serde(flatten)]
    pub standing: JobStanding,
    /// None for a job of another node.
    #[serde(flatten)]
    pub own: Option<OwnJob>,
    /// None for a job that is not shared in a group.
    #[serde(flatten)]
    pub shared: Option<SharedJob>,
}

/// Fields that every job has.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct JobStanding {
    pub id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String)]
    pub subject: Option<String>,
    pub kind: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = State)]
    pub state: Option<State>,
    pub reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = f64)]
    pub progress: Option<f64>,
}

/// Details of a job on this node.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct OwnJob {
    pub title: String,
    pub video: Option<String>,
    #[schema(value_type = Option<String>)]
    pub code: Option<Code>,
    pub attempts: u64,
    pub not_before: Option<u64>,
    pub doing: Option<String>,
}

/// Assignment of a job in a group.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct SharedJob {
    pub group: String,
    pub claimant: Option<String>,
    pub epoch: u64,
    pub witnessed: bool,
    pub next: Option<String>,
    pub failures: Vec<JobFailure>,
}

impl PartialSchema for Job {
    /// One object with the properties of all three parts, as serde writes it.
    fn schema() -> RefOr<Schema> {
        let mut job = ObjectBuilder::new();
        for part in [JobStanding::schema(), OwnJob::schema(), SharedJob::schema()] {
            if let RefOr::T(Schema::Object(part)) = part {
                job = part.properties.into_iter().fold(job, |job, (name, schema)| job.property(name, schema));
            }
        }
        Schema::Object(job.build()).into()
    }
}

impl ToSchema for Job {
    fn schemas(all: &mut Vec<(String, RefOr<Schema>)>) {
        JobStanding::schemas(all);
        OwnJob::schemas(all);
        SharedJob::schemas(all);
    }
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct JobFailure {
    pub node: String,
    pub code: String,
    pub reason: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Rests {
    pub rests: bool,
    pub until: Option<u64>,
    pub said: bool,
    pub why: Option<String>,
    pub month: Option<Metered>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Metered {
    pub bytes: u64,
    pub most: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Report {
    pub(crate) entries: u64,
    pub(crate) manifests: u64,
    pub(crate) blobs: u64,
    pub(crate) bytes: u64,
    pub(crate) strays: u64,
    pub(crate) problems: Vec<String>,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_job_is_one_object_without_unknown_parts() {
        let standing =
            || JobStanding { id: "look/a:1".into(), kind: "look".into(), ..JobStanding::default() };
        let mut job = Job { standing: standing(), own: None, shared: None };
        let named = json!({ "id": "look/a:1", "kind": "look", "reason": null });
        assert_eq!(json!(job), named);
        job.shared = Some(SharedJob {
            group: "g".to_owned(),
            claimant: None,
            epoch: 2,
            witnessed: true,
            next: None,
            failures: Vec::new(),
        });
        let shared = json!({
            "id": "look/a:1", "kind": "look", "reason": null,
            "group": "g", "claimant": null, "epoch": 2, "witnessed": true, "next": null, "failures": [],
        });
        assert_eq!(json!(job), shared);
    }

    #[test]
    fn default_options_are_omitted() {
        let usual = horahora_protocol::request::Options::default();
        let other = horahora_protocol::request::Options {
            media: !usual.media,
            priority: horahora_protocol::request::Priority::High,
            ..usual.clone()
        };
        for options in [usual, other] {
            let all =
                horahora_protocol::filter::FilteredOptions { options: options.clone(), ..Default::default() };
            assert_eq!(json!(Options::from(all)), json!(options));
        }
    }
}
