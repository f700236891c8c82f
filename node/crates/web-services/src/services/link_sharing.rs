//! Share links: who may create one, and which videos it opens. Every request checks the rights again.

use axum::http::StatusCode;
use horahora_accounts::{AccountError, Accounts, MAX_SHARE_DAYS, Rank, ShareLinkRow, ShareTarget, UserRow};
use horahora_ledger::{adult_marks, catalogue::Catalogue, groups::Visibility, narrowings};
use horahora_protocol::{Cid, NodeId, Timestamp, VideoId};
use horahora_storage::tables::{ListRow, VideoRow};
use horahora_system::{boxed, clock};
use horahora_user_actions::services::visibility::{AdultEffect, Viewer, VisibilityRules, VisibleVideo};
use horahora_web::tr;

use crate::{
    auth::audit::ActionText,
    error::ApiError,
    services::videos::Videos,
    state::{NodeParts, auth::Caller},
};

/// Start of the path of every share link.
pub const SHARED_PATH: &str = "/shared/";
const DEFAULT_DAYS: u64 = 7;

/// The user who shares, with the role that counts.
#[derive(Debug, Clone, Copy)]
pub struct Sharer {
    /// None for the node's admin without an account.
    user: Option<NodeId>,
    role: Option<Rank>,
}

impl Sharer {
    fn viewer(self) -> Viewer {
        Viewer::new(self.role, self.user)
    }
}

impl From<&Caller> for Sharer {
    fn from(who: &Caller) -> Self {
        Self { user: who.person.as_ref().map(|user| user.id), role: who.rank }
    }
}

/// The reason why a user cannot share a video or list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShareRefusal {
    Role,
    NotPlayable,
    Unconfirmed,
    OtherMember,
    NotPublic,
    EmptyList,
}

impl From<ShareRefusal> for ApiError {
    fn from(refusal: ShareRefusal) -> Self {
        let text = || match refusal {
            ShareRefusal::Role => tr("share-link-no-role"),
            ShareRefusal::NotPlayable => tr("share-link-no-video"),
            ShareRefusal::Unconfirmed => tr("share-link-no-version"),
            ShareRefusal::OtherMember => tr("share-link-no-member"),
            ShareRefusal::NotPublic => tr("share-link-no-private"),
            ShareRefusal::EmptyList => tr("share-link-no-list"),
        };
        Self::new(StatusCode::FORBIDDEN, "may-not-share", text()).with_text(text())
    }
}

/// A link as its user or an admin sees it.
#[derive(Debug)]
pub struct ShareLinkInfo {
    pub row: ShareLinkRow,
    pub title: String,
    /// None for the node's admin without an account.
    pub user_name: Option<String>,
    /// `active`, `expired` or `unavailable`.
    pub state: &'static str,
    /// None unless the link is active, and the reader has the role that it needs.
    pub path: Option<String>,
}

/// The content of a valid link.
#[derive(Debug)]
pub struct SharedVideos {
    pub list: Option<ListRow>,
    pub videos: Vec<VisibleVideo>,
}

/// Creates, lists, opens and revokes share links.
#[derive(Debug, Clone)]
pub struct LinkSharing {
    accounts: Accounts,
    catalogue: Catalogue,
    videos: Videos,
    visibility: VisibilityRules,
}

impl LinkSharing {
    pub fn new(parts: &NodeParts, videos: &Videos, visibility: &VisibilityRules) -> Self {
        Self {
            accounts: parts.accounts.clone(),
            catalogue: parts.catalogue.clone(),
            videos: videos.clone(),
            visibility: visibility.clone(),
        }
    }

    /// Decides whether a user may share a video. The rules are those for publishing it: trusted users can request public
    /// videos and publish their uploads, and admins can publish everything that this node archived.
    pub fn refusal(&self, sharer: Sharer, video: &VideoRow) -> Result<Option<ShareRefusal>, ApiError> {
        if sharer.role < Some(Rank::Trusted) {
            return Ok(Some(ShareRefusal::Role));
        }
        let is_withheld =
            self.visibility.held_back(video)?.is_some() || self.videos.deleted(&video.id)?.is_some();
        let Some(capture) = video.capture.filter(|_| video.manifest.is_some() && !is_withheld) else {
            return Ok(Some(ShareRefusal::NotPlayable));
        };
        if let Some(manifest) = &video.manifest
            && self.catalogue.captures.file_versions().is_unconfirmed(manifest)?
        {
            return Ok(Some(ShareRefusal::Unconfirmed));
        }
        if self.visibility.audience(video)?.visibility == Visibility::Public {
            return Ok(None);
        }
        if self.catalogue.captures.maker(&capture)? != Some(self.catalogue.me()) {
            return Ok(Some(ShareRefusal::OtherMember));
        }
        let is_uploader = video.id.site() == "upload"
            && sharer.user.is_some_and(|user| video.creator_id == Some(user.to_string()));
        let may = is_uploader || sharer.role == Some(Rank::Admin);
        Ok((!may).then_some(ShareRefusal::NotPublic))
    }

