//! Counts the copies that each member still has to make. All members have the same reports, so senders and receivers get the same
//! figures without further messages.

use std::{collections::BTreeMap, time::Duration};

use horahora_ledger::{catalogue::Catalogue, events::Event, group_mirrors};
use horahora_protocol::{
    NodeId,
    group::GroupId,
    placement::{Placing, take},
};
use horahora_storage::{
    db::{Batch, StoreError, Table},
    tables::{VIDEOS, VideoRow},
};
use horahora_system::{
    clock::{self, DAY_MS},
    tasks::spawn_blocking,
};
use tokio::time::sleep;

use super::{
    Mirror, PAGE,
    pace::{Pace, TimeLeft, scale},
    stored::count_unmirrored,
};

const PACES: Table<Vec<(NodeId, Pace)>> = Table::named("meta");
const PACES_KEY: &[u8] = b"copy_paces";
/// Limits of the time between two counts.
const MIN_INTERVAL_MS: u64 = 3_000;
const MAX_INTERVAL_MS: u64 = 10 * 60_000;
/// Minimum pause as a multiple of the duration of the last count, which reads all videos.
const PAUSE_FACTOR: u64 = 100;
/// Remaining time from which carrying a disk is worth the effort.
const WEEKS_MS: u64 = 14 * DAY_MS;

/// The copies that one member still has to make, as far as its disk space allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Remaining {
    pub node: NodeId,
    pub videos: u64,
    pub bytes: u64,
    /// `None` without recent progress.
    pub time: Option<TimeLeft>,
}

impl Remaining {
    #[must_use]
    pub fn takes_weeks(&self) -> bool {
        self.time.is_some_and(|time| time.ms >= WEEKS_MS)
    }
}

/// Published sizes count an original and its segments twice. Only a node with a copy knows the real size.
#[derive(Debug, Clone, Copy, Default)]
struct Sizes {
    published: u64,
    /// The part of `published` that this node stores.
    known: u64,
    /// The real size of that part.
    real: u64,
}

impl Sizes {
    fn add(&mut self, other: Self) {
        self.published = self.published.saturating_add(other.published);
        self.known = self.known.saturating_add(other.known);
        self.real = self.real.saturating_add(other.real);
    }

    /// The real size, if the unknown part is like the known part of `archive`.
    fn estimate(self, archive: Self) -> u64 {
        self.real.saturating_add(scale(
            self.published.saturating_sub(self.known),
            archive.real,
            archive.known,
        ))
    }
}

#[derive(Debug, Default)]
struct Count {
    /// The number and the size of the videos that each member lacks.
    missing: BTreeMap<NodeId, (u64, Sizes)>,
    /// The published size of the videos that each member has copied from others.
    copied: BTreeMap<NodeId, u64>,
    archive: Sizes,
    /// The size of the copies that this node has to make, for each group and by whether they are mirrored.
    owed: BTreeMap<(GroupId, bool), u64>,
    /// The downloads of other members that had ended, and were not counted, when this count began.
    uncounted: BTreeMap<GroupId, u64>,
}

/// Keeps [`Mirror::remaining`] current.
pub(super) async fn run(mirror: Mirror) {
    let (deps, copies) = (&mirror.deps, mirror.deps.catalogue.copies());
    let (mut own, mut others, mut entries) =
        (copies.own_changed(), copies.others_changed(), deps.feeds.moved());
    let mut budgets = deps.catalogue.budgets.changed();
    let mut paces = deps.store.get(&PACES, PACES_KEY).ok().flatten().unwrap_or_default();
    loop {
        let (counted, begun) = (mirror.clone(), clock::steady());
        match spawn_blocking(move || Count::of(&counted)).await {
            Ok(Ok(count)) => {
                count.reserve(&mirror);
                let (remaining, mut batch) = (count.estimate(&mut paces), Batch::default());
                batch.put(&PACES, PACES_KEY, &paces);
                deps.store.defer(batch);
                if std::mem::replace(&mut *mirror.remaining.lock(), remaining.clone()) != remaining {
                    deps.catalogue.events.emit(Event::Copies(None));
                }
            }
            Ok(Err(error)) => tracing::error!("could not count the remaining copies: {error}"),
            Err(_) => {}
        }
        let pause_ms =
            (clock::steady().ms_since(begun) * PAUSE_FACTOR).clamp(MIN_INTERVAL_MS, MAX_INTERVAL_MS);
        sleep(Duration::from_millis(pause_ms)).await;
        tokio::select! {
            () = sleep(Duration::from_millis(MAX_INTERVAL_MS - pause_ms)) => {}
            _ = own.changed() => {}
            _ = others.changed() => {}
            _ = entries.changed() => {}
            _ = budgets.changed() => {}
        }
    }
}

