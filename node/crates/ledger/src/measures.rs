//! Moderation measures in effect on this node against videos, creators, users and nodes. A decision of this node comes
//! first; otherwise enough trusted lists must agree. Admins who govern a group decide about its captures.
//!
//! The result is kept in memory because every video in a list needs it. It is recomputed from the stored measures.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    group::{GroupId, Role},
    moderation::{Action, Measure, Target, outcome},
};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{
        CAPTURES, CaptureRow, HIDDEN, HiddenRow, MEASURES, MeasureRow, PostRow, THRESHOLD, THRESHOLD_KEY,
        TRUST, VIDEOS, VideoRow, measure_key,
    },
};
use parking_lot::RwLock;

use crate::{
    group_measures::{AdminMeasure, GroupMeasures, decisive, wider_targets},
    groups::Groups,
    leftovers,
};

/// Stores a measure of another node, unless a later one is known.
pub fn record(store: &Store, node: NodeId, measure: &Measure, batch: &mut Batch) -> Result<(), StoreError> {
    let row = MeasureRow {
        node,
        at: measure.at,
        target: measure.target.clone(),
        action: measure.action,
        reason: measure.reason.clone(),
        by: None,
        told: true,
    };
    let key = measure_key(&row.target, &node);
    let known: Option<MeasureRow> = store.get_after(batch, &MEASURES, &key)?;
    if known.is_none_or(|known| (known.at, known.action) < (row.at, row.action)) {
        batch.put(&MEASURES, &key, &row);
    }
    Ok(())
}

/// Removes the measure of another node against the same target.
pub(crate) fn forget(node: NodeId, measure: &Measure, batch: &mut Batch) {
    batch.remove(&MEASURES, &measure_key(&measure.target, &node));
}

/// Default for the total weight of lists that must agree.
const DEFAULT_THRESHOLD: u32 = 2;

/// Measure in effect against one target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EffectiveMeasure {
    pub target: Target,
    /// Action against the target. [`Action::Lift`] means that this node cancels the measures of others.
    pub action: Action,
    /// Nodes whose measures led to this result, or only this node if it has its own measure.
    pub nodes: Vec<NodeId>,
    /// Name of the moderator, if it was one of this node.
    pub by: Option<String>,
    /// Reason given in the latest measure.
    pub reason: String,
    /// Time of the latest measure.
    pub at: Timestamp,
    /// Whether the measure is published to other nodes.
    pub told: bool,
    /// The group whose admin decided it.
    pub group: Option<GroupId>,
}

impl EffectiveMeasure {
    fn of_admin(group: GroupId, AdminMeasure { admin, measure }: AdminMeasure) -> Self {
        let Measure { at, target, action, reason, .. } = measure;
        Self { target, action, nodes: vec![admin], by: None, reason, at, told: true, group: Some(group) }
    }
}

/// Handle to the measures in effect. Cheap to clone.
#[derive(Debug, Clone)]
pub struct EffectiveMeasures {
    store: Store,
    me: NodeId,
    groups: Groups,
    admins: GroupMeasures,
    found: Arc<RwLock<BTreeMap<Target, EffectiveMeasure>>>,
    /// Number of changes so far.
    number: Arc<AtomicU64>,
}

impl EffectiveMeasures {
    /// Loads the measures from the database.
    pub fn open(store: Store, groups: Groups, me: NodeId) -> Result<Self, StoreError> {
        let admins = GroupMeasures::new(store.clone(), groups.clone());
        let standings = Self { store, me, groups, admins, found: Arc::default(), number: Arc::default() };
        standings.import_hidden()?;
        standings.refresh()?;
        Ok(standings)
    }

