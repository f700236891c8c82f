//! IDs of feeds and their entries. They must never change (RFC 4287, section 4.2.6), so they do not depend on the host name or a
//! proxy. They are made from a hash (RFC 9562, section 5.8).
//!
//! Nodes of the first release used addresses as IDs. Videos from that time keep them. Otherwise feed readers would show them as new.

use data_encoding::HEXLOWER;
use horahora_protocol::{NodeId, NodeKey, Timestamp};
use horahora_storage::{db::StoreError, tables::VideoRow};
use horahora_user_actions::services::node_records::NodeRecords;

use crate::video_path;

/// The data that the IDs are made from.
#[derive(Debug, Clone, Copy)]
pub(super) struct Ids {
    /// Videos that were added before this time have their address as ID. Zero if there are none.
    pub(super) since: Timestamp,
    pub(super) node: NodeId,
}

impl Ids {
    /// The ID of a search's feed. `path` is its path, `own` its full address.
    pub(super) fn feed(&self, path: &str, own: &str) -> String {
        if self.since > Timestamp::default() { own.to_owned() } else { urn(&format!("{} {path}", self.node)) }
    }

    /// The ID of a video's entry. It is the same on all nodes.
    pub(super) fn entry(&self, base: &str, row: &VideoRow) -> String {
        if row.added < self.since {
            format!("{base}{}", video_path(&row.id))
        } else {
            urn(&format!("video {}", row.id))
        }
    }
}

pub(super) fn feed_ids(key: &NodeKey, node_records: &NodeRecords) -> Result<Ids, StoreError> {
    let since = node_records.feed_ids_since()?;
    Ok(Ids { since, node: key.node_id() })
}

/// Stores at the first start from which time on videos have hashes as IDs.
pub fn begin_feed_ids(node_records: &NodeRecords) {
    if let Err(error) = node_records.feed_ids_since() {
        tracing::error!("could not save the start of the feed IDs: {error}");
    }
}

fn urn(name: &str) -> String {
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&blake3::hash(name.as_bytes()).as_bytes()[..16]);
    // The version (8) and variant bits of a UUID.
    (bytes[6], bytes[8]) = (bytes[6] & 0x0f | 0x80, bytes[8] & 0x3f | 0x80);
    let parts = [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| HEXLOWER.encode(&bytes[part]));
    format!("urn:uuid:{}", parts.join("-"))
}
