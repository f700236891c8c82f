//! The queues of open jobs. Each reader needs only some of them, so a long list of videos costs the others nothing.

use super::{Code, ENCODE, JobKey, JobRow, PACKAGE, REPAIR, State, picture};

/// The queue of an open job. Its number is the first byte of the job's key in [`super::OPEN_JOBS`], so another order needs a
/// migration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    /// Listings of local folders, also paused ones.
    Folder,
    /// Captures of local files.
    Import,
    /// Listings of links.
    Listing,
    /// Downloads that run on this node.
    Downloading,
    /// Downloads in the state [`State::Queued`].
    Download,
    /// Downloads that wait for their next attempt.
    Retry,
    /// Renditions that any member of a group can make.
    Rendition,
    /// Audio tracks, previews and similar files, which each node makes itself.
    Extras,
    Keep,
    Recheck,
    Package,
    Encode,
    Repair,
    /// Downloads that wait for approval.
    Approval,
    /// Listings of links and captures whose requests are paused.
    Paused,
}

impl Lane {
    pub const ALL: [Self; 15] = [
        Self::Folder,
        Self::Import,
        Self::Listing,
        Self::Downloading,
        Self::Download,
        Self::Retry,
        Self::Rendition,
        Self::Extras,
        Self::Keep,
        Self::Recheck,
        Self::Package,
        Self::Encode,
        Self::Repair,
        Self::Approval,
        Self::Paused,
    ];

    /// The queues whose jobs a group divides among its members.
    pub const SHARED: [Self; 5] =
        [Self::Listing, Self::Downloading, Self::Download, Self::Retry, Self::Rendition];

    /// `None` if the job has ended.
    #[must_use]
    pub fn of(job: &JobRow) -> Option<Self> {
        if job.state.ended() {
            return None;
        }
        let is_file = job.url.starts_with("file:");
        let cause = job.code.filter(|_| job.state == State::Waiting);
        Some(match &job.key {
            JobKey::List { .. } if is_file => Self::Folder,
            JobKey::List { .. } | JobKey::Capture { .. } if cause == Some(Code::Paused) => Self::Paused,
            JobKey::List { .. } => Self::Listing,
            JobKey::Capture { .. } if cause == Some(Code::Approval) => Self::Approval,
            JobKey::Capture { .. } if is_file => Self::Import,
            JobKey::Capture { .. } if job.state == State::Running => Self::Downloading,
            JobKey::Capture { .. } if job.state == State::Waiting => Self::Retry,
            JobKey::Capture { .. } => Self::Download,
            JobKey::Rendition { rung, .. } => match rung.as_str() {
                PACKAGE => Self::Package,
                ENCODE => Self::Encode,
                REPAIR => Self::Repair,
                rung if picture(rung).is_some() => Self::Rendition,
                _ => Self::Extras,
            },
            JobKey::Keep { .. } => Self::Keep,
            JobKey::Look { .. } => Self::Recheck,
        })
    }

    /// The start of the keys of its jobs.
    #[must_use]
    pub fn prefix(self) -> [u8; 1] {
        [self as u8]
    }

    /// Whether it can have a job for each video of a site's list. None of these jobs is running.
    #[must_use]
    pub fn is_backlog(self) -> bool {
        matches!(self, Self::Download | Self::Retry | Self::Approval | Self::Paused)
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Timestamp, VideoId};

    use super::*;

    #[test]
    fn the_lane_of_a_capture_follows_its_link_and_state() {
        let key = JobKey::Capture { video: VideoId::new("example", "a").unwrap() };
        let (site, file) = ("https://example.org/a", "file:///a.mp4");
        for (url, state, code, lane) in [
            (site, State::Queued, None, Some(Lane::Download)),
            (site, State::Running, None, Some(Lane::Downloading)),
            (site, State::Waiting, Some(Code::Transient), Some(Lane::Retry)),
            (site, State::Waiting, Some(Code::Approval), Some(Lane::Approval)),
            (site, State::Waiting, Some(Code::Paused), Some(Lane::Paused)),
            (site, State::Refused, Some(Code::Disapproved), None),
            (file, State::Waiting, Some(Code::DiskFull), Some(Lane::Import)),
            (file, State::Waiting, Some(Code::Paused), Some(Lane::Paused)),
        ] {
            let job = JobRow::queued(key.clone(), None, url.to_owned(), String::new(), Timestamp(1));
            assert_eq!(Lane::of(&JobRow { state, code, ..job }), lane, "{url} {state:?} {code:?}");
        }
        assert!((0..).zip(Lane::ALL).all(|(number, lane)| lane.prefix() == [number]));
    }
}
