//! Invitations to a group, and the tickets that carry them.
//!
//! A ticket contains the secret half of a one-time key. The signed invitation has the public half. The joining node
//! signs with both this key and its own, so nobody who sees the messages can reuse them for another node.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use thiserror::Error;

use super::{GroupId, Role};
use crate::{
    codec::{self, Cid},
    id::NodeId,
    limits,
    sign::{NodeKey, Signable, Signed, Verified},
    time::Timestamp,
};

/// Start of each ticket. It includes the version.
const PREFIX: &str = "hh1";
/// Bytes of the BLAKE3 hash at the end of a ticket, to detect copying errors.
const CHECK: usize = 4;

/// An invitation, signed by the inviting member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Invite {
    /// Format version: 1.
    pub v: u8,
    /// The group.
    pub group: GroupId,
    /// The inviting member.
    pub issuer: NodeId,
    /// Public half of the ticket's one-time key.
    pub holder: NodeId,
    /// The role that the new node gets.
    pub role: Role,
    /// Number of nodes that may use the invitation.
    pub uses: u32,
    /// Time after which the invitation is not valid any more, by the clock of the admitting member.
    pub expires: Timestamp,
}

impl Signable for Invite {
    const PURPOSE: &'static str = "horahora/invite/1";

    fn signer(&self) -> NodeId {
        self.issuer
    }
}

/// Proof that the joining node has the ticket, signed with the ticket's key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Proof {
    /// Format version: 1.
    pub v: u8,
    /// Address of the signed invitation.
    pub invite: Cid,
    /// Public half of the ticket's one-time key.
    pub holder: NodeId,
    /// The joining node.
    pub node: NodeId,
}

impl Signable for Proof {
    const PURPOSE: &'static str = "horahora/ticket/1";

    fn signer(&self) -> NodeId {
        self.holder
    }
}

/// A node's request to join a group with a ticket, signed by that node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Redemption {
    /// Format version: 1.
    pub v: u8,
    /// The joining node.
    pub node: NodeId,
    /// The incarnation in which it will write its feed for the group.
    pub incarnation: u64,
    /// Proof that it has the ticket.
    pub proof: Signed<Proof>,
}

impl Signable for Redemption {
    const PURPOSE: &'static str = "horahora/redemption/1";

    fn signer(&self) -> NodeId {
        self.node
    }
}

/// A ticket: an invitation with its secret key, as one line of text to give to another person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ticket {
    /// Format version: 1.
    pub v: u8,
    /// The signed invitation.
    pub invite: ByteBuf,
    /// Secret half of the one-time key.
    #[serde(with = "serde_bytes")]
    pub secret: Vec<u8>,
    /// Display name of the group.
    pub name: String,
    /// Addresses of members, including their `/p2p/` part, best first.
    pub addresses: Vec<String>,
}

/// Why a text is not a valid ticket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum TicketError {
    /// The text does not begin with `hh1`.
    #[error("this is not a ticket: tickets begin with hh1")]
    NotATicket,
    /// A part is missing or was changed.
    #[error("the ticket is damaged: copy the complete ticket again")]
    Damaged,
}

impl Ticket {
    /// Decodes and checks the invitation.
    ///
    /// # Errors
    /// [`TicketError::Damaged`] if the invitation or the secret key is not valid.
    pub fn invite(&self) -> Result<Verified<Invite>, TicketError> {
        let invite = decode::<Invite>(&self.invite).ok_or(TicketError::Damaged)?;
        let holder = self.holder().ok_or(TicketError::Damaged)?;
        let fits = invite.v == 1 && holder.node_id() == invite.holder;
        if fits { Ok(invite) } else { Err(TicketError::Damaged) }
    }

    /// Creates the signed request with which the node that owns `key` joins the group.
    ///
    /// # Errors
    /// [`TicketError::Damaged`] if the invitation or the secret key is not valid.
    pub fn redeem(&self, key: &NodeKey, incarnation: u64) -> Result<Verified<Redemption>, TicketError> {
        let (invite, holder) = (self.invite()?, self.holder().ok_or(TicketError::Damaged)?);
        let proof = Proof { v: 1, invite: invite.block().0, holder: invite.holder, node: key.node_id() };
        let proof = holder.sign(proof).into_signed();
        Ok(key.sign(Redemption { v: 1, node: key.node_id(), incarnation, proof }))
    }

    fn holder(&self) -> Option<NodeKey> {
        Some(NodeKey::from_secret(self.secret.as_slice().try_into().ok()?))
    }
}

impl fmt::Display for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = codec::encode(self);
        let check = blake3::hash(&bytes);
        bytes.extend(&check.as_bytes()[..CHECK]);
        write!(f, "{PREFIX}{}", bs58::encode(bytes).into_string())
    }
}

impl FromStr for Ticket {
    type Err = TicketError;

    fn from_str(text: &str) -> Result<Self, TicketError> {
        let text: String = text.chars().filter(|letter| !letter.is_whitespace()).collect();
        // The link of a ticket has the ticket as its fragment.
        let text = text.split_once("/groups/ticket#").map_or(text.as_str(), |(_, fragment)| fragment);
        let rest = text.strip_prefix(PREFIX).ok_or(TicketError::NotATicket)?;
        if rest.len() > limits::TICKET_BYTES * 2 {
            return Err(TicketError::Damaged);
        }
        let bytes = bs58::decode(rest).into_vec().map_err(|_| TicketError::Damaged)?;
        let (block, check) = bytes.split_last_chunk::<CHECK>().ok_or(TicketError::Damaged)?;
        if blake3::hash(block).as_bytes()[..CHECK] != check[..] {
            return Err(TicketError::Damaged);
        }
        let ticket: Self = codec::decode(block, limits::TICKET_BYTES).map_err(|_| TicketError::Damaged)?;
        let bounded = ticket.name.len() <= limits::NAME_BYTES
            && ticket.addresses.len() <= limits::ADDRESSES
            && ticket.addresses.iter().all(|address| address.len() <= limits::ADDRESS_BYTES);
        if ticket.v != 1 || !bounded {
            return Err(TicketError::Damaged);
        }
        ticket.invite()?;
        Ok(ticket)
    }
}

/// An invitation and the matching request to join.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Admission {
    /// The signed invitation.
    pub invite: Verified<Invite>,
    /// The signed request to join.
    pub redemption: Verified<Redemption>,
}

impl Admission {
    /// Checks all three signatures and whether the parts match each other. Returns `None` if anything is not valid.
    #[must_use]
    pub fn decode(group: &GroupId, invite: &[u8], redemption: &[u8]) -> Option<Self> {
        let invite_id = Cid::of(codec::Codec::DagCbor, invite);
        let invite = decode::<Invite>(invite)?;
        let redemption = decode::<Redemption>(redemption)?;
        let proof = redemption.proof.clone().verify().ok()?;
        let fits = invite.v == 1
            && redemption.v == 1
            && proof.v == 1
            && invite.group == *group
            && invite.uses > 0
            && invite.role < Role::Admin
            && proof.invite == invite_id
            && proof.holder == invite.holder
            && proof.node == redemption.node;
        fits.then_some(Self { invite, redemption })
    }
}

fn decode<T: Signable + serde::de::DeserializeOwned>(block: &[u8]) -> Option<Verified<T>> {
    let signed: Signed<T> = codec::decode(block, limits::INVITE_BYTES).ok()?;
    signed.verify().ok()
}
