//! The list of a video's parts on the watch page.

use horahora_sources::anthology::split_title;
use horahora_user_actions::services::visibility::{Viewer, VisibleVideo};
use horahora_web::{Card, PlayList, tr};
use horahora_web_services::{error::ApiError, services::videos::Videos};

use crate::{Cards, card, card_rows, watch_path};

/// `None` unless the viewer can watch several parts.
pub(super) fn list(
    videos: &Videos,
    cards: &Cards,
    video: &VisibleVideo,
    viewer: Viewer,
) -> Result<Option<PlayList>, ApiError> {
    let mut parts = videos.parts(viewer, &video.id)?;
    parts.retain(|part| part.manifest.is_some() || part.id == video.id);
    let Some(at) = parts.iter().position(|part| part.id == video.id).filter(|_| parts.len() > 1) else {
        return Ok(None);
    };
    let title = parts.iter().find_map(|part| split_title(&part.title)).map(|(title, ..)| title);
    // The common start of the titles would fill the narrow cards.
    let short_card = |part: &VisibleVideo| match split_title(&part.title) {
        Some((_, position, name)) => Card { title: format!("P{position} {name}"), ..card(cards, part) },
        None => card(cards, part),
    };
    let mut cards: Vec<_> = parts.iter().map(short_card).collect();
    card_rows::label(viewer, &mut cards);
    Ok(Some(PlayList {
        href: watch_path(&parts[0]),
        name: title.unwrap_or(&parts[0].title).to_owned(),
        place: tr("list-place").with("at", at + 1).with("all", parts.len()).into(),
        at,
        cards,
        ..PlayList::default()
    }))
}
