//! Gives each subscription of a group one row with its status and options, on the nodes that share the group's work.

use horahora_protocol::{
    Cid, Timestamp,
    entry::Entry,
    filter::{FilterChange, RequestFilter},
    request::{RequestChange, RequestStatus},
};
use horahora_storage::{
    db::StoreError,
    tables::{Block, GROUPS, JobKey, REQUEST_KEYS, REQUESTS, RequestRow},
};

use super::{
    admission, listings,
    requests::{self, find_after},
};
use crate::{
    catalogue::{Catalogue, Transaction},
    events::Event,
    groups::View,
    subscriptions::{self, Subscription},
};

/// Time after which the other members read a source for its wider options, unless a listing has ended meanwhile.
const WIDER_LISTING_MS: u64 = 3_600_000;

/// The row that a subscription keeps.
struct Chosen {
    key: Vec<u8>,
    row: RequestRow,
    is_new: bool,
}

/// Updates the rows for the source of a request.
pub(crate) fn update(
    catalogue: &Catalogue,
    view: &View,
    request: &Cid,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let source = subscriptions::source_of(&catalogue.store, tx, &view.id, request)?;
    source.map_or(Ok(()), |source| update_source(catalogue, view, &source, false, tx))
}

/// Applies a member's change.
pub(crate) fn apply_change(
    catalogue: &Catalogue,
    view: &View,
    entry: &Entry,
    change: &RequestChange,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let stamp = Some((entry.at, entry.node));
    subscriptions::record_change(entry, change, tx);
    if let Some((key, mut row)) = withdrawn_row(catalogue, entry, &change.request, tx)?
        && row.changed < stamp
    {
        row.changed = stamp;
        return admission::change_request(store, &catalogue.approvals, &key, &mut row, change, tx);
    }
    update(catalogue, view, &change.request, tx)
}

/// Applies a member's change of filters.
pub(crate) fn apply_filter(
    catalogue: &Catalogue,
    view: &View,
    entry: &Entry,
    filter: &RequestFilter,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    subscriptions::record_filter(entry, filter, tx);
    let Some((key, before)) = withdrawn_row(catalogue, entry, &filter.request, tx)? else {
        return update(catalogue, view, &filter.request, tx);
    };
    let mut row = before.clone();
    match filter.change.clone() {
        FilterChange::Set(filters) => (row.filters, row.has_filter_entry) = (filters, true),
        FilterChange::Take(video) => _ = row.taken.insert(video),
    }
    requests::put(tx, &key, &row);
    admission::change_filters(&catalogue.store, &catalogue.approvals, &before, &row, tx)
}

/// The row that an own entry changes, if its request is withdrawn. That row is in the local group, but the request has no entry
/// there.
fn withdrawn_row(
    catalogue: &Catalogue,
    entry: &Entry,
    request: &Cid,
    tx: &Transaction,
) -> Result<Option<(Vec<u8>, RequestRow)>, StoreError> {
    if entry.node != catalogue.me
        || entry.group != catalogue.groups.local()
        || subscriptions::source_of(&catalogue.store, tx, &entry.group, request)?.is_some()
    {
        return Ok(None);
    }
    Ok(find_after(&catalogue.store, tx, request)?.filter(|(_, row)| row.group == Some(entry.group)))
}

/// Updates the rows that depend on the group's charter and admins.
pub(crate) fn update_changed(
    catalogue: &Catalogue,
    view: &View,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    tx.commit()?;
    for source in subscriptions::changed_sources(&catalogue.store, &view.id)? {
        update_source(catalogue, view, &source, false, tx)?;
        tx.commit_if_full()?;
    }
    Ok(())
}

/// Updates all rows of a group and their videos, because entries have arrived while this node did not share the work.
pub(crate) fn update_all(catalogue: &Catalogue, view: &View, tx: &mut Transaction) -> Result<(), StoreError> {
    tx.commit()?;
    for source in subscriptions::sources(&catalogue.store, &view.id)? {
        update_source(catalogue, view, &source, true, tx)?;
        tx.commit_if_full()?;
    }
    Ok(())
}

