//! The safety state of videos. Pages, commands, metrics, notifications and deletions all get it from [`Census::assess`].

use std::{
    cell::{OnceCell, RefCell},
    collections::{BTreeMap, BTreeSet},
    ops::Deref,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use horahora_ledger::{
    absences::MAX_OFFLINE_MS,
    budgets::Space,
    catalogue::{Catalogue, Standing, Version, is_same_length},
    group_mirrors::{mirror_of, sources_of},
    handovers::{self, Leaving},
    leftovers::is_leftover,
    losses,
    reuse::{Freshness, Revision},
};
use horahora_net::Net;
pub use horahora_plan::SafetyState;
use horahora_plan::{Contact, Count, CountedGroup, Peers};
use horahora_protocol::{Cid, NodeId, Timestamp, group::GroupId};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{GROUPS, State, VideoRow},
};
use horahora_system::{
    clock,
    disk::StorageQuota,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use tokio::sync::Notify;

pub mod blocked;
mod consent;
mod decisions;
mod demand;
mod encrypted;
mod lists;
mod pending;
mod rules;
mod sole_copies;
mod summary;
pub mod undecided;
pub mod unshared;

pub use decisions::{PEER_BACKUP, PEER_BACKUP_KEY, StoredBackup, keep_groups_logged};
pub use demand::Demand;
pub use encrypted::{
    EncryptedCopy, EncryptedState, PHRASE_SAVED, PHRASE_SAVED_KEY, is_phrase_saved, is_shared,
};
pub use lists::{List, Lists};
pub use pending::{Pending, PendingTotals};
use rules::{Fate, VersionFacts};
pub use sole_copies::SoleCopies;
pub use summary::{GroupTotals, Summary};

/// The copies of one version of a video.
#[derive(Debug, Clone)]
pub struct VersionCopies {
    /// The version.
    pub version: Version,
    pub count: Count,
    /// The other nodes that had a plain copy at their latest report.
    pub reported: Vec<NodeId>,
    /// Its encrypted copies, the best first.
    pub encrypted: Vec<EncryptedCopy>,
    /// The members that have deleted its last copy, each with the group whose admins still have to decide.
    pub deleted_by: Vec<(GroupId, NodeId)>,
    /// Whether it only remains of another's video, and is not this household's.
    pub is_leftover: bool,
}

impl Deref for VersionCopies {
    type Target = Count;

    fn deref(&self) -> &Count {
        &self.count
    }
}

impl VersionCopies {
    /// The friends whose encrypted copies count.
    pub fn keepers(&self) -> impl Iterator<Item = NodeId> {
        self.encrypted.iter().filter(|copy| copy.state == EncryptedState::Counts).map(|copy| copy.keeper)
    }

    /// The node without which this node and its groups lose the version. The copies of a mirror's source do not count.
    #[must_use]
    pub fn sole_holder(&self) -> Option<NodeId> {
        let is_usable = |copy: &&EncryptedCopy| {
            copy.state == EncryptedState::Counts || (self.holders.is_empty() && copy.state.is_fetchable())
        };
        let keepers = self.encrypted.iter().filter(is_usable).map(|copy| copy.keeper);
        let mut all = self.members.iter().copied().chain(keepers);
        all.next().filter(|_| all.next().is_none())
    }
}

/// The copies of all versions of a video.
#[derive(Debug, Clone)]
pub struct Assessment {
    /// The versions, the shown one first; never empty.
    pub versions: Vec<VersionCopies>,
    /// Whether the video is part of this node's archive: it is in a group of this node, or stored here.
    pub is_ours: bool,
    /// Whether the video is lost because an admin confirmed the deletion of its last copy, or gave it up.
    pub is_deleted: bool,
    /// The time since which all its groups block or reject the video. It then needs no copies, like a deleted one.
    pub blocked_since: Option<horahora_protocol::Timestamp>,
    /// Whether a version comes back from an encrypted copy. It does not while the video's disk is missing.
    pub is_restoring: bool,
    /// Whether it has enough copies, but a restore would give it a wider audience.
    pub lacks_audience: bool,
}

impl Assessment {
    /// The state of the video: that of its worst version.
    #[must_use]
    pub fn state(&self) -> SafetyState {
        if self.lacks_audience { SafetyState::TooFew } else { self.worst().state() }
    }

    /// The version that is in the greatest danger.
    #[must_use]
    pub fn worst(&self) -> &VersionCopies {
        let worst = self.versions.iter().min_by_key(|copies| (copies.state(), copies.basis.holders.len()));
        worst.unwrap_or(&self.versions[0])
    }

    /// Whether this node has only the remains of another's video.
    #[must_use]
    pub fn is_leftover(&self) -> bool {
        self.versions.iter().any(|copies| copies.is_leftover && !copies.holders.is_empty())
    }

    /// Whether the video counts for its state in the totals.
    #[must_use]
    pub fn is_counted(&self) -> bool {
        self.is_ours && !self.is_deleted && !self.is_leftover()
    }

    /// Whether any version has a complete copy.
    #[must_use]
    pub fn has_any_copy(&self) -> bool {
        self.versions.iter().any(|copies| copies.has_copy())
    }

    /// Whether the video has a copy, and otherwise why not.
    #[must_use]
    pub fn archive_state(&self) -> ArchiveState {
        match self.is_deleted {
            _ if self.has_any_copy() => ArchiveState::Archived,
            true if self.blocked_since.is_some() => ArchiveState::Blocked,
            true => ArchiveState::Deleted,
            false => ArchiveState::Lost,
        }
    }

    /// Whether a new download would restore a lost version.
    #[must_use]
    pub fn can_download_again(&self) -> bool {
        let mut on_site = self.versions.iter().filter(|copies| copies.on_site).peekable();
        on_site.peek().is_some() && on_site.all(|copies| !copies.has_copy())
    }
}

/// The fate of a video that was archived once. Its row keeps the state of its download, whatever becomes of its copies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ArchiveState {
    /// This node or another member has a copy.
    Archived,
    /// The last copy was deleted on purpose, or the video was given up.
    Deleted,
    /// It has no copy, and all its groups block it.
    Blocked,
    Lost,
}

