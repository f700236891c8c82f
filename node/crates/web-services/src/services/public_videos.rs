//! The archived videos of public groups that visitors see, for catalogues, the sitemap and the daily message.

use std::{collections::HashMap, sync::Arc};

use horahora_ledger::{
    catalogue::Catalogue,
    public_groups,
    reuse::{Freshness, Revision},
};
use horahora_protocol::{VideoId, group::GroupId};
use horahora_storage::{
    db::StoreError,
    tables::{VIDEOS, VideoRow},
};
use horahora_system::boxed;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};

use crate::{error::ApiError, services::reused::Reused, state::NodeParts};

/// Rows per database read.
const PAGE: usize = 1_000;

/// Lists public videos. Cheap to clone.
#[derive(Debug, Clone)]
pub struct PublicVideos {
    catalogue: Catalogue,
    visibility: VisibilityRules,
    index: Arc<Reused<PublicIndex>>,
}

/// The sorted IDs of the videos that visitors saw during the latest pass. Only [`PublicVideos::current`] may show them.
#[derive(Debug, Default)]
pub struct PublicIndex {
    all: Vec<Arc<VideoId>>,
    by_group: HashMap<GroupId, Vec<Arc<VideoId>>>,
}

impl PublicIndex {
    #[must_use]
    pub fn all(&self) -> &[Arc<VideoId>] {
        &self.all
    }

    #[must_use]
    pub fn of_group(&self, group: &GroupId) -> &[Arc<VideoId>] {
        self.by_group.get(group).map(Vec::as_slice).unwrap_or_default()
    }
}

impl PublicVideos {
    #[must_use]
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self { catalogue: parts.catalogue.clone(), visibility: visibility.clone(), index: Arc::default() }
    }

    /// The index, which may lack the latest changes of a large archive.
    #[boxed]
    pub async fn index(&self) -> Result<Arc<PublicIndex>, ApiError> {
        let videos = self.clone();
        self.index.get(Freshness::Recent, Revision::of(&self.catalogue), move || videos.read_index()).await
    }

    /// Those videos of the index that visitors still see in this group, or else in any public group.
    pub fn current(
        &self,
        ids: &[Arc<VideoId>],
        group: Option<&GroupId>,
    ) -> Result<Vec<VisibleVideo>, StoreError> {
        let mut videos = Vec::new();
        for id in ids {
            let found = self.get(id)?;
            let found = found.filter(|(_, groups)| group.is_none_or(|group| groups.contains(group)));
            videos.extend(found.map(|(video, _)| video));
        }
        Ok(videos)
    }

    /// A video with the public groups in which visitors see it.
    pub(crate) fn get(&self, id: &VideoId) -> Result<Option<(VisibleVideo, Vec<GroupId>)>, StoreError> {
        let Some(row) = self.catalogue.video(id)? else { return Ok(None) };
        let groups = public_groups::showing(&self.catalogue, &row)?;
        if groups.is_empty() {
            return Ok(None);
        }
        Ok(self.visibility.admit(Viewer::VISITOR, row)?.map(|video| (video, groups)))
    }

    /// The public groups in which visitors see a video.
    pub(crate) fn groups_for_visitors(&self, row: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        let groups = public_groups::showing(&self.catalogue, row)?;
        let is_seen = !groups.is_empty() && self.visibility.shows(Viewer::VISITOR, row)?;
        Ok(if is_seen { groups } else { Vec::new() })
    }

    fn read_index(&self) -> Result<(PublicIndex, usize), StoreError> {
        let (mut index, mut rows) = (PublicIndex::default(), 0);
        for page in self.catalogue.store.pages(&VIDEOS, b"", PAGE) {
            for (_, row) in page? {
                rows += 1;
                let groups = self.groups_for_visitors(&row)?;
                let id = Arc::new(row.id);
                for group in &groups {
                    index.by_group.entry(*group).or_default().push(Arc::clone(&id));
                }
                index.all.extend((!groups.is_empty()).then_some(id));
            }
        }
        Ok((index, rows))
    }
}
