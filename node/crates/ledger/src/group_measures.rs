//! The measures of each group's admins. They depend only on the group's entries, so all its readers get the same result.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::{
    NodeId, Timestamp,
    entry::Entry,
    group::GroupId,
    moderation::{Action, Measure, Target},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{VideoRow, entry_of},
};
use parking_lot::RwLock;

use crate::{
    approval::appointments,
    groups::{Groups, View, key_of, place},
};

/// The measures of members, under the keys of their entries.
const GROUP_MEASURES: Table<Measure> = Table::named("group_measures");
/// Groups whose takedowns this node ignores, under [`opt_out_key`].
const OPT_OUTS: Table<bool> = Table::named("meta");

/// The latest measure of a group's admins against one target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AdminMeasure {
    pub admin: NodeId,
    pub measure: Measure,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct OfGroup {
    /// Whether the admins govern, and this node has not opted out.
    is_binding: bool,
    latest: BTreeMap<Target, AdminMeasure>,
}

/// Handle to the measures of admins. Cheap to clone.
#[derive(Debug, Clone)]
pub struct GroupMeasures {
    store: Store,
    groups: Groups,
    /// Only groups whose admins have published a measure.
    found: Arc<RwLock<BTreeMap<GroupId, OfGroup>>>,
}

impl GroupMeasures {
    pub(crate) fn new(store: Store, groups: Groups) -> Self {
        Self { store, groups, found: Arc::default() }
    }

    /// Whether the admins of any group have published a measure that binds this node.
    #[must_use]
    pub fn any_binding(&self) -> bool {
        self.found.read().values().any(|group| group.is_binding)
    }

    /// Whether the measures of a group's admins apply on this node. False if there are none.
    #[must_use]
    pub fn is_binding(&self, group: &GroupId) -> bool {
        self.found.read().get(group).is_some_and(|group| group.is_binding)
    }

    /// The latest measure against exactly this target in each group. It may lift an earlier one.
    #[must_use]
    pub fn against(&self, target: &Target) -> BTreeMap<GroupId, AdminMeasure> {
        let found = self.found.read();
        found.iter().filter_map(|(id, group)| Some((*id, group.latest.get(target)?.clone()))).collect()
    }

    /// The hides and takedowns that bind this node.
    #[must_use]
    pub fn binding(&self) -> Vec<(GroupId, AdminMeasure)> {
        let mut all = Vec::new();
        for (id, group) in self.found.read().iter().filter(|(_, group)| group.is_binding) {
            let active = group.latest.values().filter(|latest| latest.measure.action > Action::Lift);
            all.extend(active.map(|latest| (*id, latest.clone())));
        }
        all
    }

    /// The hides and takedowns of a group's admins since a time, whether or not they bind this node.
    #[must_use]
    pub fn since(&self, group: &GroupId, time: Timestamp) -> Vec<AdminMeasure> {
        let found = self.found.read();
        let all = found.get(group).into_iter().flat_map(|group| group.latest.values());
        all.filter(|one| one.measure.action > Action::Lift && one.measure.at >= time).cloned().collect()
    }

    /// The hide or takedown of a group's capture that `maker` made.
    #[must_use]
    pub fn of_capture(
        &self,
        group: &GroupId,
        video: &VideoRow,
        maker: Option<NodeId>,
    ) -> Option<AdminMeasure> {
        let found = self.found.read();
        let latest = &found.get(group)?.latest;
        let itself = latest.get(&Target::Video(video.id.clone()));
        let wider = wider_targets(video, maker).filter_map(|target| latest.get(&target));
        decisive(itself, wider, |one| (one.measure.at, one.measure.action)).cloned()
    }

    /// Whether this node ignores the measures of a group's admins.
    pub fn has_opted_out(&self, group: &GroupId) -> Result<bool, StoreError> {
        Ok(self.store.get(&OPT_OUTS, &opt_out_key(group))?.unwrap_or(false))
    }

