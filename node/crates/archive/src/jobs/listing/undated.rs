//! Finds the place where a list without dates passes the earliest date of its request. Otherwise a subscription to new uploads
//! would open every old video.
//!
//! Only the page of such a video has its date. A channel's inner lists take turns, so one old video proves nothing. The entries
//! therefore come in runs, and the first run without a new video is the last.

use horahora_protocol::{Timestamp, step_limit::StepLimit};
use horahora_sources::{Ingest, Item, is_arranged, is_too_old};
use horahora_storage::tables::{Code, Failure, RequestRow};
use horahora_system::clock::DAY_MS;

use crate::jobs::Deps;

/// Number of entries in a run. It exceeds the number of a channel's tabs.
const RUN: StepLimit = StepLimit::new("undated entries", 10, 4..=6);
/// Time within which a first listing counts as made, if its end is unknown.
const FIRST_LISTING_MS: u64 = 3_600_000;

/// The age of a video, compared with the earliest date.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Age {
    New,
    Old,
    /// The site refuses the video, or has no date for it.
    Unknown,
}

/// The entries without dates that one listing has read.
#[derive(Debug)]
pub(super) struct Undated<'a> {
    deps: &'a Deps,
    ingest: &'a Ingest,
    row: &'a RequestRow,
    /// `None` if all entries are wanted.
    since: Option<Timestamp>,
    /// Whether the date may have changed since videos were refused for their age.
    is_whole: bool,
    run: Vec<Item>,
    has_ended: bool,
}

impl<'a> Undated<'a> {
    pub(super) fn new(deps: &'a Deps, ingest: &'a Ingest, row: &'a RequestRow, is_whole: bool) -> Self {
        let since = row.options.as_ref().and_then(|options| options.since).filter(|_| !is_arranged(&row.url));
        Self { deps, ingest, row, since, is_whole, run: Vec::new(), has_ended: false }
    }

    /// Whether an entry follows the last run.
    pub(super) fn is_past(&self, item: &Item) -> bool {
        self.has_ended && item.published.is_none()
    }

    /// Returns a page without the entries that follow the last run.
    pub(super) async fn cut(&mut self, page: Vec<Item>) -> Result<Vec<Item>, Failure> {
        let Some(since) = self.since else { return Ok(page) };
        let mut kept = Vec::new();
        for item in page {
            if item.published.is_none() && self.run.len() >= RUN.get() {
                let run = std::mem::take(&mut self.run);
                self.has_ended = self.is_last(&run, since).await?;
            }
            if !self.is_past(&item) {
                self.run.extend(item.published.is_none().then(|| item.clone()));
                kept.push(item);
            }
        }
        Ok(kept)
    }

    async fn is_last(&self, run: &[Item], since: Timestamp) -> Result<bool, Failure> {
        let mut ages = Vec::new();
        for item in run {
            ages.push(self.age(item, since).await?);
            if ages.contains(&Age::New) {
                break;
            }
        }
        Ok(ends_list(&ages, self.has_old_entry(run, since)?))
    }

    /// Whether the place of an entry shows that it is old, which is the only evidence on a site without any dates. A subscription
    /// to new uploads needs nothing behind an entry that the list had at its start, or at its last listing.
    fn has_old_entry(&self, run: &[Item], since: Timestamp) -> Result<bool, Failure> {
        let RequestRow { id, at, count, listed_at, .. } = *self.row;
        if since.plus_ms(DAY_MS) <= at {
            return Ok(false);
        }
        let covered_until = listed_at.max(at.plus_ms(FIRST_LISTING_MS));
        for item in run {
            let video = self.deps.catalogue.video(&item.id)?;
            if video.is_some_and(|video| video.requests.contains(&id) && video.added <= covered_until) {
                return Ok(true);
            }
        }
        Ok(count == 0)
    }

    async fn age(&self, item: &Item, since: Timestamp) -> Result<Age, Failure> {
        let known = self.deps.catalogue.video(&item.id)?;
        if !self.is_whole && known.as_ref().is_some_and(is_too_old) {
            return Ok(Age::Old);
        }
        let published = match known.and_then(|video| video.published_at) {
            Some(at) => Some(at),
            None => match self.ingest.ask(&item.url).await {
                Ok(found) => found.and_then(|found| found.first.first()?.published),
                Err(failure) if failure.code.is_site_pause() || failure.code == Code::Transient => {
                    return Err(failure);
                }
                Err(_) => None,
            },
        };
        Ok(published.map_or(Age::Unknown, |at| if at < since { Age::Old } else { Age::New }))
    }
}

/// Whether a run with these ages is the last.
fn ends_list(ages: &[Age], has_old_entry: bool) -> bool {
    !ages.contains(&Age::New) && (ages.contains(&Age::Old) || has_old_entry)
}

#[cfg(test)]
mod tests {
    use super::{Age::*, *};

    #[test]
    fn only_a_run_without_new_videos_and_with_an_old_one_ends_the_list() {
        assert!(ends_list(&[Old, Unknown, Old], false) && ends_list(&[Unknown; 3], true));
        assert!(!ends_list(&[Old, Old, New], true), "another tab still has new videos");
        assert!(!ends_list(&[Unknown; 3], false), "the newest videos may be for members only");
    }
}
