//! Requests to archive videos.

use std::str::FromStr;

use axum::{
    Json,
    body::Bytes,
    extract::{Path, Query, State},
    http::StatusCode,
};
use horahora_accounts::Rank;
use horahora_archive::requests::RequestView;
use horahora_ledger::apply::requests::is_local;
use horahora_protocol::{
    Cid, Timestamp,
    group::GroupId,
    request::{Options, Priority, Stand},
};
use horahora_system::{
    clock, read_text, secrets,
    settings::written,
    source_url::{SourceError, pasted},
};
use horahora_web::tr;
use serde_json::Value;
use url::Url;

use crate::{
    api::{
        Paging, cursor_text,
        types::{self, Id, Nothing, Page, requests::RequestedVideo},
    },
    error::ApiError,
    format::without_folders,
    state::{AppState, Shared, viewer::Viewer},
};

/// Number of parts that a list of requests names for each request, of those that cannot be archived.
const LEFT_OUT_NAMED: usize = 5;

impl AppState {
    /// Requests that the viewer may see, newest first, and the key of the next page.
    pub(crate) fn requests_page(
        &self,
        viewer: Viewer,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<RequestView>, Option<Vec<u8>>), ApiError> {
        let shown = |request: &RequestView| {
            viewer.is_insider()
                || Cid::from_str(&request.id).is_ok_and(|id| self.is_public_request(&id).unwrap_or(false))
        };
        let (mut items, mut after) = (Vec::new(), after.map(<[u8]>::to_vec));
        // The key of the next page contains the id of the last request. This is always one that the viewer may see.
        loop {
            let (found, next) = self.requests.page(after.as_deref(), limit - items.len())?;
            items.extend(found.into_iter().filter(shown).map(|view| without_secrets(viewer, view)));
            if next.is_none() || items.len() == limit {
                return Ok((items, next));
            }
            after = next;
        }
    }
}

/// `GET /api/v1/requests`
pub(crate) async fn list(
    State(state): Shared,
    viewer: Viewer,
    Query(query): Query<Paging>,
) -> Result<Json<Page<types::requests::Request>>, ApiError> {
    let (after, limit) = query.read()?;
    let (found, next) = state.requests_page(viewer, after.as_deref(), limit)?;
    let short = |mut request: RequestView| {
        request.left_out.iter_mut().for_each(|left| left.first.truncate(LEFT_OUT_NAMED));
        shown_to(viewer, request)
    };
    let items = found.into_iter().map(short).collect();
    Ok(Json(Page { items, next: next.as_deref().map(cursor_text) }))
}

/// `POST /api/v1/requests`
pub(crate) async fn submit(State(state): Shared, body: Bytes) -> Result<(StatusCode, Json<Id>), ApiError> {
    let body = read(&body)?;
    let Some(url) = body["url"].as_str() else {
        return Err(ApiError::bad("missing-url", "Send {\"url\": \"https://…\"} with the link as text."));
    };
    let group = group_of(&state, &body).await?;
    let wish = |known| match &body["options"] {
        Value::Null => Ok(known),
        wanted => options(wanted, known),
    };
    let id = state.request_pasted(url, group, wish).await?;
    Ok((StatusCode::ACCEPTED, Json(Id { id: id.to_string() })))
}

/// `GET /api/v1/requests/{id}`
pub(crate) async fn one(
    State(state): Shared,
    viewer: Viewer,
    Path(id): Path<String>,
) -> Result<Json<types::requests::Request>, ApiError> {
    state.request_now(viewer, &address(&id)?).map(Json)
}

/// `GET /api/v1/requests/{id}/videos`
pub(crate) async fn videos(
    State(state): Shared,
    viewer: Viewer,
    Path(id): Path<String>,
    Query(query): Query<Paging>,
) -> Result<Json<Page<RequestedVideo>>, ApiError> {
    let (after, limit) = query.read()?;
    let (rows, next) = state.requests.videos(&address(&id)?, after.as_deref(), limit)?;
    let items = rows
        .into_iter()
        .filter(|row| state.shows(viewer, row).unwrap_or(false))
        .map(|row| RequestedVideo {
            id: row.id.to_string(),
            title: row.title,
            state: row.state.into(),
            code: row.code,
            reason: row.reason.map(|reason| without_folders(&reason)),
            manifest: row.manifest.map(|cid| cid.to_string()),
        })
        .collect();
    Ok(Json(Page { items, next: next.as_deref().map(cursor_text) }))
}

