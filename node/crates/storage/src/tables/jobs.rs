//! Rows of jobs: type of work, video and state.

use horahora_protocol::{Cid, Timestamp, VideoId, claim::Kind};
use serde::{Deserialize, Serialize};

use super::{Code, JOBS};
use crate::db::Batch;

/// Rung of the job that makes the first renditions of a capture that was published without any.
pub const PACKAGE: &str = "package";
/// The same if it has to encode the video, which can take hours.
pub const ENCODE: &str = "encode";
/// Rung of the job that replaces renditions that play wrongly.
pub const REPAIR: &str = "repair";

/// State of a request, a job or a video.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// Not started yet.
    Queued,
    /// In progress.
    Running,
    /// Will be retried automatically.
    Waiting,
    /// Will be retried after the node's admin has acted.
    NeedsOperator,
    /// Complete.
    Done,
    /// Given up. A new request tries again.
    Failed,
    /// No longer on the original site.
    Gone,
    /// Skipped: it cannot be archived from this source, or is not wanted.
    Refused,
}

impl State {
    /// Name in JSON and logs.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Queued => "queued",
            Self::Running => "running",
            Self::Waiting => "waiting",
            Self::NeedsOperator => "needs-operator",
            Self::Done => "done",
            Self::Failed => "failed",
            Self::Gone => "gone",
            Self::Refused => "refused",
        }
    }

    /// Whether nothing more happens automatically.
    #[must_use]
    pub fn ended(self) -> bool {
        match self {
            Self::Queued | Self::Running | Self::Waiting => false,
            Self::NeedsOperator | Self::Done | Self::Failed | Self::Gone | Self::Refused => true,
        }
    }
}

/// Type and subject of a job. Claims use the same names.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JobKey {
    /// Find out which videos a request's URL names.
    List {
        request: Cid,
        /// Number of the listing, counted per request.
        n: u32,
    },
    /// Download a video and make it playable.
    Capture { video: VideoId },
    /// Fetch the missing parts of a video from other nodes.
    Keep { video: VideoId },
    /// Check an archived video for changes on the original site.
    Look { video: VideoId },
    /// Encode one more rendition of a capture.
    Rendition {
        capture: Cid,
        /// Name of the rung, for example `v480`.
        rung: String,
    },
}

impl JobKey {
    /// Kind of work for the claims of a group, or `None` if each node does it for itself. Audio tracks, previews and
    /// similar files are made faster than another node could fetch their source.
    #[must_use]
    pub fn shared(&self) -> Option<Kind> {
        match self {
            Self::List { .. } => Some(Kind::List),
            Self::Capture { .. } => Some(Kind::Capture),
            Self::Rendition { rung, .. } => picture(rung).map(|_| Kind::Rendition),
            Self::Keep { .. } | Self::Look { .. } => None,
        }
    }

    /// Unique text form: `list/<request>/<n>`, `capture/<video>`, `rendition/<capture>/<rung>`, `keep/<video>` or
    /// `look/<video>`.
    #[must_use]
    pub fn text(&self) -> String {
        match self {
            Self::List { request, n } => format!("list/{request}/{n}"),
            Self::Capture { video } => format!("capture/{video}"),
            Self::Rendition { capture, rung } => format!("rendition/{capture}/{rung}"),
            Self::Keep { video } => format!("keep/{video}"),
            Self::Look { video } => format!("look/{video}"),
        }
    }
}

/// Height in lines of a video rung such as `v480`, and whether it uses AV1. `None` if the rung is not a video.
#[must_use]
pub fn picture(rung: &str) -> Option<(u32, bool)> {
    let size = rung.strip_prefix('v')?;
    let (size, av1) = size.strip_suffix("av1").map_or((size, false), |size| (size, true));
    let plain = (1..=5).contains(&size.len()) && size.bytes().all(|byte| byte.is_ascii_digit());
    size.parse().ok().filter(|lines| plain && *lines > 0).map(|lines| (lines, av1))
}

/// A row of [`JOBS`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JobRow {
    /// Type and subject of the job.
    pub key: JobKey,
    pub video: Option<VideoId>,
    pub url: String,
    /// Title shown to users.
    pub title: String,
    pub state: State,
    /// Code of the last failure.
    pub code: Option<Code>,
    /// Reason of the last failure, for people.
    pub reason: Option<String>,
    /// Number of attempts that failed for a temporary reason.
    pub attempts: u32,
    /// Earliest time of the next attempt.
    pub not_before: Timestamp,
    pub created: Timestamp,
    /// Time of the last change of state.
    pub updated: Timestamp,
}

impl JobRow {
    /// Adds the job to a batch. After writing the batch, wake the workers so that they find it.
    pub fn put(&self, batch: &mut Batch) {
        batch.put(&JOBS, self.key.text().as_bytes(), self);
    }

    /// Whether a verdict or a filter has ended the job. It starts again if that is lifted.
    #[must_use]
    pub fn is_excluded(&self) -> bool {
        self.state == State::Refused && self.code.is_some_and(Code::is_exclusion)
    }

    /// Returns the job in the state [`State::Done`].
    #[must_use]
    pub fn done(self, now: Timestamp) -> Self {
        Self { state: State::Done, code: None, reason: None, updated: now, ..self }
    }

    /// Creates a job that may start at once.
    #[must_use]
    pub fn queued(key: JobKey, video: Option<VideoId>, url: String, title: String, now: Timestamp) -> Self {
        Self {
            key,
            video,
            url,
            title,
            state: State::Queued,
            code: None,
            reason: None,
            attempts: 0,
            not_before: Timestamp::default(),
            created: now,
            updated: now,
        }
    }
}
