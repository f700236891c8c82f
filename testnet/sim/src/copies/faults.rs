//! Faults that can be planted between the plan and the simulated node. The product has no such switches.

/// Those up to `EarlierRequestEndsDeletion` were faults of a release.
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
    /// In a mirror, only the member that made a copy has the source's manifest, so the source finds no other holder
    OnlyCopierKeepsManifest,
    /// A mirror's copy that returns from the source lacks the mirror's manifest
    AdoptedManifestStaysLost,
    /// A user can remove the entries of a source that a mirror needs
    RemovesSource,
    /// A member that makes no progress is chosen for ever
    WaitsForPaused,
    /// A member keeps its copies while other files use the reserve of its disk
    IgnoresFullDisk,
    /// The downloads for a member's own requests stay on its full disk
    KeepsOwnDownloads,
    /// Lost videos wait for ever for a member that has refused its report
    AwaitsWithheldReport,
    /// A request that is applied again ends a later deletion
    EarlierRequestEndsDeletion,
    /// The request of another member ends a deletion
    OthersRequestEndsDeletion,
    /// A volunteer frees space without the proof of a member
    VolunteerDeletesLastCopy,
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
