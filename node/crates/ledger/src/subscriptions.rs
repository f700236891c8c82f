//! The subscriptions of a group, as a function of its entries `request`, `request-change` and `request-filter`.
//!
//! All requests for one source are one subscription until a change removes it. The next request then begins a new one. Every
//! reader of a group has these records. Only members turn them into rows and jobs, with `apply::request_rows`.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{
    Cid, Codec, NodeId, Timestamp, VideoId,
    entry::{Entry, Request},
    feed::FeedId,
    filter::{FilterChange, Filters, RequestFilter},
    group::{Group, GroupId, Place, Role},
    request::{Options, RequestChange, RequestStatus},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::RequestRow,
};
use horahora_system::source_url::check_link;
use serde::{Deserialize, Serialize, de::IgnoredAny};

use crate::{
    apply::requests::{in_effect, is_wider, told_options},
    catalogue::Catalogue,
    groups::{View, key_of},
};

const NAME: &str = "subscriptions";
/// The requests that count, under `group ‖ r ‖ source ‖ request`.
const REQUESTS: Table<Event> = Table::named(NAME);
/// The hash of each such request's link, under `group ‖ s ‖ request`.
const SOURCES: Table<Cid> = Table::named(NAME);
/// The changes by members, under `group ‖ c ‖ request ‖ key of the entry`. They can arrive before their request.
const CHANGES: Table<Event> = Table::named(NAME);
/// The applied withdrawals, under `group ‖ w ‖ request ‖ writer`. `withdrawals` also has those of a restored backup, but then this
/// node's own request first needs its row, which the withdrawal moves to the local group.
const WITHDRAWALS: Table<bool> = Table::named(NAME);
const ANY: Table<IgnoredAny> = Table::named(NAME);
/// Rows per database read.
const PAGE: usize = 1_000;
/// Number of requests that [`began_before`] reads. Every page needs its result, and a group can have many thousands.
const SAMPLE: usize = 32;
/// Time after a request within which its writer publishes the options that it was made with.
const FIRST_OPTIONS_MS: u64 = 60_000;

