//! The versions of videos whose files have changed, and the admin's actions on them.

use axum::http::StatusCode;
use horahora_archive::sharing::{OwnVersion, Sharing, VersionError, WaitingVersion};
use horahora_ledger::{
    catalogue::{Catalogue, EditDecision},
    feeds::MembershipError,
};
use horahora_net::FeedSync;
use horahora_protocol::{Cid, Timestamp, group::GroupId};
use horahora_storage::tables::VideoRow;
use horahora_system::boxed;
use horahora_web::tr;
use serde::Deserialize;
use tokio::sync::oneshot;
use utoipa::ToSchema;

use crate::{error::ApiError, state::NodeParts};

#[derive(Debug, Deserialize, ToSchema)]
pub struct VersionChange {
    pub version: String,
    pub action: String,
    #[serde(default)]
    pub force: bool,
}

#[derive(Debug, Deserialize, ToSchema)]
pub struct ConfirmVersions {
    pub until: Option<u64>,
}

/// The versions of one video.
#[derive(Debug, Default)]
pub struct VersionList {
    /// The newest first.
    pub versions: Vec<OwnVersion>,
    /// The captures of the versions in doubt that have no known copy.
    pub lost: Vec<Cid>,
    /// Whether the newest version has enough copies.
    pub is_safe: bool,
}

/// Lists, confirms and takes back versions.
#[derive(Debug, Clone)]
pub struct FileVersions {
    catalogue: Catalogue,
    sharing: Sharing,
    sync: FeedSync,
}

impl FileVersions {
    pub fn new(parts: &NodeParts) -> Self {
        Self { catalogue: parts.catalogue.clone(), sharing: parts.sharing.clone(), sync: parts.sync.clone() }
    }

    pub fn of(&self, video: &VideoRow) -> Result<VersionList, ApiError> {
        let versions = self.sharing.versions().of(video)?;
        if versions.is_empty() {
            return Ok(VersionList::default());
        }
        Ok(VersionList {
            lost: self.sharing.versions().lost(video, &versions)?,
            is_safe: self.sharing.versions().is_safe(video)?,
            versions,
        })
    }

    /// The new versions with other video or audio, until the admin decides.
    pub fn waiting(&self) -> Result<Vec<WaitingVersion>, ApiError> {
        Ok(self.sharing.versions().waiting()?)
    }

    /// Confirms all versions that wait, and returns their number.
    #[boxed]
    pub async fn confirm_all(&self, options: &ConfirmVersions) -> Result<usize, ApiError> {
        let until = Timestamp(options.until.unwrap_or(u64::MAX));
        let (sender, done) = oneshot::channel();
        let sharing = self.sharing.clone();
        // A whole library takes minutes, so it continues if the browser gives up.
        self.sync.tasks().spawn("confirm versions", async move {
            let _ = sender.send(Box::pin(sharing.versions().confirm_all(until)).await);
        });
        Ok(done.await.map_err(ApiError::ours)??)
    }

    /// The names of groups. The node's own public group has none.
    #[must_use]
    pub fn group_names(&self, groups: &[GroupId]) -> Vec<String> {
        let all = self.catalogue.groups();
        let name = |group: &GroupId| match all.get(group) {
            Some(view) if !view.group.public => view.name.clone(),
            Some(view) if view.group.members.len() > 1 => {
                tr("audience-public-group").with("name", &view.name).into()
            }
            _ => tr("audience-public").into(),
        };
        groups.iter().map(name).collect()
    }

    /// Does an action, and returns the versions afterwards.
    #[boxed]
    pub async fn change(&self, video: &VideoRow, change: &VersionChange) -> Result<VersionList, ApiError> {
        let decision = match change.action.as_str() {
            "confirm" => Some(EditDecision::Confirmed),
            "limit" => Some(EditDecision::Limited),
            "take-back" | "separate" => None,
            _ => {
                return Err(ApiError::bad(
                    "bad-request",
                    "`action` must be `confirm`, `limit`, `take-back` or `separate`.",
                ));
            }
        };
        let capture = change.version.parse().map_err(|_| VersionError::Unknown)?;
        let (sender, done) = oneshot::channel();
        let sharing = self.sharing.clone();
        let row = video.clone();
        let is_forced = change.force;
        let is_separation = change.action == "separate";
        // Verifying a large video takes minutes, so it continues if the browser gives up.
        self.sync.tasks().spawn("file version", async move {
            let result = match decision {
                Some(decision) => Box::pin(sharing.versions().decide(&row, capture, decision)).await,
                None if is_separation => Box::pin(sharing.versions().separate(&row, capture)).await,
                None => Box::pin(sharing.versions().take_back(&row, capture, is_forced)).await,
            };
            let _ = sender.send(result);
        });
        done.await.map_err(ApiError::ours)??;
        self.of(video)
    }
}

impl From<VersionError> for ApiError {
    fn from(error: VersionError) -> Self {
        let message = error.to_string();
        let conflict = |code| Self::new(StatusCode::CONFLICT, code, &message);
        match error {
            VersionError::Unknown => Self::not_found("unknown-version", &message),
            VersionError::Replaced => conflict("version-replaced"),
            VersionError::NotOlder | VersionError::NotSeparable => conflict("version-not-older"),
            VersionError::NotSafe => conflict("version-not-safe"),
            VersionError::TakeBack(error) => error.into(),
            VersionError::Feeds(error) => MembershipError::from(error).into(),
            VersionError::Store(error) => error.into(),
            VersionError::Publish(failure) => Self::ours(failure),
        }
    }
}
