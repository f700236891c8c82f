//! The rows and warnings of the Groups page. A private group appears as its members, any other group as one row.

use std::collections::BTreeMap;

use horahora_web::{
    FollowedRow, FriendProblem, FriendRow, GroupMark, GroupView, Link, MemberRow, MirrorRow, StateView,
    Stored, tr,
};
use horahora_web_services::services::encrypted_copies::{CopiesAtFriend, EncryptedStatus};

use crate::group_views::{amount, encrypted_at, encrypted_for, online_state};

const ENCRYPTED_PATH: &str = "/friends/encrypted";

/// Friends come first, then this node's other groups, the followed groups, and the mirrors of its groups.
pub(super) fn rows(
    groups: &[GroupView],
    followed: &[FollowedRow],
    encrypted: &EncryptedStatus,
) -> Vec<FriendRow> {
    let mut rows = friend_rows(groups, encrypted);
    rows.extend(groups.iter().filter(|group| has_row(group)).map(group_row));
    rows.extend(followed.iter().map(|row| followed_row(row, groups)));
    let is_known =
        |id: &str| groups.iter().any(|group| group.id == id) || followed.iter().any(|row| row.id == id);
    for group in groups {
        rows.extend(mirrors_of(group).filter(|mirror| !is_known(&mirror.id)).map(|mirror| FriendRow {
            anchor: format!("mirror-{}-{}", group.id, mirror.id),
            name: mirror.name.clone(),
            href: Some(path(&group.id)),
            detail: tr("group-mirror-of").with("name", &group.name).into(),
            mine: tr("friends-reported").with("progress", &mirror.state.word).into(),
            theirs: amount(Stored::default()),
            ..FriendRow::default()
        }));
    }
    rows
}

/// The warnings of the pages behind Groups.
pub(super) fn problems(
    groups: &[GroupView],
    followed: &[FollowedRow],
    encrypted: &EncryptedStatus,
) -> Vec<FriendProblem> {
    let mut problems = Vec::new();
    let mut add = |subject: &str, href: &str, texts: Vec<String>| {
        if !texts.is_empty() {
            problems.push(FriendProblem {
                subject: subject.into(),
                href: href.into(),
                text: texts.join(" "),
            });
        }
    };
    for group in groups {
        add(&group.name, &path(&group.id), group_warnings(group));
    }
    for row in followed {
        let offer =
            row.offer.iter().filter(|offer| offer.needs_attention).filter_map(|offer| offer.status.clone());
        add(&row.name, &path(&row.id), row.warning.iter().cloned().chain(offer).collect());
    }
    let obstacles = encrypted.at_friends.iter().map(CopiesAtFriend::obstacle);
    let requests = encrypted.for_friends.iter().flat_map(|friend| [friend.question(), friend.shortage()]);
    let texts = obstacles.chain(requests).flatten().map(String::from).collect();
    add(&tr("health-encrypted").to_string(), ENCRYPTED_PATH, texts);
    problems
}

fn group_warnings(group: &GroupView) -> Vec<String> {
    let mut texts: Vec<_> = group.warning.iter().cloned().collect();
    texts.extend(group.handovers.iter().map(|handover| handover.text.clone()));
    texts.extend(group.budget.iter().flat_map(|budget| budget.warnings.clone()));
    texts.extend(group.mirrors.unconfirmed.iter().cloned());
    if !group.own && group.is_member() && group.copies < 2 {
        texts.push(tr("group-no-copies").into());
    }
    let forked = group.members.iter().filter(|member| member.forked);
    texts.extend(forked.map(|member| tr("friends-forked").with("name", member.title()).to_string()));
    texts
}

/// The own group is left out until it is in use.
fn has_row(group: &GroupView) -> bool {
    if group.is_quiet() {
        return group.videos > 0 || !group.mirrors.is_empty();
    }
    !group.private || group.members.len() < 2
}

