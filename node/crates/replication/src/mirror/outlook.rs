//! Forecast of the effects of a different number of copies, before a group decides on it.

use std::collections::BTreeMap;

use horahora_ledger::groups::View;
use horahora_protocol::{NodeId, approval::Rules, placement::take};
use horahora_storage::{db::StoreError, tables::VIDEOS};
use serde::Serialize;

use super::{Mirror, PAGE};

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
pub fn outlook(mirror: &Mirror, view: &View, copies: u32) -> Result<Outlook, StoreError> {
    let rules = Rules { copies, ..view.group.rules.clone() };
    let (snapshot, mut outlook) = (mirror.snapshot(), Outlook::default());
    let mut members = snapshot.members(&view.id).to_vec();
    let mut fetched = BTreeMap::<NodeId, Part>::new();
    for page in mirror.deps.store.pages(&VIDEOS, b"", PAGE) {
        for (_, video) in page? {
            if video.manifest.is_none() || !mirror.deps.catalogue.groups_of_video(&video)?.contains(&view.id)
            {
                continue;
            }
            let copies = mirror.deps.catalogue.copies_of(&rules, &video)?;
            let places =
                mirror.places(view, &video, copies, &snapshot, |placing| take(&mut members, placing))?;
            outlook.videos += 1;
            outlook.lacking += u64::from(places.there + places.chosen.len() < places.wanted);
            let spare = places.there.saturating_sub(places.wanted) as u64;
            outlook.spare += spare;
            outlook.spare_bytes += spare * places.size;
            for node in places.chosen {
                let part = fetched.entry(node).or_insert(Part { node, videos: 0, bytes: 0 });
                part.videos += 1;
                part.bytes += places.size;
            }
        }
    }
    outlook.fetched = fetched.into_values().collect();
    outlook.fetched.sort_by_key(|part| std::cmp::Reverse(part.bytes));
    Ok(outlook)
}
