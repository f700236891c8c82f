//! The reasons why fewer people see a video on this node than its audience includes.

use horahora_ledger::{adult_marks, groups::Visibility, ratings};
use horahora_protocol::moderation::Action;
use horahora_storage::{db::StoreError, tables::VideoRow};

use super::{HiddenReason, VisibilityRules};

/// The strongest limit that this node sets on a video.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Restriction {
    TakenDown,
    Hidden,
    /// It waits for approval, or its group has rejected it.
    Unapproved,
    Adult,
    /// It counts as adult until its age rating is known.
    Unrated,
}

/// The effect that an adult mark has on this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AdultEffect {
    Hides,
    /// None, because the node shows adult videos to everybody.
    SettingIsOff,
    /// None, because visitors and viewers cannot see the video anyway.
    AudienceIsNarrower,
}

impl VisibilityRules {
    pub fn restriction(&self, video: &VideoRow) -> Result<Option<Restriction>, StoreError> {
        if let Some(reason) = self.held_back(video)? {
            let HiddenReason::Hidden(measure) = reason else { return Ok(Some(Restriction::Unapproved)) };
            let is_taken_down = measure.action == Action::TakeDown;
            return Ok(Some(if is_taken_down { Restriction::TakenDown } else { Restriction::Hidden }));
        }
        if self.audience(video)?.visibility != Visibility::Adults {
            return Ok(None);
        }
        let is_adult = ratings::of_video(&self.catalogue.store, &video.id)? == Some(true)
            || adult_marks::is_marked(&self.catalogue, &video.id)?;
        Ok(Some(if is_adult { Restriction::Adult } else { Restriction::Unrated }))
    }

    pub fn adult_effect(&self, video: &VideoRow) -> Result<AdultEffect, StoreError> {
        Ok(if !self.catalogue.hides_adult() {
            AdultEffect::SettingIsOff
        } else if self.audience(video)?.visibility > Visibility::Adults {
            AdultEffect::AudienceIsNarrower
        } else {
            AdultEffect::Hides
        })
    }
}
