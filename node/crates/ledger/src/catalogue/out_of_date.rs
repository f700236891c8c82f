//! Decides whether this node may lack later decisions of its own, and which steps that cannot be undone wait for them.
//!
//! A restore or a rebuild is recorded in the database. An older disk image looks like any other start, so scans wait after each start.

use std::collections::BTreeSet;

use horahora_protocol::{
    Cid, NodeId, NodeKey, Timestamp,
    group::{GroupId, fold::Gone},
};
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{ENTRIES, OWN_FEED, OWN_FEED_KEY},
};
use horahora_system::{boxed, clock};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::PublicPause;
use crate::groups::{Groups, View};

mod log_gaps;

pub use log_gaps::LogGaps;

const RESTORED: Table<Row> = Table::named("meta");
const RESTORED_KEY: &[u8] = b"restored_groups";
/// Under the CIDs of their invitations. The network layer writes the complete rows.
const ISSUED_TICKETS: Table<IssuedTicket> = Table::named("issued_tickets");

#[derive(Debug, Clone, Serialize, Deserialize)]
struct IssuedTicket {
    group: GroupId,
    expires: Timestamp,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Row {
    /// Groups whose feeds this node has not compared with a member since a restore.
    groups: BTreeSet<GroupId>,
    /// The backup at other members has no entries, so it does not show which groups have members.
    lacks_members: bool,
    /// Whether the admin has ended the wait for these groups. Their entries are still missing.
    #[serde(default)]
    is_overruled: bool,
    /// The groups that have waited for a member, until a keeper of the log responds. A pin, or a takedown that was sent to no group,
    /// is only in the log.
    #[serde(default)]
    without_log: BTreeSet<GroupId>,
    /// The invitations that had expired or were revoked when the admin ended a wait.
    #[serde(default)]
    ended_invitations: BTreeSet<Cid>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct State {
    restored: Row,
    /// Groups whose feeds this node has not compared with a member since the start.
    unsynced: BTreeSet<GroupId>,
    /// Whether no keeper of the log has responded since the start.
    awaits_log: bool,
}

impl State {
    fn end_wait_for_log(&mut self) {
        self.awaits_log = false;
        self.restored.without_log.clear();
    }
}

#[derive(Debug)]
pub struct OutOfDate {
    store: Store,
    groups: Groups,
    public_pause: PublicPause,
    /// The invitations that this node had issued at its start, with their groups.
    invitations: Vec<(Cid, GroupId)>,
    has_keepers: bool,
    state: watch::Sender<State>,
    changed: watch::Sender<()>,
    /// The groups for which a scan has found files during its wait.
    delayed_scans: Mutex<BTreeSet<GroupId>>,
}

impl OutOfDate {
    pub(super) fn open(store: Store, groups: Groups, public_pause: PublicPause) -> Result<Self, StoreError> {
        let mut restored: Row = store.get(&RESTORED, RESTORED_KEY)?.unwrap_or_default();
        let invitations = issued_invitations(&store, &restored);
        let me = groups.me();
        let views: Vec<_> = groups.joined().iter().filter_map(|group| groups.get(group)).collect();
        let has_keepers = (restored.lacks_members && !restored.groups.is_empty())
            || groups.fellows().iter().any(|node| groups.is_fellow(node))
            || views.iter().any(|view| has_unused_invitation(&invitations, view, &me));
        let unsynced = views.iter().filter(|view| has_other_members(view, &me)).map(|view| view.id).collect();
        restored.without_log.retain(|group| has_keepers && views.iter().any(|view| view.id == *group));
        let state = watch::Sender::new(State { restored, unsynced, awaits_log: has_keepers });
        let (changed, delayed_scans) = (watch::Sender::new(()), Mutex::default());
        let opened =
            Self { store, groups, public_pause, invitations, has_keepers, state, changed, delayed_scans };
        if has_keepers {
            let awaited = opened.awaited_groups();
            // The row is stored with its next change. Until then, each start finds the same groups.
            opened.state.send_modify(|state| state.restored.without_log.extend(awaited));
        }
        Ok(opened)
    }

    /// Records the groups of a restored database.
    pub fn begin(store: &Store, key: &NodeKey) -> Result<(), StoreError> {
        let all = Groups::open(store.clone(), key)?;
        let own = [Some(all.local()), store.get(&OWN_FEED, OWN_FEED_KEY)?.map(|own| own.group)];
        let groups: BTreeSet<_> =
            all.joined().into_iter().filter(|group| !own.contains(&Some(*group))).collect();
        let mut lacks_members = false;
        for group in &groups {
            lacks_members |= store.scan(&ENTRIES, &group.to_bytes(), None, 1)?.is_empty();
        }
        store.put(&RESTORED, RESTORED_KEY, &Row { groups, lacks_members, ..Row::default() })
    }

    /// Records the groups of a rebuilt database in which other nodes may have later entries. Nobody would end the wait in the others.
    pub fn begin_after_rebuild(store: &Store, key: &NodeKey) -> Result<(), StoreError> {
        let mut row: Row = store.get(&RESTORED, RESTORED_KEY)?.unwrap_or_default();
        let (all, invitations) = (Groups::open(store.clone(), key)?, issued_invitations(store, &row));
        row.groups.extend(all.joined().into_iter().filter(|group| {
            all.get(group).is_some_and(|view| may_have_members(&invitations, &view, &all.me()))
        }));
        store.put(&RESTORED, RESTORED_KEY, &Row { is_overruled: false, ..row })
    }

    /// Whether other nodes could have a later log of this node than the one with which it has started.
    #[must_use]
    pub fn has_keepers(&self) -> bool {
        self.has_keepers
    }

    /// Whether no keeper of the log has responded since the start.
    #[must_use]
    pub fn awaits_log(&self) -> bool {
        self.state.borrow().awaits_log
    }

    /// Whether a restored node waits for its log, which may protect any video.
    #[must_use]
    pub fn lacks_log(&self) -> bool {
        !self.state.borrow().restored.without_log.is_empty()
    }

    /// Whether a restore may have left out entries of this node in any group.
    #[must_use]
    pub fn lacks_entries(&self) -> bool {
        !self.state.borrow().restored.groups.is_empty()
    }

    #[must_use]
    pub fn lacks_entries_in(&self, group: &GroupId) -> bool {
        self.state.borrow().restored.groups.contains(group)
    }

    /// Whether a restored node lacks the entries of a group in which another node may have them.
    #[must_use]
    pub fn expects_entries_in(&self, group: &GroupId) -> bool {
        self.expects_entries(&self.state.borrow(), group)
    }

    /// The same, unless the node's admin has ended the wait.
    pub(crate) fn awaits_entries_in(&self, group: &GroupId) -> bool {
        self.awaits_member(&self.state.borrow(), group)
    }

    /// The groups whose entries, or whose part of the log, may be older than the decisions of this node's users.
    #[must_use]
    pub fn doubtful_groups(&self) -> BTreeSet<GroupId> {
        let mut groups = self.state.borrow().restored.groups.clone();
        groups.extend(self.awaited_groups());
        groups
    }

    /// Whether a restored node has not learnt yet who the members of its groups are.
    #[must_use]
    pub fn lacks_members(&self) -> bool {
        let state = self.state.borrow();
        state.restored.lacks_members && !state.restored.groups.is_empty()
    }

    /// The groups in which a restored node waits for a member or for its log.
    #[must_use]
    pub fn awaited_groups(&self) -> Vec<GroupId> {
        let state = self.state.borrow();
        let all = state.restored.groups.union(&state.restored.without_log);
        all.filter(|group| self.is_restoring(&state, group)).copied().collect()
    }

    /// Whether the downloads of a group wait, because a missing entry may have taken their videos down or withdrawn them.
    #[must_use]
    pub fn delays_downloads(&self, group: &GroupId) -> bool {
        let is_restoring = self.is_restoring(&self.state.borrow(), group);
        is_restoring || self.public_pause.lacks_entries_in(group)
    }

    /// Whether a video of these groups is deleted only on an admin's request, because a missing decision may protect it.
    pub fn delays_deletion(&self, groups: &[GroupId]) -> Result<bool, StoreError> {
        let is_restoring = groups.iter().any(|group| self.is_restoring(&self.state.borrow(), group));
        Ok(is_restoring || self.lacks_log() || LogGaps::read(&self.store)?.lacks_decisions())
    }

    /// Whether the files that a scan has found wait for a group.
    #[must_use]
    pub fn delays_scan(&self, group: &GroupId) -> bool {
        self.scan_waits(&self.state.borrow(), group)
    }

    /// The groups for which found files wait now.
    #[must_use]
    pub fn delayed_scans(&self) -> Vec<GroupId> {
        let noted = self.delayed_scans.lock().clone();
        noted.into_iter().filter(|group| self.delays_scan(group)).collect()
    }

    pub fn note_delayed_scan(&self, group: GroupId) {
        self.delayed_scans.lock().insert(group);
    }

    /// Ends when a restored node no longer waits for a member of the group.
    #[boxed]
    pub async fn until_current(&self, group: &GroupId) {
        _ = self.state.subscribe().wait_for(|state| !self.awaits_member(state, group)).await;
    }

    /// Ends when a restored node also has its log. The first member to respond may be one that another admin has removed.
    #[boxed]
    pub async fn until_import_may_share(&self, group: &GroupId) {
        _ = self.state.subscribe().wait_for(|state| !self.is_restoring(state, group)).await;
    }

    /// Ends when the files that a scan has found may enter the group.
    #[boxed]
    pub async fn until_scan_may_share(&self, group: &GroupId) {
        _ = self.state.subscribe().wait_for(|state| !self.scan_waits(state, group)).await;
    }

    /// Notifies whenever a wait may have ended.
    #[must_use]
    pub fn changes(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    /// Records that this node has all its entries in `groups` that `node` has.
    pub fn confirm(&self, node: &NodeId, groups: &[GroupId]) -> Result<(), StoreError> {
        // A node that was removed while it was away does not know that, and lacks all later entries.
        let is_removed =
            |view: &View| is_gone(view, node) && view.group.gone.get(node) == Some(&Gone::Removed);
        let is_current = |group: &&GroupId| self.groups.get(group).is_none_or(|view| !is_removed(&view));
        let groups: Vec<_> = groups.iter().filter(is_current).copied().collect();
        self.public_pause.note_member(&self.groups, node, &groups)?;
        self.public_pause.confirm(Some(node), &groups)?;
        let is_member =
            |group: &GroupId| self.groups.get(group).is_some_and(|view| view.group.role(node).is_some());
        self.change(|State { restored, unsynced, .. }| {
            let count = restored.groups.len();
            restored.groups.retain(|group| !groups.contains(group));
            restored.lacks_members &= restored.groups.len() == count;
            unsynced.retain(|group| !(groups.contains(group) && is_member(group)));
        })
    }

    /// Records that a keeper of the log has no decision that the database lacks.
    pub fn confirm_log(&self) -> Result<(), StoreError> {
        self.change(State::end_wait_for_log)
    }

    /// Ends the waits for members on the admin's decision. The next start waits again.
    pub fn stop_waiting(&self) -> Result<(), StoreError> {
        let mut tickets = issued_tickets(&self.store);
        tickets.retain(|(invitation, ticket)| {
            let is_revoked = |view: &View| view.group.is_revoked(invitation, &self.groups.me());
            ticket.expires < clock::now()
                || self.groups.get(&ticket.group).is_some_and(|view| is_revoked(&view))
        });
        self.change(|state| {
            state.restored.is_overruled = true;
            state.restored.ended_invitations =
                tickets.into_iter().map(|(invitation, _)| invitation).collect();
            state.unsynced.clear();
            state.end_wait_for_log();
        })
    }

    fn change(&self, change: impl FnOnce(&mut State)) -> Result<(), StoreError> {
        let mut is_row_changed = false;
        let is_changed = self.state.send_if_modified(|state| {
            let before = state.clone();
            change(state);
            is_row_changed = state.restored != before.restored;
            *state != before
        });
        if is_changed {
            self.changed.send_replace(());
        }
        if !is_row_changed {
            return Ok(());
        }
        let row = self.state.borrow().restored.clone();
        self.store.put(&RESTORED, RESTORED_KEY, &row)
    }

    fn expects_entries(&self, state: &State, group: &GroupId) -> bool {
        let has_senders = |view: &View| may_have_members(&self.invitations, view, &self.groups.me());
        state.restored.groups.contains(group)
            && (state.restored.lacks_members || self.groups.get(group).is_some_and(|view| has_senders(&view)))
    }

    fn awaits_member(&self, state: &State, group: &GroupId) -> bool {
        !state.restored.is_overruled && self.expects_entries(state, group)
    }

    fn is_restoring(&self, state: &State, group: &GroupId) -> bool {
        self.awaits_member(state, group) || state.restored.without_log.contains(group)
    }

    fn scan_waits(&self, state: &State, group: &GroupId) -> bool {
        *group != self.groups.local()
            && (state.awaits_log || state.unsynced.contains(group) || self.awaits_member(state, group))
    }
}

fn issued_tickets(store: &Store) -> Vec<(Cid, IssuedTicket)> {
    // A damaged table must not keep the node from starting.
    let tickets = store.readable(&ISSUED_TICKETS).unwrap_or_default();
    tickets.into_iter().filter_map(|(key, ticket)| Some((Cid::from_bytes(&key).ok()?, ticket))).collect()
}

fn issued_invitations(store: &Store, row: &Row) -> Vec<(Cid, GroupId)> {
    let mut tickets = issued_tickets(store);
    tickets.retain(|(invitation, _)| !row.ended_invitations.contains(invitation));
    tickets.into_iter().map(|(invitation, ticket)| (invitation, ticket.group)).collect()
}

fn is_gone(view: &View, node: &NodeId) -> bool {
    view.group.gone.contains_key(node) && !view.group.members.contains_key(node)
}

fn may_have_members(invitations: &[(Cid, GroupId)], view: &View, me: &NodeId) -> bool {
    has_other_members(view, me) || has_unused_invitation(invitations, view, me)
}

/// A group sends nothing to a node that it has removed.
fn has_other_members(view: &View, me: &NodeId) -> bool {
    !is_gone(view, me) && view.group.members.keys().any(|node| node != me)
}

/// An older database does not show that a node has joined with such an invitation.
fn has_unused_invitation(invitations: &[(Cid, GroupId)], view: &View, me: &NodeId) -> bool {
    invitations.iter().any(|(invitation, group)| *group == view.id && view.used(invitation, me).0 == 0)
}
