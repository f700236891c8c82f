//! The part of encrypted copies in a handover. A keeper cannot read its copies, so each owner decides whether it still needs them.

use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use horahora_ledger::reuse::Freshness;
use horahora_protocol::{
    NodeId,
    encrypted::{
        message::{Refusal, Request, Response},
        padded,
    },
    group::GroupId,
};
use horahora_replication::handover::{EncryptedNeeds, Membership};
use horahora_system::tasks::spawn_blocking;
use tokio::time::timeout;

use crate::{EncryptedCopies, keeper::OwnerRelation, owner::Amount};

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

impl EncryptedNeeds for EncryptedCopies {
    fn waiting_for(&self, (group, node): Membership) -> BoxFuture<'_, Vec<(NodeId, u64)>> {
        Box::pin(async move {
            let me = self.deps.catalogue.me();
            let mut waiting = Vec::new();
            if node == me {
                let mut own = 0;
                for (keeper, _) in self.deps.catalogue.encrypted.keepers() {
                    if is_last_group(self, &group, &keeper) {
                        own += unrestored(self, &keeper).await;
                    }
                }
                waiting.push((me, own));
                waiting.extend(ask_owners(self, &group).await);
            } else if is_last_group(self, &group, &node) {
                waiting.push((me, needed(self, &node).await.0));
            }
            waiting.retain(|(_, videos)| *videos > 0);
            waiting
        })
    }
}

/// The response to a keeper that wants to leave.
pub(crate) async fn answer(copies: &EncryptedCopies, keeper: &NodeId) -> Response {
    if !copies.deps.catalogue.groups().is_fellow(keeper) {
        return Response::Refused(Refusal::NotMember);
    }
    let (objects, bytes) = needed(copies, keeper).await;
    // The keeper knows only padded sizes.
    Response::Needed { objects, bytes: if bytes == 0 { 0 } else { padded(bytes) } }
}

/// Number of the videos for which this node needs a keeper, and the size of those that move to other friends. Without another
/// friend who has space, a longer wait protects no video that this node stores.
async fn needed(copies: &EncryptedCopies, keeper: &NodeId) -> (u64, u64) {
    if !copies.deps.catalogue.encrypted.has_any_at(keeper) {
        return (0, 0);
    }
    let owner = &copies.owner;
    let moving = if owner.has_room_elsewhere(keeper) { owner.only_at(keeper) } else { Amount::default() };
    (moving.videos.max(unrestored(copies, keeper).await), moving.bytes)
}

/// Number of the videos that this node must still fetch from a keeper. A failed count keeps the keeper.
async fn unrestored(copies: &EncryptedCopies, keeper: &NodeId) -> u64 {
    if !copies.deps.catalogue.encrypted.has_any_at(keeper) {
        return 0;
    }
    // The videos are unknown until their records have arrived.
    let me = copies.deps.catalogue.me();
    if copies.restore.summaries().iter().any(|summary| summary.owner == me && summary.is_searching) {
        return 1;
    }
    let safety = copies.deps.safety.clone();
    // The keeper deletes its copies after this answer, so an old count is not enough.
    match spawn_blocking(move || safety.summary_with(Freshness::Current)).await {
        Ok(Ok(summary)) => summary.only_encrypted_at.get(keeper).copied().unwrap_or(0),
        _ => 1,
    }
}

/// The owners that lose this node as a keeper, each with the copies that it needs. One that does not respond needs all.
async fn ask_owners(copies: &EncryptedCopies, group: &GroupId) -> Vec<(NodeId, u64)> {
    let mut owners = copies.keeper.owners();
    owners.retain(|kept| {
        kept.objects > 0
            && kept.standing == OwnerRelation::Member
            && is_last_group(copies, group, &kept.owner)
    });
    let requests: Vec<_> = owners.iter().map(|kept| ask(copies, kept.owner, kept.objects)).collect();
    join_all(requests).await
}

async fn ask(copies: &EncryptedCopies, owner: NodeId, stored: u64) -> (NodeId, u64) {
    match timeout(RESPONSE_TIMEOUT, copies.deps.net.ask_encrypted(&owner, &Request::Needed)).await {
        Ok(Ok(Response::Needed { objects, .. })) => (owner, objects.min(stored)),
        _ => (owner, stored),
    }
}

/// Whether this is the only private group that this node shares with another one.
fn is_last_group(copies: &EncryptedCopies, group: &GroupId, node: &NodeId) -> bool {
    let groups = copies.deps.catalogue.groups();
    let mut shared = groups.all();
    shared.retain(|view| !view.group.public && groups.takes_part(view) && view.group.counts(node));
    shared.iter().map(|view| view.id).eq([*group])
}
