//! Rows of videos, captures and manifests.

use std::collections::BTreeSet;

use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId,
    audit::Audited,
    entry::Capture,
    group::GroupId,
    manifest::{Manifest, Rendition, Segment},
    summary::Summary,
};
use serde::{Deserialize, Serialize};

use super::{Code, DonationTag, State, VersionTag};
use crate::db::Table;

/// Reason why a video is not fetched or not shown: it lacks approval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApprovalHold {
    /// [`Code::Approval`] or [`Code::Disapproved`].
    pub code: Code,
    /// Explanation for people.
    pub reason: String,
}

/// A group that does not show an archived video.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exclusion {
    pub group: GroupId,
    /// The same group, or a group of this node whose rejection also hides the copies of the groups that the node follows.
    pub decided_in: GroupId,
    pub hold: ApprovalHold,
    /// The time since which the group has the video against a rejection. `None` while it waits for approval.
    pub rejected_since: Option<Timestamp>,
    /// Whether a user of this node added the video after its rejection. The household then keeps it.
    pub stays_at_home: bool,
}

/// A row of [`super::MANIFESTS`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ManifestRow {
    pub capture: Cid,
    pub video: VideoId,
    /// Node that made the manifest.
    pub by: NodeId,
}

/// A row of [`super::HOLDINGS`]. The manifest block itself is not counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Holding {
    /// Number of the manifest's blobs on this node.
    pub blobs: u64,
    /// Their size in bytes.
    pub bytes: u64,
    /// Number of all blobs of the manifest.
    pub of_blobs: u64,
    /// Their size in bytes.
    pub of_bytes: u64,
    /// Size of one copy of the stored blobs, which share most of their bytes. `None` if it was not measured.
    #[serde(default)]
    pub copy_bytes: Option<u64>,
    /// The part of that copy which is in the user's own files.
    #[serde(default)]
    pub in_place_bytes: u64,
    /// Whether the capture has a pack, or has no media that would need one.
    #[serde(default)]
    pub is_packed: bool,
    /// The short ID of that pack, and its part of the space on the disk. Other captures may have the same pack.
    #[serde(default)]
    pub pack: Option<(u64, u64)>,
    /// Estimate for the previews and renditions that later revisions will add to this copy.
    #[serde(default)]
    pub awaited_bytes: u64,
}

impl Holding {
    /// Whether this node has every blob of the manifest.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.blobs == self.of_blobs && self.of_blobs > 0
    }

    /// Space that the stored blobs take in the data folder or the bucket.
    #[must_use]
    pub fn disk_bytes(&self) -> u64 {
        self.copy_bytes.unwrap_or(self.bytes).saturating_sub(self.in_place_bytes)
    }

    /// Size of a complete copy. It is up to twice too high while this node has none.
    #[must_use]
    pub fn complete_bytes(&self) -> u64 {
        self.copy_bytes.filter(|_| self.is_whole()).unwrap_or(self.of_bytes)
    }
}

/// A row of [`super::VIDEOS`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct VideoRow {
    pub id: VideoId,
    /// Title, or the id until the site reported one.
    pub title: String,
    pub creator: Option<String>,
    /// Site's id of the creator, which stays the same if the name changes.
    #[serde(default)]
    pub creator_id: Option<String>,
    /// First tags of the video, at most [`horahora_protocol::limits::TAGS`].
    #[serde(default)]
    pub tags: Vec<String>,
    /// The tags as the site has them, if corrections have changed `tags`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncorrected_tags: Option<Vec<String>>,
    /// Length in milliseconds, 0 until known.
    pub duration_ms: u64,
    pub url: String,
    /// Time at which this node learned of the video.
    pub added: Timestamp,
    /// Time at which the site published the video.
    pub published_at: Option<Timestamp>,
    /// Capture that is shown.
    pub capture: Option<Cid>,
    /// Latest manifest, or `None` until the video is playable.
    pub manifest: Option<Cid>,
    /// Whether the video has a thumbnail.
    pub poster: bool,
    /// Whether the video has audio only.
    pub audio_only: bool,
    pub state: State,
    /// Code of the last failure.
    pub code: Option<Code>,
    /// Reason of the last failure, for people.
    pub reason: Option<String>,
    /// Groups in which this node archives the video.
    #[serde(default)]
    pub groups: Vec<GroupId>,
    /// Known captures of the video, at most [`horahora_protocol::limits::CAPTURES_SHOWN`].
    #[serde(default)]
    pub captures: Vec<Cid>,
    /// Requests that list the video.
    #[serde(default)]
    pub requests: Vec<Cid>,
    /// Time since which the video is missing from the original site, according to a member.
    #[serde(default)]
    pub gone: Option<Timestamp>,
    /// Time and author of the last report on the video's availability there.
    #[serde(default)]
    pub origin_said: Option<(Timestamp, NodeId)>,
    /// Reason why only moderators see the video, while its groups have not approved it.
    #[serde(default)]
    pub unseen: Option<ApprovalHold>,
    /// The groups of its captures that do not show it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exclusions: Vec<Exclusion>,
}

impl VideoRow {
    /// The tags without corrections.
    #[must_use]
    pub fn site_tags(&self) -> &[String] {
        self.uncorrected_tags.as_ref().unwrap_or(&self.tags)
    }

    /// Sets the tags of the site, and those that users see.
    pub fn set_tags(&mut self, of_site: Vec<String>, corrected: Vec<String>) {
        self.uncorrected_tags = (of_site != corrected).then_some(of_site);
        self.tags = corrected;
    }

