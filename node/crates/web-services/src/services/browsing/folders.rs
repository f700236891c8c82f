//! The imported folders as a viewer sees them. A folder exists for a viewer only while it contains a video that they may see.

use horahora_accounts::Rank;
use horahora_files::places;
use horahora_protocol::VideoId;
use horahora_search::{Page, Query, Sort, folder_key};
use horahora_storage::{
    db::{Store, StoreError},
    tables::Place,
};
use horahora_system::boxed;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};

use super::{blocking, cache::SearchCache};
use crate::{error::ApiError, queries::search::SearchQuery, state::NodeParts};

/// Number of later folders in which the next video is searched. The home page must not read a whole archive.
const LATER_FOLDERS: usize = 3;

#[derive(Debug, Clone)]
pub struct Folders {
    store: Store,
    cache: SearchCache,
    visibility: VisibilityRules,
}

/// One page of a folder. Its subfolders come before its videos.
#[derive(Debug, Default)]
pub struct FolderContent {
    pub folders: Vec<Subfolder>,
    pub videos: Vec<VisibleVideo>,
    pub has_more: bool,
}

#[derive(Debug)]
pub struct Subfolder {
    pub path: String,
    /// Number of visible videos, with those in its own subfolders.
    pub videos: u64,
    pub cover: VisibleVideo,
}

impl Folders {
    pub(super) fn new(parts: &NodeParts, visibility: &VisibilityRules, cache: &SearchCache) -> Self {
        Self { store: parts.store.clone(), cache: cache.clone(), visibility: visibility.clone() }
    }

    /// The imported files of a video. Their paths can be private, so visitors get none.
    pub fn places(&self, viewer: Viewer, video: &VisibleVideo) -> Result<Vec<Place>, StoreError> {
        Ok(if viewer.is(Rank::Viewer) { places::of(&self.store, &video.id)?.places } else { Vec::new() })
    }

    /// The empty path contains the imported folders.
    #[boxed]
    pub async fn content(&self, viewer: Viewer, path: &str, page: Page) -> Result<FolderContent, ApiError> {
        let mut content = FolderContent::default();
        if !viewer.is(Rank::Viewer) {
            return Ok(content);
        }
        // One more than the page holds shows whether another page follows.
        let wanted = page.skip.saturating_add(page.limit).saturating_add(1);
        content.folders = self.subfolders(viewer, path, wanted).await?;
        let folders = self.clone();
        let folder = path.to_owned();
        let limit = wanted - content.folders.len();
        let is_shown = |video: &VisibleVideo| video.manifest.is_some() || !video.state.ended();
        let read =
            move || folders.first(viewer, &places::videos_in(&folders.store, &folder)?, limit, is_shown);
        content.videos = blocking(read).await?;
        content.has_more = content.folders.len() + content.videos.len() == wanted;
        let skipped = page.skip.min(content.folders.len());
        content.folders = content.folders.into_iter().skip(skipped).take(page.limit).collect();
        let videos = content.videos.into_iter().skip(page.skip - skipped);
        content.videos = videos.take(page.limit - content.folders.len()).collect();
        Ok(content)
    }

    /// The imported folders. If there is only one, its subfolders follow it.
    #[boxed]
    pub async fn outermost(&self, viewer: Viewer, limit: usize) -> Result<Vec<Subfolder>, ApiError> {
        let mut folders = self.subfolders(viewer, "", limit).await?;
        if let [only] = folders.as_slice() {
            let inner = self.subfolders(viewer, &only.path, limit - 1).await?;
            folders.extend(inner);
        }
        Ok(folders)
    }

    /// All videos of a folder in natural order, also those that the viewer may not see. Empty unless `video` is among them.
    #[boxed]
    pub async fn videos_beside(
        &self,
        viewer: Viewer,
        video: &VisibleVideo,
        folder: &str,
    ) -> Result<Vec<VideoId>, ApiError> {
        if !self.places(viewer, video)?.iter().any(|place| place.folder() == folder) {
            return Ok(Vec::new());
        }
        let store = self.store.clone();
        let folder = folder.to_owned();
        blocking(move || places::videos_in(&store, &folder)).await
    }

    /// The first video of the next folder: the next season of a series.
    #[boxed]
    pub async fn next_season(&self, viewer: Viewer, folder: &str) -> Result<Option<VisibleVideo>, ApiError> {
        let folders = self.clone();
        let folder = folder.to_owned();
        blocking(move || folders.following(viewer, &folder)).await
    }

    async fn subfolders(&self, viewer: Viewer, path: &str, limit: usize) -> Result<Vec<Subfolder>, ApiError> {
        let mut folders = Vec::new();
        if !viewer.is(Rank::Viewer) {
            return Ok(folders);
        }
        let store = self.store.clone();
        let folder = path.to_owned();
        for path in blocking(move || places::subfolders(&store, &folder)).await? {
            if folders.len() == limit {
                break;
            }
            folders.extend(self.subfolder(viewer, path).await?);
        }
        Ok(folders)
    }

    /// The index counts the visible videos of any number of files without reading their rows.
    async fn subfolder(&self, viewer: Viewer, path: String) -> Result<Option<Subfolder>, ApiError> {
        let all = SearchQuery::read_with_limit(Some("listed=1"), 1)?.query(viewer);
        let query = Query { marks: vec![vec![folder_key(&path)]], sort: Sort::Name, only_total: true, ..all };
        // The index follows the database with a short delay, so the rows decide whether the folder is shown.
        let found = self.cache.find(format!("folder {path}"), query, 3).await?;
        let cover = self.first(viewer, &found.ids, 1, |_| true)?.pop();
        Ok(cover.map(|cover| Subfolder { path, videos: found.total, cover }))
    }

    fn following(&self, viewer: Viewer, folder: &str) -> Result<Option<VisibleVideo>, StoreError> {
        let Some((parent, _)) = folder.rsplit_once('/') else { return Ok(None) };
        let later = places::subfolders(&self.store, parent)?.into_iter().skip_while(|other| other != folder);
        for other in later.skip(1).take(LATER_FOLDERS) {
            if let Some(video) =
                self.first(viewer, &places::videos_in(&self.store, &other)?, 1, is_playable)?.pop()
            {
                return Ok(Some(video));
            }
        }
        Ok(None)
    }

    /// The first of these videos that the viewer may see and that meet a condition.
    fn first<'a>(
        &self,
        viewer: Viewer,
        ids: impl IntoIterator<Item = &'a VideoId>,
        limit: usize,
        is_wanted: fn(&VisibleVideo) -> bool,
    ) -> Result<Vec<VisibleVideo>, StoreError> {
        let visible =
            |id: &VideoId| self.visibility.video_or_listed(viewer, id).map(|video| video.filter(is_wanted));
        ids.into_iter().filter_map(|id| visible(id).transpose()).take(limit).collect()
    }
}

fn is_playable(video: &VisibleVideo) -> bool {
    video.manifest.is_some()
}
