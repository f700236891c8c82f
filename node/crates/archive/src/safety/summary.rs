//! Totals of the safety states of all videos.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use horahora_files::folders::{self, FolderStatus};
use horahora_ledger::{
    groups::Visibility,
    reuse::{Freshness, Pass, Revision},
    volunteer_reports::VolunteerReports,
};
use horahora_protocol::{NodeId, VideoId, group::GroupId};
use horahora_storage::{
    db::{StoreError, blocking_wait},
    tables::{VIDEOS, VideoRow},
};
use horahora_system::clock;

use super::{
    ArchiveState, Assessment, List, Lists, Pending, PendingTotals, Safety, SafetyState, SoleCopies,
    VersionCopies, blocked,
    pending::{PendingCounter, has_open_import},
    undecided, unshared,
};

/// Number of videos read from the database at once.
const PAGE: usize = 500;
/// Time for which a page waits for a summary.
const MAX_WAIT_MS: u64 = 100;
/// Maximum number of videos that a summary names for each state.
const MAX_EXAMPLES: usize = 8;

/// A function that gets each archived video during a count.
pub(super) type Visit<'a> = dyn FnMut(&VideoRow, &Assessment) -> Result<(), StoreError> + 'a;

/// Totals over the videos of this node's archive.
#[derive(Debug, Clone, Default)]
pub struct Summary {
    /// Number of videos in each state, without those that were deleted on purpose.
    states: [u64; 4],
    /// The videos that users have added, and that have no state because they are not stored yet.
    pub pending: PendingTotals,
    /// Number of the lost videos of which a restore brought back only the name.
    pub unrestored: u64,
    /// Number of the lost videos that wait for an admin of their group.
    pub undecided: u64,
    /// Number of videos with an encrypted copy that counts.
    pub encrypted: u64,
    /// Number of the videos in the state `last-copy` that come back from encrypted copies.
    pub restoring: u64,
    /// Number of videos with a version that exists only encrypted, for each friend who has it.
    pub only_encrypted_at: BTreeMap<NodeId, u64>,
    /// Number of videos whose last copy was deleted on purpose.
    pub deleted: u64,
    /// Number of videos that all their groups have blocked.
    pub blocked: u64,
    /// Number of those whose space the node offers to free, and their size in bytes.
    pub freeable: (u64, u64),
    /// Number of videos in the groups of this node, without those that were deleted on purpose.
    pub in_groups: u64,
    /// Number of these with a version that exactly one member provides.
    pub single: u64,
    /// Number of videos that have a copy and are no longer on their site.
    pub rescued: u64,
    /// Number of archived videos, including deleted ones and those of followed nodes.
    pub archived: u64,
    /// The videos without any copy.
    pub(super) lost: Vec<VideoId>,
    /// Some videos of each state.
    examples: [Vec<VideoId>; 4],
    /// The videos behind the totals.
    pub lists: Arc<Lists>,
    /// All videos of each state. Their keys need much less memory than their IDs.
    search_keys: [Vec<u64>; 4],
    /// Number of these that are leftovers or have no copy of any version, for each visibility.
    unwatchable: [u64; Visibility::COUNT],
    /// Number of videos with a version that exists only on one node, for each node.
    pub only_on: BTreeMap<NodeId, u64>,
    /// The videos that each group would lose with each of its members.
    sole_copies: BTreeMap<(GroupId, NodeId), SoleCopies>,
    /// Number of the files whose videos were deleted, for each imported folder.
    deleted_in_folders: BTreeMap<PathBuf, usize>,
    /// Nodes that had the last copies of lost videos.
    pub lost_with: BTreeSet<NodeId>,
    /// Number of the videos that only remain of others' videos, and their size in bytes.
    pub leftovers: (u64, u64),
    /// Number of videos that checked volunteers report, for each group. These copies count for no state.
    pub at_volunteers: BTreeMap<GroupId, u64>,
    /// Totals of each group.
    pub groups: BTreeMap<GroupId, GroupTotals>,
    /// False for the empty result that a page gets before the first count of a large archive.
    pub is_counted: bool,
    /// Number of videos that were read, including those that wait for approval or have failed.
    rows: u64,
    pass: Option<Pass>,
}

