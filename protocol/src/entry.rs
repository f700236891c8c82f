//! Feed entries and their bodies.
//!
//! An entry links to its body, which is a block of its own. The body can therefore be erased without breaking the
//! chain of entries. Nodes store and forward entries of unknown kinds.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    approval::{GroupBlock, Verdict},
    charter::Charter,
    codec::{
        Cid, CodecError, {self},
    },
    community::{Removal, UserPost, Views},
    curation::Curation,
    filter::RequestFilter,
    group::{GroupChange, GroupId},
    group_mirror::{self, GroupMirror},
    handover::Handover,
    id::{NodeId, VideoId},
    limits,
    loss::AcceptedLoss,
    manifest::Creator,
    missing::MissingParts,
    moderation::{AdultMark, Measure, Ratings, Tags},
    request::{ListCount, ListPosition, RequestChange},
    sign::{Signable, Signed},
    succession::Succession,
    summary::Summary,
    time::Timestamp,
    viewers::{Owners, Viewers},
    void_copy::VoidCopy,
    withdrawal::{PrivateMark, Withdrawal},
};

/// An entry of a feed. Each entry contains the hash of the one before it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    /// Format version: 1.
    pub v: u8,
    /// The group for which it is written.
    pub group: GroupId,
    /// The node that writes it.
    pub node: NodeId,
    /// Incarnation of that node. A node restored from a backup starts a new one, with a higher number.
    pub incarnation: u64,
    /// Position in the feed, counted from 0 without gaps.
    pub seq: u64,
    /// Address of the previous signed entry. `None` only for `seq` 0.
    pub previous: Option<Cid>,
    /// Time of writing, by the node's own clock.
    pub at: Timestamp,
    /// Type of the body: `profile`, `request`, `request-change`, `capture`, `group`, `charter`, `listing`, `failure`,
    /// `confirmation`, `origin`, `verdict`, `block`, `rendition`, `said`, `removal`, `views`, `measure`, `tags`, `handover`,
    /// `withdrawal`, `recall`, `private-mark`, `missing-parts`, `accepted-loss`, `void-copy`, `mirror`, `succession`,
    /// `adult-mark`, `ratings`, `list-count`, `list-position`, `request-filter`, `curation`, or a kind from a later version.
    pub kind: String,
    /// Address of the body's block.
    pub body: Cid,
}

impl Signable for Entry {
    const PURPOSE: &'static str = "horahora/entry/1";

    fn signer(&self) -> NodeId {
        self.node
    }
}

/// The body of an entry, for all kinds that this version knows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Body {
    /// The node's name and software.
    Profile(Profile),
    /// A request to archive a URL.
    Request(Request),
    /// New options or a new status for a request.
    RequestChange(RequestChange),
    /// New filters for a request, or a video that is exempt from them.
    RequestFilter(RequestFilter),
    /// A video was captured, or a capture has a new revision of its manifest.
    Capture(Capture),
    /// A change of the group's members or rules.
    Group(GroupChange),
    /// The admins begin or cease to govern the group, or a ticket is revoked.
    Charter(Charter),
    /// The videos that a request's URL contains, or some of them.
    Listing(Listing),
    /// The site's count of a list, and the number of entries that a listing has received.
    ListCount(ListCount),
    /// The place at which an unfinished listing continues.
    ListPosition(ListPosition),
    /// A job failed.
    Failure(Failure),
    /// A member checked a capture that another member made.
    Confirmation(Confirmation),
    /// An archived video was deleted from the original site, or is available there again.
    Origin(Origin),
    /// A member approved or rejected videos, creators or tags.
    Verdict(Verdict),
    /// An admin removed videos, creators or tags from the group.
    Block(GroupBlock),
    /// A member made a rendition for a capture of another member.
    Rendition(Rendered),
    /// A person's comment, danmaku or vote.
    Said(UserPost),
    /// A moderator hides something that a person wrote.
    Removal(Removal),
    /// Numbers of views.
    Views(Views),
    /// A moderator hides or takes down a video, a creator, a person or a node.
    Measure(Measure),
    /// Moderators correct the tags of videos.
    Tags(Tags),
    /// A node marks a video as adult, or clears marks.
    AdultMark(AdultMark),
    /// A member states whether their sites mark the videos of captures as adult.
    Ratings(Ratings),
    /// An admin decides whether the viewers on the members' nodes see the group's videos.
    Viewers(Viewers),
    /// A node limits videos to some of its users.
    Owners(Owners),
    /// A member is about to leave, so the others copy what only it has.
    Handover(Handover),
    /// A fact about a mirror of another group, or about a copied capture.
    Mirror(GroupMirror),
    /// A node takes its captures and requests out of the group.
    Withdrawal(Withdrawal),
    /// A capture lacks comments, subtitles or other parts, or no longer does.
    MissingParts(MissingParts),
    /// A member deletes last copies on purpose.
    AcceptedLoss(AcceptedLoss),
    /// A member stores a void capture, or an admin decides about it.
    VoidCopy(VoidCopy),
    /// A withdrawal of personal videos. Readers also delete their copies.
    Recall(Withdrawal),
    /// A node records for itself which video it takes back.
    PrivateMark(PrivateMark),
    /// A decision about the entries of a node that loses its role.
    Succession(Succession),
    /// A statement about the group, or about its tags, creators, titles or lists.
    Curation(Curation),
}

