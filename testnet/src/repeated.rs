//! Checks that a group downloads each video once, with a small allowance for a busy computer.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};

use crate::cluster::Node;

/// Log messages of jobs that started without witnesses or passed to another member.
const SIGNS: [&str; 3] = ["witnessed=false", "job taken over", "job now belongs to another member"];
/// Number of parallel downloads per node. A node that stands still loses them to other members, and continues them later.
pub const DOWNLOADS_AT_ONCE: u64 = 2;
/// A long run meets a busy computer more often, so it may repeat one more download per this many videos.
const VIDEOS_PER_REPEAT: u64 = 20;

/// `downloads` has the number of downloads by the site's ID. `interrupted` is the number that the test itself interrupted.
///
/// # Errors
/// When most downloads began without witnesses, when too many were repeated, or when the logs do not explain a repeat.
pub fn ensure_downloaded_once(
    nodes: &[Node],
    downloads: &BTreeMap<String, u64>,
    interrupted: u64,
) -> Result<()> {
    check(&nodes.iter().map(Node::log).collect::<String>(), downloads, interrupted)
}

fn check(logs: &str, downloads: &BTreeMap<String, u64>, interrupted: u64) -> Result<()> {
    let videos = downloads.len() as u64;
    let has_line = |id: &str, signs: &[&str]| {
        let job = format!(":{id}\"");
        let mut lines = logs.lines().filter(|line| line.contains(&job) && line.contains("job=\"capture/"));
        lines.any(|line| signs.iter().any(|sign| line.contains(sign)))
    };
    let witnessed = downloads.keys().filter(|id| has_line(id, &["witnessed=true"])).count() as u64;
    ensure!(witnessed * 2 > videos, "only {witnessed} of {videos} downloads had witnesses");

    let repeated: BTreeMap<_, _> = downloads.iter().filter(|(_, count)| **count > 1).collect();
    let repeats: u64 = repeated.values().map(|count| *count - 1).sum();
    let allowed = interrupted + DOWNLOADS_AT_ONCE + videos / VIDEOS_PER_REPEAT;
    ensure!(
        repeats <= allowed,
        "{repeats} downloads were repeated, but at most {allowed} may be: {repeated:?}"
    );

    let unexplained: BTreeMap<_, _> = repeated.into_iter().filter(|(id, _)| !has_line(id, &SIGNS)).collect();
    ensure!(
        unexplained.values().map(|count| *count - 1).sum::<u64>() <= interrupted,
        "downloads were repeated with witnesses and without a take-over: {unexplained:?}"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks twelve videos. The first ones have no witnesses, and the first ones are downloaded twice.
    fn passes(unwitnessed: u64, repeated: u64, interrupted: u64) -> bool {
        let line =
            |number| format!("assigned job=\"capture/site:v{number}\" witnessed={}\n", number >= unwitnessed);
        let downloads = (0..12).map(|number| (format!("v{number}"), 1 + u64::from(number < repeated)));
        check(&(0..12).map(line).collect::<String>(), &downloads.collect(), interrupted).is_ok()
    }

    #[test]
    fn only_a_few_explained_repeats_pass() {
        assert!(passes(0, 0, 0) && passes(2, 2, 0) && passes(0, 2, 2));
        assert!(!passes(12, 0, 0), "the witnesses never answer");
        assert!(!passes(3, 3, 0), "too many repeats");
        assert!(!passes(0, 1, 0), "a repeat without a reason");
    }
}