/// Totals over the videos of one group.
#[derive(Debug, Clone, Default)]
pub struct GroupTotals {
    /// Number of videos with a copy.
    pub videos: u64,
    /// Size of one copy of each in bytes.
    pub bytes: u64,
    /// Number of these videos that are not safe.
    pub at_risk: u64,
    /// Their size in bytes.
    pub at_risk_bytes: u64,
}

impl Summary {
    /// Number of videos in a state.
    #[must_use]
    pub fn count(&self, state: SafetyState) -> u64 {
        self.states[state as usize]
    }

    /// Number of videos in all states, and of those that are not stored yet.
    #[must_use]
    pub fn total(&self) -> u64 {
        self.states.iter().sum::<u64>() + self.pending.total()
    }

    /// Whether the archive has not changed since the count.
    #[must_use]
    pub fn is_current(&self, revision: Revision) -> bool {
        self.pass.is_some_and(|pass| pass.is_current(revision, clock::steady()))
    }

    /// Whether it calls all videos safe, although one has been found at risk since the count.
    #[must_use]
    pub fn is_disproved(&self) -> bool {
        self.count(SafetyState::Safe) == self.total() && self.lists.has_later_risk()
    }

    /// Number of the videos in an imported folder that were deleted from the archive.
    #[must_use]
    pub fn deleted_in(&self, folder: &FolderStatus) -> usize {
        // The folder may have been scanned since the count.
        self.deleted_in_folders.get(&folder.path).map_or(0, |deleted| folder.videos.min(*deleted))
    }

    /// The videos that a group would lose with a member.
    #[must_use]
    pub fn sole_copies(&self, member: (GroupId, NodeId)) -> SoleCopies {
        self.sole_copies.get(&member).cloned().unwrap_or_default()
    }

    /// Number of videos that were read.
    #[must_use]
    pub fn rows(&self) -> usize {
        self.rows as usize
    }

    /// Some videos in a state.
    #[must_use]
    pub fn examples(&self, state: SafetyState) -> &[VideoId] {
        &self.examples[state as usize]
    }

    /// The videos in a state, by their keys in the search index.
    #[must_use]
    pub fn search_keys(&self, state: SafetyState) -> &[u64] {
        &self.search_keys[state as usize]
    }

    /// Number of leftovers and of archived videos without any copy, of those that a viewer with this access sees.
    #[must_use]
    pub fn unwatchable(&self, sees: Visibility) -> u64 {
        self.unwatchable[..=sees as usize].iter().sum()
    }

    /// Counts a video of which only a void capture is left.
    pub(super) fn add_void(&mut self) {
        self.states[SafetyState::Lost as usize] += 1;
        self.undecided += 1;
    }

    fn is_recent(&self) -> bool {
        self.pass.is_some_and(|pass| pass.is_recent(clock::steady()))
    }

    fn add_volunteers(&mut self, assessment: &Assessment, reports: &VolunteerReports) {
        let mut groups = BTreeSet::new();
        for VersionCopies { version, .. } in &assessment.versions {
            let has_copy =
                |group: &&GroupId| version.captures.iter().any(|one| reports.has_copy(group, &one.id));
            groups.extend(version.groups.iter().filter(has_copy).copied());
        }
        groups.into_iter().for_each(|group| *self.at_volunteers.entry(group).or_default() += 1);
    }

