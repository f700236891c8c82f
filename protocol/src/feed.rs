//! Feeds: append-only, signed, hash-chained logs. Each node writes one for each group and incarnation.

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    codec::{self, Cid, CodecError},
    entry::{Body, Entry},
    group::GroupId,
    id::NodeId,
    limits,
    sign::{BadSignature, NodeKey, Signed, Verified},
    time::Timestamp,
};

/// Number of entries at the end of a batch that are tried until one has a valid signature. Bounds the cost of a malicious batch.
const TRIES: usize = 4;

/// The id of a feed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FeedId {
    /// The group for which it is written.
    pub group: GroupId,
    /// The node that writes it.
    pub node: NodeId,
    /// Incarnation of that node. A node restored from a backup starts a new one, with a higher number.
    pub incarnation: u64,
}

/// The last entry of a feed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// Position of the last entry.
    pub seq: u64,
    /// Address of the last signed entry.
    pub entry: Cid,
}

/// Why an entry was not accepted as the next one of a feed.
#[derive(Debug, Error)]
pub enum FeedError {
    /// Not readable, too large or not canonical.
    #[error(transparent)]
    Codec(#[from] CodecError),
    /// The signature is not valid.
    #[error(transparent)]
    Signature(#[from] BadSignature),
    /// The entry belongs to another feed.
    #[error("the entry belongs to another feed")]
    OtherFeed,
    /// Entries before this one are missing. Request them first.
    #[error("entries are missing: expected number {expected}, received number {found}")]
    Gap {
        /// Position of the next entry.
        expected: u64,
        /// Position of the received entry.
        found: u64,
    },
    /// The entry has the right position but another predecessor. The writer signed two conflicting histories.
    #[error("conflicting history: entry {0} does not continue the known feed")]
    Fork(u64),
    /// A field is longer than allowed, or the version is not known.
    #[error("invalid {0} in the entry")]
    Field(&'static str),
}

/// The id of a feed and its last known entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Feed {
    id: FeedId,
    head: Option<Head>,
}

impl Feed {
    /// A feed that is known up to `head`. `None` if no entry is known.
    #[must_use]
    pub fn new(id: FeedId, head: Option<Head>) -> Self {
        Self { id, head }
    }

    /// The feed's id.
    #[must_use]
    pub fn id(&self) -> FeedId {
        self.id
    }

    /// The last known entry, if there is one.
    #[must_use]
    pub fn head(&self) -> Option<Head> {
        self.head
    }

    /// The position of the next entry.
    #[must_use]
    pub fn next_seq(&self) -> u64 {
        self.head.map_or(0, |head| head.seq.saturating_add(1))
    }

    /// The number of entries from the last known one up to `theirs`.
    #[must_use]
    pub fn missing(&self, theirs: Head) -> u64 {
        match self.head {
            Some(ours) => theirs.seq.saturating_sub(ours.seq),
            None => theirs.seq.saturating_add(1),
        }
    }

    /// Writes and signs the next entry of this node's own feed.
    #[must_use]
    pub fn append(&mut self, key: &NodeKey, body: &Body, at: Timestamp) -> Verified<Entry> {
        let entry = key.sign(Entry {
            v: 1,
            group: self.id.group,
            node: self.id.node,
            incarnation: self.id.incarnation,
            seq: self.next_seq(),
            previous: self.head.map(|head| head.entry),
            at,
            kind: body.kind().to_owned(),
            body: body.block().0,
        });
        self.head = Some(Head { seq: entry.seq, entry: entry.block().0 });
        entry
    }

    /// Decodes and checks the next entry. Moves the head only if the entry is valid.
    ///
    /// # Errors
    /// See [`FeedError`]. The feed is then unchanged.
    pub fn accept(&mut self, block: &[u8]) -> Result<Verified<Entry>, FeedError> {
        let (mut accepted, failed) = self.accept_all(&[block]);
        let entry = accepted.pop();
        entry.ok_or_else(|| failed.expect("an entry is either accepted or rejected with an error"))
    }

    /// Decodes and checks a batch of entries. Returns the accepted ones, and the reason if one was rejected.
    ///
    /// Only the signature of the last entry is checked. It also covers all entries before it, because each contains
    /// the hash of its predecessor. If that signature is not valid, the last entries are dropped one by one. The next
    /// batch may then prove them.
    pub fn accept_all(&mut self, blocks: &[impl AsRef<[u8]>]) -> (Vec<Verified<Entry>>, Option<FeedError>) {
        let (mut read, mut failed) = (Vec::new(), None);
        let mut next = *self;
        for block in blocks {
            match next.follow(block.as_ref()) {
                Ok(signed) => read.push((signed, next.head)),
                Err(error) => {
                    failed = Some(error);
                    break;
                }
            }
        }
        for _ in 0..TRIES {
            let Some((last, head)) = read.pop() else { break };
            match last.verify() {
                Ok(last) => {
                    let before = read.into_iter().map(|(signed, _)| Verified::linked(signed));
                    let accepted = before.chain([last]).collect();
                    self.head = head;
                    return (accepted, failed);
                }
                Err(error) => failed = Some(error.into()),
            }
        }
        (Vec::new(), failed)
    }

    /// Checks everything but the signature, and moves the head.
    fn follow(&mut self, block: &[u8]) -> Result<Signed<Entry>, FeedError> {
        let signed: Signed<Entry> = codec::decode(block, limits::ENTRY_BYTES)?;
        let entry = signed.claimed();
        let id = FeedId { group: entry.group, node: entry.node, incarnation: entry.incarnation };
        if id != self.id {
            return Err(FeedError::OtherFeed);
        }
        if entry.v != 1 {
            return Err(FeedError::Field("version"));
        }
        if entry.kind.is_empty() || entry.kind.len() > limits::KIND_BYTES {
            return Err(FeedError::Field("kind"));
        }
        let full = self.head.is_some_and(|head| head.seq == u64::MAX);
        if full || entry.seq != self.next_seq() {
            return Err(FeedError::Gap { expected: self.next_seq(), found: entry.seq });
        }
        if entry.previous != self.head.map(|head| head.entry) {
            return Err(FeedError::Fork(entry.seq));
        }
        self.head = Some(Head { seq: entry.seq, entry: Cid::of(codec::Codec::DagCbor, block) });
        // Changes of a group need a checked signature of their own. They then stay proven if the writer later signs a
        // conflicting history.
        if Body::is_fact(&entry.kind)
            && let Err(error) = signed.clone().verify()
        {
            return Err(error.into());
        }
        Ok(signed)
    }
}
