//! Claims: how the members of a group share jobs without a central server, so that each job is done exactly once.
//!
//! A claim is a lease: it expires unless the claimant keeps renewing it. The claimant asks the job's witnesses for
//! grants and then tells the group. [`Claims`] is the state machine that decides. [`ClaimState`] and [`Vote`] are its
//! messages, in which jobs have numbers; [`record`] has the signed forms with job names.

use std::collections::{BTreeMap, BTreeSet};

use crate::{id::NodeId, rank::Subject, time::Timestamp};

mod choice;
mod delivery;
pub mod lease;
mod patience;
mod queue;
pub mod record;
pub mod state;
mod tenure;
mod witness;

pub use lease::{ClaimState, Lease, Standing};
pub use record::{Claim, Granted};
pub use state::{Claims, Place};

/// The number of a job on one node. The caller assigns numbers from 0 without gaps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct JobNo(pub u32);

/// The kind of a job. Each kind has its own workers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// Find out which videos a request's URL contains.
    List,
    /// Download a video from the original site.
    Capture,
    /// Encode one more rendition of a video.
    Rendition,
}

/// A job that the group has to do once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Task {
    /// The job's number: the next one that is free.
    pub job: JobNo,
    /// The hash of the job's name.
    pub subject: Subject,
    /// The kind of work.
    pub kind: Kind,
    /// The request to which it belongs. Free workers draw a request first and then one of its jobs.
    pub request: u32,
    /// Time that an ordinary node needs for the job. All nodes have the same estimate.
    pub estimate_ms: u32,
}

/// Switches off parts of the algorithm, so that the simulator can measure their effect. Nodes use the default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Rules {
    /// Whether witnesses are asked. If not, a claim begins after a waiting time.
    pub witnesses: bool,
    /// Whether each node takes jobs in the order of its own rank. If not, in the order of their numbers.
    pub ranked: bool,
}

impl Default for Rules {
    fn default() -> Self {
        Self { witnesses: true, ranked: true }
    }
}

/// A witness's promise: until it expires, the witness grants no other claim on the job. It never grants the same
/// epoch to another node.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Grant {
    /// The granted claim.
    pub said: ClaimState,
    /// Time when it expires, by this node's clock.
    pub until: Timestamp,
}

/// A witness's answer to a claim.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Vote {
    /// The witness grants the claim.
    Granted,
    /// Another node has the job or asked first. Contains that node's claim.
    Held(ClaimState),
    /// The job is finished. The result is in the feeds.
    Over,
    /// The epoch was already granted to another node. Contains the last granted one; the claimant can ask for a later
    /// epoch.
    Behind(u32),
    /// The claimant has too many open leases without results.
    Exhausted,
    /// The witness cannot decide. The claimant should ask another one.
    Abstain,
}

/// Why a node cannot do a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Verdict {
    /// The node cannot do it before this time. Others may.
    Until(Timestamp),
    /// The node cannot do it at all. Others may.
    NotHere,
    /// Nobody can do it: the video does not exist.
    Gone,
}

/// Report of a feed entry about a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Fact {
    /// A node reports that it finished the job.
    Delivered {
        /// The job.
        job: JobNo,
        /// The node that finished it.
        by: NodeId,
    },
    /// Another member checked the result and found it correct.
    Confirmed {
        /// The job.
        job: JobNo,
    },
    /// Another member checked the result and found it wrong.
    Refuted {
        /// The job.
        job: JobNo,
        /// The member that checked.
        by: NodeId,
    },
    /// A node tried the job and failed.
    Failed {
        /// The job.
        job: JobNo,
        /// The node that tried.
        by: NodeId,
        /// The consequence for the job.
        verdict: Verdict,
    },
}

/// An event for [`Claims::handle`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// Only time has passed.
    Tick,
    /// The current members of the group, with their weights in thousandths of an ordinary node's.
    Members(BTreeMap<NodeId, u32>),
    /// A new job.
    Task(Task),
    /// The number of members that want a request.
    Subscribers {
        /// The request.
        request: u32,
        /// Number of members.
        count: u32,
    },
    /// The number of workers that this node has for a kind of job.
    Workers {
        /// The kind.
        kind: Kind,
        /// All workers, busy or free.
        count: usize,
    },
    /// A claim arrived, from its claimant or through another node.
    Heard(ClaimState),
    /// A node asks this one to grant its claim, or gives the job back.
    Asked(ClaimState),
    /// A witness answered this node's claim.
    Voted {
        /// The witness.
        by: NodeId,
        /// The job.
        job: JobNo,
        /// The epoch of this node's claim.
        epoch: u32,
        /// Its answer.
        vote: Vote,
    },
    /// The progress of one of this node's jobs.
    Progress {
        /// The job.
        job: JobNo,
        /// Progress in thousandths.
        progress: u16,
    },
    /// This node cannot do or continue a job until a certain time. Others may.
    GiveBack {
        /// The job.
        job: JobNo,
        /// The time from which this node can do it again.
        until: Timestamp,
    },
    /// A claim of this node from before a restart. Its work continues.
    Resume {
        /// The last published state of the claim.
        said: ClaimState,
        /// The witnesses that granted it.
        granted: BTreeSet<NodeId>,
    },
    /// A feed entry about a job.
    Fact(Fact),
}

/// An action for the caller, from [`Claims::poll_output`].
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Output {
    /// Store this grant on disk before any later action is carried out.
    Persist {
        /// The grant.
        grant: Grant,
    },
    /// Ask a witness for a grant, or tell it that this node gives the job back.
    Ask {
        /// The witness.
        to: NodeId,
        /// The claim.
        said: ClaimState,
    },
    /// Send an answer to a claimant.
    Vote {
        /// The claimant.
        to: NodeId,
        /// The job.
        job: JobNo,
        /// The epoch of its claim.
        epoch: u32,
        /// The answer.
        vote: Vote,
    },
    /// Tell the group about one of this node's claims.
    Publish {
        /// The claim.
        said: ClaimState,
    },
    /// Start working on a job.
    Start {
        /// The job.
        job: JobNo,
        /// The claim's epoch.
        epoch: u32,
        /// The member that delivered a result which others found wrong. Check that result first: if it is correct,
        /// confirm it instead of repeating the job.
        look: Option<NodeId>,
    },
    /// Stop working on a job, because this node no longer has it.
    Stop {
        /// The job.
        job: JobNo,
        /// The node that has the job now, if any.
        to: Option<NodeId>,
    },
    /// Check the result of another member and report it in the feed.
    Check {
        /// The job.
        job: JobNo,
        /// The member that delivered the result.
        by: NodeId,
    },
}

/// The lot of a claim. Between two claims of equal standing the lower lot wins.
#[must_use]
pub fn claim_lot(subject: Subject, claimant: &NodeId, epoch: u32) -> u64 {
    crate::rank::lot(claimant, subject.in_epoch(epoch))
}
