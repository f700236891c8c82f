//! Requests to archive videos, and access to their sites.

use std::str::FromStr;

use horahora_accounts::{Rank, UserRequests};
use horahora_archive::{
    audience::RequestGroup,
    jobs::Jobs,
    requests::{Filter, Queue, RequestError, RequestView, Requests},
    wanted::WantedList,
};
use horahora_ledger::apply::requests::{find, is_local, videos_of};
use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId, approval::Step, filter::FilteredOptions, group::GroupId,
};
use horahora_sources::{COOKIES_BYTES, of_link, sites::pasted_links, standard_link};
use horahora_storage::{db::StoreError, tables::RequestRow};
use horahora_system::{
    clock, read_text, secrets, settings::written, source_url::SourceError, tasks::spawn_blocking,
};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use horahora_web::tr;
use serde_json::Value;
use url::Url;

use self::visible::VisibleDownloads;
use crate::{
    error::ApiError,
    services::{
        filters,
        totals::{Counter, Download, Totals},
    },
    state::NodeParts,
};

mod visible;

/// Submits and lists requests, and resumes paused sites.
#[derive(Debug, Clone)]
pub struct Archiving {
    pub counter: Counter,
    jobs: Jobs,
    requests: Requests,
    visibility: VisibilityRules,
    wanted: WantedList,
    visible_downloads: VisibleDownloads,
    user_requests: UserRequests,
    /// The user who makes the requests.
    user: Option<NodeId>,
    /// Number of video IDs that the caller needs per request. Checking the visibility of all of them is slow.
    needed_ids: usize,
}