fn friend_rows(groups: &[GroupView], encrypted: &EncryptedStatus) -> Vec<FriendRow> {
    let mut friends = BTreeMap::<&str, Vec<(&GroupView, &MemberRow)>>::new();
    for group in groups.iter().filter(|group| group.private) {
        for member in group.members.iter().filter(|member| !member.here) {
            friends.entry(&member.id).or_default().push((group, member));
        }
    }
    let mut rows: Vec<_> = friends.iter().map(|(node, common)| friend_row(node, common, encrypted)).collect();
    // Encrypted copies outlast the last common group.
    let keepers = encrypted.at_friends.iter().filter(|one| one.videos > 0).map(|one| (&one.node, &one.name));
    let owners = encrypted.for_friends.iter().filter(|one| one.copies > 0).map(|one| (&one.node, &one.name));
    let former: BTreeMap<_, _> =
        keepers.chain(owners).filter(|(node, _)| !friends.contains_key(node.as_str())).collect();
    rows.extend(former.into_iter().map(|(node, name)| FriendRow {
        name: name.clone(),
        href: Some(ENCRYPTED_PATH.into()),
        detail: tr("friends-former").into(),
        ..friend_row(node, &[], encrypted)
    }));
    rows.sort_by_cached_key(|row| row.name.to_lowercase());
    rows
}

/// The videos of a common group belong to both sides, so they count in both directions.
fn friend_row(node: &str, common: &[(&GroupView, &MemberRow)], encrypted: &EncryptedStatus) -> FriendRow {
    let there = common.iter().filter_map(|(_, member)| member.stored);
    let mine: Stored = there.chain([encrypted_at(encrypted, node)]).sum();
    let here = common.iter().filter_map(|(group, _)| group.own_row()?.stored);
    let theirs: Stored = here.chain([encrypted_for(encrypted, node)]).sum();
    let is_unreported = common.iter().any(|(group, member)| member.stored.is_none() && group.videos > 0);
    let member = common.iter().map(|(_, member)| *member).min_by_key(|member| member.reach == Link::Lost);
    let mark =
        |group: &GroupView| GroupMark { id: group.id.clone(), name: group.name.clone(), private: true };
    FriendRow {
        anchor: format!("friend-{node}"),
        name: member.map(MemberRow::title).unwrap_or_default(),
        groups: common.iter().map(|(group, _)| mark(group)).collect(),
        state: member.map(|member| member.state.clone()).unwrap_or_default(),
        since: member.map(|member| member.since.clone()).unwrap_or_default(),
        mine: match (is_unreported, mine.videos) {
            (false, _) => amount(mine),
            (true, 0) => tr("member-not-said").into(),
            (true, _) => tr("friends-at-least").with("amount", amount(mine)).into(),
        },
        theirs: amount(theirs),
        ..FriendRow::default()
    }
}

fn group_row(group: &GroupView) -> FriendRow {
    let others = || group.members.iter().filter(|member| !member.here);
    let is_online = others().any(|member| member.reach != Link::Lost);
    let only_here = group.own_row().map_or(0, |own| own.only_here);
    let elsewhere = group.archived.videos.saturating_sub(only_here);
    let kind = if group.private { tr("friends-private-group") } else { tr("friends-public-group") };
    FriendRow {
        anchor: format!("group-{}", group.id),
        name: group.name.clone(),
        href: Some(path(&group.id)),
        detail: kind.with("members", tr("members").with("n", group.members.len())).into(),
        state: if others().next().is_some() { online_state(is_online) } else { StateView::default() },
        mine: if group.members.len() < 2 || !group.is_member() {
            amount(Stored::default())
        } else if group.is_counting {
            tr("member-not-said").into()
        } else if only_here == 0 {
            amount(group.archived)
        } else {
            // The count has no size for the videos that only this node stores.
            tr("videos").with("n", elsewhere).into()
        },
        theirs: amount(group.own_row().and_then(|own| own.stored).unwrap_or_default()),
        ..FriendRow::default()
    }
}

