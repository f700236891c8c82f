//! Follow links: a public group and the addresses of some members, as text that can be posted anywhere.

use std::{fmt, str::FromStr};

use serde_bytes::ByteBuf;
use thiserror::Error;

use crate::{
    Cid, Codec, NodeId, codec,
    group::{Genesis, GroupId},
};

/// Maximum number of nodes in a link. A link must fit into a forum post.
pub const MAX_NODES: usize = 3;
/// Maximum number of addresses of each node.
pub const MAX_ADDRESSES: usize = 2;
/// Maximum length of an address. This is enough for a relay with a long host name.
pub const MAX_ADDRESS_BYTES: usize = 200;

/// Start of each code. It includes the version.
const PREFIX: &str = "hhfollow1";
/// Digits after the prefix with the length of the rest. They separate a wrapped code from the words after it.
const LENGTH_DIGITS: usize = 4;
/// Maximum size of the encoded genesis and nodes.
const MAX_BYTES: usize = 2_560;
/// Bytes of the BLAKE3 hash at the end of a code, to detect copying errors.
const CHECK_BYTES: usize = 4;

/// Nodes with their addresses. The addresses lack the last `/p2p/` part.
pub type Nodes = Vec<(NodeId, Vec<String>)>;

/// A checked follow link. Its text form is the code, without a web address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FollowLink {
    genesis: Vec<u8>,
    name: String,
    founder: NodeId,
    nodes: Nodes,
}

/// Why a follow link cannot be made or read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum FollowLinkError {
    /// A part is missing or was changed.
    #[error("the follow link is incomplete or damaged")]
    Damaged,
    /// Only members can read the group.
    #[error("a private group has no follow link")]
    Private,
}

impl FollowLink {
    /// Creates the link of the group with this signed genesis.
    ///
    /// # Errors
    /// If the genesis is not valid, the group is private, or the nodes exceed the limits.
    pub fn new(genesis: Vec<u8>, nodes: Nodes) -> Result<Self, FollowLinkError> {
        let decoded = Genesis::decode(&genesis).map_err(|_| FollowLinkError::Damaged)?;
        if !decoded.public {
            return Err(FollowLinkError::Private);
        }
        let is_bounded = nodes.len() <= MAX_NODES
            && nodes.iter().all(|(_, addresses)| {
                addresses.len() <= MAX_ADDRESSES
                    && addresses.iter().all(|address| address.len() <= MAX_ADDRESS_BYTES)
            });
        if !is_bounded {
            return Err(FollowLinkError::Damaged);
        }
        Ok(Self { name: decoded.name.clone(), founder: decoded.founder, genesis, nodes })
    }

    /// Finds the code in a pasted text, without checking it. Line breaks and quotation marks within the code are ignored.
    #[must_use]
    pub fn find(text: &str) -> Option<String> {
        let letters: String = text.chars().filter(char::is_ascii_alphanumeric).collect();
        letters.match_indices(PREFIX).find_map(|(start, _)| {
            let head = PREFIX.len() + LENGTH_DIGITS;
            let length: usize = letters.get(start + PREFIX.len()..start + head)?.parse().ok()?;
            Some(letters[start..].chars().take(head + length).collect())
        })
    }

    /// The ID of the group.
    #[must_use]
    pub fn group(&self) -> GroupId {
        Cid::of(Codec::DagCbor, &self.genesis)
    }

    /// The signed genesis of the group.
    #[must_use]
    pub fn genesis(&self) -> &[u8] {
        &self.genesis
    }

    /// The name that the founder signed.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The node that created the group.
    #[must_use]
    pub fn founder(&self) -> NodeId {
        self.founder
    }

    /// Nodes that had the group when the link was made. This list is not signed.
    #[must_use]
    pub fn nodes(&self) -> &[(NodeId, Vec<String>)] {
        &self.nodes
    }
}

impl fmt::Display for FollowLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = codec::encode(&(ByteBuf::from(self.genesis.clone()), &self.nodes));
        let check = blake3::hash(&bytes);
        bytes.extend(&check.as_bytes()[..CHECK_BYTES]);
        let rest = bs58::encode(bytes).into_string();
        write!(f, "{PREFIX}{:0width$}{rest}", rest.len(), width = LENGTH_DIGITS)
    }
}

impl FromStr for FollowLink {
    type Err = FollowLinkError;

    fn from_str(text: &str) -> Result<Self, FollowLinkError> {
        let code = Self::find(text).filter(|code| code.len() <= MAX_BYTES * 2);
        let code = code.ok_or(FollowLinkError::Damaged)?;
        let rest = &code[PREFIX.len() + LENGTH_DIGITS..];
        let bytes = bs58::decode(rest).into_vec().map_err(|_| FollowLinkError::Damaged)?;
        let (block, check) = bytes.split_last_chunk::<CHECK_BYTES>().ok_or(FollowLinkError::Damaged)?;
        if blake3::hash(block).as_bytes()[..CHECK_BYTES] != check[..] {
            return Err(FollowLinkError::Damaged);
        }
        let (genesis, nodes): (ByteBuf, Nodes) =
            codec::decode(block, MAX_BYTES).map_err(|_| FollowLinkError::Damaged)?;
        Self::new(genesis.into_vec(), nodes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{NodeKey, Timestamp};

    fn link(public: bool) -> Result<FollowLink, FollowLinkError> {
        let key = NodeKey::from_secret(&[7; 32]);
        let (founder, name) = (key.node_id(), "Keepers".to_owned());
        let genesis = Genesis { v: 1, founder, name, public, at: Timestamp(1), nonce: vec![1; 16] };
        let nodes = vec![(founder, vec!["/ip4/192.0.2.7/tcp/4150".to_owned()])];
        FollowLink::new(key.sign(genesis).block().1, nodes)
    }

    #[test]
    fn wrapped_link_is_found_between_words() {
        let link = link(true).unwrap();
        let code = link.to_string();
        let (start, end) = code.split_at(70);
        let post = format!("See https://example.org/groups/follow?link={start}\r\n> {end} and have fun");
        assert_eq!(post.parse::<FollowLink>(), Ok(link));
        assert_eq!(FollowLink::find("how to follow 1 group"), None);
    }

    #[test]
    fn shortened_link_is_damaged() {
        let code = link(true).unwrap().to_string();
        assert_eq!(code[..code.len() - 1].parse::<FollowLink>(), Err(FollowLinkError::Damaged));
    }

    #[test]
    fn private_group_has_no_link() {
        assert_eq!(link(false), Err(FollowLinkError::Private));
    }
}
