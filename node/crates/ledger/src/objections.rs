//! The objections of a group to one of its videos. Nodes that only follow the group reach the same result as its members.

use horahora_protocol::{
    group::{GroupId, Role},
    moderation::{Action, Target},
};
use horahora_storage::{
    db::StoreError,
    tables::{Code, MEASURES, VideoRow, measure_key},
};

use crate::catalogue::Catalogue;

/// The reason why a group does not show a video, from the weakest to the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Objection {
    Unapproved,
    Rejected,
    Hidden,
    TakenDown,
}

/// The strongest objection of a group to a video. This node's own choices have no influence.
pub fn objection(
    catalogue: &Catalogue,
    group: &GroupId,
    video: &VideoRow,
) -> Result<Option<Objection>, StoreError> {
    let (mut action, target) = (Action::Lift, Target::Video(video.id.clone()));
    if let Some(view) = catalogue.groups().get(group) {
        for admin in view.group.members.keys().filter(|node| view.group.role(node) == Some(Role::Admin)) {
            let measure = catalogue.store.get(&MEASURES, &measure_key(&target, admin))?;
            action = action.max(measure.map_or(Action::Lift, |row| row.action));
        }
    }
    Ok(match action {
        Action::TakeDown => Some(Objection::TakenDown),
        Action::Hide => Some(Objection::Hidden),
        Action::Lift => video.unseen.as_ref().map(|hold| match hold.code {
            Code::Disapproved => Objection::Rejected,
            _ => Objection::Unapproved,
        }),
    })
}
