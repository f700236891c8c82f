//! The Groups page.

use std::collections::BTreeMap;

use axum::extract::Query;
use horahora_accounts::Rank;
use horahora_ledger::feeds::Feeds;
use horahora_web::{FriendsPage, GroupView, Lede, Link, StateView, tr};
use horahora_web_services::{
    Service,
    services::encrypted_copies::{EncryptedCopies, EncryptedStatus},
    state::frame::{Frames, page_frame},
};

use crate::{
    PageOptions, PageResult,
    extract::Visit,
    group_views::{FollowedGroups, GroupViews, followed_rows, group_views, join_views},
    reply_codes::{ReplyCodes, replies_view},
    show,
};

pub(crate) mod group_page;
mod rows;

horahora_web_services::services! {
    /// Fills the Groups page.
    pub(crate) struct FriendsOverview {
        encrypted_copies: Service<EncryptedCopies>,
        feeds: Service<Feeds>,
        followed_groups: FollowedGroups,
        frames: Frames,
        group_views: GroupViews,
        reply_codes: ReplyCodes,
    }
}

/// `GET /friends`
pub(crate) async fn page(
    services: FriendsOverview,
    Visit { headers, viewer, .. }: Visit,
    Query(options): Query<PageOptions>,
) -> PageResult {
    let is_admin = viewer.is(Rank::Admin);
    let groups = group_views(&services.group_views, viewer).await?;
    let followed = followed_rows(&services.followed_groups, viewer)?;
    let encrypted = if is_admin { services.encrypted_copies.status() } else { EncryptedStatus::default() };
    let page = FriendsPage {
        frame: page_frame(&services.frames, &headers),
        lede: lede(&groups, followed.len(), services.feeds.key_use().is_shared(), viewer.is_insider()),
        rows: rows::rows(&groups, &followed, &encrypted),
        problems: if is_admin { rows::problems(&groups, &followed, &encrypted) } else { Vec::new() },
        joins: join_views(&services.feeds, viewer)?,
        replies: replies_view(&services.reply_codes, viewer)?,
    };
    let render = if options.fragment.is_some() { horahora_web::friends_live } else { horahora_web::friends };
    show(render(&page))
}

/// Counts only members, because other connected nodes keep no copies for this one.
fn lede(groups: &[GroupView], followed: usize, is_key_shared: bool, sees_private: bool) -> Lede {
    let mut friends = BTreeMap::<&str, bool>::new();
    for member in groups.iter().flat_map(|group| &group.members).filter(|member| !member.here) {
        *friends.entry(&member.id).or_default() |= member.reach != Link::Lost;
    }
    let online = friends.values().filter(|is_online| **is_online).count();
    let members = || groups.iter().flat_map(|group| &group.members);
    let has_absent = members().any(|member| member.state.class == "warn" && !member.needs_upgrade);
    let has_outdated = members().any(|member| member.needs_upgrade);
    let counted = tr("friends-online").with("online", online).with("n", friends.len());
    let (class, icon, word, lead, rest) = match online {
        _ if is_key_shared => ("bad", "warn", "nodes-key-shared", tr("health-key-said"), "health-key-do"),
        _ if friends.is_empty() && !sees_private => {
            ("", "people", "friends-limited-word", tr("friends-limited"), "friends-limited-rest")
        }
        _ if friends.is_empty() && followed > 0 => (
            "",
            "people",
            "friends-following-word",
            tr("friends-following").with("n", followed),
            "friends-following-rest",
        ),
        _ if friends.is_empty() => ("", "people", "nodes-alone-word", tr("friends-none"), "friends-none-why"),
        _ if has_absent => ("warn", "warn", "member-absent", counted, "friends-absent-rest"),
        _ if has_outdated => ("warn", "warn", "member-upgrade", counted, "health-upgrade-do"),
        0 => ("", "clock", "nodes-not-connected", counted, "nodes-none-rest"),
        _ if online < friends.len() => ("", "clock", "friends-partly", counted, "nodes-some-rest"),
        _ => ("ok", "okc", "nodes-connected", counted, "nodes-all-rest"),
    };
    Lede { state: StateView::new(class, icon, tr(word)), lead: lead.into(), rest: tr(rest).into() }
}

#[cfg(test)]
mod tests {
    use horahora_web::MemberRow;

    use super::*;

    #[test]
    fn a_volunteer_is_not_called_alone() {
        assert_eq!(lede(&[], 1, false, true).lead, "Groups that you follow: 1.");
    }

    #[test]
    fn a_node_is_not_called_alone_while_its_private_groups_are_hidden() {
        assert_eq!(lede(&[], 0, false, true).lead, "No other members yet.");
        assert_eq!(lede(&[], 0, false, false).lead, "This page shows you only public groups.");
    }

    #[test]
    fn a_long_absence_is_a_warning() {
        let state = StateView::new("warn", "warn", tr("member-absent"));
        let members = vec![MemberRow { reach: Link::Lost, state, ..MemberRow::default() }];
        assert_eq!(
            lede(&[GroupView { members, ..GroupView::default() }], 0, false, true).state.class,
            "warn"
        );
    }

    #[test]
    fn the_state_is_green_only_if_every_friend_is_online() {
        let class = |links: &[Link]| {
            let member = |reach: &Link| MemberRow {
                id: format!("{reach:?}"),
                here: *reach == Link::Here,
                reach: *reach,
                ..MemberRow::default()
            };
            lede(
                &[GroupView { members: links.iter().map(member).collect(), ..GroupView::default() }],
                0,
                false,
                true,
            )
            .state
            .class
        };
        assert_eq!(class(&[Link::Here]), "");
        assert_eq!(class(&[Link::Here, Link::Lost]), "");
        assert_eq!(class(&[Link::Here, Link::Lost, Link::Direct]), "");
        assert_eq!(class(&[Link::Here, Link::Relayed]), "ok");
    }
}
