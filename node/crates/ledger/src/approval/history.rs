//! Reads from the facts of a group which rules it had at which time, and when its admins were appointed.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use horahora_protocol::{
    NodeId, Timestamp,
    approval::Rules,
    belonging::{History, Period},
    charter::Clause,
    entry::decode_accepted,
    feed::FeedId,
    group::{Fact, Place, Role},
};
use horahora_storage::{
    db::{Store, StoreError},
    tables::{ENTRIES, entry_key},
};

use crate::groups::View;

#[derive(Debug, Clone, Copy)]
enum Change<'a> {
    Rules(&'a Rules),
    Governed(bool),
    /// Whether a node is a member from now on.
    Member(NodeId, bool),
}

/// The signed time at which each node was first made an admin. The founder has none.
pub(crate) type Appointments = BTreeMap<NodeId, Timestamp>;

#[derive(Debug)]
pub(super) struct Timeline {
    pub(super) history: Arc<History>,
    pub(super) appointments: Appointments,
}

pub(super) fn read(store: &Store, view: &View) -> Result<Timeline, StoreError> {
    Ok(Timeline { history: Arc::new(periods(store, view)?), appointments: appointments(store, view)? })
}

pub(crate) fn appointments(store: &Store, view: &View) -> Result<Appointments, StoreError> {
    let mut all = Appointments::new();
    for (place, fact) in view.facts() {
        if let Fact::Rule { node, role: Some(Role::Admin), .. } = fact
            && *node != view.founder()
            && view.group.is_from_admin(place)
            && let Some(at) = time_of(store, view, place)?
        {
            let first = all.entry(*node).or_insert(at);
            *first = at.min(*first);
        }
    }
    Ok(all)
}

fn periods(store: &Store, view: &View) -> Result<History, StoreError> {
    let changes = changes(store, view)?;
    let defaults = Rules::default();
    let (mut rules, mut is_governed) = (&defaults, false);
    let mut members = BTreeSet::from([view.founder()]);
    let mut periods = vec![Period::FIRST];
    let mut was_alone = true;
    for (since, change) in changes {
        match change {
            Change::Rules(new) => rules = new,
            Change::Governed(new) => is_governed = new,
            Change::Member(node, true) => _ = members.insert(node),
            Change::Member(node, false) => _ = members.remove(&node),
        }
        // A member whose clock is behind must not judge in the time before any member had joined.
        if was_alone && members.len() > 1 {
            was_alone = false;
            periods.iter_mut().for_each(|period| period.is_governed = is_governed);
        }
        periods.push(period(since, rules, members.len(), is_governed));
    }
    // The fold has the last word, because concurrent changes and wrong clocks can leave these apart.
    let group = &view.group;
    let count = group.members.values().filter(|member| member.role >= Role::Member).count();
    if let Some(last) = periods.last_mut() {
        *last = period(last.since, &group.rules, count, group.is_governed());
    }
    periods.dedup_by(|later, earlier| Period { since: earlier.since, ..*later } == *earlier);
    Ok(History(periods))
}

fn period(since: Timestamp, rules: &Rules, members: usize, is_governed: bool) -> Period {
    Period { since, approve: rules.approve, show: rules.show, needed: rules.needed(members), is_governed }
}

/// The changes that count, the earliest first.
fn changes<'a>(store: &Store, view: &'a View) -> Result<Vec<(Timestamp, Change<'a>)>, StoreError> {
    let (mut rules, mut charters, mut all) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
    for (place, fact) in view.facts() {
        let Some(at) = time_of(store, view, place)? else { continue };
        match fact {
            Fact::Admit { invite, node, role, .. } if view.used(invite, node).1 => {
                all.push((at, Change::Member(*node, *role >= Role::Member)));
            }
            Fact::Leave => all.push((at, Change::Member(place.node, false))),
            _ if !view.group.is_from_admin(place) => {}
            Fact::Rule { node, role, .. } => {
                all.push((at, Change::Member(*node, *role >= Some(Role::Member))))
            }
            // Among concurrent changes, the one in effect counts, or else the strictest.
            Fact::Rules { number, rules: new } => {
                let is_current = (*number, new) == (view.group.rules_number, &view.group.rules);
                let rank = (is_current, new.show, new.approve, new.further);
                rules.insert((*number, rank), (at, Change::Rules(new)));
            }
            Fact::Charter(Clause::Govern { number, admins_decide, .. }) => {
                charters.insert((*number, *admins_decide), (at, Change::Governed(*admins_decide)));
            }
            _ => {}
        }
    }
    all.extend(in_order(rules).chain(in_order(charters)));
    all.sort_by_key(|(at, _)| *at);
    Ok(all)
}

/// The change with the highest rank for each number. None precedes that of a lower number, whatever the clocks showed.
fn in_order<Rank>(
    changes: BTreeMap<(u32, Rank), (Timestamp, Change<'_>)>,
) -> impl Iterator<Item = (Timestamp, Change<'_>)> {
    let mut by_number = BTreeMap::new();
    for ((number, _), change) in changes {
        by_number.insert(number, change);
    }
    by_number.into_values().scan(Timestamp::default(), |latest, (at, change)| {
        *latest = at.max(*latest);
        Some((*latest, change))
    })
}

pub(super) fn time_of(store: &Store, view: &View, place: &Place) -> Result<Option<Timestamp>, StoreError> {
    let feed = FeedId { group: view.id, node: place.node, incarnation: place.incarnation };
    let blocks = store.get(&ENTRIES, &entry_key(&feed, place.seq))?;
    Ok(blocks.and_then(|blocks| decode_accepted(&blocks.entry)).map(|entry| entry.at))
}
