//! Jobs as rows of a page, with a text about their state.

use horahora_archive::jobs::{EXTRAS, MIRROR_REVISION, PREPARE, REDO};
use horahora_ledger::{apply::requests::is_local, events::Events};
use horahora_net::claims::{Claims, JobView as Claimed};
use horahora_protocol::{NodeKey, VideoId};
use horahora_storage::tables::{Code, ENCODE, JobKey, JobRow, PACKAGE, REPAIR, State as JobState};
use horahora_system::tools::Tools;
use horahora_user_actions::{
    config::Config,
    services::{names::Names, visibility::Viewer},
};
use horahora_web::{JobRow as JobView, StateView, site_label, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{host, reason_details, reason_text, step_text, until},
    params::ROWS,
    services::{
        archiving::without_path,
        job_status::{JobStatus, job_keys},
    },
};

/// The open jobs, or only those that are running on this node or another member of the group.
pub(super) async fn job_views(
    claim_service: &Claims,
    job_status: &JobStatus,
    job_rows: &JobRows,
    viewer: Viewer,
    running_only: bool,
) -> Result<Vec<JobView>, ApiError> {
    let open = job_status.open(viewer, ROWS)?;
    let claims = claim_service.views(job_keys(&open)).await;
    let rows = open.iter().map(|job| job_view(job_rows, job, claims.get(&job.key.text())));
    let running = StateView::of(JobState::Running.name());
    Ok(rows.filter(|view| !running_only || view.state == running).collect())
}

horahora_web_services::services! {
    /// Describes the state of jobs.
    pub(crate) struct JobRows {
        config: Service<Config>,
        events: Service<Events>,
        job_status: Service<JobStatus>,
        key: Service<NodeKey>,
        names: Service<Names>,
        tools: Service<Tools>,
    }
}

/// The row of a job, with the progress on this node or on the member that is working on it.
pub(super) fn job_view(services: &JobRows, job: &JobRow, claimed: Option<&Claimed>) -> JobView {
    let elsewhere = claimed.and_then(|view| view.claimant).is_some_and(|node| node != services.key.node_id());
    let claimed = claimed.filter(|_| job.state != JobState::Running);
    let now = services.events.of(&job.key.text());
    let tools_missing = services.tools.now().is_none() && !matches!(job.key, JobKey::Keep { .. });
    let message = claimed.and_then(|view| services.job_status.explain(view));
    let doing = match (&now, &reason_text(job.code, job.reason.as_ref())) {
        _ if elsewhere => message.unwrap_or_default(),
        _ if tools_missing => tr("job-waits-tools").into(),
        (Some(now), _) => {
            tr("job-now").with("name", &services.config.name).with("doing", step_text(&now.step)).into()
        }
        (None, Some(reason)) if matches!(job.code, Some(Code::Paused | Code::Approval)) => reason.clone(),
        (None, Some(reason)) => {
            tr("job-again").with("reason", reason).with("when", until(job.not_before.0)).into()
        }
        // A job reports no step at its start, or between two steps.
        (None, None) if job.state == JobState::Running => {
            tr("job-runs").with("name", &services.config.name).into()
        }
        (None, None) => {
            services.job_status.why_paused(job).or(message).unwrap_or_else(|| tr("job-waits-worker").into())
        }
    };
    let href = job.video.as_ref().map(|video| format!("/watch/{}", video.in_path()));
    let name = services.names.link(&job.url, Some(&job.title)).ok().flatten();
    JobView {
        id: job.key.text(),
        title: without_path(name.as_ref().unwrap_or(&job.title)),
        href,
        what: description(job),
        doing,
        details: reason_details(job.code, job.reason.as_ref()).filter(|_| !elsewhere && now.is_none()),
        progress: claimed.filter(|_| elsewhere).map(|view| view.progress).or(now.map(|now| now.fraction)),
        state: StateView::of(if elsewhere { JobState::Running.name() } else { job.state.name() }),
    }
}

/// The result of an encoding job: a resolution, an audio track or preview images.
pub(super) fn rung_label(rung: &str) -> String {
    match rung.strip_prefix('v') {
        _ if rung == REDO || rung == PREPARE => tr("rung-redo").into(),
        _ if rung == PACKAGE || rung == ENCODE => tr("rung-package").into(),
        _ if rung == REPAIR => tr("rung-repair").into(),
        _ if rung == EXTRAS => tr("rung-extras").into(),
        _ if rung == MIRROR_REVISION => tr("rung-mirror").into(),
        Some(size) => match size.strip_suffix("av1") {
            Some(height) => tr("rung-av1").with("height", height).into(),
            None => format!("{size}p"),
        },
        None => tr("rung-sound").into(),
    }
}

/// The file name of a video without a site, whose ID is only a hash.
pub(super) fn file_name(video: &VideoId, url: &str) -> Option<String> {
    (video.site() == "upload").then(|| match url.strip_prefix("file:") {
        Some(path) if path.starts_with('/') => without_path(url),
        Some(name) => name.to_owned(),
        None => site_label(video.site()),
    })
}

/// The kind of a job and its source: `import, beach.mp4`.
fn description(job: &JobRow) -> String {
    let source = match &job.video {
        Some(video) => file_name(video, &job.url)
            .unwrap_or_else(|| format!("{} {}", video.site(), short(video.site_id()))),
        None if is_local(&job.url) => without_path(&job.url),
        None => host(&job.url),
    };
    let kind = match &job.key {
        JobKey::List { .. } => tr("job-listing"),
        JobKey::Capture { .. } if is_local(&job.url) => tr("job-import"),
        JobKey::Capture { .. } => tr("job-capture"),
        JobKey::Rendition { rung, .. } => tr("job-rendition").with("what", rung_label(rung)),
        JobKey::Keep { .. } => tr("job-keep"),
        JobKey::Look { .. } => tr("job-look"),
    };
    kind.with("site", source).into()
}

/// The beginning of a long ID.
fn short(id: &str) -> String {
    if id.chars().count() <= 24 {
        id.to_owned()
    } else {
        format!("{}…", id.chars().take(12).collect::<String>())
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Timestamp;

    use super::*;

    #[test]
    fn imports_show_file_names_without_paths_or_hashes() {
        let hashed = format!("upload:{}", "b8".repeat(32));
        for (id, url, expected) in [
            (hashed.as_str(), "file:///srv/My%20beach.mp4", "import, My beach.mp4"),
            (hashed.as_str(), "file:Day #1.mp4", "import, Day #1.mp4"),
            ("niconico:sm9", "file:///srv/sm9.mp4", "import, niconico sm9"),
            ("niconico:sm9", "https://www.nicovideo.jp/watch/sm9", "download, niconico sm9"),
        ] {
            let video: VideoId = id.parse().unwrap();
            let key = JobKey::Capture { video: video.clone() };
            let job = JobRow::queued(key, Some(video), url.to_owned(), String::new(), Timestamp(0));
            assert_eq!(description(&job), expected);
        }
    }
}
