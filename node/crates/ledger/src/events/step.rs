//! The steps that running jobs report.
//!
//! Their texts are the values of `doing` in the API and must not change.

use std::fmt;

use horahora_protocol::missing::Part;

/// The current step of a job. A `done` of type `f64` runs from 0 to 1.
#[derive(Debug, Clone)]
pub enum Step {
    ReadLink,
    ScanFolder,
    AwaitImport,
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
    Paused { message: String },
}

impl Step {
    /// The text without the amount. It is also the key of the translation (`doing-…`).
    #[must_use]
    pub fn name(&self) -> String {
        match self {
            Self::ReadLink => "asks the site what this is",
            Self::ScanFolder => "looks through the folder",
            Self::AwaitImport => "waits for an earlier import",
            Self::CheckSite => "asks the site what is new",
            Self::FindExistingCopy => "asks who has it already",
            Self::FindHolders => "asks who holds it",
            Self::ContactSite => "asks the site",
            Self::StoreOriginals => "keeps the original files",
            Self::StoreChanges => "keeps what is new",
            Self::ReadOriginal => "reads the original",
            Self::MakeStoryboard => "makes the preview pictures",
            Self::MeasureLoudness => "measures the loudness",
            Self::ReadSubtitles => "reads the subtitles",
            Self::Publish => "publishes",
            Self::List { .. } => "lists the source",
            Self::ReadFiles { .. } => "reads the files",
            Self::LookUpDetails { .. } => "asks for what waits for approval",
            Self::LookUpMissed { .. } => "asks for what is not listed any more",
            Self::Download { .. } => "downloads",
            Self::DownloadPart { part, .. } => return format!("downloads the {}", part.name()),
            Self::Package { .. } => "packages it",
            Self::Encode { .. } => "transcodes",
            Self::Fetch { .. } => "fetches",
            Self::FetchRendition { .. } => "fetches a rendition",
            Self::CompareRendition { .. } => "compares a rendition",
            Self::Paused { message } => message.as_str(),
        }
        .to_owned()
    }

    /// How much is done, such as `41.0 of 96.0 MB`. Without `in_words`, symbols replace the English words between numbers.
    #[must_use]
    pub fn amount(&self, in_words: bool) -> Option<String> {
        let (of, so_far) = if in_words { ("of", " so far") } else { ("/", "") };
        let mb = |bytes: &u64| *bytes as f64 / 1e6;
        Some(match self {
            Self::List { videos, total: None } => format!("{videos}{so_far}"),
            Self::List { videos, total: Some(total) } => format!("{videos} {of} {total}{so_far}"),
            Self::ReadFiles { done, total }
            | Self::LookUpDetails { done, total }
            | Self::LookUpMissed { done, total } => format!("{done} {of} {total}"),
            Self::Download { bytes, total: None } => format!("{:.1} MB", mb(bytes)),
            Self::Download { bytes, total: Some(total) } | Self::Fetch { bytes, total } => {
                format!("{:.1} {of} {:.1} MB", mb(bytes), mb(total))
            }
            Self::DownloadPart { requests: requests @ 2.., .. } => format!("{requests}{so_far}"),
            Self::Package { done } | Self::Encode { done } => format!("{:.0} %", done * 100.0),
            Self::FetchRendition { from } | Self::CompareRendition { from } => format!("from {from}"),
            _ => return None,
        })
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())?;
        self.amount(true).map_or(Ok(()), |amount| write!(f, ", {amount}"))
    }
}
