//! Whether the other members of a group may use this node's accounts on sites.

use horahora_protocol::group::GroupId;
use horahora_storage::db::{Batch, StoreError, Table};

use super::catalogue::Catalogue;

/// Under the group's ID.
const LENT: Table<bool> = Table::named("lent_cookies");

/// Whether this node lends its cookies to a group. Only a choice lends them.
pub fn is_lent(catalogue: &Catalogue, group: &GroupId) -> Result<bool, StoreError> {
    let groups = catalogue.groups();
    Ok(groups.get(group).is_some_and(|view| groups.takes_part(&view))
        && catalogue.store.get(&LENT, &group.to_bytes())? == Some(true))
}

/// Adds the choice for a group to the batch.
pub fn set(group: &GroupId, is_lent: bool, batch: &mut Batch) {
    batch.put(&LENT, &group.to_bytes(), &is_lent);
}
