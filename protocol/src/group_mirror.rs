//! Entries with which a group mirrors another one, and with which an author's take-back reaches the copies.

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use crate::{
    Cid, NodeId, Signed, Timestamp, VideoId, codec,
    community::UserPost,
    copying::Scope,
    entry::{Body, Entry},
    group::GroupId,
    limits,
    withdrawal::Withdrawal,
};

/// The kind of these entries.
pub const KIND: &str = "mirror";

/// Maximum number of captures in one entry.
pub const MAX_CAPTURES: usize = 500;

/// Maximum number of tags and creators of one mirror. Together with a follow link, they fit into one entry.
pub const MAX_SCOPES: usize = 64;

/// The body of an entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupMirror {
    /// Format version: 1.
    pub v: u8,
    /// The content.
    pub change: MirrorChange,
}

/// The content of an entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum MirrorChange {
    /// An admin starts a mirror, or changes which videos it includes.
    Start(Start),
    /// An admin ends a mirror.
    End {
        /// The mirrored group.
        source: GroupId,
        /// Whether the mirrored videos become the group's own. Otherwise they are deleted.
        keep: bool,
    },
    /// An admin names the mirrored captures that stay when their mirror ends.
    Keep {
        /// IDs of the captures. The ID of a source instead announces that the group takes it over. A `raw` ID marks
        /// a subscription that the writer takes over.
        captures: Vec<Cid>,
    },
    /// A capture of the writer is a copy of another node's capture.
    Adoption(Box<Adoption>),
    /// A `recall` or `withdrawal` of another group, for readers that do not follow that group.
    Forward {
        /// The signed entry.
        entry: ByteBuf,
        /// Its body.
        body: ByteBuf,
    },
    /// The source of these mirrored captures does not show them, or shows them again.
    Hold {
        /// IDs of the captures.
        captures: Vec<Cid>,
        /// Whether they are hidden.
        held: bool,
    },
    /// An admin has seen that the private source of these mirrored captures revoked its consent.
    Revoke {
        /// IDs of the captures.
        captures: Vec<Cid>,
    },
    /// A comment or danmaku of the source, for readers that do not follow that group.
    Post {
        /// ID of the writer's mirrored capture of the video.
        capture: Cid,
        /// The signed `said` entry.
        entry: ByteBuf,
        /// Its body.
        body: ByteBuf,
    },
    /// The source no longer shows a post that the writer has copied.
    PostGone {
        /// The video.
        video: VideoId,
        /// ID of the post.
        post: Cid,
        /// The reason of a moderator. `None` if the author deleted the post.
        reason: Option<String>,
    },
    /// An admin of a private group decides whether another private group may mirror it.
    Consent {
        /// The other group.
        mirror: GroupId,
        /// False revokes the consent.
        allowed: bool,
    },
    /// A member of a private group decides the same for its personal videos.
    PersonalConsent {
        /// The other group.
        mirror: GroupId,
        /// False revokes the consent.
        allowed: bool,
    },
    /// A member of a private group names its captures for a mirror. Only the author knows which ones are personal.
    Offer {
        /// The other group.
        mirror: GroupId,
        /// IDs of the captures.
        captures: Vec<Cid>,
        /// Whether they need the writer's personal consent.
        personal: bool,
    },
}

/// The source of a mirror, and the videos that it includes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Start {
    /// The mirrored group.
    pub source: GroupId,
    /// Its name, for members that cannot read it.
    pub name: String,
    /// The code of its follow link. `None` for a private group.
    pub link: Option<String>,
    /// A video must match one of these. An empty list includes all videos.
    pub scopes: Vec<Scope>,
}

/// The history of a copied capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Adoption {
    /// ID of the writer's capture.
    pub capture: Cid,
    /// The first capture of the chain of copies.
    pub original: Original,
    /// `None` if the writer copied the capture for a request instead of a mirror.
    pub terms: Option<Terms>,
}

/// A capture that is not a copy, in the group from which it was copied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Original {
    /// The group.
    pub group: GroupId,
    /// ID of the capture.
    pub capture: Cid,
    /// The node that made it.
    pub author: NodeId,
    /// Time of the last take-back after which the author published the capture again, or 0. Only later ones apply to the copy.
    pub after: Timestamp,
}

/// The entries on which a mirrored capture rests, by their times. Only later entries can end it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Terms {
    /// The mirrored group.
    pub source: GroupId,
    /// ID of the copied capture in that group.
    pub copied: Cid,
    /// Time of the `start`.
    pub started: Timestamp,
    /// Time of the `consent`, if the source is private.
    pub consent: Option<Timestamp>,
    /// Time of the `personal-consent`, if the video needs one.
    pub personal_consent: Option<Timestamp>,
}

