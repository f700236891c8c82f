//! Decides whether an entry counts, and keeps the database equal to the effects of the entries that do.
//!
//! Feeds arrive in any order, so an entry can precede the promotion or the removal that decides about it. Each feed therefore has
//! a row with the rights under which its entries were applied. [`settle`] compares these rows with the group, and applies or
//! undoes the difference. `undo` has the undoing of each kind, and `upgrade` brings in the databases of earlier versions.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{
    entry::{Body, Entry},
    feed::FeedId,
    group::{Group, GroupId, Role},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{self, entry_key, feed_key},
};
use serde::{Deserialize, Serialize};

use crate::{
    apply::request_rows,
    catalogue::{Catalogue, Transaction},
    curation::tag_edits,
    group_mirrors::index,
    groups::{View, feed_of, place},
    stored_entries::{self, StoredEntry},
};

mod undo;
pub(crate) mod upgrade;

/// Under the key of each feed that has entries here.
const RIGHTS: Table<Rights> = Table::named("counted_feeds");
/// Has a row under [`WORKS_PREFIX`]` ‖ group` while this node has the rows and jobs of the group's requests.
const WORKS: Table<bool> = Table::named("counted_feeds");
const WORKS_PREFIX: &[u8] = b"works/";

/// Kinds of entries that have an effect only from a member.
const MEMBER_KINDS: [&str; 17] = [
    "request",
    "request-change",
    "request-filter",
    "listing",
    "list-count",
    "list-position",
    "capture",
    "rendition",
    "failure",
    "origin",
    "said",
    "views",
    "measure",
    "tags",
    "accepted-loss",
    "void-copy",
    "ratings",
];
/// The same for the kinds that have a further effect from an admin. The remaining kinds need no role.
const ADMIN_KINDS: [&str; 8] =
    ["verdict", "block", "adult-mark", "removal", "viewers", "handover", "mirror", "curation"];
/// Kinds of entries with downloads, videos or posts.
const CONTENT_KINDS: [&str; 7] =
    ["request", "request-change", "request-filter", "listing", "capture", "said", "views"];

/// The numbers of entries from the start of a feed that count as those of a member, and of an admin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Rights {
    member: u64,
    admin: u64,
}

impl Rights {
    fn of(group: &Group, feed: &FeedId) -> Self {
        // A role never rises within a feed, so a binary search finds its end.
        let count = |role: Role| {
            let mut low = 0;
            let mut high = u64::MAX;
            while low < high {
                let middle = low.midpoint(high);
                if group.role_at(&place(feed, middle)) >= Some(role) {
                    low = middle + 1;
                } else {
                    high = middle;
                }
            }
            low
        };
        Self { member: count(Role::Member), admin: count(Role::Admin) }
    }

    fn role(self, seq: u64) -> Option<Role> {
        [(self.admin, Role::Admin), (self.member, Role::Member)]
            .into_iter()
            .find_map(|(count, role)| (seq < count).then_some(role))
    }

    /// The role as far as it matters for the effect of an entry.
    fn weight(self, entry: &Entry) -> Option<Role> {
        let role = self.role(entry.seq);
        if ADMIN_KINDS.contains(&entry.kind.as_str()) {
            role
        } else {
            role.filter(|_| MEMBER_KINDS.contains(&entry.kind.as_str())).map(|_| Role::Member)
        }
    }

    /// The first entry whose role is different under the other rights.
    fn first_difference(self, other: Self) -> Option<u64> {
        let pairs = [(self.member, other.member), (self.admin, other.admin)];
        pairs.into_iter().filter(|(one, two)| one != two).map(|(one, two)| one.min(two)).min()
    }
}

/// The role with which a new entry is to be applied. It is that of the feed's other entries, even if the group has just changed.
pub(crate) fn role_of(
    catalogue: &Catalogue,
    entry: &Entry,
    tx: &mut Transaction,
) -> Result<Option<Role>, StoreError> {
    let feed = feed_of(entry);
    if let Some(rights) = catalogue.store.get_after(tx, &RIGHTS, &feed_key(&feed))? {
        return Ok(rights.role(entry.seq));
    }
    let Some(view) = catalogue.groups.get(&feed.group) else { return Ok(None) };
    let rights = Rights::of(&view.group, &feed);
    tx.put(&RIGHTS, &feed_key(&feed), &rights);
    Ok(rights.role(entry.seq))
}

/// The same for an entry from this node's own disk. One from the network may come from another machine with its key.
pub(crate) fn role_of_stored(
    catalogue: &Catalogue,
    view: &View,
    entry: &Entry,
    tx: &mut Transaction,
) -> Result<Option<Role>, StoreError> {
    Ok(role_of(catalogue, entry, tx)?.or(is_own_content(catalogue, view, entry).then_some(Role::Member)))
}

/// The users of a node keep the content that it has written, even if the group does not.
fn is_own_content(catalogue: &Catalogue, view: &View, entry: &Entry) -> bool {
    entry.node == catalogue.me
        && CONTENT_KINDS.contains(&entry.kind.as_str())
        && !view.is_forked(&feed_of(entry))
}

