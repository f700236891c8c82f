//! The safety of the archive, and the action that helps a video that is not safe.

use std::{collections::BTreeSet, sync::Arc};

use axum::{Json, extract::State};
use horahora_archive::safety::{Assessment, SafetyState, Summary};
use horahora_ledger::{catalogue::Version, groups::View};
use horahora_protocol::{NodeId, VideoId, group::Role};
use horahora_storage::tables::{State as JobState, VideoRow};
use horahora_web::{Text, tr};
use serde::Deserialize;
use tokio::task::spawn_blocking;

use crate::{
    api::types::safety::{ArchiveSafety, NamedVideo, SafetyCount, SoleCopies},
    error::ApiError,
    format::{date, duration},
    state::{AppState, Shared, viewer::Viewer},
};

/// The action that makes a video safer.
#[derive(Debug, Clone)]
pub(crate) enum Remedy {
    /// Its site may still offer it.
    Download,
    /// Only a file or a former member can bring it back.
    FindFile,
    /// The disk of this node is missing.
    MountDisk,
    /// It is in no group with other members, and this node has joined none.
    CreateGroup,
    /// It is in no group with other members, but this node has joined one.
    AddToGroup(Arc<View>),
    /// Its group keeps no copies.
    KeepTwoCopies(Arc<View>),
    /// Its group has fewer available members than it wants copies.
    Invite(Arc<View>),
    /// This node has no copy.
    KeepHere,
    /// Other members are to copy it.
    Wait,
}

impl Remedy {
    /// Chooses the action for a video that is not safe.
    pub(crate) async fn of(state: &AppState, video: &VideoRow, assessment: &Assessment) -> Self {
        let (copies, joined) = (assessment.worst(), state.joined_groups().await);
        let group = joined.iter().find(|view| copies.version.groups.contains(&view.id)).cloned();
        let census = state.jobs.safety().census();
        let me = state.key.node_id();
        let available = |view: &View| {
            view.group.members.keys().filter(|node| **node == me || census.counts(&view.id, node)).count()
        };
        let is_unavailable = matches!(video.state, JobState::Gone | JobState::Refused);
        match group {
            _ if state.config.space.missing().is_some() => Self::MountDisk,
            _ if copies.holders.is_empty() && copies.on_site && !is_unavailable => Self::Download,
            _ if copies.holders.is_empty() => Self::FindFile,
            Some(view) if !view.group.rules.wants_copies() && view.group.role(&me) == Some(Role::Admin) => {
                Self::KeepTwoCopies(view)
            }
            _ if !copies.holders.contains(&me) => Self::KeepHere,
            Some(view) if !view.group.rules.wants_copies() => Self::KeepTwoCopies(view),
            Some(view) if available(&view) < copies.wanted => Self::Invite(view),
            Some(_) => Self::Wait,
            None => {
                let private = joined.iter().find(|view| !view.group.public);
                let public =
                    joined.first().filter(|_| !state.jobs.audience().is_personal(video).unwrap_or(true));
                private.or(public).cloned().map_or(Self::CreateGroup, Self::AddToGroup)
            }
        }
    }

    /// The action for the videos in a state, judged by the first of them.
    pub(crate) async fn for_state(
        state: &AppState,
        summary: &Summary,
        safety: SafetyState,
    ) -> Result<Option<Self>, ApiError> {
        let mut chosen = None;
        for id in summary.examples(safety).iter().filter(|_| safety != SafetyState::Safe) {
            let Some(video) = state.catalogue.video(id)? else { continue };
            let Some(assessment) = state.jobs.safety().assess(&video)? else { continue };
            // Prefer something that the user can do.
            if matches!(chosen, None | Some(Self::Wait | Self::FindFile)) {
                chosen = Some(Self::of(state, &video, &assessment).await);
            }
        }
        Ok(chosen)
    }

