//! Decides what another node gets of a video. Every request for its data or details passes [`may_get`].

use horahora_protocol::{Cid, NodeId, VideoId, group::GroupId, moderation::Action};

use crate::{
    catalogue::Catalogue,
    source_rules::{is_held_beside, may_withhold, withheld_capture},
    viewing::may_close_groups,
};

/// The subject of another node's request.
#[derive(Debug, Clone, Copy)]
pub enum Asked<'a> {
    /// The entries of a group.
    Entries(&'a GroupId),
    /// A manifest with its blobs, or the fact that this node stores them.
    Manifest(&'a Cid),
    /// A proof for the blobs of a manifest. It reveals none of them, so a video that was taken down still passes its checks.
    Proof(&'a Cid),
    /// The details and segments of a capture that is in progress for these groups.
    Unfinished { capture: &'a Cid, video: &'a VideoId, groups: &'a [GroupId] },
}

/// Whether a node gets what it asks for. False if the subject is unknown or the database fails.
#[must_use]
pub fn may_get(catalogue: &Catalogue, node: &NodeId, asked: Asked<'_>) -> bool {
    match asked {
        Asked::Entries(group) => reads_any(catalogue, node, &[*group]),
        Asked::Manifest(manifest) | Asked::Proof(manifest) => {
            let Ok(Some(made)) = catalogue.captures.manifest(manifest) else { return false };
            reads_capture(catalogue, node, &made.capture)
                && (matches!(asked, Asked::Proof(_))
                    || is_offered(catalogue, &made.video, &made.capture, node))
        }
        Asked::Unfinished { capture, video, groups } => {
            // The rules for a published capture also apply to the renditions that it is about to get.
            let is_new = catalogue.captures.revisions(capture).is_ok_and(|revisions| revisions.is_empty());
            (is_new || reads_capture(catalogue, node, capture))
                && reads_any(catalogue, node, groups)
                && is_offered(catalogue, video, capture, node)
        }
    }
}

/// Only the captures of the first release have no group, and all of them are public.
fn reads_any(catalogue: &Catalogue, node: &NodeId, groups: &[GroupId]) -> bool {
    if catalogue.public_pause.is_on() {
        let mut views = groups.iter().filter_map(|group| catalogue.groups().get(group));
        return views.any(|view| view.group.may_read(node) && view.group.role(node).is_some());
    }
    groups.is_empty() || groups.iter().any(|group| catalogue.groups().may_read(group, node))
}

fn reads_capture(catalogue: &Catalogue, node: &NodeId, capture: &Cid) -> bool {
    let Ok(Some(row)) = catalogue.captures.row(capture) else { return false };
    if row.groups.is_empty() || !may_close_groups(catalogue) {
        return reads_any(catalogue, node, &row.groups);
    }
    let Ok(Some(video)) = catalogue.video(&row.video) else { return false };
    // Trusted nodes keep the copies of hidden videos.
    let closing = if catalogue.trusts(node) { Action::TakeDown } else { Action::Hide };
    let open = catalogue.measures().open_groups(&video, &row, closing);
    !open.is_empty() && reads_any(catalogue, node, &open)
}

/// Whether moderation lets a node have a capture.
fn is_offered(catalogue: &Catalogue, video: &VideoId, capture: &Cid, node: &NodeId) -> bool {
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
