//! Faults that can be planted between the plan and the simulated node. The product has no such switches.

/// The first five were faults of a release.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Fault {
    /// A group counts the copies of a mirror that it follows
    CountsMirror,
    /// A source hides a video that its mirror has requested
    SourceHidesRequest,
    /// A withdrawn video becomes one of the household
    AdoptsLeftover,
    /// The end of a mirror spares only pinned videos
    EndDeletesFavourite,
    /// A mirrored copy gives way after the proof of any node
    GivesWayWithoutSource,
    /// Nobody asks the nodes outside the group for a lost video
    NoRescue,
    /// A deliberate deletion counts as an accident
    ForgetsDeletion,
    /// The worker does not plan again before it deletes
    NoSecondPlan,
    /// An offline member counts for ever
    CountsVanished,
    /// Mirrored videos are fetched into space that the node is freeing
    FetchesWhileFreeing,
    /// Reports replace the proofs
    TrustsReports,
}
