//! The note on the watch page about parts that the archive lacks.

use horahora_storage::{db::StoreError, tables::State};
use horahora_system::clock;
use horahora_user_actions::services::visibility::VisibleVideo;
use horahora_web::{MissingPartsNote, StateView, tr};
use horahora_web_services::{
    format::until,
    services::missing_parts::{Missing, MissingParts, reason},
};

/// Attempts that begin within this time count as running.
const SOON_MS: u64 = 60_000;

pub(super) fn note(
    missing_parts: &MissingParts,
    video: &VisibleVideo,
) -> Result<Option<MissingPartsNote>, StoreError> {
    let Missing { parts, retry_at } = Missing::of(missing_parts, video)?;
    if parts.is_empty() {
        return Ok(None);
    }
    let next = match retry_at {
        Some(at) if at.ms_since(clock::now()) < SOON_MS => tr("missing-next-now"),
        Some(at) => tr("missing-next-at").with("when", until(at.0)),
        None if video.gone.is_some() => tr("missing-next-gone"),
        None => tr("missing-next-check"),
    };
    let details: Vec<_> =
        parts.iter().map(|part| part.details.as_str()).filter(|text| !text.is_empty()).collect();
    let details = (!details.is_empty()).then(|| details.join(" · "));
    Ok(Some(MissingPartsNote { reasons: parts.iter().map(reason).collect(), next: next.into(), details }))
}

/// The state of a video, which is not complete while parts are missing.
pub(super) fn state_of(
    video: &VisibleVideo,
    missing: Option<&MissingPartsNote>,
    is_unpackaged: bool,
) -> StateView {
    StateView::of(match video.state {
        State::Done if is_unpackaged => "unplayable",
        State::Done if missing.is_some() => "parts-missing",
        state => state.name(),
    })
}
