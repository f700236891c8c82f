//! The captures that need or have an encrypted copy, and the queue of those that lack one. It is derived, and lives in memory.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound::{Excluded, Unbounded},
};

use horahora_ledger::{
    catalogue::Catalogue,
    encrypted_copies::{CopyState, EncryptedCopies},
};
use horahora_protocol::{Cid, NodeId, Timestamp, VideoId, encrypted::Name};
use parking_lot::Mutex;

use super::{Amount, rules::Demand};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Need {
    pub name: Name,
    pub capture: Cid,
    pub video: VideoId,
    /// The last revision.
    pub manifest: Cid,
    /// An estimate, because the exact size needs the manifest.
    pub bytes: u64,
    pub demand: Demand,
    /// Whether this node has all of it.
    pub is_complete: bool,
    pub awaits_revision: bool,
    pub is_on_site: bool,
    pub added: Timestamp,
}

/// A need, and how far it is met.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub need: Need,
    /// The decisions up to this time describe the capture.
    pub decided: Timestamp,
    /// Whether a friend that stays has proved the last revision.
    pub is_done: bool,
    /// Whether such a friend has proved any revision.
    is_copied: bool,
    /// Whether it is left out, but has a copy from before at such a friend. That one is proved and revised like any other.
    is_renewed: bool,
    /// All keepers that have proved a revision.
    keepers: BTreeSet<NodeId>,
}

/// A place in the queue. First copies go before new revisions, finished imports before those that will change, and videos that no
/// site offers before others.
type Rank = (bool, bool, bool, Timestamp, Name);

impl Entry {
    fn rank(&self) -> Rank {
        let Need { awaits_revision, is_on_site, added, name, .. } = self.need;
        (self.is_copied, awaits_revision, is_on_site, added, name)
    }

    /// The treatment of its offers.
    pub(super) fn demand(&self) -> Demand {
        if self.is_renewed { Demand::Wanted } else { self.need.demand }
    }

    pub(super) fn is_uncopied(&self) -> bool {
        self.is_wanted() && !self.is_copied
    }

