//! Changes to who sees the videos that this node archived.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use horahora_app::config::Config;
use horahora_archive::sharing::Sharing;
use horahora_ledger::{catalogue::Catalogue, feeds::MembershipError};
use horahora_storage::tables::VideoRow;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::{
    error::ApiError,
    services::{memberships::Memberships, settings::Settings, videos::Videos},
    state::NodeParts,
};

#[derive(Debug, Deserialize, ToSchema)]
pub struct NewAudience {
    pub group: String,
}

/// Adds videos to groups and withdraws them.
#[derive(Debug, Clone)]
pub struct Publishing {
    catalogue: Catalogue,
    config: Config,
    sharing: Sharing,
    memberships: Memberships,
    settings: Settings,
    videos: Videos,
}

impl Publishing {
    pub fn new(parts: &NodeParts, memberships: &Memberships, settings: &Settings, videos: &Videos) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            config: parts.config.clone(),
            sharing: parts.sharing.clone(),
            memberships: memberships.clone(),
            settings: settings.clone(),
            videos: videos.clone(),
        }
    }

    /// Withdraws a video from the public with `private`. Otherwise adds it to the named group.
    pub async fn set_audience(&self, video: &VideoRow, group: &str) -> Result<(), ApiError> {
        self.set_audience_of_all(std::slice::from_ref(video), group).await
    }

    /// The same for several videos. The copies in the archive are counted only once afterwards.
    pub(crate) async fn set_audience_of_all(&self, videos: &[VideoRow], group: &str) -> Result<(), ApiError> {
        videos.iter().try_for_each(|video| self.check_own(video))?;
        match self.memberships.destination(group)?.ok_or(MembershipError::UnknownGroup)? {
            group if group == self.catalogue.groups().local() => {
                Ok(self.sharing.withdraw(videos).await.map_err(MembershipError::from)?)
            }
            group => {
                videos.iter().try_for_each(|video| self.videos.check_taken_down(video))?;
                let ids: Vec<_> = videos.iter().map(|video| video.id.clone()).collect();
                Ok(self.sharing.add(&ids, group).await?)
            }
        }
    }

    /// Returns an error if this node did not archive the video.
    pub(crate) fn check_own(&self, video: &VideoRow) -> Result<(), ApiError> {
        if self.catalogue.captures.own(video)?.is_empty() {
            let message =
                "This node did not archive this video. Only the node that did can change who sees it.";
            return Err(ApiError::new(StatusCode::CONFLICT, "not-captured-here", message));
        }
        Ok(())
    }

    /// Withdraws the node's public videos. Without `only_personal`, new videos stay private as well, unless the setting is fixed.
    pub async fn withdraw_all(&self, only_personal: bool) -> Result<usize, ApiError> {
        if !only_personal && !self.config.given.sets("publish") {
            self.settings.set(&BTreeMap::from([("publish".to_owned(), "nothing".to_owned())]))?;
        }
        let videos = self.sharing.withdraw_all(only_personal).await.map_err(MembershipError::from)?;
        self.sharing.mark_reviewed()?;
        Ok(videos)
    }
}
