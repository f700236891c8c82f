//! Options and status of a request to archive a URL.

use serde::{Deserialize, Serialize};

use crate::{codec::Cid, filter::TitleWords, limits, time::Timestamp};

/// The body of a feed entry of the kind `request-change`: a member changes a request. Any member may change any
/// request, unless the admins govern the group. The latest change counts, and of equally late ones that of the greater node id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestChange {
    /// Format version: 1.
    pub v: u8,
    /// Address of the request's signed entry.
    pub request: Cid,
    /// The new status.
    pub stand: RequestStatus,
    /// The new options.
    pub options: Options,
}

/// The body of a feed entry of the kind `list-count`: a member has read a list to its end. The entry with the highest `n` counts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListCount {
    /// Format version: 1.
    pub v: u8,
    /// Address of the request's signed entry.
    pub request: Cid,
    /// Number of the listing.
    pub n: u32,
    /// Number of entries that the site counts.
    pub announced: u64,
    /// Number of entries that the site has sent.
    pub received: u64,
    /// Time since which listings lack many entries, or else the time of this listing.
    pub since: Timestamp,
}

impl ListCount {
    /// The kind of its entries.
    pub const KIND: &'static str = "list-count";
}

/// The body of a feed entry of the kind `list-position`: the group has the videos of an unfinished listing up to this place, so any
/// member can continue it. The entry with the highest `n` counts, then the latest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListPosition {
    /// Format version: 1.
    pub v: u8,
    /// Address of the request's signed entry.
    pub request: Cid,
    /// Number of the listing.
    pub n: u32,
    /// Number of videos from the start of the list.
    pub videos: u64,
    /// For a list that continues only by date: the remaining videos were uploaded before this time.
    pub before: Option<Timestamp>,
}

impl ListPosition {
    /// The kind of its entries.
    pub const KIND: &'static str = "list-position";
}

/// Status of a request. If several requests list one video, the first status in this order counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RequestStatus {
    /// Its videos are downloaded.
    #[default]
    Active,
    /// No new downloads begin until the request is active again.
    Paused,
    /// No further videos are downloaded. Archived videos stay.
    Removed,
}

/// Which videos of a URL to archive, and how.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Options {
    /// Whether to archive new videos of this URL later, too.
    pub follow: bool,
    /// Only this number of videos from the start of the site's list. Sites list the newest first.
    pub newest: Option<u32>,
    /// Only videos published at this time or later. Videos without a known time are included.
    pub since: Option<Timestamp>,
    /// Only videos with all of these words in the title, in upper or lower case; at most [`limits::NAME_BYTES`].
    pub title: Option<String>,
    /// Maximum height in pixels, if the site has that quality.
    pub max_height: Option<u32>,
    /// Maximum size of a video in bytes, if the site reports sizes before the download.
    pub max_bytes: Option<u64>,
    /// Whether to archive the comments below a video.
    pub comments: bool,
    /// Whether to download video and audio, and not only details and comments; not encoded if true.
    #[serde(default = "wanted", skip_serializing_if = "is_wanted")]
    pub media: bool,
    /// Priority of the request; not encoded if usual.
    #[serde(default, skip_serializing_if = "Priority::is_usual")]
    pub priority: Priority,
}

fn wanted() -> bool {
    true
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes the field by reference")]
fn is_wanted(media: &bool) -> bool {
    *media
}

/// Share of a request's videos among the downloads, compared with other requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Priority {
    /// A quarter of the usual share.
    Low,
    /// The usual share.
    #[default]
    Usual,
    /// Four times the usual share.
    High,
}

impl Priority {
    fn is_usual(&self) -> bool {
        *self == Self::Usual
    }

    /// The weight of a request when the next download is drawn. `subscribers` is the number of members that want it.
    #[must_use]
    pub fn weight(self, subscribers: u32) -> u32 {
        let share = match self {
            Self::Low => 1,
            Self::Usual => 4,
            Self::High => 16,
        };
        subscribers.max(1).saturating_mul(share)
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            follow: false,
            newest: None,
            since: None,
            title: None,
            max_height: None,
            max_bytes: None,
            comments: true,
            media: true,
            priority: Priority::Usual,
        }
    }
}

impl Options {
    /// Whether the text is within its limit.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        self.title.as_ref().is_none_or(|words| words.len() <= limits::NAME_BYTES)
    }

    /// Whether a video with this title and publication time is wanted. Unknown values never exclude a video.
    #[must_use]
    pub fn wants(&self, title: Option<&str>, published: Option<Timestamp>) -> bool {
        let late_enough = self.since.zip(published).is_none_or(|(since, at)| at >= since);
        let named = self.title.as_ref().zip(title).is_none_or(|(words, title)| {
            let title = title.to_lowercase();
            TitleWords::parse(&words.to_lowercase()).wanted.iter().all(|word| title.contains(word))
        });
        late_enough && named
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn title_and_time_select_videos_unless_they_are_unknown() {
        let options = Options {
            title: Some("YTPMV  rabbit".to_owned()),
            since: Some(Timestamp(1_000)),
            ..Options::default()
        };
        assert!(options.wants(Some("Rabbit: a ytpmv"), Some(Timestamp(1_000))));
        assert!(options.wants(Some("Rabbit: a ytpmv"), None) && options.wants(None, Some(Timestamp(2_000))));
        assert!(!options.wants(Some("a ytpmv"), None));
        assert!(!options.wants(Some("Rabbit: a ytpmv"), Some(Timestamp(999))));
        assert!(Options::default().wants(None, None));
    }
}
