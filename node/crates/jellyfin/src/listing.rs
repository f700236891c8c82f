//! Sends lists of items. Long lists are built and sent in portions, so that their length does not decide the memory they need.

use std::{sync::Arc, time::Duration, vec};

use axum::{
    Extension,
    body::Body,
    extract::FromRequestParts,
    http::{HeaderValue, StatusCode, header, request::Parts},
    response::{IntoResponse as _, Response},
};
use futures::{StreamExt as _, stream};
use horahora_net::fetch::Fetch;
use horahora_protocol::{Timestamp, VideoId, manifest::Manifest, step_limit::StepLimit};
use horahora_storage::blobs::Blobs;
use horahora_system::clock;
use horahora_user_actions::services::visibility::{VisibilityRules, VisibleVideo};
use horahora_web::Lang;
use horahora_web_services::{
    Service,
    apps::query::{Fields, Params},
    error::ApiError,
    services::videos::Videos,
    state::{
        AppState,
        passes::{Revocations, revoked},
        service::FromState as _,
    },
};
use serde_json::json;
use tokio::{sync::Semaphore, time::timeout};

use crate::{
    asker::AppUser,
    creators::{Other, other_item},
    found::Finder,
    item::{ItemMaker, add_manifest, video_item},
    item_query::ItemQuery,
    selection::{Selection, Selector},
    types::Item,
};

/// Number of items that are built at once.
const PORTION: StepLimit = StepLimit::new("listed items", 200, 1..=4);
/// Lists with more items count as long. Their IDs stay in memory until they are sent.
const MAX_SHORT_LIST: usize = 5_000;
const MAX_LONG_LISTS: usize = 8;
/// Time that a list waits for manifests from other nodes, in total. Afterwards such videos lack their description and tracks.
const FETCH_TIMEOUT_MS: u64 = 2_000;
const PARALLEL_MANIFESTS: usize = 8;

/// Limits the number of long lists that are sent at once.
#[derive(Debug, Clone)]
pub(super) struct LongLists(Arc<Semaphore>);

impl Default for LongLists {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(MAX_LONG_LISTS)))
    }
}

/// The JSON form of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// `BaseItemDtoQueryResult`
    Page,
    /// The same, with the ID of each entry.
    Playlist,
    /// Only the items.
    Array,
    /// `SearchHintResult`
    Hints,
}

impl Form {
    /// The text before and after the items.
    fn frame(self, total: u64, start: usize) -> (&'static str, String) {
        match self {
            Self::Page | Self::Playlist => {
                (r#"{"Items":["#, format!(r#"],"TotalRecordCount":{total},"StartIndex":{start}}}"#))
            }
            Self::Array => ("[", "]".to_owned()),
            Self::Hints => (r#"{"SearchHints":["#, format!(r#"],"TotalRecordCount":{total}}}"#)),
        }
    }

    fn write(self, out: &mut Vec<u8>, item: Item) -> serde_json::Result<()> {
        match self {
            Self::Page | Self::Array => serde_json::to_writer(out, &item),
            // A list contains each video only once.
            Self::Playlist => serde_json::to_writer(out, &Item { playlist_item_id: Some(item.id), ..item }),
            Self::Hints => {
                let hint = json!({
                    "ItemId": item.id, "Id": item.id, "Name": item.name, "Type": item.kind, "MediaType": item.media_type,
                    "IsFolder": item.is_folder, "RunTimeTicks": item.run_time_ticks, "ProductionYear": item.production_year,
                    "PrimaryImageTag": item.image_tags.get("Primary"),
                    "PrimaryImageAspectRatio": item.primary_image_aspect_ratio, "Artists": [],
                });
                serde_json::to_writer(out, &hint)
            }
        }
    }
}

horahora_web_services::services! {
    /// Builds the items of a list for as long as the user may read them.
    struct ListOutput {
        blobs: Service<Blobs>,
        fetch: Service<Fetch>,
        maker: ItemMaker,
        revocations: Revocations,
        visibility: Service<VisibilityRules>,
    }
}

/// A request for a list.
pub(super) struct ListRequest {
    pub(super) finder: Finder,
    pub(super) user: AppUser,
    pub(super) query: ItemQuery,
    long_lists: LongLists,
    videos: Service<Videos>,
    output: ListOutput,
}

impl FromRequestParts<Arc<AppState>> for ListRequest {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self, ApiError> {
        let user = AppUser::from_request_parts(parts, state).await?;
        let Extension(long_lists) =
            Extension::from_request_parts(parts, state).await.map_err(ApiError::ours)?;
        let query = ItemQuery::read(&Params::read(parts.uri.query()));
        Ok(Self {
            finder: Finder::from_state(state),
            user,
            query,
            long_lists,
            videos: Service::from_state(state),
            output: ListOutput::from_state(state),
        })
    }
}

impl ListRequest {
    pub(super) fn selector(&self) -> Selector<'_> {
        Selector { finder: &self.finder, videos: &self.videos, user: &self.user }
    }

    /// Selects items of any kind and sends them.
    pub(super) async fn send_items(self, form: Form) -> Result<Response, ApiError> {
        let selection = self.selector().items(&self.query).await?;
        self.send(selection, form).await
    }

    pub(super) async fn send(self, selection: Selection, form: Form) -> Result<Response, ApiError> {
        let Self { user, query, long_lists, output, .. } = self;
        let is_long = selection.others.len() + selection.videos.len() > MAX_SHORT_LIST;
        let permit = is_long.then(|| long_lists.0.try_acquire_owned()).transpose().map_err(|_| {
            let message = "The node is sending too many long lists. Try again in a minute, or request a part with Limit.";
            ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "busy", message)
        })?;
        // The SDK for Kotlin reads the index as a number of 32 bits.
        let (start, end) = form.frame(selection.total, query.page.skip.min(i32::MAX as usize));
        let ended = revoked(output.revocations.clone(), Some(user.owner));
        let mut writer = Writer {
            others: selection.others.into_iter(),
            videos: selection.videos.into_iter(),
            fields: query.fields,
            fetch_until: clock::steady().plus_ms(FETCH_TIMEOUT_MS),
            end: Some(end),
            is_empty: true,
            output,
            user,
            form,
        };
        // An error in the first portion still gets a proper response.
        let first = writer.portion(start.into()).await?;
        let body = if writer.end.is_none() {
            Body::from(first)
        } else {
            let lang = Lang::now();
            let rest = stream::try_unfold((writer, permit), move |(mut writer, permit)| async move {
                if writer.end.is_none() {
                    return Ok::<_, String>(None);
                }
                tokio::task::yield_now().await;
                let portion = horahora_web::scoped(lang, writer.portion(Vec::new())).await;
                Ok(Some((portion.map_err(|error| error.message)?, (writer, permit))))
            });
            Body::from_stream(stream::iter([Ok(first)]).chain(rest).take_until(ended))
        };
        Ok(([(header::CONTENT_TYPE, HeaderValue::from_static("application/json"))], body).into_response())
    }
}

