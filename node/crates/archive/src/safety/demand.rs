//! Estimates the disk space that a group needs for its videos and its queue, and the space that its members offer.

use horahora_ledger::catalogue::Totals;
use horahora_protocol::group::GroupId;

use super::{GroupTotals, Safety, Summary};

/// Disk space of a group, in bytes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Demand {
    /// Space of the members whose copies count, including the part in use.
    pub offered: u64,
    /// Space for all copies of the stored and the waiting videos.
    pub needed: u64,
    /// Mean size of a video. 0 while the group has none, so that its queue has no size either.
    pub video_bytes: u64,
    /// Number of videos that are not stored yet.
    pub waiting_videos: u64,
    /// Number of copies of each video, as far as the group has members for them.
    copies: u64,
    /// The space of each member.
    offers: Vec<u64>,
}

impl Demand {
    /// Space for all copies of this number of further videos.
    #[must_use]
    pub fn bytes_for(&self, videos: u64) -> u64 {
        videos.saturating_mul(self.video_bytes).saturating_mul(self.copies)
    }

    /// Whether the members have space for this number of further videos.
    #[must_use]
    pub fn fits(&self, videos: u64) -> bool {
        self.lacking_of(self.needed.saturating_add(self.bytes_for(videos))) == 0
    }

    /// The part of the needed space that no member provides.
    #[must_use]
    pub fn lacking(&self) -> u64 {
        self.lacking_of(self.needed)
    }

    /// One large disk does not make up for small ones, because a member stores each video at most once.
    fn lacking_of(&self, needed: u64) -> u64 {
        let one_copy = needed.div_ceil(self.copies.max(1));
        self.offers.iter().fold(needed, |left, offer| left.saturating_sub(one_copy.min(*offer)))
    }
}

pub(super) fn of(safety: &Safety, group: &GroupId, summary: &Summary) -> Demand {
    let (catalogue, census, totals) = (&safety.catalogue, safety.census(), summary.groups.get(group));
    let Some(view) = catalogue.groups().get(group) else { return Demand::default() };
    let video_bytes = video_bytes(catalogue.holdings.totals_in(group), totals);
    // The summary has the published size of videos that are not stored here. That size is up to twice too high.
    let stored = totals
        .map_or(0, |totals| totals.videos.saturating_mul(video_bytes).clamp(totals.bytes / 2, totals.bytes));
    let (waiting_videos, known_bytes) = summary.pending.coming_to(group);
    let waiting = summary.pending.without_size(group).saturating_mul(video_bytes).saturating_add(known_bytes);
    let reports = catalogue.copies().nodes(group).into_iter();
    let mut offers: Vec<_> = reports
        .filter(|(node, _)| *node != catalogue.me() && census.counts(group, node))
        // The capacity of a member without a budget includes its other videos.
        .map(|(_, report)| report.capacity.min(report.room.saturating_add(stored)).max(report.room))
        .collect();
    if catalogue.groups().takes_part(&view) {
        let own = safety.space().of(group);
        offers.push(
            own.used.saturating_add(own.reserve).saturating_add(own.room).min(own.budget.unwrap_or(u64::MAX)),
        );
    }
    let copies = (u64::from(view.group.rules.copies) + 1).min(offers.len().max(1) as u64);
    Demand {
        offered: offers.iter().copied().fold(0, u64::saturating_add),
        needed: stored.saturating_add(waiting).saturating_mul(copies),
        video_bytes,
        waiting_videos,
        copies,
        offers,
    }
}

/// The videos on this node have their real size, so they come first. Files that are used in place take no space.
pub(super) fn video_bytes(here: Totals, group: Option<&GroupTotals>) -> u64 {
    let of_group = group.and_then(|totals| totals.bytes.checked_div(totals.videos));
    match (here.bytes.checked_div(here.whole), of_group) {
        (Some(here), Some(of_group)) => here.clamp(of_group / 2, of_group),
        (here, of_group) => here.or(of_group).unwrap_or(0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_copy_needs_the_disk_of_another_member() {
        for (offers, lacking, fits_one_more) in [
            (vec![60, 60], 0, true),
            (vec![50, 50], 0, false),
            (vec![900, 20], 30, false),
            (vec![40; 3], 0, true),
        ] {
            let demand = Demand { needed: 100, video_bytes: 10, copies: 2, offers, ..Demand::default() };
            assert_eq!((demand.lacking(), demand.fits(1)), (lacking, fits_one_more), "{demand:?}");
        }
    }

    #[test]
    fn the_size_of_a_video_is_between_its_published_size_and_half_of_that() {
        let group = GroupTotals { videos: 10, bytes: 1_000, ..GroupTotals::default() };
        for (whole, bytes, expected) in [(0, 0, 100), (2, 120, 60), (2, 2, 50), (1, 500, 100)] {
            assert_eq!(video_bytes(Totals { whole, bytes, ..Totals::default() }, Some(&group)), expected);
        }
        assert_eq!(video_bytes(Totals::default(), None), 0);
    }
}
