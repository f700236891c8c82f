//! Catalogue: videos and captures of all nodes according to their feeds, and how much of each is stored here.
//!
//! Its tables can be rebuilt from the feed entries and the blobs.

use std::{
    ops::Deref,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use horahora_protocol::{
    Cid, NodeId, NodeKey, VideoId, approval::Rules, audit::Reputation, codec, group::GroupId,
    manifest::Manifest,
};
use horahora_storage::{
    blobs::Blobs,
    db::{Batch, Changes, Store, StoreError, Table, if_readable},
    tables::{
        CAPTURES, CaptureRow, ELSEWHERE, FOLLOW_LINKS, JOBS, JobKey, JobRow, MANIFESTS, ManifestRow, PEERS,
        PROFILES, State, TALLIES, VIDEOS, VideoRow,
    },
};
use horahora_system::boxed;

use super::{
    absences::Absences,
    announce::DhtAnnouncer,
    approval::Approvals,
    budgets::Budgets,
    copies::Copies,
    counting::{self, upgrade},
    curation::SnapshotCache,
    encrypted_copies::EncryptedCopies,
    events::{Event, Events},
    group_mirrors::{reports::MirrorReports, sources::MirrorSources},
    groups::{Groups, View, Visibility},
    measures::EffectiveMeasures,
    scopes, sole_viewers,
    volunteer_reports::VolunteerReports,
    volunteering::Volunteering,
};
use crate::keeping;

mod announce;
pub mod capture_blobs;
mod captures;
pub(super) mod creators;
mod damage;
mod file_versions;
mod holdings;
mod lineage;
mod manifests;
mod out_of_date;
mod public_pause;
pub mod site_counts;
pub mod site_states;
pub mod source_names;
pub mod tags;
mod totals;
mod transaction;
mod versions;

pub use announce::Announcer;
pub use captures::{Captures, id_of_clip, is_excerpt};
pub use creators::{CreatorIndex, NameRow, describe, introduce};
pub use damage::{Damage, DamagedCopy};
pub use file_versions::{EditDecision, FileVersions, PlannedVersion, VersionDecisions};
pub use holdings::{Footprint, Holdings};
pub use lineage::{Lineage, Link};
pub use manifests::ManifestCache;
pub use out_of_date::{LogGaps, OutOfDate};
pub use public_pause::{Awaited, PublicPause};
pub use tags::TagsRow;
pub use totals::Totals;
pub use transaction::{Transaction, WITHHELD};
pub use versions::{Standing, StoredCapture, Version, is_same_length};

/// Names of creators, under `site ‖ 0 ‖ id ‖ 0 ‖ name`.
pub const CREATOR_NAMES: Table<NameRow> = Table::named("creator_names");

/// Tag corrections by moderators, under the videos' ids.
pub const TAGS: Table<TagsRow> = Table::named("tags");

/// Handle to the catalogue. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Catalogue(Arc<Parts>);

impl Deref for Catalogue {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.0
    }
}

/// The parts of the catalogue. Most services contain several handles, so a handle is one pointer.
#[derive(Debug)]
pub struct Parts {
    pub captures: Captures,
    pub holdings: Holdings,
    pub budgets: Budgets,
    pub damage: Damage,
    /// The encrypted copies of this node at other members.
    pub encrypted: EncryptedCopies,
    pub absences: Absences,
    pub public_pause: PublicPause,
    pub out_of_date: OutOfDate,
    pub creators: CreatorIndex,
    pub announcer: Announcer,
    /// The disk space that this node gives to groups that it follows.
    pub volunteering: Volunteering,
    /// The copies that volunteers report for the groups of this node.
    pub volunteers: VolunteerReports,
    pub mirror_sources: MirrorSources,
    pub mirror_reports: MirrorReports,
    pub store: Store,
    pub events: Events,
    pub(super) groups: Groups,
    pub(super) approvals: Approvals,
    pub(super) curation: SnapshotCache,
    measures: EffectiveMeasures,
    hides_adult: AtomicBool,
    copies: Copies,
    pub(super) me: NodeId,
    pub(super) new_manifests: Changes,
}

