//! Changes the filters of a request, and lists and takes the videos that they leave out.

use horahora_ledger::{
    apply::requests::{is_local, videos_of},
    events::Event,
    filters::{filtered_options, of_request},
};
use horahora_protocol::{
    Cid, VideoId,
    entry::Body,
    filter::{FilterChange, FilteredOptions, RequestFilter},
    request::RequestStatus,
    step_limit::StepLimit,
};
use horahora_storage::{
    db::Batch,
    tables::{Code, RequestRow, State, VIDEOS, VideoRow},
};
use horahora_system::boxed;

use super::{RequestError, Requests};

/// Videos of a request per database read.
const PAGE: StepLimit = StepLimit::new("videos searched for left-out ones", 1_000, 1..=4);

impl Requests {
    /// Changes the options and the filters of a request, and its status if one is given.
    ///
    /// # Errors
    /// If the request is unknown, this node may not change it, the filters are too long, or the disk fails.
    #[boxed]
    pub async fn edit(
        &self,
        id: &Cid,
        status: Option<RequestStatus>,
        wanted: FilteredOptions,
    ) -> Result<(), RequestError> {
        if !wanted.is_bounded() {
            return Err(RequestError::TooLong);
        }
        let row = self.changeable(id)?;
        let is_published = if row.has_filter_entry {
            row.filters == wanted.filters
        } else {
            row.filters.is_empty() && wanted.filters.is_empty()
        };
        // The filters come first in the feed, so no member resumes or widens the request without them.
        if !is_published {
            self.publish_filter(&row, FilterChange::Set(wanted.filters)).await?;
        }
        self.change(id, status, Some(wanted.options)).await
    }

    /// Downloads videos of a request although its filters leave them out.
    ///
    /// # Errors
    /// If the request is unknown or lacks one of the videos, this node may not change it, or the disk fails.
    #[boxed]
    pub async fn take(&self, id: &Cid, videos: &[VideoId]) -> Result<(), RequestError> {
        let row = self.changeable(id)?;
        for id in videos {
            let video = self.store.get(&VIDEOS, id.as_str().as_bytes())?;
            if video.is_none_or(|video| !video.requests.contains(&row.id)) {
                return Err(RequestError::NotListed(id.clone()));
            }
        }
        self.publish_taken(&row, videos).await
    }

    /// Gives a request the taken videos of the one that it replaces, except those that this node keeps out of its group.
    pub(crate) async fn inherit_taken(&self, id: &Cid, mut videos: Vec<VideoId>) -> Result<(), RequestError> {
        let row = self.changeable(id)?;
        let withdrawn = self.audience.withdrawn(&row.group.unwrap_or_else(|| self.feeds.home()));
        for video in std::mem::take(&mut videos) {
            videos.extend((!withdrawn.has_video(&video)?).then_some(video));
        }
        self.publish_taken(&row, &videos).await
    }

    /// Returns the videos that the filters of a request leave out, with that state and its reason, and the key of the next page.
    ///
    /// # Errors
    /// If the request is unknown, or the database fails.
    pub fn left_out(
        &self,
        id: &Cid,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<VideoRow>, Option<Vec<u8>>), RequestError> {
        let (_, row) = self.current(id)?.ok_or(RequestError::Unknown)?;
        let (mut found, mut after) = (Vec::new(), after.map(<[u8]>::to_vec));
        if filtered_options(&row).filters.is_empty() {
            return Ok((found, None));
        }
        loop {
            let page = videos_of(&self.store, &row.id, after.as_deref(), PAGE.get())?;
            if page.is_empty() {
                return Ok((found, None));
            }
            for (key, id) in page {
                if let Some(video) = self.store.get(&VIDEOS, id.as_str().as_bytes())?
                    && let Some(exclusion) = of_request(&self.store, &Batch::default(), &row, &video)?
                {
                    if found.len() == limit {
                        return Ok((found, after));
                    }
                    let (code, reason) = (Some(Code::Filtered), Some(exclusion.to_string()));
                    found.push(VideoRow { state: State::Refused, code, reason, ..video });
                }
                after = Some(key);
            }
        }
    }

    fn changeable(&self, id: &Cid) -> Result<RequestRow, RequestError> {
        let (_, row) = self.current(id)?.ok_or(RequestError::Unknown)?;
        if self.may_change(&row) { Ok(row) } else { Err(RequestError::NotOwn) }
    }

    async fn publish_taken(&self, row: &RequestRow, videos: &[VideoId]) -> Result<(), RequestError> {
        for video in videos.iter().filter(|video| !row.taken.contains(video)) {
            self.publish_filter(row, FilterChange::Take(video.clone())).await?;
        }
        Ok(())
    }

    async fn publish_filter(&self, row: &RequestRow, change: FilterChange) -> Result<(), RequestError> {
        if is_local(&row.url) {
            return Err(RequestError::FilteredImport);
        }
        let body = Body::RequestFilter(RequestFilter { v: 1, request: row.id, change });
        self.feeds.publish(&[row.group.unwrap_or_else(|| self.feeds.home())], body, |_, _| ()).await?;
        self.updates.wake();
        self.jobs.wake();
        self.events.emit(Event::Request(row.id));
        Ok(())
    }
}
