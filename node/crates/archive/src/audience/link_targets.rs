//! The links to which short links have led. A group gets these instead, because a short link can name the person who shared it.

use horahora_storage::db::{Store, StoreError, Table};
use horahora_system::secrets::has_secret;

/// Under [`PREFIX`] and the short link.
const TARGETS: Table<String> = Table::named("meta");
const PREFIX: &[u8] = b"local/link_target/";

/// Stores the result of reading a link. The target of a secret link is secret too, although it may not look so.
pub(crate) fn record(store: &Store, link: &str, target: Option<&String>) -> Result<(), StoreError> {
    match target.filter(|_| !has_secret(link)) {
        Some(target) => store.put(&TARGETS, &key(link), target),
        None if resolved(store, link)? != link => store.remove(&TARGETS, &key(link)),
        None => Ok(()),
    }
}

/// The standard link to which a link has led, or else the link itself.
///
/// # Errors
/// If the database fails.
pub fn resolved(store: &Store, link: &str) -> Result<String, StoreError> {
    Ok(store.get(&TARGETS, &key(link))?.unwrap_or_else(|| link.to_owned()))
}

fn key(link: &str) -> Vec<u8> {
    [PREFIX, link.as_bytes()].concat()
}
