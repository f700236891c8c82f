//! The steps that running jobs report.
//!
//! Their texts are the values of `doing` in the API, and the keys of their translations (`doing-…`). They must not change.

use std::fmt;

use horahora_net::bandwidth::QuietPeriod;
use horahora_protocol::missing::Part;
use horahora_sources::Downloaded;

/// The current step of a job. A `done` of type `f64` runs from 0 to 1.
#[derive(Debug)]
pub(super) enum Step {
    ReadLink,
    ScanFolder,
    CheckSite,
    FindExistingCopy,
    FindHolders,
    ContactSite,
    StoreOriginals,
    StoreChanges,
    ReadOriginal,
    MakeStoryboard,
    MeasureLoudness,
    ReadSubtitles,
    Publish,
    List { videos: u64, total: Option<u64> },
    ReadFiles { done: usize, total: usize },
    LookUpDetails { done: usize, total: usize },
    LookUpMissed { done: usize, total: usize },
    Download { bytes: u64, total: Option<u64> },
    DownloadPart { part: Part, requests: u32 },
    Package { done: f64 },
    Encode { done: f64 },
    Fetch { bytes: u64, total: u64 },
    FetchRendition { from: String },
    CompareRendition { from: String },
    Paused(QuietPeriod),
}

impl Step {
    /// The step of a download that is at a part other than the media.
    pub(super) fn of_part(at: &Downloaded) -> Option<Self> {
        Some(Self::DownloadPart { part: at.part?, requests: at.requests })
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mb = |bytes: &u64| *bytes as f64 / 1e6;
        match self {
            Self::ReadLink => f.write_str("asks the site what this is"),
            Self::ScanFolder => f.write_str("looks through the folder"),
            Self::CheckSite => f.write_str("asks the site what is new"),
            Self::FindExistingCopy => f.write_str("asks who has it already"),
            Self::FindHolders => f.write_str("asks who holds it"),
            Self::ContactSite => f.write_str("asks the site"),
            Self::StoreOriginals => f.write_str("keeps the original files"),
            Self::StoreChanges => f.write_str("keeps what is new"),
            Self::ReadOriginal => f.write_str("reads the original"),
            Self::MakeStoryboard => f.write_str("makes the preview pictures"),
            Self::MeasureLoudness => f.write_str("measures the loudness"),
            Self::ReadSubtitles => f.write_str("reads the subtitles"),
            Self::Publish => f.write_str("publishes"),
            Self::List { videos, total: None } => write!(f, "lists the source, {videos} so far"),
            Self::List { videos, total: Some(total) } => {
                write!(f, "lists the source, {videos} of {total} so far")
            }
            Self::ReadFiles { done, total } => write!(f, "reads the files, {done} of {total}"),
            Self::LookUpDetails { done, total } => {
                write!(f, "asks for what waits for approval, {done} of {total}")
            }
            Self::LookUpMissed { done, total } => {
                write!(f, "asks for what is not listed any more, {done} of {total}")
            }
            Self::Download { bytes, total: None } => write!(f, "downloads, {:.1} MB", mb(bytes)),
            Self::Download { bytes, total: Some(total) } => {
                write!(f, "downloads, {:.1} of {:.1} MB", mb(bytes), mb(total))
            }
            Self::DownloadPart { part, requests: ..=1 } => write!(f, "downloads the {}", part.name()),
            Self::DownloadPart { part, requests } => {
                write!(f, "downloads the {}, {requests} so far", part.name())
            }
            Self::Package { done } => write!(f, "packages it, {:.0} %", done * 100.0),
            Self::Encode { done } => write!(f, "transcodes, {:.0} %", done * 100.0),
            Self::Fetch { bytes, total } => write!(f, "fetches, {:.1} of {:.1} MB", mb(bytes), mb(total)),
            Self::FetchRendition { from } => write!(f, "fetches a rendition, from {from}"),
            Self::CompareRendition { from } => write!(f, "compares a rendition, from {from}"),
            Self::Paused(period) => period.fmt(f),
        }
    }
}
