//! The videos that a group loses with one of its members. Pages, commands and handovers all get them from here.

use std::collections::BTreeMap;

use horahora_ledger::catalogue::{StoredCapture, Version};
use horahora_protocol::{NodeId, VideoId, group::GroupId, moderation::Action};
use horahora_storage::{db::StoreError, tables::VideoRow};

use super::{Assessment, Census};

/// Maximum number of the videos that are named, and whose plans explain why a handover waits.
const MAX_EXAMPLES: usize = 20;

/// The videos of a group with a version that only one member has.
#[derive(Debug, Clone, Default)]
pub struct SoleCopies {
    pub videos: u64,
    /// Size of these versions in bytes.
    pub bytes: u64,
    /// Some of these videos.
    pub examples: Vec<VideoId>,
}

impl SoleCopies {
    pub(super) fn add(&mut self, video: &VideoId, bytes: u64) {
        self.videos += 1;
        self.bytes = self.bytes.saturating_add(bytes);
        self.examples.extend((self.examples.len() < MAX_EXAMPLES).then(|| video.clone()));
    }
}

impl Census<'_> {
    /// Each group and member for which only that member has a version of the video, with the size of these versions.
    pub fn sole_copies(
        &self,
        video: &VideoRow,
        assessment: &Assessment,
    ) -> Result<BTreeMap<(GroupId, NodeId), u64>, StoreError> {
        let mut sizes = BTreeMap::<_, u64>::new();
        for copies in &assessment.versions {
            for (group, member) in &copies.sole_holders {
                if self.is_wanted_in(group, video, &copies.version)? {
                    let bytes = sizes.entry((*group, *member)).or_default();
                    *bytes = bytes.saturating_add(copies.version.bytes);
                }
            }
        }
        Ok(sizes)
    }

    /// Whether a group has a version and makes copies of it. Nobody would ever copy one that is rejected, blocked or taken down.
    pub fn is_wanted_in(
        &self,
        group: &GroupId,
        video: &VideoRow,
        version: &Version,
    ) -> Result<bool, StoreError> {
        let catalogue = &self.safety.catalogue;
        // The members follow their admins, even if this node ignores the takedown or has the video in another group.
        let is_taken_down = |capture: &StoredCapture| {
            let found = catalogue.measures().admins().of_capture(group, video, Some(capture.author));
            found.is_some_and(|found| found.measure.action == Action::TakeDown)
        };
        let is_governed = || catalogue.groups().get(group).is_some_and(|view| view.group.is_governed());
        let is_unwanted = video.is_rejected_in(group)
            || (version.captures.iter().all(is_taken_down) && is_governed())
            || catalogue.measures().is_taken_down(&video.id)?
            || catalogue.captures.blocked_since(video)?.is_some();
        Ok(version.groups.contains(group) && !is_unwanted)
    }
}
