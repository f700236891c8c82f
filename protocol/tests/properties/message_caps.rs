//! All limits of messages are exact, to the byte and to the item.

use std::fmt::Debug;

use horahora_protocol::{
    codec::CodecError,
    limits,
    message::{
        Answer, Ask, Copies, EntryBlocks, Gossip, GroupHeads, Heads, Held, Message, MessageError, Presence,
        Request, Response, Want,
    },
    sign::Verified,
};
use serde_bytes::ByteBuf;

use crate::{caps::filled, said, values};

#[test]
fn size_limits_of_messages_are_exact() {
    let block = |length: usize| ByteBuf::from(vec![7; length]);
    let heads = |length| Heads { presence: block(length), ..said::heads_sample() };
    holds::<Request>(|length| Request::Heads(Ask { presence: block(length), ..said::ask_sample() }));
    holds::<Response>(|length| Response::Heads(heads(length)));
    holds::<Response>(|length| Response::Growing(vec![block(length)]));
    holds::<Response>(|length| {
        Response::Entries(vec![EntryBlocks { entry: block(40), body: Some(block(length)) }])
    });
    holds::<Gossip>(|length| Gossip { growing: vec![block(length)], ..said::gossip_sample() });
}

#[test]
fn the_size_of_a_message_is_checked_before_decoding() {
    before_reading(limits::REQUEST_BYTES, Request::decode);
    before_reading(limits::RESPONSE_BYTES, Response::decode);
    before_reading(limits::GOSSIP_BYTES, Gossip::decode);
    before_reading(limits::FRAME_BYTES, Want::decode);
    before_reading(limits::FRAME_BYTES, Answer::decode);
    before_reading(limits::PRESENCE_BYTES, Presence::decode);
}

#[test]
fn limits_of_heads_are_exact() {
    let group = |feeds, forks, presences| {
        let feeds = vec![(values::key().node_id(), u64::MAX, said::head_sample()); feeds];
        let blocks = |count| vec![ByteBuf::from(vec![7; 300]); count];
        let (forks, presences) = (blocks(forks), blocks(presences));
        GroupHeads { genesis: ByteBuf::new(), feeds: Some(feeds), forks, presences }
    };
    let unsaid = GroupHeads { feeds: None, ..group(0, 0, 0) };
    let of = |groups| Heads { groups, ..said::heads_sample() };
    let (max, one) = (limits::GROUPS, group(limits::FEEDS, limits::FORKS, limits::PRESENCES));
    for heads in [of(vec![group(1, 1, 1); max]), of(vec![unsaid; max]), of(vec![one]), of(vec![])] {
        accept(&Response::Heads(heads));
    }
    let over = [
        ("list of groups", of(vec![group(0, 0, 0); max + 1])),
        ("list of feeds", of(vec![group(limits::FEEDS + 1, 0, 0)])),
        ("list of feeds", of(vec![group(1, 1, 1), group(limits::FEEDS + 1, 0, 0)])),
        ("list of forks", of(vec![group(1, limits::FORKS + 1, 0)])),
        ("list of presences", of(vec![group(1, 0, limits::PRESENCES + 1)])),
        ("version", Heads { v: 1, ..of(vec![]) }),
        ("version", Heads { v: 3, ..of(vec![]) }),
    ];
    for (what, heads) in over {
        refuse(what, &Response::Heads(heads));
    }
}

#[test]
fn the_limit_of_requested_groups_is_exact() {
    let of = |v, groups| {
        let groups = vec![(values::linked("group"), values::linked("digest")); groups];
        Request::Heads(Ask { v, groups, ..said::ask_sample() })
    };
    accept(&of(2, limits::GROUPS));
    accept(&of(2, 0));
    refuse("list of groups", &of(2, limits::GROUPS + 1));
    refuse("version", &of(1, 1));
    refuse("version", &of(3, 1));
}

#[test]
fn limits_of_join_requests_are_exact() {
    let join = |invite, redemption| {
        let block = |bytes| ByteBuf::from(vec![7; bytes]);
        Request::Join { invite: block(invite), redemption: block(redemption) }
    };
    accept(&join(limits::INVITE_BYTES, limits::INVITE_BYTES));
    refuse("invitation", &join(limits::INVITE_BYTES + 1, 0));
    refuse("redemption", &join(0, limits::INVITE_BYTES + 1));
    let joined = |bytes| Response::Joined { genesis: ByteBuf::from(vec![7; bytes]) };
    accept(&joined(limits::GENESIS_BYTES));
    refuse("genesis", &joined(limits::GENESIS_BYTES + 1));
}

#[test]
fn limits_of_requests_are_exact() {
    let growing = |rungs: usize| Request::Growing {
        capture: values::linked("capture"),
        run: values::entry_sample().at,
        have: (0..rungs).map(|number| (format!("r{number}"), u32::MAX)).collect(),
    };
    accept(&growing(limits::RUNGS));
    refuse("list of renditions", &growing(limits::RUNGS + 1));
    let holding = |count| Request::Holding { manifests: vec![values::linked("manifest"); count] };
    accept(&holding(limits::HOLDINGS));
    refuse("list of manifests", &holding(limits::HOLDINGS + 1));
    let videos = |count| Request::Videos { videos: vec![values::capture_sample().video; count] };
    accept(&videos(limits::HOLDINGS));
    refuse("list of videos", &videos(limits::HOLDINGS + 1));
}

