//! Finds out before a request whether the videos behind its links fit into the disk space of its group.

use std::time::Duration;

use horahora_archive::{audience::Audience, requests::Requests, safety::Safety};
use horahora_ledger::feeds::Feeds;
use horahora_protocol::{group::GroupId, request::Options};
use horahora_sources::{Kind, LinkInfo, of_link, sites::pasted_links, standard_link};
use horahora_system::{boxed, settings::Publish};
use horahora_web::tr;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use utoipa::ToSchema;

use crate::{format::size, state::NodeParts};

/// Time for which a question waits for the sites. The lengths that are known by then decide.
const SITE_TIMEOUT: Duration = Duration::from_secs(15);
/// Maximum number of links whose length is read. Each costs a request to its site.
const MAX_READ_LINKS: usize = 10;
/// Assumed size of a video with its lower resolutions if nothing is known.
pub const BYTES_A_VIDEO: u64 = 150_000_000;
/// Assumed size per second of a video: 5 Mbit/s for all resolutions.
const BYTES_A_SECOND: f64 = 600_000.0;

#[derive(Debug, Clone, Copy, Serialize, Deserialize, ToSchema)]
pub struct Shortage {
    pub videos: u64,
    pub needed_bytes: u64,
    pub offered_bytes: u64,
}

impl Shortage {
    #[must_use]
    pub fn text(&self) -> String {
        let text = tr("space-check-short").with("n", self.videos).with("needed", size(self.needed_bytes));
        text.with("offered", size(self.offered_bytes)).into()
    }
}

/// Compares lists with the space of groups.
#[derive(Debug, Clone)]
pub struct SpaceCheck {
    audience: Audience,
    feeds: Feeds,
    requests: Requests,
    safety: Safety,
}

impl SpaceCheck {
    pub fn new(parts: &NodeParts) -> Self {
        Self {
            audience: parts.audience.clone(),
            feeds: parts.feeds.clone(),
            requests: parts.requests.clone(),
            safety: parts.safety.clone(),
        }
    }

    /// The shortage of pasted links.
    #[boxed]
    pub async fn of_pasted(&self, text: &str, group: Option<GroupId>, options: &Options) -> Option<Shortage> {
        let links = pasted_links(text).ok().filter(|_| wants_whole_list(options))?;
        self.of_links(&links, 0, group).await
    }

    /// The shortage of these links and a number of further videos. Failures give none, because the requests report them better.
    #[boxed]
    pub async fn of_links(&self, links: &[String], videos: u64, group: Option<GroupId>) -> Option<Shortage> {
        let stays_here = self.audience.publishes() == Publish::Nothing;
        let group =
            group.unwrap_or_else(|| if stays_here { self.audience.local() } else { self.feeds.home() });
        let others: Vec<&String> = links.iter().filter(|link| !is_video_link(link)).collect();
        let mut lengths = Vec::new();
        let mut video_bytes = None;
        let read = async {
            for link in others.iter().take(MAX_READ_LINKS) {
                let list = self.read_list(link).await;
                video_bytes = video_bytes.or_else(|| bytes_by_length(list.as_ref()?));
                lengths.push(list.map_or(1, |list| self.new_videos(link, &list, group)));
            }
        };
        _ = timeout(SITE_TIMEOUT, read).await;
        let single = videos.saturating_add((links.len() - others.len()) as u64);
        let videos = single.saturating_add(total_length(lengths, others.len()));
        if videos < 2 {
            return None;
        }
        let mut demand = self.safety.demand(&group, &*self.safety.quick_summary().ok()?);
        if demand.video_bytes == 0 {
            demand.video_bytes = video_bytes.unwrap_or(BYTES_A_VIDEO);
        }
        // A group that does not exist yet offers nothing, which says nothing about the disk.
        let is_known = demand.bytes_for(1) > 0;
        (is_known && !demand.fits(videos)).then(|| Shortage {
            videos,
            needed_bytes: demand.needed.saturating_add(demand.bytes_for(videos)),
            offered_bytes: demand.offered,
        })
    }

    /// The lists behind the first of these links, as far as their sites respond in time.
    pub(super) async fn read_lists(&self, links: &[&str]) -> Vec<Option<LinkInfo>> {
        let mut lists = Vec::new();
        let read = async {
            for link in links.iter().take(MAX_READ_LINKS) {
                lists.push(self.requests.inspect(link, false).await.ok().flatten());
            }
        };
        _ = timeout(SITE_TIMEOUT, read).await;
        lists
    }

    async fn read_list(&self, text: &str) -> Option<LinkInfo> {
        let link = pasted_links(text).ok()?.into_iter().next()?;
        // Only a list is worth a further request to its site.
        self.requests.inspect(&link, true).await.ok()?.filter(|found| found.kind == Kind::Playlist)?;
        self.requests.inspect(&link, false).await.ok()?
    }

    /// The number of videos of a list that the group has not requested yet.
    fn new_videos(&self, link: &str, list: &LinkInfo, group: GroupId) -> u64 {
        let request = self.requests.for_any(&[standard_link(link)], &[group]).ok().flatten();
        list.count.unwrap_or(list.first.len() as u64).saturating_sub(request.map_or(0, |row| row.count))
    }
}

/// Whether the form of a link shows that it names one video.
#[must_use]
pub fn is_video_link(link: &str) -> bool {
    of_link(&standard_link(link)).is_some()
}

/// The number of videos behind `links` links, of which the first have these lengths. The others count with the median, so
/// that one large tag does not stand for all.
fn total_length(mut lengths: Vec<u64>, links: usize) -> u64 {
    lengths.sort_unstable();
    let median = lengths.get(lengths.len().saturating_sub(1) / 2).copied().unwrap_or(1);
    let unread = median.saturating_mul((links - lengths.len()) as u64);
    lengths.into_iter().fold(unread, u64::saturating_add)
}

/// The mean size of the first videos of a list, if it gives their lengths.
#[must_use]
pub fn bytes_by_length(found: &LinkInfo) -> Option<u64> {
    let lengths: Vec<f64> = found.first.iter().filter_map(|item| item.duration_s).collect();
    (!lengths.is_empty())
        .then(|| (lengths.iter().sum::<f64>() / lengths.len() as f64 * BYTES_A_SECOND) as u64)
}

/// Whether the length of a list shows the size of a request. The effect of a filter is unknown in advance.
#[must_use]
pub fn wants_whole_list(options: &Options) -> bool {
    options.media && options.newest.is_none() && options.since.is_none() && options.title.is_none()
}

/// Whether a change of options turns a request for a part of a list into one for all of it.
#[must_use]
pub fn widens_to_whole_list(before: &Options, after: &Options) -> bool {
    wants_whole_list(after) && !wants_whole_list(before)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unread_links_count_with_the_median_length() {
        for (lengths, links, expected) in [
            (vec![], 0, 0),
            (vec![], 3, 3),
            (vec![70], 1, 70),
            (vec![9_000, 1], 4, 9_003),
            (vec![30, 10, 20], 5, 100),
        ] {
            assert_eq!(total_length(lengths, links), expected);
        }
    }
}
