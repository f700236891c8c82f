//! Decides whether a member fails a storage check as a whole, or only for the copies that it did not prove.

/// Maximum number of samples in one check. A member that fails in each of them has lost more than single videos.
const MAX_SAMPLES: usize = 4;

/// The result of one sample. Each sample leaves out the copies that failed before.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct SampleFacts {
    /// Number of copies whose sampled blobs were all proved.
    pub proven: usize,
    /// Number of the other copies.
    pub failed: usize,
    /// Whether the member refused a request, or took too long.
    pub is_unanswered: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The member's report is true, except for the copies that failed.
    Reliable,
    Unreliable,
    /// Another sample is needed.
    Open,
}

pub(super) fn verdict(samples: &[SampleFacts]) -> Verdict {
    match samples.last() {
        Some(SampleFacts { failed: 0, is_unanswered: false, .. }) => {
            if samples.iter().any(|sample| sample.proven > 0) {
                Verdict::Reliable
            } else {
                Verdict::Unreliable
            }
        }
        // A disk that has to spin up gets a second attempt.
        _ if samples.iter().filter(|sample| sample.is_unanswered).count() > 1 => Verdict::Unreliable,
        _ if samples.len() >= MAX_SAMPLES => Verdict::Unreliable,
        _ => Verdict::Open,
    }
}

#[cfg(test)]
mod tests {
    use super::{
        Verdict::{Open, Reliable, Unreliable},
        *,
    };

    #[test]
    fn a_member_fails_as_a_whole_only_if_no_sample_passes() {
        let sample = |proven, failed| SampleFacts { proven, failed, is_unanswered: false };
        let late = SampleFacts { is_unanswered: true, ..sample(3, 0) };
        for (samples, expected) in [
            (vec![sample(5, 0)], Reliable),
            (vec![sample(4, 1)], Open),
            (vec![sample(4, 1), sample(4, 0)], Reliable),
            (vec![sample(0, 1), sample(4, 0)], Reliable),
            (vec![sample(0, 5), sample(0, 0)], Unreliable),
            (vec![sample(80, 9); 3], Open),
            (vec![sample(80, 9); 4], Unreliable),
            (vec![late], Open),
            (vec![late, sample(5, 0)], Reliable),
            (vec![late, late], Unreliable),
        ] {
            assert_eq!(verdict(&samples), expected, "{samples:?}");
        }
    }
}
