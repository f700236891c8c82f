//! Users' lists of videos, as each viewer may see them.

use horahora_accounts::{Accounts, ListChange, PersonalList};
use horahora_protocol::NodeId;
use horahora_storage::tables::ListRow;
use horahora_system::boxed;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use horahora_web::tr;

use crate::{
    error::ApiError,
    state::{NodeParts, auth::Caller},
};

/// Reads and changes lists for the pages and the API.
#[derive(Debug, Clone)]
pub struct UserLists {
    accounts: Accounts,
    visibility: VisibilityRules,
}

impl UserLists {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self { accounts: parts.accounts.clone(), visibility: visibility.clone() }
    }

    /// A list with the videos that the viewer may see.
    pub fn get(&self, viewer: Viewer, id: &str) -> Result<ListRow, ApiError> {
        let mut row = self.accounts.playlists.get(id, viewer.user.as_ref())?;
        // The owner entered these IDs, and would lose the others by saving the list again.
        if viewer.user != Some(row.owner) {
            let visible = self.visibility.videos(viewer, &row.videos)?;
            row.videos = visible.into_iter().map(|video| video.into_row().id).collect();
        }
        Ok(row)
    }

    /// A list with the video at each of its places. Places whose video the viewer may not see are empty.
    pub fn places(&self, viewer: Viewer, id: &str) -> Result<(ListRow, Vec<Option<VisibleVideo>>), ApiError> {
        let row = self.accounts.playlists.get(id, viewer.user.as_ref())?;
        let places =
            row.videos.iter().map(|video| self.visibility.video(viewer, video)).collect::<Result<_, _>>()?;
        Ok((row, places))
    }

    /// The videos that a user wants to watch later, as a list.
    pub fn later(&self, user: Option<&NodeId>) -> Result<Option<ListRow>, ApiError> {
        let Some(owner) = user.map(|id| self.accounts.get(id)).transpose()?.flatten() else {
            return Ok(None);
        };
        let videos = self.accounts.lists.videos(&owner.id, PersonalList::Later)?;
        Ok(Some(ListRow {
            owner: owner.id,
            owner_name: owner.name,
            name: tr("own-later").into(),
            about: String::new(),
            public: false,
            at: videos.first().map_or(owner.since, |(_, at)| *at),
            videos: videos.into_iter().map(|(video, _)| video).collect(),
        }))
    }

    /// Creates a list and returns its ID.
    #[boxed]
    pub async fn create(&self, caller: &Caller, list: ListChange) -> Result<String, ApiError> {
        Ok(self.accounts.playlists.create(&caller.account()?, list).await?)
    }

    #[boxed]
    pub async fn change(&self, caller: &Caller, id: &str, change: ListChange) -> Result<ListRow, ApiError> {
        Ok(self.accounts.playlists.change(&caller.account()?.id, id, change).await?)
    }

    pub fn remove(&self, caller: &Caller, id: &str) -> Result<(), ApiError> {
        Ok(self.accounts.playlists.remove(&caller.account()?.id, id)?)
    }
}