    /// Up to `limit` of these videos that the user may share.
    pub fn shareable(
        &self,
        sharer: Sharer,
        ids: &[VideoId],
        limit: usize,
    ) -> Result<Vec<VisibleVideo>, ApiError> {
        let mut rows = Vec::new();
        for id in ids {
            if rows.len() == limit {
                break;
            }
            if let Some(row) = self.visibility.video(sharer.viewer(), id)?
                && self.refusal(sharer, &row)?.is_none()
            {
                rows.push(row);
            }
        }
        Ok(rows)
    }

    /// Creates a link for either a video or one of the user's lists.
    #[boxed]
    pub async fn create(
        &self,
        sharer: Sharer,
        video: Option<&str>,
        list: Option<&str>,
        days: Option<u64>,
    ) -> Result<(ShareLinkInfo, ActionText), ApiError> {
        let days = days.unwrap_or(DEFAULT_DAYS);
        if !(1..=MAX_SHARE_DAYS).contains(&days) {
            return Err(ApiError::bad("bad-share-link", "`days` must be 1 to 365."));
        }
        let role = sharer.role.ok_or(ShareRefusal::Role)?;
        let target = match (video, list) {
            (Some(id), None) => {
                let row = self.videos.get(sharer.viewer(), id)?;
                if let Some(refusal) = self.refusal(sharer, &row)? {
                    return Err(refusal.into());
                }
                ShareTarget::Video(row.into_row().id)
            }
            (None, Some(id)) => {
                let list = self.own_list(sharer, id)?.ok_or(AccountError::UnknownList)?;
                if self.shareable(sharer, &list.videos, 1)?.is_empty() {
                    return Err(ShareRefusal::EmptyList.into());
                }
                ShareTarget::List(id.to_owned())
            }
            _ => return Err(ApiError::bad("bad-share-link", "Send either `video` or `list`.")),
        };
        let expires_at = clock::now().plus_ms(days * clock::DAY_MS);
        let row =
            self.accounts.share_links.create(sharer.user, role, target, expires_at)?.ok_or_else(|| {
                let message = "You have 200 share links, which is the limit. Revoke one first.";
                ApiError::new(StatusCode::CONFLICT, "many-share-links", message)
            })?;
        self.catalogue.store.durable().await?;
        let link = self.describe(sharer, row)?;
        let done = logged(&self.videos, "did-share-link", &link);
        Ok((link, done))
    }

    /// Deletes a link of the user. Admins can delete every link.
    #[boxed]
    pub async fn revoke(&self, sharer: Sharer, id: &str) -> Result<ActionText, ApiError> {
        let may = |row: &ShareLinkRow| {
            sharer.role == Some(Rank::Admin) || (row.by.is_some() && row.by == sharer.user)
        };
        let row = self.accounts.share_links.get(id)?.filter(may).ok_or_else(unknown_link)?;
        self.accounts.share_links.remove(&row)?;
        self.catalogue.store.durable().await?;
        Ok(logged(&self.videos, "did-share-link-revoke", &self.describe(sharer, row)?))
    }

    /// The user's links, or all for admins, newest first, and the key of the next page.
    pub fn page(
        &self,
        sharer: Sharer,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<ShareLinkInfo>, Option<Vec<u8>>), ApiError> {
        let mut rows = if sharer.role == Some(Rank::Admin) {
            self.accounts.share_links.page(after, limit + 1)?
        } else {
            self.accounts.share_links.owned_by(sharer.user.as_ref())?
        };
        rows.retain(|row| Some(row.id.as_bytes()) > after);
        let has_more = rows.len() > limit;
        rows.truncate(limit);
        let next = rows.last().filter(|_| has_more).map(|row| row.id.as_bytes().to_vec());
        let links = rows.into_iter().map(|row| self.describe(sharer, row));
        Ok((links.collect::<Result<Vec<_>, _>>()?, next))
    }

    /// The user's own links, newest first: all, or those for one target.
    pub fn own(&self, sharer: Sharer, target: Option<&ShareTarget>) -> Result<Vec<ShareLinkInfo>, ApiError> {
        if sharer.role.is_none() {
            return Ok(Vec::new());
        }
        let mut rows = self.accounts.share_links.owned_by(sharer.user.as_ref())?;
        rows.retain(|row| target.is_none_or(|target| row.target == *target));
        rows.into_iter().map(|row| self.describe(sharer, row)).collect()
    }