/// Applies the stored entries of a group that have begun to count, and undoes those that no longer do. The new rights are written
/// last, so the next start repeats an interrupted call.
pub(crate) fn settle(catalogue: &Catalogue, group: &GroupId) -> Result<(), StoreError> {
    let store = &catalogue.store.derived();
    let mut tx = Transaction::begin(store);
    let Some(view) = catalogue.groups.get(group) else { return Ok(()) };
    let mut changed = Vec::new();
    for (key, before) in store.scan(&RIGHTS, &group.to_bytes(), None, usize::MAX)? {
        let Some(feed) = tables::feed_of(&key) else { continue };
        let after = Rights::of(&view.group, &feed);
        changed.extend(before.first_difference(after).map(|first| ChangedFeed {
            feed,
            first,
            before,
            after,
        }));
    }
    undo_lost(catalogue, &view, &changed, &mut tx)?;
    for ChangedFeed { feed, first, before, after } in &changed {
        let has_gained = |entry: &Entry| after.weight(entry) > before.weight(entry);
        for stored in read_from(store, feed, *first, &has_gained) {
            let stored = stored?;
            apply_again(catalogue, &view, &stored, after.role(stored.entry.seq), &mut tx)?;
            tx.commit_if_full()?;
        }
    }
    let works_key = [WORKS_PREFIX, &group.to_bytes()].concat();
    let has_rows = store.get(&WORKS, &works_key)?.is_some();
    if !catalogue.groups.takes_part(&view) {
        tx.remove(&WORKS, &works_key);
    } else if has_rows {
        request_rows::update_changed(catalogue, &view, &mut tx)?;
    } else {
        request_rows::update_all(catalogue, &view, &mut tx)?;
        tx.put(&WORKS, &works_key, &true);
    }
    changed.iter().for_each(|changed| tx.put(&RIGHTS, &feed_key(&changed.feed), &changed.after));
    store.drop_unchanged(&mut tx)?;
    tx.commit()?;
    tag_edits::settle(catalogue, &view, &mut tx)?;
    catalogue.approvals.note_change(&view);
    Ok(())
}

/// Removes the records of a group.
pub(crate) fn forget(store: &Store, group: &GroupId, batch: &mut Batch) -> Result<(), StoreError> {
    for (key, _) in store.scan(&RIGHTS, &group.to_bytes(), None, usize::MAX)? {
        batch.remove(&RIGHTS, &key);
    }
    batch.remove(&WORKS, &[WORKS_PREFIX, &group.to_bytes()].concat());
    Ok(())
}

struct ChangedFeed {
    feed: FeedId,
    /// The first entry whose role has changed.
    first: u64,
    before: Rights,
    after: Rights,
}

fn undo_lost(
    catalogue: &Catalogue,
    view: &View,
    changed: &[ChangedFeed],
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let mut captures = BTreeSet::new();
    let mut overwriting = Vec::new();
    for ChangedFeed { feed, first, before, after } in changed {
        let has_lost = |entry: &Entry| {
            after.weight(entry) < before.weight(entry) && !is_own_content(catalogue, view, entry)
        };
        for stored in read_from(store, feed, *first, &has_lost) {
            let stored = stored?;
            if let Body::Capture(capture) = &stored.body {
                captures.insert(capture.capture);
            }
            if undo::overwrites(&stored.body) {
                overwriting.push(stored);
            } else {
                undo::undo(catalogue, view, &stored, tx)?;
                tx.commit_if_full()?;
            }
        }
    }
    // The rest is one transaction. Otherwise a video would be free between the undoing of a verdict and the return of an earlier one.
    let mut kinds: BTreeSet<_> = overwriting.iter().map(|stored| stored.body.kind()).collect();
    // Undoing one of these removes both from their subjects.
    if kinds.contains("verdict") || kinds.contains("block") {
        kinds.extend(["verdict", "block"]);
    }
    kinds.extend((!captures.is_empty()).then_some("capture"));
    if kinds.is_empty() {
        return Ok(());
    }
    tracing::info!(group = %view.id, ?kinds, "undoing entries that no longer count");
    for stored in &overwriting {
        undo::undo(catalogue, view, stored, tx)?;
    }
    index::rewind(store, &view.id, tx)?;
    let views: BTreeMap<_, _> = catalogue.groups.all().into_iter().map(|view| (view.id, view)).collect();
    let is_affected = |entry: &Entry| kinds.contains(entry.kind.as_str());
    let mut compact_at = 0;
    // Comments, marks and captures can be in several groups.
    for stored in stored_entries::read(store, Vec::new(), None, &is_affected) {
        let stored = stored?;
        let is_other_capture =
            matches!(&stored.body, Body::Capture(capture) if !captures.contains(&capture.capture));
        let Some(view) = views.get(&stored.entry.group).filter(|_| !is_other_capture) else { continue };
        let role = view.group.role_at(&place(&feed_of(&stored.entry), stored.entry.seq));
        catalogue.apply_stored(view, &stored, role, tx)?;
        if tx.len() > compact_at {
            store.drop_unchanged(tx)?;
            compact_at = 2 * tx.len() + 1_000;
        }
    }
    Ok(())
}

fn apply_again(
    catalogue: &Catalogue,
    view: &View,
    stored: &StoredEntry,
    role: Option<Role>,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    if matches!(stored.body, Body::Mirror(_)) {
        index::rewind_feed(&feed_of(&stored.entry), tx);
    }
    catalogue.apply_stored(view, stored, role, tx)
}

fn read_from<'a>(
    store: &'a Store,
    feed: &FeedId,
    first: u64,
    is_wanted: &'a dyn Fn(&Entry) -> bool,
) -> impl Iterator<Item = Result<StoredEntry, StoreError>> + 'a {
    stored_entries::read(
        store,
        feed_key(feed),
        first.checked_sub(1).map(|seq| entry_key(feed, seq)),
        is_wanted,
    )
}
