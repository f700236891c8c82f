//! The versions of a changed file on the watch page, and the versions that wait for the admin on the Overview page.

use axum::Form;
use horahora_accounts::Rank;
use horahora_archive::sharing::{OwnVersion, VersionState, WaitingVersion};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use horahora_web::{Action, Text, Todo, Urgency, VersionNote, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{date, duration},
    services::file_versions::{ConfirmVersions, FileVersions, VersionChange, VersionList},
    state::viewer::PathVideo,
};

use crate::{PageResult, redirect, watch_path};

/// Number of videos that the Overview page names. The next ones appear when these are decided.
const MAX_TODOS: usize = 3;

/// `POST /watch/{video}/versions`
pub(crate) async fn change(
    file_versions: Service<FileVersions>,
    PathVideo(video): PathVideo,
    Form(form): Form<VersionChange>,
) -> PageResult {
    file_versions.change(&video, &form).await?;
    redirect(&watch_path(&video))
}

/// `POST /changed-videos`
pub(crate) async fn confirm_all(
    file_versions: Service<FileVersions>,
    Form(form): Form<ConfirmVersions>,
) -> PageResult {
    file_versions.confirm_all(&form).await?;
    redirect("/overview")
}

/// One note for each version on which the admin can act.
pub(crate) fn notes(
    file_versions: &FileVersions,
    viewer: Viewer,
    video: &VisibleVideo,
) -> Result<Vec<VersionNote>, ApiError> {
    if !viewer.is(Rank::Admin) {
        return Ok(Vec::new());
    }
    let list = file_versions.of(video)?;
    let note = |version: &OwnVersion| match version.state {
        VersionState::Unconfirmed | VersionState::Limited => {
            Some(new_version(file_versions, video, version, &list))
        }
        VersionState::Replaced if version.can_take_back => {
            Some(older_version(file_versions, video, version, &list))
        }
        VersionState::Replaced | VersionState::Current => None,
    };
    Ok(list.versions.iter().filter_map(note).collect())
}

pub(crate) fn todos(
    file_versions: &FileVersions,
    visibility: &VisibilityRules,
    viewer: Viewer,
) -> Result<Vec<Todo>, ApiError> {
    let waiting = file_versions.waiting()?;
    let mut todos = Vec::new();
    for version in waiting.iter().take(MAX_TODOS) {
        let Some(video) = visibility.video(viewer, &version.video)? else { continue };
        let (urgency, title, text) = if version.has_lost_version {
            (Urgency::Now, tr("todo-overwritten"), tr("health-overwritten-do"))
        } else {
            (Urgency::Soon, tr("todo-version"), tr("todo-version-why").with("n", waiting.len()))
        };
        let href = format!("{}#versions", watch_path(&video));
        todos.push(Todo {
            urgency,
            title: title.with("title", &video.title).into(),
            text: text.into(),
            action: Action { label: tr("todo-show").into(), href, fields: Vec::new() },
        });
    }
    todos.extend((waiting.len() > 1).then(|| all_versions(&waiting)));
    Ok(todos)
}

fn all_versions(waiting: &[WaitingVersion]) -> Todo {
    let lost = waiting.iter().filter(|one| one.has_lost_version).count();
    let other_length = waiting.iter().filter(|one| one.has_other_length).count();
    // A version that arrives after the page was opened is not confirmed unseen.
    let until = waiting.iter().map(|one| one.imported_at.0).max().unwrap_or(0);
    Todo {
        urgency: if lost > 0 { Urgency::Now } else { Urgency::Soon },
        title: tr("todo-versions").with("n", waiting.len()).into(),
        text: tr("todo-versions-why").with("other", other_length).with("lost", lost).into(),
        action: Action {
            label: tr("versions-confirm-all").into(),
            href: "/changed-videos".to_owned(),
            fields: vec![("until", until.to_string())],
        },
    }
}

fn new_version(
    file_versions: &FileVersions,
    video: &VisibleVideo,
    version: &OwnVersion,
    list: &VersionList,
) -> VersionNote {
    let mut lines = vec![tr("versions-changed").with("date", date(version.imported_at.0)).into()];
    let mut actions = vec![action(video, version, "confirm", tr("versions-confirm"))];
    if version.waiting_groups.is_empty() {
        lines.push(tr("versions-no-links").into());
    } else {
        let groups = file_versions.group_names(&version.waiting_groups).join(", ");
        lines.push(tr("versions-withheld").with("groups", groups).into());
    }
    if list.versions.iter().any(|one| one.is_in_doubt && one.is_stored) {
        lines.push(tr("versions-kept").into());
    }
    for old in list.versions.iter().filter(|one| list.lost.contains(&one.capture)) {
        let lost = tr("versions-lost").with("date", date(old.imported_at.0));
        lines.push(lost.with("length", duration(old.duration_ms)).into());
    }
    let older = list.versions.iter().find(|one| one.can_separate);
    actions.extend(older.map(|older| action(video, older, "separate", tr("versions-separate"))));
    let is_open = version.state == VersionState::Unconfirmed;
    actions.extend(is_open.then(|| action(video, version, "limit", tr("versions-limit"))));
    VersionNote { is_warning: is_open, lines, take_back: None, actions }
}

fn older_version(
    file_versions: &FileVersions,
    video: &VisibleVideo,
    version: &OwnVersion,
    list: &VersionList,
) -> VersionNote {
    let describe = |text: Text| -> String {
        text.with("date", date(version.imported_at.0))
            .with("length", duration(version.duration_ms))
            .with("groups", file_versions.group_names(&version.groups).join(", "))
            .into()
    };
    let mut lines = vec![describe(tr("versions-older"))];
    let mut question = vec![describe(tr("question-older-version"))];
    let mut take_back = action(video, version, "take-back", tr("versions-take-back"));
    if !list.is_safe {
        lines.push(tr("versions-not-safe").into());
        question.push(tr("versions-not-safe").into());
        take_back.label = tr("versions-take-back-anyway").into();
        take_back.fields.push(("force", "true".to_owned()));
    }
    let is_confirmed = list.versions.first().is_some_and(|newest| newest.state == VersionState::Current);
    let separate = (version.can_separate && is_confirmed)
        .then(|| action(video, version, "separate", tr("versions-separate")));
    let take_back = Some((take_back, question.join(" ")));
    VersionNote { is_warning: false, lines, take_back, actions: separate.into_iter().collect() }
}

fn action(video: &VisibleVideo, version: &OwnVersion, action: &str, label: Text) -> Action {
    Action {
        label: label.into(),
        href: format!("{}/versions", watch_path(video)),
        fields: vec![("version", version.capture.to_string()), ("action", action.to_owned())],
    }
}
