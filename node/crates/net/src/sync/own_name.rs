//! Keeps the names of nodes out of the public group with which each node begins, as long as that group has nothing to show.

use horahora_ledger::groups::View;
use horahora_protocol::{
    NodeId,
    entry::{Body, kind_of},
    feed::FeedId,
    group::GroupId,
    message::EntryBlocks,
};
use horahora_system::settings::Publish;

use super::FeedSync;

/// Everybody can read this node's own group, so that group has the name only once it has something to show.
pub(super) fn is_named_in(sync: &FeedSync, group: &GroupId) -> bool {
    let deps = sync.deps();
    let totals = || deps.catalogue.holdings.totals_in(group);
    *group != deps.feeds.home()
        || deps.net.0.settings.as_ref().is_some_and(|settings| settings.now().publish != Publish::Nothing)
        || totals().whole + totals().part > 0
        || deps.catalogue.members(group) > 1
}

/// Removes the profiles from this node's own group that have an earlier name, or one that strangers do not get.
pub(super) fn hide_profiles(sync: &FeedSync, feed: &FeedId, entries: &mut [EntryBlocks]) {
    let deps = sync.deps();
    if (feed.group, feed.node) != (deps.feeds.home(), deps.feeds.me()) {
        return;
    }
    let is_named = is_named_in(sync, &feed.group);
    for blocks in
        entries.iter_mut().filter(|blocks| kind_of(&blocks.entry).is_some_and(|kind| kind == "profile"))
    {
        blocks.body.take_if(|body| {
            !matches!(Body::decode("profile", body), Ok(Body::Profile(profile)) if is_named && profile.name == deps.name)
        });
    }
}

/// Whether a comparison tells `reader` of a group. An unused one would reveal a private friend, or the name in its genesis.
pub(super) async fn is_offered(sync: &FeedSync, view: &View, reader: &NodeId) -> bool {
    let (deps, founder) = (sync.deps(), view.founder());
    let introductions = deps.net.introductions();
    let is_own = view.id == deps.feeds.home();
    if !view.group.public || founder == *reader || (deps.groups.role(&view.id).is_some() && !is_own) {
        return true;
    }
    let own_entries = deps.feeds.own_head_in(&view.id).await.map_or(0, |(_, head)| head.seq + 1);
    (view.is_unnamed() && introductions.may_name(&founder, reader))
        || !introductions.is_unused(view, own_entries)
}
