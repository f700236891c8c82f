//! Reasons for failures, and how the node reacts to them.

use horahora_protocol::Timestamp;
use horahora_system::{
    disk::{self, DiskFull},
    process::Folders,
};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::State;
use crate::{blobs::BlobError, db::StoreError};

/// Requests for less space than this are single blobs of a larger job.
const SMALL_BYTES: u64 = 8 << 20;

/// Failure code for programs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Code {
    /// Removed from the original site.
    Gone,
    /// Blocked for legal reasons.
    Legal,
    /// Not available in this node's country.
    Geo,
    /// Requires an account on the original site.
    Login,
    /// Not published yet, or the site is under maintenance.
    NotYet,
    /// The site is limiting requests.
    RateLimited,
    /// The site answered 401 or 403 without a reason.
    Forbidden,
    /// The network or the site's servers failed.
    Transient,
    /// yt-dlp does not support the site, or the URL has nothing to archive.
    Unsupported,
    /// The site changed and this version of yt-dlp does not support it yet.
    ExtractorBroken,
    /// This node's disk or database failed.
    LocalIo,
    /// The disk has no free space beyond the reserve.
    DiskFull,
    /// yt-dlp failed to process the downloaded files.
    Postprocess,
    /// The site refused the request on purpose.
    Refused,
    /// A member withdrew its capture from the group, and the site no longer has the video.
    Withdrawn,
    /// The file ends too early or cannot be decoded.
    Damaged,
    /// The file has neither video nor audio.
    NotMedia,
    /// A tool such as yt-dlp or ffmpeg could not be used.
    ToolBroken,
    /// No connected node has a copy.
    NoHolder,
    /// The video is already archived under another id.
    Duplicate,
    /// The URL has several videos, which are listed separately.
    Parts,
    Paused,
    /// A member of the group must approve the video first.
    Approval,
    /// A member of the group rejected the video.
    Disapproved,
    /// The filters of its requests leave the video out.
    Filtered,
    /// The video is outside the limits of its request, such as size or age.
    Unwanted,
    /// A user has deleted the video on this node. Other members may still download it.
    Deleted,
    /// The size is unknown, and the download reached half of the free disk space.
    TooLarge,
    /// This node has used up its request limit for the site, or the current hour is excluded.
    Budget,
    /// Several links of the site have failed in a row, so the site or this node's network is down.
    Outage,
}

impl Code {
    /// Whether the site does not give the video.
    #[must_use]
    pub fn is_withheld(self) -> bool {
        matches!(self, Self::Gone | Self::Legal | Self::Login | Self::Geo | Self::Forbidden)
    }

    /// Whether all requests to the site must wait. That is no fault of one video or job.
    #[must_use]
    pub fn is_site_pause(self) -> bool {
        matches!(self, Self::RateLimited | Self::Budget | Self::Outage)
    }

    /// Whether the video is not archived on purpose.
    #[must_use]
    pub fn is_left_out(self) -> bool {
        self.is_exclusion() || matches!(self, Self::Unwanted | Self::Deleted | Self::Duplicate | Self::Parts)
    }

    /// Whether a verdict or a filter excludes the video. Every member computes that itself, and it can be lifted.
    #[must_use]
    pub fn is_exclusion(self) -> bool {
        matches!(self, Self::Disapproved | Self::Filtered)
    }

    /// The name in entries and in the API, for example `rate_limited`.
    #[must_use]
    pub fn name(self) -> String {
        let name = serde_json::to_value(self).ok();
        name.and_then(|name| name.as_str().map(str::to_owned)).expect("a code is serialised as its name")
    }
}

/// Failure with its code and reason. The table in docs/reference/ERRORS.md explains the codes.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{reason}")]
pub struct Failure {
    /// Code for programs.
    pub code: Code,
    /// Text for people: what failed, why, and what to do.
    pub reason: String,
    /// Whether the attempt made progress. The attempts are then counted from zero again.
    pub went_on: bool,
    /// Number of bytes for which the disk had no space, if known.
    pub lacks: u64,
    /// Time for which the site announces the video, if it is not available yet.
    pub announced: Option<Timestamp>,
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        Self::local(error)
    }
}

impl From<BlobError> for Failure {
    fn from(error: BlobError) -> Self {
        Self::local(error)
    }
}

impl Failure {
    /// Creates a failure from a code and a reason. Pages and other nodes show the reason, so paths become file names.
    #[must_use]
    pub fn new(code: Code, reason: impl Into<String>) -> Self {
        let reason = Folders::default().hide(&reason.into());
        Self { code, reason, went_on: false, lacks: 0, announced: None }
    }

    /// Failure for a disk without enough free space.
    #[must_use]
    pub fn no_room(full: &DiskFull) -> Self {
        // At the limit, copies for groups make way for exactly this size. A full disk must get more free than one small blob.
        let lacks = if full.limit.is_some() || full.wanted >= SMALL_BYTES { full.wanted } else { 0 };
        Self { lacks, ..Self::new(Code::DiskFull, full.to_string()) }
    }

    /// Whether the site has deleted the video or closed it to the public. A login that a site demands for every video, such as
    /// a check for bots, is no evidence of that.
    #[must_use]
    pub fn is_removal(&self) -> bool {
        matches!(self.code, Code::Gone | Code::Legal)
            || self.is_for_members()
            || self.demands_login(&["private video", "video is private", "made private", "非公開"])
    }

    /// Whether the site has the video, but only for the members of its channel.
    #[must_use]
    pub fn is_for_members(&self) -> bool {
        self.demands_login(&["members-only", "members only"])
    }

