//! Missing videos that wait for an admin of their group: a member has deleted the last copy, or only a void capture is left.

use std::collections::{BTreeMap, BTreeSet};

use horahora_ledger::{
    catalogue::is_excerpt,
    losses,
    void_captures::needs_download,
    void_copies::{self, Decision, ReportedCopy},
};
use horahora_protocol::{
    Cid, NodeId, VideoId,
    group::{GroupId, Role},
    moderation::Action,
    void_copy::{Description, MAX_LINKS},
};
use horahora_storage::{
    db::StoreError,
    tables::{JOBS, JobKey, VideoRow},
};
use horahora_system::clock;

use super::{Census, Pending, SafetyState, Summary, VersionCopies, pending::is_counted};

/// Time after the report of a void copy in which its download may not be queued yet. A loss would cause a notification.
const QUEUE_DELAY_MS: u64 = 60_000;

/// A video that waits for a decision.
#[derive(Debug, Clone)]
pub struct Undecided {
    pub video: VideoId,
    pub title: String,
    pub group: GroupId,
    /// Whether this node is an admin of the group.
    pub may_decide: bool,
    pub cause: Cause,
}

#[derive(Debug, Clone)]
pub enum Cause {
    /// These members have deleted the last copy.
    Deleted(Vec<NodeId>),
    Void(Box<ReportedCopy>),
}

/// All videos of this node's groups that wait for a decision, by title.
pub fn all(census: &Census<'_>) -> Result<Vec<Undecided>, StoreError> {
    let mut all = Vec::new();
    for id in losses::unconfirmed_videos(&census.safety.catalogue)? {
        if let Some(video) = census.safety.catalogue.video(&id)? {
            all.extend(deletions(census, &video)?);
        }
    }
    for copy in missing_copies(census)? {
        all.push(Undecided {
            video: copy.description.video.clone(),
            title: copy.description.title.clone(),
            group: copy.group,
            may_decide: is_admin(census, &copy.group),
            cause: Cause::Void(Box::new(copy)),
        });
    }
    all.sort_by(|a, b| a.title.cmp(&b.title));
    Ok(all)
}

/// The deletions of a video that no admin has confirmed, one for each group.
pub fn deletions(census: &Census<'_>, video: &VideoRow) -> Result<Vec<Undecided>, StoreError> {
    let mut groups = BTreeMap::<GroupId, BTreeSet<NodeId>>::new();
    let assessment = census.assess(video)?.filter(|found| !found.is_deleted);
    for (group, node) in assessment.iter().flat_map(|found| &found.versions).flat_map(|one| &one.deleted_by) {
        groups.entry(*group).or_default().insert(*node);
    }
    groups.retain(|group, _| census.joined.contains(group));
    let undecided = |(group, nodes): (GroupId, BTreeSet<NodeId>)| Undecided {
        video: video.id.clone(),
        title: video.title.clone(),
        group,
        may_decide: is_admin(census, &group),
        cause: Cause::Deleted(nodes.into_iter().collect()),
    };
    Ok(groups.into_iter().map(undecided).collect())
}

/// The reported void copies whose videos their groups still lack.
pub(crate) fn missing_copies(census: &Census<'_>) -> Result<Vec<ReportedCopy>, StoreError> {
    let catalogue = &census.safety.catalogue;
    let mut missing = Vec::new();
    for copy in void_copies::reported(catalogue)? {
        if copy.decision != Some(Decision::Discard)
            && void_copies::take_back(catalogue, &copy.description)?.is_none()
            && !is_taken_down(census, &copy.group, &copy.description)?
            && replacements(census, &copy.group, &copy.description)?.is_empty()
        {
            missing.push(copy);
        }
    }
    Ok(missing)
}

/// The valid versions in a group that have a complete copy, and make a void capture needless.
pub(crate) fn replacements(
    census: &Census<'_>,
    group: &GroupId,
    void: &Description,
) -> Result<Vec<VersionCopies>, StoreError> {
    let catalogue = &census.safety.catalogue;
    let mut found = Vec::new();
    let Some(video) = catalogue.video(&void.video)? else { return Ok(found) };
    for copies in census.assess(&video)?.into_iter().flat_map(|assessment| assessment.versions) {
        let version = &copies.version;
        let first = copies.version.captures[0];
        let files = catalogue.captures.original_of(&first.id, &first.manifest)?;
        if version.groups.contains(group)
            && !version.disputed
            && !copies.holders.is_empty()
            && replaces((&files, version.duration_ms), (&void.files, void.duration_ms), void.url.is_some())
        {
            found.push(copies);
        }
    }
    Ok(found)
}

/// Whether a takedown applies to a void capture. Its video may have no row.
pub(crate) fn is_taken_down(
    census: &Census<'_>,
    group: &GroupId,
    void: &Description,
) -> Result<bool, StoreError> {
    let catalogue = &census.safety.catalogue;
    let unknown = || VideoRow::queued(void.video.clone(), String::new(), String::new(), Default::default());
    let video = VideoRow { groups: vec![*group], ..catalogue.video(&void.video)?.unwrap_or_else(unknown) };
    Ok(catalogue.measures().of_video(&video)?.is_some_and(|measure| measure.action == Action::TakeDown))
}

/// Counts the videos of void copies that the totals lack: as lost, or as pending until their download is queued.
pub(super) fn count_void(census: &Census<'_>, summary: &mut Summary) -> Result<(), StoreError> {
    let catalogue = &census.safety.catalogue;
    let mut seen = BTreeSet::new();
    for copy in missing_copies(census)?.into_iter().filter(|copy| seen.insert(copy.description.video.clone()))
    {
        let id = &copy.description.video;
        let video = catalogue.video(id)?;
        let assessment = video.as_ref().map(|video| census.assess(video)).transpose()?.flatten();
        let job = catalogue.store.get(&JOBS, JobKey::Capture { video: id.clone() }.text().as_bytes())?;
        match assessment {
            Some(found) if found.is_ours && !found.is_deleted && found.state() == SafetyState::Lost => {
                summary.undecided += 1;
            }
            None if job.as_ref().is_some_and(is_counted) => {}
            None if copy.description.url.is_some()
                && clock::now().ms_since(copy.received) < QUEUE_DELAY_MS
                && needs_download(job.as_ref(), Some(copy.received)) =>
            {
                summary.pending.add(Pending::Waiting, 1, &[], 0);
            }
            _ => summary.add_void(),
        }
    }
    Ok(())
}

fn is_admin(census: &Census<'_>, group: &GroupId) -> bool {
    census.safety.catalogue.groups().role(group) == Some(Role::Admin)
}

/// Each version is given by its files and its length. Sites do not always send the same bytes, but other files of a personal
/// video are another version.
fn replaces(valid: (&[Cid], u64), void: (&[Cid], u64), has_site: bool) -> bool {
    let has_same_files = valid.0.iter().take(MAX_LINKS).eq(void.0);
    !valid.0.is_empty() && (has_same_files || has_site) && !is_excerpt(valid.1, void.1)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[test]
    fn only_the_same_files_or_a_whole_download_replace_a_void_copy() {
        let [same, other] = [b"a", b"b"].map(|bytes| [Cid::of(Codec::Raw, bytes)]);
        for (files, duration_ms, expected) in [
            (&same[..], 60_000, [true, true]),
            (&other, 60_000, [false, true]),
            (&other, 9_000, [false, false]),
            (&[], 60_000, [false, false]),
        ] {
            let found =
                [false, true].map(|has_site| replaces((files, duration_ms), (&same, 60_000), has_site));
            assert_eq!(found, expected, "{files:?} {duration_ms}");
        }
    }
}
