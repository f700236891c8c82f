//! Captures of a video, and the choice of the one that is shown. Nodes that know the same captures choose the same one.

use std::collections::BTreeSet;

use horahora_protocol::{
    Cid, Codec, NodeId, Timestamp, VideoId, group::GroupId, holdings::PRINT, limits, moderation::Action,
};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{
        CAPTURES, CaptureRow, MANIFESTS, ManifestRow, ManifestSummary, RENDERED, RenderedRow, SUMMARIES,
        VIDEOS, VideoRow, rung_prefix, summary_key,
    },
};

use super::{
    FileVersions, Lineage, Link, Standing, StoredCapture, Version, creators::describe, is_same_length,
    site_states, tags,
};
use crate::{
    approval::Approvals, copies::Copies, donations, group_mirrors, groups::Groups,
    measures::EffectiveMeasures, missing_parts,
};

/// Capture with its latest manifest and the criteria for the choice.
#[derive(Debug, Clone)]
struct Candidate {
    capture: Cid,
    manifest: Cid,
    by: NodeId,
    /// Whether the capture is in a public group.
    public: bool,
    /// Whether its author has a conflicting history.
    disputed: bool,
    /// Whether the site withheld better formats from it.
    lacks_formats: bool,
    told: ManifestSummary,
}

/// Captures with media come before those with only details, public ones before private ones, undisputed before disputed ones, and only verified ones before a donated file. Then the order is: the original that
/// most nodes agree on, complete videos before excerpts, the greatest height, a capture from which no formats were
/// withheld, the highest bit rate, the latest capture (an earlier one may be lost), and the lowest address.
fn canonical(mut among: Vec<Candidate>) -> Option<Candidate> {
    // The first release stored no summaries.
    let has_media = |one: &Candidate| !one.told.original.is_empty() || one.told == ManifestSummary::default();
    if among.iter().any(has_media) {
        among.retain(has_media);
    }
    if among.iter().any(|one| one.public) {
        among.retain(|one| one.public);
    }
    if among.iter().any(|one| !one.disputed) {
        among.retain(|one| !one.disputed);
    }
    if among.iter().any(|one| one.told.donation.is_some()) {
        let is_verified = |one: &Candidate| one.told.donation.is_none() && !one.told.is_unverified;
        if among.iter().any(is_verified) {
            among.retain(is_verified);
        } else {
            among.retain(|one| one.told.donation.is_some());
        }
    }
    let agreeing = |original: &[Cid]| -> usize {
        let same = among.iter().filter(|one| one.told.original == original && !original.is_empty());
        // A continuation is no second download, so it must not outvote a better version.
        let downloads = same.filter(|one| one.told.continues.is_none()).map(|one| one.by);
        downloads.collect::<BTreeSet<_>>().len().max(usize::from(!original.is_empty()))
    };
    let longest = among.iter().map(|one| one.told.summary.duration_ms).max().unwrap_or(0);
    let rank = |one: &Candidate| {
        let summary = &one.told.summary;
        let is_complete = !is_excerpt(summary.duration_ms, longest);
        let lowest = std::cmp::Reverse(one.capture.to_bytes());
        (
            agreeing(&one.told.original),
            is_complete,
            summary.height,
            !one.lacks_formats,
            // If two downloads broke off, the longer one plays.
            one.lacks_formats.then_some(summary.duration_ms / 2_000),
            summary.bit_rate,
            one.told.fetched_at,
            lowest,
        )
    };
    among.iter().max_by_key(|one| rank(one)).cloned()
}

/// Whether a copy of this length is only an excerpt of another copy. yt-dlp saves excerpts under the id of the video.
/// Complete copies can differ by a few seconds, for example by a logo at the end.
#[must_use]
pub fn is_excerpt(duration_ms: u64, other_ms: u64) -> bool {
    let missing_ms = other_ms.saturating_sub(duration_ms);
    duration_ms > 0 && (missing_ms > duration_ms || missing_ms > (other_ms / 10).max(2_000))
}

/// The id under which a capture becomes a separate video. It follows from the capture, so that every node recognises such
/// videos without further data, also after a rebuild.
#[must_use]
pub fn id_of_clip(capture: &Cid) -> VideoId {
    VideoId::new("upload", &blake3::hash(&capture.to_bytes()).to_hex()).expect("a hash is a valid id")
}

