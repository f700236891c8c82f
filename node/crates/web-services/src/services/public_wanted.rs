//! The missing videos for which a public group asks everybody.
//!
//! Only the group's own statements are shown, never the row of a video, which may have details from another group.

use std::{collections::BTreeMap, sync::Arc};

use horahora_archive::safety::{ArchiveState, Safety};
use horahora_ledger::{
    catalogue::{Catalogue, site_states},
    curation::{self, Wanted},
    groups::Visibility,
    reuse::Freshness,
    wanted,
};
use horahora_protocol::{Timestamp, VideoId, group::GroupId, wanted::WantedDetails};
use horahora_storage::db::StoreError;
use horahora_system::{boxed, clock};
use horahora_user_actions::services::visibility::{VideoFacts, Viewer, VisibilityRules};
use parking_lot::Mutex;

use crate::{error::ApiError, services::reused::Reused, state::NodeParts};

/// The reason why a group has no copy of a video.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Absence {
    /// The site deleted the video before the group archived it.
    Deleted,
    /// All copies were lost.
    Lost,
    /// An import found only the details, and no download has succeeded.
    NoFile,
}

impl Absence {
    /// The name in the API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Deleted => "deleted",
            Self::Lost => "lost",
            Self::NoFile => "no-file",
        }
    }
}

/// A video on the list of a group.
#[derive(Debug, Clone)]
pub struct WantedItem {
    pub group: GroupId,
    pub id: VideoId,
    pub url: String,
    /// The ID if no title is known.
    pub title: String,
    pub creator: Option<String>,
    pub tags: Vec<String>,
    pub published_at: Option<Timestamp>,
    /// 0 if unknown.
    pub duration_ms: u64,
    pub absence: Absence,
    pub since: Timestamp,
    /// A path on this node.
    pub thumbnail: Option<String>,
    pub is_adult: bool,
}

impl WantedItem {
    /// The page on which people offer a file.
    #[must_use]
    pub fn path(&self) -> String {
        path(&self.group, &self.id)
    }
}

/// Lists the missing videos of public groups. Cheap to clone.
#[derive(Debug, Clone)]
pub struct PublicWanted {
    catalogue: Catalogue,
    safety: Safety,
    visibility: VisibilityRules,
    indexes: Arc<Mutex<Indexes>>,
}

type Indexes = BTreeMap<GroupId, Arc<Reused<Index>>>;

/// The videos of a list in the order of their IDs. Each one is checked again before it is shown.
#[derive(Debug)]
struct Index {
    videos: Vec<(VideoId, Visibility)>,
}

/// A statement against which nobody has decided.
struct Found {
    item: WantedItem,
    thumbnail: Vec<u8>,
    visibility: Visibility,
    is_missing: bool,
}