/// Handle to the safety of the archive. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Safety {
    catalogue: Catalogue,
    net: Net,
    quota: StorageQuota,
    started: Timestamp,
    latest: Arc<Mutex<Option<Arc<Summary>>>>,
    /// Held while a request counts, so that simultaneous requests share one pass.
    counting: Arc<Mutex<()>>,
    /// Notified when a page has got an old summary.
    outdated: Arc<Notify>,
    is_searching: Arc<AtomicBool>,
}

impl Safety {
    /// Creates the handle, and starts to maintain the accepted losses.
    pub fn start(
        catalogue: Catalogue,
        net: Net,
        quota: StorageQuota,
        tasks: &Tasks,
    ) -> Result<Self, StoreError> {
        let safety = Self {
            catalogue,
            net,
            quota,
            started: clock::steady(),
            latest: Arc::default(),
            counting: Arc::default(),
            outdated: Arc::default(),
            is_searching: Arc::default(),
        };
        consent::start(&safety, tasks)?;
        let catalogue = safety.catalogue.clone();
        tasks.spawn(
            "mounts",
            async move { _ = spawn_blocking(move || catalogue.holdings.check_mounts()).await },
        );
        Ok(safety)
    }

    /// Starts to count copies. Use one census for many videos, but do not keep it.
    #[must_use]
    pub fn census(&self) -> Census<'_> {
        let groups = self.catalogue.groups();
        let me = self.catalogue.me();
        let mut joined = groups.joined();
        joined.retain(|group| groups.get(group).is_none_or(|view| !view.group.gone.contains_key(&me)));
        Census {
            safety: self,
            joined,
            has_disk: self.quota.space.missing().is_none(),
            standings: RefCell::default(),
            leaving: OnceCell::new(),
            sent_until: OnceCell::new(),
        }
    }

    /// Assesses one video. `None` if nothing of it was archived.
    pub fn assess(&self, video: &VideoRow) -> Result<Option<Assessment>, StoreError> {
        self.census().assess(video)
    }

    /// [`Assessment::archive_state`] for lists of videos. Only those that are not stored here need the assessment.
    pub fn archive_state(&self, video: &VideoRow) -> Result<Option<ArchiveState>, StoreError> {
        if self.is_stored_here(video) {
            return Ok(Some(ArchiveState::Archived));
        }
        Ok(self.assess(video)?.map(|found| found.archive_state()))
    }

    /// Whether a video is deleted, and no new download has begun.
    pub fn is_deleted(&self, video: &VideoRow) -> Result<bool, StoreError> {
        Ok(video.state == State::Done && self.archive_state(video)? == Some(ArchiveState::Deleted))
    }

    /// [`Assessment::is_leftover`] for lists of videos. Only another's capture in the local group needs the assessment.
    pub fn is_leftover(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let captures = &self.catalogue.captures;
        let local = self.catalogue.groups().local();
        for capture in video.all_captures() {
            if let Some(row) = captures.row(&capture)?
                && row.groups.contains(&local)
                && (row.by.is_some() || captures.is_made_for_others(&capture)?)
            {
                return Ok(self.assess(video)?.is_some_and(|found| found.is_leftover()));
            }
        }
        Ok(false)
    }

    /// Whether this node stores the shown version completely. This is much faster than an assessment.
    #[must_use]
    pub fn is_stored_here(&self, video: &VideoRow) -> bool {
        let is_complete =
            |manifest: Cid| self.catalogue.holdings.get(&manifest).is_ok_and(|stored| stored.is_whole());
        self.quota.space.missing().is_none() && video.manifest.is_some_and(is_complete)
    }

    /// Counts the states of all videos. This blocks; a large archive returns a result that may be some minutes old.
    pub fn summary(&self) -> Result<Arc<Summary>, StoreError> {
        self.summary_with(Freshness::Recent)
    }

    /// The same with another limit for its age.
    pub fn summary_with(&self, freshness: Freshness) -> Result<Arc<Summary>, StoreError> {
        summary::cached(self, freshness)
    }

    /// The same for pages that must not wait: a large archive returns the latest result.
    pub fn quick_summary(&self) -> Result<Arc<Summary>, StoreError> {
        summary::quick(self)
    }

    /// Makes a new summary, and passes each archived video to `visit`. This blocks.
    pub fn count_all(&self, visit: &mut summary::Visit<'_>) -> Result<Arc<Summary>, StoreError> {
        summary::count(self, false, visit)
    }

    /// Adds a changed video to the lists of the latest summary. Its totals stay as they are.
    pub fn update_lists(&self, video: &VideoRow, assessment: &Assessment) {
        if let Some(summary) = self.latest.lock().as_ref() {
            summary.lists.add_later(&video.id, video.added, List::all_of(assessment));
        }
    }

    /// Changes with every fact that an assessment reads.
    pub fn revision(&self) -> Result<Revision, StoreError> {
        let census = self.census();
        let mut facts = vec![u8::from(census.has_disk), u8::from(self.is_searching())];
        facts.extend(self.catalogue.blobs().packs().count_unmounted().to_be_bytes());
        facts.extend(decisions::sent_until(&census)?.map_or(u64::MAX, |until| until.0).to_be_bytes());
        for view in self.catalogue.groups().all() {
            facts.extend(view.group.members.keys().map(|node| u8::from(census.counts(&view.id, node))));
        }
        Ok(Revision::of(&self.catalogue).with(&facts))
    }

    /// The videos that had no copy at the last summary, however old. This counts nothing.
    pub(crate) fn latest_lost(&self) -> Vec<horahora_protocol::VideoId> {
        self.latest.lock().as_ref().map(|summary| summary.lost.clone()).unwrap_or_default()
    }

    /// Waits until a page has got an old summary. Cancel-safe.
    pub async fn summary_wanted(&self) {
        self.outdated.notified().await;
    }

    /// The disk space of this node for its groups.
    #[must_use]
    pub fn space(&self) -> Space<'_> {
        Space::new(&self.catalogue, &self.quota)
    }

    /// The space that a group needs for its videos and its queue, and the space that its members offer.
    #[must_use]
    pub fn demand(&self, group: &GroupId, summary: &Summary) -> Demand {
        demand::of(self, group, summary)
    }

    /// The same from the last summary, however old. This counts nothing.
    #[must_use]
    pub fn latest_demand(&self, group: &GroupId) -> Demand {
        let summary = self.latest.lock().clone().unwrap_or_default();
        demand::of(self, group, &summary)
    }

    /// Mean size of a group's videos in bytes, or 0 while it has none. This counts nothing.
    #[must_use]
    pub fn video_bytes(&self, group: &GroupId) -> u64 {
        let summary = self.latest.lock().clone().unwrap_or_default();
        demand::video_bytes(self.catalogue.holdings.totals_in(group), summary.groups.get(group))
    }

    /// Stops reporting the lost versions of a video. They count again if a copy appears.
    pub fn give_up(&self, video: &VideoRow) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        for copies in
            self.assess(video)?.iter().flat_map(|found| &found.versions).filter(|one| !one.has_copy())
        {
            losses::accept(&copies.version, &mut batch);
        }
        self.catalogue.store.write(batch)
    }

    /// Whether friends may have encrypted copies that this database does not know yet, as after a restore. The totals then count
    /// private videos without a copy as pending, so that no false loss is reported.
    #[must_use]
    pub fn is_searching(&self) -> bool {
        self.is_searching.load(Ordering::Relaxed)
    }

    pub fn set_searching(&self, is_searching: bool) {
        self.is_searching.store(is_searching, Ordering::Relaxed);
    }

    /// The time up to which friends or members have all decisions of this node. `None` without other members.
    pub fn sent_until(&self) -> Result<Option<Timestamp>, StoreError> {
        decisions::sent_until(&self.census())
    }

    /// Number of the changes that a restore would lack, although the node has other members.
    pub fn unsent_changes(&self) -> Result<usize, StoreError> {
        decisions::count_unsent(&self.census())
    }

    /// Time since the start of the node in milliseconds.
    #[must_use]
    pub fn uptime_ms(&self) -> u64 {
        clock::steady().ms_since(self.started)
    }
}

