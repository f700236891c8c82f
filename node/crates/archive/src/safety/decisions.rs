//! The part of this node's decisions in its safety: which of them a restore would get from friends and members.

use std::collections::BTreeSet;

use horahora_ledger::{
    absences::MAX_OFFLINE_MS,
    catalogue::Catalogue,
    encrypted_copies::Standing,
    group_viewers::{self, CHOICES},
    sole_viewers,
};
use horahora_protocol::{NodeId, Timestamp, moderation::Action};
use horahora_storage::{
    db::{StoreError, Table, if_readable},
    tables::{MEASURES, VideoRow, measure_key},
};
use serde::{Deserialize, Serialize};

use super::{Census, VersionCopies};

/// The last snapshot of the decisions that was sent to members, under [`PEER_BACKUP_KEY`].
pub const PEER_BACKUP: Table<StoredBackup> = Table::named("meta");
pub const PEER_BACKUP_KEY: &[u8] = b"deposit";

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredBackup {
    pub at: Timestamp,
    /// Members that store it.
    pub with: BTreeSet<NodeId>,
    /// It has all decisions up to this time.
    pub until: Timestamp,
    /// Number of unshared videos whose names did not fit.
    pub unnamed: usize,
    /// The time of the backup at each member, if the database has all that is in it.
    pub known: Vec<(NodeId, Timestamp)>,
    /// Members to which a new node could not connect.
    pub unreachable: BTreeSet<NodeId>,
}

/// The time up to which a restore would get all decisions. `None` without other members.
pub(super) fn sent_until(census: &Census<'_>) -> Result<Option<Timestamp>, StoreError> {
    let catalogue = &census.safety.catalogue;
    let groups = catalogue.groups();
    if !groups.fellows().iter().any(|node| groups.is_fellow(node)) {
        return Ok(None);
    }
    let is_available = |node: &NodeId| {
        groups.is_fellow(node)
            && census.offline_ms(&groups.local(), node) < Some(MAX_OFFLINE_MS)
            && catalogue.encrypted.keeper(node).is_none_or(|row| row.standing != Standing::Frozen)
    };
    let backup = if_readable(catalogue.store.get(&PEER_BACKUP, PEER_BACKUP_KEY))?;
    let at_members = backup.filter(|backup| backup.with.iter().any(is_available)).map(|backup| backup.until);
    let keepers = catalogue.encrypted.keepers().into_iter();
    let staying = keepers.filter(|(node, row)| {
        matches!(row.standing, Standing::Accepts | Standing::NotAgreed) && is_available(node)
    });
    Ok(Some(staying.map(|(_, row)| row.decisions_until()).chain(at_members).max().unwrap_or_default()))
}

/// Whether a restore that has the decisions `until` a time could show a video to more people than now.
pub(super) fn is_narrowed_after(
    catalogue: &Catalogue,
    video: &VideoRow,
    until: Timestamp,
) -> Result<bool, StoreError> {
    let store = &catalogue.store;
    let decisions = store.decisions();
    if decisions.latest().change <= until {
        return Ok(false);
    }
    let mut at = sole_viewers::limited_at(store, &video.id)?;
    if let Some(measure) = catalogue.measures().of_video(video)?.filter(|one| one.action != Action::Lift) {
        at = at.max(decisions.time_of(&MEASURES, &measure_key(&measure.target, &catalogue.me()))?);
    }
    for group in catalogue.groups_of_video(video)? {
        if group_viewers::of(store, &group)?.node == Some(false) {
            at = at.max(decisions.time_of(&CHOICES, &group.to_bytes())?);
        }
    }
    Ok(at > until)
}

/// Whether a video has enough copies, and no member has its narrower audience.
pub(super) fn lacks_audience(
    census: &Census<'_>,
    video: &VideoRow,
    versions: &[VersionCopies],
) -> Result<bool, StoreError> {
    let has_copies = versions.iter().all(|copies| copies.state() == super::SafetyState::Safe);
    match *census.sent_until.get_or_init(|| sent_until(census).unwrap_or(Some(Timestamp::default()))) {
        Some(until) if has_copies => is_narrowed_after(&census.safety.catalogue, video, until),
        _ => Ok(false),
    }
}
