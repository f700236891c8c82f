//! The stored facts from which the audience of each video follows.

use horahora_protocol::{VideoId, withdrawal::PrivateMark};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use serde::{Deserialize, Serialize};

/// Under the video's ID, or under the hash in a [`PrivateMark`] until the video's record is written again.
pub const AUDIENCES: Table<Facts> = Table::named("audiences");

/// The record of one video.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts {
    /// Whether it is an upload, a file without a public original, or not public on its site. A video that was marked private
    /// before any group had it is personal too.
    pub is_personal: bool,
    pub choice: Choice,
    /// Whether it moved from this node's own groups to another one. It still counts among this node's own videos.
    pub has_moved: bool,
    /// Whether a public group keeps it, because this node was no longer a member when a user withdrew it.
    #[serde(default)]
    pub is_in_former_group: bool,
    /// Whether this node may have downloaded it with an account. `None` if that was not recorded.
    #[serde(default)]
    pub used_account: Option<bool>,
}

/// The last decision of a user about the audience of a video.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Choice {
    /// The defaults decided.
    #[default]
    None,
    /// It was sent to a group or to the public.
    Shared,
    /// It was kept from the public together with all other videos.
    Unpublished,
    /// It was marked private.
    Private,
}

/// The record of a video as it will be once the batch is written.
pub fn get(store: &Store, batch: &Batch, video: &VideoId) -> Result<Option<Facts>, StoreError> {
    let stored = store.get_after(batch, &AUDIENCES, video.as_str().as_bytes())?;
    let mut is_marked = false;
    for key in mark_keys(video) {
        is_marked |= store.get_after(batch, &AUDIENCES, &key)?.is_some();
    }
    Ok(if is_marked { Some(marked(stored.unwrap_or_default())) } else { stored })
}

/// The videos that are marked private, or personal and not shared by choice.
pub fn unshared(store: &Store) -> Result<Vec<VideoId>, StoreError> {
    let is_unshared = |facts: &Facts| {
        facts.choice == Choice::Private || (facts.is_personal && facts.choice != Choice::Shared)
    };
    let rows = store.readable(&AUDIENCES)?.into_iter().filter(|(_, facts)| is_unshared(facts));
    Ok(rows.filter_map(|(key, _)| str::from_utf8(&key).ok()?.parse().ok()).collect())
}

/// Adds the record of a video to the batch.
pub fn put(video: &VideoId, facts: Facts, batch: &mut Batch) {
    batch.put(&AUDIENCES, video.as_str().as_bytes(), &facts);
    for key in mark_keys(video) {
        batch.remove(&AUDIENCES, &key);
    }
}

/// Adds the removal of a record to the batch, so that the video counts as new again.
pub fn remove(video: &VideoId, batch: &mut Batch) {
    batch.remove(&AUDIENCES, video.as_str().as_bytes());
}

/// Applies an entry of this node that a restored database lacks. The node may not know the video until its file is imported again.
pub(crate) fn note_mark(mark: &PrivateMark, batch: &mut Batch) {
    batch.put(&AUDIENCES, &mark.video.to_bytes(), &marked(Facts::default()));
    crate::sole_viewers::note_mark(mark, batch);
}

fn mark_keys(video: &VideoId) -> [Vec<u8>; 2] {
    [PrivateMark::of(video), PrivateMark::only_me(video)].map(|mark| mark.video.to_bytes())
}

fn marked(facts: Facts) -> Facts {
    Facts { is_personal: true, choice: Choice::Private, ..facts }
}
