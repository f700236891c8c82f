//! The records of this node's videos whose files have changed: the version that is being imported, and the admin's decisions.

use horahora_protocol::{
    Cid, VideoId,
    entry::{Body, kind_of},
    limits,
};
use horahora_storage::{
    db::{Batch, StoreError, Table},
    tables::{CAPTURES, ENTRIES, JOBS, JobKey, SUMMARIES, State, VIDEOS, VersionTag, VideoRow, summary_key},
};
use serde::{Deserialize, Serialize};

use super::{
    Captures, Transaction,
    lineage::{Lineage, Link},
};

/// Under the video's ID.
const FILE_VERSIONS: Table<Row> = Table::named("file_versions");
const CAUGHT_UP: Table<bool> = Table::named("meta");
const CAUGHT_UP_KEY: &[u8] = b"earlier_version_tags_read";

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Row {
    /// The latest change of the file.
    planned: Option<PlannedVersion>,
    /// Under the number of the edit.
    decisions: Vec<(u32, EditDecision)>,
    /// Whether a version waits for a decision.
    is_open: bool,
    /// The numbers of the older versions that the admin has taken back.
    #[serde(default)]
    taken_back: Vec<u32>,
}

impl Row {
    fn decision(&self, tag: VersionTag) -> Option<EditDecision> {
        let found = self.decisions.iter().find(|(edit, _)| *edit == tag.edit);
        found.map(|(_, decision)| *decision).or((tag.edit == 1).then_some(EditDecision::Confirmed))
    }
}

/// The admin's decision on a version whose video or audio has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EditDecision {
    /// It is the same video, and gets the groups and share links of the earlier version.
    Confirmed,
    /// It keeps the audience that it got from its folder.
    Limited,
}

/// All decisions on the versions of one video. No entry has them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionDecisions {
    #[serde(alias = "decisions")]
    edits: Vec<(u32, EditDecision)>,
    #[serde(default)]
    taken_back: Vec<u32>,
}

impl VersionDecisions {
    /// The rows of all versions, read as their decisions.
    pub const TABLE: Table<Self> = Table::named("file_versions");

    /// Adds a row with these decisions to the batch, if there are any.
    pub fn put(self, video: &VideoId, batch: &mut Batch) {
        if self != Self::default() {
            let row = Row { decisions: self.edits, taken_back: self.taken_back, ..Row::default() };
            batch.put(&FILE_VERSIONS, key(video), &row);
        }
    }
}

/// A changed file that an import has found.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PlannedVersion {
    /// The link of the job that imports the file.
    pub url: String,
    /// The ID that the file would have as a video of its own.
    pub content: VideoId,
    /// The capture of the file before the change.
    pub base: Cid,
    /// The tag of the new capture if video and audio are unchanged.
    pub tag: VersionTag,
    /// Whether the content is that of an older version, which the owner may have taken back.
    pub is_return: bool,
    /// Whether the file was this node's copy of `base`.
    pub is_overwritten: bool,
}

/// The versions of all files.
#[derive(Debug, Clone, Copy)]
pub struct FileVersions<'a>(pub(super) &'a Captures);

