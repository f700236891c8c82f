//! Finds the video that a link or an id names, without a request to its site.

use std::{collections::HashMap, sync::Arc, time::Duration};

use horahora_archive::audience::link_targets;
use horahora_ledger::apply::requests::{source, videos_of};
use horahora_protocol::{Cid, VideoId};
use horahora_sources::{
    Ingest, Kind,
    anthology::{PartId, Place, parts_of},
    check_link, sites,
};
use horahora_storage::{
    db::{Store, StoreError},
    tables::{Block, REQUEST_KEYS, REQUESTS, RequestRow, UPLOAD_NAMES},
};
use horahora_system::boxed;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use tokio::sync::Semaphore;

use crate::state::NodeParts;

/// Number of yt-dlp processes that read links at the same time. Visitors without an account can start them.
const MAX_PROCESSES: usize = 1;
/// Time limit for yt-dlp, including the wait for a free process, so that a page does not wait longer.
const YTDLP_TIMEOUT: Duration = Duration::from_secs(10);
/// Starts of the links of Niconico's lists.
const LIST_LINKS: [&str; 6] = [
    "https://www.nicovideo.jp/mylist/",
    "https://www.nicovideo.jp/series/",
    "https://www.nicovideo.jp/user/",
    "https://www.nicovideo.jp/my/",
    "https://nico.ms/mylist/",
    "https://nico.ms/series/",
];

/// The video that a text names.
#[derive(Debug, Clone)]
pub struct Named {
    /// The video's id in the archive if `row` is set, or else its id on the site.
    pub id: VideoId,
    /// None if the video is unknown, or the viewer may not see it.
    pub row: Option<VisibleVideo>,
}

impl From<VisibleVideo> for Named {
    fn from(row: VisibleVideo) -> Self {
        Self { id: row.id.clone(), row: Some(row) }
    }
}

/// Turns links and ids into videos. Videos that the viewer may not see are treated as unknown.
#[derive(Debug, Clone)]
pub struct VideoLinks {
    ingest: Ingest,
    processes: Arc<Semaphore>,
    store: Store,
    visibility: VisibilityRules,
}