    /// Converts videos hidden by an earlier version into unpublished measures.
    fn import_hidden(&self) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        for (key, HiddenRow { at, by, reason }) in self.store.scan(&HIDDEN, b"", None, usize::MAX)? {
            let id = std::str::from_utf8(&key).ok().and_then(|id| id.parse().ok());
            if let Some(target) = id.map(Target::Video) {
                let (node, action, by) = (self.me, Action::Hide, Some(by));
                let row = MeasureRow { node, at, target, action, reason, by, told: false };
                batch.put(&MEASURES, &measure_key(&row.target, &node), &row);
            }
            batch.remove(&HIDDEN, &key);
        }
        self.store.write(batch)
    }

    /// The measures of the groups' admins.
    #[must_use]
    pub fn admins(&self) -> &GroupMeasures {
        &self.admins
    }

    /// Total weight of trusted lists that must agree on a measure.
    pub fn threshold(&self) -> Result<u32, StoreError> {
        Ok(self.store.get(&THRESHOLD, THRESHOLD_KEY)?.unwrap_or(DEFAULT_THRESHOLD))
    }

    /// Whether a video was taken down on this node, so that nobody may receive it.
    pub fn is_taken_down(&self, video: &VideoId) -> Result<bool, StoreError> {
        // This is called for each requested blob, and usually there are no measures.
        if self.is_empty() {
            return Ok(false);
        }
        let Some(row) = self.store.get(&VIDEOS, video.as_str().as_bytes())? else { return Ok(false) };
        Ok(self.of_video(&row)?.is_some_and(|measure| measure.action == Action::TakeDown))
    }

    /// Whether the admins of all groups of a video's shown capture have taken it down.
    pub fn is_taken_down_by_admins(&self, video: &VideoRow) -> Result<bool, StoreError> {
        if !self.admins.any_binding() {
            return Ok(false);
        }
        let shown = self.shown(video)?.filter(|row| !row.groups.is_empty());
        Ok(shown.is_some_and(|row| self.open_groups(video, &row, Action::TakeDown).is_empty()))
    }

    /// Recomputes all measures. Returns the targets whose measure changed.
    pub fn refresh(&self) -> Result<Vec<Target>, StoreError> {
        let threshold = self.threshold()?;
        let trust: BTreeMap<Vec<u8>, _> =
            self.store.scan(&TRUST, b"", None, usize::MAX)?.into_iter().collect();
        let weight = |node: &NodeId| trust.get(node.public_key().as_slice()).map_or(0, |row| row.weight);
        let mut reports: BTreeMap<Target, Vec<MeasureRow>> = BTreeMap::new();
        for (_, row) in self.store.scan(&MEASURES, b"", None, usize::MAX)? {
            if row.node == self.me || weight(&row.node) > 0 {
                reports.entry(row.target.clone()).or_default().push(row);
            }
        }
        let new: BTreeMap<_, _> = reports
            .into_iter()
            .filter_map(|(target, rows)| Some((target, self.standing(rows, weight, threshold)?)))
            .collect();
        let by_admins = self.admins.refresh()?;
        let mut found = self.found.write();
        let old = std::mem::replace(&mut *found, new);
        let targets = old.keys().chain(found.keys());
        let changed: std::collections::BTreeSet<_> = targets
            .filter(|target| old.get(*target) != found.get(*target))
            .cloned()
            .chain(by_admins)
            .collect();
        if !changed.is_empty() {
            self.number.fetch_add(1, Ordering::Relaxed);
        }
        Ok(changed.into_iter().collect())
    }

    /// Number that changes whenever a measure changes.
    #[must_use]
    pub fn number(&self) -> u64 {
        self.number.load(Ordering::Relaxed)
    }

    fn standing(
        &self,
        mut rows: Vec<MeasureRow>,
        weight: impl Fn(&NodeId) -> u32,
        threshold: u32,
    ) -> Option<EffectiveMeasure> {
        let of = |row: &MeasureRow, action: Action, nodes: Vec<NodeId>| EffectiveMeasure {
            target: row.target.clone(),
            action,
            nodes,
            by: row.by.clone(),
            reason: row.reason.clone(),
            at: row.at,
            told: row.told,
            group: None,
        };
        if let Some(own) = rows.iter().find(|row| row.node == self.me) {
            return Some(of(own, own.action, vec![self.me]));
        }
        // Other nodes cannot hide this node and its users here.
        if rows.first()?.target == Target::Node(self.me) {
            return None;
        }
        let action = outcome(rows.iter().map(|row| (row.action, weight(&row.node))), threshold);
        rows.retain(|row| row.action >= action);
        let last = rows.iter().max_by_key(|row| (row.at, row.node))?;
        (action > Action::Lift).then(|| of(last, action, rows.iter().map(|row| row.node).collect()))
    }

    /// Whether there are no measures at all.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.found.read().is_empty() && !self.admins.any_binding()
    }

    /// All measures in effect.
    #[must_use]
    pub fn all(&self) -> Vec<EffectiveMeasure> {
        let mut all: Vec<_> = self.found.read().values().cloned().collect();
        let of_others = self.admins.binding().into_iter().filter(|(_, found)| found.admin != self.me);
        let of_others = of_others.map(|(group, found)| EffectiveMeasure::of_admin(group, found));
        all.extend(of_others.filter(|measure| !self.is_lifted_since(&measure.target, measure.at)));
        all
    }

    /// Measure against exactly this target.
    #[must_use]
    pub fn of(&self, target: &Target) -> Option<EffectiveMeasure> {
        self.found.read().get(target).cloned()
    }

    /// Whether a target is hidden or taken down. Without a measure of its own, a further recording has that of its site's ID.
    #[must_use]
    pub fn is_blocked(&self, target: &Target) -> bool {
        let of_site = || match target {
            Target::Video(id) => self.of(&Target::Video(id.recorded_under()?)),
            Target::Creator { .. } | Target::Person(_) | Target::Node(_) => None,
        };
        self.of(target).or_else(of_site).is_some_and(|measure| measure.action > Action::Lift)
    }

    /// Measure in effect for a video: the stronger of the local one, and the one of the admins of all groups that have the shown
    /// capture. A leftover has the strongest one of the groups that it has left.
    pub fn of_video(&self, video: &VideoRow) -> Result<Option<EffectiveMeasure>, StoreError> {
        if self.is_empty() {
            return Ok(None);
        }
        let capture = self.shown(video)?;
        let local = self.local(video, capture.as_ref());
        let (groups, former) = match video.capture.as_ref().zip(capture.as_ref()) {
            Some(shown) => (
                leftovers::deciding_groups(&self.store, &self.groups, shown)?,
                leftovers::former_groups(&self.store, &Batch::default(), &self.groups, shown)?,
            ),
            None => (video.groups.clone(), Vec::new()),
        };
        let maker = capture.as_ref().map(|row| row.by.unwrap_or(self.me));
        let action = |measure: &Option<EffectiveMeasure>| measure.as_ref().map(|measure| measure.action);
        let of_admins =
            groups.iter().map(|group| self.binding(group, video, maker)).min_by_key(action).flatten();
        let of_former = former.iter().filter_map(|(group, _)| self.binding(group, video, maker));
        let of_admins = of_admins.or(of_former.max_by_key(|measure| measure.action));
        let is_overruled = action(&of_admins) < action(&local)
            && local.as_ref().is_some_and(|measure| self.speaks_for(&groups, measure));
        Ok(if is_overruled || action(&of_admins) > action(&local) { of_admins } else { local })
    }

    /// The groups of a capture whose admins have not decided `closing` or a stronger action against it. A rejection or a missing
    /// approval counts as hiding, and can leave the capture to the local group.
    #[must_use]
    pub fn open_groups(&self, video: &VideoRow, capture: &CaptureRow, closing: Action) -> Vec<GroupId> {
        let maker = Some(capture.by.unwrap_or(self.me));
        let is_open =
            |group: &GroupId| self.binding(group, video, maker).is_none_or(|found| found.action < closing);
        let open = capture.groups.iter().copied().filter(is_open);
        open.filter_map(|group| match video.exclusion(&group).filter(|_| closing == Action::Hide) {
            Some(exclusion) => (exclusion.stays_at_home && capture.by.is_none()).then(|| self.groups.local()),
            None => Some(group),
        })
        .collect()
    }

    fn shown(&self, video: &VideoRow) -> Result<Option<CaptureRow>, StoreError> {
        video.capture.map_or(Ok(None), |capture| self.store.get(&CAPTURES, &capture.to_bytes()))
    }

    /// The measure of this node or of its trusted lists. No list overrules this node's decision about the video itself.
    fn local(&self, video: &VideoRow, shown: Option<&CaptureRow>) -> Option<EffectiveMeasure> {
        let itself = self.of(&Target::Video(video.id.clone()));
        let is_own = itself.as_ref().is_some_and(|one| one.nodes == [self.me]);
        let targets = wider_targets(video, shown.map(|row| row.by.unwrap_or(self.me)));
        let wider =
            targets.filter_map(|target| self.of(&target)).filter(|one| !is_own || one.nodes == [self.me]);
        decisive(itself, wider, |one| (one.at, one.action))
    }

    /// The measure of a group's admins that applies on this node.
    fn binding(&self, group: &GroupId, video: &VideoRow, maker: Option<NodeId>) -> Option<EffectiveMeasure> {
        if !self.admins.is_binding(group) {
            return None;
        }
        let measure = EffectiveMeasure::of_admin(*group, self.admins.of_capture(group, video, maker)?);
        let targets = [&measure.target, &Target::Video(video.id.clone())];
        let is_exempt = targets.into_iter().any(|target| self.is_lifted_since(target, measure.at));
        (!is_exempt).then_some(measure)
    }

    /// Whether a moderator of this node has made an exception from an admin's measure.
    fn is_lifted_since(&self, target: &Target, at: Timestamp) -> bool {
        self.of(target).is_some_and(|own| own.action == Action::Lift && own.at > at)
    }

    /// Whether this node published a measure as an admin of all these groups. Another admin can then lift it here too.
    fn speaks_for(&self, groups: &[GroupId], measure: &EffectiveMeasure) -> bool {
        let latest = self.admins.against(&measure.target);
        let has_it = |group: &GroupId| {
            self.groups.role(group) == Some(Role::Admin)
                && self.admins.is_binding(group)
                && latest.get(group).is_some_and(|latest| latest.measure.at >= measure.at)
        };
        measure.told && measure.nodes == [self.me] && !groups.is_empty() && groups.iter().all(has_it)
    }

    /// Measure in effect for a comment or danmaku, through its author or their node.
    #[must_use]
    pub fn of_post(&self, post: &PostRow) -> Option<EffectiveMeasure> {
        self.strongest([Target::Person(post.who), Target::Node(post.home)])
    }

    /// Measure in effect against a user.
    #[must_use]
    pub fn of_person(&self, user: &NodeId) -> Option<EffectiveMeasure> {
        self.strongest([Target::Person(*user)])
    }

    fn strongest(&self, targets: impl IntoIterator<Item = Target>) -> Option<EffectiveMeasure> {
        let standings = targets.into_iter().filter_map(|target| self.of(&target));
        standings.filter(|standing| standing.action > Action::Lift).max_by_key(|standing| standing.action)
    }
}
