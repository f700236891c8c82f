//! Manifests. A manifest describes one capture, links to all its blobs, and has the size of each.
//!
//! A manifest contains no host names or node addresses, so it is valid everywhere. It never changes. A later
//! revision, for example with a new rendition, links to the one before.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    codec::{self, Cid, Codec, CodecError},
    id::VideoId,
    limits,
    time::Timestamp,
};

/// The description of a capture.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Manifest {
    /// Format version: 1.
    pub v: u8,
    /// The capture's id: the address of its [`CaptureStart`](crate::entry::CaptureStart).
    pub capture: Cid,
    /// The previous revision.
    pub previous: Option<Cid>,
    /// The captured video.
    pub video: VideoId,
    /// The URL from which it was downloaded.
    pub source_url: String,
    /// Time when the download was complete.
    pub fetched_at: Timestamp,
    /// Tools and their versions.
    pub tools: BTreeMap<String, String>,
    /// The site's details of the video, from the latest check of the site.
    pub meta: Meta,
    /// The files as downloaded from the site, with audio and video still separate if the site has them so.
    pub original: Vec<File>,
    /// The site's metadata as the tool wrote it (JSON).
    pub info: Option<File>,
    /// The site's thumbnail.
    pub thumbnail: Option<File>,
    /// A JPEG made from the thumbnail or a frame of the video, at most 1280 pixels wide.
    pub poster: Option<File>,
    /// Subtitles.
    pub subtitles: Vec<TextTrack>,
    /// Danmaku (comments that scroll across the video), as downloaded from the site.
    pub danmaku: Vec<TextTrack>,
    /// The playable renditions: video first, with the best one at the start, then audio.
    pub renditions: Vec<Rendition>,
    /// The manifest from which this one was copied, if its files came from another node and not from the site.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adopted: Option<Cid>,
    /// Chapters in order; at most [`limits::CHAPTERS`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub chapters: Vec<Chapter>,
    /// Preview images for seeking.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storyboard: Option<Storyboard>,
    /// Results of later checks of the site, oldest first; at most [`limits::LOOKS`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub looks: Vec<Recheck>,
}

/// A named chapter. It ends where the next one begins.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Chapter {
    /// Start in milliseconds.
    pub at_ms: u64,
    /// Title, at most [`limits::NAME_BYTES`].
    pub title: String,
}

/// Preview images of a video at equal intervals, the first one at its start. They are arranged row by row in JPEG
/// sheets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Storyboard {
    /// Width of one image in pixels.
    pub width: u32,
    /// Height of one image in pixels.
    pub height: u32,
    /// Images per row of a sheet.
    pub columns: u32,
    /// Rows per sheet.
    pub rows: u32,
    /// Time between two images in milliseconds.
    pub every_ms: u64,
    /// Number of images. The last sheet may have empty places.
    pub pictures: u32,
    /// The sheets, in order.
    pub sheets: Vec<Blob>,
}

/// A later check of the original site. It adds metadata and danmaku; video and audio stay those of the capture.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recheck {
    /// Time of the check.
    pub at: Timestamp,
    /// The site's metadata as the tool wrote it (JSON).
    pub info: Option<File>,
    /// Danmaku as downloaded from the site.
    pub danmaku: Vec<TextTrack>,
}

/// The site's details of a video.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Meta {
    /// Title.
    pub title: String,
    /// The creator.
    pub creator: Option<Creator>,
    /// Description, plain text.
    pub description: String,
    /// Tags in the site's order.
    pub tags: Vec<String>,
    /// Publication time on the site.
    pub published_at: Option<Timestamp>,
    /// Length in milliseconds, measured in the original files.
    pub duration_ms: u64,
}

/// The creator of a video on the original site.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Creator {
    /// Name.
    pub name: String,
    /// The site's id of the creator.
    pub id: Option<String>,
    /// URL of the creator's page.
    pub url: Option<String>,
}

impl Creator {
    pub(crate) fn is_bounded(&self) -> bool {
        let name = |text: &String| text.len() <= limits::NAME_BYTES;
        name(&self.name)
            && self.id.as_ref().is_none_or(name)
            && self.url.as_ref().is_none_or(|url| url.len() <= limits::URL_BYTES)
    }
}

/// A file, stored as a list of raw blobs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct File {
    /// File name for downloads, without a folder.
    pub name: String,
    /// Media type, for example `video/mp4`.
    pub media_type: String,
    /// Size of the file in bytes, equal to the sum of its chunks.
    pub bytes: u64,
    /// The chunks in order, each at most [`limits::CHUNK_BYTES`].
    pub chunks: Vec<Blob>,
}

