//! Messages decode to the same value, and only from their canonical encoding.

use std::fmt::Debug;

use horahora_protocol::{
    codec,
    entry::{self, Body},
    group::Genesis,
    growing::CaptureProgress,
    message::{Answer, Gossip, Message, Presence, Request, Response, Want},
};
use proptest::{prop_assert_eq, proptest};

use crate::{cbor, forms, said, values};

proptest! {
    #![proptest_config(values::tries(150))]

    #[test]
    fn requests_decode_to_the_same_value(request in said::request()) {
        prop_assert_eq!(Request::decode(&request.encode()).unwrap(), request);
    }

    #[test]
    fn responses_decode_to_the_same_value(response in said::response()) {
        prop_assert_eq!(Response::decode(&response.encode()).unwrap(), response);
    }

    #[test]
    fn gossip_decodes_to_the_same_value(gossip in said::gossip()) {
        prop_assert_eq!(Gossip::decode(&gossip.encode()).unwrap(), gossip);
    }

    #[test]
    fn frames_decode_to_the_same_value(want in said::want(), response in said::answer()) {
        prop_assert_eq!(Want::decode(&want.encode()).unwrap(), want);
        prop_assert_eq!(Answer::decode(&response.encode()).unwrap(), response);
    }

    #[test]
    fn signed_records_decode_to_the_same_value(
        growing in said::growing(values::key().node_id()),
        presence in said::presence(values::key().node_id()),
        genesis in values::genesis(values::key().node_id()),
    ) {
        let key = values::key();
        let (growing, presence, genesis) = (key.sign(growing), key.sign(presence), key.sign(genesis));
        prop_assert_eq!(CaptureProgress::decode(&growing.block().1).unwrap(), growing);
        prop_assert_eq!(Presence::decode(&presence.block().1).unwrap(), presence);
        prop_assert_eq!(Genesis::decode(&genesis.block().1).unwrap(), genesis);
    }

    #[test]
    fn the_address_of_a_body_is_found_in_its_entry(entry in values::entry(values::key().node_id())) {
        let body = entry.body;
        prop_assert_eq!(entry::body_of(&values::key().sign(entry).block().1), Some(body));
    }
}

#[test]
fn non_canonical_messages_are_rejected() {
    for request in said::request_samples() {
        has_one_encoding(&request.encode(), |bytes| Request::decode(bytes).ok());
    }
    for response in said::response_samples() {
        has_one_encoding(&response.encode(), |bytes| Response::decode(bytes).ok());
    }
    has_one_encoding(&said::gossip_sample().encode(), |bytes| Gossip::decode(bytes).ok());
    for want in said::want_samples() {
        has_one_encoding(&want.encode(), |bytes| Want::decode(bytes).ok());
    }
    for answer in said::answer_samples() {
        has_one_encoding(&answer.encode(), |bytes| Answer::decode(bytes).ok());
    }
}

#[test]
fn non_canonical_signed_records_are_rejected() {
    let key = values::key();
    has_one_encoding(&key.sign(said::growing_sample()).block().1, |bytes| {
        CaptureProgress::decode(bytes).ok()
    });
    has_one_encoding(&key.sign(said::presence_sample()).block().1, |bytes| Presence::decode(bytes).ok());
    has_one_encoding(&key.sign(values::genesis_sample()).block().1, |bytes| Genesis::decode(bytes).ok());
}

#[test]
fn non_canonical_captures_are_rejected() {
    for capture in [values::capture_sample(), said::capture_2_sample()] {
        has_one_encoding(&codec::encode(&capture), |bytes| Body::decode("capture", bytes).ok());
    }
}

#[test]
fn a_missing_summary_has_one_encoding() {
    // The summary is the only optional key that is omitted instead of null, because version 1 did not have it.
    let capture = values::capture_sample();
    let block = codec::encode(&capture);
    let (map, null) = ([block[0] + 1], [cbor::text("summary"), cbor::NULL.to_vec()].concat());
    let before = [cbor::text("capture"), cbor::link(&capture.capture)].concat();
    let at = block.windows(before.len()).position(|field| field == before).expect("it is in there");
    let at = at + before.len();
    let form = [&map, &block[1..at], &null, &block[at..]].concat();
    assert!(Body::decode("capture", &form).is_err(), "accepted: null in place of no summary");
}

/// Checks that no other bytes decode to the same value.
fn has_one_encoding<T: PartialEq + Debug>(block: &[u8], read: impl Fn(&[u8]) -> Option<T>) {
    let value = read(block).expect("the sample is read");
    let others = forms::others(block);
    assert!(others.len() > 5);
    for (what, form) in others {
        assert_ne!(form, block, "{what} is the canonical encoding of {value:?}");
        assert_ne!(read(&form).as_ref(), Some(&value), "accepted: {what}: {form:02x?}");
    }
    for end in 0..block.len() {
        assert!(read(&block[..end]).is_none(), "accepted: the first {end} bytes of {value:?}");
    }
}
