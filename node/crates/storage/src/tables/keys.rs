//! Byte layouts of the table keys.

use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId,
    approval::{Step, Subject},
    feed::FeedId,
    group::GroupId,
    moderation::Target,
};

use super::{JobRow, Lane};

/// Encodes a time so that newer ones sort first.
#[must_use]
pub fn age(at: Timestamp) -> [u8; 8] {
    (u64::MAX - at.0).to_be_bytes()
}

/// Key of a request or video in a table that is sorted by age.
#[must_use]
pub fn aged_key(at: Timestamp, id: &[u8]) -> Vec<u8> {
    [&age(at), id].concat()
}

/// Time in an [`aged_key`].
#[must_use]
pub fn time_of(key: &[u8]) -> Option<Timestamp> {
    let (age, _) = key.split_first_chunk()?;
    Some(Timestamp(u64::MAX - u64::from_be_bytes(*age)))
}

/// Common prefix of a creator's keys in [`CREATORS`] and [`CREATOR_NAMES`]. Names and ids of sites never contain NUL.
#[must_use]
pub fn creator_key(site: &str, id: &str) -> Vec<u8> {
    [site.as_bytes(), b"\0", id.as_bytes(), b"\0"].concat()
}

/// Key of a video in [`CREATORS`].
#[must_use]
pub fn creator_video_key(site: &str, id: &str, added: Timestamp, video: &VideoId) -> Vec<u8> {
    [creator_key(site, id), aged_key(added, video.as_str().as_bytes())].concat()
}

/// Key of a verdict. Within a group the order is: verdicts on fetching, then on showing; each for videos, creators and
/// tags.
#[must_use]
pub fn subject_key(group: &GroupId, step: Step, subject: &Subject) -> Vec<u8> {
    let (kind, text) = match subject {
        Subject::Video(id) => (0_u8, id.as_str().as_bytes().to_vec()),
        Subject::Creator { site, id } => (1, creator_key(site, id)),
        Subject::Tag(tag) => (2, tag.as_bytes().to_vec()),
    };
    let kind = match step {
        Step::Fetch => kind,
        Step::Show => kind + 3,
    };
    [group.to_bytes().as_slice(), &[kind], &text].concat()
}

/// Key in [`RECHECKS`], ordered by due time.
#[must_use]
pub fn due_key(at: Timestamp, capture: &Cid) -> Vec<u8> {
    [at.0.to_be_bytes().as_slice(), &capture.to_bytes()].concat()
}

/// Due time and capture of a key in [`RECHECKS`].
#[must_use]
pub fn due_of(key: &[u8]) -> Option<(Timestamp, Cid)> {
    let (at, capture) = key.split_first_chunk()?;
    Some((Timestamp(u64::from_be_bytes(*at)), Cid::from_bytes(capture).ok()?))
}

/// Key in [`OPEN_JOBS`]: ordered by queue, then oldest first. `None` if the job has ended.
#[must_use]
pub fn open_job_key(job: &JobRow) -> Option<Vec<u8>> {
    let lane = Lane::of(job)?.prefix();
    Some([&lane, job.created.0.to_be_bytes().as_slice(), job.key.text().as_bytes()].concat())
}

/// Key of a feed, and common prefix of its entries' keys in [`ENTRIES`].
#[must_use]
pub fn feed_key(feed: &FeedId) -> Vec<u8> {
    [feed.group.to_bytes().as_slice(), feed.node.public_key(), &feed.incarnation.to_be_bytes()].concat()
}

/// Feed and sequence number of a key in [`ENTRIES`], [`CHANGES`] or [`FORKS`].
#[must_use]
pub fn entry_of(key: &[u8]) -> Option<(FeedId, u64)> {
    let (feed, seq) = key.split_last_chunk()?;
    Some((feed_of(feed)?, u64::from_be_bytes(*seq)))
}

