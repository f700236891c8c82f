//! Gossip after its signatures were checked. Everything that receives gossip uses this, so each signature is checked once.

use horahora_protocol::{
    Verified,
    claim::Claim,
    feed::{FeedId, Head},
    group::GroupId,
    growing::CaptureProgress,
    message::Gossip,
};
use serde_bytes::ByteBuf;

use super::{
    Offence,
    misbehaviour::{of_growing, of_message},
};

/// Content of a gossip message.
#[derive(Debug)]
pub(super) struct News {
    /// Feeds with new entries, each with its last one.
    pub(super) heads: Vec<(FeedId, Head)>,
    /// Records of unfinished captures, each with its signed block.
    pub(super) growing: Vec<(ByteBuf, Verified<CaptureProgress>)>,
    pub(super) claims: Vec<Verified<Claim>>,
}

impl News {
    /// Checks everything in a message to a group.
    ///
    /// # Errors
    /// The offence of the node that wrote or forwarded the message.
    pub(super) fn read(group: &GroupId, gossip: Gossip) -> Result<Self, Offence> {
        if gossip.heads.iter().any(|(feed, _)| feed.group != *group) {
            return Err(Offence::Malformed);
        }
        let growing = gossip.growing.into_iter().map(|block| {
            let record = CaptureProgress::decode(&block).map_err(|error| of_growing(&error))?;
            if record.group == *group { Ok((block, record)) } else { Err(Offence::Malformed) }
        });
        let growing = growing.collect::<Result<_, _>>()?;
        let claims = gossip.claims.iter().map(|block| {
            let claim = Claim::decode(block).map_err(|error| of_message(&error))?;
            if claim.group == *group { Ok(claim) } else { Err(Offence::Malformed) }
        });
        Ok(Self { heads: gossip.heads, growing, claims: claims.collect::<Result<_, _>>()? })
    }
}
