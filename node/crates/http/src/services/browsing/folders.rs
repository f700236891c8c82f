//! The imported folders as a viewer sees them. A folder exists for a viewer only while it contains a video that they may see.

use horahora_accounts::Rank;
use horahora_app::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use horahora_files::places;
use horahora_protocol::VideoId;
use horahora_search::{Page, Query, Search, Sort, folder_key};
use horahora_storage::{
    db::{Store, StoreError},
    tables::Place,
};
use horahora_system::boxed;

use super::blocking;
use crate::{error::ApiError, queries::search::SearchQuery, state::NodeParts};

/// Number of later folders in which the next video is searched. The watch page must not read a whole archive.
const LATER_FOLDERS: usize = 3;

#[derive(Debug, Clone)]
pub struct Folders {
    store: Store,
    search: Search,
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

/// The videos that play before and after one in its folder, each in natural order.
#[derive(Debug)]
pub struct Neighbours {
    pub folder: String,
    pub before: Vec<VisibleVideo>,
    pub after: Vec<VisibleVideo>,
    /// After the last video, the next folder and its first video: the next season of a series.
    pub following: Option<(String, VisibleVideo)>,
}

impl Folders {
    pub(super) fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self { store: parts.store.clone(), search: parts.search.clone(), visibility: visibility.clone() }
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
        let (store, folder) = (self.store.clone(), path.to_owned());
        // One more than the page holds shows whether another page follows.
        let wanted = page.skip.saturating_add(page.limit).saturating_add(1);
        for path in blocking(move || places::subfolders(&store, &folder)).await? {
            if content.folders.len() == wanted {
                break;
            }
            content.folders.extend(self.subfolder(viewer, path).await?);
        }
        let (folders, folder, limit) = (self.clone(), path.to_owned(), wanted - content.folders.len());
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

    /// Up to `limit` playable videos on each side. None if the video is not in that folder.
    #[boxed]
    pub async fn neighbours(
        &self,
        viewer: Viewer,
        video: &VisibleVideo,
        folder: &str,
        limit: usize,
    ) -> Result<Option<Neighbours>, ApiError> {
        if !self.places(viewer, video)?.iter().any(|place| place.folder() == folder) {
            return Ok(None);
        }
        let (folders, id, folder) = (self.clone(), video.id.clone(), folder.to_owned());
        blocking(move || {
            let all = places::videos_in(&folders.store, &folder)?;
            let Some(at) = all.iter().position(|other| *other == id) else { return Ok(None) };
            let mut before = folders.first(viewer, all[..at].iter().rev(), limit, is_playable)?;
            before.reverse();
            let after = folders.first(viewer, &all[at + 1..], limit, is_playable)?;
            let following = if after.is_empty() { folders.following(viewer, &folder)? } else { None };
            Ok(Some(Neighbours { folder, before, after, following }))
        })
        .await
    }

    /// The index counts the visible videos of any number of files without reading their rows.
    async fn subfolder(&self, viewer: Viewer, path: String) -> Result<Option<Subfolder>, ApiError> {
        let all = SearchQuery::read_with_limit(Some("listed=1"), 1)?.query(viewer);
        let query = Query { marks: vec![vec![folder_key(&path)]], sort: Sort::Name, only_total: true, ..all };
        // The index follows the database with a short delay, so the rows decide whether the folder is shown.
        let found = self.search.find(query, Page { skip: 0, limit: 3 }).await?;
        let cover = self.first(viewer, &found.ids, 1, |_| true)?.pop();
        Ok(cover.map(|cover| Subfolder { path, videos: found.total, cover }))
    }

    fn following(&self, viewer: Viewer, folder: &str) -> Result<Option<(String, VisibleVideo)>, StoreError> {
        let Some((parent, _)) = folder.rsplit_once('/') else { return Ok(None) };
        let later = places::subfolders(&self.store, parent)?.into_iter().skip_while(|other| other != folder);
        for other in later.skip(1).take(LATER_FOLDERS) {
            if let Some(video) =
                self.first(viewer, &places::videos_in(&self.store, &other)?, 1, is_playable)?.pop()
            {
                return Ok(Some((other, video)));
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
