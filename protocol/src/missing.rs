//! Entries that name the parts of a video that a capture lacks.

use serde::{Deserialize, Serialize};

use crate::{codec::Cid, limits, time::Timestamp};

/// Maximum number of parts in one entry. A video can have subtitles in more languages.
pub const MAX_PARTS: usize = 30;

/// The parts that the site offers, but that a capture of the writing node lacks. The entry replaces earlier ones for the
/// capture, so an empty list means that the capture is complete.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MissingParts {
    /// Format version: 1.
    pub v: u8,
    /// Id of the capture.
    pub capture: Cid,
    /// Time since which the newest of the parts is missing.
    pub since: Timestamp,
    /// At most [`MAX_PARTS`].
    pub parts: Vec<MissingPart>,
}

/// A part that is missing, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MissingPart {
    /// The kind of part.
    pub part: Part,
    /// Language of subtitles or captions, if known.
    pub language: Option<String>,
    /// Code of the failure, for example `rate_limited`. `None` before the first attempt.
    pub code: Option<String>,
    /// The message of the tool or the site.
    pub details: String,
}

/// A part of a video that can be missing although the video plays.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Part {
    /// Better formats of the video or audio, which the site withheld.
    Formats,
    /// The thumbnail.
    Thumbnail,
    /// Subtitles by the creator.
    Subtitles,
    /// Automatic captions in the original language.
    Captions,
    /// Comments that scroll across the video.
    Danmaku,
    /// Comments below the video.
    Comments,
    /// The replay of a live stream's chat.
    Chat,
}

impl MissingParts {
    /// Whether the list and its texts are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        let is_bounded = |part: &MissingPart| {
            let mut texts = part.language.iter().chain(&part.code).chain([&part.details]);
            texts.all(|text| text.len() <= limits::NAME_BYTES)
        };
        self.parts.len() <= MAX_PARTS && self.parts.iter().all(is_bounded)
    }
}

impl MissingPart {
    /// Whether both are about the same part, whatever the reason.
    #[must_use]
    pub fn is_same_part(&self, other: &Self) -> bool {
        (self.part, &self.language) == (other.part, &other.language)
    }
}

impl Part {
    /// The name in entries and in the API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Formats => "formats",
            Self::Thumbnail => "thumbnail",
            Self::Subtitles => "subtitles",
            Self::Captions => "captions",
            Self::Danmaku => "danmaku",
            Self::Comments => "comments",
            Self::Chat => "chat",
        }
    }
}
