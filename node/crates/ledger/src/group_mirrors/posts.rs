//! The comments and danmaku of users that come along with a mirrored video. The member that made the copy repeats their signed
//! entries in the mirroring group, which shows them only while it has that copy.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{
    Cid, NodeId, VideoId,
    community::{PostContent, UserPost},
    entry::{Body, kind_of},
    group::GroupId,
    group_mirror::{GroupMirror, MirrorChange, decode_post},
    message::EntryBlocks,
};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{Block, ENTRIES, Gone, POST_KEYS, POSTS, PostRow},
};

use super::rows::{self, ADOPTIONS, AdoptionRow, COPIED_POSTS, CopiedPost, POST_ENTRIES};
use crate::{
    apply::comments::{self, Source},
    catalogue::Catalogue,
};

/// The entries that the maker of a copy still has to write about the posts on its video. With `may_add`, they include new posts.
pub fn due(
    catalogue: &Catalogue,
    copy: &AdoptionRow,
    video: &VideoId,
    may_add: bool,
) -> Result<Vec<MirrorChange>, StoreError> {
    let (store, capture, mut due) = (&catalogue.store, copy.adoption.capture, Vec::new());
    let Some(source) = copy.adoption.terms.map(|terms| terms.source) else { return Ok(due) };
    let prefix = rows::post_entries_prefix(&source, video);
    for (_, (post, Block(entry_key))) in store.scan(&POST_ENTRIES, &prefix, None, usize::MAX)? {
        let Some(row) = post_row(store, &post)? else { continue };
        let copied =
            store.get(&COPIED_POSTS, &rows::copied_post_key(video, &post, &copy.group, &copy.author))?;
        let is_missing = copied.map_or(!row.groups.contains(&copy.group), |copied| copied.capture != capture);
        match &row.gone {
            Some(gone) if copied.is_some_and(|copied| !copied.is_gone) => {
                let reason = match gone {
                    Gone::Erased => None,
                    Gone::Removed(reason) => Some(reason.clone()),
                };
                due.push(MirrorChange::PostGone { video: video.clone(), post, reason });
            }
            None if may_add && is_missing && is_shown(catalogue, &source, &row) => {
                let signed = store.get(&ENTRIES, &entry_key)?.and_then(said_entry);
                if let Some(EntryBlocks { entry, body: Some(body) }) = signed
                    && decode_post(&entry, &body).and_then(|(_, said)| subject(&said))
                        == Some((row.video, post))
                {
                    due.push(MirrorChange::Post { capture, entry, body });
                }
            }
            Some(_) | None => {}
        }
    }
    Ok(due)
}

/// Removes from the posts on a video those groups that have lost the copy with which the post came.
pub fn leave_with_copies(
    catalogue: &Catalogue,
    video: &VideoId,
    posts: &mut [PostRow],
) -> Result<(), StoreError> {
    let (mut left, mut staying, mut captures) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
    for (_, copied) in
        catalogue.store.scan(&COPIED_POSTS, &rows::copied_posts_prefix(video), None, usize::MAX)?
    {
        let row = match captures.remove(&copied.capture) {
            Some(row) => row,
            None => catalogue.captures.row(&copied.capture)?,
        };
        let stays = row.as_ref().is_some_and(|row| row.video == *video && row.groups.contains(&copied.group));
        if stays { &mut staying } else { &mut left }.insert((copied.post, copied.group));
        captures.insert(copied.capture, row);
    }
    left.retain(|one| !staying.contains(one));
    for post in posts {
        post.groups.retain(|group| !left.contains(&(post.id, *group)));
    }
    Ok(())
}

/// Shows a post again that only a mirror has removed, if this node is a member of the post's own group and not of that mirror.
/// The stored row stays the same on all nodes.
pub fn ignore_removals_of_mirrors(
    store: &Store,
    row: &mut PostRow,
    is_member: impl Fn(&GroupId) -> bool,
) -> Result<(), StoreError> {
    if !matches!(row.gone, Some(Gone::Removed(_))) {
        return Ok(());
    }
    let (mut deciding, mut is_in_source) = (Vec::new(), false);
    for group in &row.groups {
        let prefix = rows::copied_post_prefix(&row.video, &row.id, group);
        let is_copy = !store.scan(&COPIED_POSTS, &prefix, None, 1)?.is_empty();
        is_in_source |= !is_copy && is_member(group);
        if !is_copy || is_member(group) {
            deciding.push(*group);
        }
    }
    if is_in_source && deciding.len() < row.groups.len() {
        let without_mirrors = PostRow { groups: deciding, ..row.clone() };
        row.gone = comments::why_gone(store, &Batch::default(), &without_mirrors)?;
        // Otherwise a viewer who sees only the mirror would read the post.
        if row.gone.is_none() {
            row.groups = without_mirrors.groups;
        }
    }
    Ok(())
}

/// Records which stored entry of a group has a post, so that mirrors of the group can copy it.
pub(super) fn note_entry(group: &GroupId, post: &UserPost, entry_key: &[u8], batch: &mut Batch) {
    if let Some((video, id)) = subject(post) {
        let key = [rows::post_entries_prefix(group, &video), id.to_bytes()].concat();
        batch.put(&POST_ENTRIES, &key, &(id, Block(entry_key.to_vec())));
    }
}