/// Takes a request that no longer counts out of its subscription.
pub(crate) fn remove(
    catalogue: &Catalogue,
    view: &View,
    request: &Cid,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let source = subscriptions::forget_request(store, &view.id, request, tx)?;
    match find_after(store, tx, request)?.filter(|(_, row)| is_in(row, view)) {
        Some((key, mut row)) if row.id == *request && row.stand != RequestStatus::Removed => {
            let options = requests::options_of(&row);
            let removal = RequestChange { v: 1, request: *request, stand: RequestStatus::Removed, options };
            admission::change_request(store, &catalogue.approvals, &key, &mut row, &removal, tx)?;
            catalogue.events.emit(Event::Request(*request));
        }
        Some((_, row)) if row.id != *request => {
            listings::detach(catalogue, &view.id, request, &row, tx)?;
            tx.remove(&REQUEST_KEYS, &request.to_bytes());
        }
        Some(_) | None => {}
    }
    source.map_or(Ok(()), |source| update_source(catalogue, view, &source, false, tx))
}

fn update_source(
    catalogue: &Catalogue,
    view: &View,
    source: &Cid,
    lacks_videos: bool,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    if !catalogue.groups.takes_part(view) {
        return Ok(());
    }
    for subscription in subscriptions::of_source(&catalogue.store, tx, view, source)? {
        let mut rows = Rows { catalogue, view, subscription: &subscription, tx };
        let Chosen { key, mut row, is_new } = rows.choose()?;
        let is_resumed = rows.set_state(&key, &mut row)?;
        for request in &subscription.requests {
            if rows.attach(&request.id, &key)? || is_new || is_resumed || lacks_videos {
                listings::apply_again(catalogue, &view.id, &request.id, rows.tx)?;
            }
        }
    }
    Ok(())
}

/// The rows of one subscription.
struct Rows<'a, 'b> {
    catalogue: &'a Catalogue,
    view: &'a View,
    subscription: &'a Subscription,
    tx: &'a mut Transaction<'b>,
}

impl Rows<'_, '_> {
    /// Leaves one row. It has the ID of the first request, so that all members name the same jobs. But a row that has videos or is
    /// this node's own stays, because other data refers to it.
    fn choose(&mut self) -> Result<Chosen, StoreError> {
        let Subscription { requests: all, url, options, .. } = self.subscription;
        let mut rows = Vec::<(Vec<u8>, RequestRow)>::new();
        for request in all {
            let found = find_after(&self.catalogue.store, self.tx, &request.id)?;
            rows.extend(found.filter(|(_, row)| row.id == request.id && is_in(row, self.view)));
        }
        let is_used = |row: &RequestRow| row.count > 0 || row.by.is_none_or(|by| by == self.catalogue.me);
        let fitting = rows.iter().filter(|(_, row)| is_used(row) || row.id == all[0].id);
        let chosen =
            fitting.min_by_key(|(_, row)| (row.stand == RequestStatus::Removed, !is_used(row))).cloned();
        for (key, row) in
            rows.iter().filter(|(key, _)| chosen.as_ref().is_none_or(|(chosen, _)| chosen != key))
        {
            self.tx.remove(&REQUESTS, key);
            self.catalogue.close(self.tx, &JobKey::List { request: row.id, n: row.listings - 1 })?;
        }
        if let Some((key, row)) = chosen {
            return Ok(Chosen { key, row, is_new: false });
        }
        let first = all[0];
        self.detach(&first.id)?;
        let (key, mut row) =
            requests::insert(self.tx, (first.id, first.at, first.node), self.view.id, url, options.clone());
        // A new request of this node already has its row.
        let group = self.catalogue.store.get(&GROUPS, &self.view.id.to_bytes())?;
        row.is_inherited =
            first.node == self.catalogue.me || group.is_some_and(|group| first.at < group.since);
        requests::put(self.tx, &key, &row);
        Ok(Chosen { key, row, is_new: true })
    }

