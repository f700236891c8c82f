//! The places of a video's files in the imported folders. Paths can be private, so they never enter a manifest or a feed.

use std::{ffi::OsStr, os::unix::ffi::OsStrExt, path::Path};

use horahora_protocol::Timestamp;
use serde::{Deserialize, Serialize};

use crate::db::Table;

/// Under the video's ID.
pub const PLACES: Table<PlacesRow> = Table::named("file_places");

/// A row of [`PLACES`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacesRow {
    /// The first one names restored and exported files.
    pub places: Vec<Place>,
    /// The details of the first place at its last scan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scanned: Option<ScannedDetails>,
}

/// Checksums, so that a scan reads no manifest while nothing changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScannedDetails {
    /// The title that the file's name gives.
    pub name: u32,
    pub side_files: u32,
}

/// One imported file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// The absolute path, which need not be UTF-8.
    #[serde(with = "serde_bytes")]
    pub file: Vec<u8>,
    /// The path from the imported folder's own name downwards: `Family/2019/a.mp4`.
    pub path: String,
    pub bytes: u64,
    pub modified: Timestamp,
    /// Show and numbers from a side file: `Show S01E02`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub episode: Option<String>,
}

impl Place {
    #[must_use]
    pub fn file(&self) -> &Path {
        Path::new(OsStr::from_bytes(&self.file))
    }

    /// Empty for a file that was imported alone.
    #[must_use]
    pub fn folder(&self) -> &str {
        self.path.rsplit_once('/').map_or("", |(folder, _)| folder)
    }

    #[must_use]
    pub fn name(&self) -> &str {
        self.path.rsplit_once('/').map_or(&self.path, |(_, name)| name)
    }
}
