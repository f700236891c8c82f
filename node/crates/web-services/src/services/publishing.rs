//! Changes to who sees the videos that this node archived.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::StatusCode;
use horahora_archive::{
    audience::{Audience, Consent},
    sharing::{Retraction, Sharing, TakeBackError},
};
use horahora_files::{folders::exposed, library};
use horahora_ledger::{
    catalogue::{Catalogue, Transaction},
    feeds::{Feeds, MembershipError},
    sole_viewers,
};
use horahora_net::Net;
use horahora_protocol::NodeId;
use horahora_storage::tables::VideoRow;
use horahora_system::boxed;
use horahora_user_actions::config::Config;
use horahora_web::{Text, tr};
use serde::Deserialize;
use utoipa::ToSchema;

use crate::{
    error::ApiError,
    services::{
        memberships::{Memberships, ONLY_ME},
        settings::Settings,
        videos::Videos,
    },
    state::NodeParts,
};

#[derive(Debug, Deserialize, ToSchema)]
pub struct NewAudience {
    pub group: String,
}

/// The effect of a change on the other nodes.
#[derive(Debug, Default)]
pub struct AudienceChange {
    /// Whether members now delete their copies.
    pub is_taken_back: bool,
    /// The members among them that are offline, and keep the video until they return.
    pub offline_members: Vec<NodeId>,
}

/// Adds videos to groups and withdraws them.
#[derive(Debug, Clone)]
pub struct Publishing {
    audience: Audience,
    catalogue: Catalogue,
    config: Config,
    feeds: Feeds,
    net: Net,
    sharing: Sharing,
    memberships: Memberships,
    settings: Settings,
    videos: Videos,
}

impl Publishing {
    pub fn new(parts: &NodeParts, memberships: &Memberships, settings: &Settings, videos: &Videos) -> Self {
        Self {
            audience: parts.audience.clone(),
            catalogue: parts.catalogue.clone(),
            config: parts.config.clone(),
            feeds: parts.feeds.clone(),
            net: parts.net.clone(),
            sharing: parts.sharing.clone(),
            memberships: memberships.clone(),
            settings: settings.clone(),
            videos: videos.clone(),
        }
    }

    /// Marks a video private with `private`. Otherwise adds it to the named group.
    #[boxed]
    pub async fn set_audience(&self, video: &VideoRow, group: &str) -> Result<AudienceChange, ApiError> {
        let only_me = group == ONLY_ME;
        let group = self.memberships.destination_of_files(group)?.ok_or(MembershipError::UnknownGroup)?;
        if group != self.catalogue.groups().local() || !self.sharing.awaits_import(video)? {
            self.check_own(video)?;
        }
        if group != self.catalogue.groups().local() {
            self.videos.check_taken_down(video)?;
            self.sharing.check_copy(video).await?;
            self.sharing.add(std::slice::from_ref(video), group, Consent::Named).await?;
            return Ok(AudienceChange::default());
        }
        self.check_not_kept(video, Retraction::MakePrivate)?;
        self.sharing.check_copy_for_withdrawal(video).await?;
        self.limit(video, only_me).await?;
        let mut groups = self.sharing.groups_to_take_back(video)?;
        // The take-back of a former member waits in its feed until the node has a role again.
        groups.retain(|group| self.catalogue.groups().counts(group, &self.catalogue.me()));
        let is_taken_back = self.sharing.make_private(video).await? && !groups.is_empty();
        self.end_folder_limit(video, only_me)?;
        let peers = self.net.peers();
        let views = groups.iter().filter_map(|group| self.catalogue.groups().get(group));
        let members: BTreeSet<_> =
            views.flat_map(|view| view.group.members.keys().copied().collect::<Vec<_>>()).collect();
        let is_offline = |node: &NodeId| *node != self.catalogue.me() && !peers.contains_key(node);
        Ok(AudienceChange {
            is_taken_back,
            offline_members: members.into_iter().filter(is_offline).collect(),
        })
    }

