//! Messages between nodes: protocol names, requests and responses, gossip, and the blob exchange.
//!
//! Each message is one canonical DAG-CBOR block with a size limit. The records in it are separate signed blocks,
//! which the receiver checks one by one. Everything else in a message is only a hint and may be wrong.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_bytes::{ByteArray, ByteBuf};
use thiserror::Error;

use crate::{
    audit::{NONCE, PROOF},
    codec::{self, Cid, CodecError},
    feed::{FeedId, Head},
    group::GroupId,
    id::{NodeId, VideoId},
    limits,
    sign::{BadSignature, Signable, Signed, Verified},
    time::Timestamp,
};

mod bounds;
pub mod names;

pub use names::Names;

/// Name of the protocol that tells peers a node's id and addresses (libp2p identify).
pub const IDENTIFY: &str = "/horahora/id/1";
/// Name of the protocol for the distributed hash table (libp2p Kademlia).
pub const KADEMLIA: &str = "/horahora/kad/1";
/// Name of the protocol for gossip (libp2p gossipsub).
pub const GOSSIP: &str = "/horahora/gossip/1";
/// Name of the protocol for requests and responses: [`Request`] and [`Response`].
pub const SYNC: &str = "/horahora/sync/2";
/// Name of the protocol for the exchange of blobs: [`Frame`](crate::transfer::Frame) and [`Answer`].
pub const BLOBS: &str = "/horahora/blobs/3";

/// The gossipsub topic of a group.
#[must_use]
pub fn topic(group: &GroupId) -> String {
    format!("/horahora/group/1/{group}")
}

/// A request to another node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Request {
    /// Exchanges the latest entries of feeds. Contains a summary of what the sender knows.
    Heads(Ask),
    /// Requests the entries of a feed.
    Entries {
        /// The feed.
        feed: FeedId,
        /// Position of the first requested entry.
        from: u64,
    },
    /// Requests the records of a capture in progress that the sender does not know yet.
    Growing {
        /// The capture's id.
        capture: Cid,
        /// The attempt that the sender knows: [`crate::growing::Growing::run`].
        run: Timestamp,
        /// Number of known segments by rendition.
        have: BTreeMap<String, u32>,
    },
    /// Asks how much of these captures the node stores.
    Holding {
        /// Addresses of their manifests.
        manifests: Vec<Cid>,
    },
    /// Asks which of these videos the node stores.
    Videos {
        /// The videos.
        videos: Vec<VideoId>,
    },
    /// Asks which captures of a group the node stores completely.
    Kept {
        /// The group.
        group: GroupId,
        /// The node's [`crate::holdings::Holdings::shelves`] as the sender knows them. Empty in the first request.
        known: ByteBuf,
    },
    /// Asks which captures of a video the node stores completely.
    Captures {
        /// The video.
        video: VideoId,
    },
    /// Storage check: asks the node to prove that it stores these blobs, see [`crate::audit::proof`].
    Prove {
        /// The sender's random number.
        nonce: ByteArray<NONCE>,
        /// Pairs of a manifest's address and the address of one of its blobs.
        blobs: Vec<(Cid, Cid)>,
    },
    /// Asks the node not to send these blobs to another node that is about to prove that it stores them. A new list
    /// replaces the old one. An empty list ends the request, and so does the time [`limits::KEPT_BACK_MS`].
    KeepBack {
        /// The node that must not get them.
        from: NodeId,
        /// Addresses of the blobs.
        blobs: Vec<Cid>,
    },
    /// Asks the node to store a part of the sender's encrypted backup. When all parts have arrived, they replace the
    /// previous backup. Only the sender can get them back.
    Deposit {
        /// Time when the backup was made.
        at: Timestamp,
        /// Index of this part, from 0.
        part: u32,
        /// Number of parts, at most [`limits::DEPOSIT_PARTS`].
        of: u32,
        /// The part, at most [`limits::DEPOSIT_BYTES`].
        bytes: ByteBuf,
    },
    /// Requests a part of the sender's own backup.
    Withdraw {
        /// Index of the part, from 0.
        part: u32,
    },
    /// Asks to join a group with a ticket.
    Join {
        /// The signed [`crate::group::Invite`].
        invite: ByteBuf,
        /// The signed [`crate::group::Redemption`].
        redemption: ByteBuf,
    },
    /// Asks a witness to grant the sender's claim on a job, or reports that the sender gives the job back.
    Claim {
        /// The signed [`crate::claim::Claim`].
        claim: ByteBuf,
    },
    /// Exchanges the valid claims on a group's jobs.
    Claims {
        /// The group.
        group: GroupId,
        /// The sender's known claims: each signed claim with its age in milliseconds.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        claims: Vec<(ByteBuf, u64)>,
    },
    /// News of a private group, sent to each member directly instead of by gossip.
    News {
        /// The group.
        group: GroupId,
        /// The news.
        gossip: Gossip,
    },
}

