//! The group of each request, and whether a user named it. A default group gets neither a personal video nor its link.

use horahora_ledger::{
    apply::requests,
    feeds::{FeedsError, membership},
};
use horahora_protocol::{
    Cid,
    group::{GroupId, Role},
    request::RequestStatus,
};
use horahora_sources::availability::may_be_unlisted;
use horahora_storage::{
    db::{Batch, StoreError, Table},
    tables::{RequestRow, VideoRow},
};
use horahora_system::{secrets::has_secret, settings::Publish};
use serde::{Deserialize, Serialize};

use super::{Audience, Consent, FileAudience, Target};

/// Under `request ‖ 1`.
const CHOICES: Table<Row> = Table::named("request_groups");
/// The form of releases, under the request's ID. They stored only the node's own groups and the groups of secret links.
pub(super) const RELEASED: Table<GroupId> = Table::named("request_groups");

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct Row {
    chosen: Option<GroupId>,
    default: Option<GroupId>,
}

/// The group that an action gives to a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestGroup {
    /// A user named it, so it also gets personal videos.
    Named(GroupId),
    /// It is a default or was preselected. With `None`, the setting `publish` decides.
    Default(Option<GroupId>),
    /// The same after the site has shown that the link is no secret.
    Answered(GroupId),
}

impl RequestGroup {
    #[must_use]
    pub fn id(self) -> Option<GroupId> {
        match self {
            Self::Named(group) | Self::Answered(group) => Some(group),
            Self::Default(group) => group,
        }
    }
}

/// The groups of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Placement {
    /// The group that gets the request.
    pub group: GroupId,
    /// The group that gets its videos even if they are personal.
    pub(crate) chosen: Option<GroupId>,
    /// The group that gets its public videos, while the request stays on this node.
    pub(crate) default: Option<GroupId>,
}

/// A group that wants a video through a request of this node, for which nobody named it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DefaultGroup {
    pub(crate) group: GroupId,
    /// Whether the group has the request.
    pub(crate) has_request: bool,
    /// Whether another member wants the video too.
    pub(crate) is_for_others: bool,
}

impl Placement {
    /// The request's group, if a user has named or joined it, or the setting `publish` names it for everything.
    #[must_use]
    pub fn choice(&self, audience: &Audience) -> Option<GroupId> {
        let is_default = [audience.feeds.home(), audience.local()].contains(&self.group);
        Some(self.group)
            .filter(|group| !self.is_private(audience) && (!is_default || self.chosen == Some(*group)))
    }

    /// The group that gets all its videos. The request for a secret link stays on this node, whichever group that is.
    #[must_use]
    pub fn group_of_videos(&self) -> GroupId {
        self.chosen.unwrap_or(self.group)
    }

    /// Whether the user marked its videos private.
    #[must_use]
    pub fn is_private(&self, audience: &Audience) -> bool {
        self.chosen == Some(audience.local())
    }

    /// The consent of a request. Neither a default nor the setting `publish` names a video.
    #[must_use]
    pub fn consent(&self, audience: &Audience, is_single: bool) -> Consent {
        let is_setting = self.group == audience.feeds.home() && audience.publishes() == Publish::Everything;
        if is_single && self.chosen.is_some() && !is_setting { Consent::Named } else { Consent::List }
    }

    /// The audience of the files of a request.
    #[must_use]
    pub fn for_files(&self, audience: &Audience, only_me: bool) -> FileAudience {
        match self.choice(audience) {
            _ if only_me => FileAudience::OnlyMe,
            Some(group) => audience.of_group(group),
            None if self.is_private(audience) => FileAudience::Household,
            None => FileAudience::Unchosen,
        }
    }
}

impl Audience {
    /// Places a request for a link. `may_be_private`: only this node's account may be able to read it.
    ///
    /// # Errors
    /// If this node may not write in that group, or the disk fails.
    pub async fn place(
        &self,
        url: &str,
        wanted: RequestGroup,
        may_be_private: bool,
    ) -> Result<Placement, FeedsError> {
        let (home, local) = (self.feeds.home(), self.local());
        let (group, is_named) = match (wanted, self.publishes()) {
            (RequestGroup::Named(group), _) => (group, true),
            // Household as a default is a person's choice for all videos.
            (RequestGroup::Default(Some(group)) | RequestGroup::Answered(group), _) => {
                (group, group == local)
            }
            (RequestGroup::Default(None), Publish::Nothing) => (local, false),
            // The setting names no link, so it does not publish the videos behind a secret one.
            (RequestGroup::Default(None), publish) => {
                (home, publish == Publish::Everything && !has_secret(url))
            }
        };
        if group != local && !self.feeds.writable().await.contains(&group) {
            return Err(FeedsError::NotAMember);
        }
        let chosen = is_named.then_some(group);
        // Everybody who reads a group can read the links of its requests.
        let is_unchecked = !is_named
            && matches!(wanted, RequestGroup::Default(_))
            && (may_be_unlisted(url) || may_be_private);
        if group == local || has_secret(url) || is_unchecked {
            let default = (!is_named && group != local).then_some(group);
            return Ok(Placement { group: membership::local_group(&self.feeds).await?, chosen, default });
        }
        Ok(Placement { group, chosen, default: None })
    }

    /// Makes a request wait on this node until its site has answered, even if a user has named its group.
    pub(crate) async fn hold_back(&self, placement: Placement) -> Result<Placement, FeedsError> {
        if placement.group == self.local() {
            return Ok(placement);
        }
        let group = membership::local_group(&self.feeds).await?;
        Ok(Placement { group, default: Some(placement.group), ..placement })
    }

