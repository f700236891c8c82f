//! Leaves the downloads and renditions of a group to other members while this node has no space for them.

use std::collections::BTreeMap;

use horahora_protocol::{Timestamp, group::GroupId};
use horahora_storage::{db::StoreError, tables::JobRow};

use crate::jobs::{FULL_DISK_MS, Jobs, Purpose, Rooms};

/// The space of the groups during one pass over the open jobs.
#[derive(Debug, Default)]
pub(super) struct Admission {
    /// For each group with open downloads: its space, and the purpose that gets the most of it.
    groups: BTreeMap<GroupId, (Rooms, Purpose)>,
}

impl Admission {
    /// The earliest start of a job as far as disk space is concerned, on the steady clock.
    pub(super) fn earliest_start(
        &mut self,
        jobs: &Jobs,
        job: &JobRow,
        group: GroupId,
        now: Timestamp,
    ) -> Result<Timestamp, StoreError> {
        let room = jobs.download_room();
        let fits = if let Some(purpose) = room.purpose(job, &group)? {
            let (rooms, widest) = self.groups.entry(group).or_insert_with(|| (room.rooms(&group), purpose));
            *widest = purpose.max(*widest);
            room.admits(job, &group, purpose, *rooms)?
        } else {
            room.admits_rendition(job)?
        };
        // The next pass ends this delay. It is longer than the time until then, or the job would be claimed meanwhile.
        Ok(if fits { Timestamp::default() } else { now.plus_ms(FULL_DISK_MS * 3) })
    }

    /// The number of downloads for which a group has space now, and the bytes that each reserves.
    pub(super) fn slots(&self, jobs: &Jobs, group: &GroupId) -> (usize, u64) {
        self.groups.get(group).map_or((usize::MAX, 0), |(_, purpose)| {
            let rooms = jobs.download_room().rooms(group);
            (rooms.slots(*purpose), rooms.reservation())
        })
    }
}
