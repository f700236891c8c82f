//! Times everything that users call with a small and a large archive, and ranks it by the time that the size adds.

use std::{collections::BTreeSet, fmt};

use anyhow::Result;
use serde::Serialize;

use super::prepared::Prepared;

mod archive;
mod calls;
mod walk;

use walk::{ROLES, SHELL, Timing, walk};

/// A request grows if the large archive multiplies its time by this, and adds at least [`MIN_GROWTH_MS`].
const MIN_GROWTH_FACTOR: f64 = 3.0;
const MIN_GROWTH_MS: f64 = 20.0;
/// A response is long if it has this size, and has grown like such a time.
const MIN_LONG_BYTES: f64 = 500_000.0;

/// Options of the benchmark.
#[derive(Debug, clap::Args)]
pub(super) struct GrowthOptions {
    /// Number of stored videos in the small archive. As many wait for approval
    #[arg(long, default_value_t = 2_000)]
    small: usize,
    /// The same for the large archive
    #[arg(long, default_value_t = 200_000)]
    large: usize,
    /// Only the requests and commands that contain one of these texts
    #[arg(long, value_name = "TEXT")]
    only: Vec<String>,
    /// Only these roles. The shell runs the commands
    #[arg(long, value_delimiter = ',', value_parser = ROLES, default_values = ROLES)]
    roles: Vec<String>,
    /// Number of requests in the ranking
    #[arg(long, default_value_t = 30)]
    worst: usize,
}

#[derive(Debug, Clone, Serialize)]
struct Growth {
    request: String,
    role: &'static str,
    small: Timing,
    large: Timing,
}

impl Growth {
    fn added_ms(&self) -> f64 {
        (self.large.first_ms - self.small.first_ms).max(self.large.repeated_ms - self.small.repeated_ms)
    }

    fn grows_at_first(&self) -> bool {
        grows(self.small.first_ms, self.large.first_ms)
    }

    fn grows_when_repeated(&self) -> bool {
        grows(self.small.repeated_ms, self.large.repeated_ms)
    }

    fn is_long(&self) -> bool {
        self.large.bytes >= MIN_LONG_BYTES
            && (self.large.is_cut || self.large.bytes >= self.small.bytes * MIN_GROWTH_FACTOR)
    }
}

fn grows(small_ms: f64, large_ms: f64) -> bool {
    large_ms >= small_ms * MIN_GROWTH_FACTOR && large_ms - small_ms >= MIN_GROWTH_MS
}

#[derive(Debug, Serialize)]
struct RoleFigures {
    role: &'static str,
    requests: usize,
    /// Requests with a long response. The two other counts leave them out.
    long: usize,
    growing_at_first: usize,
    growing_when_repeated: usize,
}

/// All results.
#[derive(Debug, Serialize)]
pub(super) struct GrowthFigures {
    videos: [usize; 2],
    roles: Vec<RoleFigures>,
    /// The requests without a long response to which the size adds most time, each in its worst role.
    worst: Vec<Growth>,
    /// Every request in every role that got a response, in the same order.
    requests: Vec<Growth>,
    /// Requests that no role could call in both archives, with the reason of the last role.
    failed: Vec<String>,
    /// Declared routes and commands that the benchmark does not call.
    left_out: Vec<String>,
}

impl fmt::Display for Growth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { request, role, small, large } = self;
        let more = if large.is_cut { '+' } else { ' ' };
        write!(f, "{:8.1} {:8.1} | ", small.first_ms, large.first_ms)?;
        write!(f, "{:8.1} {:8.1} | ", small.repeated_ms, large.repeated_ms)?;
        write!(f, "{:8.1} {:8.1}{more}| {request} ({role})", small.bytes / 1e3, large.bytes / 1e3)
    }
}

impl fmt::Display for GrowthFigures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [small, large] = self.videos;
        writeln!(f, "not called: {}\n", self.left_out.join(", "))?;
        writeln!(f, "failed in every role:\n  {}\n", self.failed.join("\n  "))?;
        writeln!(
            f,
            "with {small} and {large} videos: first request (ms) | repeated (ms) | response (kB; + if cut off)"
        )?;
        writeln!(f, "long responses:")?;
        let long = worst_roles(self.requests.iter().filter(|growth| growth.is_long()));
        long.iter().try_for_each(|growth| writeln!(f, "{growth}"))?;
        writeln!(f, "growing for visitors:")?;
        let is_growing = |growth: &&Growth| growth.grows_at_first() || growth.grows_when_repeated();
        for growth in self.requests.iter().filter(is_growing).filter(|growth| growth.role == ROLES[0]) {
            writeln!(f, "{growth}")?;
        }
        writeln!(f, "worst of the short responses:")?;
        self.worst.iter().try_for_each(|growth| writeln!(f, "{growth}"))?;
        for RoleFigures { role, requests, long, growing_at_first, growing_when_repeated } in &self.roles {
            writeln!(
                f,
                "{role}: {requests} requests, {long} long; of the others, {growing_at_first} grow at first and {growing_when_repeated} when repeated"
            )?;
        }
        Ok(())
    }
}

/// Runs the benchmark.
///
/// # Errors
/// When an archive cannot be made.
pub(super) async fn growth(options: &GrowthOptions, prepared: &Prepared) -> Result<GrowthFigures> {
    let small = walk(options.small, options, prepared).await?;
    let large = walk(options.large, options, prepared).await?;
    let (mut requests, mut failures) = (Vec::new(), Vec::new());
    for (role, request, large) in large {
        let small = small.iter().find(|other| other.0 == role && other.1 == request).map(|other| &other.2);
        match (small, &large) {
            (Some(Ok(small)), Ok(large)) => {
                requests.push(Growth { request, role, small: *small, large: *large })
            }
            (_, Err(reason)) | (Some(Err(reason)), _) => failures.push((request, reason.clone())),
            (None, _) => failures.push((request, "only in the large archive".to_owned())),
        }
    }
    requests.sort_by(|one, other| other.added_ms().total_cmp(&one.added_ms()));
    let mut named: BTreeSet<String> = requests.iter().map(|growth| growth.request.clone()).collect();
    let mut failed = Vec::new();
    for (request, reason) in failures.into_iter().rev() {
        if named.insert(request.clone()) {
            failed.push(format!("{request}: {reason}"));
        }
    }
    failed.sort();
    let mut worst = worst_roles(requests.iter().filter(|growth| !growth.is_long()));
    worst.truncate(options.worst);
    let roles = ROLES.into_iter().map(|role| count(&requests, role)).collect();
    let mut left_out = calls::changing_routes();
    if options.roles.iter().any(|role| role == SHELL) {
        left_out.extend(calls::other_commands()?);
    }
    Ok(GrowthFigures { videos: [options.small, options.large], roles, worst, requests, failed, left_out })
}

/// The first role of each request in a ranking.
fn worst_roles<'a>(ranking: impl Iterator<Item = &'a Growth>) -> Vec<Growth> {
    let mut seen = BTreeSet::new();
    ranking.filter(|growth| seen.insert(growth.request.clone())).cloned().collect()
}

fn count(requests: &[Growth], role: &'static str) -> RoleFigures {
    let (long, short): (Vec<&Growth>, Vec<&Growth>) =
        requests.iter().filter(|growth| growth.role == role).partition(|growth| growth.is_long());
    RoleFigures {
        role,
        requests: long.len() + short.len(),
        long: long.len(),
        growing_at_first: short.iter().filter(|growth| growth.grows_at_first()).count(),
        growing_when_repeated: short.iter().filter(|growth| growth.grows_when_repeated()).count(),
    }
}
