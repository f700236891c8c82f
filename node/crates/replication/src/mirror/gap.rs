//! Compares the data that a video has with the data that this node stores of it.

use std::collections::BTreeSet;

use horahora_archive::equal_captures::{authors::further_captures, concealed, unreported};
use horahora_ledger::{
    budgets::has_moved,
    catalogue::{Catalogue, Standing, Version},
    encrypted_copies,
};
use horahora_protocol::{NodeId, group::GroupId};
use horahora_storage::{
    db::StoreError,
    tables::{KEPT, MIRRORED, VideoRow},
};

/// The data of one video that this node lacks.
#[derive(Debug, Default)]
pub(super) struct Gap {
    /// Versions without a complete copy.
    pub(super) missing: Vec<Version>,
    /// Versions that are complete only in an earlier revision.
    outdated: Vec<Version>,
    /// Complete versions whose members do not count this copy, because their capture of the same files is incomplete here,
    /// and the captures of further authors.
    unreported: Vec<Version>,
    /// Bytes of the missing versions that do not count in the used space yet.
    pub(super) bytes: u64,
    /// Whether a user keeps the video, or this node archived one of these versions. The space for copies is then no limit.
    pub(super) is_own: bool,
    /// Whether this node has accepted a copy for a group.
    is_mirrored: bool,
}

impl Gap {
    pub(super) fn of(
        catalogue: &Catalogue,
        video: &VideoRow,
        connected: &BTreeSet<NodeId>,
    ) -> Result<Self, StoreError> {
        let mut gap = Self::default();
        for version in catalogue.captures.all_versions(video)? {
            if !is_wanted(catalogue, &version) {
                continue;
            }
            let parts = concealed(catalogue, video, &version)?;
            if !parts.is_empty() {
                gap.bytes = gap.bytes.saturating_add(parts[0].captures[0].bytes);
                gap.missing.extend(parts);
                continue;
            }
            let holdings = version.captures.iter().map(|capture| catalogue.holdings.get(&capture.manifest));
            let holdings = holdings.collect::<Result<Vec<_>, _>>()?;
            let mut is_own = false;
            for capture in version.captures.iter().filter(|capture| capture.author == catalogue.me()) {
                is_own |= !has_moved(&catalogue.store, &capture.id)?;
            }
            if holdings.iter().any(|holding| holding.is_whole()) {
                let mut parts = unreported(catalogue, &version)?;
                parts.extend(further_captures(catalogue, &version, |node| connected.contains(node))?);
                gap.is_own |= is_own && !parts.is_empty();
                gap.unreported.extend(parts);
                continue;
            }
            gap.is_own |= is_own;
            if catalogue.holdings.is_stored(&version)? {
                gap.outdated.push(version);
            } else {
                // Blobs that are here for other videos count for this one too as soon as it is complete.
                let counted = holdings.iter().map(|row| match row.pack {
                    Some(_) => row.bytes,
                    None => row.bytes.min(row.disk_bytes()),
                });
                let stored = counted.max().unwrap_or(0);
                gap.bytes = gap.bytes.saturating_add(version.bytes.saturating_sub(stored));
                gap.missing.push(version);
            }
        }
        if !gap.is_empty() {
            let key = video.id.as_str().as_bytes();
            gap.is_own |= catalogue.store.get(&KEPT, key)?.is_some();
            gap.is_mirrored = catalogue.store.get(&MIRRORED, key)?.is_some();
        }
        Ok(gap)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.missing.is_empty() && self.outdated.is_empty() && self.unreported.is_empty()
    }

    /// Whether a copy for a group is complete in an earlier revision.
    pub(super) fn lacks_only_revisions(&self) -> bool {
        !self.is_own && self.missing.is_empty() && !self.outdated.is_empty()
    }

    /// The groups of the missing versions.
    pub(super) fn groups(&self) -> Vec<GroupId> {
        let mut groups: Vec<_> = self.missing.iter().flat_map(|version| &version.groups).copied().collect();
        groups.sort_unstable();
        groups.dedup();
        groups
    }

    /// Whether data is missing that this node archived, keeps or mirrors.
    pub(super) fn is_kept(&self) -> bool {
        self.is_own || self.is_mirrored
    }

    /// Members that have some of the missing data. Reports do not name revisions, so only its author surely has a new one.
    /// An author that has lost it asks everybody.
    pub(super) fn sources(&self, catalogue: &Catalogue) -> Vec<NodeId> {
        let mut sources = Vec::new();
        for version in self.missing.iter().chain(&self.outdated).chain(&self.unreported) {
            let is_member =
                |node: &NodeId| version.groups.iter().any(|group| catalogue.groups().counts(group, node));
            let has_revision = |node: &NodeId| {
                !self.outdated.contains(version)
                    || version
                        .captures
                        .iter()
                        .any(|capture| [*node, catalogue.me()].contains(&capture.author))
            };
            sources.extend(
                catalogue.reported_holders(version).into_iter().filter(is_member).filter(has_revision),
            );
            sources.extend(keepers(catalogue, version));
        }
        sources.sort_unstable();
        sources.dedup();
        sources
    }
}

/// The friends from which this node can fetch an encrypted copy of a private version.
fn keepers(catalogue: &Catalogue, version: &Version) -> Vec<NodeId> {
    if !version.groups.contains(&catalogue.groups().local()) {
        return Vec::new();
    }
    let copies = version.captures.iter().flat_map(|capture| catalogue.encrypted.keepers_of(&capture.id));
    copies
        .filter(|copy| copy.standing != encrypted_copies::Standing::Frozen)
        .map(|copy| copy.keeper)
        .collect()
}

/// An overwritten file that no member has is gone, so nothing waits for it.
fn is_wanted(catalogue: &Catalogue, version: &Version) -> bool {
    let is_member = |node: &NodeId| version.groups.iter().any(|group| catalogue.groups().counts(group, node));
    match version.standing {
        Standing::Current => true,
        Standing::InDoubt => {
            catalogue.reported_holders(version).iter().any(is_member)
                || !keepers(catalogue, version).is_empty()
        }
        Standing::Overwritten | Standing::Replaced => false,
    }
}
