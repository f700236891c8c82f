//! Search results with all filters, and the lists of creators, tags and archived playlists.

use std::{collections::BTreeSet, sync::Arc};

use axum::http::StatusCode;
use horahora_archive::safety::{Safety, SafetyState};
use horahora_ledger::{groups::Visibility, reuse::Freshness};
use horahora_protocol::{Cid, NodeId, VideoId};
use horahora_search::{Page, Query, Search, SearchResults, Sort, number};
use horahora_storage::db::StoreError;
use horahora_system::{boxed, tasks::spawn_blocking};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use horahora_web::tr;

use crate::{
    error::ApiError,
    queries::search::SearchQuery,
    services::{archiving::unknown_request, copies::check_may_filter},
    state::{NodeParts, auth::Auth},
};

mod cache;
mod collections;
mod folders;
mod home;
mod playlists;

use cache::SearchCache;
pub use collections::{Collection, CollectionKind, CollectionPage};
pub use folders::{FolderContent, Folders, Subfolder};
pub use home::{GROUP_VIDEOS, GroupVideos};
pub use playlists::{Playlist, Playlists};

/// Maximum number of a tag's videos that play as a list. Each watch page of that list orders them.
const MAX_TAG_VIDEOS: usize = 5_000;

/// Finds videos, creators, tags and playlists for a viewer.
#[derive(Debug, Clone)]
pub struct Browsing {
    safety: Safety,
    pub playlists: Playlists,
    pub folders: Folders,
    auth: Arc<Auth>,
    cache: SearchCache,
    search: Search,
    visibility: VisibilityRules,
}

impl Browsing {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        let cache = SearchCache::new(&parts.search);
        Self {
            safety: parts.safety.clone(),
            playlists: Playlists::new(visibility),
            folders: Folders::new(parts, visibility, &cache),
            auth: Arc::clone(&parts.auth),
            cache,
            search: parts.search.clone(),
            visibility: visibility.clone(),
        }
    }

    /// A page of the results of a search.
    ///
    /// # Errors
    /// If the viewer may not see the group, the playlist or the safety of videos, or filters by `unwatched` without an account.
    #[boxed]
    pub async fn find(
        &self,
        query: &SearchQuery,
        viewer: Viewer,
        user: Option<&NodeId>,
        page: Page,
    ) -> Result<SearchResults, ApiError> {
        query.check_group(&self.visibility, viewer)?;
        let mut search = query.query(viewer);
        if query.unwatched {
            search.except = self.watched_keys(user).await?;
        }
        if let Some(safety) = query.safety {
            search.only = Some(self.safety_keys(viewer, safety).await?);
        }
        let Some(id) = query.playlist else { return Ok(self.search.find(search, page).await?) };
        let listed = self.playlist(viewer, id).await?.videos;
        let mut keys: BTreeSet<u64> = listed.iter().map(key).collect();
        search.only = Some(match search.only.take() {
            Some(only) => only.into_iter().filter(|one| keys.remove(one)).collect(),
            None => keys.into_iter().collect(),
        });
        if query.sort != Sort::Relevance || !query.text.is_empty() {
            return Ok(self.search.find(search, page).await?);
        }
        // The index does not have the order of a playlist.
        let mut found = self.search.find(search, Page { skip: 0, limit: listed.len().max(1) }).await?;
        let mut matching: BTreeSet<VideoId> = std::mem::take(&mut found.ids).into_iter().collect();
        let in_order = listed.iter().filter(|video| matching.remove(*video));
        found.ids = in_order.skip(page.skip).take(page.limit).cloned().collect();
        Ok(found)
    }

    /// The same for exports and for actions on all results. It waits until the index has all videos. No `page` means all results.
    ///
    /// # Errors
    /// As [`Browsing::find`], and if the index cannot be completed.
    #[boxed]
    pub async fn find_complete(
        &self,
        query: &SearchQuery,
        viewer: Viewer,
        user: Option<&NodeId>,
        page: Option<Page>,
    ) -> Result<SearchResults, ApiError> {
        loop {
            let build = self.search.until_complete().await?;
            let all = usize::try_from(self.search.total(Visibility::Owner)?).unwrap_or(usize::MAX).max(1);
            let found = self.find(query, viewer, user, page.unwrap_or(Page { skip: 0, limit: all })).await?;
            // This very search may have found damage, and emptied the index.
            if self.search.complete_build() == Some(build) {
                return Ok(found);
            }
        }
    }

    /// The first videos with a tag. The viewer may no longer see all of them.
    #[boxed]
    pub async fn tagged(&self, viewer: Viewer, tag: &str, sort: Sort) -> Result<Vec<VideoId>, ApiError> {
        let search = SearchQuery { sort, deleted: Some(false), ..SearchQuery::of_tag(tag) };
        let query = Query { only_total: true, ..search.query(viewer) };
        Ok(self.cache.find(search.href(), query, MAX_TAG_VIDEOS).await?.ids.clone())
    }

    /// An archived playlist.
    ///
    /// # Errors
    /// If the playlist is unknown, or the viewer may not see its request.
    #[boxed]
    pub async fn playlist(&self, viewer: Viewer, id: Cid) -> Result<Playlist, ApiError> {
        let playlists = self.playlists.clone();
        let found = blocking(move || playlists.get(viewer, &id)).await?;
        found.ok_or_else(|| unknown_request().with_text(tr("playlist-unknown")))
    }

    async fn watched_keys(&self, user: Option<&NodeId>) -> Result<Vec<u64>, ApiError> {
        let Some(user) = user.copied() else {
            let message = "You need an account to do this. Create one at /sign-up.";
            return Err(ApiError::new(StatusCode::FORBIDDEN, "account-needed", message));
        };
        let auth = Arc::clone(&self.auth);
        let positions = blocking(move || auth.accounts.positions.all(&user)).await?;
        Ok(positions.iter().filter(|(_, row)| row.watched).map(|(video, _)| key(video)).collect())
    }

    async fn safety_keys(&self, viewer: Viewer, state: SafetyState) -> Result<Vec<u64>, ApiError> {
        check_may_filter(viewer)?;
        let safety = self.safety.clone();
        let summary = blocking(move || safety.summary_with(Freshness::Latest));
        Ok(summary.await?.search_keys(state).to_vec())
    }
}

fn key(video: &VideoId) -> u64 {
    number(video.as_str().as_bytes())
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
) -> Result<T, ApiError> {
    Ok(spawn_blocking(work).await.map_err(ApiError::ours)??)
}
