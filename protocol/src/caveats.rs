//! Additions to the reports of copies: copies that failed a proof, and copies on a disk that is missing.

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use crate::{Cid, NodeId, codec, group::GroupId, holdings::PRINT, message::Message};

/// Name of the libp2p protocol. A stream has one [`CaveatsRequest`] and one [`CaveatsResponse`]. It ends without a
/// response unless both nodes are members of the group.
pub const CAVEATS: &str = "/horahora/caveats/1";
/// Maximum number of unproven copies in a message. A member with many fails its storage checks as a whole.
pub const MAX_UNPROVEN: usize = 1_024;
/// Maximum number of captures on missing disks in a message. Members replace further ones without waiting.
pub const MAX_UNMOUNTED: usize = 250_000;

/// The caveats of one member in one group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Caveats {
    /// Other members, each with a capture that it reports and failed to prove to the sender.
    pub unproven: Vec<(NodeId, Cid)>,
    /// Marks of the sender's own copies that its report omits, because their disk is missing.
    pub unmounted: ByteBuf,
}

impl Caveats {
    /// The hash of the encoded caveats.
    #[must_use]
    pub fn digest(&self) -> Cid {
        codec::block(self).0
    }
}

/// Requests the caveats of a member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CaveatsRequest {
    /// The group.
    pub group: GroupId,
    /// The [`Caveats::digest`] of the caveats that the sender has.
    pub known: Cid,
}

/// The response to a [`CaveatsRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CaveatsResponse {
    /// `None` if the request had their digest.
    pub caveats: Option<Caveats>,
}

impl Message for CaveatsRequest {
    const CAP: usize = 256;

    fn check(&self) -> Result<(), &'static str> {
        Ok(())
    }
}

impl Message for CaveatsResponse {
    const CAP: usize = 3 << 20;

    fn check(&self) -> Result<(), &'static str> {
        let Some(Caveats { unproven, unmounted }) = &self.caveats else { return Ok(()) };
        if unproven.len() > MAX_UNPROVEN {
            return Err("list of copies");
        }
        if unmounted.len() % PRINT != 0 || unmounted.len() > MAX_UNMOUNTED * PRINT {
            return Err("list of marks");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Codec, NodeKey};

    #[test]
    fn the_largest_caveats_fit_and_larger_ones_are_rejected() {
        let copy = (NodeKey::from_secret(&[1; 32]).node_id(), Cid::of(Codec::DagCbor, b"capture"));
        for (copies, bytes, is_valid) in [
            (MAX_UNPROVEN, MAX_UNMOUNTED * PRINT, true),
            (MAX_UNPROVEN + 1, 0, false),
            (0, (MAX_UNMOUNTED + 1) * PRINT, false),
            (0, PRINT - 1, false),
        ] {
            let caveats = Caveats { unproven: vec![copy; copies], unmounted: ByteBuf::from(vec![0; bytes]) };
            let encoded = CaveatsResponse { caveats: Some(caveats) }.encode();
            assert_eq!(CaveatsResponse::decode(&encoded).is_ok(), is_valid, "{copies} {bytes}");
        }
    }
}
