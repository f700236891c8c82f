//! Tables and rows of the database. The byte layouts of keys are defined only here.

use horahora_protocol::{Cid, NodeId, Timestamp, VideoId, feed::Head, group::GroupId, message::EntryBlocks};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::db::Table;

mod community;
mod donation_tag;
mod failure;
mod jobs;
mod keys;
mod lanes;
mod moderation;
mod places;
mod requests;
mod uploads;
mod version_tag;
mod videos;

pub use community::{Gone, PostRow, Tally, VoteRow};
pub use donation_tag::DonationTag;
pub use failure::{Code, Failure, Reaction};
pub use jobs::{ENCODE, JobKey, JobRow, PACKAGE, REPAIR, State, picture};
pub use keys::{
    SESSION_PREFIX, age, aged_key, claim_key, copies_key, creator_key, creator_video_key, due_key, due_of,
    entry_key, entry_of, erased_key, feed_key, feed_of, measure_key, open_job_key, post_key, post_prefix,
    request_video_key, rung_prefix, segment_key, session_key, subject_key, summary_key, time_of, vote_key,
};
pub use lanes::Lane;

pub use moderation::{
    ACTIONS, ActionRow, AnswerRow, BACKUP_AT, BACKUP_KEY, HIDDEN, HiddenRow, LISTS, ListRow, MEASURES,
    MeasureRow, PAGES, REPORTS, ReportRow, SHELVES, THRESHOLD, THRESHOLD_KEY, TRUST, TrustRow,
};
pub use places::{PLACES, Place, PlacesRow, ScannedDetails};
pub use requests::{LeftOut, RequestRow};
pub use uploads::{Candidate, UPLOADS, UploadMetadata, UploadRow, UploadStatus};
pub use version_tag::VersionTag;

pub use videos::{
    ApprovalHold, CaptureRow, Exclusion, Holding, ManifestRow, ManifestSummary, SHARED_VIDEOS,
    STORAGE_CHECKS, SegmentRow, VideoRow,
};

/// This node's feed in its own first group.
pub const OWN_FEED: Table<OwnFeed> = Table::named("meta");
/// Key of the only row of [`OWN_FEED`].
pub const OWN_FEED_KEY: &[u8] = b"own_feed";
/// Time since which videos have their own ids in web feeds (Atom), under [`FEED_IDS_KEY`]; 0 if they always had.
pub const FEED_IDS: Table<Timestamp> = Table::named("meta");
/// Key of the only row of [`FEED_IDS`].
pub const FEED_IDS_KEY: &[u8] = b"feed_ids";
/// Feed entries with their bodies, under `group ‖ node ‖ incarnation ‖ seq`.
pub const ENTRIES: Table<EntryBlocks> = Table::named("entries");
/// Archive requests under `age ‖ id`.
pub const REQUESTS: Table<RequestRow> = Table::named("requests");
/// Keys in [`REQUESTS`] by canonical source URL and by request id. Under `early/ ‖ request ‖ entry`: the key in
/// [`ENTRIES`] of a listing that arrived before its request.
pub const REQUEST_KEYS: Table<Block> = Table::named("request_urls");
/// The captures whose renditions and merged files need no check for the faults of earlier releases, under their ids.
pub const CHECKED_CAPTURES: Table<bool> = Table::named("checked_captures");
/// Jobs under their key.
pub const JOBS: Table<JobRow> = Table::named("jobs");
/// Unfinished jobs, under `lane ‖ created ‖ key`. The database maintains this index.
pub const OPEN_JOBS: Table<JobKey, false> = Table::named("open_jobs");
/// Videos under their id. Only the catalogue's transaction writes them.
pub const VIDEOS: Table<VideoRow, false> = Table::named("videos");
/// Videos that were archived before their site was known. The key is their id on the site.
pub const UPLOAD_NAMES: Table<VideoId> = Table::named("upload_names");
/// Videos, newest first, under `age ‖ id`. The database maintains this index.
pub const VIDEOS_BY_AGE: Table<VideoId, false> = Table::named("videos_by_age");
/// Captures under their CID.
pub const CAPTURES: Table<CaptureRow> = Table::named("captures");
/// Segments of unfinished captures, under `capture ‖ rung ‖ 0 ‖ number`. The rung's head is under `capture ‖ rung ‖ 0`.
pub const SEGMENTS: Table<SegmentRow> = Table::named("segments");
/// Groups that this node is in or follows, under their ids. Its own first group is in [`OWN_FEED`].
pub const GROUPS: Table<GroupRow> = Table::named("groups");
/// Codes of the follow links through which this node follows groups, under the IDs of the groups.
pub const FOLLOW_LINKS: Table<String> = Table::named("follow_links");
/// Heads of the feeds of other nodes, under `group ‖ node ‖ incarnation`.
pub const FEEDS: Table<Head> = Table::named("feeds");
/// Names of nodes according to their feeds, under their public keys.
pub const PROFILES: Table<String> = Table::named("profiles");
/// Known nodes, under their public keys.
pub const PEERS: Table<PeerRow> = Table::named("peers");
/// Captures by manifest, or by a rendition that another member made.
pub const MANIFESTS: Table<ManifestRow> = Table::named("manifests");
/// Stored part of each manifest on this node, under its CID. No row means nothing.
pub const HOLDINGS: Table<Holding> = Table::named("holdings");
/// Unfinished captures of other nodes, as last reported, with their videos.
pub const ELSEWHERE: Table<VideoId> = Table::named("elsewhere");

