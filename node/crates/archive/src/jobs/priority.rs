//! Priorities: how often a job is selected, compared to others, when the members of a group divide the work.

use horahora_ledger::{apply, approval::Approvals, catalogue::Catalogue};
use horahora_protocol::{
    Cid,
    approval::{Step, Subject},
    group::Role,
    request::RequestStatus,
};
use horahora_storage::{
    db::StoreError,
    tables::{RequestRow, VideoRow, picture},
};

use super::deletion_waves::is_endangered;

/// Factor for videos that come before all ordinary ones.
const URGENT_FACTOR: u32 = 1 << 20;
/// Factor for approved videos. It is small, because a group can approve thousands, and other requests must not wait for them.
const APPROVED_FACTOR: u32 = 4;

/// A set of jobs with the same priority. A node first draws a class, so a small one does not wait behind a large one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PriorityClass {
    pub(crate) id: ClassId,
    /// Relative frequency with which its jobs are selected.
    pub(crate) weight: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ClassId {
    /// Some of the videos of a request, or of those without a request.
    Videos(Option<Cid>, Tier),
    /// The videos that a mirror copies and that no site offers.
    Endangered,
    /// The height of a rendition in lines, and whether it uses AV1.
    Rung(u32, bool),
}

/// The reason why a video comes before the others of its request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tier {
    Ordinary,
    ApprovedCreator,
    ApprovedVideo,
    /// It is in a list, and somebody has also requested its own link.
    Requested,
    /// It is new on the site.
    Fresh,
    /// Its creator has just deleted another video.
    BeingDeleted,
}

impl PriorityClass {
    pub(crate) const DEFAULT: Self = Self { id: ClassId::Videos(None, Tier::Ordinary), weight: 4 };
    pub(super) const ENDANGERED: Self = Self { id: ClassId::Endangered, weight: 64 };

    fn of_videos(request: Option<Cid>, weight: u32, tier: Tier) -> Self {
        let factor = match tier {
            Tier::Ordinary => 1,
            Tier::ApprovedCreator | Tier::ApprovedVideo => APPROVED_FACTOR,
            Tier::Requested | Tier::Fresh | Tier::BeingDeleted => URGENT_FACTOR,
        };
        Self { id: ClassId::Videos(request, tier), weight: weight.saturating_mul(factor) }
    }
}

/// Returns the class of the video's request with the highest priority.
pub(super) fn class_of(catalogue: &Catalogue, video: &VideoRow) -> Result<PriorityClass, StoreError> {
    let mut requests = Vec::new();
    for id in &video.requests {
        let row = apply::requests::find(&catalogue.store, id)?.map(|(_, row)| row);
        requests.extend(row.filter(|row| row.stand == RequestStatus::Active));
    }
    let tier = if is_endangered(&catalogue.store, video)? {
        Tier::BeingDeleted
    } else if requests.iter().any(RequestRow::is_list) && !requests.iter().all(RequestRow::is_list) {
        Tier::Requested
    } else {
        approval_tier(catalogue.approvals(), video)?
    };
    let classes = requests.iter().map(|row| {
        let weight = apply::requests::options_of(row).priority.weight(row.wanted_by());
        let is_new = tier < Tier::Requested && row.is_list() && is_fresh(video, row);
        PriorityClass::of_videos(Some(row.id), weight, if is_new { Tier::Fresh } else { tier })
    });
    let best = classes.max_by_key(|class| class.weight);
    Ok(best.unwrap_or_else(|| PriorityClass::of_videos(None, PriorityClass::DEFAULT.weight, tier)))
}

/// Any verdict counts, because a rejected video has no job that could start.
fn approval_tier(approvals: &Approvals, video: &VideoRow) -> Result<Tier, StoreError> {
    let creator =
        video.creator_id.clone().map(|id| Subject::Creator { site: video.id.site().to_owned(), id });
    for (subject, tier) in
        [(Some(Subject::Video(video.id.clone())), Tier::ApprovedVideo), (creator, Tier::ApprovedCreator)]
    {
        let Some(subject) = subject else { continue };
        for group in &video.groups {
            if approvals.judged_at(group, Step::Fetch, &subject, Role::Member)?.is_some() {
                return Ok(tier);
            }
        }
    }
    Ok(Tier::Ordinary)
}

/// Whether a video is new on the site. All other downloads wait for such videos, so the older ones of a list must never count,
/// however late this node learns of them.
fn is_fresh(video: &VideoRow, row: &RequestRow) -> bool {
    match video.published_at {
        Some(at) => at > row.at,
        None => row.backlog_at.is_some_and(|at| video.added > at),
    }
}

/// Returns the class of a rendition. Low resolutions come first, for all requests alike, and AV1 comes last. Each step of
/// 60 lines halves the weight.
pub(super) fn class_of_rung(rung: &str) -> PriorityClass {
    let (lines, av1) = picture(rung).unwrap_or_default();
    let steps = lines / 60 + if av1 { 20 } else { 0 };
    PriorityClass { id: ClassId::Rung(lines, av1), weight: 1 << 24_u32.saturating_sub(steps) }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, NodeKey, Timestamp, VideoId, request::Options};

    use super::*;

    #[test]
    fn only_new_uploads_are_fresh_however_late_a_member_learns_of_the_list() {
        let day = |day: u64| Timestamp(day * apply::requests::DAY_MS);
        let (id, by) = (Cid::of(Codec::DagCbor, b"a request"), NodeKey::from_secret(&[7; 32]).node_id());
        let mut row = RequestRow::new(id, "https://example.org/tag", day(10), id, by, Options::default());
        apply::requests::schedule_next_listing(&mut row, day(10), true);
        // The listing that brings the video, the day of its arrival, the day of its upload, and the result.
        for (n, added, published, expected) in [
            (Some(0), 11, Some(1), false),
            (Some(0), 11, None, false),
            (None, 12, None, true),
            (Some(1), 13, None, true),
            (Some(2), 14, Some(1), false),
            (Some(10), 20, None, false),
            (Some(10), 20, Some(19), true),
        ] {
            let video = VideoRow {
                published_at: published.map(day),
                ..VideoRow::queued(VideoId::generic("a video"), String::new(), String::new(), day(added))
            };
            apply::requests::note_more_videos(&mut row, n, day(added));
            assert_eq!(is_fresh(&video, &row), expected, "{n:?} {added} {published:?}");
        }
    }

    #[test]
    fn new_uploads_and_requested_videos_share_the_workers_with_those_of_a_deleting_creator() {
        let [ordinary, approved, requested, fresh, deleted] =
            [Tier::Ordinary, Tier::ApprovedVideo, Tier::Requested, Tier::Fresh, Tier::BeingDeleted]
                .map(|tier| PriorityClass::of_videos(None, 4, tier));
        assert_eq!([requested.weight, fresh.weight], [deleted.weight; 2]);
        assert!(requested.id != fresh.id && fresh.id != deleted.id);
        assert!(ordinary.weight < approved.weight && approved.weight * 100_000 < fresh.weight);
    }
}