/// `POST /api/v1/requests/{id}`
pub(crate) async fn change(
    State(state): Shared,
    viewer: Viewer,
    Path(id): Path<String>,
    body: Bytes,
) -> Result<Json<types::requests::Request>, ApiError> {
    let (id, body) = (address(&id)?, read(&body)?);
    let view = state.requests.get(&id)?.ok_or_else(unknown)?;
    let stand = match body["stand"].as_str() {
        None if body["stand"].is_null() => None,
        Some("active") => Some(Stand::Active),
        Some("paused") => Some(Stand::Paused),
        Some("removed") => Some(Stand::Removed),
        _ => {
            return Err(ApiError::bad("bad-stand", "`stand` must be \"active\", \"paused\" or \"removed\"."));
        }
    };
    let options = match &body["options"] {
        Value::Null => None,
        wanted => Some(options(wanted, view.options)?),
    };
    state.requests.change(&id, stand, options).await?;
    state.request_now(viewer, &id).map(Json)
}

/// `DELETE /api/v1/requests/{id}`
pub(crate) async fn remove(State(state): Shared, Path(id): Path<String>) -> Result<Json<Nothing>, ApiError> {
    state.requests.change(&address(&id)?, Some(Stand::Removed), None).await?;
    Ok(Json(Nothing {}))
}

/// `POST /api/v1/requests/{id}/retry`
pub(crate) async fn retry(
    State(state): Shared,
    viewer: Viewer,
    Path(id): Path<String>,
) -> Result<(StatusCode, Json<types::requests::Request>), ApiError> {
    let id = address(&id)?;
    state.requests.retry(&id).await?;
    Ok((StatusCode::ACCEPTED, Json(state.request_now(viewer, &id)?)))
}

impl AppState {
    /// Requests all links in a pasted text and returns the first request. A rejected link does not stop the others.
    pub(crate) async fn request_pasted(
        &self,
        text: &str,
        group: Option<GroupId>,
        wish: impl Fn(Options) -> Result<Options, ApiError>,
    ) -> Result<Cid, ApiError> {
        let links = pasted(text)?;
        let (mut requested, mut refused) = (Vec::new(), None);
        for link in &links {
            match self.requests.submit(link, group, &wish).await {
                Ok(id) => requested.push(id),
                Err(error) => refused = refused.or(Some((link, error))),
            }
        }
        match (requested.first(), refused) {
            (Some(id), None) => Ok(*id),
            (_, Some((link, error))) if links.len() > 1 => {
                let (done, all) = (requested.len(), links.len());
                let text = tr("error-some-links").with("done", done).with("all", all).with("link", link);
                let text = text.with("why", error.said());
                let message = format!("Requested {done} of {all} links. {link}: {}", error.message);
                Err(ApiError { message, ..error }.with_text(text))
            }
            (_, Some((_, error))) => Err(error),
            (None, None) => Err(SourceError::NotAUrl.into()),
        }
    }

    fn request_now(&self, viewer: Viewer, id: &Cid) -> Result<types::requests::Request, ApiError> {
        Ok(shown_to(viewer, self.requests.get(id)?.ok_or_else(unknown)?))
    }
}

/// A request as the viewer may see it. Only admins see where a folder is on this computer.
fn shown_to(viewer: Viewer, view: RequestView) -> types::requests::Request {
    let mut view = without_secrets(viewer, view);
    if is_local(&view.url) && !viewer.is(Rank::Admin) {
        view.url = format!("file:{}", without_path(&view.url));
    }
    view.reason = view.reason.map(|reason| without_folders(&reason));
    view.into()
}

/// Only admins see the secret in a link.
pub(crate) fn without_secrets(viewer: Viewer, mut view: RequestView) -> RequestView {
    if !viewer.is(Rank::Admin) {
        view.url = secrets::hide(&view.url).into_owned();
        view.title = view.title.map(|title| secrets::hide(&title).into_owned());
    }
    view
}

/// The path of a file or folder on this computer, or None for other links.
pub(crate) fn local_path(url: &str) -> Option<String> {
    let path = Url::parse(url).ok().filter(|url| is_local(url.as_str()))?.to_file_path().ok()?;
    Some(read_text::path(&path))
}