/// Feeds that this node writes in groups other than its own first one, under the group ids.
pub const OWN_FEEDS: Table<OwnFeed> = Table::named("own_feeds");
/// Bodies of entries that change a group, under the entry's key in [`ENTRIES`].
pub const CHANGES: Table<Block> = Table::named("changes");
/// Proofs of forks, under `group ‖ node ‖ incarnation ‖ seq`.
pub const FORKS: Table<Block> = Table::named("forks");
/// Tickets that are being redeemed, under the CIDs of their invitations.
pub const JOINS: Table<JoinRow> = Table::named("joins");

/// Claims that this node made or granted, under `group ‖ job`.
pub const CLAIMS: Table<ClaimRow> = Table::named("claims");

/// Summaries of the manifests of captures, under `capture ‖ manifest`.
pub const SUMMARIES: Table<ManifestSummary> = Table::named("told");

/// Videos that a request lists, under `request ‖ number`.
pub const REQUEST_VIDEOS: Table<VideoId> = Table::named("request_videos");

/// Parts of a request's source that its last listing skipped, under the request's id.
pub const LEFT_OUT: Table<LeftOut> = Table::named("left_out");

/// Videos of each creator, under `site ‖ 0 ‖ id ‖ 0 ‖ age ‖ video`. The database maintains this index.
pub const CREATORS: Table<VideoId, false> = Table::named("creators");

/// Times at which this node's captures were fetched, under `due ‖ capture`, where `due` is the time of the next check
/// on the original site.
pub const RECHECKS: Table<Timestamp> = Table::named("looks");

/// Renditions that members made for captures of others, under `capture ‖ rung ‖ 0`, until the manifest includes them.
pub const RENDERED: Table<RenderedRow> = Table::named("rendered");

/// Public keys of users, under their case-folded names.
pub const NAMES: Table<NodeId> = Table::named("names");

/// Comments (newest first) and danmaku (in video order), under `video ‖ 0 ‖ kind ‖ place ‖ act`.
pub const POSTS: Table<PostRow> = Table::named("said");

/// Keys in [`POSTS`] by act.
pub const POST_KEYS: Table<Block> = Table::named("said_keys");

/// Votes of users on videos, under `video ‖ 0 ‖ person`.
pub const VOTES: Table<VoteRow> = Table::named("votes");

/// Counters of videos, under their ids.
pub const TALLIES: Table<Tally> = Table::named("tallies");

/// Hidden acts, under `act ‖ public key` of the user who hid it, or `act ‖ group` if an admin of the group did. They
/// may arrive before the act itself.
pub const ERASED: Table<Gone> = Table::named("erased");

/// Encoded block.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Block(#[serde(with = "serde_bytes")] pub Vec<u8>);

/// Feed that this node writes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OwnFeed {
    pub group: GroupId,
    /// Signed genesis of that group.
    pub genesis: Block,
    pub group_name: String,
    /// Incarnation of the feed: the time at which the node started it.
    pub incarnation: u64,
    /// Last entry of the feed.
    pub head: Option<Head>,
    /// Whether this node left the group.
    #[serde(default)]
    pub left: bool,
}

/// A row of [`GROUPS`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct GroupRow {
    /// Signed genesis.
    pub genesis: Block,
    pub name: String,
    /// Node that created the group.
    pub founder: NodeId,
    /// Time at which this node joined the group or began to follow it.
    pub since: Timestamp,
    /// Node from which this node learned of the group.
    pub via: NodeId,
}

/// A row of [`JOINS`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JoinRow {
    pub ticket: String,
    /// Incarnation named in the redemption. It stays the same for every attempt.
    pub incarnation: u64,
    /// Time at which the user started to join.
    pub since: Timestamp,
    /// Reason why the last attempt failed.
    pub reason: Option<String>,
    /// Whether no further attempt will be made.
    pub ended: bool,
}

/// A row of [`CLAIMS`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ClaimRow {
    /// Signed claim that this node granted last.
    pub granted: Option<ByteBuf>,
    /// This node's own current claim, signed, and the time at which it was sent.
    pub own: Option<(ByteBuf, Timestamp)>,
}

/// A row of [`RENDERED`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RenderedRow {
    /// Node that made the rendition.
    pub by: NodeId,
    /// Address of the rendition's block.
    pub rendition: Cid,
    /// Whether this node makes the rendition itself, because the received one is invalid or could not be fetched.
    pub refused: bool,
}

/// A row of [`PEERS`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct PeerRow {
    /// Addresses at which the node was reached or that were reported, best first.
    pub addresses: Vec<String>,
    /// Time of the last connection.
    pub seen: Timestamp,
    /// Name that the node reported.
    pub name: String,
    /// Whether this node follows the public groups of the node.
    pub followed: bool,
    /// Whether the node was blocked by a user: this node then ignores it.
    #[serde(default)]
    pub ignored: bool,
    /// Latest time at which another member was connected to it. Only requested until this node meets it.
    #[serde(default)]
    pub seen_by_member: Timestamp,
    /// Program and version that the node reported last.
    #[serde(default)]
    pub software: String,
}

impl PeerRow {
    /// Latest time at which the node is known to have been online.
    #[must_use]
    pub fn last_seen(&self) -> Option<Timestamp> {
        [self.seen, self.seen_by_member].into_iter().find(|seen| seen.0 > 0)
    }
}
