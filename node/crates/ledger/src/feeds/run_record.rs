//! Keeps the heads of this node's own feeds in the computer's memory, for the next process of the node.
//!
//! A disk that was put back from an image looks like one that was only switched off, so nothing on it can show that its feeds are
//! complete. The record is on no disk.

use std::collections::BTreeMap;

use horahora_protocol::{Cid, NodeId, codec, group::GroupId};
use horahora_system::linux::boot_file::{BootFile, uptime_s};

/// Longest pause that counts as a restart. In a longer one, a copy of the data folder may have run on another computer.
const MAX_PAUSE_S: u64 = 15 * 60;
/// Maximum size of the record: 100 bytes for each group that the node has ever written to.
const MAX_BYTES: usize = 1 << 20;

/// The record's evidence about the head of a feed in the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Finding {
    /// The node ran with this head a moment ago.
    Latest,
    /// The node last ran with another head.
    Replaced,
    Unknown,
}

#[derive(Debug)]
pub(super) struct RunRecord {
    file: BootFile,
    /// The last entry of each feed, and the computer's uptime at which it was last known to be that.
    heads: BTreeMap<GroupId, (Cid, u64)>,
}

impl RunRecord {
    pub(super) fn open(node: &NodeId) -> std::io::Result<Self> {
        let file = BootFile::open(&node.to_string())?;
        let rows: Option<Vec<(GroupId, (Cid, u64))>> =
            file.read().and_then(|bytes| codec::decode(&bytes, MAX_BYTES).ok());
        let record = Self { file, heads: rows.into_iter().flatten().collect() };
        record.write();
        record.file.remove_abandoned();
        Ok(record)
    }

    pub(super) fn compare(&self, group: &GroupId, head: &Cid) -> Finding {
        finding(self.heads.get(group).copied(), head, uptime_s())
    }

    /// Records heads that are known to be the latest. The other groups keep their heads and times.
    pub(super) fn update(&mut self, heads: impl IntoIterator<Item = (GroupId, Cid)>) {
        let now_s = uptime_s().unwrap_or_default();
        self.heads.extend(heads.into_iter().map(|(group, head)| (group, (head, now_s))));
        self.write();
    }

    fn write(&self) {
        self.file.write(&codec::encode(&Vec::from_iter(&self.heads)));
    }
}

fn finding(recorded: Option<(Cid, u64)>, head: &Cid, now_s: Option<u64>) -> Finding {
    match recorded {
        Some((last, _)) if last != *head => Finding::Replaced,
        Some((_, at_s)) if now_s.is_some_and(|now_s| (at_s..=at_s + MAX_PAUSE_S).contains(&now_s)) => {
            Finding::Latest
        }
        _ => Finding::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::feeds::remote::tests::cid;

    #[test]
    fn only_the_same_head_after_a_short_pause_is_the_latest() {
        for (recorded, now_s, expected) in [
            (Some("head"), Some(100 + MAX_PAUSE_S), Finding::Latest),
            (Some("head"), Some(101 + MAX_PAUSE_S), Finding::Unknown),
            (Some("head"), Some(99), Finding::Unknown),
            (Some("head"), None, Finding::Unknown),
            (Some("later"), Some(1_000_000), Finding::Replaced),
            (None, Some(100), Finding::Unknown),
        ] {
            assert_eq!(finding(recorded.map(|name| (cid(name), 100)), &cid("head"), now_s), expected);
        }
    }
}
