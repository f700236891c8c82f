//! The changes of a video on its original site.

use axum::Json;
use horahora_web_services::{
    Service,
    error::ApiError,
    services::video_history::{Change, ChangeKind, Detail, VideoHistory},
    state::viewer::{CurrentViewer, PathVideo},
};

use crate::types::video_history::{ChangedDetail, VideoChange, VideoChanges};

pub(crate) async fn history(
    video_history: Service<VideoHistory>,
    CurrentViewer(viewer): CurrentViewer,
    PathVideo(row): PathVideo,
) -> Result<Json<VideoChanges>, ApiError> {
    let changes = video_history.of(viewer, &row, None).await?;
    let complete = !changes.is_incomplete;
    Ok(Json(VideoChanges { changes: changes.items.into_iter().map(video_change).collect(), complete }))
}

fn video_change(change: Change) -> VideoChange {
    let kind = match change.kind {
        ChangeKind::Title => "title",
        ChangeKind::Description => "description",
        ChangeKind::Tags => "tags",
        ChangeKind::Thumbnail => "thumbnail",
        ChangeKind::Length => "length",
        ChangeKind::Removed => "removed",
        ChangeKind::Returned => "returned",
    };
    let (before, after) = change.details.unzip();
    VideoChange {
        kind: kind.to_owned(),
        noticed_at: change.noticed_at.0,
        before: before.map(changed_detail),
        after: after.map(changed_detail),
    }
}

fn changed_detail(detail: Detail) -> ChangedDetail {
    let empty = ChangedDetail::default();
    match detail {
        Detail::Text(text) => ChangedDetail { text: Some(text), ..empty },
        Detail::Tags(tags) => ChangedDetail { tags: Some(tags), ..empty },
        Detail::Thumbnail(path) => ChangedDetail { poster: Some(path), ..empty },
        Detail::Version { capture, duration_ms, has_copy } => ChangedDetail {
            capture: Some(capture.to_string()),
            duration_ms: Some(duration_ms),
            has_copy: Some(has_copy),
            ..empty
        },
    }
}
