//! The changes of a video on its original site, for its watch page.

use horahora_protocol::manifest::Manifest;
use horahora_user_actions::services::visibility::{Viewer, VisibleVideo};
use horahora_web::{ChangeView, Fact, HistoryView, text_difference, tr};
use horahora_web_services::{
    error::ApiError,
    format::{date, duration},
    services::video_history::{Change, ChangeKind, Detail, VideoHistory},
};

use crate::watch_path;

/// Maximum number of changes on the page. The API has all.
const MAX_CHANGES: usize = 50;

/// The history, unless there is nothing to show.
pub(super) async fn history(
    video_history: &VideoHistory,
    viewer: Viewer,
    video: &VisibleVideo,
    manifest: Option<&Manifest>,
) -> Result<Option<HistoryView>, ApiError> {
    let changes = video_history.of(viewer, video, manifest).await?;
    // Without a manifest, the page already explains that the video's nodes are offline.
    if changes.items.is_empty() && !(changes.is_incomplete && manifest.is_some()) {
        return Ok(None);
    }
    Ok(Some(HistoryView {
        total: changes.items.len() as u64,
        changes: changes.items.iter().take(MAX_CHANGES).map(|change| change_view(video, change)).collect(),
        is_incomplete: changes.is_incomplete,
    }))
}

fn change_view(video: &VisibleVideo, change: &Change) -> ChangeView {
    let label = match change.kind {
        ChangeKind::Title => tr("changes-title"),
        ChangeKind::Description => tr("changes-description"),
        ChangeKind::Tags => tr("changes-tags"),
        ChangeKind::Thumbnail => tr("changes-thumbnail"),
        ChangeKind::Length => tr("changes-length"),
        ChangeKind::Removed => tr("changes-removed"),
        ChangeKind::Returned => tr("changes-returned"),
    };
    let mut view =
        ChangeView { label: label.into(), date: date(change.noticed_at.0), ..ChangeView::default() };
    match &change.details {
        Some((Detail::Text(before), Detail::Text(after))) if change.kind == ChangeKind::Description => {
            view.text = text_difference(before, after);
        }
        Some((Detail::Tags(before), Detail::Tags(after))) => {
            view.facts.extend(tags_fact(tr("changes-tags-added").into(), after, before));
            view.facts.extend(tags_fact(tr("changes-tags-removed").into(), before, after));
        }
        Some((before, after)) => {
            add_detail(&mut view, video, tr("changes-before").into(), before);
            add_detail(&mut view, video, tr("changes-after").into(), after);
        }
        None => {}
    }
    view
}

fn add_detail(view: &mut ChangeView, video: &VisibleVideo, label: String, detail: &Detail) {
    match detail {
        Detail::Text(text) => view.facts.push(fact(label, text.clone())),
        Detail::Tags(tags) => view.facts.extend(tags_fact(label, tags, &[])),
        Detail::Thumbnail(path) => view.thumbnails.push((label, path.clone())),
        Detail::Version { capture, duration_ms, has_copy } => {
            let text = if *has_copy { tr("changes-play") } else { tr("changes-no-copy") };
            let href = has_copy.then(|| format!("{}?copy={capture}", watch_path(video)));
            view.facts.push(Fact { href, ..fact(label, text.with("length", duration(*duration_ms)).into()) });
        }
    }
}

/// The tags that are not among `others`, if there are any.
fn tags_fact(label: String, tags: &[String], others: &[String]) -> Option<Fact> {
    let only: Vec<&str> = tags.iter().filter(|tag| !others.contains(tag)).map(String::as_str).collect();
    (!only.is_empty()).then(|| fact(label, only.join(" · ")))
}

fn fact(label: String, value: String) -> Fact {
    Fact { label, value, href: None, mono: false }
}