impl PublicWanted {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            safety: parts.safety.clone(),
            visibility: visibility.clone(),
            indexes: Arc::default(),
        }
    }

    /// A video, while it is on the group's list for this viewer.
    pub fn get(&self, viewer: Viewer, group: &GroupId, id: &VideoId) -> Result<Option<WantedItem>, ApiError> {
        Ok(self.shown(viewer, group, id)?.filter(|found| found.is_missing).map(|found| found.item))
    }

    /// The same, also after the group has got a copy.
    pub fn known(
        &self,
        viewer: Viewer,
        group: &GroupId,
        id: &VideoId,
    ) -> Result<Option<WantedItem>, ApiError> {
        Ok(self.shown(viewer, group, id)?.map(|found| found.item))
    }

    /// The JPEG image of a [known](Self::known) video.
    pub fn thumbnail(
        &self,
        viewer: Viewer,
        group: &GroupId,
        id: &VideoId,
    ) -> Result<Option<Vec<u8>>, ApiError> {
        Ok(self.shown(viewer, group, id)?.map(|found| found.thumbnail).filter(|image| !image.is_empty()))
    }

    /// Number of the videos that the viewer sees. For a long list, it may be a few minutes old.
    #[boxed]
    pub async fn count(&self, viewer: Viewer, group: &GroupId) -> Result<u64, ApiError> {
        if !self.shows_list(viewer, group) {
            return Ok(0);
        }
        let index = self.index(*group).await?;
        Ok(index.videos.iter().filter(|(_, visibility)| *visibility <= viewer.sees()).count() as u64)
    }

    /// Videos in the order of their IDs, and the key of the next page.
    #[boxed]
    pub async fn page(
        &self,
        viewer: Viewer,
        group: &GroupId,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<WantedItem>, Option<Vec<u8>>), ApiError> {
        let mut items = Vec::new();
        if !self.shows_list(viewer, group) {
            return Ok((items, None));
        }
        let index = self.index(*group).await?;
        let start = index.videos.partition_point(|(id, _)| Some(id.as_str().as_bytes()) <= after);
        for (id, _) in index.videos[start..].iter().filter(|(_, visibility)| *visibility <= viewer.sees()) {
            let Some(item) = self.get(viewer, group, id)? else { continue };
            if items.len() >= limit {
                let next = items.last().map(|last: &WantedItem| last.id.as_str().as_bytes().to_vec());
                return Ok((items, next));
            }
            items.push(item);
        }
        Ok((items, None))
    }

    /// Whether a group has a list that the viewer may see.
    #[must_use]
    pub fn shows_list(&self, viewer: Viewer, group: &GroupId) -> bool {
        self.catalogue.groups().is_public(group) && self.visibility.shows_known_group(viewer, group)
    }

    fn shown(&self, viewer: Viewer, group: &GroupId, id: &VideoId) -> Result<Option<Found>, StoreError> {
        if !self.shows_list(viewer, group) {
            return Ok(None);
        }
        Ok(self.find(group, id)?.filter(|found| viewer.may_see(&VideoFacts::of(found.visibility))))
    }

    async fn index(&self, group: GroupId) -> Result<Arc<Index>, ApiError> {
        let index = Arc::clone(self.indexes.lock().entry(group).or_default());
        let service = self.clone();
        index.get(Freshness::Recent, self.safety.revision()?, move || service.make_index(&group)).await
    }

    fn make_index(&self, group: &GroupId) -> Result<(Index, usize), StoreError> {
        let (wanted, mut videos) = (curation::wanted_videos(&self.catalogue, group)?, Vec::new());
        let rows = wanted.len();
        for id in wanted {
            let found = self.find(group, &id)?.filter(|found| found.is_missing);
            videos.extend(found.map(|found| (id, found.visibility)));
        }
        videos.sort_by(|(a, _), (b, _)| a.as_str().cmp(b.as_str()));
        Ok((Index { videos }, rows))
    }

    fn find(&self, group: &GroupId, id: &VideoId) -> Result<Option<Found>, StoreError> {
        let (catalogue, store) = (&self.catalogue, &self.catalogue.store);
        let Some(Wanted { details: Some(details), group: origin, at }) =
            curation::wanted(catalogue, group, id)?
        else {
            return Ok(None);
        };
        let (local, described) = (catalogue.video(id)?, wanted::row_of(group, id, &details));
        let (mut is_archived, mut has_reports) = (false, false);
        for one in [group].into_iter().chain((origin != *group).then_some(&origin)) {
            let has_media =
                local.as_ref().map(|video| catalogue.captures.has_media_in(video, one)).transpose()?;
            let archived = local.as_ref().filter(|_| has_media == Some(true));
            is_archived |= archived.is_some();
            has_reports |= archived.is_some() && catalogue.groups().counts(one, &catalogue.me());
            if !wanted::belongs(catalogue, one, archived.unwrap_or(&described))? {
                return Ok(None);
            }
        }
        for video in local.iter().chain([&described]) {
            if self.visibility.held_back(video)?.is_some() {
                return Ok(None);
            }
        }
        if !is_archived && !wanted::is_requested(catalogue, &origin, &details)? {
            return Ok(None);
        }
        let states = site_states::of(store, id)?;
        let state = states.iter().rfind(|state| [*group, origin].contains(&state.group));
        let absence = match state {
            _ if details.is_lost || is_archived => Absence::Lost,
            Some(state) if state.is_gone => Absence::Deleted,
            _ => Absence::NoFile,
        };
        // Only members have the reports of all copies. Those of a mirror rely on their source's statement, as followers do.
        let has_own_count = has_reports
            || (is_archived && !details.is_lost && catalogue.groups().counts(group, &catalogue.me()));
        let shared = local.as_ref().map(|video| catalogue.captures.without_household(video)).transpose()?;
        let is_missing = match &shared {
            Some(video) if has_own_count => self.safety.archive_state(video)? == Some(ArchiveState::Lost),
            Some(video) if absence == Absence::Lost => {
                details.is_lost
                    && !self.safety.is_stored_here(video)
                    && !matches!(
                        self.safety.archive_state(video)?,
                        Some(ArchiveState::Deleted | ArchiveState::Blocked)
                    )
            }
            _ => absence != Absence::NoFile || details.is_from_info,
        };
        let is_adult = wanted::is_adult(catalogue, id, &details)?;
        let visibility = wanted::visibility(catalogue, id, is_adult)?;
        let WantedDetails { url, thumbnail, .. } = *details;
        let item = WantedItem {
            group: *group,
            url,
            title: described.title,
            creator: described.creator,
            tags: described.tags,
            published_at: described.published_at,
            duration_ms: described.duration_ms,
            absence,
            since: at.min(clock::now()),
            thumbnail: (!thumbnail.is_empty()).then(|| format!("{}/thumbnail", path(group, id))),
            is_adult,
            id: described.id,
        };
        Ok(Some(Found { item, thumbnail, visibility, is_missing }))
    }
}

fn path(group: &GroupId, id: &VideoId) -> String {
    format!("/groups/{group}/wanted/{}", id.in_path())
}