/// Feed of a key in [`FEEDS`].
#[must_use]
pub fn feed_of(key: &[u8]) -> Option<FeedId> {
    let (group, rest) = key.split_at_checked(36)?;
    let (node, incarnation) = rest.split_at_checked(32)?;
    Some(FeedId {
        group: Cid::from_bytes(group).ok()?,
        node: NodeId::from_public_key(node.try_into().ok()?),
        incarnation: u64::from_be_bytes(incarnation.try_into().ok()?),
    })
}

/// Key in [`ENTRIES`].
#[must_use]
pub fn entry_key(feed: &FeedId, seq: u64) -> Vec<u8> {
    [feed_key(feed).as_slice(), &seq.to_be_bytes()].concat()
}

/// Key in [`SEGMENTS`] of segment `n`, or of the rung's head if `n` is `None`.
#[must_use]
pub fn segment_key(capture: &Cid, rung: &str, n: Option<u32>) -> Vec<u8> {
    let mut key = rung_prefix(capture, rung);
    if let Some(n) = n {
        key.extend(n.to_be_bytes());
    }
    key
}

/// Common prefix of a rung's keys in [`SEGMENTS`].
#[must_use]
pub fn rung_prefix(capture: &Cid, rung: &str) -> Vec<u8> {
    [capture.to_bytes().as_slice(), rung.as_bytes(), &[0]].concat()
}

/// Key in [`super::SUMMARIES`].
#[must_use]
pub fn summary_key(capture: &Cid, manifest: &Cid) -> Vec<u8> {
    [capture.to_bytes(), manifest.to_bytes()].concat()
}

/// Key in [`super::REQUEST_VIDEOS`].
#[must_use]
pub fn request_video_key(request: &Cid, number: u64) -> Vec<u8> {
    [request.to_bytes().as_slice(), &number.to_be_bytes()].concat()
}

/// Key in [`SESSIONS`].
#[must_use]
pub fn session_key(cookie: &str) -> Vec<u8> {
    [SESSION_PREFIX, blake3::hash(cookie.as_bytes()).as_bytes()].concat()
}

/// Start of every [`session_key`].
pub const SESSION_PREFIX: &[u8] = b"session/";

/// Key in [`super::CLAIMS`].
#[must_use]
pub fn claim_key(group: &horahora_protocol::group::GroupId, job: &str) -> Vec<u8> {
    [group.to_bytes().as_slice(), job.as_bytes()].concat()
}

/// Common prefix in [`super::POSTS`] of a video's comments (kind 0) or danmaku (kind 1).
#[must_use]
pub fn post_prefix(video: &VideoId, kind: u8) -> Vec<u8> {
    [video.as_str().as_bytes(), &[0, kind]].concat()
}

/// Key in [`super::POSTS`]. `place` determines the order within a kind.
#[must_use]
pub fn post_key(video: &VideoId, kind: u8, place: u64, act: &Cid) -> Vec<u8> {
    [post_prefix(video, kind).as_slice(), &place.to_be_bytes(), &act.to_bytes()].concat()
}

/// Key in [`super::MEASURES`].
#[must_use]
pub fn measure_key(target: &Target, node: &NodeId) -> Vec<u8> {
    [target.address().to_bytes().as_slice(), node.public_key().as_slice()].concat()
}

/// Key in [`super::VOTES`].
#[must_use]
pub fn vote_key(video: &VideoId, user: &NodeId) -> Vec<u8> {
    [video.as_str().as_bytes(), &[0], user.public_key().as_slice()].concat()
}

/// Key in [`horahora_ledger::copies::COPIES`].
#[must_use]
pub fn copies_key(group: &GroupId, node: &NodeId) -> Vec<u8> {
    [group.to_bytes().as_slice(), node.public_key().as_slice()].concat()
}

/// Key in [`super::ERASED`].
#[must_use]
pub fn erased_key(act: &Cid, by: &[u8]) -> Vec<u8> {
    [act.to_bytes().as_slice(), by].concat()
}
