//! Offences of peers, counted by reason and peer.

use std::{collections::BTreeMap, io, sync::Arc};

use horahora_ledger::feeds::AcceptError;
use horahora_protocol::{
    NodeId, Timestamp, codec::CodecError, feed::FeedError, growing::GrowingError, message::MessageError,
};
use horahora_system::clock;
use parking_lot::Mutex;

/// Maximum number of peers with recorded offences.
const MAX_PEERS: usize = 10_000;
/// Number of strikes after which a peer is blocked.
const STRIKES: u32 = 5;
/// Duration of a block, and time after which strikes expire.
const BLOCKED_MS: u64 = 10 * 60 * 1000;

/// Reason why something from a peer was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Offence {
    /// The bytes of a blob do not match its address.
    WrongBytes,
    /// A blob does not have the expected size.
    WrongSize,
    /// A message exceeds the size limit.
    Oversize,
    /// A message cannot be decoded.
    Malformed,
    /// A signature is invalid.
    BadSignature,
    /// A feed entry does not continue its feed, or its author may not write there.
    Forged,
    /// The peer stopped in the middle of a transfer.
    Stalled,
    /// The peer sent too many messages or opened too many streams.
    Flood,
    /// The node has a conflicting history: it signed two entries with the same number.
    Fork,
    /// The node requested data of a group that it is not in.
    Outsider,
    /// The ticket has expired or was used up, or its issuer may not invite.
    StaleTicket,
    /// A rendition does not match its original.
    WrongRendition,
}

impl Offence {
    pub const ALL: [Self; 12] = [
        Self::WrongBytes,
        Self::WrongSize,
        Self::Oversize,
        Self::Malformed,
        Self::BadSignature,
        Self::Forged,
        Self::Stalled,
        Self::Flood,
        Self::Fork,
        Self::Outsider,
        Self::StaleTicket,
        Self::WrongRendition,
    ];

    /// Name in JSON and logs.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::WrongBytes => "wrong-bytes",
            Self::WrongSize => "wrong-size",
            Self::Oversize => "oversize",
            Self::Malformed => "malformed",
            Self::BadSignature => "bad-signature",
            Self::Forged => "forged",
            Self::Stalled => "stalled",
            Self::Flood => "flood",
            Self::Fork => "two-stories",
            Self::Outsider => "outsider",
            Self::StaleTicket => "stale-ticket",
            Self::WrongRendition => "wrong-rendition",
        }
    }

    /// Number of strikes. Offences that cannot be accidents block the peer at once.
    fn strikes(self) -> u32 {
        match self {
            Self::WrongBytes | Self::WrongSize | Self::BadSignature | Self::Fork => STRIKES,
            // Broken tools can also cause these.
            Self::Oversize | Self::Malformed | Self::Forged | Self::WrongRendition => 2,
            Self::Stalled | Self::Flood | Self::StaleTicket => 1,
            // The node may have been removed or not admitted yet and not know it. A block would also reveal that the
            // group exists.
            Self::Outsider => 0,
        }
    }
}

/// Handle to the recorded offences. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Misbehaviour(Arc<Mutex<Known>>);

#[derive(Debug, Default)]
struct Known {
    counts: BTreeMap<Offence, u64>,
    strikes: BTreeMap<NodeId, (u32, Timestamp)>,
}

impl Misbehaviour {
    /// Records an offence. Returns whether the peer must be blocked.
    pub fn note(&self, node: &NodeId, reason: Offence) -> bool {
        tracing::warn!(%node, reason = reason.name(), "a peer violated the protocol");
        let now = clock::now();
        let mut known = self.0.lock();
        *known.counts.entry(reason).or_default() += 1;
        if known.strikes.len() >= MAX_PEERS {
            known.strikes.clear();
        }
        let (strikes, last) = known.strikes.entry(*node).or_default();
        if now.ms_since(*last) > BLOCKED_MS {
            *strikes = 0;
        }
        (*strikes, *last) = (*strikes + reason.strikes(), now);
        *strikes >= STRIKES
    }

    /// Number of offences by reason. Reasons without offences are missing.
    #[must_use]
    pub fn counts(&self) -> BTreeMap<Offence, u64> {
        self.0.lock().counts.clone()
    }

    /// Removes and returns the peers whose block has expired.
    #[must_use]
    pub fn forgiven(&self) -> Vec<NodeId> {
        let now = clock::now();
        let mut known = self.0.lock();
        let over = |(_, last): &(u32, Timestamp)| now.ms_since(*last) > BLOCKED_MS;
        let forgiven: Vec<_> = known.strikes.iter().filter(|(_, s)| over(s)).map(|(node, _)| *node).collect();
        forgiven.iter().for_each(|node| _ = known.strikes.remove(node));
        forgiven
    }
}

/// Offence that a read error reveals, or `None` if the connection just ended.
pub(super) fn of_io(error: &io::Error) -> Option<Offence> {
    error.get_ref()?.downcast_ref::<MessageError>().map(of_message)
}

pub(super) fn of_message(error: &MessageError) -> Offence {
    match error {
        MessageError::Codec(error) => of_codec(error),
        MessageError::Signature(_) => Offence::BadSignature,
        MessageError::Field(_) => Offence::Oversize,
    }
}

pub(super) fn of_growing(error: &GrowingError) -> Offence {
    match error {
        GrowingError::Codec(error) => of_codec(error),
        GrowingError::Signature(_) => Offence::BadSignature,
        GrowingError::Field(_) => Offence::Malformed,
    }
}

/// Offence that refused entries reveal, or `None` if the cause is this node's disk or a race.
pub(super) fn of_entries(error: &AcceptError) -> Option<Offence> {
    match error {
        AcceptError::NotAllowed => Some(Offence::Forged),
        AcceptError::Body(_) => Some(Offence::WrongBytes),
        AcceptError::Feed(error) => match error {
            FeedError::Codec(error) => Some(of_codec(error)),
            FeedError::Signature(_) => Some(Offence::BadSignature),
            FeedError::OtherFeed | FeedError::Field(_) => Some(Offence::Forged),
            // An honest peer may forward entries of a dishonest one.
            FeedError::Fork(_) | FeedError::Gap { .. } => None,
        },
        AcceptError::Store(_) => None,
    }
}

fn of_codec(error: &CodecError) -> Offence {
    match error {
        CodecError::TooLarge { .. } => Offence::Oversize,
        CodecError::Malformed(_) | CodecError::NotCanonical => Offence::Malformed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn severe_offences_block_at_once_and_others_add_up() {
        let refusals = Misbehaviour::default();
        let (bad, clumsy) = (NodeId::from_public_key([1; 32]), NodeId::from_public_key([2; 32]));
        assert!(refusals.note(&bad, Offence::WrongBytes));
        for _ in 0..4 {
            assert!(!refusals.note(&clumsy, Offence::Stalled));
        }
        assert!(refusals.note(&clumsy, Offence::Flood));
        assert_eq!(refusals.counts()[&Offence::Stalled], 4);
        assert!(refusals.forgiven().is_empty());
    }
}
