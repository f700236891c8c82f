//! The safety of the archive and of single videos.

use axum::{Json, http::StatusCode};
use horahora_archive::safety::{Pending, SafetyState, undecided::Cause};
use horahora_net::Net;
use horahora_protocol::{NodeId, NodeKey, VideoId};
use horahora_replication::copies::Planner;
use horahora_user_actions::services::{
    names::Names,
    visibility::{Viewer, VisibilityRules},
};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        copies::{Copies, disk_advice},
        file_versions::FileVersions,
        remedy::{Remedies, Remedy, overwritten_texts, pending_texts},
        videos::unknown_video,
    },
    state::viewer::CurrentViewer,
};
use serde::Deserialize;

use crate::types::safety::{
    ArchiveSafety, NamedVideo, OverwrittenVideos, PendingCount, RemainingCopies, SafetyCount, SafetyDecision,
    SoleCopies, UndecidedVideo,
};

/// Maximum number of overwritten videos that are named.
const MAX_EXAMPLES: usize = 8;

/// The parameter `safety` of lists of videos.
#[derive(Debug, Deserialize)]
pub(crate) struct SafetyFilter {
    safety: Option<String>,
}

impl SafetyFilter {
    pub(crate) fn read(&self) -> Result<Option<SafetyState>, ApiError> {
        let wrong = |()| ApiError::bad("bad-safety", "`safety` must be lost, last-copy, too-few or safe.");
        self.safety.as_deref().filter(|name| !name.is_empty()).map(str::parse).transpose().map_err(wrong)
    }
}

horahora_web_services::services! {
    /// Describes the safety of the whole archive.
    pub(crate) struct SafetyReport {
        copies: Service<Copies>,
        file_versions: Service<FileVersions>,
        key: Service<NodeKey>,
        planner: Service<Planner>,
        names: Service<Names>,
        net: Service<Net>,
        remedies: Remedies,
        visibility: Service<VisibilityRules>,
    }
}

pub(crate) async fn api(
    report: SafetyReport,
    CurrentViewer(viewer): CurrentViewer,
) -> Result<Json<ArchiveSafety>, ApiError> {
    let summary = report.copies.summary().await?;
    let mut states = Vec::new();
    for safety in SafetyState::ALL {
        states.push(SafetyCount {
            state: safety.name().to_owned(),
            videos: summary.count(safety),
            advice: Remedy::for_state(&report.remedies, &summary, safety)
                .await?
                .map(|remedy| remedy.advice().into()),
            examples: named(&report.visibility, viewer, summary.examples(safety)),
        });
    }
    let pending =
        Pending::ALL.into_iter().filter(|reason| summary.pending.count(*reason) > 0).map(|reason| {
            let videos = summary.pending.count(reason);
            let (message, advice) = pending_texts(reason, videos);
            PendingCount {
                reason: reason.name().to_owned(),
                videos,
                message: message.into(),
                advice: advice.into(),
            }
        });
    let peers = report.net.peers();
    let member = |node: NodeId| SoleCopies {
        node: node.to_string(),
        name: report.names.reported(&node),
        connected: node == report.key.node_id() || peers.contains_key(&node),
        only_here: summary.only_on.get(&node).copied().unwrap_or(0),
    };
    let members = report.copies.members().await.into_iter().map(member).collect();
    let remaining = report.planner.remaining();
    let copying = remaining.iter().map(|one| RemainingCopies {
        node: one.node.to_string(),
        videos: one.videos,
        bytes: one.bytes,
        seconds: one.time.map(|time| time.ms / 1000),
        provisional: one.time.is_none_or(|time| time.is_provisional),
        message: report.copies.remaining_text(one),
    });
    Ok(Json(ArchiveSafety {
        states,
        pending: pending.collect(),
        total: summary.total(),
        deleted: summary.deleted,
        rescued: summary.rescued,
        encrypted: summary.encrypted,
        restoring: summary.restoring,
        leftovers: summary.leftovers.0,
        unsent_changes: report.copies.unsent_changes()?,
        awaited_groups: report.copies.awaited_groups(),
        needs_backup_file: report.copies.needs_backup_file()?,
        overwritten: overwritten(&report.file_versions, &report.visibility, viewer)?,
        undecided: undecided(&report.copies, viewer).await?,
        members,
        copying: copying.collect(),
        copying_advice: disk_advice(&remaining),
    }))
}

pub(crate) async fn decide(
    copies: Service<Copies>,
    CurrentViewer(viewer): CurrentViewer,
    Json(body): Json<SafetyDecision>,
) -> Result<StatusCode, ApiError> {
    let videos = body.videos.iter().map(|id| id.parse().map_err(|_| unknown_video()));
    copies.decide(viewer, &videos.collect::<Result<Vec<_>, _>>()?, body.get_back).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn undecided(copies: &Copies, viewer: Viewer) -> Result<Vec<UndecidedVideo>, ApiError> {
    let mut videos = Vec::new();
    for one in copies.undecided(viewer).await? {
        let (cause, nodes) = match &one.cause {
            Cause::Deleted(nodes) => ("deleted", nodes),
            Cause::Void(copy) => ("void", &copy.holders),
        };
        videos.push(UndecidedVideo {
            id: one.video.to_string(),
            group: one.group.to_string(),
            cause: cause.to_owned(),
            nodes: nodes.iter().map(ToString::to_string).collect(),
            may_decide: one.may_decide,
            message: copies.undecided_text(&one)?,
            title: one.title,
        });
    }
    Ok(videos)
}

fn overwritten(
    file_versions: &FileVersions,
    visibility: &VisibilityRules,
    viewer: Viewer,
) -> Result<Option<OverwrittenVideos>, ApiError> {
    let mut lost = file_versions.waiting()?;
    lost.retain(|one| one.has_lost_version);
    let (message, advice) = overwritten_texts(lost.len());
    Ok((!lost.is_empty()).then(|| OverwrittenVideos {
        videos: lost.len() as u64,
        message: message.into(),
        advice: advice.into(),
        examples: named(visibility, viewer, lost.iter().take(MAX_EXAMPLES).map(|one| &one.video)),
    }))
}

pub(crate) fn named<'a>(
    visibility: &VisibilityRules,
    viewer: Viewer,
    videos: impl IntoIterator<Item = &'a VideoId>,
) -> Vec<NamedVideo> {
    let visible = videos.into_iter().filter_map(|id| visibility.video(viewer, id).ok()?);
    visible.map(|video| NamedVideo { id: video.id.to_string(), title: video.into_row().title }).collect()
}