impl Archiving {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self {
            counter: Counter::new(parts),
            jobs: parts.jobs.clone(),
            requests: parts.requests.clone(),
            visibility: visibility.clone(),
            wanted: parts.wanted_list.clone(),
            visible_downloads: VisibleDownloads::default(),
            user_requests: parts.accounts.user_requests.clone(),
            user: None,
            needed_ids: usize::MAX,
        }
    }

    /// The service for the requests of one user, who then gets the news about their wanted videos.
    #[must_use]
    pub fn by(&self, user: Option<NodeId>) -> Self {
        Self { user, ..self.clone() }
    }

    /// The service for a page of many rows, which must not read every video. Call [`Counter::totals`] to update their counts.
    #[must_use]
    pub fn for_rows(&self, needed_ids: usize) -> Self {
        Self { requests: self.requests.with_cached_counts(), needed_ids, ..self.clone() }
    }

    /// Records who made a request, and puts its video back on the wanted list.
    fn note_request(&self, id: &Cid) -> Result<(), ApiError> {
        let Some((_, request)) = find(&self.visibility.catalogue.store, id)? else { return Ok(()) };
        if let Some(user) = &self.user {
            self.user_requests.add_requests(user, &[request.id])?;
        }
        let listed = videos_of(&self.visibility.catalogue.store, &request.id, None, 1)?;
        if let Some((_, video)) = listed.first().filter(|_| !request.is_list()) {
            self.wanted.set_removed(video, false)?;
        }
        if let Some(video) = of_link(&request.url) {
            self.wanted.set_removed(&video, false)?;
        }
        Ok(())
    }

    /// Requests that the viewer may see, newest first, and the key of the next page.
    pub fn requests_page(
        &self,
        viewer: Viewer,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<RequestView>, Option<Vec<u8>>), ApiError> {
        let (mut items, mut after) = (Vec::new(), after.map(<[u8]>::to_vec));
        let may_be_shown = |row: &RequestRow| {
            viewer.is(Rank::Admin)
                || !self.visibility.request_visibility(row).is_ok_and(|needed| needed > viewer.sees())
        };
        // The key of the next page contains the id of the last request. This is always one that the viewer may see.
        loop {
            let (found, next) =
                self.requests.filtered_page(after.as_deref(), limit - items.len(), &may_be_shown)?;
            for view in found {
                items.extend(self.shown_to(viewer, view)?);
            }
            if next.is_none() || items.len() == limit {
                return Ok((items, next));
            }
            after = next;
        }
    }

    /// The IDs of the matching downloads that the viewer may see, newest first.
    pub fn downloads(
        &self,
        viewer: Viewer,
        totals: &Totals,
        matches: impl Fn(&Download) -> bool,
    ) -> impl Iterator<Item = Cid> {
        let matching = totals.downloads.iter().filter(|download| matches(download));
        let mut ids: Vec<Cid> = matching.map(|download| download.id).collect();
        if !viewer.is(Rank::Admin) {
            self.visible_downloads.retain(&self.visibility, viewer, &mut ids);
        }
        ids.into_iter()
    }

    /// A request as the viewer may see it. Others are reported as unknown.
    pub fn request(&self, viewer: Viewer, id: &Cid) -> Result<RequestView, ApiError> {
        self.shown_to(viewer, self.requests.get(id)?.ok_or_else(unknown_request)?)?
            .ok_or_else(unknown_request)
    }

    /// Those of a page of a request's videos that the viewer may see, and the key of the next page.
    pub fn videos(
        &self,
        viewer: Viewer,
        request: &Cid,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<VisibleVideo>, Option<Vec<u8>>), ApiError> {
        let (rows, next) = self.requests.videos(request, after, limit)?;
        Ok((self.visibility.admit_all(viewer, rows)?, next))
    }

    /// The same for the videos that the request's filters leave out. A long list may have to be read to its end.
    pub async fn left_out(
        &self,
        viewer: Viewer,
        request: Cid,
        after: Option<Vec<u8>>,
        limit: usize,
    ) -> Result<(Vec<VisibleVideo>, Option<Vec<u8>>), ApiError> {
        let requests = self.requests.clone();
        let found = spawn_blocking(move || requests.left_out(&request, after.as_deref(), limit));
        let (rows, next) = found.await.map_err(|error| StoreError::from(std::io::Error::other(error)))??;
        Ok((self.visibility.admit_all(viewer, rows)?, next))
    }

    /// Downloads videos that the filters of a request leave out. Videos that the viewer may not see count as not listed.
    pub async fn take(&self, viewer: Viewer, request: &Cid, videos: &[String]) -> Result<(), ApiError> {
        let mut ids = Vec::new();
        for text in videos {
            let id = text.parse().ok().or_else(|| of_link(&standard_link(text))).ok_or_else(|| {
                ApiError::bad(
                    "not-listed",
                    format!("“{text}” is not the ID of a video, such as niconico:sm9."),
                )
            })?;
            if self.visibility.conceals(viewer, &id) {
                return Err(RequestError::NotListed(id).into());
            }
            ids.push(id);
        }
        Ok(self.requests.take(request, &ids).await?)
    }

    /// The videos of a group that wait for approval, as far as the viewer may see them.
    pub fn waiting(
        &self,
        viewer: Viewer,
        group: &GroupId,
        step: Step,
        filter: &Filter,
        limit: usize,
    ) -> Result<Queue<VisibleVideo>, ApiError> {
        let queue = self.requests.waiting(group, step, filter, limit)?;
        Ok(queue.filter_map(|video| self.visibility.admit(viewer, video).ok()?))
    }

    fn shown_to(&self, viewer: Viewer, mut view: RequestView) -> Result<Option<RequestView>, ApiError> {
        if viewer.is(Rank::Admin) {
            return Ok(Some(view));
        }
        if !self.visibility.shows_request(viewer, &request_id(&view.id)?)? {
            return Ok(None);
        }
        let ids = std::mem::take(&mut view.videos).into_iter().filter_map(|id| id.parse::<VideoId>().ok());
        for id in ids {
            // Messages of yt-dlp name the video.
            let is_in_reason = view.reason.as_ref().is_some_and(|reason| reason.contains(id.site_id()));
            if view.videos.len() >= self.needed_ids && !is_in_reason {
                continue;
            }
            if !self.visibility.conceals(viewer, &id) {
                view.videos.push(id.to_string());
                continue;
            }
            view.reason.take_if(|_| is_in_reason);
            if view.count == 1 {
                (view.title, view.name) = (None, None);
            }
        }
        Ok(Some(without_secrets(view)))
    }

    /// Requests all links in a pasted text and returns the first request. A rejected link does not stop the others.
    pub async fn request_pasted(
        &self,
        text: &str,
        group: RequestGroup,
        change_options: impl Fn(FilteredOptions) -> Result<FilteredOptions, ApiError>,
    ) -> Result<Cid, ApiError> {
        self.request_each(text, |_| group, change_options).await
    }

    /// The same with a group for each link.
    pub async fn request_each(
        &self,
        text: &str,
        group_of: impl Fn(&str) -> RequestGroup,
        change_options: impl Fn(FilteredOptions) -> Result<FilteredOptions, ApiError>,
    ) -> Result<Cid, ApiError> {
        let links = pasted_links(text)?;
        let (mut requested, mut refused) = (Vec::new(), None);
        for link in &links {
            match self.requests.submit(link, group_of(link), &change_options).await {
                Ok(id) => requested.push(id),
                Err(error) => refused = refused.or(Some((link, error))),
            }
        }
        requested.iter().try_for_each(|id| self.note_request(id))?;
        match (requested.first(), refused) {
            (Some(id), None) => Ok(*id),
            (_, Some((link, error))) if links.len() > 1 => {
                let (done, all) = (requested.len(), links.len());
                let text = tr("error-some-links").with("done", done).with("all", all).with("link", link);
                let text = text.with("why", error.page_text());
                let message = format!("Requested {done} of {all} links. {link}: {}", error.message);
                Err(ApiError { message, ..error }.with_text(text))
            }
            (_, Some((_, error))) => Err(error),
            (None, None) => Err(SourceError::NotAUrl.into()),
        }
    }

    pub fn save_cookies(&self, site: &str, text: &str) -> Result<(), ApiError> {
        if text.len() > COOKIES_BYTES {
            let message = format!("A cookie file can have at most {} MiB.", COOKIES_BYTES >> 20);
            return Err(ApiError::bad("bad-cookies", message));
        }
        Ok(self.requests.ingest().keep_cookies(site, text)?)
    }

    pub fn resume_site(&self, site: &str) {
        self.requests.ingest().reopen(&format!("https://{site}"));
        self.jobs.wake();
    }
}