impl Catalogue {
    /// Opens the catalogue and computes data that an earlier version did not store.
    #[boxed]
    pub async fn open(store: Store, blobs: Blobs, key: &NodeKey) -> Result<Self, StoreError> {
        store.decisions().include_entries_of(&crate::groups::local_group(key));
        let is_upgrade = upgrade::is_due(&store)?;
        if is_upgrade {
            unless_damaged(upgrade::note_facts(&store))?;
        }
        let groups = Groups::open(store.clone(), key)?;
        let me = key.node_id();
        let events = Events::default();
        let dht = DhtAnnouncer::default();
        let approvals = Approvals::open(store.clone(), groups.clone())?;
        let measures = EffectiveMeasures::open(store.clone(), groups.clone(), me)?;
        let copies = Copies::open(store.clone(), me)?;
        let captures = Captures {
            store: store.clone(),
            groups: groups.clone(),
            approvals: approvals.clone(),
            measures: measures.clone(),
            copies: copies.clone(),
            me,
        };
        let announcer = Announcer {
            store: store.clone(),
            blobs: blobs.clone(),
            captures: captures.clone(),
            dht,
            open_dht: DhtAnnouncer::default(),
            regrouped: Arc::default(),
        };
        let holdings = Holdings::new(announcer.clone(), measures.clone(), copies.clone());
        let public_pause = PublicPause::open(store.clone())?;
        let catalogue = Self(Arc::new(Parts {
            damage: Damage::new(announcer.clone(), holdings.clone(), events.clone()),
            budgets: Budgets::open(store.clone(), &blobs, me)?,
            encrypted: EncryptedCopies::open(store.clone(), key)?,
            absences: Absences::open(store.clone())?,
            out_of_date: OutOfDate::open(store.clone(), groups.clone(), public_pause.clone())?,
            public_pause,
            holdings,
            creators: CreatorIndex { store: store.clone() },
            volunteering: Volunteering::open(store.clone(), groups.clone())?,
            volunteers: VolunteerReports::default(),
            mirror_sources: MirrorSources::open(&store)?,
            mirror_reports: MirrorReports::default(),
            curation: SnapshotCache::new(&store),
            captures,
            store,

            events,
            announcer,
            groups,
            approvals,
            measures,
            hides_adult: AtomicBool::new(true),
            copies,
            me,
            new_manifests: Changes::default(),
        }));
        catalogue.holdings.recount()?;
        if is_upgrade {
            unless_damaged(upgrade::run(&catalogue))?;
        }
        for view in catalogue.groups.all() {
            unless_damaged(counting::settle(&catalogue, &view.id))?;
        }
        unless_damaged(upgrade::apply_new_kinds(&catalogue))?;
        unless_damaged(crate::apply::listings::mark_lists(&catalogue.store.derived()))?;
        if is_upgrade {
            catalogue.measures.refresh()?;
            catalogue.holdings.recount()?;
        }
        for (key, row) in catalogue.store.readable(&CAPTURES)? {
            let Some(last) = row.revisions.last().filter(|_| row.by.is_none()) else { continue };
            let Ok(capture) = Cid::from_bytes(&key) else { continue };
            if catalogue.store.get(&MANIFESTS, &last.to_bytes())?.is_none()
                && let Ok(block) = blobs.read_verified(*last).await
                && let Ok(manifest) = Manifest::decode(&block)
            {
                let made = ManifestRow { capture, video: row.video, by: me };
                catalogue.store.put(&MANIFESTS, &last.to_bytes(), &made)?;
                catalogue.holdings.count(*last, &manifest)?;
            }
        }
        for (key, video) in catalogue.store.scan(&ELSEWHERE, b"", None, usize::MAX)? {
            if let Ok(capture) = Cid::from_bytes(&key) {
                catalogue.mark_abandoned(&capture, &video, "The node that was downloading this video")?;
            }
        }
        Ok(catalogue)
    }

    #[must_use]
    pub fn me(&self) -> NodeId {
        self.me
    }

    #[must_use]
    pub fn approvals(&self) -> &Approvals {
        &self.approvals
    }

    /// Moderation measures in effect on this node.
    #[must_use]
    pub fn measures(&self) -> &EffectiveMeasures {
        &self.measures
    }

    /// Whether this node hides adult videos from visitors and chosen accounts.
    #[must_use]
    pub fn hides_adult(&self) -> bool {
        self.hides_adult.load(Ordering::Relaxed)
    }

    /// The search index contains the result. Once the search runs, only [`crate::viewing::changes`] may call this.
    pub fn set_hides_adult(&self, hides_adult: bool) {
        self.hides_adult.store(hides_adult, Ordering::Relaxed);
    }

    /// Groups in which a video is archived or wanted. A group that only wants a private video does not count, because it does not get it.
    pub fn groups_of_video(&self, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        let captured = video.capture.map(|capture| self.captures.groups_of(&capture)).transpose()?;
        let mut groups = captured.unwrap_or_default();
        let is_private = video.manifest.is_some() && self.groups.visibility(&groups) != Visibility::Public;
        for group in &video.groups {
            if !groups.contains(group) && (!is_private || self.captures.has_media_in(video, group)?) {
                groups.push(*group);
            }
        }
        Ok(groups)
    }

