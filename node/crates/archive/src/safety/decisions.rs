//! The part of this node's decisions in its safety: which of them a restore would get from friends and members.

use std::collections::BTreeSet;

use horahora_ledger::{
    absences::MAX_OFFLINE_MS,
    catalogue::Catalogue,
    encrypted_copies::Standing,
    feeds::repeats,
    group_viewers::{self, CHOICES},
    sole_viewers,
};
use horahora_protocol::{NodeId, Timestamp, feed::FeedId, moderation::Action};
use horahora_storage::{
    db::{MAX_COUNTED_CHANGES, StoreError, Table, if_readable},
    tables::{
        ENTRIES, MEASURES, OWN_FEED, OWN_FEED_KEY, OWN_FEEDS, OwnFeed, VideoRow, entry_key, measure_key,
    },
};
use serde::{Deserialize, Serialize};

use super::{Census, Safety, VersionCopies};

mod entries;

pub use entries::keep_groups_logged;

/// The last snapshot of the decisions that was sent to members, under [`PEER_BACKUP_KEY`].
pub const PEER_BACKUP: Table<StoredBackup> = Table::named("meta");
pub const PEER_BACKUP_KEY: &[u8] = b"deposit";
/// A friend with less space may refuse the next batch of the log.
const MIN_FREE_BYTES: u64 = 2 << 20;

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
    /// The members that had the backup at a start, until one of them responds. Those that get one later cannot show that the
    /// database is old.
    pub awaited: BTreeSet<NodeId>,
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
    let is_available = |node: &NodeId| is_available(census, node);
    let backup = if_readable(catalogue.store.get(&PEER_BACKUP, PEER_BACKUP_KEY))?;
    let at_members = backup.filter(|backup| backup.with.iter().any(is_available)).map(|backup| backup.until);
    let keepers = catalogue.encrypted.keepers().into_iter();
    let staying = keepers.filter(|(node, row)| {
        matches!(row.standing, Standing::Accepts | Standing::NotAgreed) && is_available(node)
    });
    Ok(Some(staying.map(|(_, row)| row.decisions_until()).chain(at_members).max().unwrap_or_default()))
}

/// Whether a restore could get the log from a node.
fn is_available(census: &Census<'_>, node: &NodeId) -> bool {
    let catalogue = &census.safety.catalogue;
    catalogue.groups().is_fellow(node)
        && census.offline_ms(&catalogue.groups().local(), node) < Some(MAX_OFFLINE_MS)
        && catalogue.encrypted.keeper(node).is_none_or(|row| row.standing != Standing::Frozen)
}

impl Safety {
    /// Whether a friend takes the whole log. Otherwise a restore has only the snapshot at members.
    #[must_use]
    pub fn has_taker_of_log(&self) -> bool {
        !takers_of_log(&self.catalogue).is_empty()
    }
}

/// The friends that take the whole log, unlike the members with a snapshot.
fn takers_of_log(catalogue: &Catalogue) -> Vec<NodeId> {
    let takers = catalogue.encrypted.keepers().into_iter().filter(|(node, row)| {
        row.standing == Standing::Accepts
            && row.has_records
            && row.free_bytes >= MIN_FREE_BYTES
            && catalogue.groups().is_fellow(node)
    });
    takers.map(|(node, _)| node).collect()
}

/// Number of the changes that a restore would lack.
pub(super) fn count_unsent(census: &Census<'_>) -> Result<usize, StoreError> {
    let catalogue = &census.safety.catalogue;
    let Some(sent) = sent_until(census)? else { return Ok(0) };
    // Asked first, because the repetitions and the entries for the log then become changes.
    let due = usize::from(repeats::is_due(catalogue)?) + entries::count_unsent(census)?;
    let count = due + catalogue.store.decisions().count_after(sent)?;
    Ok((count + count_unsent_entries(catalogue, sent)?).min(MAX_COUNTED_CHANGES))
}

/// The snapshot at members lacks the entries of unshared videos, such as their comments, and those of large groups. Counts those up
/// to the time that is `sent` otherwise, if a friend is about to take them.
fn count_unsent_entries(catalogue: &Catalogue, sent: Timestamp) -> Result<usize, StoreError> {
    if takers_of_log(catalogue).is_empty() {
        return Ok(0);
    }
    let keepers = catalogue.encrypted.keepers();
    let store = &catalogue.store;
    let logged = keepers.iter().map(|(_, row)| row.decisions_until()).max().unwrap_or_default();
    let home = if_readable(store.get(&OWN_FEED, OWN_FEED_KEY))?;
    let mut count = 0;
    for group in store.decisions().logged_groups()?.into_iter().chain([catalogue.groups().local()]) {
        let joined = if_readable(store.get(&OWN_FEEDS, &group.to_bytes()))?;
        let own = joined.as_ref().or(home.as_ref()).filter(|own| own.group == group);
        let Some(&OwnFeed { incarnation, head: Some(head), .. }) = own else { continue };
        let feed = FeedId { group, node: catalogue.me(), incarnation };
        for seq in (0..=head.seq).rev().take(MAX_COUNTED_CHANGES) {
            let at = store.decisions().time_of(&ENTRIES, &entry_key(&feed, seq))?;
            if at <= logged {
                break;
            }
            count += usize::from(at <= sent);
        }
    }
    Ok(count)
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