/// A node's description of itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// Format version: 1.
    pub v: u8,
    /// Display name of the node.
    pub name: String,
    /// Program and version, for example `horahora/0.1.0`.
    pub software: String,
}

/// A request to archive the videos of a URL.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// Format version: 1.
    pub v: u8,
    /// The URL, as the person entered it.
    pub url: String,
    /// Whether to archive new videos of this URL later, too.
    pub follow: bool,
}

/// A capture: one download of one video by one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Capture {
    /// Format version: 2 with a summary, 1 without.
    pub v: u8,
    /// The capture's id: the address of its [`CaptureStart`].
    pub capture: Cid,
    /// The captured video.
    pub video: VideoId,
    /// The URL from which it was downloaded.
    pub source_url: String,
    /// Time when the download was complete.
    pub fetched_at: Timestamp,
    /// Tools and their versions, for example `yt-dlp` and `2026.10.26`.
    pub tools: BTreeMap<String, String>,
    /// First chunk of the site's metadata, as the tool wrote it.
    pub info: Option<Cid>,
    /// First chunk of each original file. Captures with equal lists have equal originals.
    pub original: Vec<Cid>,
    /// Address of the manifest of this revision.
    pub manifest: Cid,
    /// The details that lists of videos show.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<Summary>,
    /// Ids of renditions that are still missing and that any member may make; at most [`limits::RENDITIONS`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
}

/// A rendition that a member made for a capture of another member. The node that made the capture checks it and adds
/// it to the next revision of the manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rendered {
    /// Format version: 1.
    pub v: u8,
    /// The capture's id.
    pub capture: Cid,
    /// Id of the rendition, for example `v480`.
    pub id: String,
    /// Address of the block with the [`manifest::Rendition`](crate::manifest::Rendition).
    pub rendition: Cid,
}

/// The videos that a request's URL contains, or some of them: a long listing has many entries.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listing {
    /// Format version: 1.
    pub v: u8,
    /// Address of the request's signed entry.
    pub request: Cid,
    /// Number of the listing, from 0. Each check of the source for new videos makes a new one.
    pub n: u32,
    /// Title of the source, for example of a playlist.
    pub title: Option<String>,
    /// The videos, in the site's order.
    pub items: Vec<Listed>,
    /// Whether this is the last entry of the listing.
    pub last: bool,
}

/// One video of a listing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listed {
    /// The video's id.
    pub video: VideoId,
    /// Its URL.
    pub url: String,
    /// Its title, if the listing has it.
    pub title: Option<String>,
    /// Further details from the listing; absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<About>,
}

/// Details of a listed video besides its title, so that members can approve videos before any is downloaded.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct About {
    /// The creator.
    pub creator: Option<Creator>,
    /// The first [`limits::TAGS`] tags.
    pub tags: Vec<String>,
    /// Publication time on the site.
    pub published_at: Option<Timestamp>,
    /// Length in milliseconds, 0 if unknown.
    pub duration_ms: u64,
}

/// The writing node could not do a job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Failure {
    /// Format version: 1.
    pub v: u8,
    /// Name of the job, for example `capture/niconico:sm9`.
    pub job: String,
    /// Error code for programs, for example `geo`.
    pub code: String,
    /// The reason as text for people.
    pub reason: String,
    /// The consequence for other nodes.
    pub outcome: Outcome,
}

