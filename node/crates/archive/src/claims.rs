//! Decides which member of a group does which job.
//!
//! Each group that this node writes to has a state machine from the protocol crate, which makes the decisions. One task, the
//! `coordinator`, owns all of them. All other code uses it through a [`Claims`] handle. The modules connect the state machines
//! to the node:
//!
//! - `group_claims` holds the state machine of one group and the names of its jobs.
//! - `changed_jobs` selects the jobs that the coordinator reads from the database.
//! - `gates` stops and resumes all jobs that wait for the same site or space.
//! - `outputs` carries out what a state machine decides.
//! - `witness` signs and checks the votes that members give to each other's claims.
//! - `admission` leaves downloads to other members while their site is paused, or this node has no space.
//! - `failed_elsewhere` ends the downloads that others could not do, while this node has no space.
//! - `saved` stores claims, so that they survive a restart.
//! - `facts` passes entries about jobs from the feeds to the state machines.
//! - `check` verifies results that other members delivered.

use std::sync::Arc;

use horahora_ledger::{catalogue::Catalogue, feeds::Feeds};
use horahora_net::{
    FeedSync,
    claims::{Claims, Command},
    fetch::Fetch,
};
use horahora_protocol::{NodeKey, Timestamp};
use horahora_system::{clock, tasks::Tasks};
use tokio::sync::mpsc;

use crate::jobs::Jobs;

mod admission;
mod changed_jobs;
mod check;
mod coordinator;
mod facts;
mod failed_elsewhere;
mod gates;
mod group_claims;
mod outputs;
mod saved;
mod witness;

/// Everything that the claims task needs from the rest of the node.
#[derive(Debug, Clone)]
pub struct Deps {
    /// The node's key.
    pub key: Arc<NodeKey>,
    /// The feeds, whose entries report the results of jobs.
    pub feeds: Feeds,
    /// The videos that each group has.
    pub catalogue: Catalogue,
    /// Fetches blobs of other nodes, to check their results.
    pub fetch: Fetch,
    /// The jobs of this node.
    pub jobs: Jobs,
    pub encoders: usize,
    /// Exchanges claims with other members.
    pub sync: FeedSync,
    /// Background tasks.
    pub tasks: Tasks,
}

/// Starts the claims task. It reads `commands`, which the handle `claims` sends.
pub fn start(deps: Deps, claims: Claims, commands: mpsc::Receiver<Command>) {
    let tasks = deps.tasks.clone();
    tasks.keep("claims", coordinator::Coordinator::new(deps, claims).run(commands));
}

/// Converts a time of day to the steady clock. A time in the past becomes `now`.
///
/// Claims use two clocks. Everything called `now` is the steady clock, which nobody can change. The state machines,
/// leases and timers depend on it. It restarts with each start of the node, so stored times use the time of day instead.
/// Examples are database rows, and the pauses of jobs and sites.
fn on_steady_clock(now: Timestamp, time_of_day: Timestamp) -> Timestamp {
    now.plus_ms(time_of_day.ms_since(clock::now()))
}
