//! Signed addresses with which two nodes behind routers find each other: as a reply code, or in the mainline DHT.

use std::fmt;

use ed25519_dalek::{SigningKey, VerifyingKey};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use crate::{Cid, NodeId, NodeKey, Signed, Timestamp, Verified, codec, group::Ticket, sign::Signable};

/// Maximum number of addresses in a contact. With [`MAX_ADDRESS_BYTES`], every contact fits into [`MAX_CONTACT_BYTES`].
pub const MAX_ADDRESSES: usize = 5;
/// Maximum size of one address.
pub const MAX_ADDRESS_BYTES: usize = 128;
/// Maximum size of a signed contact. BEP 44 allows 1,000 bytes, including the nonce and the tag of the encryption.
pub const MAX_CONTACT_BYTES: usize = 900;
/// Maximum number of slots for the joining nodes of one ticket. The inviting node reads all of them.
pub const MAX_JOIN_SLOTS: u8 = 4;

/// Start of each reply code. It includes the version.
const PREFIX: &str = "hhr1";

/// The addresses of a node, signed by that node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Contact {
    /// Format version: 1.
    pub v: u8,
    /// The node.
    pub node: NodeId,
    /// The invitation with which the node wants to join. `None` if the node is a member.
    pub invite: Option<Cid>,
    /// Time of writing.
    pub at: Timestamp,
    /// QUIC addresses as binary multiaddrs without `/p2p/`, best first.
    pub addresses: Vec<ByteBuf>,
}

impl Signable for Contact {
    const PURPOSE: &'static str = "horahora/contact/1";

    fn signer(&self) -> NodeId {
        self.node
    }
}

impl Contact {
    /// Decodes a block, and checks its signature and limits.
    #[must_use]
    pub fn decode(block: &[u8]) -> Option<Verified<Self>> {
        let signed: Signed<Self> = codec::decode(block, MAX_CONTACT_BYTES).ok()?;
        signed.verify().ok().filter(|contact| {
            contact.v == 1
                && contact.addresses.len() <= MAX_ADDRESSES
                && contact.addresses.iter().all(|address| address.len() <= MAX_ADDRESS_BYTES)
        })
    }
}

/// A contact as one line of text to give to another person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplyCode(pub Verified<Contact>);

impl ReplyCode {
    /// Whether a text is meant as a reply code, even a damaged one.
    #[must_use]
    pub fn is_meant(text: &str) -> bool {
        text.trim_start().starts_with(PREFIX)
    }

    /// Reads a code, ignoring white space. The signature also detects copying errors.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        let text: String = text.split_whitespace().collect();
        let rest = text.strip_prefix(PREFIX).filter(|rest| rest.len() <= MAX_CONTACT_BYTES * 2)?;
        Contact::decode(&bs58::decode(rest).into_vec().ok()?).map(Self)
    }
}

impl fmt::Display for ReplyCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{}", bs58::encode(self.0.block().1).into_string())
    }
}

/// The secret that the holders of a ticket share with its issuer. It cannot redeem the ticket.
#[must_use]
pub fn ticket_secret(ticket: &Ticket) -> [u8; 32] {
    blake3::derive_key("horahora/rendezvous/ticket/1", &ticket.secret)
}

/// The secret that only two nodes can compute (X25519). `None` if `other` is not a usable key.
#[must_use]
pub fn pair_secret(key: &NodeKey, other: &NodeId) -> Option<[u8; 32]> {
    let other = VerifyingKey::from_bytes(other.public_key()).ok().filter(|other| !other.is_weak())?;
    let shared = other.to_montgomery().mul_clamped(SigningKey::from_bytes(&key.secret()).to_scalar_bytes());
    Some(blake3::derive_key("horahora/rendezvous/pair/1", shared.as_bytes()))
}

/// Number of slots for the joining nodes of a ticket with this number of uses.
#[must_use]
pub fn join_slots(uses: u32) -> u8 {
    u8::try_from(uses).unwrap_or(u8::MAX).clamp(1, MAX_JOIN_SLOTS)
}

/// The place of one contact in the DHT. Its secret is needed to find, read or replace the contact.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Slot([u8; 32]);

impl Slot {
    /// The slot in which `writer` publishes for the others who have `secret`.
    #[must_use]
    pub fn written_by(secret: &[u8; 32], writer: &NodeId) -> Self {
        Self(*blake3::keyed_hash(secret, writer.public_key()).as_bytes())
    }

    /// A slot for joining nodes, whose ids the inviting node does not have yet.
    #[must_use]
    pub fn joining(secret: &[u8; 32], number: u8) -> Self {
        Self(*blake3::keyed_hash(secret, &[number]).as_bytes())
    }

    /// The secret Ed25519 key of the mutable item.
    #[must_use]
    pub fn item_key(&self) -> [u8; 32] {
        blake3::derive_key("horahora/rendezvous/item/1", &self.0)
    }

    /// The key that encrypts the contact.
    #[must_use]
    pub fn cipher_key(&self) -> [u8; 32] {
        blake3::derive_key("horahora/rendezvous/cipher/1", &self.0)
    }
}

impl fmt::Debug for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Slot")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code(count: usize, bytes: usize) -> ReplyCode {
        let key = NodeKey::from_secret(&[1; 32]);
        ReplyCode(key.sign(Contact {
            v: 1,
            node: key.node_id(),
            invite: Some(Cid::of(codec::Codec::DagCbor, b"invite")),
            at: Timestamp(1_800_000_000_000),
            addresses: vec![ByteBuf::from(vec![7; bytes]); count],
        }))
    }

    #[test]
    fn the_largest_code_survives_line_breaks() {
        let code = code(MAX_ADDRESSES, MAX_ADDRESS_BYTES);
        let mut text = code.to_string();
        text.insert_str(40, "\r\n ");
        assert_eq!(ReplyCode::read(&text), Some(code));
    }

    #[test]
    fn damaged_and_oversized_codes_are_refused() {
        let text = code(1, 11).to_string();
        assert_eq!(ReplyCode::read(&text[..text.len() - 1]), None);
        assert_eq!(ReplyCode::read(&code(MAX_ADDRESSES + 1, 11).to_string()), None);
        let mut block = code(1, 11).0.block().1;
        *block.last_mut().unwrap() ^= 1;
        assert_eq!(Contact::decode(&block), None);
    }

    #[test]
    fn only_the_two_nodes_share_a_secret() {
        let [a, b, c] = [1, 2, 3].map(|byte| NodeKey::from_secret(&[byte; 32]));
        let secret = pair_secret(&a, &b.node_id()).unwrap();
        assert_eq!(pair_secret(&b, &a.node_id()), Some(secret));
        assert_ne!(pair_secret(&c, &a.node_id()), Some(secret));
        assert_ne!(Slot::written_by(&secret, &a.node_id()), Slot::written_by(&secret, &b.node_id()));
        assert_eq!(pair_secret(&a, &NodeId::from_public_key([0; 32])), None);
    }
}
