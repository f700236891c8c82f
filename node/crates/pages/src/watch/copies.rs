//! The other copies of a video. The best one plays by default, but viewers can play and download each of them.

use horahora_app::services::visibility::Viewer;
use horahora_http::{
    error::ApiError,
    format::{date, duration},
    state::AppState,
};
use horahora_storage::tables::{SUMMARIES, VideoRow, summary_key};
use horahora_web::{Fact, tr};

use crate::watch_path;

/// The video with the copy that the viewer chose. `None` if the viewer cannot see such a copy, or if it is the best one.
pub(super) fn chosen_copy(
    state: &AppState,
    viewer: Viewer,
    video: &VideoRow,
    wanted: Option<&str>,
) -> Result<Option<VideoRow>, ApiError> {
    let Some(wanted) = wanted else { return Ok(None) };
    let mut others = state.visibility.further_captures(viewer, video)?.into_iter();
    let found = others.find(|(capture, row)| capture.to_string() == wanted && !row.disputed);
    let Some((capture, manifest)) = found.and_then(|(capture, row)| Some((capture, *row.revisions.last()?)))
    else {
        return Ok(None);
    };
    let summary = state.store.get(&SUMMARIES, &summary_key(&capture, &manifest))?;
    let duration_ms = summary.map_or(video.duration_ms, |summary| summary.summary.duration_ms);
    Ok(Some(VideoRow { capture: Some(capture), manifest: Some(manifest), duration_ms, ..video.clone() }))
}

/// One line for each copy that is not playing, with a link to it.
pub(super) fn other_copies(
    state: &AppState,
    viewer: Viewer,
    video: &VideoRow,
) -> Result<Vec<Fact>, ApiError> {
    let mut facts = Vec::new();
    for (capture, row) in state.visibility.further_captures(viewer, video)? {
        let Some(manifest) = row.revisions.last() else { continue };
        let summary =
            state.store.get(&SUMMARIES, &summary_key(&capture, manifest))?.unwrap_or_default().summary;
        let by = state.names.node(&row.by.unwrap_or(state.key.node_id()));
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