/// The captures of all nodes and their manifests.
#[derive(Debug, Clone)]
pub struct Captures {
    pub(super) store: Store,
    pub(super) groups: Groups,
    pub(super) approvals: Approvals,
    pub(super) measures: EffectiveMeasures,
    pub(super) copies: Copies,
    pub(super) me: NodeId,
}

impl Captures {
    /// The versions of files that have changed.
    #[must_use]
    pub fn file_versions(&self) -> FileVersions<'_> {
        FileVersions(self)
    }

    /// Author and capture of a manifest, or `None` if it is not in the catalogue.
    pub fn manifest(&self, cid: &Cid) -> Result<Option<ManifestRow>, StoreError> {
        self.store.get(&MANIFESTS, &cid.to_bytes())
    }

    /// A capture, or `None` if it is not in the catalogue.
    pub fn row(&self, capture: &Cid) -> Result<Option<CaptureRow>, StoreError> {
        self.store.get(&CAPTURES, &capture.to_bytes())
    }

    /// The capture with a mark of a report. Marks are the first bytes of its hash.
    pub fn with_mark(&self, mark: u64) -> Result<Option<CaptureRow>, StoreError> {
        let mut hash = [0; blake3::OUT_LEN];
        hash[..PRINT].copy_from_slice(&mark.to_be_bytes());
        let key = Cid::from_hash(Codec::DagCbor, hash.into()).to_bytes();
        let prefix = &key[..key.len() - blake3::OUT_LEN + PRINT];
        Ok(self.store.scan(&CAPTURES, prefix, None, 1)?.pop().map(|(_, row)| row))
    }

    /// Groups of a capture. Captures made by an earlier version have none and were all public. An unknown capture has none
    /// either, so checks of access use [`Self::row`].
    pub fn groups_of(&self, capture: &Cid) -> Result<Vec<GroupId>, StoreError> {
        let row: Option<CaptureRow> = self.store.get(&CAPTURES, &capture.to_bytes())?;
        Ok(row.map_or_else(Vec::new, |row| row.groups))
    }

    pub fn groups_of_manifest(&self, manifest: &Cid) -> Result<Vec<GroupId>, StoreError> {
        self.manifest(manifest)?.map_or(Ok(Vec::new()), |made| self.groups_of(&made.capture))
    }

    /// Manifests of a capture, oldest first.
    pub fn revisions(&self, capture: &Cid) -> Result<Vec<Cid>, StoreError> {
        let row: Option<CaptureRow> = self.store.get(&CAPTURES, &capture.to_bytes())?;
        Ok(row.map_or_else(Vec::new, |row| row.revisions))
    }

    /// Node that made a capture.
    pub fn maker(&self, capture: &Cid) -> Result<Option<NodeId>, StoreError> {
        let row: Option<CaptureRow> = self.store.get(&CAPTURES, &capture.to_bytes())?;
        Ok(row.map(|row| row.by.unwrap_or(self.me)))
    }

    /// Author and address of a rendition that the capture's manifest does not include yet.
    pub fn rendered(&self, capture: &Cid, rung: &str) -> Result<Option<RenderedRow>, StoreError> {
        self.store.get(&RENDERED, &rung_prefix(capture, rung))
    }

    /// Known captures of a video that have a manifest.
    fn after(&self, video: &VideoRow, batch: &Batch) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
        let mut found = Vec::new();
        for capture in video.all_captures() {
            let row: Option<CaptureRow> = self.store.get_after(batch, &CAPTURES, &capture.to_bytes())?;
            found.extend(row.filter(|row| !row.revisions.is_empty()).map(|row| (capture, row)));
        }
        Ok(found)
    }

    /// Records a capture of a video and the summary of its manifest.
    pub fn note(
        video: &mut VideoRow,
        capture: Cid,
        manifest: &Cid,
        summary: &ManifestSummary,
        batch: &mut Batch,
    ) {
        batch.put(&SUMMARIES, &summary_key(&capture, manifest), summary);
        if summary.donation.is_some() {
            donations::note_video(&video.id, batch);
        }
        if video.captures.contains(&capture) {
            return;
        }
        // A video with more captures than this is being abused.
        if video.captures.len() < limits::CAPTURES_SHOWN {
            video.captures.push(capture);
        } else {
            tracing::warn!(video = %video.id, %capture, "ignored a capture, because its video has {} already", limits::CAPTURES_SHOWN);
        }
    }

    /// Selects the canonical capture of a video, as it will be once the batch is written. Returns whether there is one.
    pub fn show(&self, video: &mut VideoRow, batch: &mut Batch) -> Result<bool, StoreError> {
        self.approvals.update_exclusions(batch, video)?;
        let mut among = Vec::new();
        let mut hidden = Vec::new();
        for (capture, row) in self.after(video, batch)? {
            let Some(manifest) = row.revisions.last().copied() else { continue };
            let told = self.store.get_after(batch, &SUMMARIES, &summary_key(&capture, &manifest))?;
            let open = self.measures.open_groups(video, &row, Action::Hide);
            let is_hidden = (open.is_empty() && !row.groups.is_empty())
                || self.approvals.leftover_hold(batch, video, (&capture, &row))?.is_some();
            let groups = if is_hidden { &row.groups } else { &open };
            let public = groups.is_empty() || groups.iter().any(|group| self.groups.is_public(group));
            let by = row.by.unwrap_or(self.me);
            let disputed = row.disputed;
            let told = told.unwrap_or_default();
            let lacks_formats = missing_parts::lacks_formats(&self.store, batch, &capture, &by)?;
            let list = if is_hidden { &mut hidden } else { &mut among };
            list.push(Candidate { capture, manifest, by, public, disputed, lacks_formats, told });
        }
        // The admins of one group cannot hide the capture of another.
        let among = if among.is_empty() { hidden } else { among };
        let among = self.without_older(&video.id, self.without_held(video, among, batch)?, batch)?;
        let Some(best) = canonical(self.without_doubles(among, batch)?) else {
            (video.manifest, video.unseen) = (None, None);
            return Ok(false);
        };
        (video.capture, video.manifest) = (Some(best.capture), Some(best.manifest));
        // There is no summary for captures of an earlier version.
        if best.told != ManifestSummary::default() {
            let before = (video.creator_id.clone(), video.site_tags().to_vec());
            describe(&self.store, video, &best.told.summary, batch)?;
            let corrected = tags::corrected(self, video, &best.told.summary.tags, batch)?;
            video.set_tags(best.told.summary.tags.clone(), corrected);
            if (&before.0, &before.1[..]) != (&video.creator_id, video.site_tags()) {
                self.approvals.update_exclusions(batch, video)?;
            }
        }
        video.unseen = self.approvals.unseen(batch, video)?;
        site_states::mark(&self.store, video, batch)?;
        Ok(true)
    }

    /// A source that hides its capture does not hide those of this node's groups and household.
    fn without_held(
        &self,
        video: &VideoRow,
        among: Vec<Candidate>,
        batch: &Batch,
    ) -> Result<Vec<Candidate>, StoreError> {
        let mut has_held = false;
        let mut own = Vec::new();
        for one in among.iter().filter(|_| among.len() > 1) {
            if group_mirrors::is_held_here(&self.store, batch, video, (&one.capture, &one.by))? {
                has_held = true;
            } else if self.is_ours(&one.capture, batch)? {
                own.push(one.clone());
            }
        }
        Ok(if has_held && !own.is_empty() { own } else { among })
    }

    fn is_ours(&self, capture: &Cid, batch: &Batch) -> Result<bool, StoreError> {
        let row: Option<CaptureRow> = self.store.get_after(batch, &CAPTURES, &capture.to_bytes())?;
        Ok(row.is_some_and(|row| row.groups.iter().any(|group| self.groups.role(group).is_some())))
    }

    /// Applies the rules for changed files.
    fn without_older(
        &self,
        video: &VideoId,
        mut among: Vec<Candidate>,
        batch: &mut Batch,
    ) -> Result<Vec<Candidate>, StoreError> {
        if among.iter().all(|one| one.told.version.is_none()) {
            return Ok(among);
        }
        let links = among.iter().map(|one| Link::new(one.capture, one.by, one.disputed, &one.told));
        let lineage = Lineage::new(video, links.collect());
        self.file_versions().index(video, &lineage, batch)?;
        among.retain(|one| lineage.link(&one.capture).is_some_and(|link| lineage.may_show(link, &self.me)));
        Ok(among)
    }

    /// Chooses between a mirrored capture and others with the same files. One in a group of this node comes first, because it
    /// outlasts the source. Then the original comes before its copy. A private import does not replace the public capture of a
    /// mirror.
    fn without_doubles(&self, among: Vec<Candidate>, batch: &Batch) -> Result<Vec<Candidate>, StoreError> {
        if among.len() < 2 {
            return Ok(among);
        }
        let mut ranked = Vec::new();
        for one in &among {
            let is_ours = self.is_ours(&one.capture, batch)?;
            let is_original = group_mirrors::mirror_of(&self.store, &one.capture, &one.by)?.is_none();
            ranked.push((one, (is_ours, is_original)));
        }
        let is_double = |one: &Candidate, rank: (bool, bool)| {
            ranked.iter().any(|(other, its)| {
                let is_preferred = *its > rank && !(its.1 && rank.1);
                // A private capture must not hide a public video of this node's group.
                let may_hide = other.public || !one.public || !rank.0;
                is_preferred && may_hide && !other.disputed && other.told.original == one.told.original
            })
        };
        Ok(ranked
            .iter()
            .filter(|(one, rank)| !is_double(one, *rank))
            .map(|(one, _)| (*one).clone())
            .collect())
    }

    /// Latest manifest of a member's capture of a video in a group.
    pub fn captured(
        &self,
        video: &VideoRow,
        group: &GroupId,
        by: &NodeId,
    ) -> Result<Option<Cid>, StoreError> {
        let mut theirs = self.after(video, &Batch::default())?;
        theirs.retain(|(_, row)| row.by.unwrap_or(self.me) == *by && row.groups.contains(group));
        Ok(theirs.last().and_then(|(_, row)| row.revisions.last().copied()))
    }

    /// Whether a group has a capture of a video, as it will be once the batch is written.
    pub fn has_in(&self, video: &VideoRow, group: &GroupId, batch: &Batch) -> Result<bool, StoreError> {
        let captures = self.after(video, batch)?;
        Ok(captures
            .iter()
            .any(|(_, row)| !row.disputed && (row.groups.is_empty() || row.groups.contains(group))))
    }

    /// Whether a group has a capture of a video that is more than its details.
    pub fn has_media_in(&self, video: &VideoRow, group: &GroupId) -> Result<bool, StoreError> {
        for (capture, row) in self.of(video)? {
            if let Some(manifest) = row.revisions.last()
                && !row.disputed
                && (row.groups.is_empty() || row.groups.contains(group))
                && !self.is_only_details(&capture, manifest)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether each of these groups has a capture of a video. Without groups, whether there is any capture.
    pub fn has_in_all(&self, video: &VideoRow, groups: &[GroupId]) -> Result<bool, StoreError> {
        let batch = Batch::default();
        for group in groups {
            if !self.has_in(video, group, &batch)? {
                return Ok(false);
            }
        }
        Ok(video.manifest.is_some())
    }

    /// Authors and latest manifests of other nodes' captures of a video, the shown one first.
    pub fn of_others(&self, video: &VideoRow) -> Result<Vec<(NodeId, Cid)>, StoreError> {
        let made = |(_, row): (Cid, CaptureRow)| Some((row.by?, *row.revisions.last()?));
        Ok(self.of(video)?.into_iter().filter_map(made).filter(|(by, _)| *by != self.me).collect())
    }

    /// Known captures of a video that have a manifest, the shown one first.
    pub fn of(&self, video: &VideoRow) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
        let mut captures = self.after(video, &Batch::default())?;
        captures.sort_by_key(|(capture, _)| Some(*capture) != video.capture);
        Ok(captures)
    }

    /// A video without the captures that only the household has, for questions about its groups. Other members know nothing of
    /// those captures. Never store the result.
    pub fn without_household(&self, video: &VideoRow) -> Result<VideoRow, StoreError> {
        let mut shared = video.clone();
        for (capture, row) in self.of(video)? {
            if row.groups == [self.groups.local()] {
                shared.captures.retain(|other| *other != capture);
                if shared.capture == Some(capture) {
                    (shared.capture, shared.manifest) = (None, None);
                }
            }
        }
        Ok(shared)
    }

    /// This node's own captures of a video.
    pub fn own(&self, video: &VideoRow) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
        let mut captures = self.of(video)?;
        captures.retain(|(_, row)| row.by.is_none());
        Ok(captures)
    }

    /// The same without those that it made for others. Only these are the node's to share, and others cannot take them back.
    pub fn authored(&self, video: &VideoRow) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
        let mut captures = Vec::new();
        for (capture, row) in self.own(video)? {
            captures.extend((!self.is_made_for_others(&capture)?).then_some((capture, row)));
        }
        Ok(captures)
    }

    /// Whether this node made a capture for a mirror or as a continuation.
    pub fn is_made_for_others(&self, capture: &Cid) -> Result<bool, StoreError> {
        group_mirrors::is_made_for_others(&self.store, capture, &self.me)
    }

    /// Whether this node made a capture for a mirror.
    pub fn is_mirrored_here(&self, capture: &Cid) -> Result<bool, StoreError> {
        Ok(group_mirrors::mirror_of(&self.store, capture, &self.me)?.is_some())
    }

    /// Latest manifests of the captures of a video that have different originals, the shown one first. Disputed and replaced
    /// captures are skipped.
    pub fn different_copies(&self, video: &VideoRow) -> Result<Vec<Cid>, StoreError> {
        let (mut known, mut found) = (BTreeSet::new(), Vec::new());
        for (capture, row) in self.without_replaced(video)?.into_iter().filter(|(_, row)| !row.disputed) {
            let Some(manifest) = row.revisions.last().copied() else { continue };
            let original = self.original_of(&capture, &manifest)?;
            if original.is_empty() || known.insert(original) {
                found.push(manifest);
            }
        }
        Ok(found)
    }

    /// First blob of each original file of a capture. Empty if its manifest has no summary.
    pub fn original_of(&self, capture: &Cid, manifest: &Cid) -> Result<Vec<Cid>, StoreError> {
        Ok(self.store.get(&SUMMARIES, &summary_key(capture, manifest))?.unwrap_or_default().original)
    }

    /// The summary of a capture's latest manifest. Empty if it has none.
    pub fn last_summary(&self, capture: &Cid, row: &CaptureRow) -> Result<ManifestSummary, StoreError> {
        let Some(last) = row.revisions.last() else { return Ok(ManifestSummary::default()) };
        Ok(self.store.get(&SUMMARIES, &summary_key(capture, last))?.unwrap_or_default())
    }

    /// Whether a capture is not shown, and has a continuation in each of its groups. Its author then leaves the checks to others.
    pub fn is_continued(&self, video: &VideoRow, capture: &Cid) -> Result<bool, StoreError> {
        if video.capture == Some(*capture) {
            return Ok(false);
        }
        let mut covered = Vec::new();
        for (other, row) in self.of(video)? {
            if !row.disputed && self.last_summary(&other, &row)?.continues == Some(*capture) {
                covered.extend(row.groups);
            }
        }
        Ok(!covered.is_empty() && self.groups_of(capture)?.iter().all(|group| covered.contains(group)))
    }

    /// Whether the shown capture of a video has its details and no media.
    pub fn has_only_details(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let shown = video.capture.zip(video.manifest);
        shown.map_or(Ok(false), |(capture, manifest)| self.is_only_details(&capture, &manifest))
    }

    fn is_only_details(&self, capture: &Cid, manifest: &Cid) -> Result<bool, StoreError> {
        let summary = self.store.get(&SUMMARIES, &summary_key(capture, manifest))?;
        Ok(summary.is_some_and(|summary| summary.original.is_empty()))
    }

    /// Latest manifests of all known captures of a video, the shown one first.
    pub fn manifests_of(&self, video: &VideoRow) -> Result<Vec<Cid>, StoreError> {
        let captures = self.of(video)?;
        Ok(captures.iter().filter_map(|(_, row)| row.revisions.last().copied()).collect())
    }

    /// The captures of a video without those that have become separate videos. The shown one is first.
    pub fn without_clips(&self, video: &VideoRow) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
        let mut copies = Vec::new();
        for (capture, row) in self.of(video)? {
            if video.capture == Some(capture) || !self.is_separate(&capture, &row)? {
                copies.push((capture, row));
            }
        }
        Ok(copies)
    }

    /// The same without those that a later version of their file has replaced.
    pub fn without_replaced(&self, video: &VideoRow) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
        let lineage = self.file_versions().lineage(video, &Batch::default())?;
        let mut captures = self.without_clips(video)?;
        captures.retain(|(capture, _)| !lineage.is_replaced(capture));
        Ok(captures)
    }

    fn is_separate(&self, capture: &Cid, row: &CaptureRow) -> Result<bool, StoreError> {
        let Some(clip) = self.store.get(&VIDEOS, id_of_clip(capture).as_str().as_bytes())? else {
            return Ok(false);
        };
        let original = |capture: &Cid, row: &CaptureRow| {
            row.revisions.last().map(|last| self.original_of(capture, last)).transpose()
        };
        // Any member can publish a video with this id. It only counts if it has the same files.
        let own = original(capture, row)?;
        for (capture, row) in self.of(&clip)? {
            if original(&capture, &row)? == own {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The current versions of a video, the shown one first.
    pub fn versions(&self, video: &VideoRow) -> Result<Vec<Version>, StoreError> {
        let mut versions = self.all_versions(video)?;
        versions.retain(|version| version.standing == Standing::Current);
        Ok(versions)
    }

    /// The same with the earlier versions of changed files. A version is in no group that rejects it, unless all do. Captures with only details are no version beside one with media.
    pub fn all_versions(&self, video: &VideoRow) -> Result<Vec<Version>, StoreError> {
        let (mut versions, mut only_details) = (Vec::<Version>::new(), Vec::new());
        let captures = self.without_clips(video)?;
        let lineage = match captures.len() {
            0 | 1 => Lineage::new(&video.id, Vec::new()),
            _ => self.file_versions().lineage(video, &Batch::default())?,
        };
        let number = |capture: &Cid| lineage.link(capture).map(|link| link.tag.number);
        for (id, row) in captures {
            let Some(manifest) = row.revisions.last().copied() else { continue };
            let standing = if self.file_versions().is_in_doubt(&video.id, &lineage, &id)? {
                Standing::InDoubt
            } else if lineage.is_replaced(&id) {
                Standing::Replaced
            } else if row.by.is_none() && self.file_versions().is_overwritten(video, &id)? {
                Standing::Overwritten
            } else {
                Standing::Current
            };
            let summary = self.store.get(&SUMMARIES, &summary_key(&id, &manifest))?;
            let has_no_media = summary.as_ref().is_some_and(|summary| summary.original.is_empty());
            let summary = summary.unwrap_or_default();
            let (author, bytes) = (row.by.unwrap_or(self.me), summary.summary.bytes);
            let capture = StoredCapture {
                id,
                manifest,
                author,
                fetched_at: summary.fetched_at.max(row.started),
                bytes,
            };
            // A file that was cut off or edited can have the same first blob as before.
            let same = versions.iter_mut().find(|known| {
                !known.original.is_empty()
                    && known.original == summary.original
                    && is_same_length(known.duration_ms, summary.summary.duration_ms)
                    && known.standing == standing
                    && known.captures.iter().all(|one| one.author != author || number(&one.id) == number(&id))
            });
            if let Some(known) = same {
                known.captures.push(capture);
                known.disputed &= row.disputed;
                known.is_playable |= summary.summary.bit_rate.is_some();
                let more: Vec<_> =
                    row.groups.into_iter().filter(|group| !known.groups.contains(group)).collect();
                known.groups.extend(more);
                continue;
            }
            let version = Version {
                captures: vec![capture],
                groups: row.groups,
                duration_ms: summary.summary.duration_ms,
                height: summary.summary.height.unwrap_or(0),
                is_playable: summary.summary.bit_rate.is_some(),
                bytes,
                disputed: row.disputed,
                standing,
                original: summary.original,
            };
            if has_no_media { only_details.push(version) } else { versions.push(version) }
        }
        only_details.truncate(1);
        let mut versions = if versions.is_empty() { only_details } else { versions };
        for version in versions.iter_mut().filter(|_| !video.exclusions.is_empty()) {
            let is_own = version.captures.iter().any(|capture| capture.author == self.me);
            version.groups = self.without_rejecting(video, std::mem::take(&mut version.groups), is_own);
        }
        Ok(versions)
    }

    /// Leaves out the groups that reject a video. If all do, the household keeps this node's own capture, or else all stay:
    /// content without groups would count as public.
    #[must_use]
    pub fn without_rejecting(&self, video: &VideoRow, groups: Vec<GroupId>, is_own: bool) -> Vec<GroupId> {
        let open: Vec<_> = groups.iter().copied().filter(|group| !video.is_rejected_in(group)).collect();
        match open.is_empty() {
            false => open,
            true if is_own && video.stays_at_home() => vec![self.groups.local()],
            true => groups,
        }
    }

    /// The time since which all groups of a video's captures reject it. No node copies or counts such a video.
    pub fn blocked_since(&self, video: &VideoRow) -> Result<Option<Timestamp>, StoreError> {
        let since = video.exclusions.iter().filter_map(|exclusion| exclusion.rejected_since).max();
        if since.is_none() || video.stays_at_home() {
            return Ok(None);
        }
        let is_rejected = |(_, row): &(Cid, CaptureRow)| {
            !row.groups.is_empty() && row.groups.iter().all(|group| video.is_rejected_in(group))
        };
        let are_all_rejected = self.of(video)?.iter().all(is_rejected);
        Ok(since.filter(|_| are_all_rejected))
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{NodeKey, summary::Summary};
    use horahora_storage::tables::DonationTag;

    use super::*;

    fn cid(name: &str) -> Cid {
        Cid::of(Codec::Raw, name.as_bytes())
    }

    fn one(name: &str, author: u8, original: &str, height: u32, bit_rate: u64) -> Candidate {
        let original = if original.is_empty() { Vec::new() } else { vec![cid(original)] };
        let summary = Summary { height: Some(height), bit_rate: Some(bit_rate), ..Summary::default() };
        Candidate {
            capture: cid(name),
            manifest: cid(name),
            by: NodeKey::from_secret(&[author; 32]).node_id(),
            public: true,
            disputed: false,
            lacks_formats: false,
            told: ManifestSummary { original, summary, ..ManifestSummary::default() },
        }
    }

    /// Checks that every order of the candidates gives the same result, and returns it.
    fn chosen(among: &[Candidate]) -> Cid {
        let responses: BTreeSet<Vec<u8>> = (0..among.len())
            .flat_map(|start| {
                let mut turned = among.to_vec();
                turned.rotate_left(start);
                let mut back = turned.clone();
                back.reverse();
                [turned, back]
            })
            .map(|order| canonical(order).unwrap().capture.to_bytes())
            .collect();
        assert_eq!(responses.len(), 1, "the order matters");
        Cid::from_bytes(responses.first().unwrap()).unwrap()
    }

    #[test]
    fn without_captures_nothing_is_shown() {
        assert!(canonical(Vec::new()).is_none());
    }

    #[test]
    fn agreement_height_bit_rate_and_address_decide_in_that_order() {
        let (agreed, again) = (one("agreed", 1, "same", 360, 1), one("again", 2, "same", 360, 1));
        let (tall, dense, thin) =
            (one("tall", 3, "b", 1080, 5), one("dense", 4, "c", 720, 9), one("thin", 5, "d", 720, 8));
        let lowest = std::cmp::min_by_key(cid("agreed"), cid("again"), Cid::to_bytes);
        assert_eq!(chosen(&[agreed, again, tall.clone(), dense.clone(), thin.clone()]), lowest);
        assert_eq!(chosen(&[tall.clone(), dense.clone(), thin.clone()]), tall.capture);
        assert_eq!(chosen(&[thin, dense.clone()]), dense.capture);
    }

    #[test]
    fn an_excerpt_does_not_replace_the_whole_video() {
        let lasting = |name: &str, height: u32, duration_ms: u64| {
            let mut one = one(name, 1, name, height, 1);
            one.told.summary.duration_ms = duration_ms;
            one
        };
        let (whole, excerpt) = (lasting("whole", 360, 60_000), lasting("excerpt", 1080, 9_000));
        assert_eq!(chosen(&[whole.clone(), excerpt]), whole.capture);
        assert_eq!(chosen(&[whole.clone(), lasting("long excerpt", 1080, 45_000)]), whole.capture);
        let without_credits = lasting("without credits", 1080, 55_000);
        assert_eq!(chosen(&[whole, without_credits.clone()]), without_credits.capture);
    }

    #[test]
    fn the_latest_of_equal_captures_is_shown() {
        let later = |name: &str, day: u64| {
            let mut one = one(name, 1, "same", 360, 1);
            one.told.fetched_at = Timestamp(day);
            one
        };
        for names in [["a", "b", "c"], ["c", "a", "b"], ["b", "c", "a"]] {
            let [first, second, third] = [later(names[0], 1), later(names[1], 2), later(names[2], 3)];
            assert_eq!(chosen(&[first, second, third.clone()]), third.capture);
        }
    }

    #[test]
    fn several_captures_by_one_node_or_without_an_original_do_not_count_as_agreement() {
        let (first, again) = (one("first", 1, "same", 360, 1), one("again", 1, "same", 360, 1));
        let (bare, as_bare) = (one("bare", 2, "", 240, 1), one("as bare", 3, "", 240, 1));
        let other = one("other", 4, "b", 480, 1);
        assert_eq!(chosen(&[first, again, bare, as_bare, other.clone()]), other.capture);
    }

    #[test]
    fn a_continuation_is_shown_but_does_not_outvote_a_better_version() {
        let first = one("first", 1, "same", 360, 1);
        let mut continuation = one("continuation", 2, "same", 360, 1);
        continuation.told.continues = Some(first.capture);
        continuation.told.fetched_at = first.told.fetched_at.plus_ms(1);
        assert_eq!(chosen(&[first.clone(), continuation.clone()]), continuation.capture);
        assert_eq!(chosen(&[one("small", 3, "b", 240, 1), continuation.clone()]), continuation.capture);
        let better = one("better", 2, "c", 720, 1);
        assert_eq!(chosen(&[first, continuation, better.clone()]), better.capture);
    }

    #[test]
    fn public_details_do_not_hide_a_private_video() {
        let video = Candidate { public: false, ..one("video", 1, "a", 240, 1) };
        assert_eq!(chosen(&[one("details", 2, "", 1080, 1), video.clone()]), video.capture);
    }

    #[test]
    fn only_a_verified_public_copy_outranks_a_donated_file() {
        let mut donated = one("donated", 1, "a", 1080, 9);
        donated.told.donation = Some(DonationTag {
            group: cid("group"),
            capture: donated.capture,
            known_duration_ms: 0,
            was_lost: false,
        });
        let small = one("small", 2, "b", 240, 1);
        assert_eq!(chosen(&[donated.clone(), small.clone()]), small.capture);
        let mut imported = one("imported", 3, "c", 2160, 9);
        imported.told.is_unverified = true;
        assert_eq!(chosen(&[donated.clone(), imported.clone()]), donated.capture);
        assert_eq!(chosen(&[donated.clone(), imported, small.clone()]), small.capture);
        assert_eq!(chosen(&[donated.clone(), one("details", 2, "", 240, 1)]), donated.capture);
        assert_eq!(chosen(&[donated.clone(), Candidate { public: false, ..small }]), donated.capture);
    }

    #[test]
    fn private_and_disputed_captures_come_last() {
        let plain = one("plain", 1, "a", 240, 1);
        let hidden = Candidate { public: false, ..one("hidden", 2, "b", 1080, 1) };
        let forked = Candidate { disputed: true, ..one("forked", 3, "b", 1080, 1) };
        assert_eq!(chosen(&[plain.clone(), hidden.clone(), forked.clone()]), plain.capture);
        assert_eq!(chosen(&[hidden, forked.clone()]), forked.capture, "public captures come first");
    }
}