    /// Places a request for files. Without a group, the setting `publish` decides.
    ///
    /// # Errors
    /// If this node may not write in that group, or the disk fails.
    pub async fn place_files(&self, group: Option<GroupId>) -> Result<Placement, FeedsError> {
        let wanted = match group {
            Some(group) => RequestGroup::Named(group),
            None if self.publishes() == Publish::PublicVideos => RequestGroup::Answered(self.feeds.home()),
            None => RequestGroup::Default(None),
        };
        self.place("", wanted, false).await
    }

    /// Adds the choice of the user for a request to the batch.
    pub fn remember(request: &Cid, Placement { chosen, default, .. }: Placement, batch: &mut Batch) {
        batch.put(&CHOICES, &key(request), &Row { chosen, default });
    }

    /// Stores the placement of a repeated request. A default replaces no named audience, except that it takes a secret link out
    /// of its group: the response promises the household for such a link.
    pub(crate) fn remember_again(
        &self,
        request: &RequestRow,
        placement: Placement,
    ) -> Result<(), StoreError> {
        let stays = |chosen: GroupId| chosen == self.local() || !has_secret(&request.url);
        if placement.chosen.is_none() && self.placement_of(request)?.chosen.is_some_and(stays) {
            return Ok(());
        }
        let mut batch = Batch::default();
        Self::remember(&request.id, placement, &mut batch);
        self.catalogue.store.write(batch)
    }

    /// Adds to the batch that a request on this node no longer sends its videos to the node's own public group.
    pub(crate) fn forget_public_choice(
        &self,
        request: &RequestRow,
        only_personal: bool,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let (placement, home) = (self.placement_of(request)?, Some(self.feeds.home()));
        if placement.chosen == home || (placement.default == home && !only_personal) {
            Self::remember(&request.id, Placement { chosen: None, default: None, ..placement }, batch);
        }
        Ok(())
    }

    /// Ends the named audience of a request that moves to a default group.
    pub(crate) fn forget_choice(&self, request: &RequestRow, group: RequestGroup) -> Result<(), StoreError> {
        if matches!(group, RequestGroup::Default(_)) && self.placement_of(request)?.chosen.is_some() {
            self.catalogue.store.put(&CHOICES, &key(&request.id), &Row::default())?;
        }
        Ok(())
    }

    /// Whether a request has a stored choice.
    pub(super) fn has_choice(&self, request: &Cid) -> Result<bool, StoreError> {
        Ok(self.catalogue.store.get(&CHOICES, &key(request))?.is_some())
    }

    /// The placement of an existing request.
    pub fn placement_of(&self, request: &RequestRow) -> Result<Placement, StoreError> {
        let group = request.group.unwrap_or_else(|| self.feeds.home());
        let row = match self.catalogue.store.get(&CHOICES, &key(&request.id))? {
            Some(row) => row,
            None => self.released_choice(request)?,
        };
        let default = row.default.filter(|group| self.catalogue.groups().role(group) >= Some(Role::Member));
        Ok(Placement { group, chosen: row.chosen, default })
    }

    /// Releases gave a secret link to the first group unasked if that was private, and did not record whether a user had named it.
    fn released_choice(&self, request: &RequestRow) -> Result<Row, StoreError> {
        let Some(group) = self.catalogue.store.get(&RELEASED, &request.id.to_bytes())? else {
            return Ok(Row::default());
        };
        let is_default =
            self.target(&group) == Target::Private && self.link_default().joined()?.first() == Some(&group);
        Ok(Row { chosen: (!is_default).then_some(group), default: is_default.then_some(group) })
    }

    /// The groups that users chose for a video through its requests.
    pub fn chosen_groups(&self, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        let chosen = self.requests_of(video)?.into_iter().map(|row| Ok(self.placement_of(&row)?.chosen));
        chosen.filter_map(Result::transpose).collect()
    }

    /// The groups that get a new capture of a video only if it is public on its site.
    pub(crate) fn default_groups(&self, video: &VideoRow) -> Result<Vec<DefaultGroup>, StoreError> {
        let (me, requests) = (self.feeds.me(), self.requests_of(video)?);
        let mut covered = self.chosen_groups(video)?;
        covered.extend(self.groups_of_own_captures(video)?);
        covered.push(self.local());
        let mut found = Vec::new();
        for row in requests.iter().filter(|row| row.by.is_none() || row.is_wanted_by(&me)) {
            let placement = self.placement_of(row)?;
            let group = placement.default.unwrap_or(placement.group);
            // A folder has a joined group only if a person chose that for its files.
            let is_for_files = requests::is_local(&row.url) && group != self.feeds.home();
            if covered.contains(&group) || is_for_files {
                continue;
            }
            covered.push(group);
            let in_group = || requests.iter().filter(|row| row.group == Some(group));
            let is_for_others = in_group()
                .filter(|row| row.stand != RequestStatus::Removed)
                .any(|row| row.by.iter().chain(&row.subscribers).any(|node| *node != me));
            let has_request = placement.default.is_none() || in_group().next().is_some();
            found.push(DefaultGroup { group, has_request, is_for_others });
        }
        Ok(found)
    }

    fn requests_of(&self, video: &VideoRow) -> Result<Vec<RequestRow>, StoreError> {
        let found = video.requests.iter().map(|id| requests::find(&self.catalogue.store, id));
        found.filter_map(Result::transpose).map(|found| Ok(found?.1)).collect()
    }
}

fn key(request: &Cid) -> Vec<u8> {
    [&request.to_bytes()[..], &[1]].concat()
}
