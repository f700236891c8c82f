//! Publishes the charter of a group, and records the entries whose effect depends on it.

use horahora_protocol::{
    Cid, NodeId, Timestamp, Verified,
    charter::{Charter, Clause},
    entry::{Body, Entry, kind_of},
    group::{GroupId, Role},
    limits,
    message::EntryBlocks,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::ENTRIES,
};
use horahora_system::{boxed, clock};

use crate::{
    apply::request_owners,
    feeds::{Feeds, MembershipError, membership, verified_entry},
    group_measures,
    groups::{Groups, View},
};

/// Has a row under [`INDEXED_KEY`] once the entries that earlier versions stored were read. No group has this ID.
const INDEXED: Table<bool> = Table::named("request_authors");
const INDEXED_KEY: &[u8] = b"indexed";
const RECORDED_KINDS: [&str; 4] = [Body::CHARTER, "measure", "request", "request-change"];

/// Sets whether the admins govern a group. When they begin, only they may invite.
///
/// # Errors
/// When this node is not an admin of the group, or the disk fails.
#[boxed]
pub async fn set_governed(feeds: &Feeds, view: &View, admins_decide: bool) -> Result<(), MembershipError> {
    if view.group.role(&feeds.me()) != Some(Role::Admin) {
        return Err(MembershipError::NotAllowed("only an admin can change the rules of the group"));
    }
    if view.group.is_governed() == admins_decide {
        return Ok(());
    }
    if admins_decide && view.group.members_invite {
        membership::set_policy(feeds, &view.id, false).await?;
    }
    let mut heads = feeds.remote_heads(&view.id)?;
    // The entries of an admin count anyway.
    heads.retain(|(feed, _)| view.group.role(&feed.node) != Some(Role::Admin));
    let last = heads.iter().take(limits::FEEDS).map(|(feed, head)| (feed.node, feed.incarnation, head.seq));
    let number = view.group.charter_number().saturating_add(1);
    publish(feeds, &view.id, Clause::Govern { number, admins_decide, last: last.collect() }).await
}

/// Revokes a ticket on all members.
///
/// # Errors
/// When this node is neither an admin of the group nor the ticket's issuer, or the disk fails.
#[boxed]
pub async fn revoke(feeds: &Feeds, view: &View, invite: Cid, issuer: &NodeId) -> Result<(), MembershipError> {
    if *issuer != feeds.me() && view.group.role(&feeds.me()) != Some(Role::Admin) {
        return Err(MembershipError::NotAllowed("only an admin can revoke the ticket of another member"));
    }
    if view.group.is_revoked(&invite, issuer) {
        return Ok(());
    }
    publish(feeds, &view.id, Clause::Revoke { invite }).await
}

async fn publish(feeds: &Feeds, group: &GroupId, clause: Clause) -> Result<(), MembershipError> {
    feeds.publish(&[*group], Body::Charter(Charter { v: 1, clause }), |_, _| ()).await?;
    Ok(())
}

/// Records an entry whatever its writer's role is, because the role or the charter may arrive later.
pub(crate) fn record(entry: &Verified<Entry>, body: &Body, at: Timestamp, batch: &mut Batch) {
    match body {
        Body::Measure(measure) => group_measures::record(entry, measure, batch),
        Body::Request(request) => request_owners::record_request(entry, request, batch),
        Body::RequestChange(change) => request_owners::record_change(entry, change, at, batch),
        _ => {}
    }
}

/// Removes the records of a group.
pub(crate) fn forget(store: &Store, group: &GroupId, batch: &mut Batch) -> Result<(), StoreError> {
    group_measures::forget(store, group, batch)?;
    request_owners::forget(store, group, batch)
}

/// Records the entries that an earlier version stored, once per database. Returns whether it read them now.
pub(crate) fn index_stored_entries(store: &Store) -> Result<bool, StoreError> {
    if store.get(&INDEXED, INDEXED_KEY)?.is_some() {
        return Ok(false);
    }
    for page in store.pages(&ENTRIES, b"", limits::BATCH_ENTRIES) {
        // A damaged entry must not prevent the start. The next start tries again.
        let Ok(page) = page else { return Ok(true) };
        let mut batch = Batch::default();
        for (_, EntryBlocks { entry, body }) in page {
            if kind_of(&entry).is_some_and(|kind| RECORDED_KINDS.contains(&kind.as_str()))
                && let Some((entry, block)) = verified_entry(&entry).zip(body)
                && let Ok(body) = Body::decode(&entry.kind, &block)
            {
                Groups::note(&entry, &body, &block, &mut batch);
                record(&entry, &body, entry.at.min(clock::now()), &mut batch);
            }
        }
        store.write(batch)?;
    }
    store.put(&INDEXED, INDEXED_KEY, &true)?;
    Ok(true)
}
