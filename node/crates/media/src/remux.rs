//! Writes streams into a new file without re-encoding them.

use std::{fmt::Display, fs::File, path::Path, time::Duration};

use horahora_storage::tables::{Code, Failure};
use horahora_system::{
    process::{Invocation, tail},
    tools::Toolset,
};

use super::confinement_of;

/// Speed of the slowest supported disk in bytes per second.
const SLOWEST: u64 = 1 << 20;
const SHORTEST_LIMIT: u64 = 600;
/// Additional size allowed for the new index, and for the data that containers add for each source.
const INDEX_BYTES: u64 = 256 << 20;
const ADDED_BYTES: u64 = 16 << 20;

/// Runs `ffmpeg`, whose arguments already name the inputs and streams, and writes a new file at `into`. It can read only
/// `sources`. `problem` begins the text of a failure.
///
/// # Errors
/// [`Code::DiskFull`], or [`Code::Postprocess`] if ffmpeg fails. The file at `into` is then unusable.
pub(super) async fn remux(
    tools: &Toolset,
    ffmpeg: Invocation,
    format: &str,
    sources: &[&Path],
    into: &Path,
    problem: &str,
) -> Result<(), Failure> {
    let file = File::create(into).map_err(Failure::local)?;
    let bytes: u64 =
        sources.iter().filter_map(|source| source.metadata().ok()).map(|found| found.len()).sum();
    let limit = time_limit(bytes);
    let max = bytes + INDEX_BYTES + ADDED_BYTES * sources.len() as u64;
    let failed = |error| failure(problem, error);
    // Write to a file, not to a pipe. Otherwise the result would lack its duration and the index for seeking.
    let mut running = ffmpeg
        .args(["-f", format, "-fd", "1", "fd:"])
        .writing(file)
        .confined(confinement_of(tools, sources).writing(max))
        .start()
        .map_err(failed)?;
    let errors = running.errors();
    let complaints = running.within(limit, tail(errors, |_| false)).await.map_err(failed)?;
    running.finish(complaints).await.map_err(failed)
}

/// Time limit for reading or writing this many bytes.
pub(super) fn time_limit(bytes: u64) -> Duration {
    Duration::from_secs(SHORTEST_LIMIT + bytes / SLOWEST)
}

/// The failure for a file that could not be written.
pub(super) fn failure(problem: &str, why: impl Display) -> Failure {
    let why = why.to_string();
    if why.contains("No space left on device") {
        let full = "This node's disk is full. Free some space; the node then continues automatically.";
        return Failure::new(Code::DiskFull, full);
    }
    Failure::new(Code::Postprocess, format!("{problem}: {why}."))
}
