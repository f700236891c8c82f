//! Reads all stored entries once if an earlier version has applied them. Those versions judged an entry by its writer's role at
//! its arrival, never undid most kinds, and did not know some.

use std::collections::BTreeSet;

use horahora_protocol::{
    NodeId,
    entry::{Body, Entry},
    group::{GroupId, Role, fold::Gone},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{POSTS, REQUESTS},
};

use super::{apply_again, role_of_stored, undo};
use crate::{
    apply::{comments, listings, publications, recall, request_rows, requests},
    catalogue::{Catalogue, TAGS, Transaction, site_states, tags},
    curation::tag_edits,
    feeds::repeats,
    group_measures,
    groups::{Groups, View},
    stored_entries::{self, StoredEntry},
    subscriptions,
    withdrawals::Withdrawn,
};

/// Has a row under [`DONE_KEY`] once the entries were read.
const DONE: Table<bool> = Table::named("counted_feeds");
const DONE_KEY: &[u8] = b"upgraded";
/// The kinds of entries that the last release has only stored, or of which it has kept too little.
const NEW_KINDS: [&str; 9] = [
    "ratings",
    "request-filter",
    "list-count",
    "list-position",
    "failure",
    "verdict",
    "block",
    "curation",
    "tags",
];
/// Has a row under [`NEW_KINDS_PREFIX`] and each of these kinds once its entries were applied.
const NEW_KINDS_PREFIX: &str = "applied/";
/// Rows per database read.
const PAGE: usize = 1_000;
/// Number of entries between two log lines.
const PROGRESS_ENTRIES: usize = 20_000;

pub(crate) fn is_due(store: &Store) -> Result<bool, StoreError> {
    Ok(store.get(&DONE, DONE_KEY)?.is_none())
}

/// Records the facts of groups that an earlier version stored without reading them. Call it before the groups are loaded.
pub(crate) fn note_facts(store: &Store) -> Result<(), StoreError> {
    let mut batch = Batch::default();
    let is_new_fact = |entry: &Entry| Body::is_fact(&entry.kind) && entry.kind != Body::GROUP;
    for stored in stored_entries::read(store, Vec::new(), None, &is_new_fact) {
        let StoredEntry { entry, body, .. } = stored?;
        Groups::note(&entry, &body, &body.block().1, &mut batch);
    }
    store.write(batch)
}

/// Nothing else runs yet, so the steps need not be one transaction. The next start repeats an interrupted call.
pub(crate) fn run(catalogue: &Catalogue) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let derived = store.derived();
    let mut tx = Transaction::begin(&derived);
    listings::remove_old_records(store, &mut tx)?;
    forget_dropped_entries(catalogue, &mut tx)?;
    for view in catalogue.groups.all() {
        for step in [prepare, apply] {
            let all = stored_entries::read(store, view.id.to_bytes(), None, &|_| true);
            for (number, stored) in (1_usize..).zip(all) {
                let stored = stored?;
                let role = role_of_stored(catalogue, &view, &stored.entry, &mut tx)?;
                step(catalogue, &view, &stored, role, &mut tx)?;
                if tx.is_full() {
                    store.drop_unchanged(&mut tx)?;
                    tx.commit()?;
                }
                if number.is_multiple_of(PROGRESS_ENTRIES) {
                    tracing::info!(
                        "reading the entries of the group “{}” again after the upgrade: {number}",
                        view.name
                    );
                }
            }
            tx.commit()?;
        }
        repeats::note_withdrawal(store, &view.id, &catalogue.me, &mut tx)?;
    }
    remove_requests_without_entry(catalogue, &mut tx)?;
    tx.commit()?;
    recall::erase_entries(catalogue)?;
    store.put(&DONE, DONE_KEY, &true)
}

/// Applies the stored entries of [`NEW_KINDS`] once. The next start repeats an interrupted call.
pub(crate) fn apply_new_kinds(catalogue: &Catalogue) -> Result<(), StoreError> {
    let store = &catalogue.store.derived();
    let marker = |kind: &str| format!("{NEW_KINDS_PREFIX}{kind}").into_bytes();
    let mut due = Vec::new();
    for kind in NEW_KINDS {
        due.extend(store.get(&DONE, &marker(kind))?.is_none().then_some(kind));
    }
    if due.is_empty() {
        return Ok(());
    }
    let is_due = |entry: &Entry| due.contains(&entry.kind.as_str());
    let mut tx = Transaction::begin(store);
    for view in catalogue.groups.all() {
        for stored in stored_entries::read(store, view.id.to_bytes(), None, &is_due) {
            let stored = stored?;
            let role = role_of_stored(catalogue, &view, &stored.entry, &mut tx)?;
            catalogue.apply_stored(&view, &stored, role, &mut tx)?;
            tx.commit_if_full()?;
        }
        tx.commit()?;
        tag_edits::settle(catalogue, &view, &mut tx)?;
        catalogue.approvals.note_change(&view);
    }
    due.iter().for_each(|kind| tx.put(&DONE, &marker(kind), &true));
    tx.commit()
}

