//! Unfinished captures on this node and others, with the segments that can already be watched.
//!
//! Kept in memory only. Nodes announce progress in small gossip records. A node that missed some requests them.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::{
    Cid, NodeId, NodeKey, Timestamp, Verified, VideoId,
    group::GroupId,
    growing::{CaptureProgress, Grown},
    limits,
    manifest::{Manifest, Rendition, Segment},
    step_limit::StepLimit,
    summary::Summary,
};
use horahora_system::clock;
use parking_lot::Mutex;

/// Maximum number of unfinished captures tracked for all other nodes. Each takes up to a few MB.
const MAX_OTHERS: usize = 64;
/// Maximum number tracked for one other node.
const PER_NODE: usize = 8;
/// Time without a record after which a node counts as offline.
const OFFLINE_MS: u64 = 45_000;
/// Interval at which a node repeats its record without progress.
const BEAT_MS: u64 = 10_000;
/// Maximum number of records in one answer.
const MAX_RESPONSE_RECORDS: StepLimit = StepLimit::new("records of progress", 32, 1..=3);
const RECORD_SEGMENTS: StepLimit = StepLimit::new("segments in a record", limits::GROWING_SEGMENTS, 4..=8);

/// Handle to the unfinished captures. Cheap to clone.
#[derive(Debug, Clone)]
pub struct CapturesInProgress {
    key: Arc<NodeKey>,
    captures: Arc<Mutex<BTreeMap<Cid, UnfinishedCapture>>>,
}

#[derive(Debug)]
struct UnfinishedCapture {
    node: NodeId,
    /// Groups of the capture. For another node's capture, the group in which it was announced.
    groups: Vec<GroupId>,
    /// Other blobs shown on its pages, such as thumbnail and subtitles.
    small: Vec<Cid>,
    /// Start time by the author's clock, limited to the time of the first record received here.
    began: Timestamp,
    video: VideoId,
    source_url: String,
    summary: Summary,
    run: Timestamp,
    at: Timestamp,
    permille: u16,
    rungs: BTreeMap<String, Rendition>,
    /// Number of announced segments per rendition, for this node's own captures.
    told: BTreeMap<String, usize>,
    /// Signed records that can be passed on, for other nodes' captures.
    records: Vec<Vec<u8>>,
    /// Time of the last record by this node's clock.
    heard: Timestamp,
}

/// Result of processing a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AppliedRecord {
    /// The record had new information.
    News,
    /// The record was already known, or its capture is not tracked.
    Old,
    /// Earlier records are missing and must be requested, starting from this state.
    Gap {
        /// Start time of the known attempt.
        run: Timestamp,
        /// Number of known segments per rendition.
        have: BTreeMap<String, u32>,
    },
}

/// Playable part of a capture that another node is making.
#[derive(Debug, Clone)]
pub struct Elsewhere {
    /// Node that makes the capture.
    pub node: NodeId,
    pub video: VideoId,
    /// Start time of the capture.
    pub began: Timestamp,
    /// Known details of the video.
    pub summary: Summary,
    /// Progress from 0 to 1.
    pub progress: f64,
    /// Unfinished renditions.
    pub renditions: Vec<Rendition>,
}

impl CapturesInProgress {
    #[must_use]
    pub fn new(key: Arc<NodeKey>) -> Self {
        Self { key, captures: Arc::default() }
    }

    /// Starts or restarts a capture on this node for these groups.
    pub fn begin(&self, draft: &Manifest, groups: &[GroupId]) {
        let now = clock::now();
        let rungs = draft.renditions.iter().map(|made| (made.id.clone(), made.clone())).collect();
        let making = UnfinishedCapture {
            node: self.key.node_id(),
            groups: groups.to_vec(),
            small: draft.blobs().iter().map(|blob| blob.cid).collect(),
            began: now,
            video: draft.video.clone(),
            source_url: draft.source_url.clone(),
            summary: Summary { bytes: 0, ..Summary::of(draft) },
            run: now,
            at: Timestamp::default(),
            permille: 0,
            rungs,
            told: BTreeMap::new(),
            records: Vec::new(),
            heard: now,
        };
        self.captures.lock().insert(draft.capture, making);
    }

    /// Updates the details of an own capture after its thumbnail was stored.
    pub fn poster(&self, draft: &Manifest) {
        if let Some(making) = self.captures.lock().get_mut(&draft.capture) {
            making.small = draft.blobs().iter().map(|blob| blob.cid).collect();
            making.summary = Summary { bytes: 0, ..Summary::of(draft) };
        }
    }

    /// Adds a rendition to an own capture once its init segment exists.
    pub fn head(&self, capture: &Cid, head: &Rendition) {
        if let Some(making) = self.captures.lock().get_mut(capture) {
            making.rungs.insert(head.id.clone(), Rendition { segments: Vec::new(), ..head.clone() });
        }
    }