    /// The reason why a group does not show the video.
    #[must_use]
    pub fn exclusion(&self, group: &GroupId) -> Option<&Exclusion> {
        self.exclusions.iter().find(|exclusion| exclusion.group == *group)
    }

    /// One rejection for each group that has decided one.
    pub fn rejections(&self) -> impl Iterator<Item = &Exclusion> {
        let mut seen = BTreeSet::new();
        let (own, inherited): (Vec<_>, _) =
            self.exclusions.iter().partition(|one| one.group == one.decided_in);
        own.into_iter()
            .chain(inherited)
            .filter(move |one| one.rejected_since.is_some() && seen.insert(one.decided_in))
    }

    /// Whether a group has the video against a rejection.
    #[must_use]
    pub fn is_rejected_in(&self, group: &GroupId) -> bool {
        self.exclusion(group).is_some_and(|exclusion| exclusion.rejected_since.is_some())
    }

    /// Whether the household keeps the video, because a group has rejected it.
    #[must_use]
    pub fn stays_at_home(&self) -> bool {
        self.exclusions.iter().any(|exclusion| exclusion.stays_at_home)
    }

    /// Whether the video has no copy, and its site does not give it.
    #[must_use]
    pub fn is_withheld(&self) -> bool {
        self.manifest.is_none() && self.code.is_some_and(Code::is_withheld)
    }

    /// Creates the row of a video of which only the source is known.
    #[must_use]
    pub fn queued(id: VideoId, title: String, url: String, added: Timestamp) -> Self {
        Self {
            id,
            title,
            creator: None,
            creator_id: None,
            tags: Vec::new(),
            uncorrected_tags: None,
            duration_ms: 0,
            url,
            added,
            published_at: None,
            capture: None,
            manifest: None,
            poster: false,
            audio_only: false,
            state: State::Queued,
            code: None,
            reason: None,
            groups: Vec::new(),
            captures: Vec::new(),
            requests: Vec::new(),
            gone: None,
            origin_said: None,
            unseen: None,
            exclusions: Vec::new(),
        }
    }

    /// All known captures. Earlier versions stored only the one shown.
    pub fn all_captures(&self) -> impl Iterator<Item = Cid> {
        let shown = self.capture.filter(|shown| !self.captures.contains(shown));
        self.captures.iter().copied().chain(shown)
    }
}

/// Manifests that were imported from a CAR file and are in no feed, under their video ids. They stay here until this
/// node publishes captures of them. Further copies of a video wait under `video ‖ 0 ‖ manifest`.
pub const SHARED_VIDEOS: Table<Cid> = Table::named("brought");
/// Results of this node's last storage check of each other node, under the other node's key.
pub const STORAGE_CHECKS: Table<Audited> = Table::named("audits");

/// A row of [`super::SUMMARIES`].
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ManifestSummary {
    /// First blob of each original file.
    pub original: Vec<Cid>,
    /// Title and other details for lists.
    pub summary: Summary,
    /// Time of the capture. Earlier versions did not store it.
    #[serde(default)]
    pub fetched_at: Timestamp,
    /// Set if the capture was made from a changed file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<VersionTag>,
    /// Set if the capture was made from a donated file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub donation: Option<DonationTag>,
    /// Whether the capture has the mark [`Self::UNVERIFIED`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unverified: bool,
    /// The capture of another member that this one continues, with the same blobs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub continues: Option<Cid>,
}

impl ManifestSummary {
    /// The entry among the tools that names the continued capture.
    pub const CONTINUES: &'static str = "continues";
    /// The entry among the tools that marks an unverified copy. It reaches all members and all later copies, and released nodes
    /// accept it.
    pub const UNVERIFIED: (&'static str, &'static str) = ("copy", "unverified");

    /// Summary from a feed entry.
    #[must_use]
    pub fn of(entry: &Capture) -> Self {
        Self {
            original: entry.original.clone(),
            summary: entry.summary.clone().unwrap_or_default(),
            fetched_at: entry.fetched_at,
            version: VersionTag::read(&entry.tools),
            donation: DonationTag::read(&entry.tools),
            continues: entry.tools.get(Self::CONTINUES).and_then(|capture| capture.parse().ok()),
            is_unverified: entry
                .tools
                .get(Self::UNVERIFIED.0)
                .is_some_and(|value| value == Self::UNVERIFIED.1),
        }
    }
}

/// A row of [`super::CAPTURES`]: a capture and, while it is unfinished, the draft of its next manifest.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CaptureRow {
    pub video: VideoId,
    pub started: Timestamp,
    /// Draft of the manifest. Its `renditions` are the complete ones.
    pub draft: Option<Manifest>,
    /// Names of all planned rungs.
    pub rungs: Vec<String>,
    /// Manifest revisions, oldest first.
    pub revisions: Vec<Cid>,
    /// Node that makes the capture. `None` means this node.
    #[serde(default)]
    pub by: Option<NodeId>,
    #[serde(default)]
    pub groups: Vec<GroupId>,
    /// Whether its author had published a conflicting history before. The capture then does not count for the group.
    #[serde(default)]
    pub disputed: bool,
}

/// A row of [`super::SEGMENTS`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SegmentRow {
    /// Init segment and description of the rendition, with an empty list of segments.
    Head(Box<Rendition>),
    Segment(Segment),
}
