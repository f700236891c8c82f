//! Limits the time for which this node lets another member copy a video first.
//!
//! If several members need a video from one source, only the first fetches it, so that the source uploads less. The video has
//! one copy meanwhile, so the others wait only while that member makes progress.

use std::collections::BTreeMap;

use horahora_protocol::{NodeId, Timestamp, VideoId};

/// Time for a member to notice a missing copy and to report it, in addition to the transfer.
const START_MS: u64 = 10 * 60_000;
/// A member that copies less than 100 kB/s counts as stuck.
const SLOWEST_BYTES_PER_MS: u64 = 100;
/// Maximum time without a new copy. A wait starts again with each connection, so it must fit into an evening.
const MAX_SILENCE_MS: u64 = 3 * 3_600_000;

/// The videos that wait for each member, with their sizes.
pub(super) type Waiting = BTreeMap<NodeId, BTreeMap<VideoId, u64>>;

#[derive(Debug, Default)]
pub(super) struct Turns(BTreeMap<NodeId, Turn>);

#[derive(Debug)]
struct Turn {
    last_progress: Timestamp,
    max_silence_ms: u64,
    /// The start and the latest end of each wait. The end covers a member that copies everything except this video.
    videos: BTreeMap<VideoId, (Timestamp, Timestamp)>,
}

impl Turns {
    pub(super) fn update(
        &mut self,
        waiting: Waiting,
        has_copy: impl Fn(&NodeId, &VideoId) -> bool,
        now: Timestamp,
    ) {
        let before = std::mem::take(&mut self.0);
        for (member, sizes) in waiting {
            let known = before.get(&member);
            let is_copied = |video: &VideoId| !sizes.contains_key(video) && has_copy(&member, video);
            let idle = known.filter(|turn| !turn.videos.keys().any(is_copied));
            let last_progress = idle.map_or(now, |turn| turn.last_progress.min(now));
            let max_silence_ms = time_for(sizes.values().copied().max().unwrap_or(0)).min(MAX_SILENCE_MS);
            let total_ms = time_for(sizes.values().copied().fold(0, u64::saturating_add));
            let videos = sizes.into_keys().map(|video| {
                let (start, end) =
                    known.and_then(|turn| turn.videos.get(&video).copied()).unwrap_or((now, now));
                (video, (start, end.max(start.plus_ms(total_ms))))
            });
            self.0.insert(member, Turn { last_progress, max_silence_ms, videos: videos.collect() });
        }
    }

    /// The members for whose copy this node has waited long enough.
    pub(super) fn overdue(&self, video: &VideoId, now: Timestamp) -> Vec<NodeId> {
        let is_overdue = |turn: &Turn| {
            let is_stuck = now.ms_since(turn.last_progress) >= turn.max_silence_ms;
            turn.videos.get(video).is_some_and(|(_, end)| is_stuck || *end <= now)
        };
        self.0.iter().filter(|(_, turn)| is_overdue(turn)).map(|(member, _)| *member).collect()
    }
}

fn time_for(bytes: u64) -> u64 {
    START_MS + bytes / SLOWEST_BYTES_PER_MS
}

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;

    /// The minute in which video 0 is overdue, if these other videos wait in each minute. Each may take 10 minutes.
    fn overdue_at(is_copied: bool, others: impl Fn(u64) -> std::ops::Range<u64>) -> Option<u64> {
        let (member, mut turns) = (NodeKey::from_secret(&[1; 32]).node_id(), Turns::default());
        let video = |number: u64| VideoId::new("example", &number.to_string()).unwrap();
        (0..1_000).find(|minute| {
            let sizes = others(*minute).chain([0]).map(|number| (video(number), 60_000_000)).collect();
            let now = Timestamp(minute * 60_000);
            turns.update([(member, sizes)].into(), |_, _| is_copied, now);
            turns.overdue(&video(0), now) == [member]
        })
    }

    #[test]
    fn a_wait_lasts_while_the_member_makes_copies() {
        assert_eq!(overdue_at(true, |_| 1..21), Some(20));
        assert_eq!(overdue_at(true, |minute| 1 + minute / 5..21), Some(120));
        assert_eq!(overdue_at(false, |minute| 1 + minute / 5..21), Some(20));
    }

    #[test]
    fn new_videos_do_not_extend_a_wait_for_ever() {
        assert_eq!(overdue_at(true, |minute| minute + 1..minute + 3), Some(40));
    }
}