/// The response to a [`Request`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Response {
    /// Response to [`Request::Heads`].
    Heads(Heads),
    /// Response to [`Request::Entries`]: entries in order and without gaps. Empty if there are no more.
    Entries(Vec<EntryBlocks>),
    /// Response to [`Request::Growing`]: signed records in order.
    Growing(Vec<ByteBuf>),
    /// Response to [`Request::Holding`]: one item for each manifest.
    Holding(Vec<Held>),
    /// Response to [`Request::Videos`]: one item for each video.
    Videos(Vec<Copies>),
    /// Response to [`Request::Kept`].
    Kept {
        /// The signed [`crate::holdings::Holdings`].
        record: ByteBuf,
        /// The shelves that differ, as many as fit: number and marks of each.
        shelves: Vec<(u8, ByteBuf)>,
    },
    /// Response to [`Request::Captures`]: addresses of their manifests.
    Captures(Vec<Cid>),
    /// Response to [`Request::Prove`]: one item for each blob, `None` if the node does not store it.
    Proofs(Vec<Option<ByteArray<PROOF>>>),
    /// Response to [`Request::Withdraw`].
    Deposit {
        /// Time when the backup was made.
        at: Timestamp,
        /// Number of parts.
        of: u32,
        /// The requested part.
        bytes: ByteBuf,
    },
    /// Response to [`Request::Join`]: the sender is now a member.
    Joined {
        /// The group's signed genesis.
        genesis: ByteBuf,
    },
    /// Response to [`Request::Claim`].
    Vote(Vote),
    /// Response to [`Request::Claims`]: each known signed claim with its age in milliseconds.
    Claims(Vec<(ByteBuf, u64)>),
    /// Confirms [`Request::News`], [`Request::KeepBack`] and [`Request::Deposit`].
    Heard,
    /// The request was refused.
    Refused(Refusal),
}

/// A witness's response to a claim.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Vote {
    /// The witness grants the claim.
    Granted {
        /// The signed [`crate::claim::Granted`].
        grant: ByteBuf,
    },
    /// Another node has the job, or asked for it first.
    Held {
        /// That node's signed claim.
        claim: ByteBuf,
        /// Age of that claim in milliseconds.
        held_ms: u64,
    },
    /// The job is finished. The result is in the feeds.
    Over,
    /// The claim's epoch was already granted to another node. The claimant can repeat the claim with a later epoch.
    Behind {
        /// The last epoch that this witness granted.
        epoch: u32,
    },
    /// The claimant has too many open jobs without results.
    Exhausted,
    /// The witness cannot decide. The claimant should ask another one.
    Abstain,
}

/// Why a request was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Refusal {
    /// Not known to this node, or not visible to the sender.
    Unknown,
    /// The node is busy. Retry later.
    Busy,
    /// The ticket has expired.
    Expired,
    /// The ticket was already used by as many nodes as it allows.
    UsedUp,
    /// The inviting or the joining node has no right to do so: it was removed, or the group's policy forbids it.
    NotAllowed,
}

/// The part of a video that a node stores.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Copies {
    /// Nothing, or nothing that the sender may see.
    None,
    /// A part of it.
    Part,
    /// All of it.
    Whole,
}

/// A summary of what a node knows about the groups that the receiver may read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ask {
    /// Format version: 2.
    pub v: u8,
    /// The sender's signed [`Presence`] in its own group.
    pub presence: ByteBuf,
    /// The groups, each with its [`GroupHeads::digest`].
    pub groups: Vec<(GroupId, Cid)>,
}

/// The groups and feeds of a node, without those that the sender of the request already knows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Heads {
    /// Format version: 2.
    pub v: u8,
    /// The sender's signed [`Presence`] in its own group.
    pub presence: ByteBuf,
    /// The groups that the receiver may read. The node's own group comes first.
    pub groups: Vec<GroupHeads>,
}

/// The known feeds and members of one group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupHeads {
    /// The signed genesis.
    pub genesis: ByteBuf,
    /// The feeds: writer, incarnation and last entry. `None` if the request had the same digest.
    pub feeds: Option<Vec<(NodeId, u64, Head)>>,
    /// Proofs of conflicting histories: encoded [`crate::group::Fork`]s.
    pub forks: Vec<ByteBuf>,
    /// The latest signed [`Presence`] of members, newest first.
    pub presences: Vec<ByteBuf>,
}

impl GroupHeads {
    /// A hash of the last entries of a group's feeds, ordered by feed id, and of the number of proven forks.
    #[must_use]
    pub fn digest(feeds: &[(NodeId, u64, Head)], forks: usize) -> Cid {
        codec::block(&(feeds, forks as u64)).0
    }
}

