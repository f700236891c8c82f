//! Applies comments, danmaku, votes and view counts of all nodes. The resulting rows do not depend on the order of
//! arrival.

use horahora_protocol::{
    Cid, NodeId, Verified, VideoId,
    community::{Act, PostContent, Removal, UserPost, Views, Vote},
    entry::Body,
    group::GroupId,
};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{
        Block, ERASED, Gone, POST_KEYS, POSTS, PostRow, TALLIES, Tally, VOTES, VoteRow, erased_key, post_key,
        vote_key,
    },
};
use horahora_system::clock;

/// Origin of an entry.
#[derive(Debug, Clone, Copy)]
pub struct Source {
    pub group: GroupId,
    /// Node that wrote the entry.
    pub node: NodeId,
    /// Whether the node is an admin of the group.
    pub admin: bool,
}

/// Adds the effects of a member's entry to the batch. Returns the videos that changed.
pub fn apply_post(
    store: &Store,
    source: Source,
    body: &Body,
    batch: &mut Batch,
) -> Result<Vec<VideoId>, StoreError> {
    let mut entry = ApplyEntry { store, source, batch };
    match body {
        Body::Said(said) => entry.said(said),
        Body::Removal(removal) => entry.removal(removal),
        Body::Views(views) => entry.views(views),
        _ => Ok(Vec::new()),
    }
}

/// Removes the effects of an entry that no longer counts. The caller applies the other entries of its kind again.
pub(crate) fn undo_post(
    store: &Store,
    source: Source,
    body: &Body,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let mut entry = ApplyEntry { store, source, batch };
    match body {
        Body::Said(post) => {
            let Some(act) = post.act.clone().verify().ok().filter(|act| act.home == source.node) else {
                return Ok(());
            };
            match &act.what {
                PostContent::Comment { .. } | PostContent::Danmaku { .. } => entry.forget(&act.block().0),
                PostContent::Vote(_) => entry.set_vote(&act, None),
                PostContent::Erase { target } => entry.restore(target, act.who.public_key()),
            }
        }
        Body::Removal(Removal { target, .. }) => {
            entry.restore(target, source.node.public_key())?;
            entry.restore(target, &source.group.to_bytes())
        }
        Body::Views(views) => views.videos.iter().try_for_each(|(video, _)| {
            entry.tally(video, |tally| tally.views.retain(|(node, _)| *node != source.node))
        }),
        _ => Ok(()),
    }
}

/// Takes a comment or danmaku out of the source's group.
pub(crate) fn forget_post(
    store: &Store,
    source: Source,
    post: &Cid,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    ApplyEntry { store, source, batch }.forget(post)
}

/// Hides a post as an admin of the entry's group would.
pub(crate) fn hide_in_group(
    store: &Store,
    source: Source,
    post: &Cid,
    gone: Gone,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    ApplyEntry { store, source, batch }.erase(post, &source.group.to_bytes(), gone).map(drop)
}

/// Reason for hiding an act, if someone with the right to do so removed it, even before it arrived. The author
/// comes first, then a moderator of their node, then the admins of its groups.
pub(crate) fn why_gone(store: &Store, batch: &Batch, row: &PostRow) -> Result<Option<Gone>, StoreError> {
    let by = |by: &[u8]| store.get_after(batch, &ERASED, &erased_key(&row.id, by));
    for one in [row.who.public_key(), row.home.public_key()] {
        if let Some(gone) = by(one)? {
            return Ok(Some(gone));
        }
    }
    let admins = row.groups.iter().map(|group| by(&group.to_bytes())).collect::<Result<Vec<_>, _>>()?;
    Ok(admins.into_iter().flatten().min())
}

struct ApplyEntry<'a> {
    store: &'a Store,
    source: Source,
    batch: &'a mut Batch,
}