/// A blob and its size. Encoded as `[cid, bytes]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "(Cid, u64)", from = "(Cid, u64)")]
pub struct Blob {
    /// Address.
    pub cid: Cid,
    /// Size in bytes.
    pub bytes: u64,
}

/// Subtitles or danmaku.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TextTrack {
    /// Language tag (BCP 47), or the site's name of the track.
    pub lang: String,
    /// File format: `vtt`, `srt`, `ass`, `json` (Niconico comments), `xml` (Bilibili danmaku), …
    pub format: String,
    /// The file of the track.
    pub file: File,
}

/// Whether a rendition is video or audio.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MediaKind {
    /// Video without audio.
    Video,
    /// Audio.
    Audio,
}

/// A playable version of the video or of one audio track: an init segment and media segments in CMAF.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rendition {
    /// Id within the manifest, for example `v720` or `a0`.
    pub id: String,
    /// Video or audio.
    pub kind: MediaKind,
    /// The tool and arguments that made it.
    pub recipe: Recipe,
    /// RFC 6381 codec string, for example `avc1.64001f`.
    pub codecs: String,
    /// Width in pixels, 0 for audio.
    pub width: u32,
    /// Height in pixels, 0 for audio.
    pub height: u32,
    /// Frames per second as a fraction `[numerator, denominator]`, `[0, 1]` for audio.
    pub frame_rate: (u32, u32),
    /// Samples per second, 0 for video.
    pub sample_rate: u32,
    /// Number of audio channels, 0 for video.
    pub channels: u32,
    /// Language of an audio track (BCP 47), if the source has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lang: Option<String>,
    /// Name of an audio track, if the source has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Loudness of an audio track.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loudness: Option<Loudness>,
    /// Bits per second of the segment with the highest bit rate, as required for DASH's `@bandwidth`.
    pub bandwidth: u64,
    /// Size of the init segment and all media segments in bytes.
    pub bytes: u64,
    /// Ticks per second for `start` and the durations of the segments.
    pub timescale: u32,
    /// Start time of the first segment in ticks.
    pub start: u64,
    /// Milliseconds at the end that could not be read because the source is damaged.
    #[serde(default, skip_serializing_if = "is_none")]
    pub missing_ms: u64,
    /// The init segment (`ftyp`, `moov`).
    pub init: Blob,
    /// The media segments, in order.
    pub segments: Vec<Segment>,
}

/// Loudness of an audio track. Players use it to normalise the volume. Source: ITU-R BS.1770-5, EBU R 128.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Loudness {
    /// Integrated loudness in hundredths of LUFS: -2300 is -23 LUFS.
    pub integrated: i32,
    /// True peak in hundredths of dBTP.
    pub peak: i32,
}

/// The tool and arguments that made a rendition. The same tool with the same input produces the same bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recipe {
    /// Tool and version, for example `ffmpeg 9.0.2`.
    pub tool: String,
    /// Command-line arguments. `SRC` stands for the input.
    pub args: Vec<String>,
}

/// A media segment. Encoded as `[cid, bytes, duration]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "(Cid, u64, u64)", from = "(Cid, u64, u64)")]
pub struct Segment {
    /// Address.
    pub cid: Cid,
    /// Size in bytes.
    pub bytes: u64,
    /// Duration in ticks of the rendition's `timescale`.
    pub duration: u64,
}

impl From<(Cid, u64)> for Blob {
    fn from((cid, bytes): (Cid, u64)) -> Self {
        Self { cid, bytes }
    }
}

impl From<Blob> for (Cid, u64) {
    fn from(blob: Blob) -> Self {
        (blob.cid, blob.bytes)
    }
}

impl From<(Cid, u64, u64)> for Segment {
    fn from((cid, bytes, duration): (Cid, u64, u64)) -> Self {
        Self { cid, bytes, duration }
    }
}

impl From<Segment> for (Cid, u64, u64) {
    fn from(segment: Segment) -> Self {
        (segment.cid, segment.bytes, segment.duration)
    }
}

