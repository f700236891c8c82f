//! Priorities: how often a job is selected, compared to others, when the members of a group divide the work.

use horahora_ledger::apply;
use horahora_protocol::Cid;
use horahora_storage::{
    db::{Store, StoreError},
    tables::{RequestRow, VideoRow, picture},
};

use super::deletion_waves::is_endangered;

/// Minimum time between a request and a video found for it, so that the video counts as fresh. The first listing of the largest
/// sources takes about an hour.
const FRESH_MS: u64 = 12 * 3_600_000;
/// Factor by which fresh videos are selected more often than older ones.
const FRESH_WEIGHT: u32 = 1_000;

/// A set of jobs with the same priority: the videos of a request, or the fresh ones among them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PriorityClass {
    /// Unique number of the class.
    pub number: u32,
    /// Relative frequency with which its jobs are selected.
    pub weight: u32,
}

impl PriorityClass {
    /// The default class.
    pub const DEFAULT: Self = Self { number: 0, weight: 4 };
    /// The videos that a mirror copies and that no site offers.
    pub(super) const ENDANGERED: Self = Self { number: 1, weight: 64 };
    /// The videos whose creator has just deleted another one.
    const BEING_DELETED: Self = Self { number: 2, weight: u32::MAX };
}

/// Returns the class of the video's request with the highest priority.
pub(super) fn class_of(store: &Store, video: &VideoRow) -> Result<PriorityClass, StoreError> {
    if is_endangered(store, video)? {
        return Ok(PriorityClass::BEING_DELETED);
    }
    let mut best = PriorityClass::DEFAULT;
    for id in &video.requests {
        let Some((_, row)) = apply::requests::find(store, id)? else { continue };
        let weight = apply::requests::options_of(&row).priority.weight(row.wanted_by());
        let fresh = row.is_list() && is_fresh(video, &row);
        let weight = if fresh { weight.saturating_mul(FRESH_WEIGHT) } else { weight };
        if best.weight < weight || best == PriorityClass::DEFAULT {
            best = PriorityClass { number: class_number(&row.id, fresh), weight };
        }
    }
    Ok(best)
}

/// Whether a video is new on the site, because it was published after the request or found when the source was checked
/// again.
fn is_fresh(video: &VideoRow, row: &RequestRow) -> bool {
    let published = video.published_at.is_some_and(|at| at > row.at);
    let first_listing = row.next_at.0.saturating_sub(row.interval_ms);
    published
        || match row.listings {
            // Only a quick check finds videos after the first listing.
            ..=1 => first_listing > 0 && video.added.0 > first_listing,
            _ => video.added.ms_since(row.at) > FRESH_MS,
        }
}

/// Returns the class of a rendition. Low resolutions come first, for all requests alike, and AV1 comes last. Each step of
/// 60 lines halves the weight. The numbers never collide with those of [`class_number`].
pub(super) fn class_of_rung(rung: &str) -> PriorityClass {
    let (lines, av1) = picture(rung).unwrap_or_default();
    let steps = lines / 60 + if av1 { 20 } else { 0 };
    PriorityClass { number: lines << 2 | u32::from(av1), weight: 1 << 24_u32.saturating_sub(steps) }
}

fn class_number(request: &Cid, fresh: bool) -> u32 {
    let bytes = request.to_bytes();
    let mut end = [0; 4];
    end.copy_from_slice(&bytes[bytes.len() - 4..]);
    // 0 is the number of the default class.
    (u32::from_le_bytes(end) | 2) & !1 | u32::from(fresh)
}