impl ApplyEntry<'_> {
    fn said(&mut self, post: &UserPost) -> Result<Vec<VideoId>, StoreError> {
        let Ok(act) = post.act.clone().verify() else {
            tracing::warn!(node = %self.source.node, "ignored a comment or vote with an invalid signature");
            return Ok(Vec::new());
        };
        if act.home != self.source.node {
            tracing::warn!(node = %self.source.node, "ignored a comment or vote of another node's user");
            return Ok(Vec::new());
        }
        match &act.what {
            PostContent::Comment { .. } | PostContent::Danmaku { .. } => {}
            PostContent::Vote(vote) => return self.vote(&act, *vote),
            PostContent::Erase { target } => {
                return self.erase(target, act.who.public_key(), Gone::Erased);
            }
        }
        let id = act.block().0;
        if let Some((key, mut row)) = self.row(&id)? {
            // The act was also published in another group.
            if !row.groups.contains(&self.source.group) {
                row.groups.push(self.source.group);
                self.settle(&key, &mut row)?;
            }
            return Ok(vec![row.video]);
        }
        self.add(id, &act, &post.name)
    }

    fn add(&mut self, id: Cid, act: &Verified<Act>, name: &str) -> Result<Vec<VideoId>, StoreError> {
        let at = act.at;
        let mut row = PostRow {
            id,
            who: act.who,
            name: name.to_owned(),
            home: self.source.node,
            at,
            video: act.video.clone(),
            groups: vec![self.source.group],
            gone: None,
            what: act.what.clone(),
        };
        row.gone = why_gone(self.store, self.batch, &row)?;
        let key = match &row.what {
            PostContent::Danmaku { at_ms, .. } => post_key(&row.video, 1, *at_ms, &id),
            PostContent::Comment { .. } | PostContent::Vote(_) | PostContent::Erase { .. } => {
                post_key(&row.video, 0, u64::MAX - at.min(clock::now()).0, &id)
            }
        };
        if row.gone.is_none() {
            self.tally(&row.video, |tally| shown(tally, &row.what, true))?;
        }
        self.batch.put(&POSTS, &key, &row);
        self.batch.put(&POST_KEYS, &id.to_bytes(), &Block(key));
        Ok(vec![row.video])
    }

    fn vote(&mut self, act: &Act, vote: Vote) -> Result<Vec<VideoId>, StoreError> {
        let key = vote_key(&act.video, &act.who);
        // Use the signed time, so that a wrong clock has the same effect on all nodes.
        let at = act.at;
        let known: Option<VoteRow> = self.store.get_after(self.batch, &VOTES, &key)?;
        // If two votes have the same time, the greater value wins on all nodes.
        if known.is_some_and(|known| (known.at, known.vote as u8) >= (at, vote as u8)) {
            return Ok(Vec::new());
        }
        self.set_vote(act, Some(VoteRow { at, vote }))?;
        Ok(vec![act.video.clone()])
    }

    fn set_vote(&mut self, act: &Act, new: Option<VoteRow>) -> Result<(), StoreError> {
        let key = vote_key(&act.video, &act.who);
        let known: Option<VoteRow> = self.store.get_after(self.batch, &VOTES, &key)?;
        match &new {
            Some(row) => self.batch.put(&VOTES, &key, row),
            None => self.batch.remove(&VOTES, &key),
        }
        self.tally(&act.video, |tally| {
            for (row, more) in [(known, false), (new, true)] {
                match row.map(|row| row.vote) {
                    Some(Vote::Up) => add(&mut tally.up, more),
                    Some(Vote::Down) => add(&mut tally.down, more),
                    Some(Vote::None) | None => {}
                }
            }
        })
    }

    fn removal(&mut self, removal: &Removal) -> Result<Vec<VideoId>, StoreError> {
        let (node, gone) = (self.source.node, Gone::Removed(removal.reason.clone()));
        let changed = self.erase(&removal.target, node.public_key(), gone.clone())?;
        if !self.source.admin {
            return Ok(changed);
        }
        // An admin of one group cannot remove comments in another.
        let group = self.source.group.to_bytes();
        self.erase(&removal.target, &group, gone)
    }

    /// Hides an act for `by`: the key of a user or node, or the id of a group for its admins.
    fn erase(&mut self, target: &Cid, by: &[u8], gone: Gone) -> Result<Vec<VideoId>, StoreError> {
        let key = erased_key(target, by);
        let known: Option<Gone> = self.store.get_after(self.batch, &ERASED, &key)?;
        // If there are several reasons, all nodes show the same one.
        let gone = known.map_or(gone.clone(), |known| known.min(gone));
        self.batch.put(&ERASED, &key, &gone);
        let Some((key, mut row)) = self.row(target)? else { return Ok(Vec::new()) };
        self.settle(&key, &mut row)?;
        Ok(vec![row.video])
    }

    fn restore(&mut self, target: &Cid, by: &[u8]) -> Result<(), StoreError> {
        self.batch.remove(&ERASED, &erased_key(target, by));
        self.row(target)?.map_or(Ok(()), |(key, mut row)| self.settle(&key, &mut row))
    }

    fn forget(&mut self, id: &Cid) -> Result<(), StoreError> {
        let Some((key, mut row)) = self.row(id)? else { return Ok(()) };
        row.groups.retain(|group| *group != self.source.group);
        if !row.groups.is_empty() {
            return self.settle(&key, &mut row);
        }
        self.batch.remove(&POSTS, &key);
        self.batch.remove(&POST_KEYS, &id.to_bytes());
        if row.gone.is_none() {
            self.tally(&row.video, |tally| shown(tally, &row.what, false))
        } else {
            Ok(())
        }
    }

    /// Updates a row according to all removals received so far.
    fn settle(&mut self, key: &[u8], row: &mut PostRow) -> Result<(), StoreError> {
        let was_shown = row.gone.is_none();
        row.gone = why_gone(self.store, self.batch, row)?;
        if was_shown != row.gone.is_none() {
            self.tally(&row.video, |tally| shown(tally, &row.what, !was_shown))?;
        }
        self.batch.put(&POSTS, key, row);
        Ok(())
    }

    fn views(&mut self, views: &Views) -> Result<Vec<VideoId>, StoreError> {
        let node = self.source.node;
        for (video, count) in &views.videos {
            self.tally(video, |tally| _ = tally.count(node, *count))?;
        }
        Ok(views.videos.iter().map(|(video, _)| video.clone()).collect())
    }

    fn row(&self, act: &Cid) -> Result<Option<(Vec<u8>, PostRow)>, StoreError> {
        let key: Option<Block> = self.store.get_after(self.batch, &POST_KEYS, &act.to_bytes())?;
        let Some(Block(key)) = key else { return Ok(None) };
        Ok(self.store.get_after(self.batch, &POSTS, &key)?.map(|row| (key, row)))
    }

    fn tally(&mut self, video: &VideoId, change: impl FnOnce(&mut Tally)) -> Result<(), StoreError> {
        let key = video.as_str().as_bytes();
        let mut tally: Tally = self.store.get_after(self.batch, &TALLIES, key)?.unwrap_or_default();
        change(&mut tally);
        self.batch.put(&TALLIES, key, &tally);
        Ok(())
    }
}