    /// Returns whether the row was removed before, and no longer is.
    fn set_state(&mut self, key: &[u8], row: &mut RequestRow) -> Result<bool, StoreError> {
        let catalogue = self.catalogue;
        let Subscription { changed, .. } = self.subscription;
        let before = row.clone();
        let others = self.subscription.requests.iter().filter(|request| request.id != row.id);
        row.subscribers = others.map(|request| request.node).collect();
        let is_own = row.by.is_none_or(|by| by == catalogue.me);
        let mut status = self.subscription.status;
        let mut options = self.subscription.options.clone();
        if is_own && changed.is_none() && row.changed.is_none() {
            // This node's row has its status and options before they are published.
            status = row.stand;
            options = requests::options_of(row);
            options.follow = self.subscription.options.follow && row.options.is_some();
        }
        row.changed = *changed;
        let filters = &self.subscription.filters;
        if filters.is_some() || row.has_filter_entry {
            (row.filters, row.has_filter_entry) = (filters.clone().unwrap_or_default(), filters.is_some());
        }
        row.taken.clone_from(&self.subscription.taken);
        let is_resumed = row.stand == RequestStatus::Removed && status != RequestStatus::Removed;
        if is_resumed {
            requests::note_missing_videos(&catalogue.store, &row.id, self.tx)?;
        }
        if row.stand != status || requests::options_of(row) != options {
            if let Some((_, member)) = changed.filter(|(_, node)| is_own && *node != catalogue.me) {
                tracing::info!(%member, request = %row.id, ?status, "another member changed a download of this node");
            }
            let change = RequestChange { v: 1, request: row.id, stand: status, options };
            admission::change_request(&catalogue.store, &catalogue.approvals, key, row, &change, self.tx)?;
        }
        // The member that widens the options lists the source, but may go offline before the end.
        if row.is_list()
            && row.next_at.0 > 0
            && requests::is_wider(&requests::options_of(row), &requests::options_of(&before))
        {
            row.listings = row.listings.checked_next_multiple_of(requests::FULL_PASS).unwrap_or(row.listings);
            row.next_at =
                changed.map_or(row.next_at, |(at, _)| row.next_at.min(at.plus_ms(WIDER_LISTING_MS)));
        }
        if *row != before {
            requests::put(self.tx, key, row);
            catalogue.events.emit(Event::Request(row.id));
        }
        admission::change_filters(&catalogue.store, &catalogue.approvals, &before, row, self.tx)?;
        if is_resumed && row.next_at == Timestamp::default() {
            // The removal has deleted the job of the first listing.
            requests::list_job(row).put(self.tx);
        }
        if let Some(url) = requests::source(&row.url).filter(|_| status != RequestStatus::Removed) {
            self.set_key(requests::canonical(&url, &self.view.id).as_bytes(), key)?;
        }
        Ok(is_resumed)
    }

    /// Lets the ID of a request lead to the row with this key. Returns whether it did not before.
    fn attach(&mut self, request: &Cid, key: &[u8]) -> Result<bool, StoreError> {
        if find_after(&self.catalogue.store, self.tx, request)?.is_some_and(|(known, _)| known != key) {
            self.detach(request)?;
        }
        self.set_key(&request.to_bytes(), key)
    }

    /// Takes the videos of a request out of the row to which it has belonged so far.
    fn detach(&mut self, request: &Cid) -> Result<(), StoreError> {
        let found =
            find_after(&self.catalogue.store, self.tx, request)?.filter(|(_, row)| is_in(row, self.view));
        found.map_or(Ok(()), |(_, row)| {
            listings::detach(self.catalogue, &self.view.id, request, &row, self.tx)
        })
    }

    fn set_key(&mut self, name: &[u8], key: &[u8]) -> Result<bool, StoreError> {
        let is_new = self
            .catalogue
            .store
            .get_after(self.tx, &REQUEST_KEYS, name)?
            .is_none_or(|Block(known)| known != key);
        if is_new {
            self.tx.put(&REQUEST_KEYS, name, &Block(key.to_owned()));
        }
        Ok(is_new)
    }
}

/// Rows of the first release have no group.
fn is_in(row: &RequestRow, view: &View) -> bool {
    row.group.is_none_or(|group| group == view.id)
}
