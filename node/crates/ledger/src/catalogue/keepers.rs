//! Nodes with complete copies of a video, and captures that this node does not store.

use std::sync::PoisonError;

use horahora_protocol::{Cid, NodeId, approval::Rules, audit::Reputation, group::GroupId, limits};
use horahora_storage::{
    db::StoreError,
    tables::{DROPPED, TALLIES, TOLD, VIDEOS, VideoRow, told_key},
};

use super::Catalogue;
use crate::copies::Copies;

impl Catalogue {
    /// Copies of captures on all members.
    #[must_use]
    pub fn copies(&self) -> &Copies {
        &self.copies
    }

    /// Members of a video's groups that have a complete copy of the shown capture, according to their latest reports.
    pub fn keepers(&self, video: &VideoRow) -> Result<Vec<NodeId>, StoreError> {
        let Some(capture) = video.capture else { return Ok(Vec::new()) };
        let groups = self.groups_of(&capture)?;
        let counts = |group: &GroupId, node: &NodeId| {
            (groups.is_empty() || groups.contains(group)) && self.groups.counts(group, node)
        };
        Ok(self.copies.holders(&capture, counts))
    }

    /// Number of additional copies that a group's rules require for a video.
    pub fn copies_of(&self, rules: &Rules, video: &VideoRow) -> Result<u32, StoreError> {
        let tally = self.store.get(&TALLIES, video.id.as_str().as_bytes())?;
        Ok(rules.copies_of(video.about(tally.map_or(0, |tally| tally.up))))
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

    /// Whether this node and another one are members of the same group.
    #[must_use]
    pub fn is_fellow(&self, node: &NodeId) -> bool {
        self.groups.is_fellow(node)
    }

    /// Sets the captures that were taken down on this node.
    pub fn note_taken_down(&self, captures: Vec<Cid>) {
        let mut known = self.taken_down.lock().unwrap_or_else(PoisonError::into_inner);
        if *known != captures {
            *known = captures;
            self.copies.announce();
        }
    }

    /// Captures of a group that this node refuses to store: those taken down, then those deleted here, newest first.
    pub fn refused(&self, group: &GroupId) -> Result<Vec<Cid>, StoreError> {
        let mut rows = self.store.scan(&DROPPED, b"", None, usize::MAX)?;
        rows.sort_by_key(|(_, row)| std::cmp::Reverse(row.at));
        let mut captures = Vec::new();
        let taken_down = self.taken_down.lock().unwrap_or_else(PoisonError::into_inner).clone();
        for capture in taken_down {
            if self.groups_of(&capture)?.contains(group) {
                captures.push(capture);
            }
        }
        for (id, _) in rows.iter().take(limits::NEVER) {
            let video: Option<VideoRow> = self.store.get(&VIDEOS, id)?;
            for capture in video.iter().flat_map(VideoRow::all_captures) {
                if self.groups_of(&capture)?.contains(group) {
                    captures.push(capture);
                }
            }
        }
        Ok(captures)
    }

    /// Size of all blobs of a video's manifest according to its author; 0 if unknown.
    pub fn size_of(&self, video: &VideoRow) -> Result<u64, StoreError> {
        let Some((capture, manifest)) = video.capture.zip(video.manifest) else { return Ok(0) };
        let told = self.store.get(&TOLD, &told_key(&capture, &manifest))?;
        Ok(told.map_or(0, |told| told.summary.bytes))
    }
}