    /// Adds a segment to a rendition of an own capture.
    pub fn grown(&self, capture: &Cid, rung: &str, segment: Segment) {
        if let Some(rung) =
            self.captures.lock().get_mut(capture).and_then(|making| making.rungs.get_mut(rung))
        {
            rung.segments.push(segment);
        }
    }

    /// Sets the progress of an own capture, from 0 to 1.
    pub fn progress(&self, capture: &Cid, fraction: f64) {
        if let Some(making) = self.captures.lock().get_mut(capture) {
            making.permille = (fraction.clamp(0.0, 1.0) * 1000.0) as u16;
        }
    }

    /// Removes a capture that is complete or was given up.
    pub fn end(&self, capture: &Cid) {
        self.captures.lock().remove(capture);
    }

    /// Removes another node's capture that was taken back. Returns the blobs that viewers may have fetched of it.
    #[must_use]
    pub fn recall(&self, capture: &Cid) -> Vec<Cid> {
        let Some(made) = self.elsewhere(capture) else { return Vec::new() };
        self.end(capture);
        made.renditions.iter().flat_map(Rendition::blobs).map(|blob| blob.cid).collect()
    }

    /// Signed records with the progress of own captures since the last call, for gossip in their groups.
    #[must_use]
    pub fn news(&self) -> Vec<(GroupId, Vec<u8>)> {
        let now = clock::now();
        let mut records = Vec::new();
        for (capture, making) in self.captures.lock().iter_mut().filter(|(_, m)| m.node == self.key.node_id())
        {
            let announced = std::mem::take(&mut making.told);
            let quiet = now.ms_since(making.at) < BEAT_MS;
            for group in making.groups.clone() {
                let (record, reached) = making.since(*capture, group, &announced, now);
                making.told = reached;
                if !quiet || record.rungs.iter().any(|rung| !rung.segments.is_empty()) {
                    making.at = now;
                    records.push((group, self.key.sign(record).block().1));
                }
            }
        }
        records
    }

    /// Processes a record of another node.
    pub fn apply(&self, record: &Verified<CaptureProgress>) -> AppliedRecord {
        if record.node == self.key.node_id() {
            return AppliedRecord::Old;
        }
        let mut captures = self.captures.lock();
        let known = captures.get(&record.capture);
        if known.is_some_and(|known| known.node != record.node || known.run > record.run) {
            return AppliedRecord::Old;
        }
        if known.is_none_or(|known| known.run < record.run) {
            let theirs = captures.values().filter(|making| making.node == record.node).count();
            let others = captures.values().filter(|making| making.node != self.key.node_id()).count();
            if known.is_none() && (theirs >= PER_NODE || others >= MAX_OTHERS) {
                return AppliedRecord::Old;
            }
            captures.insert(record.capture, UnfinishedCapture::of(record));
        }
        let making = captures.get_mut(&record.capture).expect("it was there or was just put there");
        let lacks = |rung: &Grown| {
            let known = making.rungs.get(&rung.head.id).map_or(0, |known| known.segments.len());
            rung.from as usize > known
        };
        if record.rungs.iter().any(lacks) {
            let have =
                making.rungs.iter().map(|(id, rung)| (id.clone(), rung.segments.len() as u32)).collect();
            return AppliedRecord::Gap { run: making.run, have };
        }
        making.take(record)
    }

    /// Groups of an unfinished capture, or `None` if it is unknown.
    #[must_use]
    pub fn groups(&self, capture: &Cid) -> Option<Vec<GroupId>> {
        self.captures.lock().get(capture).map(|making| making.groups.clone())
    }

    /// The video of an unfinished capture.
    #[must_use]
    pub fn video(&self, capture: &Cid) -> Option<VideoId> {
        self.captures.lock().get(capture).map(|making| making.video.clone())
    }

    /// Whether a blob is part of an unfinished capture.
    #[must_use]
    pub fn has(&self, capture: &Cid, blob: &Cid) -> bool {
        let captures = self.captures.lock();
        let Some(making) = captures.get(capture) else { return false };
        let in_rung = |rung: &Rendition| {
            rung.init.cid == *blob || rung.segments.iter().any(|segment| segment.cid == *blob)
        };
        making.small.contains(blob) || making.rungs.values().any(in_rung)
    }

    /// Records with the segments that a requesting node lacks, as published in `group`.
    #[must_use]
    pub fn records(
        &self,
        capture: &Cid,
        group: GroupId,
        run: Timestamp,
        have: &BTreeMap<String, u32>,
    ) -> Vec<Vec<u8>> {
        let captures = self.captures.lock();
        let Some(making) = captures.get(capture) else { return Vec::new() };
        let none = BTreeMap::new();
        let have = if making.run == run { have } else { &none };
        if making.node != self.key.node_id() {
            let all = making.records.iter().filter(|block| {
                CaptureProgress::decode(block)
                    .is_ok_and(|record| record.rungs.iter().any(|rung| rung.beyond(have)))
            });
            return all.take(MAX_RESPONSE_RECORDS.get()).cloned().collect();
        }
        let mut announced: BTreeMap<_, _> = have.iter().map(|(id, n)| (id.clone(), *n as usize)).collect();
        let mut records = Vec::new();
        for _ in 0..MAX_RESPONSE_RECORDS.get() {
            let (record, reached) = making.since(*capture, group, &announced, clock::now());
            if record.rungs.iter().all(|rung| rung.segments.is_empty()) {
                break;
            }
            announced = reached;
            records.push(self.key.sign(record).block().1);
        }
        records
    }