/// The consequence of a failure for other nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The writer will retry. Others may do the job before that.
    Later,
    /// The writer cannot do the job, but others may be able to.
    NotHere,
    /// Nobody can do the job: the video does not exist.
    Gone,
}

/// A member fetched the manifest of another member's capture and some of its blobs, and checked them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Confirmation {
    /// Format version: 1.
    pub v: u8,
    /// The captured video.
    pub video: VideoId,
    /// Address of the checked manifest.
    pub manifest: Cid,
    /// Whether everything was correct.
    pub good: bool,
}

/// A member checked whether an archived video is still on the original site. The latest such entry counts, and of
/// equally late ones that of the greater node id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Origin {
    /// Format version: 1.
    pub v: u8,
    /// The video.
    pub video: VideoId,
    /// Whether the video is no longer on the original site.
    pub gone: bool,
}

/// The start of a capture. The address of this record is the capture's id, also before there is a manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CaptureStart {
    /// Format version: 1.
    pub v: u8,
    /// The node that captures.
    pub node: NodeId,
    /// The captured video.
    pub video: VideoId,
    /// Time when the capture began.
    pub at: Timestamp,
}

/// Decodes a signed entry. Does not check the signature, so use it only for blocks that were accepted before.
#[must_use]
pub fn decode_accepted(block: &[u8]) -> Option<Entry> {
    codec::decode::<Signed<Entry>>(block, limits::ENTRY_BYTES).ok().map(|signed| signed.claimed().clone())
}

/// The address of the body that a signed entry links to. See [`decode_accepted`].
#[must_use]
pub fn body_of(block: &[u8]) -> Option<Cid> {
    decode_accepted(block).map(|entry| entry.body)
}

/// The kind of a signed entry. See [`decode_accepted`].
#[must_use]
pub fn kind_of(block: &[u8]) -> Option<String> {
    decode_accepted(block).map(|entry| entry.kind)
}

