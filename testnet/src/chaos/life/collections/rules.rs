//! Compares the users' records with the disks of their nodes, and with the videos that the nodes list.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{
    details,
    encrypted::EncryptedDisks,
    record::{Audience, Clip, Fate},
    world::World,
};
use crate::chaos::life::{
    disks::{Disks, Version},
    outsider::Secret,
    safety::WANTED_COPIES,
};

/// The number of a rule, and a sentence about its violation.
pub(super) type Problem = (u8, String);

/// The state of all nodes at one moment.
pub(super) struct Snapshot<'a> {
    pub(super) world: &'a World,
    pub(super) disks: &'a Disks,
    pub(super) encrypted: &'a EncryptedDisks,
    /// The videos that each node lists, by their IDs.
    pub(super) listed: &'a [BTreeMap<String, Value>],
}

impl Snapshot<'_> {
    pub(super) fn problems(&self) -> BTreeSet<Problem> {
        let clips = clips(self.world);
        let mut problems = BTreeSet::new();
        for clip in &clips {
            problems.extend(self.unsafe_copies(clip));
            for home in 0..self.world.homes.len() {
                problems.extend(self.unprotected(home, clip));
                problems.extend(self.leak(home, clip, &clips));
                problems.extend(self.loss(home, clip));
                problems.extend(details::problems(self, home, clip, &clips));
            }
        }
        problems
    }

    /// Rules 2 and 4.
    fn unsafe_copies(&self, clip: &Clip) -> Vec<Problem> {
        let world = self.world;
        let Some(version) = version(self.disks, clip) else { return Vec::new() };
        let name = describe(clip);
        let mut holders = self.disks.copies(version);
        holders.retain(|home| world.homes[*home].record.is_member);
        let copies = holders.len();
        let is_shared = world.must_share(clip);
        let mut problems = Vec::new();
        // The copies on a missing disk are replaced only after days.
        let lacks_disk = world.homes.iter().any(|home| home.is_disk_missing);
        let can_copy = world.members().count() >= WANTED_COPIES && !lacks_disk;
        if is_shared && can_copy && (1..WANTED_COPIES).contains(&copies) {
            problems.push((4, format!("{name} gets no second copy")));
        }
        let is_safe = copies >= WANTED_COPIES;
        let is_private = |home: &&usize| {
            world.homes[**home].record.entries.get(clip).is_some_and(|entry| entry.allowed < Audience::Group)
        };
        // While no copy is made, the others do not learn of a member's private import of the same file.
        let hidden = if lacks_disk { holders.iter().filter(is_private).count() } else { 0 };
        let may_differ = is_safe && copies - hidden < WANTED_COPIES;
        let must_agree = is_shared && copies > 0;
        let has_versions = self.disks.versions_of(&version.video).count() > 1;
        let mut states = BTreeSet::new();
        for (number, (home, listed)) in world.homes.iter().zip(self.listed).enumerate() {
            let video = listed.get(&version.video);
            // A node shows the state of the version that it plays.
            if has_versions && video.is_some_and(|video| !plays(video, version)) {
                continue;
            }
            let state = video.and_then(|video| video["safety"].as_str()).unwrap_or("nothing");
            let must_agree = must_agree && home.record.is_member;
            states.extend((must_agree && !may_differ).then_some(state));
            let is_protected = || {
                self.encrypted.has(number, clip)
                    && home.has_phrase()
                    && self.disks.copies(version).contains(&number)
            };
            let is_wrong = if state == "safe" {
                !is_safe && !is_protected()
            } else {
                must_agree && ((is_safe && !may_differ) || state == "nothing")
            };
            if is_wrong {
                problems
                    .push((2, format!("{} shows {state} for {name}, which has {copies} copies", home.name)));
            }
        }
        if problems.is_empty() && states.len() > 1 {
            problems.push((2, format!("the members disagree about {name}: {states:?}")));
        }
        problems
    }

    /// Rules 2 and 4 for a private clip. Another user's import of it may have put it into the group.
    fn unprotected(&self, number: usize, clip: &Clip) -> Option<Problem> {
        let (world, home) = (self.world, &self.world.homes[number]);
        let entry = home.record.entries.get(clip)?;
        let is_private = entry.allowed < Audience::Group && world.importers(clip) == 1;
        let is_wanted = is_private && entry.is_stored && entry.fate == Fate::Current && !home.is_disk_missing;
        let members: Vec<_> = world.members().collect();
        if !is_wanted || !members.contains(&number) || members.len() < WANTED_COPIES {
            return None;
        }
        if !self.encrypted.has(number, clip) {
            return Some((4, format!("{} of {} gets no encrypted copy", describe(clip), home.name)));
        }
        let version = version(self.disks, clip)?;
        let state = &self.listed[number].get(&version.video)?["safety"];
        // The worst version decides.
        let must_be_safe = home.has_phrase() && self.disks.versions_of(&version.video).count() == 1;
        (must_be_safe && state != "safe").then(|| {
            (2, format!("{} shows {state} for {}, which has an encrypted copy", home.name, describe(clip)))
        })
    }

    /// Rule 5.
    fn leak(&self, home: usize, clip: &Clip, clips: &BTreeSet<Clip>) -> Option<Problem> {
        if self.world.may_have(home, clip) {
            return None;
        }
        let video_of = |clip: &Clip| version(self.disks, clip).map(|version| &version.video);
        let is_listed = video_of(clip).is_some_and(|video| {
            let is_other_version =
                |other: &Clip| video_of(other) == Some(video) && self.world.may_have(home, other);
            self.listed[home].contains_key(video) && !clips.iter().any(is_other_version)
        });
        let name = self.world.homes[home].name;
        (is_listed || self.disks.has_original(home, &[clip.chunk]))
            .then(|| (5, format!("{name} lists or stores {}, which nobody gave to {name}", describe(clip))))
    }

    /// Rule 6.
    fn loss(&self, number: usize, clip: &Clip) -> Option<Problem> {
        let home = &self.world.homes[number];
        home.record.entries.get(clip).filter(|entry| entry.is_stored && !home.is_disk_missing)?;
        let is_listed =
            version(self.disks, clip).is_some_and(|version| self.listed[number].contains_key(&version.video));
        let verb = match (self.disks.has_original(number, &[clip.chunk]), is_listed) {
            (true, true) => return None,
            (true, false) => "list",
            (false, _) => "store",
        };
        Some((6, format!("{} imported {}, but the node does not {verb} it", home.name, describe(clip))))
    }
}

/// All clips that any user has imported.
pub(super) fn clips(world: &World) -> BTreeSet<Clip> {
    world.homes.iter().flat_map(|home| home.record.entries.keys().copied()).collect()
}

pub(super) fn version<'a>(disks: &'a Disks, clip: &Clip) -> Option<&'a Version> {
    disks.versions.get(&[clip.chunk][..])
}

/// Whether a listed video plays this version.
pub(super) fn plays(video: &Value, version: &Version) -> bool {
    version.manifests.keys().any(|manifest| video["manifest"] == manifest.to_string())
}

/// The marker in the file's name, and enough of the hash to tell its versions apart.
pub(super) fn describe(clip: &Clip) -> String {
    format!("{} ({:02x}{:02x})", Secret::Home.marker(clip.video), clip.chunk.hash()[0], clip.chunk.hash()[1])
}
