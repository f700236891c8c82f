//! The other copies of a video. The best one plays by default, but viewers can play and download each of them.

use horahora_protocol::NodeKey;
use horahora_user_actions::services::{
    names::Names,
    video_records::VideoRecords,
    visibility::{Viewer, VisibilityRules, VisibleVideo},
};
use horahora_web::{Fact, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{date, duration},
};

use crate::watch_path;

horahora_web_services::services! {
    /// Describes the other copies of a video.
    pub(crate) struct OtherCopies {
        key: Service<NodeKey>,
        names: Service<Names>,
        video_records: Service<VideoRecords>,
        visibility: Service<VisibilityRules>,
    }
}

/// One line for each copy that is not playing, with a link to it.
pub(super) fn other_copies(
    services: &OtherCopies,
    viewer: Viewer,
    video: &VisibleVideo,
) -> Result<Vec<Fact>, ApiError> {
    let mut facts = Vec::new();
    for (capture, row) in services.visibility.further_captures(viewer, video)? {
        let Some(manifest) = row.revisions.last() else { continue };
        let summary = services.video_records.summary(&capture, manifest)?.summary;
        let by = services.names.node(&row.by.unwrap_or(services.key.node_id()));
        let parts = [
            summary.height.map(|height| format!("{height}p")),
            (summary.duration_ms > 0).then(|| duration(summary.duration_ms)),
            Some(tr("fact-captured-by").with("date", date(row.started.0)).with("name", by).into()),
        ];
        facts.push(Fact {
            label: tr("fact-also").into(),
            value: parts.into_iter().flatten().collect::<Vec<_>>().join(" · "),
            href: (!row.disputed).then(|| format!("{}?copy={capture}", watch_path(video))),
            mono: false,
        });
    }
    Ok(facts)
}