    /// The same without the groups that reject the video, unless all do. The household can take the place of these.
    pub fn groups_keeping(&self, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        let groups = self.groups_of_video(video)?;
        Ok(self.captures.without_rejecting(video, groups, true))
    }

    /// Whether a video is public, because at least one of its groups is.
    pub fn is_public(&self, video: &VideoRow) -> Result<bool, StoreError> {
        Ok(self.visibility(video)? == Visibility::Public)
    }

    /// The widest audience of a video: that of the shown capture, or else that of the groups that want it. With neither,
    /// only admins see it.
    pub fn visibility(&self, video: &VideoRow) -> Result<Visibility, StoreError> {
        let shown = video.capture.map(|capture| self.captures.row(&capture)).transpose()?.flatten();
        match shown {
            Some(row) if !row.groups.is_empty() => self.visibility_in(&video.id, &row.groups),
            None if video.groups.is_empty() => Ok(Visibility::Owner),
            _ => self.visibility_in(&video.id, &video.groups),
        }
    }

    /// The widest audience of a video's capture that is in these groups.
    pub fn visibility_in(&self, video: &VideoId, groups: &[GroupId]) -> Result<Visibility, StoreError> {
        let local = self.groups.local();
        if !groups.contains(&local) || sole_viewers::of(&self.store, video)?.is_none() {
            return Ok(self.groups.visibility(groups));
        }
        let others = groups.iter().filter(|group| **group != local);
        Ok(others.map(|group| self.groups.visibility(&[*group])).min().unwrap_or(Visibility::Owner))
    }

    #[must_use]
    pub fn groups(&self) -> &Groups {
        &self.groups
    }

    #[must_use]
    pub fn blobs(&self) -> &Blobs {
        &self.announcer.blobs
    }

    /// BLAKE3 hash of a group's members, rules and captures. Nodes with the same entries get the same hash.
    pub fn state_digest(&self, view: &View) -> Result<blake3::Hash, StoreError> {
        let mut hash = blake3::Hasher::new();
        hash.update(&view.group.digest());
        for (key, row) in self.store.scan(&CAPTURES, b"", None, usize::MAX)? {
            let CaptureRow { video, revisions, by, groups, disputed, .. } = row;
            let by = by.unwrap_or(self.me);
            // Nodes may have received different entries of a member with a conflicting history.
            let counts = groups.contains(&view.id) && !disputed && !view.group.forks.contains_key(&by);
            let Some(last) = revisions.last().filter(|_| counts) else { continue };
            let record = (Cid::from_bytes(&key).ok(), video, by, last);
            hash.update(&codec::encode(&record));
        }
        Ok(hash.finalize())
    }

    /// The addresses of new manifests from other nodes' feeds. They are recorded before their transaction ends.
    #[must_use]
    pub fn new_manifests(&self) -> &Changes {
        &self.new_manifests
    }

    pub fn video(&self, id: &VideoId) -> Result<Option<VideoRow>, StoreError> {
        self.store.get(&VIDEOS, id.as_str().as_bytes())
    }

    /// The ID of a video, and those of the further recordings under it once `batch` is written. A block on the first covers all.
    pub fn with_recordings(&self, id: &VideoId, batch: &Batch) -> Result<Vec<VideoId>, StoreError> {
        let recordings = self.store.scan_after(batch, &VIDEOS, id.recordings_prefix().as_bytes())?;
        Ok(std::iter::once(id.clone()).chain(recordings.into_iter().map(|(_, row)| row.id)).collect())
    }

    /// Whether a user has pinned a video, or this node has accepted a copy of it.
    pub fn is_kept(&self, video: &VideoId) -> Result<bool, StoreError> {
        Ok(keeping::is_pinned(&self.store, video)? || keeping::is_accepted(&self.store, video)?)
    }

    /// Applies the corrections to a video's tags.
    pub fn corrected_tags(&self, video: &VideoRow, tags: &[String]) -> Result<Vec<String>, StoreError> {
        tags::corrected(&self.captures, video, tags, &Batch::default())
    }

    /// Name of a node according to its feed.
    pub fn name(&self, node: &NodeId) -> Result<Option<String>, StoreError> {
        self.store.get(&PROFILES, node.public_key())
    }