    /// The videos that the key in a link opens now. None for wrong, expired and revoked keys.
    pub fn open(&self, key: &str) -> Result<Option<SharedVideos>, ApiError> {
        let Some(row) = self.accounts.share_links.find(key)? else { return Ok(None) };
        let sharer = self.sharer_of(&row)?;
        let (list, ids) = self.content(sharer, &row)?;
        Ok(Some(SharedVideos { videos: self.shareable(sharer, &ids, usize::MAX)?, list }))
    }

    /// Whether a key opens the files of a manifest. Only the capture that the page plays counts.
    pub fn opens_manifest(&self, key: &str, manifest: &Cid) -> Result<bool, ApiError> {
        let Some(row) = self.accounts.share_links.find(key)? else { return Ok(false) };
        let Some(made) = self.catalogue.captures.manifest(manifest)? else { return Ok(false) };
        let sharer = self.sharer_of(&row)?;
        let (_, mut ids) = self.content(sharer, &row)?;
        ids.retain(|id| *id == made.video);
        Ok(self.shareable(sharer, &ids, 1)?.iter().any(|video| video.capture == Some(made.capture)))
    }

    /// The link's user with their current role, but never with more rights than at its creation.
    fn sharer_of(&self, row: &ShareLinkRow) -> Result<Sharer, ApiError> {
        let role = match &row.by {
            Some(user) => self.accounts.get(user)?.as_ref().and_then(UserRow::allowed),
            None => Some(Rank::Admin),
        };
        Ok(Sharer { user: row.by, role: role.min(Some(row.role)) })
    }

    /// The list of a link, and those of its videos whose audience has not become narrower since the link was created.
    fn content(
        &self,
        sharer: Sharer,
        row: &ShareLinkRow,
    ) -> Result<(Option<ListRow>, Vec<VideoId>), ApiError> {
        let (list, named) = match &row.target {
            ShareTarget::Video(id) => (None, vec![id.clone()]),
            ShareTarget::List(id) => {
                let list = self.own_list(sharer, id)?;
                let ids = list.as_ref().map(|list| list.videos.clone()).unwrap_or_default();
                (list, ids)
            }
        };
        let mut ids = Vec::new();
        for id in named {
            if !self.is_narrowed_since(&id, row.created_at)? {
                ids.push(id);
            }
        }
        Ok((list, ids))
    }

    /// An adult mark counts while it hides the video from visitors. A later link was made in the knowledge of the mark.
    fn is_narrowed_since(&self, id: &VideoId, since: Timestamp) -> Result<bool, ApiError> {
        if adult_marks::is_marked_since(&self.catalogue, id, since)?
            && let Some(video) = self.catalogue.video(id)?
            && self.visibility.adult_effect(&video)? == AdultEffect::Hides
        {
            return Ok(true);
        }
        Ok(narrowings::is_narrowed_since(&self.catalogue.store, id, since)?)
    }

    /// Lists of others cannot be shared, because their owner could add videos that only the sharer may publish.
    fn own_list(&self, sharer: Sharer, id: &str) -> Result<Option<ListRow>, ApiError> {
        match self.accounts.playlists.get(id, sharer.user.as_ref()) {
            Ok(list) => Ok((Some(list.owner) == sharer.user).then_some(list)),
            Err(AccountError::UnknownList) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    fn describe(&self, reader: Sharer, row: ShareLinkRow) -> Result<ShareLinkInfo, ApiError> {
        let sharer = self.sharer_of(&row)?;
        let (list, ids) = self.content(sharer, &row)?;
        let title = match &row.target {
            ShareTarget::Video(id) => self
                .visibility
                .video(reader.viewer(), id)?
                .map_or_else(|| id.to_string(), |video| video.into_row().title),
            ShareTarget::List(_) => {
                list.map_or_else(|| tr("share-link-deleted-list").into(), |list| list.name)
            }
        };
        let state = if row.has_expired() {
            "expired"
        } else if self.shareable(sharer, &ids, 1)?.is_empty() {
            "unavailable"
        } else {
            "active"
        };
        let path =
            (state == "active" && reader.role >= sharer.role).then(|| format!("{SHARED_PATH}{}", row.key()));
        let user = row.by.map(|user| self.accounts.get(&user)).transpose()?.flatten();
        Ok(ShareLinkInfo { title, user_name: user.map(|user| user.name), state, path, row })
    }
}

pub fn unknown_link() -> ApiError {
    ApiError::not_found("unknown-share-link", "This share link does not exist, or it no longer works.")
}

/// The entry in the moderation log. It does not name lists, because they can be private.
fn logged(videos: &Videos, key: &'static str, link: &ShareLinkInfo) -> ActionText {
    ActionText::new(|| match &link.row.target {
        ShareTarget::Video(id) => tr(key).with("title", videos.describe_selection(std::slice::from_ref(id))),
        ShareTarget::List(_) => tr(key).with("title", tr("share-link-list")),
    })
}