    /// The user's choice answers the question about a moved file. Only me keeps its limit, because a group may keep the video.
    fn end_folder_limit(&self, video: &VideoRow, only_me: bool) -> Result<(), ApiError> {
        let mut tx = Transaction::begin(&self.catalogue.store);
        exposed::end(&self.catalogue.store, &video.id, &mut tx)?;
        if !only_me {
            self.audience.records().set_limit(&video.id, None, &mut tx)?;
        }
        Ok(tx.commit()?)
    }

    /// Limits a video to its uploader and the admins, or ends that limit.
    async fn limit(&self, video: &VideoRow, is_limited: bool) -> Result<(), ApiError> {
        if sole_viewers::of(&self.catalogue.store, &video.id)?.is_some() == is_limited {
            return Ok(());
        }
        let uploader =
            video.creator_id.iter().filter(|_| video.id.site() == "upload").filter_map(|id| id.parse().ok());
        let owners = is_limited.then(|| uploader.collect());
        sole_viewers::set(&self.feeds, std::slice::from_ref(&video.id), owners)
            .await
            .map_err(MembershipError::from)?;
        Ok(library::queue_if_archived(&self.catalogue, &video.id)?)
    }

    /// Returns an error if this node did not archive the video.
    pub(crate) fn check_own(&self, video: &VideoRow) -> Result<(), ApiError> {
        if self.catalogue.captures.authored(video)?.is_empty() {
            let message =
                "This node did not archive this video. Only the node that did can change who sees it.";
            return Err(ApiError::new(StatusCode::CONFLICT, "not-captured-here", message));
        }
        Ok(())
    }

    /// The reason why an action cannot take a video from the public, if there is one.
    pub fn stays_public(&self, video: &VideoRow, retraction: Retraction) -> Result<Option<Text>, ApiError> {
        let keeping = self.sharing.keeping_groups(video, retraction)?;
        let mut views = keeping.iter().filter_map(|group| self.catalogue.groups().get(group));
        Ok(views.find(|view| view.group.public).map(|view| match retraction {
            Retraction::MakePrivate => tr("audience-group-work").with("name", &view.name),
            Retraction::Move => tr("audience-group-work-move").with("name", &view.name),
        }))
    }

    /// Returns an error if a public group keeps the video.
    pub(crate) fn check_not_kept(&self, video: &VideoRow, retraction: Retraction) -> Result<(), ApiError> {
        let Some(text) = self.stays_public(video, retraction)? else { return Ok(()) };
        Err(ApiError::new(StatusCode::CONFLICT, "group-work", text.to_string()).with_text(text))
    }

    /// Withdraws the node's public videos. Without `only_personal`, new videos stay private as well, unless the setting is fixed.
    #[boxed]
    pub async fn withdraw_all(&self, only_personal: bool) -> Result<usize, ApiError> {
        if !only_personal && !self.config.given.sets("publish") {
            self.settings.set(&BTreeMap::from([("publish".to_owned(), "nothing".to_owned())]))?;
        }
        let withdrawn = self.sharing.withdraw_all(only_personal).await.map_err(MembershipError::from)?;
        if withdrawn.postponed > 0 {
            let text = tr("sharing-postponed").with("done", withdrawn.videos).with("n", withdrawn.postponed);
            return Err(
                ApiError::new(StatusCode::CONFLICT, "no-intact-copy", text.to_string()).with_text(text)
            );
        }
        self.sharing.mark_reviewed()?;
        Ok(withdrawn.videos)
    }
}

impl From<TakeBackError> for ApiError {
    fn from(error: TakeBackError) -> Self {
        match error {
            TakeBackError::Incomplete => Self::new(StatusCode::CONFLICT, "no-intact-copy", error.to_string()),
            TakeBackError::NoOwnCapture => {
                Self::new(StatusCode::CONFLICT, "no-intact-copy", error.to_string())
                    .with_text(tr("sharing-own-copy-first"))
            }
            TakeBackError::OlderVersion => {
                Self::new(StatusCode::CONFLICT, "version-not-safe", error.to_string())
            }
            TakeBackError::Kept => Self::new(StatusCode::CONFLICT, "group-work", error.to_string())
                .with_text(tr("folders-kept-by-group")),
            TakeBackError::Feeds(error) => MembershipError::from(error).into(),
            TakeBackError::Store(error) => error.into(),
        }
    }
}