/// The requests for one source from the first one to their removal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subscription {
    /// The link as the first requester entered it.
    pub url: String,
    pub status: RequestStatus,
    pub options: Options,
    /// `None` if no entry has set any.
    pub filters: Option<Filters>,
    /// The videos that are exempt from the filters.
    pub taken: BTreeSet<VideoId>,
    /// The oldest first; never empty.
    pub(crate) requests: Vec<Requested>,
    /// Time and writer of the latest change.
    pub(crate) changed: Option<(Timestamp, NodeId)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Requested {
    pub(crate) id: Cid,
    pub(crate) node: NodeId,
    pub(crate) at: Timestamp,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Event {
    request: Cid,
    at: Timestamp,
    node: NodeId,
    incarnation: u64,
    seq: u64,
    action: Action,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
enum Action {
    Request(Request),
    Change(RequestStatus, Options),
    Filter(FilterChange),
}

impl Event {
    fn new(entry: &Entry, request: Cid, action: Action) -> Self {
        Self {
            request,
            at: entry.at,
            node: entry.node,
            incarnation: entry.incarnation,
            seq: entry.seq,
            action,
        }
    }

    fn is_change(&self) -> bool {
        !matches!(self.action, Action::Request(_))
    }

    fn place(&self) -> Place {
        Place { node: self.node, incarnation: self.incarnation, seq: self.seq }
    }
}

/// The subscriptions of a group that are not removed.
pub fn of_group(catalogue: &Catalogue, group: &GroupId) -> Result<Vec<Subscription>, StoreError> {
    let Some(view) = catalogue.groups.get(group) else { return Ok(Vec::new()) };
    let mut all = Vec::new();
    for source in sources(&catalogue.store, group)? {
        let history = of_source(&catalogue.store, &Batch::default(), &view, &source)?;
        all.extend(history.into_iter().filter(|one| one.status != RequestStatus::Removed));
    }
    Ok(all)
}

/// Whether a group requested links before this time, according to a sample that is the same on all nodes.
pub fn began_before(store: &Store, group: &GroupId, time: Timestamp) -> Result<bool, StoreError> {
    let sample = store.scan(&REQUESTS, &key(group, b'r', &[]), None, SAMPLE)?;
    Ok(sample.iter().any(|(_, event)| event.at < time))
}

/// Whether `node` may change a request now. The first requester of a link must not end it for the members that also want it.
#[must_use]
pub fn may_change(group: &Group, node: &NodeId, request: &RequestRow) -> bool {
    let is_only_requester = request.by.is_none_or(|by| by == *node)
        && request.subscribers.iter().all(|other| other == node || !group.counts(other));
    !group.is_governed() || is_only_requester || group.role(node) == Some(Role::Admin)
}

/// The subscriptions to one source, the oldest first, as they will be once the batch is written. All but the last are removed.
pub(crate) fn of_source(
    store: &Store,
    batch: &Batch,
    view: &View,
    source: &Cid,
) -> Result<Vec<Subscription>, StoreError> {
    Ok(fold(events(store, batch, view, source)?))
}

/// The time of the latest request or change for a source.
pub(crate) fn latest_time(store: &Store, view: &View, source: &Cid) -> Result<Option<Timestamp>, StoreError> {
    Ok(events(store, &Batch::default(), view, source)?.last().map(|event| event.at))
}

/// Whether the subscription wants videos that the first listing of this request may have left out.
pub(crate) fn began_narrower(
    store: &Store,
    batch: &Batch,
    view: &View,
    request: &Cid,
) -> Result<bool, StoreError> {
    let Some(source) = source_of(store, batch, &view.id, request)? else { return Ok(false) };
    let events = events(store, batch, view, &source)?;
    let Some((_, first)) = first_options(&events).remove(request) else { return Ok(false) };
    Ok(fold(events).last().is_some_and(|current| is_wider(&current.options, &first)))
}

/// The source of a request that counts.
pub(crate) fn source_of(
    store: &Store,
    batch: &Batch,
    group: &GroupId,
    request: &Cid,
) -> Result<Option<Cid>, StoreError> {
    store.get_after(batch, &SOURCES, &key(group, b's', &[request]))
}

/// The requests that count and have the source of this one, including those of removed subscriptions.
pub(crate) fn requests_of_same_source(
    store: &Store,
    group: &GroupId,
    request: &Cid,
) -> Result<Vec<Cid>, StoreError> {
    let Some(source) = source_of(store, &Batch::default(), group, request)? else { return Ok(Vec::new()) };
    let events = store.scan(&REQUESTS, &key(group, b'r', &[&source]), None, usize::MAX)?;
    Ok(events.into_iter().map(|(_, event)| event.request).collect())
}

/// `None` for links that no member may request. A `file:` link would publish a folder of each member.
pub(crate) fn source_of_link(link: &str) -> Option<Cid> {
    let mut url = check_link(link).ok()?;
    url.set_fragment(None);
    Some(Cid::of(Codec::Raw, url.as_str().as_bytes()))
}

pub(crate) fn sources(store: &Store, group: &GroupId) -> Result<BTreeSet<Cid>, StoreError> {
    let mut sources = BTreeSet::new();
    for page in store.pages(&SOURCES, &key(group, b's', &[]), PAGE) {
        sources.extend(page?.into_iter().map(|(_, source)| source));
    }
    Ok(sources)
}

/// The feeds that have changes of requests.
pub(crate) fn feeds_with_changes(store: &Store, group: &GroupId) -> Result<BTreeSet<FeedId>, StoreError> {
    let mut feeds = BTreeSet::new();
    for page in store.pages(&CHANGES, &key(group, b'c', &[]), PAGE) {
        for (_, Event { node, incarnation, .. }) in page? {
            feeds.insert(FeedId { group: *group, node, incarnation });
        }
    }
    Ok(feeds)
}

/// The sources whose requests have changes.
pub(crate) fn changed_sources(store: &Store, group: &GroupId) -> Result<BTreeSet<Cid>, StoreError> {
    let mut sources = BTreeSet::new();
    for page in store.pages(&CHANGES, &key(group, b'c', &[]), PAGE) {
        for (_, change) in page? {
            sources.extend(source_of(store, &Batch::default(), group, &change.request)?);
        }
    }
    Ok(sources)
}

pub(crate) fn record_request(
    store: &Store,
    (id, entry): (&Cid, &Entry),
    request: &Request,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let is_withdrawn =
        store.get_after(batch, &WITHDRAWALS, &withdrawal_key((&entry.group, &entry.node), id))?.is_some();
    if let Some(source) = source_of_link(&request.url).filter(|_| !is_withdrawn) {
        let event = Event::new(entry, *id, Action::Request(request.clone()));
        batch.put(&REQUESTS, &key(&entry.group, b'r', &[&source, id]), &event);
        batch.put(&SOURCES, &key(&entry.group, b's', &[id]), &source);
    }
    Ok(())
}

/// Keeps a request of this writer from being recorded later.
pub(crate) fn record_withdrawal(writer: (&GroupId, &NodeId), request: &Cid, batch: &mut Batch) {
    batch.put(&WITHDRAWALS, &withdrawal_key(writer, request), &true);
}

/// The writer of a request that counts.
pub(crate) fn requester(
    store: &Store,
    batch: &Batch,
    group: &GroupId,
    request: &Cid,
) -> Result<Option<NodeId>, StoreError> {
    let Some(source) = source_of(store, batch, group, request)? else { return Ok(None) };
    Ok(store.get_after(batch, &REQUESTS, &key(group, b'r', &[&source, request]))?.map(|event| event.node))
}

/// Returns the source of the request, if it counted.
pub(crate) fn forget_request(
    store: &Store,
    group: &GroupId,
    request: &Cid,
    batch: &mut Batch,
) -> Result<Option<Cid>, StoreError> {
    let source = source_of(store, batch, group, request)?;
    if let Some(source) = &source {
        batch.remove(&REQUESTS, &key(group, b'r', &[source, request]));
        batch.remove(&SOURCES, &key(group, b's', &[request]));
    }
    Ok(source)
}

pub(crate) fn record_change(entry: &Entry, change: &RequestChange, batch: &mut Batch) {
    let event = Event::new(entry, change.request, Action::Change(change.stand, change.options.clone()));
    batch.put(&CHANGES, &change_key(entry, &change.request), &event);
}

pub(crate) fn record_filter(entry: &Entry, filter: &RequestFilter, batch: &mut Batch) {
    let event = Event::new(entry, filter.request, Action::Filter(filter.change.clone()));
    batch.put(&CHANGES, &change_key(entry, &filter.request), &event);
}

/// Forgets a change of a request's options or filters.
pub(crate) fn forget_change(entry: &Entry, request: &Cid, batch: &mut Batch) {
    batch.remove(&CHANGES, &change_key(entry, request));
}

/// Removes the records of a group, including those of `apply::listings`.
pub(crate) fn forget(store: &Store, group: &GroupId, batch: &mut Batch) -> Result<(), StoreError> {
    for (key, _) in store.scan(&ANY, &group.to_bytes(), None, usize::MAX)? {
        batch.remove(&ANY, &key);
    }
    Ok(())
}

/// A key in this module's table. `kind` stands for the type of the row.
pub(crate) fn key(group: &GroupId, kind: u8, ids: &[&Cid]) -> Vec<u8> {
    group.to_bytes().into_iter().chain([kind]).chain(ids.iter().flat_map(|id| id.to_bytes())).collect()
}

fn withdrawal_key((group, writer): (&GroupId, &NodeId), request: &Cid) -> Vec<u8> {
    [&key(group, b'w', &[request])[..], writer.public_key()].concat()
}

fn change_key(entry: &Entry, request: &Cid) -> Vec<u8> {
    [key(&entry.group, b'c', &[request]), key_of(entry)].concat()
}

/// The requests for a source and the changes that count, in order.
fn events(store: &Store, batch: &Batch, view: &View, source: &Cid) -> Result<Vec<Event>, StoreError> {
    let mut events = Vec::new();
    for (_, request) in store.scan_after(batch, &REQUESTS, &key(&view.id, b'r', &[source]))? {
        for (_, change) in store.scan_after(batch, &CHANGES, &key(&view.id, b'c', &[&request.request]))? {
            // The writer of the named entry is the same on every node. The first requester of a link is not.
            let counts = change.node == request.node
                || !view.group.is_governed_at(&change.place())
                || view.group.is_from_admin(&change.place());
            events.extend(counts.then_some(change));
        }
        events.push(request);
    }
    sort(&mut events, |place| view.group.is_from_admin(place));
    Ok(events)
}

/// Sorts by the signed times. Clocks can be wrong, so an entry first moves behind its request and the earlier entries of its feed.
fn sort(events: &mut [Event], is_from_admin: impl Fn(&Place) -> bool) {
    let follow_requests = |events: &mut [Event]| {
        for index in 0..events.len() {
            let Event { request, action: Action::Request(_), at, .. } = events[index] else { continue };
            let is_its_change = |event: &&mut Event| event.request == request && event.is_change();
            events
                .iter_mut()
                .filter(is_its_change)
                .for_each(|change| change.at = change.at.max(at.plus_ms(1)));
        }
    };
    follow_requests(events);
    events.sort_by_key(Event::place);
    for index in 1..events.len() {
        let Event { node, incarnation, at, .. } = events[index - 1];
        if (events[index].node, events[index].incarnation) == (node, incarnation) {
            events[index].at = events[index].at.max(at.plus_ms(1));
        }
    }
    follow_requests(events);
    events.sort_by_cached_key(|event| {
        let is_change = event.is_change();
        (event.at, is_change, is_change && is_from_admin(&event.place()), event.place())
    });
}

/// The options with which requests were made, each with the index of the change that has them. A member that knows a subscription
/// names that one in its changes, so a later request has such options only if its writer knew no other.
fn first_options(events: &[Event]) -> BTreeMap<Cid, (usize, Options)> {
    let (mut unchanged, mut found) = (BTreeMap::new(), BTreeMap::new());
    for (index, event) in events.iter().enumerate() {
        match &event.action {
            Action::Request(request) => {
                unchanged.insert((event.request, event.node), (event.at, request.follow));
            }
            Action::Change(status, options) => {
                if let Some((requested_at, follow)) = unchanged.remove(&(event.request, event.node))
                    && (*status, options.follow) == (RequestStatus::Active, follow)
                    && event.at.ms_since(requested_at) <= FIRST_OPTIONS_MS
                {
                    found.insert(event.request, (index, in_effect(options.clone())));
                } else {
                    // A change after an edit may be meant to undo that edit.
                    unchanged.clear();
                }
            }
            Action::Filter(_) => {}
        }
    }
    found
}

/// Like any further subscriber, one that did not know the subscription adds only later or earlier videos. A date and a number
/// cannot be combined: without both limits, the group would download a whole source that nobody wants.
fn add_subscriber(options: &mut Options, wanted: &Options) {
    options.follow |= wanted.follow;
    let has_all_dates = wanted.since <= options.since;
    let has_all_newest = wanted.newest.is_none_or(|new| options.newest.is_some_and(|old| old <= new));
    if has_all_dates && has_all_newest {
        (options.since, options.newest) = (wanted.since, wanted.newest);
    }
}

fn fold(events: Vec<Event>) -> Vec<Subscription> {
    let first_options = first_options(&events);
    let mut all = Vec::<Subscription>::new();
    for (index, Event { request: id, at, node, action, .. }) in events.into_iter().enumerate() {
        let first = first_options.get(&id);
        match (action, all.last_mut()) {
            (Action::Change(..), Some(current)) if first.is_some_and(|(change, _)| *change == index) => {
                current.changed = Some((at, node));
            }
            (Action::Change(status, options), Some(current)) => {
                (current.status, current.options, current.changed) =
                    (status, in_effect(options), Some((at, node)));
            }
            (Action::Filter(FilterChange::Set(filters)), Some(current)) => current.filters = Some(filters),
            (Action::Filter(FilterChange::Take(video)), Some(current)) => _ = current.taken.insert(video),
            (Action::Change(..) | Action::Filter(_), None) => {}
            (Action::Request(request), Some(current)) if current.status != RequestStatus::Removed => {
                current.options.follow |= request.follow && current.changed.is_none();
                if let Some((_, wanted)) = first {
                    add_subscriber(&mut current.options, wanted);
                }
                current.requests.push(Requested { id, node, at });
            }
            (Action::Request(Request { url, follow, .. }), _) => all.push(Subscription {
                url,
                status: RequestStatus::Active,
                options: first.map_or_else(|| told_options(follow), |(_, options)| options.clone()),
                filters: None,
                taken: BTreeSet::new(),
                requests: vec![Requested { id, node, at }],
                changed: None,
            }),
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use RequestStatus::{Active, Paused, Removed};

    /// Each event is a writer, a time, the number of a request, and a status if it is a change. Returns the status and the number
    /// of requests of each subscription.
    fn folded(events: &[(u8, u64, u8, Option<RequestStatus>)]) -> Vec<(RequestStatus, usize)> {
        let event =
            |(seq, (writer, at, request, status)): (u64, &(u8, u64, u8, Option<RequestStatus>))| Event {
                request: Cid::of(Codec::DagCbor, &[*request]),
                at: Timestamp(*at),
                node: NodeId::from_public_key([*writer; 32]),
                incarnation: 1,
                seq,
                action: status
                    .map_or(Action::Request(Request { v: 1, url: String::new(), follow: true }), |status| {
                        Action::Change(status, Options::default())
                    }),
            };
        let mut events: Vec<_> = (0..).zip(events).map(event).collect();
        events.reverse();
        sort(&mut events, |_| false);
        fold(events).iter().map(|one| (one.status, one.requests.len())).collect()
    }

    #[test]
    fn requests_are_one_subscription_until_its_removal() {
        assert_eq!(folded(&[(1, 10, 1, None), (2, 20, 2, None), (3, 30, 2, Some(Paused))]), [(Paused, 2)]);
        assert_eq!(
            folded(&[(1, 10, 1, None), (3, 20, 1, Some(Removed)), (2, 30, 2, None)]),
            [(Removed, 1), (Active, 1)]
        );
    }

    fn limited(since: Option<u64>, newest: Option<u32>) -> Options {
        Options { since: since.map(Timestamp), newest, ..told_options(true) }
    }

    /// Each event is a writer, a time, the writer of its request, and options if it is a change.
    fn options_after(events: Vec<(u8, u64, u8, Option<Options>)>) -> Options {
        let mut all = Vec::new();
        for (seq, (writer, at, requester, options)) in (0..).zip(events) {
            let request = Action::Request(Request { v: 1, url: String::new(), follow: true });
            all.push(Event {
                request: Cid::of(Codec::DagCbor, &[requester]),
                at: Timestamp(at),
                node: NodeId::from_public_key([writer; 32]),
                incarnation: 1,
                seq,
                action: options.map_or(request, |options| Action::Change(Active, options)),
            });
        }
        sort(&mut all, |_| false);
        fold(all).remove(0).options
    }

    #[test]
    fn concurrent_subscribers_get_the_older_videos_that_either_wants() {
        for (narrow, wide) in [
            (limited(Some(9), None), limited(None, None)),
            (limited(Some(9), None), limited(Some(5), None)),
            (limited(None, Some(3)), limited(None, Some(4))),
        ] {
            for [requested, changed] in [[1, 2], [1, 15], [1, 30], [12, 15], [12, 30], [900_000, 900_001]] {
                let events = vec![
                    (1, 10, 1, None),
                    (1, 20, 1, Some(narrow.clone())),
                    (2, requested, 2, None),
                    (2, changed, 2, Some(wide.clone())),
                ];
                assert_eq!(options_after(events), wide, "{requested} {changed}");
            }
        }
    }

    #[test]
    fn only_an_edit_narrows_the_subscription_of_another_member() {
        let (all, new) = (limited(None, None), limited(Some(9), None));
        for (changes, expected) in [
            (vec![(2, 21, 2, Some(new.clone()))], &all),
            (vec![(2, 21, 1, Some(new.clone()))], &new),
            (vec![(2, 21 + FIRST_OPTIONS_MS, 2, Some(new.clone()))], &new),
            (vec![(2, 21, 1, Some(all.clone())), (1, 22, 1, Some(new.clone()))], &new),
            (vec![(2, 21, 2, Some(new.clone())), (2, 22, 2, Some(new.clone()))], &new),
        ] {
            let events = [vec![(1, 10, 1, None), (2, 20, 2, None)], changes].concat();
            assert_eq!(options_after(events.clone()), *expected, "{events:?}");
        }
    }

    #[test]
    fn no_subscriber_gets_a_whole_source_by_accident() {
        let newest = limited(None, Some(3));
        let known = vec![(1, 10, 1, None), (1, 11, 1, Some(newest.clone())), (2, 20, 2, None)];
        assert_eq!(options_after(known.clone()), newest);
        let with_date = [known, vec![(2, 21, 2, Some(limited(Some(9), None)))]].concat();
        assert_eq!(options_after(with_date), newest);
    }

    #[test]
    fn a_clock_that_was_ahead_does_not_reorder_a_feed() {
        assert_eq!(
            folded(&[(1, 900, 1, None), (1, 20, 1, Some(Removed)), (1, 30, 2, None)]),
            [(Removed, 1), (Active, 1)]
        );
    }

    #[test]
    fn other_nodes_cannot_request_local_folders() {
        for link in ["file:///srv/", " FILE:///srv/", "/srv/", "ytsearch:a"] {
            assert_eq!(source_of_link(link), None, "{link}");
        }
        assert_eq!(source_of_link("https://a.example/1#top"), source_of_link("https://a.example/1"));
        assert!(source_of_link("https://a.example/1").is_some());
    }
}
