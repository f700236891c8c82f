//! Finds the videos that a block concerns. Tags and identical files take a pass over the archive, so these functions block.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use horahora_ledger::{
    approval::{
        normalised,
        search::{WantedTags, captures_where},
    },
    catalogue::Catalogue,
};
use horahora_protocol::{
    VideoId,
    approval::{Step, Subject},
    belonging::Belonging,
    group::GroupId,
};
use horahora_sources::anthology::{PartId, parts_of};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{SUMMARIES, VideoRow, summary_key},
};

/// Rows per database read.
const PAGE: usize = 500;

/// The groups that have archived videos of these creators and tags, each with those that it has not rejected.
pub(super) fn earlier(
    catalogue: &Catalogue,
    subjects: &[Subject],
) -> Result<BTreeMap<GroupId, BTreeSet<VideoId>>, StoreError> {
    let is_wide = |subject: &&Subject| !matches!(subject, Subject::Video(_));
    let wanted: BTreeSet<_> = subjects.iter().filter(is_wide).map(normalised).collect();
    let mut found = BTreeMap::<_, BTreeSet<_>>::new();
    let mut add = |video: &VideoRow| {
        for group in archived_in(catalogue, video)? {
            if !catalogue.approvals().subjects(&Batch::default(), &group, video)?.is_disjoint(&wanted) {
                let videos = found.entry(group).or_default();
                videos.extend((!video.is_rejected_in(&group)).then(|| video.id.clone()));
            }
        }
        Ok::<_, StoreError>(())
    };
    for subject in &wanted {
        let Subject::Creator { site, id } = subject else { continue };
        let mut after = None::<Vec<u8>>;
        loop {
            let page = catalogue.creators.videos(site, id, after.as_deref(), PAGE)?;
            let Some((last, _)) = page.last() else { break };
            after = Some(last.clone());
            page.iter().try_for_each(|(_, video)| add(video))?;
        }
    }
    if let Some(mut tags) = WantedTags::among(&wanted) {
        for id in tags.videos(catalogue)? {
            catalogue.video(&id)?.iter().try_for_each(&mut add)?;
        }
    }
    Ok(found)
}

/// The number of the subjects' archived videos that a group shows.
pub(in crate::services) fn shown(
    catalogue: &Catalogue,
    group: &GroupId,
    subjects: &[Subject],
) -> Result<u64, StoreError> {
    let mut ids = earlier(catalogue, subjects)?.remove(group).unwrap_or_default();
    ids.extend(videos_among(subjects).cloned());
    let mut count = 0;
    for id in &ids {
        if let Some(video) = catalogue.video(id)?
            && archived_in(catalogue, &video)?.contains(group)
        {
            let belonging = catalogue.approvals().belonging(&Batch::default(), Step::Show, group, &video)?;
            count += u64::from(matches!(belonging, Belonging::Belongs { .. }));
        }
    }
    Ok(count)
}

/// Whether a group rejects a subject, or else the creator or a tag of that video.
pub(in crate::services) fn is_rejected(
    catalogue: &Catalogue,
    group: &GroupId,
    subject: &Subject,
) -> Result<bool, StoreError> {
    let approvals = catalogue.approvals();
    for step in [Step::Fetch, Step::Show] {
        if approvals.rejection(group, step, subject)?.is_some() {
            return Ok(true);
        }
    }
    let Subject::Video(id) = subject else { return Ok(false) };
    let Some(video) = catalogue.video(id)? else { return Ok(false) };
    let is_known = video.groups.contains(group) || video.is_rejected_in(group);
    Ok(is_known
        && matches!(
            approvals.belonging(&Batch::default(), Step::Show, group, &video)?,
            Belonging::Rejected(_)
        ))
}

/// The videos of a group that a block of these would otherwise miss: their other parts, and identical files.
pub(super) fn related(
    catalogue: &Catalogue,
    group: &GroupId,
    videos: &BTreeSet<VideoId>,
) -> Result<BTreeSet<VideoId>, StoreError> {
    let mut found = other_parts(catalogue, group, videos)?;
    let with_parts = videos.union(&found).cloned().collect();
    found.extend(identical(catalogue, group, &with_parts)?);
    Ok(found)
}

/// One link on Bilibili stands for all parts of a video, but each part has its own ID. Rejected parts are left out.
fn other_parts(
    catalogue: &Catalogue,
    group: &GroupId,
    videos: &BTreeSet<VideoId>,
) -> Result<BTreeSet<VideoId>, StoreError> {
    let bvids: BTreeSet<_> = videos.iter().filter_map(PartId::of).map(|part| part.bvid).collect();
    let mut found = BTreeSet::new();
    for bvid in &bvids {
        for part in parts_of(&catalogue.store, bvid)? {
            if !videos.contains(&part.id)
                && groups_of(catalogue, &part)?.contains(group)
                && !is_rejected(catalogue, group, &Subject::Video(part.id.clone()))?
            {
                found.insert(part.id);
            }
        }
    }
    Ok(found)
}

/// The other videos of a group that have the same original files as one of these, unless the group has rejected them.
fn identical(
    catalogue: &Catalogue,
    group: &GroupId,
    videos: &BTreeSet<VideoId>,
) -> Result<BTreeSet<VideoId>, StoreError> {
    let mut originals = HashSet::new();
    for id in videos {
        let Some(video) = catalogue.video(id)? else { continue };
        for (capture, row) in catalogue.captures.of(&video)? {
            let Some(manifest) = row.revisions.last() else { continue };
            let summary = catalogue.store.get(&SUMMARIES, &summary_key(&capture, manifest))?;
            originals.extend(summary.map(|summary| summary.original).filter(|files| !files.is_empty()));
        }
    }
    let mut found = BTreeSet::new();
    if originals.is_empty() {
        return Ok(found);
    }
    for row in captures_where(catalogue, &mut |summary| originals.contains(&summary.original))? {
        if row.groups.contains(group)
            && !videos.contains(&row.video)
            && catalogue.video(&row.video)?.is_some_and(|video| !video.is_rejected_in(group))
        {
            found.insert(row.video);
        }
    }
    Ok(found)
}

/// The groups that have archived or requested a video.
pub(super) fn groups_of(catalogue: &Catalogue, video: &VideoRow) -> Result<BTreeSet<GroupId>, StoreError> {
    let mut groups = archived_in(catalogue, video)?;
    groups.extend(catalogue.groups_of_video(video)?);
    Ok(groups)
}

pub(super) fn videos_among(subjects: &[Subject]) -> impl Iterator<Item = &VideoId> {
    subjects.iter().filter_map(|subject| match subject {
        Subject::Video(id) => Some(id),
        Subject::Creator { .. } | Subject::Tag(_) => None,
    })
}

fn archived_in(catalogue: &Catalogue, video: &VideoRow) -> Result<BTreeSet<GroupId>, StoreError> {
    let captures = catalogue.captures.of(video)?.into_iter();
    Ok(captures.filter(|(_, row)| !row.revisions.is_empty()).flat_map(|(_, row)| row.groups).collect())
}