    /// The advice as a sentence.
    pub(crate) fn advice(&self) -> Text {
        match self {
            Self::Download => tr("remedy-download"),
            Self::FindFile => tr("remedy-find-file"),
            Self::MountDisk => tr("health-disk-missing-do"),
            Self::CreateGroup => tr("remedy-create-group"),
            Self::AddToGroup(view) => tr("remedy-add").with("name", &view.name),
            Self::KeepTwoCopies(view) => tr("remedy-two-copies").with("name", &view.name),
            Self::Invite(view) => tr("remedy-invite").with("name", &view.name),
            Self::KeepHere => tr("remedy-keep"),
            Self::Wait => tr("remedy-wait"),
        }
    }
}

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

/// `GET /api/v1/safety`
pub(crate) async fn api(State(state): Shared) -> Result<Json<ArchiveSafety>, ApiError> {
    let (summary, mut states) = (summary(&state).await?, Vec::new());
    for safety in SafetyState::ALL {
        states.push(SafetyCount {
            state: safety.name().to_owned(),
            videos: summary.count(safety),
            advice: Remedy::for_state(&state, &summary, safety).await?.map(|remedy| remedy.advice().into()),
            examples: named(&state, summary.examples(safety)),
        });
    }
    let peers = state.net.peers();
    let member = |node: NodeId| SoleCopies {
        node: node.to_string(),
        name: state.name_of(&node),
        connected: node == state.key.node_id() || peers.contains_key(&node),
        only_here: summary.only_on.get(&node).copied().unwrap_or(0),
    };
    let members = members(&state).await.into_iter().map(member).collect();
    Ok(Json(ArchiveSafety { states, deleted: summary.deleted, rescued: summary.rescued, members }))
}

/// The totals of the archive.
pub(crate) async fn summary(state: &AppState) -> Result<Arc<Summary>, ApiError> {
    let safety = state.jobs.safety().clone();
    Ok(spawn_blocking(move || safety.summary()).await.map_err(ApiError::ours)??)
}

/// This node, then the other members of its groups.
pub(crate) async fn members(state: &AppState) -> Vec<NodeId> {
    let (me, joined) = (state.key.node_id(), state.joined_groups().await);
    let of_group = |view: &Arc<View>| {
        view.group.members.keys().copied().filter(|node| view.group.counts(node)).collect::<Vec<_>>()
    };
    let others: BTreeSet<_> = joined.iter().flat_map(of_group).filter(|node| *node != me).collect();
    [me].into_iter().chain(others).collect()
}

/// Videos that the viewer may see and whose copies match, newest first, and the key of the next page.
pub(crate) async fn videos_where(
    state: &Arc<AppState>,
    viewer: Viewer,
    after: Option<Vec<u8>>,
    limit: usize,
    matches: impl Fn(&Assessment) -> bool + Send + 'static,
) -> Result<(Vec<VideoRow>, Option<Vec<u8>>), ApiError> {
    let state = Arc::clone(state);
    // A rare state can take a pass over the whole archive.
    let find = move || {
        let census = state.jobs.safety().census();
        state.matching_videos(after.as_deref(), limit, |row| {
            census.assess(row).ok().flatten().is_some_and(|found| matches(&found))
                && state.shows(viewer, row).unwrap_or(false)
        })
    };
    spawn_blocking(find).await.map_err(ApiError::ours)?
}

pub(crate) fn named<'a>(state: &AppState, videos: impl IntoIterator<Item = &'a VideoId>) -> Vec<NamedVideo> {
    videos.into_iter().map(|id| NamedVideo { id: id.to_string(), title: state.video_title(id) }).collect()
}

/// Describes a version so that a user can tell it from the others.
pub(crate) fn version_name(version: &Version) -> String {
    let name = if version.height > 0 { tr("version-name") } else { tr("version-name-audio") };
    let name = name.with("length", duration(version.duration_ms)).with("height", version.height.to_string());
    name.with("date", date(version.fetched_at().0)).into()
}

/// The sentence about lost videos, with the nodes that had them. `None` if nothing is lost.
pub(crate) fn loss(state: &AppState, summary: &Summary) -> Option<Text> {
    let lost = summary.count(SafetyState::Lost);
    let names: Vec<_> = summary.lost_with.iter().take(5).map(|node| state.name_of(node)).collect();
    let text = if names.is_empty() {
        tr("safety-loss")
    } else {
        tr("safety-loss-with").with("names", names.join(", "))
    };
    (lost > 0).then(|| text.with("n", lost))
}
