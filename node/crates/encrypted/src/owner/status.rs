//! The figures that pages and commands show about this node's encrypted copies.

use horahora_ledger::encrypted_copies::{CopyState, KeeperRow, Standing};
use horahora_protocol::{NodeId, Timestamp, encrypted::Kind};

use super::Shared;

/// Free space below which a friend counts as full, even if the next video is not known.
const MIN_FREE_BYTES: u64 = 1 << 20;
/// The space for the smallest batch of records.
const BATCH_BYTES: u64 = 68 << 10;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Amount {
    pub videos: u64,
    pub bytes: u64,
}

impl Amount {
    /// Adds or subtracts one video.
    pub(super) fn change(&mut self, bytes: u64, is_added: bool) {
        let change = if is_added { u64::saturating_add } else { u64::saturating_sub };
        *self = Self { videos: change(self.videos, 1), bytes: change(self.bytes, bytes) };
    }
}

#[derive(Debug, Clone, Default)]
pub struct OwnerStatus {
    /// The videos that need a copy, also while the setting is off.
    pub wanted: Amount,
    /// The part of `wanted` that is proved at friends who stay.
    pub copied: Amount,
    pub left_out: Amount,
    /// The members of private groups, and the former ones that have copies.
    pub keepers: Vec<KeeperStatus>,
}

#[derive(Debug, Clone)]
pub struct KeeperStatus {
    pub node: NodeId,
    pub copied: Amount,
    pub state: KeeperState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeeperState {
    Ok,
    /// It is not connected, or has not responded yet.
    Offline,
    UpgradeNeeded,
    NotAgreed,
    /// It shares no private group with this node.
    Former,
    /// All friends together lack this much disk space.
    Full {
        missing_bytes: u64,
    },
    Frozen,
    Ending {
        at: Timestamp,
    },
}

pub(super) fn of(shared: &Shared) -> OwnerStatus {
    let copies = &shared.deps.catalogue.encrypted;
    let totals = shared.needs.totals();
    let accepting = shared.friends.accepting(&shared.deps);
    let missing_bytes =
        backlog(shared).saturating_sub(accepting.values().copied().fold(0, u64::saturating_add));
    let mut nodes = shared.friends.members();
    nodes.extend(totals.by_keeper.iter().filter(|(_, copied)| copied.videos > 0).map(|(node, _)| *node));
    nodes.sort_unstable();
    nodes.dedup();
    let peers = shared.deps.net.peers();
    let keeper = |node: NodeId| {
        let is_behind = |row: &KeeperRow| row.decisions_until() < shared.deps.log.until();
        let lacks_batch =
            copies.keeper(&node).filter(is_behind).is_some_and(|row| row.free_bytes < BATCH_BYTES);
        let missing_bytes = missing_bytes.max(if lacks_batch { MIN_FREE_BYTES } else { 0 });
        let state = match copies.keeper(&node).map(|row| row.standing) {
            Some(Standing::Frozen) => KeeperState::Frozen,
            Some(Standing::Ending { at }) => KeeperState::Ending { at },
            _ if !shared.friends.is_member(&node) => KeeperState::Former,
            _ if shared.deps.net.needs_upgrade(&node) => KeeperState::UpgradeNeeded,
            Some(Standing::NotAgreed) => KeeperState::NotAgreed,
            Some(Standing::Accepts) if missing_bytes > 0 && accepting.contains_key(&node) => {
                KeeperState::Full { missing_bytes }
            }
            Some(Standing::Accepts) if peers.contains_key(&node) => KeeperState::Ok,
            Some(Standing::Accepts) | None => KeeperState::Offline,
        };
        KeeperStatus { node, copied: totals.by_keeper.get(&node).copied().unwrap_or_default(), state }
    };
    let keepers = nodes.into_iter().map(keeper).collect();
    OwnerStatus { wanted: totals.wanted, copied: totals.copied, left_out: totals.left_out, keepers }
}

/// Size of the wanted videos for which no friend that accepts copies has set space aside.
pub(super) fn backlog(shared: &Shared) -> u64 {
    let (copies, totals) = (&shared.deps.catalogue.encrypted, shared.needs.totals());
    let mut bytes = totals.wanted.bytes.saturating_sub(totals.copied.bytes);
    for keeper in shared.friends.accepting(&shared.deps).keys().filter(|_| totals.wanted != totals.copied) {
        let mut rows = copies.unproved_at(keeper);
        rows.retain(|row| row.kind == Kind::Capture && !matches!(row.state, CopyState::Dropped { .. }));
        rows.sort_unstable_by_key(|row| row.name);
        rows.dedup_by_key(|row| row.name);
        let begun =
            rows.iter().filter_map(|row| shared.needs.get(&row.name)).filter(|entry| entry.is_uncopied());
        bytes = begun.fold(bytes, |bytes, entry| bytes.saturating_sub(entry.need.bytes));
    }
    bytes
}

pub(super) fn has_room_elsewhere(shared: &Shared, keeper: &NodeId) -> bool {
    let (mut others, next) = (shared.friends.accepting(&shared.deps), shared.needs.waiting().next());
    others.remove(keeper);
    let copies = &shared.deps.catalogue.encrypted;
    let is_fetching = |node| copies.unproved_at(node).iter().any(|row| row.state == CopyState::Offered);
    let bytes = next.map_or(MIN_FREE_BYTES, |entry| entry.need.bytes);
    shared.deps.settings.now().encrypted_copies.is_on()
        && others.iter().any(|(node, free_bytes)| *free_bytes > bytes || is_fetching(node))
}