    pub(super) fn is_worked_on(&self, video: &VideoId) -> Result<bool, StoreError> {
        let key = JobKey::Capture { video: video.clone() };
        let job: Option<JobRow> = self.store.get(&JOBS, key.text().as_bytes())?;
        Ok(job.is_some_and(|job| {
            // No capture of another node ends the import of a file.
            job.state == State::Running || (!job.state.ended() && crate::apply::requests::is_local(&job.url))
        }))
    }

    /// Number of nodes in a group.
    #[must_use]
    pub fn members(&self, group: &GroupId) -> usize {
        self.groups.get(group).map_or(0, |view| view.group.members.len())
    }

    /// Whether a group has other nodes than this one, which may have been removed.
    #[must_use]
    pub fn has_other_members(&self, group: &GroupId) -> bool {
        self.groups.get(group).is_some_and(|view| view.group.members.keys().any(|node| *node != self.me))
    }

    /// Whether a manifest belongs to a capture in one of these groups.
    pub fn is_in_groups(&self, manifest: &Cid, groups: &[GroupId]) -> Result<bool, StoreError> {
        Ok(self.captures.groups_of_manifest(manifest)?.iter().any(|group| groups.contains(group)))
    }

    /// Whether a node is a member of a group that this node has joined or follows. A follow link alone gives no trust,
    /// because anybody can post one.
    #[must_use]
    pub fn trusts(&self, node: &NodeId) -> bool {
        let me = self.me();
        let has_no_link =
            |view: &View| matches!(self.store.get(&FOLLOW_LINKS, &view.id.to_bytes()), Ok(None));
        let is_followed =
            || matches!(self.store.get(&PEERS, node.public_key()), Ok(Some(row)) if row.followed);
        self.groups.any(|view| {
            view.group.counts(node) && (view.group.role(&me).is_some() || has_no_link(view) || is_followed())
        })
    }

    pub(super) fn put_video(&self, tx: &mut Transaction, video: &VideoRow) {
        tx.put_video(video);
        self.notify_pages(video);
    }

    /// Sends the state of a video to open pages.
    pub fn notify_pages(&self, video: &VideoRow) {
        self.events.emit(Event::VideoState {
            id: video.id.clone(),
            state: video.state,
            manifest: video.manifest,
        });
    }

    /// Copies of captures on all members.
    #[must_use]
    pub fn copies(&self) -> &Copies {
        &self.copies
    }

    /// Members of a video's groups that have a complete copy of the shown capture, according to their latest reports.
    pub fn holders(&self, video: &VideoRow) -> Result<Vec<NodeId>, StoreError> {
        let Some(capture) = video.capture else { return Ok(Vec::new()) };
        let groups = self.captures.groups_of(&capture)?;
        let counts = |group: &GroupId, node: &NodeId| {
            (groups.is_empty() || groups.contains(group)) && self.groups.counts(group, node)
        };
        Ok(self.copies.holders(&capture, counts))
    }

    /// Nodes that had a complete copy of a version at their latest report, including former members. This node is not included.
    #[must_use]
    pub fn reported_holders(&self, version: &Version) -> Vec<NodeId> {
        let in_groups =
            |group: &GroupId, _: &NodeId| version.groups.is_empty() || version.groups.contains(group);
        let mut nodes = Vec::new();
        for StoredCapture { id, author, fetched_at, .. } in &version.captures {
            nodes.extend(self.copies.holders(id, in_groups));
            let is_unreported = |group: &GroupId| self.copies.is_unreported(group, author, id, *fetched_at);
            if version.groups.iter().all(is_unreported) {
                nodes.push(*author);
            }
        }
        nodes.retain(|node| *node != self.me);
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }

    /// Number of additional copies that a group's rules require for a video.
    pub fn copies_of(&self, rules: &Rules, video: &VideoRow) -> Result<u32, StoreError> {
        let tally = self.store.get(&TALLIES, video.id.as_str().as_bytes())?;
        Ok(scopes::extra_copies(rules, video, tally.map_or(0, |tally| tally.up)))
    }

    /// Combined results of all storage checks of a member by members of this node's groups.
    #[must_use]
    pub fn reputation(&self, node: &NodeId) -> Reputation {
        // Ignore other groups: anyone can create one and add any node to it.
        let ours: Vec<_> =
            self.groups.joined().into_iter().filter(|group| self.groups.counts(group, node)).collect();
        self.copies
            .reputation(node, |group, auditor| ours.contains(group) && self.groups.counts(group, auditor))
    }
}

/// A damaged record must not prevent the start. The health page reports it, and the next start tries again.
fn unless_damaged(result: Result<(), StoreError>) -> Result<(), StoreError> {
    if_readable(result.map(Some)).map(drop)
}
