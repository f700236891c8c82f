//! The progress and the result of the last addition, which appear under the field.

use std::path::PathBuf;

use horahora_accounts::Rank;
use horahora_archive::requests::Requests;
use horahora_ledger::apply::requests::is_local;
use horahora_net::{FeedSync, Net, rendezvous::AttemptState};
use horahora_protocol::NodeId;
use horahora_sources::to_path;
use horahora_storage::tables::JobKey;
use horahora_user_actions::services::{names::Names, visibility::Viewer};
use horahora_web::{AddOutcome, NextStep, StateView, Text, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    params::ROWS,
    services::{
        archiving::{Archiving, request_id},
        file_audiences::FileAudiences,
        job_status::JobStatus,
        reply_codes::attempt_text,
    },
};
use serde::Deserialize;

use crate::{
    archive::{RequestRows, request_view},
    imported_folders,
    jobs::{JobRows, job_view},
};

/// Number of failed videos that are named.
const FAILURES: usize = 3;

/// The addition, as the query after a form names it.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Added {
    download: Option<String>,
    /// Number of links that were pasted together.
    links: String,
    /// Present if a link stayed in the household because of its secret.
    secret: Option<String>,
    node: String,
    suggested: Option<String>,
}

horahora_web_services::services! {
    /// Describes what became of the last addition.
    pub(crate) struct Outcomes {
        archiving: Service<Archiving>,
        file_audiences: Service<FileAudiences>,
        job_status: Service<JobStatus>,
        names: Service<Names>,
        net: Service<Net>,
        requests: Service<Requests>,
        sync: Service<FeedSync>,
        job_rows: JobRows,
        request_rows: RequestRows,
    }
}

pub(super) fn view(
    services: &Outcomes,
    viewer: Viewer,
    added: &Added,
) -> Result<Option<AddOutcome>, ApiError> {
    if let Some(id) = &added.download {
        let mut outcome = download(services, viewer, id, added.links.parse().unwrap_or(1))?;
        if added.secret.is_some() {
            outcome.lines.insert(0, tr("adding-secret-link").into());
            outcome.refresh = outcome.refresh.map(|path| format!("{path}&secret=1"));
        }
        return Ok(Some(outcome));
    }
    if added.suggested.is_some() {
        return Ok(Some(AddOutcome {
            title: tr("adding-suggested").into(),
            state: StateView::of("waiting"),
            steps: vec![step(tr("suggested-links"), "/suggested-links")],
            ..AddOutcome::default()
        }));
    }
    Ok(added.node.parse().ok().filter(|_| viewer.is(Rank::Admin)).map(|node| connection(services, node)))
}

fn download(services: &Outcomes, viewer: Viewer, id: &str, links: usize) -> Result<AddOutcome, ApiError> {
    let id = request_id(id)?;
    let request = services.archiving.request(viewer, &id)?;
    let row = request_view(&services.request_rows, &request, viewer, FAILURES)?;
    let is_open = !request.state.ended();
    let mut lines = Vec::new();
    if request.count > 1 {
        let counts = tr("adding-counts")
            .with("done", request.counts.archived())
            .with("all", request.count)
            .with("failed", request.counts.failures());
        lines.push(counts.into());
        let deleted = request.counts.deleted;
        lines.extend((deleted > 0).then(|| tr("count-deleted").with("n", deleted).into()));
    }
    if is_open && row.reason.is_none() {
        let job = services.job_status.open(viewer, ROWS)?.into_iter().find(|job| match &job.key {
            JobKey::List { request, .. } => *request == id,
            _ => {
                request.count == 1
                    && job.video.as_ref().is_some_and(|video| request.videos.contains(&video.to_string()))
            }
        });
        lines.extend(job.map(|job| job_view(&services.job_rows, &job, None).doing));
    }
    lines.extend(row.reason);
    let mut steps: Vec<_> = row.step.into_iter().chain(row.find).collect();
    let mut details = row.details;
    for video in row.missing {
        lines.push(format!("{}: {}", video.title, video.why));
        details = details.or(video.details);
        if steps.is_empty() {
            steps.extend(video.step);
        }
    }
    if is_local(&request.url) {
        if let Some(audience) = services.requests.import_audience(&id)? {
            lines.push(
                tr("adding-visible-to").with("audience", services.file_audiences.label(audience)).into(),
            );
        }
        let dir: PathBuf = to_path(request.url.clone()).components().collect();
        let exposed = if viewer.is(Rank::Admin) { services.file_audiences.count_exposed(&dir)? } else { 0 };
        if exposed > 0 {
            lines.push(tr("folders-exposed").with("n", exposed).into());
            steps.insert(0, step(tr("health-exposed"), imported_folders::ADDRESS));
        }
        let is_watched = services.requests.watches(&dir, None)?;
        lines.extend(is_watched.then(|| tr("adding-later-said").into()));
        if is_open {
            lines.push(tr("adding-import-continues").into());
        } else if !is_watched {
            lines.push(tr("adding-import-again").into());
        }
    }
    steps.push(step(tr("adding-details"), &format!("/archive/{id}")));
    if links > 1 {
        steps.push(step(tr("adding-all-links").with("n", links), "/downloads"));
    }
    Ok(AddOutcome {
        title: row.title,
        href: row.href,
        state: row.state,
        progress: is_open.then_some(request.progress),
        lines,
        details,
        steps,
        refresh: is_open.then(|| format!("/add?download={id}&links={links}")),
    })
}

fn connection(services: &Outcomes, node: NodeId) -> AddOutcome {
    let is_connected = services.net.peers().contains_key(&node);
    let attempt = services.sync.rendezvous().attempts().into_iter().find(|attempt| attempt.node == node);
    let (status, line) = match attempt.map(|attempt| attempt.state) {
        _ if is_connected => ("done", tr("adding-connected")),
        Some(failed @ AttemptState::Failed(_)) => ("failed", attempt_text(failed)),
        Some(AttemptState::Connecting) => ("running", attempt_text(AttemptState::Connecting)),
        _ => ("waiting", tr("adding-connecting")),
    };
    AddOutcome {
        title: services.names.node(&node),
        state: StateView::of(status),
        lines: vec![line.into()],
        steps: vec![step(tr("adding-details"), "/friends/connections")],
        refresh: (!is_connected).then(|| format!("/add?node={node}")),
        ..AddOutcome::default()
    }
}

fn step(text: Text, href: &str) -> NextStep {
    NextStep { text: text.into(), href: href.to_owned() }
}
