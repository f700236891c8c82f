//! Jobs of this node, and jobs of other members of its groups.

use axum::Json;
use horahora_ledger::events::Events;
use horahora_net::claims::{Claims, JobView as Claimed};
use horahora_protocol::{NodeId, NodeKey};
use horahora_storage::tables::{JobKey, JobRow, State as Stand};
use horahora_user_actions::services::visibility::VisibilityRules;
use horahora_web_services::{
    Service,
    error::ApiError,
    format::without_folders,
    params::LARGEST_PAGE,
    services::{
        archiving::without_path,
        job_status::{JobStatus, job_keys},
    },
    state::viewer::CurrentViewer,
};

use crate::types::{
    Items,
    requests::{
        Job, JobFailure, JobStanding, OwnJob, SharedJob, {self},
    },
};

horahora_web_services::services! {
    /// Lists the jobs of this node and of other members.
    pub(crate) struct JobList {
        claims: Service<Claims>,
        events: Service<Events>,
        job_status: Service<JobStatus>,
        key: Service<NodeKey>,
        visibility: Service<VisibilityRules>,
    }
}

/// Open jobs.
pub(crate) async fn jobs(
    job_list: JobList,
    CurrentViewer(viewer): CurrentViewer,
) -> Result<Json<Items<Job>>, ApiError> {
    let open = job_list.job_status.open(viewer, LARGEST_PAGE)?;
    let mut views = job_list.claims.views(job_keys(&open)).await;
    let mut item = |row: &JobRow| {
        let mut job = listed_job(
            &job_list.job_status,
            &job_list.key,
            job_response(&job_list.events, row),
            views.remove(&row.key.text()).as_ref(),
        );
        if job.standing.state == Some(requests::State::Queued)
            && let Some(why) = job_list.job_status.why_paused(row)
        {
            job.standing.reason = Some(why);
        }
        job
    };
    let mut items: Vec<_> = open.iter().map(&mut item).collect();
    // Jobs that only other members have.
    views.retain(|_, view| {
        view.claimant.is_some()
            && job_list.visibility.shows_group(viewer, &view.group)
            && !job_list.visibility.conceals_job(viewer, &view.job)
    });
    items.extend(views.values().map(|view| {
        let standing = JobStanding { id: view.job.clone(), ..JobStanding::default() };
        listed_job(&job_list.job_status, &job_list.key, Job { standing, own: None, shared: None }, Some(view))
    }));
    Ok(Json(Items { items }))
}

/// Adds the parts of the job's id, and its assignment in the group.
fn listed_job(job_status: &JobStatus, key: &NodeKey, mut job: Job, view: Option<&Claimed>) -> Job {
    let standing = &mut job.standing;
    let (kind, subject) = standing.id.split_once('/').unwrap_or((&standing.id, ""));
    (standing.kind, standing.subject) = (kind.to_owned(), Some(subject.to_owned()));
    let Some(view) = view else { return job };
    if view.claimant.is_some_and(|node| node != key.node_id()) {
        (standing.state, standing.progress) = (Some(requests::State::Running), Some(view.progress));
    }
    if standing.reason.is_none() {
        standing.reason = job_status.explain(view);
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

/// Converts a job of this node.
pub(super) fn job_response(events: &Events, job: &JobRow) -> Job {
    let now = events.of(&job.key.text());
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
        doing: now.map(|now| now.step.to_string()),
    };
    Job { standing, own: Some(own), shared: None }
}
