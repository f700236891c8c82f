//! Restores this node's changes to the rules of a group, after another admin changed the rules at the same time. An entry replaces
//! all rules, and released nodes know no other form. So the admin whose entry lost publishes the merged rules.

use horahora_ledger::{
    feeds::{Feeds, MembershipError, membership},
    groups::{Groups, View},
};
use horahora_storage::db::{Store, Table};
use horahora_system::tasks::Tasks;

/// Number of this node's latest rules that were merged, under `merged_rules/ ‖ group`.
const MERGED: Table<u32> = Table::named("meta");

pub fn start(store: Store, feeds: Feeds, groups: Groups, tasks: &Tasks) {
    tasks.spawn("merge-rules", async move {
        let mut entries = feeds.moved();
        loop {
            for view in groups.all() {
                if let Err(error) = merge(&store, &feeds, &view).await {
                    tracing::warn!(group = %view.id, "could not merge two changes of the group's rules: {error}");
                }
            }
            if entries.changed().await.is_err() {
                return;
            }
        }
    });
}

async fn merge(store: &Store, feeds: &Feeds, view: &View) -> Result<(), MembershipError> {
    let Some((number, base, mine)) = view.contested_rules(&feeds.me()) else { return Ok(()) };
    let key = [b"merged_rules/".as_slice(), &view.id.to_bytes()].concat();
    if store.get(&MERGED, &key)? == Some(number) {
        return Ok(());
    }
    // Recorded first: a later decision of the other admin must never be undone by a second merge.
    store.put(&MERGED, &key, &number)?;
    let merged = view.group.rules.merged(&base, mine);
    if merged != mine.merged(&base, &view.group.rules) {
        tracing::warn!(group = %view.id, "another admin changed the same rule at the same time; that change applies");
    }
    if merged == view.group.rules { Ok(()) } else { membership::set_rules(feeds, &view.id, merged).await }
}
