//! The facts about takeovers: which groups continue the work of a source, and which subscriptions this node took over.

use horahora_protocol::{
    Cid, Codec, Timestamp,
    group::{GroupId, Role},
    group_mirror::MirrorChange,
};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{ENTRIES, VideoRow, entry_key},
};
use horahora_system::clock::{self, DAY_MS};

use super::{
    has_mirrored,
    rows::{self, MARKS, Mark, TAKEN_SUBSCRIPTIONS},
};
use crate::{
    catalogue::{Catalogue, source_names::source_key},
    feeds::{Feeds, verified_entry},
};

/// The entry that announces a takeover. Earlier releases store it as the mark of an unknown capture, so they keep copying, and
/// know of the takeover once they are upgraded.
#[must_use]
pub fn announcement(source: GroupId) -> MirrorChange {
    MirrorChange::Keep { captures: vec![source] }
}

/// Whether an admin of `group` has taken over `source`.
pub fn is_taken_over(catalogue: &Catalogue, group: &GroupId, source: &GroupId) -> Result<bool, StoreError> {
    super::has_mark(catalogue, Mark::Kept, group, source)
}

/// Whether a source that `group` has taken over has a capture of a video.
pub fn is_in_source(catalogue: &Catalogue, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    if !has_mirrored(&catalogue.store, group)? {
        return Ok(false);
    }
    let groups: Vec<_> = catalogue.captures.of(video)?.into_iter().flat_map(|(_, row)| row.groups).collect();
    has_taken_over_any(catalogue, group, &groups)
}

/// Whether `group` has taken over one of these groups.
pub fn has_taken_over_any(
    catalogue: &Catalogue,
    group: &GroupId,
    others: &[GroupId],
) -> Result<bool, StoreError> {
    others.iter().try_fold(false, |found, other| Ok(found || is_taken_over(catalogue, group, other)?))
}

/// The group that replaces `source` as a default of this node. Only this node's own takeovers count, because the admin of another
/// group must not redirect its videos.
pub fn successor(catalogue: &Catalogue, source: &GroupId) -> Result<Option<GroupId>, StoreError> {
    let groups = catalogue.groups();
    let mut chain = vec![*source];
    let mut candidates = groups.all();
    candidates.retain(|view| groups.takes_part(view));
    'chain: while let Some(last) = chain.last().copied() {
        for view in &candidates {
            let key = rows::mark_key(Mark::Kept, &view.id, &last, &catalogue.me());
            if !chain.contains(&view.id) && catalogue.store.get(&MARKS, &key)?.is_some() {
                chain.push(view.id);
                continue 'chain;
            }
        }
        break;
    }
    Ok(chain.pop().filter(|last| last != source))
}

/// The ID with which a `keep` entry marks a subscription as taken over. Its codec tells it from captures and groups.
#[must_use]
pub fn subscription_mark(link: &str) -> Cid {
    Cid::of(Codec::Raw, source_key(link).as_bytes())
}

/// Applies the marks in a `keep` entry of this node. The index would be too late, because the request that follows the mark
/// starts a listing at once.
pub(crate) fn apply_marks(
    store: &Store,
    group: &GroupId,
    ids: &[Cid],
    batch: &mut Batch,
) -> Result<(), StoreError> {
    for mark in ids.iter().filter(|id| id.codec() == Codec::Raw) {
        let key = rows::taken_subscription_key(group, mark);
        if store.get_after(batch, &TAKEN_SUBSCRIPTIONS, &key)?.is_none() {
            batch.put(&TAKEN_SUBSCRIPTIONS, &key, &true);
        }
    }
    Ok(())
}

/// Whether this node requested a link in a group only because it took over the subscription.
pub fn is_taken_subscription(store: &Store, group: &GroupId, link: &str) -> Result<bool, StoreError> {
    Ok(store
        .get(&TAKEN_SUBSCRIPTIONS, &rows::taken_subscription_key(group, &subscription_mark(link)))?
        .is_some())
}

/// The time of the latest entry that another node has written as a member of a group.
pub fn last_activity(
    feeds: &Feeds,
    catalogue: &Catalogue,
    group: &GroupId,
) -> Result<Option<Timestamp>, StoreError> {
    let Some(view) = catalogue.groups().get(group) else { return Ok(None) };
    let mut latest = None;
    for (feed, head) in feeds.remote_heads(group)? {
        if feed.node == catalogue.me() || view.group.role(&feed.node) == Some(Role::Follower) {
            continue;
        }
        let blocks = catalogue.store.get(&ENTRIES, &entry_key(&feed, head.seq))?;
        let written = blocks.and_then(|blocks| verified_entry(&blocks.entry)).map(|entry| entry.at);
        // One wrong clock must not make a group look active for years.
        latest = latest.max(written.filter(|at| at.ms_since(clock::now()) < DAY_MS));
    }
    Ok(latest)
}
