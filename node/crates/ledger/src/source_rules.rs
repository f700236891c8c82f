//! Decides whether a volunteer or a mirror may fetch and serve a video of a group that it only follows.

use horahora_protocol::{
    Cid,
    group::{GroupId, Role},
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::VideoRow,
};

use crate::{
    catalogue::Catalogue,
    group_mirrors::{adoption, is_held_here, is_requested, mirror_of, selection::is_held},
    losses,
    objections::{Objection, objection, objection_for_mirrors},
};

/// The reason why a video must not be copied from its source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    /// The source has no capture of it, for example after a withdrawal.
    Absent,
    /// The source deleted its last copy on purpose.
    Deleted,
    /// The source hid it, took it down or has not approved it.
    Objection(Objection),
}

/// `None` if the video may be fetched from the source and served. The measures of this node are a separate check.
pub fn refusal(
    catalogue: &Catalogue,
    source: &GroupId,
    video: &VideoRow,
) -> Result<Option<Refusal>, StoreError> {
    if !catalogue.captures.has_in(video, source, &Batch::default())? {
        return Ok(Some(Refusal::Absent));
    }
    if let Some(objection) = objection(catalogue, source, video)? {
        return Ok(Some(Refusal::Objection(objection)));
    }
    if !catalogue.mirror_sources.is_empty() && is_held_in(catalogue, source, video)? {
        return Ok(Some(Refusal::Objection(Objection::Hidden)));
    }
    for version in catalogue.captures.versions(video)? {
        if version.groups.contains(source) && !losses::is_accepted(catalogue, &version)? {
            return Ok(None);
        }
    }
    Ok(Some(Refusal::Deleted))
}

/// Whether a group has a video only from a source of its own that does not show it.
fn is_held_in(catalogue: &Catalogue, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    for (capture, row) in catalogue.captures.of(video)? {
        if (row.groups.is_empty() || row.groups.contains(group)) && !is_held(catalogue, group, &capture)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether the objections of another group can hide a video on this node. If not, the checks of single videos are skipped.
#[must_use]
pub fn may_withhold(catalogue: &Catalogue) -> bool {
    !catalogue.volunteering.is_empty() || !catalogue.mirror_sources.is_empty()
}

/// The reason why this node, as a volunteer or a mirror, serves a video of the source neither to nodes nor to viewers.
pub fn withheld(catalogue: &Catalogue, video: &VideoRow) -> Result<Option<Objection>, StoreError> {
    video.capture.map_or(Ok(None), |capture| withheld_capture(catalogue, video, &capture))
}

/// Whether a source hides a capture, although the video is shown with another one.
pub fn is_held_beside(catalogue: &Catalogue, video: &VideoRow, capture: &Cid) -> Result<bool, StoreError> {
    if video.capture == Some(*capture) {
        return Ok(false);
    }
    let author = catalogue.captures.maker(capture)?.unwrap_or(catalogue.me());
    is_held_here(&catalogue.store, &Batch::default(), video, (capture, &author))
}

/// The same as [`withheld`] for any capture of a video. A source has no say over the captures of this node's own groups.
pub fn withheld_capture(
    catalogue: &Catalogue,
    video: &VideoRow,
    capture: &Cid,
) -> Result<Option<Objection>, StoreError> {
    if !may_withhold(catalogue) {
        return Ok(None);
    }
    let groups = catalogue.captures.groups_of(capture)?;
    let mut strongest = None;
    if groups.iter().any(|group| is_own(catalogue, group)) {
        return Ok(None);
    }
    for group in &groups {
        if catalogue.volunteering.get(group).is_some() || catalogue.mirror_sources.contains(group) {
            strongest = strongest.max(objection(catalogue, group, video)?);
        }
    }
    // The copy of a followed mirror must not show what its source hides, even while no member of the mirror is online.
    let maker = catalogue.captures.maker(capture)?.unwrap_or(catalogue.me());
    if let Some(copy) = adoption(&catalogue.store, capture, &maker)?
        && let Some(terms) = copy.adoption.terms
        && !is_requested(&catalogue.store, &copy.group, video)?
    {
        for group in [terms.source, copy.adoption.original.group] {
            strongest = strongest.max(objection_for_mirrors(catalogue, &group, video)?);
        }
    }
    Ok(strongest)
}

/// Whether this node knows a video only through a mirror, or from groups of which it is not a member. Others can delete or block
/// such copies, so they do not fulfil the node's own requests.
pub fn is_only_for_others(catalogue: &Catalogue, video: &VideoRow) -> Result<bool, StoreError> {
    let captures = catalogue.captures.of(video)?;
    for (capture, row) in &captures {
        let counts = row.by.is_none()
            || row.groups.is_empty()
            || row.groups.iter().any(|group| is_own(catalogue, group));
        if counts && mirror_of(&catalogue.store, capture, &row.by.unwrap_or(catalogue.me()))?.is_none() {
            return Ok(false);
        }
    }
    Ok(!captures.is_empty())
}

/// Whether a group is the household, or has this node as a member.
fn is_own(catalogue: &Catalogue, group: &GroupId) -> bool {
    *group == catalogue.groups().local() || catalogue.groups().role(group) >= Some(Role::Member)
}