    /// Records the choice of this node's admin. It takes effect with the next refresh.
    pub fn set_opted_out(&self, group: &GroupId, has_opted_out: bool) -> Result<(), StoreError> {
        self.store.put(&OPT_OUTS, &opt_out_key(group), &has_opted_out)
    }

    /// Recomputes the measures. Returns the targets whose measure changed.
    pub(crate) fn refresh(&self) -> Result<Vec<Target>, StoreError> {
        let mut new = BTreeMap::new();
        for view in self.groups.all() {
            let latest = self.latest_in(&view)?;
            if !latest.is_empty() {
                let is_binding = view.group.is_governed() && !self.has_opted_out(&view.id)?;
                new.insert(view.id, OfGroup { is_binding, latest });
            }
        }
        let mut found = self.found.write();
        let changed = differences(&found, &new).chain(differences(&new, &found)).collect();
        *found = new;
        Ok(changed)
    }

    fn latest_in(&self, view: &View) -> Result<BTreeMap<Target, AdminMeasure>, StoreError> {
        let mut all = Vec::new();
        for (key, measure) in self.store.scan(&GROUP_MEASURES, &view.id.to_bytes(), None, usize::MAX)? {
            let written = entry_of(&key).map(|(feed, seq)| place(&feed, seq));
            let by_admin = written.filter(|place| view.group.is_from_admin(place));
            all.extend(by_admin.map(|place| AdminMeasure { admin: place.node, measure }));
        }
        if all.is_empty() {
            return Ok(BTreeMap::new());
        }
        let appointed = appointments(&self.store, view)?;
        Ok(latest(all, |one| appointed.get(&one.admin).is_some_and(|since| one.measure.at < *since)))
    }
}

/// The targets besides the video itself whose measures affect a capture: its creator, its maker, and a recording's ID on its site.
pub(crate) fn wider_targets(video: &VideoRow, maker: Option<NodeId>) -> impl Iterator<Item = Target> {
    let creator = video.creator_id.clone().map(|id| Target::Creator { site: video.id.site().to_owned(), id });
    creator.into_iter().chain(maker.map(Target::Node)).chain(video.id.recorded_under().map(Target::Video))
}

/// The hide or takedown that applies to a video. Its own measure is an exception only from earlier wider ones, because the end of
/// a short hide also stays stored.
pub(crate) fn decisive<T>(
    itself: Option<T>,
    wider: impl Iterator<Item = T>,
    time_and_action: impl Fn(&T) -> (Timestamp, Action),
) -> Option<T> {
    let since = itself.as_ref().map(|one| time_and_action(one).0);
    let all = wider.filter(|one| Some(time_and_action(one).0) > since).chain(itself);
    all.filter(|one| time_and_action(one).1 > Action::Lift).max_by_key(|one| time_and_action(one).1)
}

pub(crate) fn record(entry: &Entry, measure: &Measure, batch: &mut Batch) {
    batch.put(&GROUP_MEASURES, &key_of(entry), measure);
}

pub(crate) fn undo(entry: &Entry, batch: &mut Batch) {
    batch.remove(&GROUP_MEASURES, &key_of(entry));
}

pub(crate) fn forget(store: &Store, group: &GroupId, batch: &mut Batch) -> Result<(), StoreError> {
    for (key, _) in store.scan(&GROUP_MEASURES, &group.to_bytes(), None, usize::MAX)? {
        batch.remove(&GROUP_MEASURES, &key);
    }
    batch.remove(&OPT_OUTS, &opt_out_key(group));
    Ok(())
}

/// The latest measure against each target, and of equally late ones the stronger. One from before a promotion counts only
/// if it is its writer's last, and strengthens the measure, because a promotion must not show a video.
fn latest(
    mut all: Vec<AdminMeasure>,
    is_before_promotion: impl Fn(&AdminMeasure) -> bool,
) -> BTreeMap<Target, AdminMeasure> {
    let order = |one: &AdminMeasure| -> (Timestamp, Action, NodeId) {
        (one.measure.at, one.measure.action, one.admin)
    };
    all.sort_by_key(order);
    let last_words: BTreeMap<_, _> = all.iter().map(|one| ((one.admin, &one.measure.target), one)).collect();
    let mut latest = BTreeMap::<Target, AdminMeasure>::new();
    for one in &all {
        let Measure { target, action, .. } = &one.measure;
        let strengthens = *action > latest.get(target).map_or(Action::Lift, |earlier| earlier.measure.action);
        if !is_before_promotion(one) || (strengthens && last_words[&(one.admin, target)] == one) {
            latest.insert(target.clone(), one.clone());
        }
    }
    latest
}

