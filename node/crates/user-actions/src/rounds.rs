//! Chooses the videos for one round of a background task.

use horahora_protocol::{Timestamp, VideoId, step_limit::StepLimit};

/// Maximum number of videos in a round.
const ROUND_VIDEOS: StepLimit = StepLimit::new("videos of a round", 500, 3..=8);

/// The videos that have been due longest. In any fixed order, the retries of the first videos could fill every round.
pub(crate) fn next_round<'a>(
    times: impl Iterator<Item = (Timestamp, &'a VideoId)>,
    now: Timestamp,
) -> Vec<VideoId> {
    let (mut due, limit): (Vec<_>, _) = (times.filter(|(at, _)| *at <= now).collect(), ROUND_VIDEOS.get());
    if due.len() > limit {
        due.select_nth_unstable(limit);
        due.truncate(limit);
    }
    due.sort_unstable();
    due.into_iter().map(|(_, video)| video.clone()).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use horahora_protocol::step_limit::shrink_in_thread;

    use super::*;

    #[test]
    fn every_video_gets_its_turn_although_all_attempts_fail() {
        for seed in 0..20 {
            let _shrunk = shrink_in_thread(seed);
            let video = |number: u64| VideoId::new("example", &number.to_string()).unwrap();
            let mut times: BTreeMap<_, _> = (0..40).map(|number| (video(number), Timestamp(0))).collect();
            times.insert(video(40), Timestamp(u64::MAX));
            let mut tried = BTreeSet::new();
            for now in (0..40_usize.div_ceil(ROUND_VIDEOS.get()) as u64).map(Timestamp) {
                let round = next_round(times.iter().map(|(video, at)| (*at, video)), now);
                assert_eq!(round.len(), ROUND_VIDEOS.get());
                times.extend(round.iter().map(|video| (video.clone(), now.plus_ms(1))));
                tried.extend(round);
            }
            assert_eq!(tried, (0..40).map(video).collect(), "seed {seed}");
        }
    }
}
