//! Notices for a node whose admission to a private group is void. It may not read the feeds that show this.
//!
//! Members may never have received that admission, and then cannot tell the node from an outsider. The refused node therefore
//! sends the entry that admitted it. It gets the signed entries that make this one void, and computes the result itself.

use horahora_protocol::{
    Cid, NodeId, codec,
    entry::Body,
    feed::FeedId,
    group::{Fact, GroupId, Place, Role},
    message::EntryBlocks,
};
use horahora_storage::{
    db::StoreError,
    tables::{ENTRIES, entry_key},
};

use super::{Feeds, removals::NOTICE_BYTES, verified_entry};
use crate::groups::{View, feed_of, place};

/// Maximum number of notices at once. A ticket for a whole community has about this many admissions.
const MAX_NOTICES: usize = 32;

/// An encoded entry with its body.
type Notice = Vec<u8>;

/// A notice with valid signatures.
struct SignedFact {
    place: Place,
    fact: Fact,
    blocks: EntryBlocks,
}

/// The entries that admitted this node, for a member that refuses it. Empty unless it has a role in this private group.
pub fn own_admissions(feeds: &Feeds, group: &GroupId) -> Result<Vec<Notice>, StoreError> {
    let me = feeds.me();
    let Some(view) = private_view(feeds, group) else { return Ok(Vec::new()) };
    notices_of(feeds, &view, |_, fact| matches!(fact, Fact::Admit { node, .. } if *node == me))
}

/// If a notice is a void admission, returns the admitted node and the notices for it.
pub fn causes(
    feeds: &Feeds,
    group: &GroupId,
    notice: &[u8],
) -> Result<Option<(NodeId, Vec<Notice>)>, StoreError> {
    let Some((view, SignedFact { place, fact, .. })) = private_view(feeds, group).zip(read(group, notice))
    else {
        return Ok(None);
    };
    let Fact::Admit { node, invite, .. } = fact else { return Ok(None) };
    let is_known =
        |node: &NodeId| view.group.members.contains_key(node) || view.group.gone.contains_key(node);
    if !is_known(&place.node) || is_known(&node) || view.fold_with(place, fact).role(&node).is_some() {
        return Ok(None);
    }
    // A former member can sign admissions for keys of its own, so these get only the decisions about that member.
    let is_by_member = view.group.members.contains_key(&place.node);
    let notices = notices_of(feeds, &view, |written, fact| {
        can_void(&view, (&place.node, &invite), written, fact)
            && match fact {
                Fact::Policy { number, .. } => is_by_member && *number == view.group.policy,
                Fact::Admit { node, .. } => is_by_member && view.used(&invite, node).1,
                _ => true,
            }
    })?;
    Ok(Some((node, notices)))
}

/// Applies a notice that can make this node's admission void. Returns whether the membership has ended.
pub fn accept(feeds: &Feeds, group: &GroupId, notice: &[u8]) -> Result<bool, StoreError> {
    let Some((view, SignedFact { place: written, fact, blocks })) =
        private_view(feeds, group).zip(read(group, notice))
    else {
        return Ok(false);
    };
    let me = feeds.me();
    let is_cause = view.facts().iter().any(|(place, known)| {
        matches!(known, Fact::Admit { node, invite, .. } if *node == me && can_void(&view, (&place.node, invite), &written, &fact))
    });
    if is_cause && !view.facts().contains_key(&written) {
        feeds.remember(std::iter::once(&blocks))?;
        feeds.moved.send_replace(());
    }
    Ok(feeds.groups.role(group).is_none())
}

/// Whether a fact takes a right from the member that admitted a node, or uses the same ticket.
fn can_void(view: &View, (admitter, ticket): (&NodeId, &Cid), written: &Place, fact: &Fact) -> bool {
    match fact {
        Fact::Rule { node, role, .. } => {
            node == admitter && *role < Some(Role::Admin) && view.group.is_from_admin(written)
        }
        Fact::Policy { members_invite, .. } => !members_invite && view.group.is_from_admin(written),
        Fact::Admit { invite, .. } => {
            invite == ticket && view.group.limit(&feed_at(view, written)).allows(written.seq)
        }
        Fact::Rules { .. } | Fact::Key(_) | Fact::Leave | Fact::Charter(_) | Fact::Succession(_) => false,
    }
}

fn private_view(feeds: &Feeds, group: &GroupId) -> Option<std::sync::Arc<View>> {
    feeds.groups.get(group).filter(|view| !view.group.public && view.group.role(&feeds.me()).is_some())
}

fn notices_of(
    feeds: &Feeds,
    view: &View,
    is_wanted: impl Fn(&Place, &Fact) -> bool,
) -> Result<Vec<Notice>, StoreError> {
    let mut notices = Vec::new();
    for (place, _) in
        view.facts().iter().rev().filter(|(place, fact)| is_wanted(place, fact)).take(MAX_NOTICES)
    {
        let blocks = feeds.store.get(&ENTRIES, &entry_key(&feed_at(view, place), place.seq))?;
        notices.extend(blocks.map(|blocks| codec::encode(&blocks)));
    }
    Ok(notices)
}

fn feed_at(view: &View, place: &Place) -> FeedId {
    FeedId { group: view.id, node: place.node, incarnation: place.incarnation }
}

/// Decodes a notice, and checks its signatures.
fn read(group: &GroupId, notice: &[u8]) -> Option<SignedFact> {
    let blocks = codec::decode::<EntryBlocks>(notice, NOTICE_BYTES).ok()?;
    let entry = verified_entry(&blocks.entry).filter(|entry| entry.group == *group)?;
    let body = blocks.body.as_ref().filter(|body| entry.body.matches(body))?;
    let Ok(Body::Group(record)) = Body::decode(&entry.kind, body) else { return None };
    Some(SignedFact {
        place: place(&feed_of(&entry), entry.seq),
        fact: Fact::of(group, &record.change)?,
        blocks,
    })
}