    fn add_encrypted(&mut self, assessment: &Assessment) {
        let versions = || assessment.versions.iter();
        self.encrypted += u64::from(versions().any(|copies| copies.keepers().next().is_some()));
        self.restoring += u64::from(assessment.is_restoring && assessment.state() == SafetyState::LastCopy);
        let awaited =
            versions().filter(|copies| copies.holders.is_empty()).flat_map(|copies| &copies.encrypted);
        for keeper in awaited.map(|copy| copy.keeper).collect::<BTreeSet<_>>() {
            *self.only_encrypted_at.entry(keeper).or_default() += 1;
        }
    }

    fn add(&mut self, video: &VideoRow, assessment: &Assessment) {
        let has_copy = assessment.has_any_copy();
        self.archived += 1;
        if assessment.is_leftover() {
            self.leftovers = (self.leftovers.0 + 1, self.leftovers.1 + assessment.worst().version.bytes);
        }
        if !assessment.is_ours {
            return;
        }
        if assessment.blocked_since.is_some() {
            self.blocked += 1;
            return;
        }
        if assessment.is_deleted {
            self.deleted += 1;
            return;
        }
        self.states[assessment.state() as usize] += 1;
        self.search_keys[assessment.state() as usize].push(search_key(&video.id));
        let examples = &mut self.examples[assessment.state() as usize];
        examples.extend((examples.len() < MAX_EXAMPLES).then(|| video.id.clone()));

        self.lost.extend((!has_copy).then(|| video.id.clone()));
        self.add_encrypted(assessment);
        self.undecided += u64::from(assessment.versions.iter().any(|copies| !copies.deleted_by.is_empty()));
        self.rescued += u64::from(has_copy && video.gone.is_some());
        let mut sole_holders = BTreeSet::new();
        let mut groups = BTreeMap::<GroupId, u64>::new();
        for copies in &assessment.versions {
            if !copies.has_copy() {
                self.lost_with.extend(&copies.former_holders);
                self.lost_with.extend(copies.encrypted.iter().map(|copy| copy.keeper));
                continue;
            }
            sole_holders.extend(copies.sole_holder());
            for group in &copies.version.groups {
                let bytes = groups.entry(*group).or_default();
                *bytes = bytes.saturating_add(copies.version.bytes);
            }
        }
        sole_holders.into_iter().for_each(|node| *self.only_on.entry(node).or_default() += 1);
        for (group, bytes) in groups {
            let totals = self.groups.entry(group).or_default();
            totals.videos += 1;
            totals.bytes = totals.bytes.saturating_add(bytes);
            if assessment.state() != SafetyState::Safe {
                totals.at_risk += 1;
                totals.at_risk_bytes = totals.at_risk_bytes.saturating_add(bytes);
            }
        }
    }
}

/// The same number as `horahora_search::number`, which this crate cannot import.
fn search_key(video: &VideoId) -> u64 {
    let hash = blake3::hash(video.as_str().as_bytes());
    u64::from_be_bytes(hash.as_bytes()[..8].try_into().expect("a hash has 32 bytes"))
}

/// Returns the latest summary if it is fresh enough, or else a new one.
pub(super) fn cached(safety: &Safety, freshness: Freshness) -> Result<Arc<Summary>, StoreError> {
    if let Some(known) = reusable(safety, freshness)? {
        return Ok(known);
    }
    let _turn = safety.counting.try_lock().unwrap_or_else(|| blocking_wait(|| safety.counting.lock()));
    // Another request may have counted meanwhile.
    reusable(safety, freshness)?.map_or_else(|| count(safety, false, &mut |_, _| Ok(())), Ok)
}

/// Returns the latest summary, or a new one if that is quick.
pub(super) fn quick(safety: &Safety) -> Result<Arc<Summary>, StoreError> {
    reusable(safety, Freshness::Latest)?.map_or_else(|| count(safety, true, &mut |_, _| Ok(())), Ok)
}