/// Adds a post that `writer` has copied to `group`, and returns it with its video. Only the maker of the mirrored capture may do that.
pub(super) fn add(
    store: &Store,
    (group, writer): (GroupId, NodeId),
    capture: Cid,
    (entry, body): (&[u8], &[u8]),
    batch: &mut Batch,
) -> Result<Option<(VideoId, UserPost)>, StoreError> {
    let copy = store.get_after(batch, &ADOPTIONS, &rows::adoption_key(&capture, &writer))?;
    let is_maker = copy.is_some_and(|copy| copy.group == group && copy.adoption.terms.is_some());
    let signed = decode_post(entry, body).filter(|(entry, _)| is_maker && entry.group != group);
    let Some((entry, said)) = signed else { return Ok(None) };
    let Some((video, post)) = subject(&said) else { return Ok(None) };
    let source = Source { group, node: entry.node, admin: false };
    if comments::apply_post(store, source, &Body::Said(said.clone()), batch)?.is_empty() {
        return Ok(None);
    }
    let copied = CopiedPost { post, group, capture, is_gone: false };
    batch.put(&COPIED_POSTS, &rows::copied_post_key(&video, &post, &group, &writer), &copied);
    Ok(Some((video, said)))
}

/// Hides a post that `writer` has copied to `group`.
pub(super) fn hide(
    store: &Store,
    (group, writer): (GroupId, NodeId),
    (video, post): (&VideoId, &Cid),
    reason: Option<String>,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let key = rows::copied_post_key(video, post, &group, &writer);
    let Some(copied) = store.get_after(batch, &COPIED_POSTS, &key)? else { return Ok(()) };
    batch.put(&COPIED_POSTS, &key, &CopiedPost { is_gone: true, ..copied });
    let source = Source { group, node: writer, admin: false };
    comments::hide_in_group(store, source, post, reason.map_or(Gone::Erased, Gone::Removed), batch)
}

/// The video and the ID of a comment or danmaku with a valid signature.
fn subject(post: &UserPost) -> Option<(VideoId, Cid)> {
    let act = post.act.clone().verify().ok()?;
    let is_text = matches!(act.what, PostContent::Comment { .. } | PostContent::Danmaku { .. });
    is_text.then(|| (act.video.clone(), act.block().0))
}

fn is_shown(catalogue: &Catalogue, group: &GroupId, row: &PostRow) -> bool {
    row.groups.contains(group)
        && row.what.talk().is_none_or(|feature| catalogue.groups().lets_talk(group, feature))
        && catalogue.measures().of_post(row).is_none()
}

/// The author's entry, which a mirror has inside an entry of its own.
fn said_entry(blocks: EntryBlocks) -> Option<EntryBlocks> {
    match Body::decode(&kind_of(&blocks.entry)?, blocks.body.as_ref()?).ok()? {
        Body::Mirror(GroupMirror { change: MirrorChange::Post { entry, body, .. }, .. }) => {
            Some(EntryBlocks { entry, body: Some(body) })
        }
        _ => Some(blocks),
    }
}

pub(crate) fn post_row(store: &Store, post: &Cid) -> Result<Option<PostRow>, StoreError> {
    store.get(&POST_KEYS, &post.to_bytes())?.map_or(Ok(None), |Block(key)| store.get(&POSTS, &key))
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, NodeKey, Timestamp};
    use horahora_storage::tables::{ERASED, erased_key};

    use super::*;

    #[test]
    fn removal_by_a_mirror_does_not_bind_the_members_of_its_source() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let [source, mirror, post, capture] =
            ["source", "mirror", "post", "capture"].map(|name| Cid::of(Codec::DagCbor, name.as_bytes()));
        let (node, gone) = (NodeKey::from_secret(&[1; 32]).node_id(), Gone::Removed("spam".to_owned()));
        let row = PostRow {
            id: post,
            who: node,
            name: "ada".to_owned(),
            home: node,
            at: Timestamp(1),
            video: "niconico:sm9".parse().unwrap(),
            what: PostContent::Comment { text: "first".to_owned(), reply_to: None },
            groups: vec![source, mirror],
            gone: Some(gone.clone()),
        };
        let copied = CopiedPost { post, group: mirror, capture, is_gone: false };
        store.put(&COPIED_POSTS, &rows::copied_post_key(&row.video, &post, &mirror, &node), &copied).unwrap();
        let remove =
            |group: GroupId| store.put(&ERASED, &erased_key(&post, &group.to_bytes()), &gone).unwrap();
        let is_shown_in = |joined: &[GroupId]| {
            let mut read = row.clone();
            ignore_removals_of_mirrors(&store, &mut read, |group| joined.contains(group)).unwrap();
            read.gone.is_none()
        };

        remove(mirror);
        assert!(is_shown_in(&[source]));
        assert!(!is_shown_in(&[mirror]) && !is_shown_in(&[source, mirror]) && !is_shown_in(&[]));
        remove(source);
        assert!(!is_shown_in(&[source]));
    }
}