fn followed_row(row: &FollowedRow, groups: &[GroupView]) -> FriendRow {
    let own_mirror = groups
        .iter()
        .find_map(|group| Some((group, group.mirrors.sources.iter().find(|source| source.id == row.id)?)));
    // The source's figure includes some of the mirrored videos, so the two cannot be added.
    let theirs = own_mirror.map_or_else(|| amount(row.stored), |(_, source)| source.state.word.clone());
    let their_mirror = groups.iter().flat_map(mirrors_of).find(|mirror| mirror.id == row.id);
    FriendRow {
        anchor: format!("group-{}", row.id),
        name: row.name.clone(),
        href: Some(path(&row.id)),
        detail: own_mirror.map_or_else(
            || row.what.clone(),
            |(group, _)| tr("group-mirror-by").with("name", &group.name).into(),
        ),
        state: row.state.clone(),
        mine: their_mirror.map_or_else(|| amount(Stored::default()), |mirror| mirror.state.word.clone()),
        theirs,
        ..FriendRow::default()
    }
}

fn mirrors_of(group: &GroupView) -> impl Iterator<Item = &MirrorRow> {
    group
        .mirrors
        .mirrors
        .iter()
        .chain(group.mirrors.consents.iter().filter_map(|consent| consent.mirror.as_ref()))
}

fn path(group: &str) -> String {
    format!("/groups/{group}")
}

#[cfg(test)]
mod tests {
    use horahora_web_services::services::encrypted_copies::CopiesForFriend;

    use super::*;

    /// A group of this node and barn, which store these numbers of videos.
    fn group(id: &str, here: u64, there: Option<u64>) -> GroupView {
        let member = |id: &str, videos: Option<u64>| MemberRow {
            id: id.into(),
            name: id.into(),
            here: id == "attic",
            stored: videos.map(|videos| Stored { videos, bytes: videos }),
            ..MemberRow::default()
        };
        GroupView {
            id: id.into(),
            name: id.into(),
            role: "member".into(),
            private: id != "public",
            videos: here,
            members: vec![member("attic", Some(here)), member("barn", there)],
            ..GroupView::default()
        }
    }

    fn encrypted() -> EncryptedStatus {
        let (node, name) = (String::from("barn"), String::from("barn"));
        let kept = CopiesForFriend { node: node.clone(), copies: 5, bytes: 5, ..CopiesForFriend::default() };
        EncryptedStatus {
            at_friends: vec![CopiesAtFriend {
                node,
                name: name.clone(),
                videos: 16,
                bytes: 16,
                ..CopiesAtFriend::default()
            }],
            for_friends: vec![CopiesForFriend { name, ..kept }],
            ..EncryptedStatus::default()
        }
    }

    fn lines(groups: &[GroupView], encrypted: &EncryptedStatus) -> Vec<String> {
        let line = |row: FriendRow| format!("{}: {} / {}", row.name, row.mine, row.theirs);
        rows(groups, &[], encrypted).into_iter().map(line).collect()
    }

    #[test]
    fn a_friend_has_one_row_with_all_groups_and_encrypted_copies() {
        let groups = [group("family", 2, Some(1)), group("club", 4, Some(3))];
        assert_eq!(lines(&groups, &encrypted()), ["barn: 20 videos, 20 B / 11 videos, 11 B"]);
    }

    #[test]
    fn a_missing_report_is_not_shown_as_nothing() {
        let groups = [group("family", 2, None)];
        assert_eq!(lines(&groups, &EncryptedStatus::default()), ["barn: unknown / 2 videos, 2 B"]);
        assert_eq!(lines(&groups, &encrypted()), ["barn: At least 16 videos, 16 B / 7 videos, 7 B"]);
    }

    #[test]
    fn a_former_friend_keeps_the_row_while_copies_exist() {
        assert_eq!(lines(&[], &encrypted()), ["barn: 16 videos, 16 B / 5 videos, 5 B"]);
    }

    #[test]
    fn a_public_group_is_one_row_without_its_members() {
        let groups = [group("public", 2, Some(2))];
        assert_eq!(lines(&groups, &EncryptedStatus::default()), ["public: Nothing / 2 videos, 2 B"]);
    }

    #[test]
    fn the_own_group_appears_only_when_it_is_in_use() {
        let own = |videos| GroupView { own: true, videos, ..GroupView::default() };
        assert_eq!([0, 1].map(|videos| has_row(&own(videos))), [false, true]);
    }
}