/// The part of a list that is still to be sent.
struct Writer {
    output: ListOutput,
    user: AppUser,
    form: Form,
    fields: Fields,
    others: vec::IntoIter<Other>,
    videos: vec::IntoIter<VideoId>,
    /// By the steady clock.
    fetch_until: Timestamp,
    /// Whether no item was written yet.
    is_empty: bool,
    /// The text after the last item. None when it has been written.
    end: Option<String>,
}

impl Writer {
    /// Appends the next items.
    async fn portion(&mut self, mut out: Vec<u8>) -> Result<Vec<u8>, ApiError> {
        let mut items = Vec::new();
        for other in self.others.by_ref().take(PORTION.get()).collect::<Vec<_>>() {
            items.push(other_item(&self.output.maker, &self.user, other).await?);
        }
        let ids: Vec<_> = self.videos.by_ref().take(PORTION.get() - items.len()).collect();
        items.extend(self.video_items(&ids).await?);
        for item in items {
            if !std::mem::take(&mut self.is_empty) {
                out.push(b',');
            }
            self.form.write(&mut out, item).map_err(ApiError::ours)?;
        }
        if self.others.len() + self.videos.len() == 0 {
            out.extend(self.end.take().unwrap_or_default().into_bytes());
        }
        Ok(out)
    }

    async fn video_items(&self, ids: &[VideoId]) -> Result<Vec<Item>, ApiError> {
        let (maker, user) = (&self.output.maker, &self.user);
        let mut rows = Vec::with_capacity(ids.len());
        for id in ids {
            // The search index can be slightly outdated, and a video can be hidden while a long list is sent.
            rows.extend(self.output.visibility.video(user.viewer, id)?);
        }
        let mut items = Vec::with_capacity(rows.len());
        let mut loaded = stream::iter(rows).map(|row| self.with_manifest(row)).buffered(PARALLEL_MANIFESTS);
        while let Some((row, manifest)) = loaded.next().await {
            let mut item = video_item(maker, user, &row, &self.fields)?;
            if let Some(manifest) = manifest {
                add_manifest(maker, &mut item, user, (&row, &manifest), &self.fields);
            }
            items.push(item);
        }
        Ok(items)
    }

    async fn with_manifest(&self, row: VisibleVideo) -> (VisibleVideo, Option<Arc<Manifest>>) {
        let manifest = match row.manifest.filter(|_| self.fields.need_manifest()) {
            Some(cid) if self.output.blobs.has(&cid) => self.output.fetch.manifest_for_viewer(cid).await.ok(),
            Some(cid) if clock::steady() < self.fetch_until => {
                let left = Duration::from_millis(self.fetch_until.ms_since(clock::steady()));
                timeout(left, self.output.fetch.manifest_for_viewer(cid)).await.ok().and_then(Result::ok)
            }
            _ => None,
        };
        (row, manifest)
    }
}
