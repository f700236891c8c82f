//! The first bytes of the address of each blob that a capture links. A deletion reads only the manifests that may link its blobs.
//!
//! A row states facts about manifests, which never change, so it cannot become wrong. A manifest that no row covers must be read.

use std::collections::BTreeSet;

use horahora_protocol::{Cid, manifest::Manifest};
use horahora_storage::db::{Batch, Store, StoreError, Table, if_readable};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

/// By capture.
const CAPTURE_BLOBS: Table<CaptureBlobs> = Table::named("capture_blobs");

/// The start of an address. Two videos with a thousand blobs each have an equal one by chance in 1 of 4,000 cases.
pub type Prefix = [u8; 4];

#[must_use]
pub fn prefix(cid: &Cid) -> Prefix {
    std::array::from_fn(|at| cid.hash()[at])
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct CaptureBlobs {
    revisions: Vec<Cid>,
    /// The prefixes of all links of these revisions, in order.
    prefixes: ByteBuf,
}

impl CaptureBlobs {
    /// `capture` is the key of the capture's own row.
    pub fn of(store: &Store, capture: &[u8]) -> Result<Self, StoreError> {
        Ok(if_readable(store.get(&CAPTURE_BLOBS, capture))?.unwrap_or_default())
    }

    /// Whether a revision is known to link no blob with a wanted prefix.
    #[must_use]
    pub fn rules_out(&self, revision: &Cid, is_wanted: impl Fn(&Prefix) -> bool) -> bool {
        let known: &[Prefix] = self.prefixes.as_chunks().0;
        self.revisions.contains(revision) && !known.iter().any(is_wanted)
    }

    /// Adds a revision, unless the row covers it.
    pub fn add(&mut self, capture: &[u8], revision: Cid, manifest: &Manifest, batch: &mut Batch) {
        if self.revisions.contains(&revision) {
            return;
        }
        let links = manifest.blobs().into_iter().map(|blob| blob.cid).chain(manifest.adopted);
        let mut all: BTreeSet<Prefix> = links.map(|cid| prefix(&cid)).collect();
        all.extend(self.prefixes.as_chunks::<4>().0);
        self.prefixes = ByteBuf::from(all.into_iter().flatten().collect::<Vec<u8>>());
        self.revisions.push(revision);
        batch.put(&CAPTURE_BLOBS, capture, &*self);
    }

    pub(crate) fn forget(capture: &[u8], batch: &mut Batch) {
        batch.remove(&CAPTURE_BLOBS, capture);
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{
        Codec, VideoId,
        manifest::{Blob, File},
    };

    use super::*;

    #[test]
    fn only_a_covered_revision_without_the_blob_is_ruled_out() {
        let [poster, other] = [b"a", b"b"].map(|bytes| Cid::of(Codec::Raw, bytes));
        let [capture, first, second, adopted] =
            [b"c", b"d", b"e", b"f"].map(|bytes| Cid::of(Codec::DagCbor, bytes));
        let chunks = vec![Blob { cid: poster, bytes: 1 }];
        let file =
            File { name: "poster.jpg".to_owned(), media_type: "image/jpeg".to_owned(), bytes: 1, chunks };
        let empty = || Manifest::new(capture, VideoId::generic("video"));
        let (mut row, mut batch) = (CaptureBlobs::default(), Batch::default());
        let ruled_out = |row: &CaptureBlobs, revision: &Cid| {
            [poster, adopted, other].map(|cid| row.rules_out(revision, |known| *known == prefix(&cid)))
        };
        row.add(b"key", first, &Manifest { poster: Some(file), ..empty() }, &mut batch);
        assert_eq!(
            [&first, &second].map(|revision| ruled_out(&row, revision)),
            [[false, true, true], [false; 3]]
        );
        row.add(b"key", second, &Manifest { adopted: Some(adopted), ..empty() }, &mut batch);
        assert_eq!(ruled_out(&row, &first), [false, false, true]);
    }
}
