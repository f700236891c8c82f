//! Writes entries again whose content would otherwise never reach later members.
//!
//! - An own entry about several videos is withheld as a whole once one of them is withdrawn. Its other subjects are repeated with
//!   the same time, so that the repetition overrides nothing.
//! - The deletion of a post on a withdrawn video is withheld too. It is repeated as a removal, which names no video.
//! - Members withhold an own entry about a withdrawn video from this node too, so a restore would lack it. It is repeated in the local
//!   group, whose entries are in the log of decisions.
//! - A removal can cut off a take-back that this node has applied already. It cannot be undone, so it is forwarded.

use std::collections::{BTreeMap, BTreeSet};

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
/// The kinds of entries that can need a repetition in their group, and those of the repetitions.
const KINDS: [&str; 6] = ["verdict", "listing", "tags", "views", "said", "removal"];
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
    for (at, body) in search(feeds, group, missing_in_local_group).await? {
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
    let mut captures = BTreeMap::new();
    for stored in stored_entries::read(store, copies_key(group, me), None, &is_wanted) {
        let StoredEntry { id, entry, body } = stored?;
        let repeated = match &body {
            _ if !withdrawn.is_about(&id, &body)? => None,
            // The entry would bring a capture into the local group that is only in others.
            Body::Capture(one) => {
                let row = catalogue.captures.row(&one.capture)?.filter(|row| row.groups.contains(&local));
                captures.extend(row.map(|row| (one.capture, row.revisions)));
                None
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
    if due.is_empty() && captures.is_empty() {
        return Ok(due);
    }
    let mut written = BTreeSet::new();
    for stored in stored_entries::read(store, copies_key(&local, me), None, &is_wanted) {
        let StoredEntry { entry, body, .. } = stored?;
        written.insert(entry.body);
        // The last entry names the current revision, so no earlier revision may follow this one.
        if let Body::Capture(one) = body
            && let Some(revisions) = captures.get_mut(&one.capture)
            && let Some(index) = revisions.iter().position(|revision| *revision == one.manifest)
        {
            revisions.drain(..index);
        }
    }
    let mut all = entries_of_revisions(catalogue, &captures)?;
    all.extend(due);
    all.retain(|(_, body)| written.insert(body.block().0));
    Ok(all)
}

/// The own entries that published these revisions of captures, oldest revision first. They can be in any group, because a
/// group lacks the revisions from before a video was shared with it.
fn entries_of_revisions(catalogue: &Catalogue, captures: &BTreeMap<Cid, Vec<Cid>>) -> Repetitions {
    let local = catalogue.groups().local();
    let is_capture = |entry: &Entry| entry.kind == "capture";
    let mut found = BTreeMap::<Cid, Vec<_>>::new();
    for view in catalogue.groups().all().into_iter().filter(|view| view.id != local) {
        let feeds = copies_key(&view.id, &catalogue.me());
        for stored in stored_entries::read(&catalogue.store, feeds, None, &is_capture) {
            let StoredEntry { entry, body, .. } = stored?;
            if let Body::Capture(one) = &body
                && captures.contains_key(&one.capture)
            {
                found.entry(one.manifest).or_default().push((entry.at, body));
            }
        }
    }
    let mut all = Vec::new();
    for revisions in captures.values() {
        // Without the current revision, a restore would show an earlier one.
        if revisions.last().is_some_and(|current| found.contains_key(current)) {
            all.extend(revisions.iter().filter_map(|revision| found.remove(revision)).flatten());
        }
    }
    Ok(all)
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
    use horahora_protocol::{
        NodeKey,
        community::{Act, PostContent, UserPost},
        withdrawal::Withdrawal,
    };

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

    /// Creates a private group with which the test's video may be shared.
    async fn sharing_group(feeds: &Feeds, name: &str) -> GroupId {
        let group = membership::create(feeds, name, true, 0).await.unwrap();
        let video = capture("first").video;
        let mut batch = Batch::default();
        let mut facts: Facts = audiences::get(&feeds.store, &batch, &video).unwrap().unwrap_or_default();
        facts.actions.push((group, Action::Sharing));
        audiences::put(&video, &facts, &mut batch);
        feeds.store.write(batch).unwrap();
        group
    }

    async fn withdraw(feeds: &Feeds, group: GroupId) {
        let withdrawal = Withdrawal { v: 1, captures: vec![cid("capture")], requests: Vec::new() };
        publish(feeds, group, Body::Withdrawal(withdrawal)).await;
    }

    fn revisions_in(feeds: &Feeds, group: GroupId) -> Vec<Cid> {
        let mut revisions = Vec::new();
        for stored in stored_entries::read(&feeds.store, copies_key(&group, &feeds.me()), None, &|_| true) {
            if let Body::Capture(one) = stored.unwrap().body {
                revisions.push(one.manifest);
            }
        }
        revisions
    }

    /// Publishes a post of a user on the test's video.
    async fn post(feeds: &Feeds, group: GroupId, user: u8, what: PostContent) -> Cid {
        let key = NodeKey::from_secret(&[user; 32]);
        let video = capture("first").video;
        let act = key.sign(Act { v: 1, who: key.node_id(), home: feeds.me(), at: clock::now(), video, what });
        let id = act.block().0;
        let body = Body::Said(UserPost { v: 1, name: "ada".to_owned(), act: act.into_signed() });
        feeds.publish(&[group], body, |_, _| ()).await.unwrap();
        id
    }

    #[tokio::test]
    async fn deletions_of_comments_reach_the_group_once_despite_a_withdrawal() {
        let dir = tempfile::tempdir().unwrap();
        let feeds = feeds(dir.path()).await;
        let group = sharing_group(&feeds, "Family").await;
        publish(&feeds, group, Body::Capture(capture("first"))).await;
        let comment = |text: &str| PostContent::Comment { text: text.to_owned(), reply_to: None };
        let before = post(&feeds, group, 101, comment("before")).await;
        let after = post(&feeds, group, 101, comment("after")).await;
        let kept = post(&feeds, group, 101, comment("kept")).await;

        // A member that is offline now gets this deletion without its body too.
        post(&feeds, group, 101, PostContent::Erase { target: before }).await;
        post(&feeds, group, 102, PostContent::Erase { target: kept }).await;
        withdraw(&feeds, group).await;
        write_due(&feeds).await.unwrap();
        post(&feeds, group, 101, PostContent::Erase { target: after }).await;
        write_due(&feeds).await.unwrap();

        let mut removed = Vec::new();
        for stored in stored_entries::read(&feeds.store, copies_key(&group, &feeds.me()), None, &|_| true) {
            if let Body::Removal(removal) = stored.unwrap().body {
                removed.push(removal.target);
            }
        }
        assert_eq!(removed, [before, after]);
    }

    #[tokio::test]
    async fn a_revision_right_after_a_withdrawal_follows_the_earlier_ones_in_the_local_group() {
        let dir = tempfile::tempdir().unwrap();
        let feeds = feeds(dir.path()).await;
        let group = sharing_group(&feeds, "Family").await;
        let local = membership::local_group(&feeds).await.unwrap();

        publish(&feeds, group, Body::Capture(capture("first"))).await;
        publish(&feeds, group, Body::Capture(capture("second"))).await;
        withdraw(&feeds, group).await;
        publish(&feeds, local, Body::Capture(capture("third"))).await;
        write_due(&feeds).await.unwrap();

        assert_eq!(revisions_in(&feeds, local), ["first", "second", "third"].map(cid));
    }

    #[tokio::test]
    async fn the_revisions_in_all_groups_are_repeated_in_order_whichever_group_comes_first() {
        let dir = tempfile::tempdir().unwrap();
        let feeds = feeds(dir.path()).await;
        let early = sharing_group(&feeds, "Family").await;
        let late = sharing_group(&feeds, "Friends").await;
        let local = membership::local_group(&feeds).await.unwrap();
        let [first, second, third] = ["first", "second", "third"].map(|name| Body::Capture(capture(name)));

        publish(&feeds, early, first).await;
        for body in [second, third] {
            publish(&feeds, early, body.clone()).await;
            publish(&feeds, late, body).await;
        }
        withdraw(&feeds, early).await;
        withdraw(&feeds, late).await;
        repeat_in_local_group(&feeds, late).await.unwrap();
        write_due(&feeds).await.unwrap();

        assert_eq!(revisions_in(&feeds, local), ["first", "second", "third"].map(cid));
    }
}
