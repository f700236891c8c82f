//! Jobs of this node, and jobs of other members of its groups.

use axum::{Json, extract::State};
use horahora_net::claims::JobView as Claimed;
use horahora_protocol::NodeId;
use horahora_storage::tables::{JobKey, JobRow, State as Stand};
use horahora_web::tr;

use crate::{
    api::{
        LARGEST_PAGE,
        requests::without_path,
        types::{
            Items,
            requests::{self, Job, JobFailure, JobStanding, OwnJob, SharedJob},
        },
    },
    error::ApiError,
    format::{translated, without_folders},
    state::{AppState, Shared, viewer::Viewer},
};

/// `GET /api/v1/jobs`: open jobs.
pub(crate) async fn jobs(State(state): Shared, viewer: Viewer) -> Result<Json<Items<Job>>, ApiError> {
    let open = state.open_jobs(viewer, LARGEST_PAGE)?;
    let mut views = state.claims.views(names(&open)).await;
    let mut item = |row: &JobRow| {
        let mut job = state.listed_job(state.job(row), views.remove(&row.key.text()).as_ref());
        if job.standing.state == Some(requests::State::Queued)
            && let Some(why) = state.closed_to(row)
        {
            job.standing.reason = Some(why);
        }
        job
    };
    let mut items: Vec<_> = open.iter().map(&mut item).collect();
    // Jobs that only other members have.
    views.retain(|_, view| view.claimant.is_some() && state.shows_group(viewer, &view.group));
    items.extend(views.values().map(|view| {
        let standing = JobStanding { id: view.job.clone(), ..JobStanding::default() };
        state.listed_job(Job { standing, own: None, shared: None }, Some(view))
    }));
    Ok(Json(Items { items }))
}

impl AppState {
    /// Adds the parts of the job's id, and its assignment in the group.
    fn listed_job(&self, mut job: Job, view: Option<&Claimed>) -> Job {
        let standing = &mut job.standing;
        let (kind, subject) = standing.id.split_once('/').unwrap_or((&standing.id, ""));
        (standing.kind, standing.subject) = (kind.to_owned(), Some(subject.to_owned()));
        standing.job = Some(standing.id.clone());
        let Some(view) = view else { return job };
        if view.claimant.is_some_and(|node| node != self.key.node_id()) {
            (standing.state, standing.progress) = (Some(requests::State::Running), Some(view.progress));
        }
        if standing.reason.is_none() {
            standing.reason = self.why(view);
        }
        let failure = |(node, code, reason): &(NodeId, String, String)| JobFailure {
            node: node.to_string(),
            code: code.clone(),
            reason: without_folders(reason),
        };
        job.shared = Some(SharedJob {
            group: view.group.to_string(),
            claimant: view.claimant.map(|node| node.to_string()),
            epoch: view.epoch.into(),
            witnessed: view.witnessed,
            next: view.next.map(|node| node.to_string()),
            failures: view.failures.iter().map(failure).collect(),
        });
        job
    }

    /// The reason why this node cannot start a queued job now: its site is paused.
    pub(crate) fn closed_to(&self, job: &JobRow) -> Option<String> {
        let asks = matches!(job.key, JobKey::List { .. } | JobKey::Capture { .. } | JobKey::Look { .. });
        let closed = (asks && job.state == Stand::Queued).then(|| self.jobs.closed(&job.url)).flatten()?;
        Some(translated(&without_folders(&closed.why.reason)))
    }

    /// Explains the state of a job for users: who works on it, and which members failed.
    pub(crate) fn why(&self, view: &Claimed) -> Option<String> {
        let name = |node: &NodeId| {
            let known = self.catalogue.name(node).ok().flatten();
            if *node == self.key.node_id() {
                tr("job-this-node").into()
            } else {
                known.unwrap_or_else(|| node.to_string())
            }
        };
        let failed = |(node, _, reason): &(NodeId, String, String)| {
            format!("{}: {}", name(node), translated(&without_folders(reason)))
        };
        let failed: Vec<_> = view.failures.iter().map(failed).collect();
        let said = match (view.claimant, view.place) {
            (Some(node), _) if node == self.key.node_id() => None,
            (Some(node), _) => {
                Some(tr("job-does").with("name", name(&node)).with("far", progress_text(view)).into())
            }
            (None, "delivered") => Some(tr("job-delivered").into()),
            (None, "expired") => Some(tr("job-expired").into()),
            (None, _) if view.job.starts_with("rendition/") && self.jobs.encoders() == 0 => {
                Some(tr("job-no-encoders").into())
            }
            (None, _) => view.next.map(|node| tr("job-suits").with("name", name(&node)).into()),
        };
        let all: Vec<_> = said.into_iter().chain(failed).collect();
        (!all.is_empty()).then(|| all.join(" "))
    }

    /// Converts a job of this node.
    pub(super) fn job(&self, job: &JobRow) -> Job {
        let now = self.live.of(&job.key.text());
        let kind = match job.key {
            JobKey::List { .. } => "list",
            JobKey::Capture { .. } => "capture",
            JobKey::Rendition { .. } => "rendition",
            JobKey::Keep { .. } => "keep",
            JobKey::Look { .. } => "look",
        };
        let standing = JobStanding {
            id: job.key.text(),
            kind: kind.to_owned(),
            state: Some(job.state.into()),
            reason: job.reason.as_deref().map(without_folders),
            progress: Some(now.as_ref().map_or(0.0, |now| now.fraction)),
            ..JobStanding::default()
        };
        let own = OwnJob {
            title: without_path(&job.title),
            video: job.video.as_ref().map(ToString::to_string),
            code: job.code,
            attempts: job.attempts.into(),
            not_before: (job.state == Stand::Waiting).then_some(job.not_before.0),
            doing: now.map(|now| now.doing),
        };
        Job { standing, own: Some(own), shared: None }
    }

    /// Open jobs that the viewer may see.
    pub(crate) fn open_jobs(&self, viewer: Viewer, limit: usize) -> Result<Vec<JobRow>, ApiError> {
        let mut jobs = self.jobs.open_jobs(limit)?;
        jobs.retain(|job| self.shows_job(viewer, job).unwrap_or(false));
        Ok(jobs)
    }
}

pub(crate) fn names(jobs: &[JobRow]) -> Vec<String> {
    jobs.iter().map(|job| job.key.text()).collect()
}

/// Progress and estimated remaining time of another member's job, if known.
fn progress_text(view: &Claimed) -> String {
    let left = view.since_ms as f64 / 60_000.0 * (1.0 - view.progress) / view.progress.max(0.001);
    let percent = format!("{:.0}", view.progress * 100.0);
    match view.progress {
        done if done < 0.01 => String::new(),
        done if done < 0.05 => tr("job-far").with("percent", percent).into(),
        _ if left < 1.0 => tr("job-far-soon").with("percent", percent).into(),
        _ => tr("job-far-left").with("percent", percent).with("minutes", format!("{left:.0}")).into(),
    }
}