    fn is_wanted(&self) -> bool {
        self.need.demand == Demand::Wanted
            || (self.need.demand == Demand::Unreadable && !self.keepers.is_empty())
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct Totals {
    pub wanted: Amount,
    /// The part of `wanted` that friends who stay have proved.
    pub copied: Amount,
    /// The part of `copied` whose last revision they lack.
    pub outdated: Amount,
    pub left_out: Amount,
    pub by_keeper: BTreeMap<NodeId, Amount>,
}

#[derive(Debug, Default)]
struct State {
    all: BTreeMap<Name, Entry>,
    waiting: BTreeSet<Rank>,
    /// Deleted captures with a copy that is not dropped yet.
    to_drop: BTreeSet<Name>,
    totals: Totals,
    staying: BTreeSet<NodeId>,
}

impl State {
    /// Adds an entry to the queue and the totals, or takes it out.
    fn count(&mut self, entry: &Entry, is_added: bool) {
        let Totals { wanted, copied, outdated, left_out, by_keeper } = &mut self.totals;
        let change = |amount: &mut Amount| amount.change(entry.need.bytes, is_added);
        if entry.is_wanted() {
            change(wanted);
            if entry.is_copied {
                change(copied);
            }
            if entry.is_copied && !entry.is_done && entry.need.demand == Demand::Wanted {
                change(outdated);
            }
        } else if entry.need.demand == Demand::LeftOut {
            change(left_out);
        }
        entry.keepers.iter().for_each(|keeper| change(by_keeper.entry(*keeper).or_default()));
        if !is_added {
            self.waiting.remove(&entry.rank());
            self.to_drop.remove(&entry.need.name);
        } else if entry.demand() == Demand::Wanted && !entry.is_done {
            self.waiting.insert(entry.rank());
        }
    }

    fn remove(&mut self, name: &Name) -> Option<Entry> {
        self.all.remove(name).inspect(|old| self.count(old, false))
    }

    fn insert(&mut self, need: Need, decided: Timestamp, copies: &EncryptedCopies) {
        let rows = copies.named(&need.name);
        let proved = rows.iter().filter(|row| row.state == CopyState::Proved);
        let mut counted = proved.clone().filter(|row| self.staying.contains(&row.keeper));
        let is_copied = counted.clone().next().is_some();
        let is_done = counted.any(|row| row.revision == Some(need.manifest));
        if need.demand == Demand::Dropped && rows.iter().any(|row| !row.is_dropped()) {
            self.to_drop.insert(need.name);
        }
        let is_renewed = need.demand == Demand::LeftOut
            && need.is_complete
            && rows.iter().any(|row| {
                (row.is_complete() || row.state == CopyState::Damaged) && self.staying.contains(&row.keeper)
            });
        let keepers = proved.map(|row| row.keeper).collect();
        let entry = Entry { need, decided, is_done, is_copied, is_renewed, keepers };
        self.count(&entry, true);
        self.all.insert(entry.need.name, entry);
    }
}

#[derive(Debug)]
pub(super) struct Needs {
    catalogue: Catalogue,
    state: Mutex<State>,
}

impl Needs {
    pub(super) fn new(catalogue: Catalogue) -> Self {
        Self { catalogue, state: Mutex::default() }
    }

    /// Replaces the need of a capture, or removes it.
    pub(super) fn set(&self, name: &Name, need: Option<Need>) {
        let mut state = self.state.lock();
        let old = state.remove(name);
        let Some(need) = need else { return };
        let same = old.filter(|old| (old.need.manifest, old.need.demand) == (need.manifest, need.demand));
        let decided =
            same.map_or_else(|| self.catalogue.store.decisions().latest().change, |old| old.decided);
        state.insert(need, decided, &self.catalogue.encrypted);
    }

    /// Updates a capture after its rows have changed.
    pub(super) fn recount(&self, name: &Name) {
        let mut state = self.state.lock();
        if let Some(old) = state.remove(name) {
            state.insert(old.need, old.decided, &self.catalogue.encrypted);
        }
    }

    /// Sets the friends whose copies count.
    pub(super) fn set_staying(&self, staying: BTreeSet<NodeId>) {
        let old = std::mem::replace(&mut self.state.lock().staying, staying.clone());
        for keeper in old.symmetric_difference(&staying) {
            self.catalogue.encrypted.at(keeper).iter().for_each(|row| self.recount(&row.name));
        }
    }

    pub(super) fn get(&self, name: &Name) -> Option<Entry> {
        self.state.lock().all.get(name).cloned()
    }

    /// The captures that lack a proved copy of their last revision, the most urgent first.
    pub(super) fn waiting(&self) -> impl Iterator<Item = Entry> {
        let mut after: Option<Rank> = None;
        std::iter::from_fn(move || {
            let state = self.state.lock();
            let rank = *state.waiting.range((after.map_or(Unbounded, Excluded), Unbounded)).next()?;
            after = Some(rank);
            state.all.get(&rank.4).cloned()
        })
    }

    pub(super) fn to_drop(&self) -> Vec<Name> {
        self.state.lock().to_drop.iter().copied().collect()
    }

    pub(super) fn totals(&self) -> Totals {
        self.state.lock().totals.clone()
    }

    /// The wanted captures of which no other friend that stays has proved a copy.
    pub(super) fn only_at(&self, keeper: &NodeId) -> Amount {
        let names: BTreeSet<_> = self.catalogue.encrypted.at(keeper).iter().map(|row| row.name).collect();
        let staying = self.state.lock().staying.clone();
        let mut amount = Amount::default();
        for entry in names.iter().filter_map(|name| self.get(name)) {
            let is_elsewhere = entry.keepers.iter().any(|other| other != keeper && staying.contains(other));
            if matches!(entry.need.demand, Demand::Wanted | Demand::Unreadable) && !is_elsewhere {
                amount.change(entry.need.bytes, true);
            }
        }
        amount
    }
}
