//! Hands a request to its default group once the site has shown that the link is no secret.

use horahora_ledger::keeping::Answer;
use horahora_protocol::{
    Cid, VideoId,
    approval::{Approve, Step},
    group::GroupId,
};
use horahora_sources::{Item, Lister};
use horahora_storage::{
    db::StoreError,
    tables::{Failure, RequestRow},
};
use horahora_system::secrets::has_secret;

use crate::{
    audience::{
        evidence::is_of_a_site,
        link_targets,
        queued::{MOVES, Step as Move, request_key},
    },
    jobs::{Deps, deleted::answer_to},
};

/// The default group of a request that is still on this node.
pub(super) struct DefaultGroup<'a> {
    deps: &'a Deps,
    request: Cid,
    group: GroupId,
}

impl<'a> DefaultGroup<'a> {
    /// `None` if the request stays where it is.
    pub(super) fn of(deps: &'a Deps, row: &RequestRow) -> Result<Option<Self>, StoreError> {
        let group = deps.audience.placement_of(row)?.default.filter(|_| !has_secret(&row.url));
        Ok(group.map(|group| Self { deps, request: row.id, group }))
    }

    /// The same for the link of one video. The group's request would be newer than a deletion that has followed this one.
    pub(super) fn of_video(
        deps: &'a Deps,
        row: &RequestRow,
        id: &VideoId,
    ) -> Result<Option<Self>, StoreError> {
        let Some(default) = Self::of(deps, row)? else { return Ok(None) };
        Ok((answer_to(deps, row, id, &default.group)? != Answer::Outranked).then_some(default))
    }

    /// The group, if the first page of a listing shows a public source that the group needs.
    pub(super) fn if_public(
        deps: &'a Deps,
        row: &RequestRow,
        lister: &Lister<'_>,
        page: &[Item],
    ) -> Result<Option<Self>, StoreError> {
        let group = match page {
            [video] if !lister.list => Self::of_video(deps, row, &video.id)?,
            _ => Self::of(deps, row)?,
        };
        let Some(group) = group else { return Ok(None) };
        link_targets::record(&deps.store, &row.url, lister.target.as_ref())?;
        let is_taken = match page {
            _ if lister.list => lister.is_public,
            [video] => is_of_a_site(&video.id) && !video.is_restricted && group.takes_video(&video.id)?,
            _ => false,
        };
        Ok(is_taken.then_some(group))
    }

    /// Whether only this node's account can read a link now. Each download then has its own guest check.
    pub(super) async fn needs_account(&self, url: &str) -> Result<bool, Failure> {
        let ingest = &self.deps.ingest;
        Ok(ingest.may_read_private(url) && !ingest.lists_without_login(url).await?)
    }

    /// Whether the group needs the request for a single video, because another node or a rule has a say. Otherwise this node
    /// downloads it at once, and its download shows whether the group gets it.
    pub(super) fn takes_video(&self, id: &VideoId) -> Result<bool, StoreError> {
        let approvals = self.deps.catalogue.approvals();
        Ok(self.deps.catalogue.members(&self.group) > 1
            || self.deps.catalogue.video(id)?.is_some_and(|video| video.manifest.is_some())
            || approvals.rules(&self.group).approve != Approve::Never
            || !approvals.standing(&self.group, Step::Fetch, 1)?.is_empty())
    }

    pub(super) async fn hand_over(self) -> Result<(), Failure> {
        let store = &self.deps.store;
        store.put(&MOVES, &request_key(&self.group, &self.request), &Move::AnsweredRequest(self.request))?;
        store.durable().await?;
        self.deps.audience.queued.notify_one();
        Ok(())
    }
}