impl FileVersions<'_> {
    /// The published captures of a video, as they will be once the batch is written.
    pub fn lineage(self, video: &VideoRow, batch: &Batch) -> Result<Lineage, StoreError> {
        let Captures { store, me, .. } = self.0;
        let mut links = Vec::new();
        for capture in video.all_captures() {
            let Some(row) = store.get_after(batch, &CAPTURES, &capture.to_bytes())? else { continue };
            let Some(last) = row.revisions.last() else { continue };
            let summary = store.get_after(batch, &SUMMARIES, &summary_key(&capture, last))?;
            links.push(Link::new(capture, row.by.unwrap_or(*me), row.disputed, &summary.unwrap_or_default()));
        }
        Ok(Lineage::new(&video.id, links))
    }

    /// The captures that this node made for itself, the newest version first.
    pub fn authored(self, lineage: &Lineage) -> Result<Vec<Link>, StoreError> {
        let mut links = Vec::new();
        for link in lineage.links.iter().filter(|link| link.author == self.0.me) {
            links.extend((!self.0.is_made_for_others(&link.capture)?).then(|| link.clone()));
        }
        links.sort_by_key(|link| std::cmp::Reverse((link.tag.number, link.fetched_at)));
        Ok(links)
    }

    /// Whether a later version has taken the place of a capture of this node. This is cheap for videos that never changed.
    pub fn is_replaced(self, video: &VideoId, capture: &Cid, batch: &Batch) -> Result<bool, StoreError> {
        if self.row(video, batch)?.is_none() {
            return Ok(false);
        }
        let row = self.0.store.get_after(batch, &VIDEOS, key(video))?;
        row.map_or(Ok(false), |row| Ok(self.lineage(&row, batch)?.is_replaced(capture)))
    }

    /// Whether a replaced capture of this node must stay safe, because the admin has neither confirmed a later version nor
    /// taken this one back.
    pub fn is_in_doubt(self, video: &VideoId, lineage: &Lineage, capture: &Cid) -> Result<bool, StoreError> {
        let Some(link) = lineage.link(capture).filter(|link| link.author == self.0.me) else {
            return Ok(false);
        };
        let Some(row) = self.row(video, &Batch::default())? else { return Ok(false) };
        let is_confirmed = |new: &Link| row.decision(new.tag) == Some(EditDecision::Confirmed);
        let Captures { copies, groups, me, .. } = self.0;
        let has_copy = |one: &Link| {
            !copies.holders(&one.capture, |group, node| node == me || groups.counts(group, node)).is_empty()
        };
        Ok(!row.taken_back.contains(&link.tag.number) && lineage.is_in_doubt(link, is_confirmed, has_copy))
    }

    /// Records that the admin has taken back the version with this number.
    pub fn note_taken_back(self, video: &VideoId, number: u32) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.0.store);
        let mut row = self.row(video, &tx)?.unwrap_or_default();
        row.taken_back.push(number);
        tx.put(&FILE_VERSIONS, key(video), &row);
        tx.commit()
    }

    /// Whether the file of a capture was overwritten, and its new version is still being imported.
    pub fn is_overwritten(self, video: &VideoRow, capture: &Cid) -> Result<bool, StoreError> {
        if video.state.ended()
            || !self.planned(&video.id)?.is_some_and(|one| one.is_overwritten && one.base == *capture)
        {
            return Ok(false);
        }
        let job = self.0.store.get(&JOBS, JobKey::Capture { video: video.id.clone() }.text().as_bytes())?;
        Ok(video.state == State::Running || job.is_some_and(|job| !job.state.ended()))
    }

    /// Whether this node may lack the data of its capture without a loss, because the file has a newer version.
    pub fn is_outdated(self, video: &VideoId, capture: &Cid) -> Result<bool, StoreError> {
        let batch = Batch::default();
        if self.row(video, &batch)?.is_none() {
            return Ok(false);
        }
        let Some(video) = self.0.store.get(&VIDEOS, key(video))? else { return Ok(false) };
        Ok(self.lineage(&video, &batch)?.is_replaced(capture) || self.is_overwritten(&video, capture)?)
    }

    /// The latest change of a video's file, also if its version is published.
    pub fn planned(self, video: &VideoId) -> Result<Option<PlannedVersion>, StoreError> {
        Ok(self.row(video, &Batch::default())?.and_then(|row| row.planned))
    }

    /// The same while it has no capture.
    pub fn pending(self, video: &VideoId) -> Result<Option<PlannedVersion>, StoreError> {
        let Some(planned) = self.planned(video)? else { return Ok(None) };
        Ok((self.last_number(video)? < planned.tag.number).then_some(planned))
    }

    /// The videos that have such a change.
    pub fn all_pending(self) -> Result<Vec<VideoId>, StoreError> {
        let mut videos = Vec::new();
        for (key, _) in self.0.store.readable(&FILE_VERSIONS)? {
            if let Some(video) = video_of(&key)
                && self.pending(&video)?.is_some()
            {
                videos.push(video);
            }
        }
        Ok(videos)
    }

    /// Whether the job with this link imports a new version.
    pub fn is_pending(self, video: &VideoId, url: &str) -> Result<bool, StoreError> {
        Ok(self.pending(video)?.is_some_and(|planned| planned.url == url))
    }

    /// The highest number among this node's versions of a video. 0 without a capture.
    pub fn last_number(self, video: &VideoId) -> Result<u32, StoreError> {
        let Some(video) = self.0.store.get(&VIDEOS, key(video))? else { return Ok(0) };
        let links = self.authored(&self.lineage(&video, &Batch::default())?)?;
        Ok(links.first().map_or(0, |link| link.tag.number))
    }

    pub fn plan(self, video: &VideoId, planned: PlannedVersion) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.0.store);
        let row = self.row(video, &tx)?.unwrap_or_default();
        tx.put(&FILE_VERSIONS, key(video), &Row { planned: Some(planned), ..row });
        tx.commit()
    }

    /// Adds to the batch that a deleted video's path is forgotten. The decisions stay with its captures. `undo` restores the row.
    pub fn forget_plan(self, video: &VideoId, batch: &mut Batch, undo: &mut Batch) -> Result<(), StoreError> {
        if let Some(row) = self.row(video, batch)? {
            undo.put(&FILE_VERSIONS, key(video), &row);
            batch.put(&FILE_VERSIONS, key(video), &Row { planned: None, ..row });
        }
        Ok(())
    }

    /// Whether the capture of the file with this link would bring back an older version. No group gets it automatically.
    pub fn is_older_file(self, video: &VideoId, url: &str) -> Result<bool, StoreError> {
        if video.site() != "upload" || self.row(video, &Batch::default())?.is_none() {
            return Ok(false);
        }
        match self.pending(video)?.filter(|planned| planned.url == url) {
            Some(planned) => Ok(planned.is_return),
            None => Ok(self.last_number(video)? > 1),
        }
    }

    /// The decision on a version of this node. One that needs none counts as confirmed.
    pub fn decision(self, video: &VideoId, tag: VersionTag) -> Result<Option<EditDecision>, StoreError> {
        Ok(self.row(video, &Batch::default())?.unwrap_or_default().decision(tag))
    }

    /// Whether a manifest belongs to a version of this node that may be another video, and that the admin has not confirmed.
    pub fn is_unconfirmed(self, manifest: &Cid) -> Result<bool, StoreError> {
        let Some(made) = self.0.manifest(manifest)?.filter(|made| made.by == self.0.me) else {
            return Ok(false);
        };
        let summary = self.0.store.get(&SUMMARIES, &summary_key(&made.capture, manifest))?;
        let Some(tag) = summary.and_then(|summary| summary.version) else { return Ok(false) };
        Ok(self.decision(&made.video, tag)? != Some(EditDecision::Confirmed)
            && !self.0.is_mirrored_here(&made.capture)?)
    }

    /// Whether a version of this node has video or audio that the groups of its video should not get from its file.
    pub fn is_withheld(self, video: &VideoId, capture: &Cid) -> Result<bool, StoreError> {
        let batch = Batch::default();
        let Some(row) = self.row(video, &batch)? else { return Ok(false) };
        let Some(video) = self.0.store.get(&VIDEOS, key(video))? else { return Ok(false) };
        let lineage = self.lineage(&video, &batch)?;
        let Some(link) = lineage.link(capture).filter(|link| link.author == self.0.me) else {
            return Ok(false);
        };
        if lineage.is_replaced(capture) {
            return Ok(lineage
                .links
                .iter()
                .any(|new| lineage.follows(new, link) && new.tag.edit != link.tag.edit));
        }
        Ok(row.decision(link.tag) != Some(EditDecision::Confirmed)
            && self.0.groups_of(capture)? == [self.0.groups.local()])
    }

    pub fn decide(self, video: &VideoId, tag: VersionTag, decision: EditDecision) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.0.store);
        let mut row = self.row(video, &tx)?.unwrap_or_default();
        row.decisions.retain(|(edit, _)| *edit != tag.edit);
        row.decisions.push((tag.edit, decision));
        tx.put(&FILE_VERSIONS, key(video), &row);
        if let Some(video) = self.0.store.get(&VIDEOS, key(video))? {
            let lineage = self.lineage(&video, &tx)?;
            self.index(&video.id, &lineage, &mut tx)?;
        }
        tx.commit()
    }

    /// Adds the saved decisions that the database lacks to the batch.
    pub fn add_missing(
        self,
        video: &VideoId,
        saved: &VersionDecisions,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let known = self.row(video, batch)?.unwrap_or_default();
        let mut row = known.clone();
        row.decisions.extend(
            saved.edits.iter().filter(|(edit, _)| known.decisions.iter().all(|(other, _)| other != edit)),
        );
        row.taken_back.extend(saved.taken_back.iter().filter(|number| !known.taken_back.contains(number)));
        if (&row.decisions, &row.taken_back) != (&known.decisions, &known.taken_back) {
            batch.put(&FILE_VERSIONS, key(video), &row);
        }
        Ok(())
    }

    /// The videos with a version that waits for a decision.
    pub fn undecided(self) -> Result<Vec<VideoId>, StoreError> {
        let rows = self.0.store.readable(&FILE_VERSIONS)?.into_iter().filter(|(_, row)| row.is_open);
        Ok(rows.filter_map(|(key, _)| video_of(&key)).collect())
    }

    /// Reads the tags in the entries that an earlier release stored. Only the first call on a database does anything.
    pub fn read_earlier_tags(self) -> Result<(), StoreError> {
        let store = &self.0.store;
        if store.get(&CAUGHT_UP, CAUGHT_UP_KEY)?.is_some() {
            return Ok(());
        }
        for page in store.pages(&ENTRIES, b"", limits::BATCH_ENTRIES) {
            for (_, row) in page? {
                let body =
                    row.body.as_ref().filter(|_| kind_of(&row.entry).is_some_and(|kind| kind == "capture"));
                if let Some(Ok(Body::Capture(body))) = body.map(|body| Body::decode("capture", body))
                    && let Some(tag) = VersionTag::read(&body.tools)
                {
                    self.add_tag(&body.video, &summary_key(&body.capture, &body.manifest), tag)?;
                }
            }
        }
        store.put(&CAUGHT_UP, CAUGHT_UP_KEY, &true)
    }

    /// Gives a video with versions of this node its row. The tags are in the feeds, so the row returns after a rebuild.
    pub(super) fn index(
        self,
        video: &VideoId,
        lineage: &Lineage,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let mut changes = self.authored(lineage)?;
        changes.retain(Link::is_change);
        if changes.is_empty() {
            return Ok(());
        }
        let row = self.row(video, batch)?.unwrap_or_default();
        let is_open = changes
            .iter()
            .any(|link| !lineage.is_replaced(&link.capture) && row.decision(link.tag).is_none());
        batch.put(&FILE_VERSIONS, key(video), &Row { is_open, ..row });
        Ok(())
    }

    fn add_tag(self, video: &VideoId, summary_key: &[u8], tag: VersionTag) -> Result<(), StoreError> {
        let store = &self.0.store;
        let mut tx = Transaction::begin(store);
        let summary = store.get(&SUMMARIES, summary_key)?.filter(|summary| summary.version.is_none());
        let Some((mut summary, mut video)) = summary.zip(store.get(&VIDEOS, key(video))?) else {
            return Ok(());
        };
        summary.version = Some(tag);
        tx.put(&SUMMARIES, summary_key, &summary);
        self.0.show(&mut video, &mut tx)?;
        tx.put_video(&video);
        tx.commit()
    }

    fn row(self, video: &VideoId, batch: &Batch) -> Result<Option<Row>, StoreError> {
        self.0.store.get_after(batch, &FILE_VERSIONS, key(video))
    }
}

fn video_of(key: &[u8]) -> Option<VideoId> {
    str::from_utf8(key).ok()?.parse().ok()
}

fn key(video: &VideoId) -> &[u8] {
    video.as_str().as_bytes()
}
