//! Nodes that use the same disk, the same bucket or the same files, and therefore have only one copy together.

use serde::{Deserialize, Serialize};

use crate::{NodeId, limits, message::Message};

/// Name of the libp2p protocol. Each side of a stream sends one [`Neighbours`]. The stream ends without a response if
/// the nodes have no group in common, or the storage is unavailable.
pub const NEIGHBOURS: &str = "/horahora/neighbours/1";
/// Maximum number of nodes in a message. Nobody runs more on one storage.
pub const MAX_NEIGHBOURS: usize = 64;

/// The other nodes that the sender found on its storage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Neighbours {
    /// The nodes.
    pub nodes: Vec<NodeId>,
}

impl Message for Neighbours {
    const CAP: usize = 8 << 10;

    fn check(&self) -> Result<(), &'static str> {
        if self.nodes.len() <= MAX_NEIGHBOURS { Ok(()) } else { Err("list of nodes") }
    }
}

/// Name of the libp2p protocol that compares disks. The request is [`DiskTags`], and the response [`SameDisk`].
pub const SAME_DISK: &str = "/horahora/same-disk/1";
/// Maximum number of disks in a request.
pub const MAX_DISKS: usize = 64;

/// Lets a node on the sender's computer recognise the sender's disks. To any other node, the tags are random numbers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskTags {
    /// A new random number in each request.
    pub nonce: u64,
    /// One [`DiskTags::tag`] for each disk.
    pub tags: Vec<u64>,
    /// The sender's failure domain, or nothing.
    pub domain: String,
}

impl DiskTags {
    /// The tag of a disk in one request. `secret` is random, and known only on the computer.
    #[must_use]
    pub fn tag(secret: &[u8], (sender, receiver): (&NodeId, &NodeId), nonce: u64, disk: &str) -> u64 {
        let mut hash = blake3::Hasher::new_keyed(&blake3::derive_key(SAME_DISK, secret));
        hash.update(sender.public_key()).update(receiver.public_key());
        hash.update(&nonce.to_le_bytes()).update(disk.as_bytes());
        let mut tag = [0; 8];
        hash.finalize_xof().fill(&mut tag);
        u64::from_le_bytes(tag)
    }

    /// Whether the sender's copies are one copy with those of a node that has these tags and this failure domain.
    #[must_use]
    pub fn is_one_copy(&self, tags: &[u64], domain: &str) -> bool {
        let are_apart = !domain.is_empty() && !self.domain.is_empty() && self.domain != domain;
        !are_apart && self.tags.iter().any(|tag| tags.contains(tag))
    }
}

impl Message for DiskTags {
    const CAP: usize = 2 << 10;

    fn check(&self) -> Result<(), &'static str> {
        let is_bounded = self.tags.len() <= MAX_DISKS && self.domain.len() <= limits::NAME_BYTES;
        if is_bounded { Ok(()) } else { Err("list of disks") }
    }
}

/// The result of [`DiskTags::is_one_copy`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SameDisk {
    /// Whether both nodes count as one copy.
    pub shared: bool,
}

impl Message for SameDisk {
    const CAP: usize = 16;

    fn check(&self) -> Result<(), &'static str> {
        Ok(())
    }
}

/// Name of the libp2p protocol that compares files. The request is [`FileIds`], and the response [`SharedFiles`].
pub const SHARED_FILES: &str = "/horahora/shared-files/1";
/// Maximum number of files in a request.
pub const MAX_FILES: usize = 100_000;

/// Identifies the sender's media files. Two nodes have the same ID for a file, but different IDs for its copies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileIds {
    /// The IDs. They reveal neither names nor content.
    pub files: Vec<u64>,
}

impl Message for FileIds {
    const CAP: usize = 1 << 20;

    fn check(&self) -> Result<(), &'static str> {
        if self.files.len() <= MAX_FILES { Ok(()) } else { Err("list of files") }
    }
}

/// The result of a comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SharedFiles {
    /// Whether the responder uses any of the files.
    pub shared: bool,
}

impl Message for SharedFiles {
    const CAP: usize = 16;

    fn check(&self) -> Result<(), &'static str> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_is_useless_outside_its_request() {
        let [a, b, c] = [1, 2, 3].map(|n| NodeId::from_public_key([n; 32]));
        let tag = DiskTags::tag(b"computer", (&a, &b), 1, "sda");
        for other in [
            DiskTags::tag(b"another", (&a, &b), 1, "sda"),
            DiskTags::tag(b"computer", (&c, &b), 1, "sda"),
            DiskTags::tag(b"computer", (&a, &c), 1, "sda"),
            DiskTags::tag(b"computer", (&a, &b), 2, "sda"),
            DiskTags::tag(b"computer", (&a, &b), 1, "sdb"),
        ] {
            assert_ne!(tag, other);
        }
    }

    #[test]
    fn only_two_different_failure_domains_separate_nodes_on_one_disk() {
        for (theirs, ours, expected) in
            [("", "", true), ("a", "", true), ("", "a", true), ("a", "a", true), ("a", "b", false)]
        {
            let request = DiskTags { nonce: 0, tags: vec![1, 2], domain: theirs.to_owned() };
            assert_eq!(request.is_one_copy(&[2], ours), expected);
            assert!(!request.is_one_copy(&[3], ours));
        }
    }
}
