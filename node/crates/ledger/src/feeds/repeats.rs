//! Writes entries again whose content would otherwise never reach later members.
//!
//! - An own entry about several videos is withheld as a whole once one of them is withdrawn. Its other subjects are repeated with
//!   the same time, so that the repetition overrides nothing.
//! - Members withhold an own entry about a withdrawn video from this node too, so a restore would lack it. It is repeated in the local
//!   group, whose entries are in the log of decisions.
//! - A removal can cut off a take-back that this node has applied already. It cannot be undone, so it is forwarded.

use std::collections::BTreeSet;

use horahora_protocol::{
    Cid, Codec, NodeId, Timestamp, VideoId,
    entry::{Body, Entry},
    feed::FeedId,
    group::{GroupId, Role},
    group_mirror::MirrorChange,
    message::EntryBlocks,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{ENTRIES, copies_key, entry_key},
};
use horahora_system::{boxed, clock, tasks::spawn_blocking};

use super::{Feeds, FeedsError, membership};
use crate::{
    catalogue::Catalogue,
    permits::Permit,
    stored_entries::{self, StoredEntry},
    withdrawals::Withdrawn,
};

/// A random number under [`WITHHELD_PREFIX`]` ‖ group`, while own entries may need a repetition.
const WITHHELD: Table<u64> = Table::named("counted_feeds");
const WITHHELD_PREFIX: &[u8] = b"withheld/";
/// The take-backs to forward, under [`CUT_OFF_PREFIX`]` ‖ group ‖ address`.
const CUT_OFF: Table<EntryBlocks> = Table::named("counted_feeds");
const CUT_OFF_PREFIX: &[u8] = b"cut-off/";
/// The kinds of entries that can name several videos.
const KINDS: [&str; 4] = ["verdict", "listing", "tags", "views"];
/// The kinds of entries about a video that no other decision has.
const LOCAL_KINDS: [&str; 5] = ["capture", "origin", "views", "said", "mirror"];

/// Keeps writing the entries that become due.
#[boxed]
pub async fn follow(feeds: Feeds) {
    let mut moved = feeds.moved();
    if let Err(error) = note_earlier(&feeds).await {
        tracing::error!("could not look for withdrawn videos: {error}");
    }
    loop {
        if let Err(error) = write_due(&feeds).await {
            tracing::error!("could not repeat entries for later members of a group: {error}");
        }
        if moved.changed().await.is_err() {
            return;
        }
    }
}

/// Releases have withdrawn videos without repeating their entries in the local group.
async fn note_earlier(feeds: &Feeds) -> Result<(), StoreError> {
    let mut batch = Batch::default();
    for group in feeds.writable().await {
        note_withdrawal(&feeds.store, &group, &feeds.me(), &mut batch)?;
    }
    feeds.store.write(batch)
}