/// The name of a file or folder without the folders above it. Other texts stay unchanged.
pub(crate) fn without_path(text: &str) -> String {
    if !is_local(text) {
        return secrets::hide(text).into_owned();
    }
    let path = local_path(text).unwrap_or_default();
    let name = path.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
    if name.is_empty() { "/".to_owned() } else { name.to_owned() }
}

impl From<RequestView> for types::requests::Request {
    fn from(view: RequestView) -> Self {
        let counts = view.counts;
        Self {
            id: view.id,
            url: view.url,
            title: view.title,
            at: view.at.0,
            state: view.state.into(),
            code: view.code,
            reason: view.reason,
            progress: view.progress,
            videos: view.videos,
            count: view.count,
            counts: types::requests::Counts {
                done: counts.done,
                running: counts.running,
                failed: counts.failed,
                waiting: counts.waiting,
            },
            subscribers: view.subscribers,
            subscribed: view.subscribed,
            group: view.group,
            stand: match view.stand {
                Stand::Active => types::requests::Stand::Active,
                Stand::Paused => types::requests::Stand::Paused,
                Stand::Removed => types::requests::Stand::Removed,
            },
            options: view.options.into(),
            checked_at: view.checked_at.map(|at| at.0),
            next_check_at: view.next_check_at.map(|at| at.0),
            next_at: view.next_at.map(|at| at.0),
            late: view.late.map(|late| without_folders(&late.reason)),
            left_out: view.left_out.map(|left| types::requests::LeftOut {
                count: left.count,
                first: left.first.into_iter().map(Into::into).collect(),
            }),
        }
    }
}

impl From<Options> for types::requests::Options {
    fn from(options: Options) -> Self {
        Self {
            follow: options.follow,
            newest: options.newest,
            since: options.since.map(|at| at.0),
            title: options.title,
            max_height: options.max_height,
            max_bytes: options.max_bytes,
            comments: options.comments,
            media: (!options.media).then_some(false),
            priority: (options.priority != Priority::Usual).then(|| options.priority.into()),
        }
    }
}

impl From<Priority> for types::requests::Priority {
    fn from(priority: Priority) -> Self {
        match priority {
            Priority::Low => Self::Low,
            Priority::Usual => Self::Usual,
            Priority::High => Self::High,
        }
    }
}

pub(crate) fn read(body: &[u8]) -> Result<Value, ApiError> {
    serde_json::from_slice(body)
        .map_err(|error| ApiError::bad("invalid-json", format!("The body is not valid JSON: {error}.")))
}

/// The group in a request body, or the default one.
pub(crate) async fn group_of(state: &AppState, body: &Value) -> Result<Option<GroupId>, ApiError> {
    match &body["group"] {
        Value::Null => Ok(state.joined_groups().await.first().map(|view| view.id)),
        group => state.destination(group.as_str().unwrap_or("?")),
    }
}

pub(crate) fn unknown() -> ApiError {
    ApiError::not_found("unknown-request", "There is no request with this ID on this node.")
}

pub(crate) fn address(id: &str) -> Result<Cid, ApiError> {
    Cid::from_str(id).map_err(|_| unknown())
}

/// Applies the options of a request body to existing ones.
pub(crate) fn options(wanted: &Value, mut options: Options) -> Result<Options, ApiError> {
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
    for (key, value) in fields {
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
                let words = value.as_str().map(str::trim);
                if words.is_none() && !value.is_null() {
                    return Err(bad(key, "text or null"));
                }
                options.title = words.filter(|words| !words.is_empty()).map(str::to_owned);
            }
            _ => return Err(ApiError::bad("bad-option", format!("There is no option `{key}`."))),
        }
    }
    Ok(options)
}

#[cfg(test)]
mod tests {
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
        let read = options(&wanted, known).unwrap();
        assert_eq!((read.max_height, read.title, read.newest), (Some(480), None, None));
        assert_eq!((read.since, read.comments), (Some(Timestamp(86_400_000)), false));
        for wrong in [json!({ "newest": -1 }), json!({ "quality": 1 }), json!([]), json!({ "since": "x" })] {
            assert_eq!(options(&wrong, Options::default()).unwrap_err().code, "bad-option");
        }
    }
}