    /// Playable part of another node's capture, or `None` if it is unknown.
    #[must_use]
    pub fn elsewhere(&self, capture: &Cid) -> Option<Elsewhere> {
        self.playable(capture, |node| *node != self.key.node_id())
    }

    /// Playable part of a capture that was published without renditions, while its author is making them.
    #[must_use]
    pub fn made_by(&self, capture: &Cid, author: &NodeId) -> Option<Elsewhere> {
        self.playable(capture, |node| node == author)
    }

    fn playable(&self, capture: &Cid, is_maker: impl Fn(&NodeId) -> bool) -> Option<Elsewhere> {
        let captures = self.captures.lock();
        let making = captures.get(capture).filter(|making| is_maker(&making.node))?;
        Some(Elsewhere {
            node: making.node,
            video: making.video.clone(),
            began: making.began,
            summary: making.summary.clone(),
            progress: f64::from(making.permille) / 1000.0,
            renditions: making.rungs.values().cloned().collect(),
        })
    }

    /// Removes and returns captures of other nodes without recent records.
    #[must_use]
    pub fn silent(&self) -> Vec<(Cid, VideoId, NodeId)> {
        let (now, me) = (clock::now(), self.key.node_id());
        let mut gone = Vec::new();
        self.captures.lock().retain(|capture, making| {
            let silent = making.node != me && now.ms_since(making.heard) > OFFLINE_MS;
            if silent {
                gone.push((*capture, making.video.clone(), making.node));
            }
            !silent
        });
        gone
    }
}

impl UnfinishedCapture {
    fn of(record: &CaptureProgress) -> Self {
        Self {
            node: record.node,
            groups: vec![record.group],
            small: record.summary.poster.iter().map(|poster| poster.cid).collect(),
            began: record.run.min(clock::now()),
            video: record.video.clone(),
            source_url: record.source_url.clone(),
            summary: record.summary.clone(),
            run: record.run,
            at: Timestamp::default(),
            permille: 0,
            rungs: BTreeMap::new(),
            told: BTreeMap::new(),
            records: Vec::new(),
            heard: clock::now(),
        }
    }

    /// Creates one record with the segments after `announced`. Returns it with the new positions.
    fn since(
        &self,
        capture: Cid,
        group: GroupId,
        announced: &BTreeMap<String, usize>,
        now: Timestamp,
    ) -> (CaptureProgress, BTreeMap<String, usize>) {
        let mut reached = announced.clone();
        let mut remaining = RECORD_SEGMENTS.get();
        let mut rungs = Vec::new();
        for (id, rung) in &self.rungs {
            let from = announced.get(id).copied().unwrap_or(0).min(rung.segments.len());
            let segments: Vec<_> = rung.segments[from..].iter().take(remaining).copied().collect();
            remaining -= segments.len();
            reached.insert(id.clone(), from + segments.len());
            let head = Rendition { segments: Vec::new(), ..rung.clone() };
            rungs.push(Grown { head, from: u32::try_from(from).unwrap_or(u32::MAX), segments });
        }
        let record = CaptureProgress {
            v: 1,
            node: self.node,
            group,
            capture,
            video: self.video.clone(),
            source_url: self.source_url.clone(),
            summary: self.summary.clone(),
            run: self.run,
            at: now,
            permille: self.permille,
            rungs,
        };
        (record, reached)
    }

    fn take(&mut self, record: &Verified<CaptureProgress>) -> AppliedRecord {
        let mut news = record.at > self.at;
        let kept: usize = self.rungs.values().map(|rung| rung.segments.len()).sum();
        let remaining = limits::SEGMENTS.saturating_sub(kept);
        for rung in &record.rungs {
            let full = self.rungs.len() >= limits::RUNGS && !self.rungs.contains_key(&rung.head.id);
            if full || rung.segments.len() > remaining {
                continue;
            }
            let known = self.rungs.entry(rung.head.id.clone()).or_insert_with(|| rung.head.clone());
            let skip = known.segments.len() - (rung.from as usize).min(known.segments.len());
            for segment in rung.segments.iter().skip(skip) {
                known.segments.push(*segment);
                news = true;
            }
            if skip < rung.segments.len() && self.records.last().is_none_or(|last| *last != record.block().1)
            {
                self.records.push(record.block().1);
            }
        }
        if !news {
            return AppliedRecord::Old;
        }
        if record.at > self.at {
            (self.at, self.permille) = (record.at, record.permille);
            self.summary.clone_from(&record.summary);
        }
        self.heard = clock::now();
        AppliedRecord::News
    }
}