/// Why the body of an entry was rejected.
#[derive(Debug, Error)]
pub enum BodyError {
    /// The kind belongs to a later version. Store and forward the entry without reading it.
    #[error("unknown kind of entry: {0:?}")]
    UnknownKind(String),
    /// The format belongs to a later version. Store and forward the entry without reading it.
    #[error("unknown format version {0} for this kind of entry")]
    UnknownVersion(u8),
    /// A text or a list is longer than allowed.
    #[error("the {0} in the entry's body is too long")]
    TooLong(&'static str),
    /// The block is not valid for its kind.
    #[error(transparent)]
    Codec(#[from] CodecError),
}

impl Body {
    /// The kind of entries that change a group.
    pub const GROUP: &'static str = "group";
    /// The kind of entries that change a group's charter.
    pub const CHARTER: &'static str = "charter";
    /// The kind of entries about nodes that lose their role.
    pub const SUCCESSION: &'static str = "succession";
    /// The kinds of entries that are facts of a group.
    pub const FACTS: [&'static str; 3] = [Self::GROUP, Self::CHARTER, Self::SUCCESSION];

    /// Whether entries of this kind are facts of a group. Every member keeps them with their bodies.
    #[must_use]
    pub fn is_fact(kind: &str) -> bool {
        Self::FACTS.contains(&kind)
    }

    /// The kind of entry with this body.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Profile(_) => "profile",
            Self::Request(_) => "request",
            Self::RequestChange(_) => "request-change",
            Self::RequestFilter(_) => RequestFilter::KIND,
            Self::Capture(_) => "capture",
            Self::Group(_) => Self::GROUP,
            Self::Charter(_) => Self::CHARTER,
            Self::Succession(_) => Self::SUCCESSION,
            Self::Listing(_) => "listing",
            Self::ListCount(_) => ListCount::KIND,
            Self::ListPosition(_) => ListPosition::KIND,
            Self::Failure(_) => "failure",
            Self::Confirmation(_) => "confirmation",
            Self::Origin(_) => "origin",
            Self::Verdict(_) => "verdict",
            Self::Block(_) => GroupBlock::KIND,
            Self::Rendition(_) => "rendition",
            Self::Said(_) => "said",
            Self::Removal(_) => "removal",
            Self::Views(_) => "views",
            Self::Measure(_) => "measure",
            Self::Tags(_) => "tags",
            Self::Curation(_) => Curation::KIND,
            Self::AdultMark(_) => "adult-mark",
            Self::Ratings(_) => Ratings::KIND,
            Self::Viewers(_) => "viewers",
            Self::Owners(_) => "owners",
            Self::Handover(_) => "handover",
            Self::Mirror(_) => group_mirror::KIND,
            Self::AcceptedLoss(_) => "accepted-loss",
            Self::VoidCopy(_) => "void-copy",
            Self::Withdrawal(_) => "withdrawal",
            Self::Recall(_) => "recall",
            Self::PrivateMark(_) => "private-mark",
            Self::MissingParts(_) => "missing-parts",
        }
    }

    /// The block and its address.
    #[must_use]
    pub fn block(&self) -> (Cid, Vec<u8>) {
        match self {
            Self::Profile(body) => codec::block(body),
            Self::Request(body) => codec::block(body),
            Self::RequestChange(body) => codec::block(body),
            Self::RequestFilter(body) => codec::block(body),
            Self::Capture(body) => codec::block(body),
            Self::Group(body) => codec::block(body),
            Self::Charter(body) => codec::block(body),
            Self::Succession(body) => codec::block(body),
            Self::Listing(body) => codec::block(body),
            Self::ListCount(body) => codec::block(body),
            Self::ListPosition(body) => codec::block(body),
            Self::Failure(body) => codec::block(body),
            Self::Confirmation(body) => codec::block(body),
            Self::Origin(body) => codec::block(body),
            Self::Verdict(body) => codec::block(body),
            Self::Block(body) => codec::block(body),
            Self::Rendition(body) => codec::block(body),
            Self::Said(body) => codec::block(body),
            Self::Removal(body) => codec::block(body),
            Self::Views(body) => codec::block(body),
            Self::Measure(body) => codec::block(body),
            Self::Tags(body) => codec::block(body),
            Self::Curation(body) => codec::block(body),
            Self::AdultMark(body) => codec::block(body),
            Self::Ratings(body) => codec::block(body),
            Self::Viewers(body) => codec::block(body),
            Self::Owners(body) => codec::block(body),
            Self::Handover(body) => codec::block(body),
            Self::Mirror(body) => codec::block(body),
            Self::AcceptedLoss(body) => codec::block(body),
            Self::VoidCopy(body) => codec::block(body),
            Self::Withdrawal(body) | Self::Recall(body) => codec::block(body),
            Self::MissingParts(body) => codec::block(body),
            Self::PrivateMark(body) => codec::block(body),
        }
    }

    /// Decodes the body of an entry of this kind.
    ///
    /// # Errors
    /// If the kind or the format is of a later version, or the block is not valid for the kind.
    pub fn decode(kind: &str, block: &[u8]) -> Result<Self, BodyError> {
        let cap = limits::BODY_BYTES;
        // Check the version first: a later format has other fields, which must not count as a malformed block.
        let latest = 1 + u8::from(kind == "capture");
        if let Some(later) = codec::version(block).filter(|version| *version > latest) {
            return Err(BodyError::UnknownVersion(later));
        }
        let body = match kind {
            "profile" => Self::Profile(codec::decode(block, cap)?),
            "request" => Self::Request(codec::decode(block, cap)?),
            "request-change" => Self::RequestChange(codec::decode(block, cap)?),
            RequestFilter::KIND => Self::RequestFilter(codec::decode(block, cap)?),
            "capture" => Self::Capture(codec::decode(block, cap)?),
            Self::GROUP => Self::Group(codec::decode(block, cap)?),
            Self::CHARTER => Self::Charter(codec::decode(block, cap)?),
            Self::SUCCESSION => Self::Succession(codec::decode(block, cap)?),
            "listing" => Self::Listing(codec::decode(block, cap)?),
            ListCount::KIND => Self::ListCount(codec::decode(block, cap)?),
            ListPosition::KIND => Self::ListPosition(codec::decode(block, cap)?),
            "failure" => Self::Failure(codec::decode(block, cap)?),
            "confirmation" => Self::Confirmation(codec::decode(block, cap)?),
            "origin" => Self::Origin(codec::decode(block, cap)?),
            "verdict" => Self::Verdict(codec::decode(block, cap)?),
            GroupBlock::KIND => Self::Block(codec::decode(block, cap)?),
            "rendition" => Self::Rendition(codec::decode(block, cap)?),
            "said" => Self::Said(codec::decode(block, cap)?),
            "removal" => Self::Removal(codec::decode(block, cap)?),
            "views" => Self::Views(codec::decode(block, cap)?),
            "measure" => Self::Measure(codec::decode(block, cap)?),
            "tags" => Self::Tags(codec::decode(block, cap)?),
            Curation::KIND => Self::Curation(codec::decode(block, cap)?),
            "adult-mark" => Self::AdultMark(codec::decode(block, cap)?),
            Ratings::KIND => Self::Ratings(codec::decode(block, cap)?),
            "viewers" => Self::Viewers(codec::decode(block, cap)?),
            "owners" => Self::Owners(codec::decode(block, cap)?),
            "accepted-loss" => Self::AcceptedLoss(codec::decode(block, cap)?),
            "void-copy" => Self::VoidCopy(codec::decode(block, cap)?),
            "handover" => Self::Handover(codec::decode(block, cap)?),
            group_mirror::KIND => Self::Mirror(codec::decode(block, cap)?),
            "recall" => Self::Recall(codec::decode(block, cap)?),
            "private-mark" => Self::PrivateMark(codec::decode(block, cap)?),
            "withdrawal" => Self::Withdrawal(codec::decode(block, cap)?),
            "missing-parts" => Self::MissingParts(codec::decode(block, cap)?),
            other => return Err(BodyError::UnknownKind(other.to_owned())),
        };
        body.check()?;
        Ok(body)
    }

    fn check(&self) -> Result<(), BodyError> {
        let (version, url, names) = match self {
            Self::Profile(body) => (body.v, "", vec![&body.name, &body.software]),
            Self::Request(body) => (body.v, body.url.as_str(), vec![]),
            Self::RequestChange(body) => (body.v, "", vec![]),
            Self::RequestFilter(body) => (body.v, "", vec![]),
            Self::Capture(body) => {
                (body.v, body.source_url.as_str(), body.tools.iter().flat_map(<[&String; 2]>::from).collect())
            }
            Self::Group(body) => (body.v, "", vec![]),
            Self::Charter(body) => (body.v, "", vec![]),
            Self::Succession(body) => (body.v, "", vec![]),
            Self::Listing(body) => (body.v, "", body.title.iter().collect()),
            Self::ListCount(body) => (body.v, "", vec![]),
            Self::ListPosition(body) => (body.v, "", vec![]),
            Self::Failure(body) => (body.v, "", vec![&body.job, &body.code]),
            Self::Confirmation(body) => (body.v, "", vec![]),
            Self::Origin(body) => (body.v, "", vec![]),
            Self::Verdict(body) => (body.v, "", vec![]),
            Self::Block(body) => (body.v, "", vec![]),
            Self::Rendition(body) => (body.v, "", vec![&body.id]),
            Self::Said(body) => (body.v, "", vec![]),
            Self::Removal(body) => (body.v, "", vec![]),
            Self::Views(body) => (body.v, "", vec![]),
            Self::Measure(body) => (body.v, "", vec![]),
            Self::Tags(body) => (body.v, "", vec![]),
            Self::Curation(body) => (body.v, "", vec![]),
            Self::AdultMark(body) => (body.v, "", vec![]),
            Self::Ratings(body) => (body.v, "", vec![]),
            Self::Viewers(body) => (body.v, "", vec![]),
            Self::Owners(body) => (body.v, "", vec![]),
            Self::Handover(body) => (body.v, "", vec![]),
            Self::Mirror(body) => (body.v, "", vec![]),
            Self::AcceptedLoss(body) => (body.v, "", vec![]),
            Self::VoidCopy(body) => (body.v, "", vec![]),
            Self::Withdrawal(body) | Self::Recall(body) => (body.v, "", vec![]),
            Self::MissingParts(body) => (body.v, "", vec![]),
            Self::PrivateMark(body) => (body.v, "", vec![]),
        };
        let known = match self {
            Self::Capture(body) => version == if body.summary.is_some() { 2 } else { 1 },
            Self::Profile(_)
            | Self::Request(_)
            | Self::RequestChange(_)
            | Self::RequestFilter(_)
            | Self::Group(_)
            | Self::Charter(_)
            | Self::Succession(_)
            | Self::Listing(_)
            | Self::ListCount(_)
            | Self::ListPosition(_)
            | Self::Failure(_)
            | Self::Confirmation(_)
            | Self::Origin(_)
            | Self::Verdict(_)
            | Self::Block(_)
            | Self::Rendition(_)
            | Self::Said(_)
            | Self::Removal(_)
            | Self::Views(_)
            | Self::Measure(_)
            | Self::Tags(_)
            | Self::Curation(_)
            | Self::AdultMark(_)
            | Self::Ratings(_)
            | Self::Viewers(_)
            | Self::Owners(_)
            | Self::Handover(_)
            | Self::Mirror(_)
            | Self::AcceptedLoss(_)
            | Self::VoidCopy(_)
            | Self::MissingParts(_)
            | Self::Recall(_)
            | Self::PrivateMark(_)
            | Self::Withdrawal(_) => version == 1,
        };
        if !known {
            return Err(BodyError::UnknownVersion(version));
        }
        self.check_limits(url, &names)
    }

    fn check_limits(&self, url: &str, names: &[&String]) -> Result<(), BodyError> {
        if matches!(self, Self::Capture(Capture { summary: Some(summary), .. }) if !summary.is_bounded()) {
            return Err(BodyError::TooLong("summary"));
        }
        if matches!(self, Self::Capture(body) if !body.is_bounded()) {
            return Err(BodyError::TooLong("list"));
        }
        if matches!(self, Self::Group(body) if !body.change.is_bounded())
            || matches!(self, Self::Charter(body) if !body.is_bounded())
            || matches!(self, Self::Succession(body) if !body.is_bounded())
        {
            return Err(BodyError::TooLong("list"));
        }
        if matches!(self, Self::RequestChange(body) if !body.options.is_bounded()) {
            return Err(BodyError::TooLong("title"));
        }
        if matches!(self, Self::Listing(body) if !body.is_bounded())
            || matches!(self, Self::RequestFilter(body) if !body.is_bounded())
            || matches!(self, Self::Verdict(body) if !body.is_bounded())
            || matches!(self, Self::Block(body) if !body.is_bounded())
            || matches!(self, Self::Tags(body) if !body.is_bounded())
            || matches!(self, Self::Ratings(body) if !body.is_bounded())
            || matches!(self, Self::Mirror(body) if !body.is_bounded())
            || matches!(self, Self::AcceptedLoss(body) if !body.is_bounded())
            || matches!(self, Self::VoidCopy(body) if !body.is_bounded())
            || matches!(self, Self::Withdrawal(body) | Self::Recall(body) if !body.is_bounded())
            || matches!(self, Self::MissingParts(body) if !body.is_bounded())
        {
            return Err(BodyError::TooLong("list"));
        }
        if matches!(self, Self::Said(body) if !body.is_bounded())
            || matches!(self, Self::Curation(body) if !body.statement.is_bounded())
        {
            return Err(BodyError::TooLong("text"));
        }
        if matches!(self, Self::Views(body) if body.videos.len() > limits::VIEWED) {
            return Err(BodyError::TooLong("list"));
        }
        if matches!(self, Self::Measure(body) if !body.is_bounded()) {
            return Err(BodyError::TooLong("reason or name"));
        }
        if matches!(self, Self::Removal(body) if body.reason.len() > limits::REASON_BYTES) {
            return Err(BodyError::TooLong("reason"));
        }
        if matches!(self, Self::Failure(body) if body.reason.len() > limits::REASON_BYTES) {
            return Err(BodyError::TooLong("reason"));
        }
        if url.len() > limits::URL_BYTES {
            return Err(BodyError::TooLong("URL"));
        }
        if names.iter().any(|name| name.len() > limits::NAME_BYTES) {
            return Err(BodyError::TooLong("name"));
        }
        Ok(())
    }
}

impl Capture {
    fn is_bounded(&self) -> bool {
        self.missing.len() <= limits::RENDITIONS
            && self.missing.iter().all(|id| id.len() <= limits::NAME_BYTES)
    }
}

impl Listing {
    fn is_bounded(&self) -> bool {
        let long = |item: &Listed| {
            item.url.len() > limits::URL_BYTES
                || item.title.as_ref().is_some_and(|title| title.len() > limits::NAME_BYTES)
                || item.about.as_ref().is_some_and(|about| !about.is_bounded())
        };
        self.items.len() <= limits::LISTED && !self.items.iter().any(long)
    }
}

impl About {
    pub(crate) fn is_bounded(&self) -> bool {
        let name = |text: &String| text.len() <= limits::NAME_BYTES;
        self.creator.as_ref().is_none_or(Creator::is_bounded)
            && self.tags.len() <= limits::TAGS
            && self.tags.iter().all(name)
    }
}
