//! The order in which missing copies are queued. Each source has its own limit, so that a slow one delays no other.

use std::collections::{BTreeMap, BinaryHeap};

use horahora_archive::safety::SafetyState;
use horahora_protocol::{NodeId, VideoId, step_limit::StepLimit};

/// Maximum number of queued and running copies for each source.
const MAX_QUEUED: StepLimit = StepLimit::new("queued copies", 16, 2..=4);
/// Maximum number of listed videos with the same sources. A later search finds the others.
const MAX_LISTED: StepLimit = StepLimit::new("listed copies", 5_000, 2..=6);

/// A missing copy, and the connected nodes that can send it.
pub(super) type Candidate = (VideoId, Vec<NodeId>);

/// The original site counts as one more copy, so that irreplaceable videos come first.
pub(super) fn copies(holders: usize, state: SafetyState) -> usize {
    holders + usize::from(state > SafetyState::LastCopy)
}

/// Collects the videos with the fewest copies.
#[derive(Debug, Default)]
pub(super) struct Rarest(BTreeMap<Vec<NodeId>, BinaryHeap<(usize, VideoId)>>);

impl Rarest {
    pub(super) fn add(&mut self, (video, sources): Candidate, copies: usize) {
        let videos = self.0.entry(sources).or_default();
        videos.push((copies, video));
        if videos.len() > MAX_LISTED.get() {
            videos.pop();
        }
    }

    /// The videos, those with the fewest copies last.
    pub(super) fn into_list(self) -> Vec<Candidate> {
        let mut all = Vec::new();
        for (sources, videos) in self.0 {
            all.extend(videos.into_iter().map(|(copies, video)| (copies, (video, sources.clone()))));
        }
        all.sort_unstable();
        all.into_iter().rev().map(|(_, candidate)| candidate).collect()
    }
}

/// The number of queued and running copies for each source.
#[derive(Debug, Default)]
pub(super) struct Load(BTreeMap<NodeId, usize>);

impl Load {
    /// Counts jobs, each given by its sources.
    pub(super) fn of(mut jobs: Vec<Vec<NodeId>>) -> Self {
        // Jobs with a choice come last, so that they avoid the busy sources.
        jobs.sort_by_key(Vec::len);
        let mut load = Self::default();
        jobs.iter().for_each(|sources| load.add(sources));
        load
    }

    pub(super) fn add(&mut self, sources: &[NodeId]) {
        if let Some(source) = sources.iter().min_by_key(|source| self.0.get(source).copied()) {
            *self.0.entry(*source).or_default() += 1;
        }
    }

    fn has_capacity(&self, source: &NodeId) -> bool {
        self.0.get(source).is_none_or(|jobs| *jobs < MAX_QUEUED.get())
    }

    /// Removes the rarest video that one of its sources has capacity for.
    pub(super) fn take_next(&self, list: &mut Vec<Candidate>) -> Option<VideoId> {
        let at = list.iter().rposition(|(_, sources)| sources.iter().any(|one| self.has_capacity(one)))?;
        Some(list.remove(at).0)
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;

    #[test]
    fn a_busy_source_delays_only_its_own_videos() {
        let [slow, fast] = [1, 2].map(|seed| NodeKey::from_secret(&[seed; 32]).node_id());
        let video = |name: &str| VideoId::new("example", name).unwrap();
        let mut rarest = Rarest::default();
        (0..=MAX_LISTED.get()).for_each(|number| rarest.add((video(&number.to_string()), vec![slow]), 1));
        rarest.add((video("both"), vec![slow, fast]), 2);
        rarest.add((video("clip"), vec![fast]), 1);
        let (mut list, busy) = (rarest.into_list(), Load::of(vec![vec![slow]; MAX_QUEUED.get()]));
        let taken: Vec<_> = std::iter::from_fn(|| busy.take_next(&mut list)).collect();
        assert_eq!(taken, [video("clip"), video("both")]);

        let mut jobs = vec![vec![slow, fast]; 2];
        jobs.extend(vec![vec![slow]; MAX_QUEUED.get() - 1]);
        assert_eq!(Load::of(jobs).take_next(&mut list), Some(video("0")));
    }

    #[test]
    fn irreplaceable_videos_are_copied_first() {
        let source = NodeKey::from_secret(&[1; 32]).node_id();
        let video = |name: &str| VideoId::new("example", name).unwrap();
        let mut rarest = Rarest::default();
        for (name, holders, state) in [
            ("copied", 2, SafetyState::TooFew),
            ("online", 1, SafetyState::TooFew),
            ("removed", 1, SafetyState::LastCopy),
        ] {
            rarest.add((video(name), vec![source]), copies(holders, state));
        }
        let mut list = rarest.into_list();
        let taken: Vec<_> = std::iter::from_fn(|| Load::default().take_next(&mut list)).collect();
        assert_eq!(taken, ["removed", "online", "copied"].map(video));
    }
}
