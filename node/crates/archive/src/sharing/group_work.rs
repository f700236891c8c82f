//! Finds the groups that keep a video because they requested it. The node that happened to download it cannot take it away.

use horahora_ledger::{
    apply::requests::{find, is_local},
    withdrawals::Withdrawn,
};
use horahora_protocol::{
    group::{GroupId, Role},
    request::RequestStatus,
};
use horahora_storage::{
    db::StoreError,
    tables::{RequestRow, VideoRow},
};

use super::Sharing;
use crate::audience::Target;

/// The action that would take a video out of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retraction {
    /// A user makes the video private.
    MakePrivate,
    /// A user moves it to a private group.
    Move,
}

/// The facts about one video in one group.
#[derive(Debug, Clone, Copy)]
struct Work {
    target: Target,
    requester: Requester,
    is_personal: bool,
    used_account: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Requester {
    /// Only this node wants the video, and not through a list that other members work on.
    ThisNode,
    /// This node's list, which the members download together.
    SharedList,
    OtherMember,
}

/// The groups of this node's captures that keep a video.
pub(super) fn keeping_groups(
    sharing: &Sharing,
    video: &VideoRow,
    retraction: Retraction,
) -> Result<Vec<GroupId>, StoreError> {
    let (catalogue, records) = (&sharing.catalogue, sharing.audience.records());
    let mut requests = Vec::new();
    for request in &video.requests {
        requests.extend(find(&sharing.store, request)?.map(|(_, row)| row));
    }
    // A file that a user imported is no work for others, unless this node had downloaded its video before.
    if requests.iter().any(|row| is_local(&row.url)) && records.facts(&video.id)?.used_account.is_none() {
        return Ok(Vec::new());
    }
    requests.retain(|row| !is_local(&row.url));
    if requests.iter().any(|row| row.stand == RequestStatus::Removed) && records.facts(&video.id)?.is_personal
    {
        // A member that withdraws its link to a personal video wants the video to leave, which only this node can do.
        for row in std::mem::take(&mut requests) {
            requests.extend((!is_withdrawn(sharing, &row)?).then_some(row));
        }
    }
    let mut keeping = Vec::new();
    for group in records.own_groups(video)? {
        let in_group = requests.iter().filter(|row| row.group == Some(group));
        let requester = in_group.map(|row| requester(sharing, row)).max().unwrap_or(Requester::ThisNode);
        // Entries of a former member do not count, so its withdrawal changes nothing for the group.
        if requester == Requester::ThisNode
            || catalogue.members(&group) < 2
            || catalogue.groups().role(&group) < Some(Role::Member)
        {
            continue;
        }
        let facts = records.facts(&video.id)?;
        let may_have_used_account = || facts.is_personal || sharing.requests.ingest().has_login(&video.url);
        let work = Work {
            target: sharing.audience.target(&group),
            requester,
            is_personal: facts.is_personal,
            used_account: facts.used_account.unwrap_or_else(may_have_used_account),
        };
        keeping.extend(is_kept(work, retraction).then_some(group));
    }
    Ok(keeping)
}

/// A request that was merely removed does not count, because users remove finished downloads to tidy their list.
fn is_withdrawn(sharing: &Sharing, request: &RequestRow) -> Result<bool, StoreError> {
    let (Some(group), Some(by)) = (request.group, request.by) else { return Ok(false) };
    Ok(request.stand == RequestStatus::Removed
        && Withdrawn::of(&sharing.store, &group, &by).has_request(&request.id)?)
}

fn requester(sharing: &Sharing, request: &RequestRow) -> Requester {
    let me = sharing.feeds.me();
    if request.by.iter().chain(&request.subscribers).any(|node| *node != me) {
        Requester::OtherMember
    } else if request.is_list() && request.stand != RequestStatus::Removed {
        Requester::SharedList
    } else {
        Requester::ThisNode
    }
}

fn is_kept(work: Work, retraction: Retraction) -> bool {
    let is_requested = match work.requester {
        Requester::ThisNode => false,
        Requester::SharedList => work.target == Target::Public && !work.is_personal,
        Requester::OtherMember => true,
    };
    // Many sites get the cookies for every video. A mere move must not take all these videos away.
    is_requested && !(work.used_account && retraction == Retraction::MakePrivate)
}

#[cfg(test)]
mod tests {
    use super::{
        Requester::{OtherMember, SharedList, ThisNode},
        Target::{Home, Private, Public},
        *,
    };

    #[test]
    fn a_group_keeps_its_downloads_unless_an_account_fetched_them() {
        for (target, requester, is_personal, used_account, if_private, if_moved) in [
            (Public, OtherMember, false, false, true, true),
            (Public, OtherMember, true, false, true, true),
            (Public, OtherMember, false, true, false, true),
            (Public, SharedList, false, false, true, true),
            (Public, SharedList, false, true, false, true),
            (Public, SharedList, true, false, false, false),
            (Public, ThisNode, false, false, false, false),
            (Home, OtherMember, false, false, true, true),
            (Home, SharedList, false, false, false, false),
            (Private, OtherMember, true, false, true, true),
            (Private, OtherMember, true, true, false, true),
        ] {
            let work = Work { target, requester, is_personal, used_account };
            let kept =
                [Retraction::MakePrivate, Retraction::Move].map(|retraction| is_kept(work, retraction));
            assert_eq!(kept, [if_private, if_moved], "{work:?}");
        }
    }
}