#[test]
fn limits_of_responses_are_exact() {
    let entries = |count| Response::Entries(vec![EntryBlocks { entry: ByteBuf::new(), body: None }; count]);
    accept(&entries(limits::BATCH_ENTRIES));
    refuse("list of entries", &entries(limits::BATCH_ENTRIES + 1));
    let held = Held { blobs: u64::MAX, bytes: u64::MAX };
    accept(&Response::Holding(vec![held; limits::HOLDINGS]));
    refuse("list of holdings", &Response::Holding(vec![held; limits::HOLDINGS + 1]));
    accept(&Response::Videos(vec![Copies::Whole; limits::HOLDINGS]));
    refuse("list of copies", &Response::Videos(vec![Copies::Whole; limits::HOLDINGS + 1]));
}

#[test]
fn limits_of_gossip_are_exact() {
    let claims = vec![ByteBuf::from(vec![0; 500]); limits::GOSSIP_CLAIMS + 1];
    let of = |v, heads, growing| Gossip {
        v,
        claims: claims[..limits::GOSSIP_CLAIMS].to_vec(),
        heads: vec![(values::feed_id(), said::head_sample()); heads],
        growing: vec![ByteBuf::from(vec![0; 500]); growing],
    };
    let (heads, growing) = (limits::GOSSIP_FEEDS, limits::GOSSIP_GROWING);
    let news = |gossip| Request::News { group: values::feed_id().group, gossip };
    accept(&of(1, heads, growing));
    accept(&news(of(1, heads, growing)));
    let over = [
        ("list of feeds", of(1, heads + 1, 0)),
        ("list of captures", of(1, 0, growing + 1)),
        ("list of claims", Gossip { claims: claims.clone(), ..of(1, 1, 1) }),
        ("version", of(0, 1, 1)),
        ("version", of(2, 1, 1)),
    ];
    for (what, gossip) in over {
        refuse(what, &gossip);
        refuse(what, &news(gossip));
    }
}

#[test]
fn the_largest_record_fits_into_gossip() {
    let growing = vec![ByteBuf::from(vec![0; limits::GROWING_BYTES])];
    accept(&Gossip { growing, ..said::gossip_sample() });
}

#[test]
fn the_limit_of_announced_blob_sizes_is_exact() {
    let of = |bytes| Answer { id: u32::MAX, bytes: Some(bytes) };
    accept(&of(limits::BLOB_BYTES as u64));
    refuse("size of the blob", &of(limits::BLOB_BYTES as u64 + 1));
    refuse("size of the blob", &of(u64::MAX));
    let of = values::linked("manifest");
    accept(&Want::Blob { id: u32::MAX, cid: values::linked("blob"), of, urgent: false });
}

#[test]
fn limits_of_presences_are_exact() {
    let of = |v, name: usize, software: usize, addresses: &[usize]| {
        let sample = said::presence_sample();
        let (name, software) = ("n".repeat(name), "s".repeat(software));
        let addresses = addresses.iter().map(|bytes| "a".repeat(*bytes)).collect();
        let (videos, parts, bytes, free) = (u64::MAX, u64::MAX, u64::MAX, u64::MAX);
        let presence = Presence { v, name, software, videos, parts, bytes, free, addresses, ..sample };
        Presence::decode(&values::key().sign(presence).block().1)
    };
    let (max, long) = (limits::NAME_BYTES, limits::ADDRESS_BYTES);
    let read = of(2, max, max, &[long; limits::ADDRESSES]);
    assert!(read.is_ok(), "a presence with all fields at their limits exceeds the size limit: {read:?}");
    let refused = |result: Result<Verified<Presence>, MessageError>, what: &str| match result {
        Err(MessageError::Field(field)) => assert_eq!(field, what),
        other => panic!("{what}: {other:?}"),
    };
    refused(of(2, max + 1, 0, &[]), "name");
    refused(of(2, 0, max + 1, &[]), "name");
    refused(of(2, 0, 0, &[0; limits::ADDRESSES + 1]), "list of addresses");
    refused(of(2, 0, 0, &[1, long + 1]), "list of addresses");
    refused(of(1, 0, 0, &[]), "version");
    refused(of(3, 0, 0, &[]), "version");
}

fn accept<T: Message + PartialEq + Debug>(message: &T) {
    assert_eq!(&T::decode(&message.encode()).expect("it is within its bounds"), message);
}

fn refuse<T: Message + Debug>(what: &str, message: &T) {
    match T::decode(&message.encode()) {
        Err(MessageError::Field(field)) => assert_eq!(field, what),
        other => panic!("{what}: {other:?}"),
    }
}

fn holds<T: Message + PartialEq + Debug>(of: impl Fn(usize) -> T) {
    let [full, over] = filled(T::CAP, |length| of(length).encode());
    assert_eq!(T::decode(&full).expect("it has its cap").encode(), full);
    assert!(matches!(T::decode(&over), Err(MessageError::Codec(CodecError::TooLarge { .. }))));
}

/// Undecodable bytes at the limit and above it. Only the size decides which error is returned.
fn before_reading<T: Debug>(cap: usize, decode: impl Fn(&[u8]) -> Result<T, MessageError>) {
    let read = |bytes| decode(&vec![0xff; bytes]);
    match read(cap + 1) {
        Err(MessageError::Codec(CodecError::TooLarge { bytes, cap: held })) => {
            assert_eq!((bytes, held), (cap + 1, cap));
        }
        other => panic!("{other:?}"),
    }
    assert!(matches!(read(cap), Err(MessageError::Codec(CodecError::Malformed(_)))));
}
