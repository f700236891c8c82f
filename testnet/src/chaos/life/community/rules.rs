//! Compares the disks and the visitors' view of each node with the decisions of the users.

use std::collections::BTreeSet;

use super::world::{ADMIN, AUTHOR, CARELESS, Fate, MIRROR, NAMES, VOLUNTEER, Video, World};
use crate::{
    chaos::life::{api, disks::Disks, violations::Violations},
    wait,
};

/// Number of copies that a new group keeps.
const COPIES: usize = 2;

/// Waits until the rules hold, and reports those that still do not.
pub(super) async fn check(world: &World, disks: &mut Disks, violations: &mut Violations) {
    let mut problems = Vec::new();
    let mut is_settled = async || {
        disks.read(world.nodes.iter().map(|node| node.data()).enumerate());
        problems.clear();
        for video in &world.videos {
            problems.extend(problems_of(world, disks, video).await);
        }
        problems.retain(|(_, problem)| !violations.is_reported(problem));
        Ok(problems.is_empty())
    };
    _ = wait::until(api::DEADLINE, &mut is_settled).await;
    problems.into_iter().for_each(|(rule, problem)| violations.report(rule, problem));
}

async fn problems_of(world: &World, disks: &Disks, video: &Video) -> Vec<(u8, String)> {
    let Video { id, request, fate } = video;
    let holders: BTreeSet<_> = disks.versions_of(id).flat_map(|version| disks.copies(version)).collect();
    let mut problems = Vec::new();
    let mut require = |rule: u8, is_met: bool, problem: &str| {
        problems.extend((!is_met).then(|| (rule, format!("{id} {problem}"))));
    };
    require(1, !holders.is_empty(), "is on no disk");
    require(7, world.fixture.served(id.trim_start_matches("fixtube:")) <= 1, "was downloaded twice");
    require(
        5,
        request.is_some() || !holders.contains(&VOLUNTEER),
        "is an upload, but the volunteer stores it",
    );
    match fate {
        Fate::Kept => {
            require(4, holders.range(ADMIN..=CARELESS).count() >= COPIES, "has too few copies in the group");
            require(4, holders.contains(&MIRROR), "is not mirrored");
            let is_due = request.is_some() && world.has_volunteer_space;
            require(4, holders.contains(&VOLUNTEER) == is_due, "does not follow the volunteer's offer");
        }
        Fate::TakenBack => require(5, holders == [AUTHOR].into(), "was taken back, but others store it"),
        Fate::TakenDown => {}
    }
    for (number, node) in world.nodes.iter().enumerate() {
        let is_shown = node.get(&api::video_path(id)).await.is_ok();
        match fate {
            // A takedown by the careless member applies on its own node.
            Fate::Kept => {
                require(6, is_shown || number == CARELESS, &format!("is not shown by {}", NAMES[number]))
            }
            Fate::TakenDown | Fate::TakenBack => {
                require(5, !is_shown, &format!("is shown by {}", NAMES[number]))
            }
        }
    }
    problems
}
