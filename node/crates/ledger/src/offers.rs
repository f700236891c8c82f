//! Decides whether moderation lets another node have a video. The access to its groups is a separate check.

use horahora_protocol::{
    Cid, NodeId, VideoId,
    entry::{Body, kind_of},
    group::GroupId,
    message::EntryBlocks,
    moderation::Action,
};
use horahora_storage::db::StoreError;

use crate::{
    catalogue::Catalogue,
    source_rules::{is_held_beside, may_withhold, withheld_capture},
};

/// Whether a node may learn that this node stores a capture of a video, and fetch its data. False if the database fails.
#[must_use]
pub fn is_offered(catalogue: &Catalogue, video: &VideoId, capture: &Cid, node: &NodeId) -> bool {
    let is_trusted = catalogue.trusts(node);
    // This is called for each requested blob.
    if is_trusted && catalogue.measures().is_empty() && !may_withhold(catalogue) {
        return true;
    }
    let Ok(row) = catalogue.video(video) else { return false };
    row.filter(|row| matches!(withheld_capture(catalogue, row, capture), Ok(None))).is_some_and(|row| {
        let measure = catalogue.measures().of_video(&row);
        measure.is_ok_and(|measure| {
            let is_shown =
                row.unseen.is_none() && matches!(is_held_beside(catalogue, &row, capture), Ok(false));
            allows(measure.map(|measure| measure.action), is_shown, is_trusted)
        })
    })
}

/// Removes the bodies that have the title of a video that was taken down. A reader never requests a body again, so hiding,
/// which is often temporary, removes none. Neither does the takedown of a governing admin, so that it can be lifted.
pub(crate) fn hide_taken_down(
    catalogue: &Catalogue,
    group: &GroupId,
    entries: &mut [EntryBlocks],
) -> Result<(), StoreError> {
    if catalogue.measures().is_empty() {
        return Ok(());
    }
    for blocks in entries {
        let Some((kind, body)) = kind_of(&blocks.entry).zip(blocks.body.as_ref()) else { continue };
        let videos = match Body::decode(&kind, body) {
            Ok(Body::Capture(capture)) => vec![capture.video],
            Ok(Body::Listing(listing)) => listing.items.into_iter().map(|item| item.video).collect(),
            _ => continue,
        };
        for video in videos {
            if catalogue.measures().is_taken_down_locally(&video, group)? {
                blocks.body = None;
            }
        }
    }
    Ok(())
}

/// Trusted nodes keep the copies of hidden videos, and moderate for themselves.
fn allows(action: Option<Action>, is_approved: bool, is_trusted: bool) -> bool {
    match action {
        Some(Action::TakeDown) => false,
        Some(Action::Hide) => is_trusted,
        Some(Action::Lift) | None => is_approved || is_trusted,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strangers_get_only_videos_that_visitors_see() {
        for (action, is_approved, stranger_and_trusted) in [
            (None, true, [true, true]),
            (None, false, [false, true]),
            (Some(Action::Lift), true, [true, true]),
            (Some(Action::Lift), false, [false, true]),
            (Some(Action::Hide), true, [false, true]),
            (Some(Action::Hide), false, [false, true]),
            (Some(Action::TakeDown), true, [false, false]),
            (Some(Action::TakeDown), false, [false, false]),
        ] {
            let found = [false, true].map(|is_trusted| allows(action, is_approved, is_trusted));
            assert_eq!(found, stranger_and_trusted, "{action:?}, approved: {is_approved}");
        }
    }
}
