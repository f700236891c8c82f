//! The rows about mirrors. They share one table, and the first byte of a key gives the type of its row.

use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId,
    entry::Entry,
    feed::FeedId,
    group::{GroupId, Place},
    group_mirror::{Adoption, Original, Start},
    message::EntryBlocks,
};
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{Block, feed_key},
};
use serde::{Deserialize, Serialize};

use super::rules::Choice;
use crate::groups::View;

const NAME: &str = "group_mirrors";

pub const ADOPTIONS: Table<AdoptionRow> = Table::named(NAME);
pub const ADOPTIONS_PREFIX: &[u8] = b"a";

/// The number and address of the last entry of each feed that `index` has read.
pub(super) const CURSORS: Table<(u64, Cid)> = Table::named(NAME);
pub(super) const CURSORS_PREFIX: &[u8] = b"c";

/// The posts of users that came to a group with a mirrored capture.
pub(super) const COPIED_POSTS: Table<CopiedPost> = Table::named(NAME);

pub(super) const DECISIONS: Table<DecisionRow> = Table::named(NAME);
pub(super) const MIRROR_DECISIONS_PREFIX: &[u8] = b"dm";

/// The first capture in each feed.
pub(super) const FIRST_CAPTURES: Table<FirstCapture> = Table::named(NAME);
pub(super) const FIRST_CAPTURES_PREFIX: &[u8] = b"f";

/// The groups that this node follows only because of a mirror. No entry has this fact, so it is in a table that rebuilds carry.
pub const FOLLOWED: Table<GroupId> = Table::named("meta");
pub const FOLLOWED_PREFIX: &[u8] = b"followed_for_mirror/";

/// The take-backs that were forwarded to a group.
pub const FORWARDED: Table<bool> = Table::named(NAME);

pub const HOLDS: Table<HoldRow> = Table::named(NAME);

/// The revision of a mirrored capture beside which this node has stored the manifest of the source.
pub const KEPT_MANIFESTS: Table<Cid> = Table::named(NAME);

/// The entries with a [`Mark`].
pub(super) const MARKS: Table<Written> = Table::named(NAME);

/// The captures to which a source objected at this node's last check: mirrored ones, and its own beside those of this node.
pub const OBJECTED: Table<bool> = Table::named(NAME);

/// Whether an offered capture is personal.
pub const OFFERS: Table<bool> = Table::named(NAME);

/// The takeovers that this node has begun and not finished, as group and source.
pub const PENDING_TAKEOVERS: Table<(GroupId, GroupId)> = Table::named("meta");
pub const PENDING_TAKEOVERS_PREFIX: &[u8] = b"pending_takeover/";

/// The ID of a post that mirrors of its group may copy, and the key of its stored entry.
pub(super) const POST_ENTRIES: Table<(Cid, Block)> = Table::named(NAME);

/// The entries of take-backs.
pub const PROOFS: Table<EntryBlocks> = Table::named(NAME);

/// The manifest of the source from which this node's capture has its latest revision.
pub const REVISIONS: Table<Cid> = Table::named(NAME);

pub const TAKE_BACKS: Table<TakeBacks> = Table::named(NAME);

/// The subscriptions that this node has taken over, each with whether its options and status are published.
pub const TAKEN_SUBSCRIPTIONS: Table<bool> = Table::named("meta");

/// A copied capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdoptionRow {
    /// The group of the entry.
    pub group: GroupId,
    /// The node that made the copy.
    pub author: NodeId,
    pub adoption: Adoption,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct CopiedPost {
    pub(super) post: Cid,
    pub(super) group: GroupId,
    pub(super) capture: Cid,
    /// Whether the group knows that the source no longer shows it.
    pub(super) is_gone: bool,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct FirstCapture {
    pub(super) capture: Cid,
    pub(super) at: Timestamp,
    pub(super) written: Written,
}

/// An admin's statement about a mirrored capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    /// It stays when its mirror ends. The ID of a source instead of a capture announces a takeover.
    Kept,
    /// Its source has revoked the consent.
    Revoked,
}

/// The subject of a decision about another group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    /// Whether the group mirrors the other one.
    Mirror,
    /// Whether the other group may mirror it.
    Consent,
    /// The same for the personal videos of a member.
    PersonalConsent(NodeId),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct DecisionRow {
    pub(super) other: GroupId,
    pub(super) at: Timestamp,
    pub(super) written: Written,
    /// Whether the writer decided about its own videos, which needs no admin.
    pub(super) is_personal: bool,
    pub(super) choice: Choice,
    pub(super) start: Option<Start>,
}

/// The place of an entry. An appointment may arrive after the entries of its admin, so their rights are checked at each use.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Written {
    pub(super) node: NodeId,
    incarnation: u64,
    seq: u64,
}

impl Written {
    pub(super) fn of(entry: &Entry) -> Self {
        Self { node: entry.node, incarnation: entry.incarnation, seq: entry.seq }
    }

    /// Whether the writer was an admin then, whatever its role is now.
    pub(super) fn is_from_admin(self, view: &View) -> bool {
        view.group.is_from_admin(&self.place())
    }

    /// Whether the writer was at least a member then.
    pub(super) fn counts(self, view: &View) -> bool {
        view.group.role_at(&self.place()).is_some()
    }

