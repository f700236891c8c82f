//! Listings and changes that arrive before their request, because they are in the feed of another member.

use horahora_protocol::{
    Cid, Verified,
    entry::{Body, Entry},
    message::EntryBlocks,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Block, ENTRIES, REQUEST_KEYS, entry_key},
};

use super::requests::find_after;
use crate::{
    catalogue::{Catalogue, Transaction},
    feeds::verified_entry,
    groups::feed_of,
};

/// Key prefix of the requests that have arrived, and whose early entries are not all applied. The value is the request's ID.
const UNFINISHED: &[u8] = b"unfinished/";
/// Maximum number of entries in one step. Most fill the transaction sooner.
const PAGE: usize = 100;

/// Records an entry that refers to an unknown request.
pub(super) fn keep(entry: &Verified<Entry>, body: &Body, request: &Cid, batch: &mut Batch) {
    // Changes and the ends of listings are applied first. Otherwise a removed request would start downloads, and a finished
    // listing would be repeated.
    let is_inner_part = matches!(body, Body::Listing(listing) if !listing.last);
    let place = entry_key(&feed_of(entry), entry.seq);
    let key = [prefix(request), vec![u8::from(is_inner_part)], place.clone()].concat();
    batch.put(&REQUEST_KEYS, &key, &Block(place));
}

/// Applies the early entries of a request until the transaction is full. [`apply_next`] continues with the others.
pub(super) fn apply(catalogue: &Catalogue, request: &Cid, tx: &mut Transaction) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let is_known = find_after(store, tx, request)?.is_some();
    let page = if is_known { store.scan(&REQUEST_KEYS, &prefix(request), None, PAGE)? } else { Vec::new() };
    let mut has_more = page.len() == PAGE;
    for (number, (key, Block(place))) in page.into_iter().enumerate() {
        if number > 0 && tx.is_full() {
            has_more = true;
            break;
        }
        if let Some(EntryBlocks { entry, body: Some(body) }) = store.get(&ENTRIES, &place)?
            && let Some(entry) = verified_entry(&entry)
            && let Ok(body) = Body::decode(&entry.kind, &body)
            && let Some(view) = catalogue.groups.get(&entry.group)
        {
            catalogue.apply(&view, &entry, &body, tx)?;
        }
        tx.remove(&REQUEST_KEYS, &key);
    }
    let marker = [UNFINISHED, &request.to_bytes()].concat();
    if has_more {
        tx.put(&REQUEST_KEYS, &marker, &Block(request.to_bytes()));
    } else {
        tx.remove(&REQUEST_KEYS, &marker);
    }
    Ok(())
}

/// Applies the next early entries of a long request. Returns false if there are none. Their records are removed together
/// with their effects, so a crash loses nothing.
pub fn apply_next(catalogue: &Catalogue) -> Result<bool, StoreError> {
    let Some((marker, Block(id))) = catalogue.store.scan(&REQUEST_KEYS, UNFINISHED, None, 1)?.pop() else {
        return Ok(false);
    };
    let mut tx = Transaction::begin(&catalogue.store);
    match Cid::from_bytes(&id) {
        Ok(request) => apply(catalogue, &request, &mut tx)?,
        Err(_) => tx.remove(&REQUEST_KEYS, &marker),
    }
    tx.commit()?;
    Ok(true)
}

fn prefix(request: &Cid) -> Vec<u8> {
    [b"early/".as_slice(), &request.to_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use horahora_protocol::entry::{Listed, Listing, Request};
    use horahora_storage::{blobs::Blobs, db::Store};
    use horahora_system::{clock, identity};
    use serde_bytes::ByteBuf;

    use super::*;
    use crate::{apply::requests::find, feeds::Feeds};

    #[tokio::test]
    async fn a_long_listing_before_its_request_is_applied_in_steps() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&dir.path().join("db")).unwrap();
        let blobs = Blobs::open(&dir.path().join("blobs")).unwrap();
        let key = Arc::new(identity::load_or_create(&dir.path().join("identity.key")).unwrap());
        let catalogue = Catalogue::open(store.clone(), blobs, &key).await.unwrap();
        let group = Feeds::open(key.clone(), catalogue.clone(), "n").await.unwrap().home();
        let view = catalogue.groups.get(&group).unwrap();
        let sign = |incarnation: u64, kind: &str, body: &Body| {
            let (node, at, kind, body) = (key.node_id(), clock::now(), kind.to_owned(), body.block().0);
            key.sign(Entry { v: 1, group, node, incarnation, seq: 0, previous: None, at, kind, body })
        };
        let receive = |entry: &Verified<Entry>, body: &Body| {
            let mut tx = Transaction::begin(&store);
            catalogue.apply(&view, entry, body, &mut tx).unwrap();
            let blocks = EntryBlocks {
                entry: ByteBuf::from(entry.block().1),
                body: Some(ByteBuf::from(body.block().1)),
            };
            tx.put(&ENTRIES, &entry_key(&feed_of(entry), entry.seq), &blocks);
            tx.commit().unwrap();
        };
        let body = Body::Request(Request { v: 1, url: "https://a.example/list".to_owned(), follow: false });
        let entry = sign(1, "request", &body);
        let request = entry.block().0;
        for part in 0..110 {
            let listed = |number: u64| Listed {
                video: format!("example:{part}-{number}").parse().unwrap(),
                url: "https://a.example/video".to_owned(),
                title: None,
                about: None,
            };
            let items = (0..20).map(listed).collect();
            let listing =
                Body::Listing(Listing { v: 1, request, n: 0, title: None, items, last: part == 109 });
            receive(&sign(part + 2, "listing", &listing), &listing);
        }
        receive(&entry, &body);
        let row = || find(&store, &request).unwrap().unwrap().1;
        assert!(row().count < 1_100 && row().next_at.0 > 0, "the end of the listing comes first");
        while apply_next(&catalogue).unwrap() {}
        assert_eq!(row().count, 2_200);
    }
}