impl Count {
    fn of(mirror: &Mirror) -> Result<Self, StoreError> {
        let (catalogue, snapshot, mut count) = (&mirror.deps.catalogue, mirror.snapshot(), Self::default());
        for view in mirror.deps.groups.all() {
            count.uncounted.insert(view.id, catalogue.budgets.reserved(&view.id).uncounted);
        }
        count_unmirrored(mirror)?;
        let views = mirror.deps.groups.all().into_iter();
        let mut groups: Vec<_> = views
            .filter(|view| view.group.members.len() > 1 && mirror.keeps(view))
            .map(|view| (snapshot.members(&view.id).to_vec(), view))
            .collect();
        if groups.is_empty() {
            return Ok(count);
        }
        for page in catalogue.store.pages(&VIDEOS, b"", PAGE) {
            for (_, video) in page? {
                let (sizes, mut takers) = (count.add_copies(catalogue, &video)?, BTreeMap::new());
                for (members, view) in &mut groups {
                    let copies = catalogue.copies_of(&view.group.rules, &video)?;
                    let places = mirror.places(view, &video, copies, &snapshot, |placing| {
                        // Space is used up by the real size.
                        let bytes = scale(placing.bytes, sizes.estimate(count.archive), sizes.published);
                        take(members, &Placing { bytes, ..*placing })
                    })?;
                    if places.chosen.contains(&mirror.deps.me) {
                        let key = (view.id, group_mirrors::is_mirrored(catalogue, &view.id, &video)?);
                        let bytes = scale(places.size, sizes.estimate(count.archive), sizes.published);
                        let owed = count.owed.entry(key).or_default();
                        *owed = owed.saturating_add(bytes);
                    }
                    takers.extend(places.chosen.into_iter().map(|node| (node, places.size)));
                }
                for (node, published) in takers {
                    let [known, real] =
                        [sizes.known, sizes.real].map(|all| scale(all, published, sizes.published));
                    let (videos, missing) = count.missing.entry(node).or_default();
                    *videos += 1;
                    missing.add(Sizes { published, known, real });
                }
            }
        }
        Ok(count)
    }

    /// Keeps downloads from taking the space of the copies that this node has to make.
    fn reserve(&self, mirror: &Mirror) {
        for view in mirror.deps.groups.all() {
            let owed = |is_mirrored| self.owed.get(&(view.id, is_mirrored)).copied().unwrap_or(0);
            mirror.deps.catalogue.budgets.reserve(view.id, |reserved| {
                (reserved.owed, reserved.owed_mirrored) = (owed(false), owed(true));
                reserved.uncounted -= self.uncounted.get(&view.id).copied().unwrap_or(0);
            });
        }
    }

    /// Counts the existing copies of a video, and returns its size.
    fn add_copies(&mut self, catalogue: &Catalogue, video: &VideoRow) -> Result<Sizes, StoreError> {
        let mut sizes = Sizes::default();
        for version in catalogue.captures.versions(video)? {
            let (mut holders, published) = (catalogue.reported_holders(&version), version.bytes);
            if catalogue.holdings.is_stored(&version)? {
                holders.push(catalogue.me());
                sizes.add(Sizes { published, known: published, real: catalogue.holdings.size_of(&version) });
            } else {
                sizes.add(Sizes { published, ..Sizes::default() });
            }
            holders.retain(|node| version.captures.iter().all(|capture| capture.author != *node));
            for node in holders {
                let copied = self.copied.entry(node).or_default();
                *copied = copied.saturating_add(published);
            }
        }
        self.archive.add(sizes);
        Ok(sizes)
    }

    /// Updates the paces. A member that lacks nothing loses its pace, because idle time says nothing about its speed.
    fn estimate(&self, paces: &mut Vec<(NodeId, Pace)>) -> Vec<Remaining> {
        let (mut before, mut remaining) = (BTreeMap::from_iter(std::mem::take(paces)), Vec::new());
        for (&node, &(videos, sizes)) in &self.missing {
            let mut pace = before.remove(&node).unwrap_or_default();
            pace.record(self.copied.get(&node).copied().unwrap_or(0), clock::now());
            let (bytes, time) = (sizes.estimate(self.archive), pace.time_left(sizes.published));
            remaining.push(Remaining { node, videos, bytes, time });
            paces.push((node, pace));
        }
        remaining
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_sizes_are_estimated_from_the_stored_videos() {
        let archive = Sizes { published: 900, known: 200, real: 100 };
        assert_eq!(Sizes { published: 50, known: 10, real: 9 }.estimate(archive), 29);
        assert_eq!(Sizes { published: 50, ..Sizes::default() }.estimate(Sizes::default()), 50);
    }
}
