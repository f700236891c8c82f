//! The objections of a group to one of its videos. Nodes that only follow the group reach the same result as its members.

use horahora_protocol::{
    approval::{Reach, Step},
    belonging::{Belonging, Vote},
    group::GroupId,
    moderation::Action,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::VideoRow,
};

use crate::catalogue::Catalogue;

/// The reason why a group does not show a video, from the weakest to the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Objection {
    Unapproved,
    /// It does not belong in that group. Mirrors keep showing their copies.
    Unwanted,
    Rejected,
    Hidden,
    TakenDown,
}

/// The strongest objection of a group to a video. The group needs no charter, and this node's own choices have no influence.
pub fn objection(
    catalogue: &Catalogue,
    group: &GroupId,
    video: &VideoRow,
) -> Result<Option<Objection>, StoreError> {
    let mut captures = catalogue.captures.of(video)?;
    captures.retain(|(_, row)| row.groups.contains(group));
    let action = |maker| {
        let found = catalogue.measures().admins().of_capture(group, video, maker);
        found.map_or(Action::Lift, |found| found.measure.action)
    };
    // A measure against a node spares the captures of the others.
    let weakest = captures.iter().map(|(_, row)| action(Some(row.by.unwrap_or(catalogue.me())))).min();
    Ok(match weakest.unwrap_or_else(|| action(None)) {
        Action::TakeDown => Some(Objection::TakenDown),
        Action::Hide => Some(Objection::Hidden),
        Action::Lift => match catalogue.approvals().belonging(&Batch::default(), Step::Show, group, video)? {
            Belonging::Belongs { .. } => None,
            Belonging::Waits { .. } => Some(Objection::Unapproved),
            Belonging::Rejected(Vote { reach: Reach::Group, .. }) => Some(Objection::Unwanted),
            Belonging::Rejected(Vote { reach: Reach::Everywhere, .. }) => Some(Objection::Rejected),
        },
    })
}

/// The objection of a group that also hides the copies of its mirrors.
pub fn objection_for_mirrors(
    catalogue: &Catalogue,
    group: &GroupId,
    video: &VideoRow,
) -> Result<Option<Objection>, StoreError> {
    Ok(objection(catalogue, group, video)?.filter(|found| *found != Objection::Unwanted))
}
