//! Finds out before a request whether the videos of a list fit into the disk space of its group.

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

use crate::{error::ApiError, format::size, state::NodeParts};

/// Time for which a form waits for the site. The download then starts without a question.
const SITE_TIMEOUT: Duration = Duration::from_secs(15);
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

    /// The shortage of a pasted list. Failures give none, because the request reports them better.
    #[boxed]
    pub async fn of_pasted(&self, text: &str, group: Option<GroupId>, options: &Options) -> Option<Shortage> {
        let [link] = <[String; 1]>::try_from(pasted_links(text).ok()?).ok()?;
        if !wants_whole_list(options) || of_link(&standard_link(&link)).is_some() {
            return None;
        }
        // Only a list is worth a further request to its site.
        self.requests.inspect(&link, true).await.ok()?.filter(|found| found.kind == Kind::Playlist)?;
        let found = timeout(SITE_TIMEOUT, self.requests.inspect(&link, false)).await.ok()?.ok()??;
        self.of_list(&link, &found, group).ok()?
    }

    /// The shortage of a list that its site has described.
    pub fn of_list(
        &self,
        link: &str,
        found: &LinkInfo,
        group: Option<GroupId>,
    ) -> Result<Option<Shortage>, ApiError> {
        let stays_here = self.audience.publishes() == Publish::Nothing;
        let group =
            group.unwrap_or_else(|| if stays_here { self.audience.local() } else { self.feeds.home() });
        let known = self.requests.for_any(&[standard_link(link)], &[group])?.map_or(0, |row| row.count);
        let videos = found.count.unwrap_or(found.first.len() as u64).saturating_sub(known);
        let mut demand = self.safety.demand(&group, &*self.safety.quick_summary()?);
        if demand.video_bytes == 0 {
            demand.video_bytes = bytes_by_length(found).unwrap_or(BYTES_A_VIDEO);
        }
        // A group that does not exist yet offers nothing, which says nothing about the disk.
        let is_known = demand.bytes_for(1) > 0;
        let is_short = found.kind == Kind::Playlist && videos > 0 && is_known && !demand.fits(videos);
        Ok(is_short.then(|| Shortage {
            videos,
            needed_bytes: demand.needed.saturating_add(demand.bytes_for(videos)),
            offered_bytes: demand.offered,
        }))
    }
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
