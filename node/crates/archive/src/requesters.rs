//! Decides whether a job may use this node's accounts on sites. That depends on the members who requested it.

use std::collections::BTreeSet;

use horahora_ledger::{
    apply::requests::find, catalogue::Catalogue, group_mirrors::takeover::is_taken_subscription, lending,
};
use horahora_protocol::{VideoId, group::GroupId, request::RequestStatus};
use horahora_sources::{Access, Ingest, Login};
use horahora_storage::{
    db::StoreError,
    tables::{RequestRow, VideoRow},
};

use crate::jobs::Deps;

/// The nodes for which a job runs.
#[derive(Debug, Clone, Default)]
pub(crate) struct Requesters {
    /// Whether a user of this node requested it.
    is_own: bool,
    /// The groups in which only other members requested it, and whether this node lends its cookies to each.
    others: Vec<(GroupId, bool)>,
}

impl Requesters {
    pub(crate) fn of_video(catalogue: &Catalogue, video: &VideoRow) -> Result<Self, StoreError> {
        let mut requests = Vec::new();
        for request in &video.requests {
            requests.extend(find(&catalogue.store, request)?.map(|(_, row)| row));
        }
        if requests.is_empty() {
            // A lost video of another member is downloaded again without a request, and continuations and mirrors need none either.
            let mut shared: BTreeSet<_> =
                video.groups.iter().copied().filter(|group| catalogue.members(group) > 1).collect();
            for (capture, row) in catalogue.captures.own(video)? {
                if !catalogue.captures.is_made_for_others(&capture)? {
                    return Self::of_requests(catalogue, &[]);
                }
                shared.extend(row.groups);
            }
            return Self::new(catalogue, false, shared);
        }
        Self::of_requests(catalogue, &requests)
    }

    fn of_requests(catalogue: &Catalogue, requests: &[RequestRow]) -> Result<Self, StoreError> {
        let mut own = Vec::new();
        let mut others = Vec::new();
        for row in requests {
            if is_own(catalogue, row)? { &mut own } else { &mut others }.push(row);
        }
        own.retain(|row| row.stand != RequestStatus::Removed);
        let groups = others.iter().filter_map(|row| row.group);
        let groups = groups.filter(|group| own.iter().all(|row| row.group != Some(*group)));
        Self::new(catalogue, !own.is_empty(), groups.collect())
    }

    fn new(catalogue: &Catalogue, is_own: bool, groups: BTreeSet<GroupId>) -> Result<Self, StoreError> {
        let others = groups.into_iter().map(|group| Ok((group, lending::is_lent(catalogue, &group)?)));
        Ok(Self { is_own, others: others.collect::<Result<_, StoreError>>()? })
    }

    pub(crate) fn login(&self) -> Login {
        if self.is_own || self.others.is_empty() {
            Login::Own
        } else if self.others.iter().any(|(_, is_lent)| *is_lent) {
            Login::Lent
        } else {
            Login::Guest
        }
    }

    /// Whether one download serves groups with different rights, so that [`Requesters::excluded`] must sort them out.
    pub(crate) fn is_mixed(&self) -> bool {
        match self.login() {
            Login::Own => !self.others.is_empty(),
            Login::Lent => self.others.iter().any(|(_, is_lent)| !is_lent),
            Login::Guest => false,
        }
    }

    /// The groups that could not have got a video with their own rights.
    pub(crate) fn excluded(&self, access: Access) -> impl Iterator<Item = GroupId> {
        let is_excluded = move |is_lent: bool| match access {
            Access::Open => false,
            Access::Accounts => !is_lent,
            Access::Hidden => true,
        };
        self.others.iter().filter(move |(_, is_lent)| is_excluded(*is_lent)).map(|(group, _)| *group)
    }
}

/// The use of accounts for the listings of a request.
pub(crate) fn login_for_request(deps: &Deps, request: &RequestRow) -> Result<Login, StoreError> {
    Ok(Requesters::of_requests(&deps.catalogue, std::slice::from_ref(request))?.login())
}

/// The access to sites for the listings of a request.
pub(crate) fn ingest_for_request(deps: &Deps, request: &RequestRow) -> Result<Ingest, StoreError> {
    Ok(deps.ingest.with_login(login_for_request(deps, request)?))
}

/// The access to sites for the downloads and checks of a video. An unknown video gets no account.
pub(crate) fn ingest_for_video(deps: &Deps, video: &VideoId) -> Result<Ingest, StoreError> {
    let requesters = deps.catalogue.video(video)?.map(|row| Requesters::of_video(&deps.catalogue, &row));
    Ok(deps.ingest.with_login(requesters.transpose()?.map_or(Login::Guest, |found| found.login())))
}

/// Whether a user of this node chose the link of a request. A subscription that was taken over may name the lists of an account.
fn is_own(catalogue: &Catalogue, request: &RequestRow) -> Result<bool, StoreError> {
    if request.by.is_some() && !request.is_wanted_by(&catalogue.me()) {
        return Ok(false);
    }
    request
        .group
        .map_or(Ok(true), |group| Ok(!is_taken_subscription(&catalogue.store, &group, &request.url)?))
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::*;

    #[test]
    fn each_group_gets_only_the_videos_that_its_own_rights_give() {
        let group = |is_lent: bool| (Cid::of(Codec::DagCbor, &[u8::from(is_lent)]), is_lent);
        // The numbers of excluded groups are for an open video, one for accounts, and a hidden one.
        for (is_own, lent, login, is_mixed, excluded) in [
            (true, &[][..], Login::Own, false, [0, 0, 0]),
            (false, &[], Login::Own, false, [0, 0, 0]),
            (true, &[true], Login::Own, true, [0, 0, 1]),
            (true, &[false], Login::Own, true, [0, 1, 1]),
            (false, &[true], Login::Lent, false, [0, 0, 1]),
            (false, &[true, false], Login::Lent, true, [0, 1, 2]),
            (false, &[false], Login::Guest, false, [0, 1, 1]),
        ] {
            let requesters = Requesters { is_own, others: lent.iter().copied().map(group).collect() };
            let found = [Access::Open, Access::Accounts, Access::Hidden]
                .map(|access| requesters.excluded(access).count());
            assert_eq!(
                (requesters.login(), requesters.is_mixed(), found),
                (login, is_mixed, excluded),
                "{requesters:?}"
            );
        }
    }
}