    fn demands_login(&self, phrases: &[&str]) -> bool {
        self.code == Code::Login && phrases.iter().any(|words| self.reason.to_lowercase().contains(words))
    }

    /// Rewords a failure that occurred while a list was read.
    #[must_use]
    pub fn of_list(self) -> Self {
        let gone = "This list is no longer on the original site. If it has moved, archive its new link.";
        Self {
            reason: self.reason.replacen("This video is no longer on the original site.", gone, 1),
            ..self
        }
    }

    /// Failure of this node's disk or database. Recognises a full disk.
    #[must_use]
    pub fn local(error: impl Into<Box<dyn std::error::Error>>) -> Self {
        let error = error.into();
        if matches!(error.downcast_ref(), Some(BlobError::Bucket { .. })) {
            return Self::new(Code::Transient, format!("This node's disk or database failed: {error}"));
        }
        if let Some(full) = disk::refusal_at_limit(&*error) {
            // The refused write is only one blob, so its size is not what the job needs.
            return Self::new(Code::DiskFull, DiskFull { wanted: 0, ..full }.to_string());
        }
        if disk::is_full(&*error) {
            return Self::new(
                Code::DiskFull,
                "This node's disk is full. Free some space; the node then continues automatically.",
            );
        }
        Self::new(Code::LocalIo, format!("This node's disk or database failed: {error}"))
    }

    #[must_use]
    pub fn reaction(&self) -> Reaction {
        const SECOND: u64 = 1000;
        const MINUTE: u64 = 60 * SECOND;
        let retry = |pause_ms, tries, then| Reaction::Retry { pause_ms, tries, then };
        match self.code {
            Code::Gone | Code::Legal => Reaction::Stop(State::Gone),
            Code::Unsupported | Code::Duplicate | Code::Parts | Code::Unwanted => {
                Reaction::Stop(State::Refused)
            }
            Code::Geo | Code::Login | Code::TooLarge | Code::Withdrawn => {
                Reaction::Stop(State::NeedsOperator)
            }
            // Some creators delete a stream soon after its end.
            Code::NotYet => retry(10 * MINUTE, 50, State::Failed),
            // A block is no fault of the job. The pause of the site grows instead: see `pace`.
            Code::RateLimited => retry(30 * SECOND, u32::MAX, State::Failed),
            Code::Budget | Code::Outage => retry(MINUTE, u32::MAX, State::Failed),
            Code::Forbidden | Code::Refused => retry(5 * MINUTE, 3, State::NeedsOperator),
            // A connection may be down for days.
            Code::Transient => retry(15 * SECOND, 30, State::Failed),
            Code::Disapproved | Code::Filtered | Code::Deleted => Reaction::Stop(State::Refused),
            // These codes describe a state; no attempt fails with them.
            Code::Paused | Code::Approval => Reaction::Stop(State::Waiting),
            // A node with a copy may return after months.
            Code::NoHolder => retry(30 * SECOND, u32::MAX, State::Failed),
            Code::LocalIo => retry(5 * MINUTE, 12, State::NeedsOperator),
            Code::DiskFull => retry(30 * SECOND, u32::MAX, State::Failed),
            // The node repairs the tools meanwhile.
            Code::ToolBroken => retry(MINUTE, 6, State::Failed),
            // A new version of yt-dlp appears every few days or weeks. The node then retries at once.
            Code::ExtractorBroken => retry(6 * 60 * MINUTE, 12, State::Failed),
            Code::Postprocess => retry(30 * MINUTE, 3, State::Failed),
            Code::Damaged | Code::NotMedia => Reaction::Stop(State::Failed),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reaction {
    /// Retry automatically after a pause, up to a maximum number of attempts.
    Retry {
        /// First pause in milliseconds. It doubles each time.
        pause_ms: u64,
        /// Maximum number of attempts.
        tries: u32,
        /// State after the last attempt.
        then: State,
    },
    /// Stop and set this state.
    Stop(State),
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;
    use crate::{blobs::BlobError, db::StoreError};

    #[test]
    fn a_full_disk_is_recognised_in_every_error() {
        let full = || io::Error::from(io::ErrorKind::StorageFull);
        let quota = || io::Error::from(io::ErrorKind::QuotaExceeded);
        let codes = [
            Failure::local(full()),
            Failure::local(quota()),
            Failure::local(StoreError::from(full())),
            Failure::local(BlobError::from(quota())),
            Failure::local(StoreError::InUse),
            Failure::local("no reason"),
        ]
        .map(|failure| failure.code);
        use Code::{DiskFull, LocalIo};
        assert_eq!(codes, [DiskFull, DiskFull, DiskFull, DiskFull, LocalIo, LocalIo]);
    }

    #[test]
    fn a_blob_beyond_the_limit_is_not_blamed_on_the_disk() {
        let room = disk::DiskSpace { free: 1 << 40, total: 1 << 41, keep_free: 0 };
        let limit = Some(disk::SpaceLimit { used: 46_000_000, most: 42_000_000 });
        let refused = DiskFull { room, wanted: 1000, limit, is_missing: false };
        let failure = Failure::local(BlobError::Full(io::Error::new(io::ErrorKind::StorageFull, refused)));
        assert_eq!((failure.code, failure.lacks), (Code::DiskFull, 0));
        let message = failure.to_string();
        assert!(message.contains("limit of 42.0 MB") && !message.contains("46.0"), "{message}");
    }
}