/// Only admins see the secret in a link.
fn without_secrets(mut view: RequestView) -> RequestView {
    view.url = secrets::hide(&view.url).into_owned();
    view.title = view.title.map(|title| secrets::hide(&title).into_owned());
    view.name = view.name.map(|name| secrets::hide(&name).into_owned());
    view
}

/// The path of a file or folder on this computer, or None for other links.
pub fn local_path(url: &str) -> Option<String> {
    let path = Url::parse(url).ok().filter(|url| is_local(url.as_str()))?.to_file_path().ok()?;
    Some(read_text::path(&path))
}

/// The name of a file or folder without the folders above it. Other texts stay unchanged.
pub fn without_path(text: &str) -> String {
    if !is_local(text) {
        return secrets::hide(text).into_owned();
    }
    let path = local_path(text).unwrap_or_default();
    let name = path.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
    if name.is_empty() { "/".to_owned() } else { name.to_owned() }
}

pub fn unknown_request() -> ApiError {
    ApiError::not_found("unknown-request", "There is no request with this ID on this node.")
}

pub fn request_id(id: &str) -> Result<Cid, ApiError> {
    Cid::from_str(id).map_err(|_| unknown_request())
}

/// Applies the options of a request body to existing ones.
pub fn apply_options(wanted: &Value, mut all: FilteredOptions) -> Result<FilteredOptions, ApiError> {
    let bad =
        |key: &str, form: &str| ApiError::bad("bad-option", format!("The option `{key}` must be {form}."));
    // People type `1080p` and `2 GB` into the fields of the web interface.
    let number = |key: &str, value: &Value| match value {
        Value::Null => Ok(None),
        Value::String(text) if key == "max_bytes" => {
            written::bytes(text).map(Some).map_err(|_| bad(key, "a size such as 500 MB"))
        }
        Value::String(text) => written::amount(text)
            .map(|number| Some(number.into()))
            .map_err(|_| bad(key, "a whole number or null")),
        value => value.as_u64().map(Some).ok_or_else(|| bad(key, "a whole number or null")),
    };
    let small = |key: &str, value: &Value| {
        let number = number(key, value)?.map(u32::try_from).transpose();
        number.map_err(|_| bad(key, "a whole number below 4,294,967,296"))
    };
    let switch = |key: &str, value: &Value| value.as_bool().ok_or_else(|| bad(key, "true or false"));
    let fields =
        wanted.as_object().ok_or_else(|| ApiError::bad("bad-option", "`options` must be an object."))?;
    let length = |key: &str, value: &Value| {
        let seconds = filters::length_s(value).ok_or_else(|| bad(key, "a length such as 90, 1:30 or 10m"));
        seconds.map(|seconds| Some(seconds).filter(|seconds| *seconds > 0))
    };
    for (key, value) in fields {
        let options = &mut all.options;
        match key.as_str() {
            "follow" => options.follow = switch(key, value)?,
            "comments" => options.comments = switch(key, value)?,
            "media" => options.media = switch(key, value)?,
            "priority" => {
                options.priority = serde_json::from_value(value.clone())
                    .map_err(|_| bad(key, "\"low\", \"usual\" or \"high\""))?;
            }
            "newest" => options.newest = small(key, value)?.filter(|newest| *newest > 0),
            "max_height" => options.max_height = small(key, value)?.filter(|height| *height > 0),
            "max_bytes" => options.max_bytes = number(key, value)?.filter(|bytes| *bytes > 0),
            "since" => {
                options.since = match value.as_str() {
                    Some(day) => Some(
                        clock::midnight("%Y-%m-%d", day.trim())
                            .ok_or_else(|| bad(key, "a date such as 2024-02-29"))?,
                    ),
                    None => number(key, value)?.map(Timestamp),
                }
            }
            "title" => {
                let content = value.as_str().map(str::trim);
                if content.is_none() && !value.is_null() {
                    return Err(bad(key, "text or null"));
                }
                all.set_title(content.unwrap_or_default());
            }
            "min_length_s" => all.filters.min_length_s = length(key, value)?,
            "max_length_s" => all.filters.max_length_s = length(key, value)?,
            "without_tags" => {
                all.filters.without_tags = filters::tags(value).ok_or_else(|| bad(key, "a list of tags"))?;
            }
            _ => return Err(ApiError::bad("bad-option", format!("There is no option `{key}`."))),
        }
    }
    if all.filters.min_length_s.zip(all.filters.max_length_s).is_some_and(|(min, max)| min > max) {
        let text = || tr("filter-lengths-crossed");
        return Err(ApiError::bad("bad-option", text()).with_text(text()));
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::request::Options;
    use serde_json::json;

    use super::*;

    #[test]
    fn invalid_dates_are_rejected() {
        let day = |text: &str| clock::midnight("%Y-%m-%d", text).map(|at| at.0 / 86_400_000);
        assert_eq!(day("1970-01-01"), Some(0));
        assert_eq!(day("2000-02-29"), Some(11_016));
        assert_eq!(day("2026-11-26"), Some(20_783));
        for wrong in ["2023-02-29", "1969-12-31", "2024-13-01", "2024-00-10", "2024-01-00", "soon", "2024-1"]
        {
            assert_eq!(day(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn names_of_folders_contain_no_path() {
        for (text, name) in [
            ("file:///srv/My%20Films/", "My Films"),
            ("file:///", "/"),
            ("https://example.org/a/b", "https://example.org/a/b"),
            ("A film", "A film"),
        ] {
            assert_eq!(without_path(text), name);
        }
    }

    #[test]
    fn missing_options_keep_their_value() {
        let known = Options { newest: Some(5), comments: false, ..Options::default() };
        let wanted = json!({ "max_height": 480, "title": "  ", "since": "1970-01-02", "newest": null });
        let known = FilteredOptions { options: known, ..FilteredOptions::default() };
        let read = apply_options(&wanted, known).unwrap().options;
        assert_eq!((read.max_height, read.title, read.newest), (Some(480), None, None));
        assert_eq!((read.since, read.comments), (Some(Timestamp(86_400_000)), false));
        for wrong in [json!({ "newest": -1 }), json!({ "quality": 1 }), json!([]), json!({ "since": "x" })] {
            assert_eq!(apply_options(&wrong, FilteredOptions::default()).unwrap_err().code, "bad-option");
        }
    }
}