/// An entry and its body, as sent to other nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EntryBlocks {
    /// The signed entry.
    pub entry: ByteBuf,
    /// The body, or `None` if it was erased.
    pub body: Option<ByteBuf>,
}

/// The part of a capture that a node stores, without the manifest itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Held {
    /// Number of blobs.
    pub blobs: u64,
    /// Their total size in bytes.
    pub bytes: u64,
}

/// A node's description of itself for a group. The latest one counts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Presence {
    /// Format version: 2.
    pub v: u8,
    /// The node.
    pub node: NodeId,
    /// The group.
    pub group: GroupId,
    /// Time of writing.
    pub at: Timestamp,
    /// Display name of the node.
    pub name: String,
    /// Program and version, for example `horahora/0.1.0`.
    pub software: String,
    /// Number of the group's videos that the node stores completely.
    pub videos: u64,
    /// Number of the group's videos that the node stores in part.
    pub parts: u64,
    /// Total size of their blobs in bytes.
    pub bytes: u64,
    /// Free disk space in bytes.
    pub free: u64,
    /// Addresses at which the node can be reached, best first.
    pub addresses: Vec<String>,
}

impl Signable for Presence {
    const PURPOSE: &'static str = "horahora/presence/2";

    fn signer(&self) -> NodeId {
        self.node
    }
}

/// A gossip message to all nodes of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Gossip {
    /// Format version: 1.
    pub v: u8,
    /// Feeds with new entries, each with its last one.
    pub heads: Vec<(FeedId, Head)>,
    /// Signed [`Growing`](crate::growing::Growing) records of captures in progress.
    pub growing: Vec<ByteBuf>,
    /// Signed [`Claim`](crate::claim::Claim)s.
    pub claims: Vec<ByteBuf>,
}

/// A frame of the blob exchange, from the requesting node to the node that stores the blob.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Want {
    /// Requests a blob.
    Blob {
        /// Number that identifies the answer.
        id: u32,
        /// Address of the blob.
        cid: Cid,
        /// Address of the manifest, or id of the capture in progress, to which the blob belongs. It decides whether
        /// the requesting node may get the blob.
        of: Cid,
        /// Whether a person is waiting for it. Such blobs are sent before those that are only copied.
        urgent: bool,
    },
    /// Cancels a request.
    Cancel {
        /// Number of the cancelled request.
        id: u32,
    },
}

/// A frame of the blob exchange, from the node that stores the blob. The blob's bytes follow.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Answer {
    /// Number of the request.
    pub id: u32,
    /// Size of the blob in bytes, or `None` if this node does not send it.
    pub bytes: Option<u64>,
}

/// Why a message was rejected.
#[derive(Debug, Error)]
pub enum MessageError {
    /// Not readable, too large or not canonical.
    #[error(transparent)]
    Codec(#[from] CodecError),
    /// The signature is not valid.
    #[error(transparent)]
    Signature(#[from] BadSignature),
    /// A list or a text is too long, or the version is not known.
    #[error("invalid {0} in the message")]
    Field(&'static str),
}

/// A message with its limits.
pub trait Message: Serialize + DeserializeOwned {
    /// Largest encoded size in bytes.
    const CAP: usize;

    /// Checks the limits of all lists and texts.
    ///
    /// # Errors
    /// The name of the part that exceeds its limit.
    fn check(&self) -> Result<(), &'static str>;

    /// Decodes and checks a message.
    ///
    /// # Errors
    /// If it is too large, malformed, or a part exceeds its limit.
    fn decode(bytes: &[u8]) -> Result<Self, MessageError> {
        let message: Self = codec::decode(bytes, Self::CAP)?;
        message.check().map_err(MessageError::Field)?;
        Ok(message)
    }

    /// Encodes the message.
    fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }
}

impl Presence {
    /// Decodes and checks a signed record.
    ///
    /// # Errors
    /// If it is malformed, exceeds a limit or has an invalid signature.
    pub fn decode(block: &[u8]) -> Result<Verified<Self>, MessageError> {
        let signed: Signed<Self> = codec::decode(block, limits::PRESENCE_BYTES)?;
        let presence = signed.verify()?;
        if presence.v != 2 {
            return Err(MessageError::Field("version"));
        }
        let long = |address: &String| address.len() > limits::ADDRESS_BYTES;
        if presence.addresses.len() > limits::ADDRESSES || presence.addresses.iter().any(long) {
            return Err(MessageError::Field("list of addresses"));
        }
        if presence.name.len() > limits::NAME_BYTES || presence.software.len() > limits::NAME_BYTES {
            return Err(MessageError::Field("name"));
        }
        Ok(presence)
    }
}