fn shown(tally: &mut Tally, what: &PostContent, more: bool) {
    match what {
        PostContent::Comment { .. } => add(&mut tally.comments, more),
        PostContent::Danmaku { .. } => add(&mut tally.danmaku, more),
        PostContent::Vote(_) | PostContent::Erase { .. } => {}
    }
}

fn add(number: &mut u64, more: bool) {
    *number = if more { *number + 1 } else { number.saturating_sub(1) };
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, NodeKey, Timestamp, community::Place};

    use super::*;

    fn key(number: u8) -> NodeKey {
        NodeKey::from_secret(&[number; 32])
    }

    fn video() -> VideoId {
        "niconico:sm9".parse().unwrap()
    }

    fn said(user: u8, at: u64, what: PostContent) -> (Cid, Body) {
        let act = Act {
            v: 1,
            who: key(user).node_id(),
            home: key(7).node_id(),
            at: Timestamp(at),
            video: video(),
            what,
        };
        let act = key(user).sign(act);
        (act.block().0, Body::Said(UserPost { v: 1, name: "p".to_owned(), act: act.into_signed() }))
    }

    fn comment(text: &str) -> PostContent {
        PostContent::Comment { text: text.to_owned(), reply_to: None }
    }

    fn from(node: u8, admin: bool) -> Source {
        Source { group: Cid::of(Codec::DagCbor, b"group"), node: key(node).node_id(), admin }
    }

    /// Source that is an admin of another group.
    fn elsewhere(node: u8) -> Source {
        Source { group: Cid::of(Codec::DagCbor, b"another"), ..from(node, true) }
    }

    /// Applies entries in this order. Returns the counters and the visible texts.
    fn after(entries: &[(Source, &Body)]) -> (Tally, Vec<String>) {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        for (source, body) in entries {
            let mut batch = Batch::default();
            apply_post(&store, *source, body, &mut batch).unwrap();
            store.write(batch).unwrap();
        }
        let rows = store.scan(&POSTS, b"", None, usize::MAX).unwrap().into_iter().map(|(_, row)| row);
        let texts = rows.filter(|row| row.gone.is_none()).map(|row| match row.what {
            PostContent::Comment { text, .. } | PostContent::Danmaku { text, .. } => text,
            PostContent::Vote(_) | PostContent::Erase { .. } => String::new(),
        });
        (store.get(&TALLIES, video().as_str().as_bytes()).unwrap().unwrap_or_default(), texts.collect())
    }

    #[test]
    fn the_order_of_arrival_makes_no_difference() {
        let (first, one) = said(1, 1, comment("one"));
        let (_, two) = said(2, 2, comment("two"));
        let danmaku =
            PostContent::Danmaku { at_ms: 5, text: "888".to_owned(), colour: 0, place: Place::Scroll };
        let (third, three) = said(1, 3, danmaku);
        let votes =
            [(1, 4, Vote::Up), (1, 5, Vote::Down), (2, 4, Vote::Up), (2, 6, Vote::None), (3, 1, Vote::Up)];
        let votes: Vec<_> =
            votes.into_iter().map(|(who, at, vote)| said(who, at, PostContent::Vote(vote)).1).collect();
        let erase = said(1, 9, PostContent::Erase { target: first }).1;
        let removal = Body::Removal(Removal { v: 1, target: third, reason: "spam".to_owned() });
        let views = [(7, 3), (7, 5), (8, 2)].map(|(node, count)| {
            (from(node, false), Body::Views(Views { v: 1, videos: vec![(video(), count)] }))
        });
        let (home, admin) = (from(7, false), from(8, true));
        let mut all =
            vec![(home, &one), (home, &two), (home, &three), (home, &erase), (admin, &removal), (home, &one)];
        all.extend(votes.iter().map(|vote| (home, vote)));
        all.extend(views.iter().map(|(source, body)| (*source, body)));
        for turn in 0..all.len() {
            all.rotate_left(1);
            let (tally, texts) = after(&all);
            assert_eq!(texts, ["two"], "turn {turn}");
            assert_eq!(
                (tally.up, tally.down, tally.comments, tally.danmaku, tally.viewed()),
                (1, 1, 1, 0, 7),
                "turn {turn}"
            );
        }
    }

    #[test]
    fn a_group_admin_hides_comments_of_its_group_in_any_order_of_arrival() {
        let (first, one) = said(1, 1, comment("one"));
        let removal = Body::Removal(Removal { v: 1, target: first, reason: "spam".to_owned() });
        let there = Source { admin: false, ..elsewhere(7) };
        let mut all = [(from(7, false), &one), (there, &one), (elsewhere(8), &removal)];
        for _ in 0..all.len() {
            all.rotate_left(1);
            let (tally, texts) = after(&all);
            assert_eq!((texts.len(), tally.comments), (0, 0));
        }
    }

    #[test]
    fn only_authors_and_moderators_can_remove_comments() {
        let (first, one) = said(1, 1, comment("one"));
        let by_another = said(2, 9, PostContent::Erase { target: first }).1;
        let removal = Body::Removal(Removal { v: 1, target: first, reason: "spam".to_owned() });
        let (home, other, admin) = (from(7, false), from(8, false), from(9, true));
        for (source, body, shown) in [
            (home, &by_another, 1),
            (other, &removal, 1),
            (elsewhere(8), &removal, 1),
            (home, &removal, 0),
            (admin, &removal, 0),
        ] {
            for order in [[(home, &one), (source, body)], [(source, body), (home, &one)]] {
                assert_eq!(after(&order).1.len(), shown, "{source:?}");
            }
        }
    }
}
