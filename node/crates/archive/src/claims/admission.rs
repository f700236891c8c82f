//! Leaves the jobs of a group to other members while this node cannot use their site, has no space for them, or is leaving.

use std::collections::BTreeMap;

use horahora_protocol::{Timestamp, claim::Kind, group::GroupId};
use horahora_storage::{db::StoreError, tables::JobRow};

use super::{gates::Gate, on_steady_clock};
use crate::jobs::{FULL_DISK_MS, Jobs, Purpose, Rooms};

/// The space of the groups during one step.
pub(super) struct Admission {
    jobs: Jobs,
    rooms: BTreeMap<GroupId, Rooms>,
}

impl Admission {
    pub(super) fn new(jobs: &Jobs) -> Self {
        Self { jobs: jobs.clone(), rooms: BTreeMap::new() }
    }

    pub(super) fn gate_of(&self, job: &JobRow, group: &GroupId) -> Result<Gate, StoreError> {
        let kind = job.key.shared().unwrap_or(Kind::Capture);
        let site = job.url.match_indices('/').nth(2).map_or(job.url.as_str(), |(end, _)| &job.url[..=end]);
        let site = if kind == Kind::Rendition { String::new() } else { site.to_owned() };
        Ok(Gate { kind, site, purpose: self.jobs.download_room().purpose(job, group)? })
    }

    /// The time on the steady clock until which a gate is closed. If `has_jobs`, other copies give way to them.
    pub(super) fn closed_until(
        &mut self,
        gate: &Gate,
        group: &GroupId,
        has_jobs: bool,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let declines = gate.purpose.is_some_and(|purpose| {
            if self.jobs.group_jobs().is_leaving(group) {
                return true;
            }
            let rooms = self.rooms(group);
            // The jobs of a mirror report their own sizes.
            if has_jobs && purpose != Purpose::Mirror {
                !self.jobs.download_room().admits(None, group, purpose, rooms)
            } else {
                !rooms.fits(purpose, None)
            }
        });
        let opens = on_steady_clock(now, self.jobs.group_jobs().opens(gate.kind, &gate.site));
        Some(opens).filter(|opens| *opens > now).max(declines.then(|| now.plus_ms(FULL_DISK_MS)))
    }

    /// Whether the size of a job is known, and this node has no space for it.
    pub(super) fn is_too_large(
        &mut self,
        job: &JobRow,
        gate: &Gate,
        group: &GroupId,
    ) -> Result<bool, StoreError> {
        let Some(purpose) = gate.purpose else {
            return Ok(!self.jobs.download_room().admits_rendition(job)?);
        };
        let Some(bytes) = self.jobs.download_room().known_bytes(job)? else { return Ok(false) };
        let rooms = self.rooms(group);
        Ok(!self.jobs.download_room().admits(Some(bytes), group, purpose, rooms))
    }

    pub(super) fn has_space(&mut self, group: &GroupId, purpose: Purpose) -> bool {
        self.rooms(group).fits(purpose, None)
    }

    fn rooms(&mut self, group: &GroupId) -> Rooms {
        *self.rooms.entry(*group).or_insert_with(|| self.jobs.download_room().rooms(group))
    }
}

/// The number of downloads for which a group has space now, and the bytes that each reserves. `purpose` is that of its open
/// downloads which gets the most space.
pub(super) fn slots(jobs: &Jobs, group: &GroupId, purpose: Option<Purpose>) -> (usize, u64) {
    purpose.map_or((usize::MAX, 0), |purpose| {
        let rooms = jobs.download_room().rooms(group);
        (rooms.slots(purpose), rooms.reservation())
    })
}
