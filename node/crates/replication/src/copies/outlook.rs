//! Forecast of the effects of a different number of copies, before a group decides on it.

use std::collections::BTreeMap;

use horahora_ledger::{changed_videos::Scope, groups::View};
use horahora_plan::{GroupFacts, Placement};
use horahora_protocol::{NodeId, approval::Rules, placement::take};
use horahora_storage::db::StoreError;
use serde::Serialize;

use super::{Planner, Snapshot, Survey, survey::Look};

/// Effects of a number of copies in a group.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub struct Outlook {
    /// Number of videos of the group.
    pub videos: u64,
    /// Data that each member would fetch, the largest amount first.
    pub fetched: Vec<Part>,
    /// Number of videos that would still have too few copies, for lack of members or disk space.
    pub lacking: u64,
    /// Number of surplus copies. Members delete them when their disk space is low.
    pub spare: u64,
    /// Size of the surplus copies in bytes.
    pub spare_bytes: u64,
}

/// Data that one member would fetch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Part {
    /// Id of the member.
    pub node: NodeId,
    /// Number of videos.
    pub videos: usize,
    /// Size of the videos in bytes.
    pub bytes: u64,
}

/// Forecast for a group that wants `copies` in addition to the first one. It assumes the current state. In reality
/// members decide one video after the other, while nodes come and go.
pub fn outlook(planner: &Planner, view: &View, copies: u32) -> Result<Outlook, StoreError> {
    let catalogue = &planner.0.deps.catalogue;
    let rules = Rules { copies, ..view.group.rules.clone() };
    let snapshot = Snapshot::of(&planner.0.deps);
    let survey = Survey::new(&planner.0, &snapshot);
    let mut members = snapshot.situation.rosters.get(&view.id).cloned().unwrap_or_default().members;
    let mut outlook = Outlook::default();
    let mut fetched = BTreeMap::<NodeId, Part>::new();
    Scope::All.each(catalogue, &mut |video| {
        let Some(Look { mut facts, .. }) = survey.look(&video)? else { return Ok(()) };
        // The API counts the videos that were deleted here for this node too, although they return only in a handover.
        facts.removal = None;
        let Some(group) = facts.groups.iter().find(|group| group.id == view.id) else { return Ok(()) };
        let group = GroupFacts { extra_copies: catalogue.copies_of(&rules, &video)?, ..group.clone() };
        let Some(placement) = Placement::of(&facts, &group, &snapshot.situation) else { return Ok(()) };
        let chosen =
            if placement.bytes > 0 { take(&mut members, &placement.placing(&facts)) } else { Vec::new() };
        outlook.videos += 1;
        outlook.lacking += u64::from(placement.holders.len() + chosen.len() < placement.wanted);
        let spare = placement.holders.len().saturating_sub(placement.wanted) as u64;
        outlook.spare += spare;
        outlook.spare_bytes += spare * placement.bytes;
        for node in chosen {
            let part = fetched.entry(node).or_insert(Part { node, videos: 0, bytes: 0 });
            part.videos += 1;
            part.bytes += placement.bytes;
        }
        Ok(())
    })?;
    outlook.fetched = fetched.into_values().collect();
    outlook.fetched.sort_by_key(|part| std::cmp::Reverse(part.bytes));
    Ok(outlook)
}