/// The targets in `one` whose measure is different in `other`.
fn differences<'a>(
    one: &'a BTreeMap<GroupId, OfGroup>,
    other: &'a BTreeMap<GroupId, OfGroup>,
) -> impl Iterator<Item = Target> + 'a {
    one.iter().flat_map(move |(id, group)| {
        let same = other.get(id).filter(|other| other.is_binding == group.is_binding);
        let differs = move |(target, latest): &(&Target, &AdminMeasure)| {
            same.and_then(|same| same.latest.get(*target)) != Some(*latest)
        };
        group.latest.iter().filter(differs).map(|(target, _)| target.clone())
    })
}

fn opt_out_key(group: &GroupId) -> Vec<u8> {
    format!("ignores_takedowns/{group}").into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_video_is_an_exception_only_from_earlier_measures() {
        let measure = |at: u64, action: Action| (Timestamp(at), action);
        let of_creator = measure(5, Action::TakeDown);
        for (itself, expected) in [
            (None, Some(Action::TakeDown)),
            (Some(measure(4, Action::Lift)), Some(Action::TakeDown)),
            (Some(measure(4, Action::Hide)), Some(Action::TakeDown)),
            (Some(measure(6, Action::Hide)), Some(Action::Hide)),
            (Some(measure(6, Action::Lift)), None),
        ] {
            let found = decisive(itself, std::iter::once(of_creator), |one| *one);
            assert_eq!(found.map(|(_, action)| action), expected, "{itself:?}");
        }
    }

    /// The action that remains of the measures against one video. The node 9 wrote its own before its promotion.
    fn remaining(measures: &[(u8, u64, Action)]) -> Option<Action> {
        let target = Target::Video("niconico:sm9".parse().unwrap());
        let measure = |&(admin, at, action): &(u8, u64, Action)| AdminMeasure {
            admin: NodeId::from_public_key([admin; 32]),
            measure: Measure {
                v: 1,
                at: Timestamp(at),
                target: target.clone(),
                action,
                reason: String::new(),
            },
        };
        let promoted = NodeId::from_public_key([9; 32]);
        let found = latest(measures.iter().map(measure).collect(), |one| one.admin == promoted);
        found.get(&target).map(|one| one.measure.action)
    }

    #[test]
    fn measures_from_before_a_promotion_only_strengthen() {
        use Action::{Hide, Lift, TakeDown};
        for (measures, expected) in [
            (&[(9, 1, TakeDown)][..], Some(TakeDown)),
            (&[(9, 1, TakeDown), (9, 2, Lift)], None),
            (&[(9, 1, TakeDown), (1, 2, Lift)], Some(Lift)),
            (&[(1, 1, TakeDown), (9, 2, Lift)], Some(TakeDown)),
            (&[(1, 1, TakeDown), (9, 2, Hide)], Some(TakeDown)),
            (&[(1, 1, Lift), (9, 2, Hide)], Some(Hide)),
        ] {
            assert_eq!(remaining(measures), expected, "{measures:?}");
        }
    }

    #[test]
    fn latest_measure_counts_in_any_order() {
        for (one, other, expected) in [
            ((1, 5, Action::TakeDown), (2, 6, Action::Lift), Action::Lift),
            ((1, 7, Action::Hide), (2, 6, Action::TakeDown), Action::Hide),
            ((1, 5, Action::TakeDown), (2, 5, Action::Lift), Action::TakeDown),
        ] {
            for order in [[one, other], [other, one]] {
                assert_eq!(remaining(&order), Some(expected), "{order:?}");
            }
        }
    }
}