fn reusable(safety: &Safety, freshness: Freshness) -> Result<Option<Arc<Summary>>, StoreError> {
    let Some(known) = safety.latest.lock().clone() else { return Ok(None) };
    let may_be_old = match freshness {
        Freshness::Current => false,
        // An old result must not call the archive safe after an import has begun, or after a copy has gone.
        Freshness::Recent if known.is_disproved() => false,
        Freshness::Recent => {
            known.is_recent() && (known.pending.total() > 0 || !has_open_import(&safety.catalogue)?)
        }
        Freshness::Latest => known.pass.is_some_and(|pass| pass.is_costly()),
    };
    if may_be_old && (!known.is_recent() || known.is_disproved()) {
        safety.outdated.notify_one();
    }
    Ok((may_be_old || known.is_current(safety.revision()?)).then_some(known))
}

pub(super) fn count(
    safety: &Safety,
    is_urgent: bool,
    visit: &mut Visit<'_>,
) -> Result<Arc<Summary>, StoreError> {
    let latest = || safety.latest.lock();
    let (begun, revision) = (clock::steady(), safety.revision()?);
    let mut pending = PendingCounter::begin(&safety.catalogue)?;
    let census = safety.census();
    let (mut summary, mut lists) = (Summary::default(), Lists::default());
    let mut deleted = BTreeSet::new();
    let is_searching = safety.is_searching();
    let local = safety.catalogue.groups().local();
    let is_searched = |found: &Assessment| {
        is_searching && !found.is_deleted && !found.has_any_copy() && found.worst().version.groups == [local]
    };
    for page in safety.catalogue.store.pages(&VIDEOS, b"", PAGE) {
        for (_, video) in page? {
            summary.rows += 1;
            let assessment = census.assess(&video)?;
            pending.add_video(&video, assessment.is_some())?;
            if let Some(assessment) = &assessment {
                visit(&video, assessment)?;
                lists.add(&video.id, video.added, List::all_of(assessment));
            }
            if assessment.as_ref().is_some_and(is_searched) {
                pending.totals.add(Pending::Searched, 1, &[], 0);
            } else if let Some(assessment) = assessment {
                summary.add(&video, &assessment);
                for (member, bytes) in census.sole_copies(&video, &assessment)? {
                    summary.sole_copies.entry(member).or_default().add(&video.id, bytes);
                }
                if assessment.archive_state() == ArchiveState::Deleted {
                    deleted.insert(video.id.clone());
                }
                if let Some(bytes) = blocked::freeable_bytes(&safety.catalogue, &video, &assessment)? {
                    summary.freeable = (summary.freeable.0 + 1, summary.freeable.1 + bytes);
                }
                summary.add_volunteers(&assessment, &safety.catalogue.volunteers);
                if let Some(copies) =
                    census.shared_copies(&video, &assessment)?.filter(|_| !assessment.is_deleted)
                {
                    summary.in_groups += 1;
                    summary.single += u64::from(copies == 1);
                }
                if !assessment.has_any_copy() || assessment.is_leftover() {
                    summary.unwatchable[safety.catalogue.visibility(&video)? as usize] += 1;
                }
            }
        }
        // A page must not wait for the first summary of a large archive.
        if is_urgent && clock::steady().ms_since(begun) > MAX_WAIT_MS {
            return Ok(latest().clone().unwrap_or_default());
        }
    }
    match unshared::lost(safety)?.len() as u64 {
        names if is_searching => pending.totals.add(Pending::Searched, names, &[], 0),
        names => summary.unrestored = names,
    }
    summary.states[SafetyState::Lost as usize] += summary.unrestored;
    summary.pending = pending.totals;
    summary.deleted_in_folders = folders::count_files_of(&safety.catalogue.store, &deleted)?;
    undecided::count_void(&census, &mut summary)?;
    summary.is_counted = true;
    lists.sort();
    summary.lists = Arc::new(lists);
    summary.pass = Some(Pass::end(revision, begun, summary.rows.max(summary.pending.total()) as usize));
    Ok(Arc::clone(latest().insert(Arc::new(summary))))
}
