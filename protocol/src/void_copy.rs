//! Entries about the hidden copies of void captures, which their author published after its right to publish had ended.

use serde::{Deserialize, Serialize};

use crate::{
    codec::Cid,
    group_mirror::Original,
    id::{NodeId, VideoId},
    limits,
};

/// Maximum length of each list in a [`Description`].
pub const MAX_LINKS: usize = 64;

/// A fact about the copies of one void capture.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VoidCopy {
    /// Format version: 1.
    pub v: u8,
    /// ID of the void capture.
    pub capture: Cid,
    /// The fact.
    pub change: VoidChange,
}

/// The kinds of facts. The latest decision of an admin counts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum VoidChange {
    /// The writer has a complete copy, and the group has no other.
    Stored(Box<Description>),
    /// The writer has deleted it, because it is no longer needed.
    Released,
    /// The writer has lost it. The video stays missing.
    Lost,
    /// An admin lets the holders publish their copies as captures of their own.
    Accept,
    /// An admin lets the holders delete their copies.
    Discard,
}

/// The details of a void capture, for members that never received its entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Description {
    /// The node that made the capture.
    pub author: NodeId,
    /// The capture whose take-back applies to this one. It is another one if the author had copied the video.
    pub original: Original,
    /// The stored revision.
    pub manifest: Cid,
    /// The video.
    pub video: VideoId,
    /// Its link, if it has an original site.
    pub url: Option<String>,
    /// Its title.
    pub title: String,
    /// Its length in milliseconds.
    pub duration_ms: u64,
    /// First chunk of each original file.
    pub files: Vec<Cid>,
    /// The group's requests that list the video. Their listings may be void too.
    pub requests: Vec<Cid>,
}

impl VoidCopy {
    /// Whether all texts and lists are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        let VoidChange::Stored(copy) = &self.change else { return true };
        copy.url.as_ref().is_none_or(|url| url.len() <= limits::URL_BYTES)
            && copy.title.len() <= limits::NAME_BYTES
            && copy.files.len().max(copy.requests.len()) <= MAX_LINKS
    }
}
