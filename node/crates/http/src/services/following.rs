//! Searches that users follow.

use std::{collections::BTreeSet, sync::Arc};

use axum::http::HeaderMap;
use horahora_app::services::visibility::{Viewer, VisibilityRules};
use horahora_protocol::NodeId;
use horahora_search::{Page, Search, Sort};
use horahora_storage::tables::VideoRow;

use crate::{
    error::ApiError,
    queries::search::SearchQuery,
    services::videos::Videos,
    state::{NodeParts, auth::Auth},
};

/// Maximum number of new videos.
const SHOWN: usize = 48;

/// Follows searches and finds their new videos.
#[derive(Debug, Clone)]
pub struct Following {
    auth: Arc<Auth>,
    search: Search,
    videos: Videos,
    visibility: VisibilityRules,
}

impl Following {
    pub fn new(parts: &NodeParts, videos: &Videos, visibility: &VisibilityRules) -> Self {
        Self {
            auth: Arc::clone(&parts.auth),
            search: parts.search.clone(),
            videos: videos.clone(),
            visibility: visibility.clone(),
        }
    }

    pub fn set_followed(
        &self,
        headers: &HeaderMap,
        search: &str,
        follows: bool,
    ) -> Result<SearchQuery, ApiError> {
        let me = self.auth.me(headers)?.id;
        let query = SearchQuery::read(Some(search))?.whole();
        if follows {
            query.check_group(&self.visibility, self.auth.viewer(headers))?;
        }
        let Some(search) = query.followable() else {
            return Err(ApiError::bad("bad-search", "Enter keywords or choose a filter to follow a search."));
        };
        self.auth.accounts.lists.set_followed(&me, &search, follows)?;
        Ok(query)
    }

    /// The latest videos from all searches that a user follows.
    pub async fn new_videos(&self, user: &NodeId, viewer: Viewer) -> Result<Vec<VideoRow>, ApiError> {
        let (mut rows, mut seen) = (Vec::new(), BTreeSet::new());
        for (search, _) in self.auth.accounts.lists.followed(user)? {
            let mut query = SearchQuery::read(Some(&search))?;
            query.sort = Sort::Added;
            let found = self.search.find(query.query(viewer), Page { skip: 0, limit: SHOWN }).await?;
            let fresh = self.videos.found_rows(viewer, &found)?.into_iter();
            rows.extend(fresh.filter(|row| seen.insert(row.id.clone())));
        }
        rows.sort_by(|a, b| b.added.cmp(&a.added).then_with(|| a.id.cmp(&b.id)));
        rows.truncate(SHOWN);
        Ok(rows)
    }
}