/// Undoes the entries that do not count, and records those whose effects depend on each other.
fn prepare(
    catalogue: &Catalogue,
    view: &View,
    stored: &StoredEntry,
    role: Option<Role>,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let StoredEntry { id, entry, body } = stored;
    match (body, role) {
        (Body::Withdrawal(_) | Body::Recall(_), _) | (Body::Capture(_), Some(_)) => {
            publications::record(store, entry, body, tx)
        }
        (_, None) => undo::undo(catalogue, view, stored, tx),
        (Body::Request(request), Some(_)) => {
            if Withdrawn::of(store, &entry.group, &entry.node).has_request(id)? {
                subscriptions::record_withdrawal((&entry.group, &entry.node), id, tx);
            }
            subscriptions::record_request(store, (id, entry), request, tx)
        }
        (Body::RequestChange(change), Some(_)) => {
            subscriptions::record_change(entry, change, tx);
            Ok(())
        }
        (Body::RequestFilter(filter), Some(_)) => {
            subscriptions::record_filter(entry, filter, tx);
            Ok(())
        }
        (Body::Listing(listing), Some(_)) => {
            listings::record(entry, listing, tx);
            Ok(())
        }
        (Body::Measure(measure), Some(_)) => {
            group_measures::record(entry, measure, tx);
            Ok(())
        }
        (_, Some(_)) => Ok(()),
    }
}

fn apply(
    catalogue: &Catalogue,
    view: &View,
    stored: &StoredEntry,
    role: Option<Role>,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let is_own = stored.entry.node == catalogue.me;
    let is_due = match &stored.body {
        // Only the captures of followers were ignored.
        Body::Capture(capture) => {
            !is_own
                && !view.group.counts(&stored.entry.node)
                && !catalogue.captures.groups_of(&capture.capture)?.contains(&view.id)
                && !publications::is_taken_back(&catalogue.store, &stored.entry, &capture.capture, tx)?
        }
        Body::Withdrawal(_) | Body::Recall(_) | Body::Tags(_) | Body::Measure(_) => !is_own,
        Body::Verdict(_)
        | Body::Block(_)
        | Body::Origin(_)
        | Body::ListCount(_)
        | Body::ListPosition(_)
        | Body::Said(_)
        | Body::Removal(_)
        | Body::Views(_)
        | Body::Viewers(_)
        | Body::AdultMark(_)
        | Body::AcceptedLoss(_)
        | Body::VoidCopy(_)
        | Body::Mirror(_) => true,
        // `settle` gives the requests their rows afterwards.
        _ => false,
    };
    if is_due { apply_again(catalogue, view, stored, role, tx) } else { Ok(()) }
}

/// The entries of a removed node after its end were deleted, but their effects stayed. This removes all effects of such nodes, and
/// [`apply`] restores those of their remaining entries.
fn forget_dropped_entries(catalogue: &Catalogue, tx: &mut Transaction) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let mut removed = BTreeSet::<(GroupId, NodeId)>::new();
    for view in catalogue.groups.all() {
        let nodes =
            view.group.gone.iter().filter(|(node, gone)| **gone == Gone::Removed && **node != catalogue.me);
        removed.extend(nodes.map(|(node, _)| (view.id, *node)));
    }
    if removed.is_empty() {
        return Ok(());
    }
    for page in store.pages(&POSTS, b"", PAGE) {
        for (_, post) in page? {
            for group in post.groups.iter().filter(|group| removed.contains(&(**group, post.home))) {
                let source = comments::Source { group: *group, node: post.home, admin: false };
                comments::forget_post(store, source, &post.id, tx)?;
            }
        }
        tx.commit()?;
    }
    for page in store.pages(&TAGS, b"", PAGE) {
        for video in page?.into_iter().filter_map(|(key, _)| String::from_utf8(key).ok()?.parse().ok()) {
            tags::forget(catalogue, &video, &|group, node| removed.contains(&(group, node)), tx)?;
        }
        tx.commit()?;
    }
    site_states::forget_groups(catalogue, &removed.iter().map(|(group, _)| *group).collect(), tx)
}

fn remove_requests_without_entry(catalogue: &Catalogue, tx: &mut Transaction) -> Result<(), StoreError> {
    for page in catalogue.store.pages(&REQUESTS, b"", PAGE) {
        for (_, row) in page? {
            if let Some(view) = row.group.and_then(|group| catalogue.groups.get(&group))
                && row.by.is_some_and(|by| by != catalogue.me)
                && !requests::is_local(&row.url)
                && subscriptions::source_of(&catalogue.store, tx, &view.id, &row.id)?.is_none()
            {
                request_rows::remove(catalogue, &view, &row.id, tx)?;
            }
        }
        tx.commit()?;
    }
    Ok(())
}
