//! The versions of videos whose files have changed.

use axum::{Json, extract::Path};
use horahora_archive::sharing::{OwnVersion, VersionState, WaitingVersion};
use horahora_user_actions::services::visibility::VisibilityRules;
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        file_versions::{ConfirmVersions, FileVersions as FileVersionsService, VersionChange, VersionList},
        videos::Videos,
    },
    state::viewer::CurrentViewer,
};

use crate::{
    safety::named,
    types::file_versions::{ChangedVideos, ConfirmedVersions, FileVersion, FileVersions},
};

pub(crate) async fn waiting(
    file_versions: Service<FileVersionsService>,
    visibility: Service<VisibilityRules>,
    CurrentViewer(viewer): CurrentViewer,
) -> Result<Json<ChangedVideos>, ApiError> {
    let waiting = file_versions.waiting()?;
    let ids = |has: fn(&WaitingVersion) -> bool| {
        waiting.iter().filter(|one| has(one)).map(|one| one.video.to_string()).collect()
    };
    Ok(Json(ChangedVideos {
        videos: named(&visibility, viewer, waiting.iter().map(|one| &one.video)),
        other_length: ids(|one| one.has_other_length),
        lost: ids(|one| one.has_lost_version),
    }))
}

pub(crate) async fn confirm_all(
    file_versions: Service<FileVersionsService>,
    Json(body): Json<ConfirmVersions>,
) -> Result<Json<ConfirmedVersions>, ApiError> {
    let confirmed = file_versions.confirm_all(&body).await?;
    Ok(Json(ConfirmedVersions { confirmed, waiting: file_versions.waiting()?.len() }))
}

pub(crate) async fn list(
    file_versions: Service<FileVersionsService>,
    videos: Service<Videos>,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
) -> Result<Json<FileVersions>, ApiError> {
    let video = videos.get(viewer, &id)?;
    Ok(Json(describe(&file_versions, &file_versions.of(&video)?)))
}

pub(crate) async fn change(
    file_versions: Service<FileVersionsService>,
    videos: Service<Videos>,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
    Json(body): Json<VersionChange>,
) -> Result<Json<FileVersions>, ApiError> {
    let video = videos.get(viewer, &id)?;
    let list = file_versions.change(&video, &body).await?;
    Ok(Json(describe(&file_versions, &list)))
}

fn describe(file_versions: &FileVersionsService, list: &VersionList) -> FileVersions {
    let version = |one: &OwnVersion| FileVersion {
        id: one.capture.to_string(),
        number: one.number,
        state: match one.state {
            VersionState::Current => "current",
            VersionState::Unconfirmed => "unconfirmed",
            VersionState::Limited => "limited",
            VersionState::Replaced => "replaced",
        }
        .to_owned(),
        imported_at: one.imported_at.0,
        duration_ms: one.duration_ms,
        stored: one.is_stored,
        in_doubt: one.is_in_doubt,
        lost: list.lost.contains(&one.capture),
        groups: file_versions.group_names(&one.groups),
        waiting_groups: file_versions.group_names(&one.waiting_groups),
        can_take_back: one.can_take_back,
        can_separate: one.can_separate,
    };
    FileVersions { versions: list.versions.iter().map(version).collect(), safe: list.is_safe }
}
