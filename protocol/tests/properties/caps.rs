//! All limits in `limits` are exact to the byte.

use horahora_protocol::{
    VideoId,
    codec::{self, CodecError},
    entry::{Body, BodyError, Entry, Profile, Request},
    feed::{Feed, FeedError},
    group::{Genesis, GenesisError},
    limits,
    manifest::{Blob, Manifest, ManifestError},
};
use serde::{Serialize, de::DeserializeOwned};

use crate::values;

#[test]
fn size_limits_of_blocks_are_exact() {
    holds(limits::ENTRY_BYTES, |pad| {
        let kind = values::entry_sample().kind + &pad;
        values::key().sign(Entry { kind, ..values::entry_sample() }).into_signed()
    });
    holds(limits::GENESIS_BYTES, |name| {
        values::key().sign(Genesis { name, ..values::genesis_sample() }).into_signed()
    });
    holds(limits::BODY_BYTES, |url| Request { url, ..values::request_sample() });
    holds(limits::MANIFEST_BYTES, |description| {
        let mut manifest = values::manifest_sample();
        manifest.meta.description = description;
        manifest
    });
}

#[test]
fn the_size_of_a_block_is_checked_before_decoding() {
    let too_large = |error: &CodecError, cap: usize| {
        assert!(matches!(error, CodecError::TooLarge { bytes, cap: c } if *bytes == cap + 1 && *c == cap));
    };
    let mut feed = Feed::new(values::feed_id(), None);
    match feed.accept(&vec![0xff; limits::ENTRY_BYTES + 1]) {
        Err(FeedError::Codec(error)) => too_large(&error, limits::ENTRY_BYTES),
        other => panic!("{other:?}"),
    }
    match Manifest::decode(&vec![0xff; limits::MANIFEST_BYTES + 1]) {
        Err(ManifestError::Codec(error)) => too_large(&error, limits::MANIFEST_BYTES),
        other => panic!("{other:?}"),
    }
    match Genesis::decode(&vec![0xff; limits::GENESIS_BYTES + 1]) {
        Err(GenesisError::Codec(error)) => too_large(&error, limits::GENESIS_BYTES),
        other => panic!("{other:?}"),
    }
    for kind in ["profile", "request", "capture", "group"] {
        match Body::decode(kind, &vec![0xff; limits::BODY_BYTES + 1]) {
            Err(BodyError::Codec(error)) => too_large(&error, limits::BODY_BYTES),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn the_length_limits_of_video_ids_are_exact() {
    let (site, id) = ("s".repeat(limits::EXTRACTOR_BYTES), "é".repeat(limits::SITE_ID_BYTES / 2));
    assert!(VideoId::new(&site, &id).is_ok());
    assert!(VideoId::new(&format!("{site}s"), &id).is_err());
    assert!(VideoId::new(&site, &format!("{id}i")).is_err());
    assert!(format!("{site}s:{id}").parse::<VideoId>().is_err());
}

#[test]
fn the_length_limit_of_kinds_is_exact() {
    let accept = |kind: String| {
        let entry = values::key().sign(Entry { kind, ..values::entry_sample() });
        Feed::new(values::feed_id(), None).accept(&entry.block().1)
    };
    assert!(accept("k".repeat(limits::KIND_BYTES)).is_ok());
    assert!(matches!(accept("k".repeat(limits::KIND_BYTES + 1)), Err(FeedError::Field("kind"))));
    assert!(matches!(accept(String::new()), Err(FeedError::Field("kind"))));
}

#[test]
fn the_size_limit_of_blobs_is_exact() {
    let of = |bytes| {
        let mut manifest = values::manifest_sample();
        let rendition = &mut manifest.renditions[0];
        rendition.bytes = rendition.bytes - rendition.init.bytes + bytes;
        rendition.init.bytes = bytes;
        Manifest::decode(&codec::encode(&manifest))
    };
    assert!(of(limits::BLOB_BYTES as u64).is_ok());
    assert!(of(limits::BLOB_BYTES as u64 + 1).is_err());
}

#[test]
fn the_size_limit_of_chunks_is_exact() {
    let of = |bytes| {
        let mut manifest = values::manifest_sample();
        manifest.original[0].chunks = vec![Blob { cid: values::raw("chunk"), bytes }];
        manifest.original[0].bytes = bytes;
        Manifest::decode(&codec::encode(&manifest))
    };
    assert!(of(limits::CHUNK_BYTES as u64).is_ok());
    assert!(of(limits::CHUNK_BYTES as u64 + 1).is_err(), "a chunk larger than CHUNK_BYTES was accepted");
}

#[test]
fn the_length_limit_of_urls_is_exact() {
    let of = |url| Body::decode("request", &codec::encode(&Request { url, ..values::request_sample() }));
    assert!(of("u".repeat(limits::URL_BYTES)).is_ok());
    assert!(of("u".repeat(limits::URL_BYTES + 1)).is_err(), "a URL longer than URL_BYTES was accepted");
}

#[test]
fn the_length_limit_of_names_is_exact() {
    let of = |name| Body::decode("profile", &codec::encode(&Profile { name, ..values::profile_sample() }));
    assert!(of("n".repeat(limits::NAME_BYTES)).is_ok());
    assert!(of("n".repeat(limits::NAME_BYTES + 1)).is_err(), "a name longer than NAME_BYTES was accepted");
}

#[test]
fn the_limits_of_a_genesis_are_exact() {
    let of = |v, name: usize, nonce: usize| {
        let (name, nonce) = ("n".repeat(name), vec![9; nonce]);
        let genesis = Genesis { v, name, nonce, ..values::genesis_sample() };
        Genesis::decode(&values::key().sign(genesis).block().1)
    };
    let max = limits::NAME_BYTES;
    assert!(of(1, max, 32).is_ok());
    assert!(of(1, 0, 0).is_ok());
    assert!(matches!(of(1, max + 1, 0), Err(GenesisError::Field("name or nonce"))));
    assert!(matches!(of(1, 0, 33), Err(GenesisError::Field("name or nonce"))));
    assert!(matches!(of(0, 0, 0), Err(GenesisError::Field("version"))));
    assert!(matches!(of(2, 0, 0), Err(GenesisError::Field("version"))));
}

/// Checks that a block of `cap` bytes is accepted and one with a byte more is not.
fn holds<T: Serialize + DeserializeOwned>(cap: usize, of: impl Fn(String) -> T) {
    let [full, over] = filled(cap, |length| codec::encode(&of("x".repeat(length))));
    assert!(codec::decode::<T>(&full, cap).is_ok());
    assert!(matches!(codec::decode::<T>(&over, cap), Err(CodecError::TooLarge { .. })));
}

/// Calls `of` with the right padding to get one block of exactly `cap` bytes and one with a byte more.
pub(crate) fn filled(cap: usize, of: impl Fn(usize) -> Vec<u8>) -> [Vec<u8>; 2] {
    let mut length = cap / 2;
    length += cap - of(length).len();
    // So close to the limit, the size of the length field no longer changes.
    length += cap - of(length).len().min(cap);
    let [full, over] = [of(length), of(length + 1)];
    assert_eq!((full.len(), over.len()), (cap, cap + 1));
    [full, over]
}