impl VideoLinks {
    #[must_use]
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self {
            ingest: parts.requests.ingest().clone(),
            processes: Arc::new(Semaphore::new(MAX_PROCESSES)),
            store: parts.store.clone(),
            visibility: visibility.clone(),
        }
    }

    /// Returns the video that a text names, or `None` for keywords and for links of lists.
    ///
    /// # Errors
    /// If the database fails.
    #[boxed]
    pub async fn resolve(&self, viewer: Viewer, text: &str) -> Result<Option<Named>, StoreError> {
        let mut id = sites::of_text(text);
        if let Some(row) = self.known_if_any(viewer, id.as_ref())? {
            return Ok(Some(row.into()));
        }
        if let Some(link) = sites::link_in(text).filter(|link| check_link(link).is_ok()) {
            let original = sites::inside_wayback(&link);
            let standard = sites::standard_link(&link);
            for link in [&link, &standard].into_iter().chain(&original) {
                if let Some(row) = self.by_stored_link(viewer, link)? {
                    return Ok(Some(row.into()));
                }
            }
            // Visitors do not learn which short links were added on this node.
            let standard =
                if viewer.is_insider() { link_targets::resolved(&self.store, &standard)? } else { standard };
            id = sites::of_text(&standard).or(id);
            if id.is_none() {
                id = self.id_from_ytdlp(original.as_ref().unwrap_or(&standard)).await;
            }
        }
        let possible = id.clone().or_else(|| sites::possible_id(text));
        let row = self.known_if_any(viewer, possible.as_ref())?;
        Ok(row.map(Named::from).or_else(|| id.map(|id| Named { id, row: None })))
    }

    /// Returns a video under any of its ids. An archived video comes before one that was only requested.
    ///
    /// # Errors
    /// If the database fails.
    pub fn known(&self, viewer: Viewer, id: &VideoId) -> Result<Option<VisibleVideo>, StoreError> {
        let uploaded: Option<VideoId> = self.store.get(&UPLOAD_NAMES, id.as_str().as_bytes())?;
        // The link of a whole video also finds its scenes and later parts.
        let parts = match PartId::of(id) {
            Some(PartId { bvid, place: Place::Whole }) => parts_of(&self.store, &bvid)?,
            _ => Vec::new(),
        };
        let mut requested = None;
        for id in sites::all_ids(id).into_iter().chain(uploaded).chain(parts.into_iter().map(|part| part.id))
        {
            match self.visibility.video(viewer, &id)? {
                Some(row) if row.manifest.is_some() => return Ok(Some(row)),
                row => requested = requested.or(row),
            }
        }
        Ok(requested)
    }

    /// Returns the requests of these lists on Niconico, such as `mylist/777`, that the viewer may see.
    ///
    /// # Errors
    /// If the database fails.
    pub fn niconico_lists(
        &self,
        viewer: Viewer,
        lists: &[String],
    ) -> Result<HashMap<String, Cid>, StoreError> {
        let mut found = HashMap::new();
        if lists.is_empty() {
            return Ok(found);
        }
        for start in LIST_LINKS {
            for (link, Block(key)) in self.store.scan(&REQUEST_KEYS, start.as_bytes(), None, usize::MAX)? {
                if let Some(list) = sites::niconico_list(&String::from_utf8_lossy(&link))
                    && lists.contains(&list)
                    && let Some(request) = self.visible_request(viewer, &key)?
                {
                    found.insert(list, request.id);
                }
            }
        }
        Ok(found)
    }

    fn known_if_any(&self, viewer: Viewer, id: Option<&VideoId>) -> Result<Option<VisibleVideo>, StoreError> {
        id.map_or(Ok(None), |id| self.known(viewer, id))
    }

    /// Finds the video that was archived from exactly this link. Short links and plain web pages contain no id.
    fn by_stored_link(&self, viewer: Viewer, link: &str) -> Result<Option<VisibleVideo>, StoreError> {
        let Some(url) = source(link) else { return Ok(None) };
        if let Some(row) = self.visibility.video(viewer, &VideoId::generic(url.as_str()))? {
            return Ok(Some(row));
        }
        let start = format!("{url}#");
        for (_, Block(key)) in self.store.scan(&REQUEST_KEYS, start.as_bytes(), None, usize::MAX)? {
            if let Some(request) = self.visible_request(viewer, &key)?
                && let Some(id) = self.only_video(&request)?
                && let Some(row) = self.known(viewer, &id)?
            {
                return Ok(Some(row));
            }
        }
        Ok(None)
    }

    /// The video of a request for one video. A short link of Bilibili can stand for all its parts.
    fn only_video(&self, request: &RequestRow) -> Result<Option<VideoId>, StoreError> {
        let videos = videos_of(&self.store, &request.id, None, 2)?;
        let whole = |id: &VideoId| VideoId::new(sites::BILIBILI, &PartId::of(id)?.bvid).ok();
        Ok(match videos.as_slice() {
            [(_, id)] if !request.is_list() => Some(id.clone()),
            [(_, first), (_, second)]
                if request.url.contains("://b23.tv/") && whole(first) == whole(second) =>
            {
                whole(first)
            }
            _ => None,
        })
    }

    fn visible_request(&self, viewer: Viewer, key: &[u8]) -> Result<Option<RequestRow>, StoreError> {
        let Some(request) = self.store.get(&REQUESTS, key)? else { return Ok(None) };
        Ok(self.visibility.shows_request(viewer, &request.id)?.then_some(request))
    }

    /// Reads the id in a link of any other site. If yt-dlp is busy or fails, the link counts as one without an id.
    async fn id_from_ytdlp(&self, link: &str) -> Option<VideoId> {
        let inspect = async {
            let _permit = self.processes.acquire().await.ok()?;
            self.ingest.inspect(link).await.ok()?
        };
        let info = tokio::time::timeout(YTDLP_TIMEOUT, inspect).await.ok()??;
        let is_video = info.kind == Kind::Video && info.extractor.as_deref() != Some("generic");
        info.id.filter(|_| is_video)?.parse().ok()
    }
}
