//! Whether the other members of a group may use this node's accounts on sites.

use horahora_protocol::group::GroupId;
use horahora_storage::db::{Batch, StoreError, Table};

use super::catalogue::Catalogue;

/// Under the group's ID. Groups that an earlier version created or joined have no row.
const LENT: Table<bool> = Table::named("lent_cookies");

/// Whether this node lends its cookies to a group. Without a choice, only a private group gets them.
pub fn is_lent(catalogue: &Catalogue, group: &GroupId) -> Result<bool, StoreError> {
    let groups = catalogue.groups();
    let Some(view) = groups.get(group).filter(|view| groups.takes_part(view)) else { return Ok(false) };
    Ok(catalogue.store.get(&LENT, &group.to_bytes())?.unwrap_or(!view.group.public))
}

/// Adds the choice for a group to the batch.
pub fn set(group: &GroupId, is_lent: bool, batch: &mut Batch) {
    batch.put(&LENT, &group.to_bytes(), &is_lent);
}
