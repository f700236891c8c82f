//! Plays seeded years of three groups with the product's own plan, and checks that it keeps their videos.
//!
//! Every node has its own, delayed knowledge of the entries and of the others' reports. The plan decides about each copy. This module
//! models the rest: messages, transfers, proofs, manifests, the first copy of a mirror and the encrypted copies. Each video has one
//! version.

mod events;
mod faults;
mod knowledge;
mod manifests;
mod requests;
mod rules;
pub mod shifts;
mod volunteer;
mod worker;
mod world;

pub use events::Event;
pub use faults::Fault;
pub use rules::{Rule, Violation};
pub use world::Figures;
use world::World;

#[derive(Debug, Clone, clap::Args)]
#[group(skip)]
pub struct Options {
    /// Number of histories
    #[arg(long, default_value_t = 10_000)]
    pub histories: u64,
    /// Seed of the first history
    #[arg(long, default_value_t = 0)]
    pub seed: u64,
    /// Plant a fault, to see that the rules find it
    #[arg(long)]
    pub fault: Option<Fault>,
}

/// The first history that broke a rule, reduced to the events that are needed for that.
#[derive(Debug)]
pub struct Failure {
    pub seed: u64,
    pub events: Vec<Event>,
    pub violation: Violation,
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Violation { rule, problem } = &self.violation;
        writeln!(f, "seed {} breaks the rule {rule:?}: {problem}", self.seed)?;
        self.events.iter().try_for_each(|event| writeln!(f, "  {event:?}"))
    }
}

impl std::error::Error for Failure {}

/// Plays the histories, and returns what happened in them.
///
/// # Errors
/// The first history that breaks a rule.
pub fn run(options: &Options) -> Result<Figures, Failure> {
    let mut figures = Figures::default();
    for seed in options.seed..options.seed + options.histories {
        // The histories of full disks and of departures have too few kinds of events for the other faults.
        let has_full_disks = options
            .fault
            .is_none_or(|fault| matches!(fault, Fault::IgnoresFullDisk | Fault::KeepsOwnDownloads));
        let full_disks = has_full_disks.then(|| events::history_of_full_disks(seed));
        let has_departures = options.fault.is_none_or(|fault| fault == Fault::AwaitsWithheldReport);
        let departures = has_departures.then(|| events::history_of_departures(seed));
        for events in [events::history(seed)].into_iter().chain(full_disks).chain(departures) {
            match play(seed, &events, options.fault) {
                Ok(more) => figures.add(&more),
                Err(violation) => return Err(shrink(Failure { seed, events, violation }, options.fault)),
            }
        }
    }
    Ok(figures)
}

/// Plays one history, and then lets the nodes come to rest. The seed decides which messages are lost.
///
/// # Errors
/// The first rule that it breaks.
pub fn play(seed: u64, events: &[Event], fault: Option<Fault>) -> Result<Figures, Violation> {
    let mut world = World::new(seed, fault);
    for event in events.iter().chain([&Event::Calm]) {
        events::apply(&mut world, *event)?;
    }
    Ok(world.figures)
}

/// Removes events as long as the history breaks the same rule.
fn shrink(mut failure: Failure, fault: Option<Fault>) -> Failure {
    loop {
        let count = failure.events.len();
        for index in (0..count).rev() {
            let mut fewer = failure.events.clone();
            fewer.remove(index);
            if let Err(violation) = play(failure.seed, &fewer, fault)
                && violation.rule == failure.violation.rule
            {
                failure = Failure { events: fewer, violation, ..failure };
            }
        }
        if failure.events.len() == count {
            return failure;
        }
    }
}
