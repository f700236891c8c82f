//! Response bodies for requests, jobs and source sites. The descriptions of types and fields are in `web/locales/api`.

use std::collections::BTreeMap;

use horahora_sources::Kind;
use horahora_storage::tables::{self, Code};
use serde::Serialize;
use utoipa::{
    PartialSchema, ToSchema,
    openapi::{ObjectBuilder, RefOr, Schema},
};

#[derive(Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum State {
    /// Not started.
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

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Stand {
    /// Its videos are downloaded.
    Active,
    /// Nothing new starts. Running downloads finish.
    Paused,
    /// Its remaining videos are no longer wanted.
    Removed,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Priority {
    /// A quarter of the usual chance.
    Low,
    /// The default.
    Usual,
    /// Four times the usual chance.
    High,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Options {
    pub(crate) follow: bool,
    pub(crate) newest: Option<u32>,
    pub(crate) since: Option<u64>,
    pub(crate) title: Option<String>,
    pub(crate) max_height: Option<u32>,
    pub(crate) max_bytes: Option<u64>,
    pub(crate) comments: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool)]
    pub(crate) media: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Priority)]
    pub(crate) priority: Option<Priority>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Request {
    pub(crate) id: String,
    pub(crate) url: String,
    pub(crate) title: Option<String>,
    pub(crate) name: Option<String>,
    pub(crate) at: u64,
    pub(crate) state: State,
    #[schema(value_type = Option<String>)]
    pub(crate) code: Option<Code>,
    pub(crate) reason: Option<String>,
    pub(crate) progress: f64,
    pub(crate) videos: Vec<String>,
    pub(crate) count: u64,
    pub(crate) counts: Counts,
    pub(crate) subscribers: u32,
    pub(crate) subscribed: bool,
    pub(crate) group: String,
    pub(crate) stand: Stand,
    pub(crate) options: Options,
    pub(crate) checked_at: Option<u64>,
    pub(crate) next_check_at: Option<u64>,
    pub(crate) next_at: Option<u64>,
    pub(crate) late: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = LeftOut)]
    pub(crate) left_out: Option<LeftOut>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct LeftOut {
    pub(crate) count: u64,
    pub(crate) first: Vec<LeftOutPart>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct LeftOutPart {
    pub(crate) name: String,
    pub(crate) reason: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Counts {
    pub(crate) done: u64,
    pub(crate) running: u64,
    pub(crate) failed: u64,
    pub(crate) waiting: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct RequestedVideo {
    pub(crate) id: String,
    pub(crate) title: String,
    pub(crate) state: State,
    #[schema(value_type = Option<String>)]
    pub(crate) code: Option<Code>,
    pub(crate) reason: Option<String>,
    pub(crate) manifest: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Inspected {
    pub(crate) url: String,
    #[schema(value_type = String)]
    pub(crate) kind: Kind,
    pub(crate) extractor: Option<String>,
    pub(crate) id: Option<String>,
    pub(crate) title: Option<String>,
    pub(crate) count: Option<u64>,
    pub(crate) archived: bool,
    pub(crate) first: Option<First>,
    pub(crate) estimate: Option<Estimate>,
    pub(crate) says: String,
}

#[derive(Debug, Clone, Copy, Serialize, ToSchema)]
pub(crate) struct First {
    pub(crate) listed: u64,
    pub(crate) archived: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Estimate {
    pub(crate) bytes: u64,
    pub(crate) seconds: u64,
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
#[derive(Debug, Serialize)]
pub(crate) struct Job {
    #[serde(flatten)]
    pub(crate) standing: JobStanding,
    /// None for a job of another node.
    #[serde(flatten)]
    pub(crate) own: Option<OwnJob>,
    /// None for a job that is not shared in a group.
    #[serde(flatten)]
    pub(crate) shared: Option<SharedJob>,
}

/// Fields that every job has.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct JobStanding {
    pub(crate) id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String)]
    pub(crate) job: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String)]
    pub(crate) subject: Option<String>,
    pub(crate) kind: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = State)]
    pub(crate) state: Option<State>,
    pub(crate) reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = f64)]
    pub(crate) progress: Option<f64>,
}

/// Details of a job on this node.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct OwnJob {
    pub(crate) title: String,
    pub(crate) video: Option<String>,
    #[schema(value_type = Option<String>)]
    pub(crate) code: Option<Code>,
    pub(crate) attempts: u64,
    pub(crate) not_before: Option<u64>,
    pub(crate) doing: Option<String>,
}

/// Assignment of a job in a group.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SharedJob {
    pub(crate) group: String,
    pub(crate) claimant: Option<String>,
    pub(crate) epoch: u64,
    pub(crate) witnessed: bool,
    pub(crate) next: Option<String>,
    pub(crate) failures: Vec<JobFailure>,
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

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct JobFailure {
    pub(crate) node: String,
    pub(crate) code: String,
    pub(crate) reason: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Rests {
    pub(crate) rests: bool,
    pub(crate) until: Option<u64>,
    pub(crate) said: bool,
    pub(crate) why: Option<String>,
    pub(crate) month: Option<Metered>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Metered {
    pub(crate) bytes: u64,
    pub(crate) most: u64,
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
            assert_eq!(json!(Options::from(options.clone())), json!(options));
        }
    }
}