/// Whether entries about a withdrawn video may still lack their repetition.
pub fn is_due(catalogue: &Catalogue) -> Result<bool, StoreError> {
    for view in catalogue.groups().all() {
        if view.group.role(&catalogue.me()) >= Some(Role::Member)
            && catalogue.store.get(&WITHHELD, &key(WITHHELD_PREFIX, &view.id))?.is_some()
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Writes the entries that are due in the groups of which this node is a member.
#[boxed]
pub(crate) async fn write_due(feeds: &Feeds) -> Result<(), FeedsError> {
    let store = &feeds.store;
    for group in feeds.writable().await {
        for (key, EntryBlocks { entry, body }) in
            store.scan(&CUT_OFF, &key(CUT_OFF_PREFIX, &group), None, usize::MAX)?
        {
            let forward = MirrorChange::Forward { entry, body: body.unwrap_or_default() };
            feeds.publish(&[group], forward.into(), |_, tx| tx.remove(&CUT_OFF, &key)).await?;
        }
        let marker = key(WITHHELD_PREFIX, &group);
        let Some(number) = store.get(&WITHHELD, &marker)? else { continue };
        for (at, body) in search(feeds, group, missing_repetitions).await? {
            feeds.write(Permit::to_repeat(group, body), Some(at), |_, _| ()).await?;
        }
        repeat_in_local_group(feeds, group).await?;
        let _changing = store.changing();
        if store.get(&WITHHELD, &marker)? == Some(number) {
            store.remove(&WITHHELD, &marker)?;
        }
    }
    Ok(())
}

/// Writes the repetitions that must precede a video's next revision in the local group, where the last entry names the current one.
#[boxed]
pub(super) async fn write_earlier_revisions(feeds: &Feeds, video: &VideoId) -> Result<(), FeedsError> {
    let store = &feeds.store;
    for group in feeds.writable().await {
        if store.get(&WITHHELD, &key(WITHHELD_PREFIX, &group))?.is_some()
            && Withdrawn::of(store, &group, &feeds.me()).has_video(video)?
        {
            repeat_in_local_group(feeds, group).await?;
        }
    }
    Ok(())
}

/// Records that own entries in a group may be withheld now.
pub(crate) fn note_withheld(group: &GroupId, batch: &mut Batch) {
    batch.put(&WITHHELD, &key(WITHHELD_PREFIX, group), &u64::from_le_bytes(clock::random()));
}

/// The same if this node has withdrawn anything from the group.
pub(crate) fn note_withdrawal(
    store: &Store,
    group: &GroupId,
    me: &NodeId,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    if Withdrawn::of(store, group, me).has_any()? {
        note_withheld(group, batch);
    }
    Ok(())
}

/// The same if a new own entry is withheld from the start.
pub(super) fn note_entry(
    store: &Store,
    entry: &Entry,
    body: &Body,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let withdrawn = Withdrawn::of(store, &entry.group, &entry.node);
    if KINDS.contains(&body.kind()) && withdrawn.has_any()? && withdrawn.rest_of(body)?.is_some() {
        note_withheld(&entry.group, batch);
    }
    Ok(())
}

/// Records a take-back that no entry of the group carries any longer.
pub(crate) fn note_cut_off(group: &GroupId, blocks: &EntryBlocks, batch: &mut Batch) {
    let address = Cid::of(Codec::DagCbor, &blocks.entry);
    batch.put(&CUT_OFF, &[key(CUT_OFF_PREFIX, group), address.to_bytes()].concat(), blocks);
}

/// Bodies with the times of the entries that they repeat.
type Repetitions = Result<Vec<(Timestamp, Body)>, StoreError>;

async fn search(feeds: &Feeds, group: GroupId, find: fn(&Catalogue, &GroupId) -> Repetitions) -> Repetitions {
    let catalogue = feeds.catalogue.clone();
    let found = spawn_blocking(move || find(&catalogue, &group)).await;
    found.map_err(|error| StoreError::Io(std::io::Error::other(error)))?
}

async fn repeat_in_local_group(feeds: &Feeds, group: GroupId) -> Result<(), FeedsError> {
    let _repeating = feeds.repeating.lock().await;
    let due = search(feeds, group, missing_in_local_group).await?;
    let manifest_of = |body: &Body| if let Body::Capture(one) = body { Some(one.manifest) } else { None };
    let manifests: BTreeSet<_> = due.iter().filter_map(|(_, body)| manifest_of(body)).collect();
    for (at, body) in due {
        // A release may have written the current revision to the local group already. No earlier one may follow it.
        if let Body::Capture(one) = &body
            && !feeds
                .catalogue
                .captures
                .revisions(&one.capture)?
                .last()
                .is_some_and(|last| manifests.contains(last))
        {
            continue;
        }
        let local = membership::local_group(feeds).await?;
        feeds.write(Permit::new(&feeds.catalogue, &[local], body)?, Some(at), |_, _| ()).await?;
    }
    Ok(())
}

fn missing_in_local_group(catalogue: &Catalogue, group: &GroupId) -> Repetitions {
    let store = &catalogue.store;
    let me = &catalogue.me();
    let local = catalogue.groups().local();
    let withdrawn = Withdrawn::of(store, group, me);
    let is_wanted = |entry: &Entry| LOCAL_KINDS.contains(&entry.kind.as_str());
    let mut due = Vec::new();
    for stored in stored_entries::read(store, copies_key(group, me), None, &is_wanted) {
        let StoredEntry { id, entry, body } = stored?;
        let repeated = match &body {
            _ if !withdrawn.is_about(&id, &body)? => None,
            // The entry would bring a capture into the local group that is only in others.
            Body::Capture(one) => {
                catalogue.captures.row(&one.capture)?.filter(|row| row.groups.contains(&local)).map(|_| body)
            }
            // A post keeps its group, whose rules decide who reads it.
            Body::Said(_) => {
                let feed = FeedId { group: *group, node: *me, incarnation: entry.incarnation };
                let blocks = store.get(&ENTRIES, &entry_key(&feed, entry.seq))?;
                blocks
                    .and_then(|one| Some(MirrorChange::Forward { entry: one.entry, body: one.body? }.into()))
            }
            Body::Mirror(_) => None,
            _ => Some(body),
        };
        due.extend(repeated.map(|body| (entry.at, body)));
    }
    let mut written = BTreeSet::new();
    for stored in
        stored_entries::read(store, copies_key(&local, me), None, &is_wanted).take_while(|_| !due.is_empty())
    {
        written.insert(stored?.entry.body);
    }
    due.retain(|(_, body)| written.insert(body.block().0));
    Ok(due)
}

fn missing_repetitions(catalogue: &Catalogue, group: &GroupId) -> Repetitions {
    let store = &catalogue.store;
    let me = &catalogue.me();
    let withdrawn = Withdrawn::of(store, group, me);
    let mut written = BTreeSet::new();
    let mut due = Vec::new();
    for stored in stored_entries::read(store, copies_key(group, me), None, &|entry| {
        KINDS.contains(&entry.kind.as_str())
    }) {
        let StoredEntry { entry, body, .. } = stored?;
        written.insert((entry.at, entry.body));
        due.extend(withdrawn.rest_of(&body)?.map(|rest| (entry.at, rest)));
    }
    due.retain(|(at, body)| written.insert((*at, body.block().0)));
    Ok(due)
}

fn key(prefix: &[u8], group: &GroupId) -> Vec<u8> {
    [prefix, &group.to_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::withdrawal::Withdrawal;

    use super::*;
    use crate::{
        audiences::{self, Action, Facts},
        feeds::remote::tests::{capture, cid, feeds},
    };

    async fn publish(feeds: &Feeds, group: GroupId, body: Body) {
        let view = feeds.groups.get(&group).unwrap();
        let groups = [group];
        let published = feeds.publish(&groups, body.clone(), |entry, tx| {
            feeds.catalogue.apply(&view, entry.unwrap(), &body, tx).unwrap();
        });
        published.await.unwrap();
    }

    #[tokio::test]
    async fn a_revision_right_after_a_withdrawal_follows_the_earlier_ones_in_the_local_group() {
        let dir = tempfile::tempdir().unwrap();
        let feeds = feeds(dir.path()).await;
        let group = membership::create(&feeds, "Family", true, 0).await.unwrap();
        let local = membership::local_group(&feeds).await.unwrap();
        let first = capture("first");
        let facts = Facts { actions: vec![(group, Action::Sharing)], ..Facts::default() };
        let mut batch = Batch::default();
        audiences::put(&first.video, &facts, &mut batch);
        feeds.store.write(batch).unwrap();
        let withdrawal = Withdrawal { v: 1, captures: vec![first.capture], requests: Vec::new() };

        publish(&feeds, group, Body::Capture(first)).await;
        publish(&feeds, group, Body::Capture(capture("second"))).await;
        publish(&feeds, group, Body::Withdrawal(withdrawal)).await;
        publish(&feeds, local, Body::Capture(capture("third"))).await;
        write_due(&feeds).await.unwrap();

        let mut revisions = Vec::new();
        for stored in stored_entries::read(&feeds.store, copies_key(&local, &feeds.me()), None, &|_| true) {
            if let Body::Capture(one) = stored.unwrap().body {
                revisions.push(one.manifest);
            }
        }
        assert_eq!(revisions, ["first", "second", "third"].map(cid));
    }
}