/// Why a manifest was rejected.
#[derive(Debug, Error)]
pub enum ManifestError {
    /// Not readable, too large or not canonical.
    #[error(transparent)]
    Codec(#[from] CodecError),
    /// Readable, but its fields are not valid or do not match each other.
    #[error("invalid manifest: {0}")]
    Contradiction(&'static str),
}

impl Manifest {
    /// The first revision of a capture, without details and files.
    pub fn new(capture: Cid, video: VideoId) -> Self {
        Self {
            v: 1,
            capture,
            previous: None,
            video,
            source_url: String::new(),
            fetched_at: Timestamp(0),
            tools: BTreeMap::new(),
            meta: Meta::default(),
            original: Vec::new(),
            info: None,
            thumbnail: None,
            poster: None,
            subtitles: Vec::new(),
            danmaku: Vec::new(),
            renditions: Vec::new(),
            adopted: None,
            chapters: Vec::new(),
            storyboard: None,
            looks: Vec::new(),
        }
    }

    /// Decodes and checks the block of a manifest.
    ///
    /// # Errors
    /// See [`ManifestError`].
    pub fn decode(block: &[u8]) -> Result<Self, ManifestError> {
        let manifest: Self = codec::decode(block, limits::MANIFEST_BYTES)?;
        manifest.check()?;
        Ok(manifest)
    }

    /// All blobs of the capture with their sizes, each blob once.
    #[must_use]
    pub fn blobs(&self) -> Vec<Blob> {
        let mut seen = BTreeSet::new();
        self.every_blob().filter(|blob| seen.insert(blob.cid)).collect()
    }

    /// All blobs, with repetitions.
    fn every_blob(&self) -> impl Iterator<Item = Blob> {
        let files = self.files().flat_map(|file| file.chunks.iter().copied());
        let sheets = self.storyboard.iter().flat_map(|board| board.sheets.iter().copied());
        files.chain(sheets).chain(self.renditions.iter().flat_map(Rendition::blobs))
    }

    fn files(&self) -> impl Iterator<Item = &File> {
        let texts = self.subtitles.iter().chain(&self.danmaku).map(|track| &track.file);
        let later = self
            .looks
            .iter()
            .flat_map(|look| look.info.iter().chain(look.danmaku.iter().map(|track| &track.file)));
        let first = self.original.iter().chain(&self.info).chain(&self.thumbnail).chain(&self.poster);
        first.chain(texts).chain(later)
    }

    /// All danmaku tracks with the time of their download: first those of the capture, then those of later checks.
    pub fn all_danmaku(&self) -> impl Iterator<Item = (Timestamp, &TextTrack)> {
        let first = self.danmaku.iter().map(|track| (self.fetched_at, track));
        first.chain(self.looks.iter().flat_map(|look| look.danmaku.iter().map(|track| (look.at, track))))
    }

    /// The site's metadata from the latest check that has some.
    #[must_use]
    pub fn last_info(&self) -> Option<&File> {
        self.looks.iter().rev().find_map(|look| look.info.as_ref()).or(self.info.as_ref())
    }

    fn check(&self) -> Result<(), ManifestError> {
        use ManifestError::Contradiction;
        if self.v != 1 {
            return Err(Contradiction("unknown version"));
        }
        if self.looks.len() > limits::LOOKS {
            return Err(Contradiction("too many later checks of the site"));
        }
        let named = |chapter: &Chapter| chapter.title.len() <= limits::NAME_BYTES;
        if self.chapters.len() > limits::CHAPTERS || !self.chapters.iter().all(named) {
            return Err(Contradiction("too many chapters, or a chapter title that is too long"));
        }
        if !self.storyboard.as_ref().is_none_or(Storyboard::is_whole) {
            return Err(Contradiction("the storyboard's numbers do not match its sheets"));
        }
        let mut sizes = BTreeMap::new();
        for blob in self.every_blob() {
            blob.check()?;
            if *sizes.entry(blob.cid).or_insert(blob.bytes) != blob.bytes {
                return Err(Contradiction("a blob has two sizes"));
            }
        }
        for file in self.files() {
            if file.chunks.iter().any(|chunk| chunk.bytes > limits::CHUNK_BYTES as u64) {
                return Err(Contradiction("a chunk of a file is too large"));
            }
            if file.chunks.iter().map(|chunk| chunk.bytes).sum::<u64>() != file.bytes {
                return Err(Contradiction("the size of a file is not the sum of its chunks"));
            }
            if matches!(file.name.as_str(), "" | "." | "..") || file.name.contains(['/', '\\', '\0']) {
                return Err(Contradiction("a file name is empty or names a folder"));
            }
        }
        let mut names = BTreeSet::new();
        for rendition in &self.renditions {
            rendition.check()?;
            if !names.insert(&rendition.id) {
                return Err(Contradiction("two renditions have the same id"));
            }
        }
        Ok(())
    }
}

impl Storyboard {
    /// Whether all numbers are valid and the number of sheets matches the number of images.
    fn is_whole(&self) -> bool {
        let sizes = [self.width, self.height, self.columns, self.rows, self.pictures];
        let sheet = u64::from(self.columns) * u64::from(self.rows);
        sizes.iter().all(|size| (1..=limits::SHEET_PIXELS).contains(size))
            && self.every_ms > 0
            && u64::from(self.pictures).div_ceil(sheet) == self.sheets.len() as u64
    }

    /// The place of the image for a time: index of the sheet, column and row.
    #[must_use]
    pub fn find(&self, at_ms: u64) -> (usize, u32, u32) {
        let last = u64::from(self.pictures.saturating_sub(1));
        let picture = u32::try_from((at_ms / self.every_ms.max(1)).min(last)).unwrap_or(u32::MAX);
        let (columns, sheet) = (self.columns.max(1), (self.columns * self.rows).max(1));
        ((picture / sheet) as usize, picture % sheet % columns, picture % sheet / columns)
    }
}

impl Blob {
    fn check(self) -> Result<(), ManifestError> {
        if self.bytes > limits::BLOB_BYTES as u64 || self.cid.codec() != Codec::Raw {
            return Err(ManifestError::Contradiction("a blob is too large or not a raw blob"));
        }
        Ok(())
    }
}

impl Rendition {
    /// Decodes and checks the block of a single rendition.
    ///
    /// # Errors
    /// See [`ManifestError`].
    pub fn decode(block: &[u8]) -> Result<Self, ManifestError> {
        let rendition: Self = codec::decode(block, limits::MANIFEST_BYTES)?;
        rendition.blobs().try_for_each(Blob::check)?;
        rendition.check()?;
        Ok(rendition)
    }

    /// The init segment and the media segments.
    pub fn blobs(&self) -> impl Iterator<Item = Blob> {
        let segments = self.segments.iter().map(|s| Blob { cid: s.cid, bytes: s.bytes });
        std::iter::once(self.init).chain(segments)
    }

    fn check(&self) -> Result<(), ManifestError> {
        use ManifestError::Contradiction;
        let sum = self.init.bytes + self.segments.iter().map(|s| s.bytes).sum::<u64>();
        if sum != self.bytes {
            return Err(Contradiction("the size of a rendition is not the sum of its segments"));
        }
        if self.segments.iter().any(|s| s.duration > u64::from(u32::MAX)) {
            return Err(Contradiction("the duration of a segment is too large"));
        }
        if !self.is_plain() {
            return Err(Contradiction("the id, codecs, language or timescale of a rendition is invalid"));
        }
        Ok(())
    }

    /// Whether the id, codecs, language and timescale are safe to use in paths and in XML.
    #[must_use]
    pub fn is_plain(&self) -> bool {
        let plain = |c: char| c.is_ascii_alphanumeric();
        // These names are folders beside the renditions.
        !matches!(self.id.as_str(), "" | "original" | "subtitles" | "danmaku" | "storyboard")
            && self.id.len() <= 32
            && self.id.chars().all(plain)
            && !self.codecs.is_empty()
            && self.codecs.chars().all(|c| plain(c) || c == '.' || c == '-')
            && self.lang.as_ref().is_none_or(|lang| is_language(lang))
            && self.name.as_ref().is_none_or(|name| name.len() <= limits::NAME_BYTES)
            && self.timescale != 0
            && self.frame_rate.1 != 0
            // This limit prevents overflow when durations are added to the start.
            && self.start <= 1 << 62
    }

    /// Duration of all segments in ticks.
    #[must_use]
    pub fn ticks(&self) -> u64 {
        self.segments.iter().map(|segment| segment.duration).sum()
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes the field by reference")]
fn is_none(missing_ms: &u64) -> bool {
    *missing_ms == 0
}

/// Whether a text has the syntax of a language tag (BCP 47, RFC 5646). Does not check the registry of languages.
#[must_use]
pub fn is_language(text: &str) -> bool {
    let part = |part: &str| (1..=8).contains(&part.len()) && part.chars().all(|c| c.is_ascii_alphanumeric());
    text.len() <= 35
        && text.split('-').all(part)
        && text.split('-').next().is_some_and(|first| first.chars().all(|c| c.is_ascii_alphabetic()))
}
