//! The second rule: computes the safety state of each video from the disks, and compares it with the state that the nodes show.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use serde_json::Value;

use super::{
    api,
    disks::{Disks, Version},
    world::{Source, Video, World},
};

/// Number of copies that a new group wants.
pub(super) const WANTED_COPIES: usize = 2;

/// The states, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Safety {
    Lost,
    LastCopy,
    TooFew,
    Safe,
}

impl Safety {
    const ALL: [Self; 4] = [Self::Lost, Self::LastCopy, Self::TooFew, Self::Safe];

    fn name(self) -> &'static str {
        match self {
            Self::Lost => "lost",
            Self::LastCopy => "last-copy",
            Self::TooFew => "too-few",
            Self::Safe => "safe",
        }
    }
}

/// Result of a comparison of all nodes with the disks.
#[derive(Debug, Default)]
pub(super) struct Comparison {
    /// One sentence for each wrong state.
    pub(super) differences: BTreeSet<String>,
    /// Whether a node has no safety states at all. Waiting does not change that.
    pub(super) lacks_field: bool,
    /// The states that follow from the disks, once per node and video. Their numbers show what a run has covered.
    pub(super) expected: Vec<&'static str>,
}

pub(super) async fn compare(world: &World, disks: &Disks) -> Result<Comparison> {
    let mut comparison = Comparison::default();
    for (number, peer) in &world.nodes {
        let listed = api::videos(&peer.node, "").await?;
        comparison.lacks_field |= listed.iter().any(|video| video.get("safety").is_none());
        let listed: BTreeMap<_, _> = listed.iter().map(|video| (api::text(&video["id"]), video)).collect();
        for (id, video) in world.videos.iter().filter(|(_, video)| world.is_responsible(*number, video)) {
            let shown = listed.get(id.as_str());
            let is_gone = shown.is_some_and(|shown| !shown["gone_at"].is_null());
            let Some(expected) = expected(world, disks, id, video, is_gone) else { continue };
            let shown = shown.map_or("nothing", |shown| shown["safety"].as_str().unwrap_or("null"));
            comparison.expected.push(expected.name());
            // A node that joins after the loss of a video may never receive its details.
            let may_be_unknown = shown == "nothing" && disks.holders(id).is_empty();
            if shown != expected.name() && !may_be_unknown && !comparison.lacks_field {
                let (video, expected) = (world.describe(id), expected.name());
                comparison
                    .differences
                    .insert(format!("node {number} shows {shown} for {video}, not {expected}"));
            }
        }
        if comparison.differences.is_empty() && !comparison.lacks_field {
            comparison.differences.extend(compare_routes(world, *number, &listed).await?);
        }
    }
    Ok(comparison)
}

/// Compares a node's list with its filters, and with the details of one video, which is another one in each step.
async fn compare_routes(
    world: &World,
    number: usize,
    listed: &BTreeMap<&str, &Value>,
) -> Result<Vec<String>> {
    let (node, mut differences) = (world.node(number), Vec::new());
    for state in Safety::ALL.map(Safety::name) {
        let filtered = api::videos(node, &format!("&safety={state}")).await?;
        let filtered: BTreeSet<_> = filtered.iter().map(|video| api::text(&video["id"])).collect();
        if !listed.iter().filter(|(_, video)| video["safety"] == state).map(|(id, _)| id).eq(&filtered) {
            differences
                .push(format!("the filter {state} of node {number} differs from the states in its list"));
        }
    }
    if let Some((id, video)) = listed.iter().nth(world.step % listed.len().max(1))
        && node.get_as_admin(&api::video_path(id)).await?["safety"] != video["safety"]
    {
        differences
            .push(format!("the list and the details of node {number} differ for {}", world.describe(id)));
    }
    Ok(differences)
}

/// The worst state of a video's versions. `is_gone` is whether the asked node has found the video missing on its site.
fn expected(world: &World, disks: &Disks, id: &str, video: &Video, is_gone: bool) -> Option<Safety> {
    let copies = |version: &Version| {
        disks.copies(version).into_iter().filter(|number| world.is_responsible(*number, video)).count()
    };
    let state = |version: &Version| {
        let mut later = disks.versions_of(id).filter(|other| other.fetched_at > version.fetched_at);
        let has_same_length = |other: &Version| other.has_length(version.duration_ms);
        match copies(version) {
            0 if later.any(|other| has_same_length(other) && copies(other) > 0) => None,
            0 => Some(Safety::Lost),
            1 if video.source == Source::Home || is_gone || !later.all(has_same_length) => {
                Some(Safety::LastCopy)
            }
            copies if copies < WANTED_COPIES => Some(Safety::TooFew),
            _ => Some(Safety::Safe),
        }
    };
    disks.versions_of(id).filter_map(state).min()
}