/// The progress of a mirror, as one of its members reports it to the source. Nobody can check it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MirrorReport {
    /// The mirroring group. A private one sends a pseudonym to a public source.
    pub mirror: GroupId,
    /// Its name. `None` with a pseudonym.
    pub name: Option<String>,
    /// `None` if the mirror has ended.
    pub progress: Option<Progress>,
}

/// The videos of a source that a mirror includes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Progress {
    /// Number of those that the mirroring group has.
    pub mirrored: u32,
    /// Number of those that are still to be copied.
    pub waiting: u32,
    /// Number of those that one of the groups, or their author, does not allow to be copied.
    pub withheld: u32,
}

/// A `recall` or `withdrawal` with a valid signature.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TakeBack {
    /// The entry.
    pub entry: Entry,
    /// IDs of the captures.
    pub captures: Vec<Cid>,
    /// Whether readers delete their copies.
    pub is_recall: bool,
}

impl GroupMirror {
    /// Whether all texts and lists are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        match &self.change {
            MirrorChange::Start(Start { name, scopes, .. }) => {
                name.len() <= limits::NAME_BYTES
                    && scopes.len() <= MAX_SCOPES
                    && scopes.iter().all(Scope::is_bounded)
            }
            MirrorChange::Keep { captures }
            | MirrorChange::Revoke { captures }
            | MirrorChange::Hold { captures, .. }
            | MirrorChange::Offer { captures, .. } => captures.len() <= MAX_CAPTURES,
            MirrorChange::PostGone { reason, .. } => {
                reason.as_ref().is_none_or(|reason| reason.len() <= limits::REASON_BYTES)
            }
            MirrorChange::End { .. }
            | MirrorChange::Post { .. }
            | MirrorChange::Adoption(_)
            | MirrorChange::Forward { .. }
            | MirrorChange::Consent { .. }
            | MirrorChange::PersonalConsent { .. } => true,
        }
    }
}

impl From<MirrorChange> for Body {
    fn from(change: MirrorChange) -> Self {
        Self::Mirror(GroupMirror { v: 1, change })
    }
}

impl TakeBack {
    /// Checks a signed entry and its body. `None` if they are invalid or of another kind.
    #[must_use]
    pub fn decode(entry: &[u8], body: &[u8]) -> Option<Self> {
        let (entry, body) = decode_signed(entry, body)?;
        let (captures, is_recall) = match body {
            Body::Recall(Withdrawal { captures, .. }) => (captures, true),
            Body::Withdrawal(Withdrawal { captures, .. }) => (captures, false),
            _ => return None,
        };
        Some(Self { entry, captures, is_recall })
    }
}

/// Checks a signed `said` entry and its body. `None` if they are invalid or of another kind.
#[must_use]
pub fn decode_post(entry: &[u8], body: &[u8]) -> Option<(Entry, UserPost)> {
    match decode_signed(entry, body)? {
        (entry, Body::Said(post)) => Some((entry, post)),
        _ => None,
    }
}

fn decode_signed(entry: &[u8], body: &[u8]) -> Option<(Entry, Body)> {
    let verified = codec::decode::<Signed<Entry>>(entry, limits::ENTRY_BYTES).ok()?.verify().ok()?;
    if !verified.body.matches(body) {
        return None;
    }
    Some((Entry::clone(&verified), Body::decode(&verified.kind, body).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        NodeKey,
        feed::{Feed, FeedId},
    };

    #[test]
    fn forwarded_take_back_needs_its_own_body_and_signature() {
        let key = NodeKey::from_secret(&[1; 32]);
        let recall = |text: &str| {
            Body::Recall(Withdrawal { v: 1, captures: vec![codec::block(&text).0], requests: Vec::new() })
        };
        let id = FeedId { group: codec::block(&"group").0, node: key.node_id(), incarnation: 1 };
        let entry = Feed::new(id, None).append(&key, &recall("one"), Timestamp(5)).block().1;
        let body = recall("one").block().1;
        assert!(TakeBack::decode(&entry, &body).is_some_and(|take_back| take_back.is_recall));
        assert_eq!(TakeBack::decode(&entry, &recall("other").block().1), None);
        let mut changed = entry;
        *changed.last_mut().unwrap() ^= 1;
        assert_eq!(TakeBack::decode(&changed, &body), None);
    }
}