/// The members whose copies count at one moment.
#[derive(Debug)]
pub struct Census<'a> {
    safety: &'a Safety,
    joined: Vec<GroupId>,
    has_disk: bool,
    standings: RefCell<BTreeMap<(GroupId, NodeId), horahora_plan::Standing>>,
    leaving: OnceCell<Vec<Leaving>>,
    sent_until: OnceCell<Option<Timestamp>>,
}

impl Census<'_> {
    /// Assesses a video. `None` if nothing of it was archived.
    pub fn assess(&self, video: &VideoRow) -> Result<Option<Assessment>, StoreError> {
        let catalogue = &self.safety.catalogue;
        let all = catalogue.captures.all_versions(video)?;
        let newest_ms =
            all.iter().max_by_key(|version| version.fetched_at()).map(|version| version.duration_ms);
        let has_site = video.gone.is_none() && video.url.starts_with("http");
        let mut versions = Vec::new();
        for version in all {
            let on_site =
                has_site && newest_ms.is_some_and(|newest| is_same_length(newest, version.duration_ms));
            versions.push(self.copies_of(video, version, on_site)?);
        }
        // An older version of a file matters while it may be another video, or is all that is left of this one.
        let is_current = |copies: &&VersionCopies| {
            matches!(copies.version.standing, Standing::Current | Standing::Overwritten)
        };
        let has_current = versions.iter().filter(is_current).any(|copies| !copies.holders.is_empty());
        let awaits_current = versions.iter().filter(is_current).any(|copies| copies.is_only_encrypted());
        versions.retain(|copies| match copies.version.standing {
            Standing::Current | Standing::Overwritten => true,
            Standing::InDoubt => copies.has_copy(),
            Standing::Replaced if copies.holders.is_empty() => {
                !has_current && !awaits_current && copies.has_copy()
            }
            Standing::Replaced => !has_current,
        });
        // Versions of followed nodes are not the concern of a group that has its own.
        let is_ours = versions.iter().any(|copies| self.is_ours(copies));
        versions.retain(|copies| !is_ours || self.is_ours(copies));
        let facts = versions.iter().map(|copies| self.facts_of(copies)).collect::<Result<Vec<_>, _>>()?;
        // The earlier version of a private file still needs its copies after the newest one is given up.
        let has_earlier = versions.iter().any(|copies| {
            matches!(copies.version.standing, Standing::Replaced | Standing::InDoubt)
                && copies.version.groups == [catalogue.groups().local()]
                && copies.holders.contains(&catalogue.me())
        });
        let is_over = |one: &VersionFacts| {
            rules::is_obsolete(one, &facts) || (has_earlier && one.fate == Fate::GivenUp)
        };
        let current = versions.into_iter().zip(&facts).filter(|(_, one)| !is_over(one));
        let (versions, fates): (Vec<_>, Vec<_>) = current.map(|(copies, one)| (copies, one.fate)).unzip();
        // No member reports its copy after the admins' takedown, so the video would look lost. A blocked one needs no copies.
        let blocked_since = catalogue.captures.blocked_since(video)?;
        let is_taken_down = catalogue.measures().is_taken_down_by_admins(video)? || blocked_since.is_some();
        let is_restoring = versions.iter().any(|copies| copies.is_only_encrypted()) && self.is_mounted(video);
        let lacks_audience = decisions::lacks_audience(self, video, &versions)?;
        Ok((!versions.is_empty()).then(|| Assessment {
            blocked_since,
            lacks_audience,
            versions,
            is_ours,
            is_restoring,
            is_deleted: is_taken_down || rules::is_deleted(&fates),
        }))
    }

    fn facts_of(&self, copies: &VersionCopies) -> Result<VersionFacts, StoreError> {
        let version = &copies.version;
        let fate = match copies.has_copy() {
            true => Fate::Stored,
            false if losses::is_accepted(&self.safety.catalogue, version)? => Fate::GivenUp,
            false => Fate::Lost,
        };
        Ok(VersionFacts {
            fate,
            fetched_at: version.fetched_at(),
            duration_ms: version.duration_ms,
            is_disputed: version.disputed,
            is_playable: version.is_playable,
        })
    }

    fn copies_of(
        &self,
        video: &VideoRow,
        mut version: Version,
        on_site: bool,
    ) -> Result<VersionCopies, StoreError> {
        let catalogue = &self.safety.catalogue;
        let groups = self.counted_groups(video, &version)?;
        let is_here = self.is_mounted(video) && catalogue.holdings.is_stored(&version)?;
        let reported = horahora_plan::believed_holders(
            &groups,
            catalogue.reported_holders(&version),
            is_here,
            |group, node| catalogue.copies().has_report(group, node),
            |group, node| catalogue.groups().counts(group, node),
        );
        let mut count = horahora_plan::count(&groups, &reported, is_here, self);
        let mut encrypted = Vec::new();
        if count.holders.is_empty() && version.standing == Standing::Overwritten {
            // The user's file is the one copy of the video until its new version is imported.
            count = horahora_plan::count(&groups, &reported, true, self);
        } else {
            encrypted = encrypted::copies(self, video, &version, &count.holders)?;
        }
        count.encrypted_copies = encrypted.iter().filter(|copy| copy.state == EncryptedState::Counts).count();
        count.can_decrypt = encrypted.iter().any(|copy| copy.state.is_fetchable());
        count.on_site = on_site;
        version.bytes = catalogue.holdings.size_of(&version);
        let deleted_by =
            if count.holders.is_empty() { losses::deleted_by(catalogue, &version)? } else { Vec::new() };
        let is_leftover = is_leftover(catalogue, video, &version)?;
        Ok(VersionCopies { version, count, reported, encrypted, deleted_by, is_leftover })
    }

    fn counted_groups(&self, video: &VideoRow, version: &Version) -> Result<Vec<CountedGroup>, StoreError> {
        let catalogue = &self.safety.catalogue;
        let mut mirrors = Vec::new();
        for capture in version.captures.iter().filter(|_| version.groups.len() > 1) {
            mirrors.extend(mirror_of(&catalogue.store, &capture.id, &capture.author)?);
        }
        let counted = |id: &GroupId| {
            let view = catalogue.groups().get(id);
            let is_mirror = mirrors.contains(id);
            Ok(CountedGroup {
                id: *id,
                is_joined: self.joined.contains(id),
                is_mirror,
                sources: if is_mirror {
                    sources_of(catalogue, id, video)?.unwrap_or_default()
                } else {
                    Vec::new()
                },
                has_other_members: view.as_ref().is_some_and(|view| view.group.members.len() > 1),
                extra_copies: view.map_or(Ok(0), |view| catalogue.copies_of(&view.group.rules, video))?,
            })
        };
        version.groups.iter().map(counted).collect()
    }

    fn is_mounted(&self, video: &VideoRow) -> bool {
        self.has_disk && !self.safety.catalogue.blobs().packs().is_unmounted(&video.id)
    }

    fn is_ours(&self, copies: &VersionCopies) -> bool {
        let groups = &copies.version.groups;
        !copies.is_leftover
            && (groups.is_empty()
                || groups.iter().any(|group| self.joined.contains(group))
                || copies.holders.contains(&self.safety.catalogue.me()))
    }

    /// Number of copies of the worst version that members can fetch from each other, or that are encrypted. `None` outside the groups of this node.
    fn shared_copies(&self, video: &VideoRow, assessment: &Assessment) -> Result<Option<usize>, StoreError> {
        let catalogue = &self.safety.catalogue;
        let worst = assessment.worst();
        let me = catalogue.me();
        let groups = &worst.version.groups;
        if worst.is_leftover || !(groups.is_empty() || groups.iter().any(|group| self.joined.contains(group)))
        {
            return Ok(None);
        }
        let is_member = groups.is_empty()
            || groups
                .iter()
                .any(|group| *group == catalogue.groups().local() || catalogue.groups().counts(group, &me));
        let shares = is_member && !catalogue.measures().is_taken_down(&video.id)?;
        let plain = worst.basis.holders.iter().filter(|node| **node != me || shares).count();
        Ok(Some(if worst.is_only_encrypted() { 1 } else { plain + worst.keepers().count() }))
    }

    /// Whether the copies of another node count for a private group of this node.
    #[must_use]
    pub fn is_friend(&self, node: &NodeId) -> bool {
        let is_private =
            |group| self.safety.catalogue.groups().get(group).is_some_and(|view| !view.group.public);
        self.joined.iter().any(|group| is_private(group) && self.counts(group, node))
    }

    /// Whether the copies of another node count for a group.
    #[must_use]
    pub fn counts(&self, group: &GroupId, node: &NodeId) -> bool {
        self.standing(group, node).counts()
    }

    /// The other members whose copy of a version is on a disk that is missing.
    #[must_use]
    pub fn unmounted_holders(&self, version: &Version) -> Vec<NodeId> {
        let caveats = &self.safety.catalogue.copies().caveats;
        let captures: Vec<_> = version.captures.iter().map(|capture| capture.id).collect();
        let all = version.groups.iter().flat_map(|group| caveats.unmounted(group, &captures));
        all.map(|(node, _)| node).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// The members of a group of this node that have been offline for so long that their copies no longer count.
    #[must_use]
    pub fn absent_members(&self, group: &GroupId) -> Vec<NodeId> {
        self.members_offline_for(group, MAX_OFFLINE_MS)
    }

    /// The members of a group of this node that have been offline for at least this time.
    #[must_use]
    pub fn members_offline_for(&self, group: &GroupId, duration_ms: u64) -> Vec<NodeId> {
        let (groups, me) = (self.safety.catalogue.groups(), self.safety.catalogue.me());
        let Some(view) = groups.get(group).filter(|view| groups.takes_part(view)) else { return Vec::new() };
        let others = view.group.members.keys().filter(|node| **node != me && view.group.counts(node));
        others.filter(|node| self.offline_ms(group, node) >= Some(duration_ms)).copied().collect()
    }

    fn offline_ms(&self, group: &GroupId, node: &NodeId) -> Option<u64> {
        let (net, store) = (&self.safety.net, &self.safety.catalogue.store);
        if net.peers_changed().borrow().contains_key(node) {
            return None;
        }
        let seen = net.book().get(node).and_then(|row| row.last_seen());
        let seen = match seen {
            Some(seen) => seen,
            None if self.joined.contains(group) => store.get(&GROUPS, &group.to_bytes()).ok()??.since,
            None => return self.group_offline_ms(group),
        };
        Some(self.safety.catalogue.absences.offline_ms(node, seen))
    }

    /// The time since this node last met any member of a group. A follower may never connect to an author whose videos it gets
    /// through others, so such an author is absent only with the whole group.
    fn group_offline_ms(&self, group: &GroupId) -> Option<u64> {
        let Safety { catalogue, net, .. } = self.safety;
        let view = catalogue.groups().get(group)?;
        if net.peers_changed().borrow().keys().any(|node| view.group.counts(node)) {
            return None;
        }
        let members = view.group.members.keys().filter(|node| view.group.counts(node));
        let offline_ms = |node: &NodeId| {
            let seen = net.book().get(node)?.last_seen()?;
            Some(catalogue.absences.offline_ms(node, seen))
        };
        members.filter_map(offline_ms).min()
    }
}