    fn place(self) -> Place {
        Place { node: self.node, incarnation: self.incarnation, seq: self.seq }
    }
}

/// The latest `hold` of a capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HoldRow {
    pub at: Timestamp,
    pub is_held: bool,
}

/// The latest entries of an author about a capture that it took out of a group.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct TakeBacks {
    pub recall: Option<Proof>,
    pub withdrawal: Option<Proof>,
    pub published: Timestamp,
}

/// An entry in [`PROOFS`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Proof {
    pub at: Timestamp,
    pub entry: Cid,
}

#[must_use]
pub fn adoption_key(capture: &Cid, author: &NodeId) -> Vec<u8> {
    [ADOPTIONS_PREFIX, &capture.to_bytes(), author.public_key()].concat()
}

pub(super) fn cursor_key(feed: &FeedId) -> Vec<u8> {
    [CURSORS_PREFIX, &feed_key(feed)].concat()
}

pub(super) fn first_capture_key(feed: &FeedId) -> Vec<u8> {
    [FIRST_CAPTURES_PREFIX, &feed_key(feed)].concat()
}

pub(super) fn topic_key(group: &GroupId, topic: Topic) -> Vec<u8> {
    match topic {
        Topic::Mirror => key(MIRROR_DECISIONS_PREFIX, &[group]),
        Topic::Consent => key(b"dc", &[group]),
        Topic::PersonalConsent(node) => [key(b"dp", &[group]).as_slice(), node.public_key()].concat(),
    }
}

pub(super) fn subject_key(group: &GroupId, topic: Topic, other: &GroupId) -> Vec<u8> {
    key(&topic_key(group, topic), &[other])
}

/// The rows whose keys begin like this, by their other group and then by time.
pub(super) fn decisions(store: &Store, prefix: &[u8]) -> Result<Vec<DecisionRow>, StoreError> {
    Ok(store.scan(&DECISIONS, prefix, None, usize::MAX)?.into_iter().map(|(_, row)| row).collect())
}

#[must_use]
pub fn followed_key(source: &GroupId) -> Vec<u8> {
    key(FOLLOWED_PREFIX, &[source])
}

#[must_use]
pub fn forwarded_key(group: &GroupId, entry: &Cid) -> Vec<u8> {
    key(b"g", &[group, entry])
}

#[must_use]
pub fn hold_key(group: &GroupId, capture: &Cid) -> Vec<u8> {
    key(b"h", &[group, capture])
}

#[must_use]
pub fn kept_manifest_key(capture: &Cid) -> Vec<u8> {
    key(b"k", &[capture])
}

/// The key of the writer follows.
pub(super) fn mark_prefix(mark: Mark, group: &GroupId, capture: &Cid) -> Vec<u8> {
    match mark {
        Mark::Kept => key(b"mk", &[group, capture]),
        Mark::Revoked => key(b"mr", &[group, capture]),
    }
}

pub(super) fn mark_key(mark: Mark, group: &GroupId, capture: &Cid, writer: &NodeId) -> Vec<u8> {
    [mark_prefix(mark, group, capture).as_slice(), writer.public_key()].concat()
}

#[must_use]
pub fn pending_takeover_key(group: &GroupId, source: &GroupId) -> Vec<u8> {
    key(PENDING_TAKEOVERS_PREFIX, &[group, source])
}

#[must_use]
pub fn taken_subscription_key(group: &GroupId, mark: &Cid) -> Vec<u8> {
    key(b"taken_subscription/", &[group, mark])
}

/// The ID of the post follows.
pub(super) fn post_entries_prefix(group: &GroupId, video: &VideoId) -> Vec<u8> {
    [key(b"e", &[group]).as_slice(), video.as_str().as_bytes(), &[0]].concat()
}

pub(super) fn copied_posts_prefix(video: &VideoId) -> Vec<u8> {
    [b"s".as_slice(), video.as_str().as_bytes(), &[0]].concat()
}

/// The key of the writer follows.
pub(super) fn copied_post_prefix(video: &VideoId, post: &Cid, group: &GroupId) -> Vec<u8> {
    key(&copied_posts_prefix(video), &[post, group])
}

pub(super) fn copied_post_key(video: &VideoId, post: &Cid, group: &GroupId, writer: &NodeId) -> Vec<u8> {
    [copied_post_prefix(video, post, group).as_slice(), writer.public_key()].concat()
}

#[must_use]
pub fn objected_key(capture: &Cid) -> Vec<u8> {
    key(b"n", &[capture])
}

#[must_use]
pub fn offer_key(source: &GroupId, mirror: &GroupId, capture: &Cid, author: &NodeId) -> Vec<u8> {
    [key(b"o", &[source, mirror, capture]).as_slice(), author.public_key()].concat()
}

#[must_use]
pub fn proof_key(entry: &Cid) -> Vec<u8> {
    key(b"p", &[entry])
}

#[must_use]
pub fn revision_key(capture: &Cid) -> Vec<u8> {
    key(b"r", &[capture])
}

#[must_use]
pub fn take_back_key(original: &Original) -> Vec<u8> {
    [key(b"t", &[&original.group, &original.capture]).as_slice(), original.author.public_key()].concat()
}

fn key(prefix: &[u8], ids: &[&Cid]) -> Vec<u8> {
    prefix.iter().copied().chain(ids.iter().flat_map(|id| id.to_bytes())).collect()
}
