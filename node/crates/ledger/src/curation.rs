//! The statements with which groups describe themselves and curate their videos. They change only what is shown and found, so no
//! verdict, filter, mirror or plan of copies may read them.
//!
//! `rows` stores every statement of a member, and `rules` decides which of them count. `curated` is the result for one group, with
//! the `classes` of equal tags and creators. `snapshot` keeps the results of all groups in memory, except those about
//! `wanted` videos. `writing` publishes statements. `tag_edits` lets a revert also undo a member's edits of tags.

use std::sync::Arc;

use horahora_protocol::group::GroupId;
use horahora_storage::db::{Changes, StoreError};

use crate::catalogue::Catalogue;

mod classes;
mod curated;
pub(crate) mod rows;
mod rules;
mod snapshot;
pub(crate) mod tag_edits;
#[cfg(test)]
mod tests;
mod wanted;
mod writing;

pub use classes::Class;
pub use curated::{Curated, Donation, List};
pub use rules::tag_key;
pub(crate) use snapshot::SnapshotCache;
pub use snapshot::{Changed, Snapshot};
pub use tag_edits::{ChangeCounts, change_counts};
pub use wanted::{Wanted, wanted, wanted_videos};
pub use writing::{has_video, inherit, last_entries, may_curate, may_name, publish};
pub(crate) use writing::{hide_taken_back, is_permitted};

/// The statements in effect in all groups. They are read again only after a change, so this is cheap.
pub fn snapshot(catalogue: &Catalogue) -> Result<Arc<Snapshot>, StoreError> {
    catalogue.curation.get(catalogue)
}

/// The statements in effect in one group. An unknown group has none.
pub fn of(catalogue: &Catalogue, group: &GroupId) -> Result<Arc<Curated>, StoreError> {
    Ok(snapshot(catalogue)?.group(group).cloned().unwrap_or_default())
}

/// Gets a mark whenever the [`snapshot`] may have changed. [`Snapshot::changes_since`] names the difference.
#[must_use]
pub fn follow(catalogue: &Catalogue) -> Changes {
    rows::follow(&catalogue.store)
}