impl Peers for Census<'_> {
    fn me(&self) -> NodeId {
        self.safety.catalogue.me()
    }

    fn standing(&self, group: &GroupId, node: &NodeId) -> horahora_plan::Standing {
        *self.standings.borrow_mut().entry((*group, *node)).or_insert_with(|| {
            let Safety { catalogue, quota, net, .. } = self.safety;
            let groups = catalogue.groups();
            let now = clock::now();
            let leaving =
                self.leaving.get_or_init(|| handovers::leaving(&catalogue.store, groups).unwrap_or_default());
            let contact = Contact {
                is_member: groups.counts(group, node),
                is_reporting: groups.may_read(group, &catalogue.me())
                    && !catalogue.copies().is_withheld(group, node),
                is_leaving: leaving.iter().any(|one| one.group == *group && one.node == *node),
                offline_ms: self.offline_ms(group, node).filter(|_| *node != catalogue.me()),
                failing_ms: catalogue.reputation(node).failing.map(|since| now.ms_since(since)),
            };
            let online_ms =
                net.peers_changed().borrow().values().map(|peer| peer.since.0.abs_diff(now.0)).max();
            contact.standing(quota.repair_after_ms, online_ms.unwrap_or(0))
        })
    }

    fn share_storage(&self, one: &NodeId, other: &NodeId) -> bool {
        self.safety.catalogue.copies().stores.are_shared(one, other)
    }
}

/// Whether this node stores more than half of a version, as with a damaged copy.
pub fn is_mostly_stored(catalogue: &Catalogue, version: &Version) -> Result<bool, StoreError> {
    for capture in &version.captures {
        let stored = catalogue.holdings.get(&capture.manifest)?;
        if stored.blobs * 2 > stored.of_blobs {
            return Ok(true);
        }
    }
    Ok(false)
}
