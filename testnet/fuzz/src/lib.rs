//! Every decoder that a stranger's bytes reach. None may panic, whatever comes, and what is accepted is written the same way again.
//!
//! The integration tests include this file, too, and give each decoder the corpus that the fuzzer found.

use horahora_http_server::byte_range;
use horahora_media::{codec, split::Splitter};
use horahora_protocol::{
    Cid, Codec, NodeId, NodeKey, Signed, VideoId, car,
    claim::{Claim, Granted},
    codec::{decode, encode},
    copying::Exception,
    encrypted::{self, Contents, EncryptedManifest, Keys, Layout},
    entry::{self, Body, Entry},
    group::{
        Fork, Genesis,
        invite::{Admission, Ticket},
    },
    growing::CaptureProgress,
    holdings::Holdings,
    limits,
    manifest::{Manifest, Rendition},
    message::{Answer, Gossip, Message, Presence, Request, Response, Want},
};
use horahora_subtitles::danmaku;
use horahora_user_actions::config::RunOptions;

/// What reads bytes.
pub type Decoder = fn(&[u8]);

/// All of them, by name.
pub const DECODERS: [(&str, Decoder); 11] = [
    ("entry", entry),
    ("group", group),
    ("message", message),
    ("manifest", manifest),
    ("encrypted", encrypted),
    ("said", said),
    ("text", text),
    ("car", car),
    ("mp4", mp4),
    ("comments", comments),
    ("range", range),
];

/// Pieces in which a stream comes.
const PIECE: usize = 61;

/// Kinds of entries.
const KINDS: [&str; 16] = [
    "profile",
    "request",
    "request-change",
    "capture",
    "group",
    "listing",
    "failure",
    "confirmation",
    "origin",
    "verdict",
    "rendition",
    "said",
    "removal",
    "views",
    "measure",
    "tags",
];

fn entry(bytes: &[u8]) {
    if let Ok(entry) = decode::<Signed<Entry>>(bytes, limits::ENTRY_BYTES) {
        assert_eq!(encode(&entry), bytes);
        assert!(entry::body_of(bytes).is_some());
        let _ = entry.verify();
    }
    for kind in KINDS {
        if let Ok(body) = Body::decode(kind, bytes) {
            assert_eq!(body.block().1, bytes);
        }
    }
}

fn group(bytes: &[u8]) {
    if let Ok(genesis) = Genesis::decode(bytes) {
        assert_eq!(genesis.block().1, bytes);
    }
    if let Some(fork) = Fork::decode(bytes) {
        assert_eq!(fork.block(), bytes);
    }
    let (invite, redemption) = bytes.split_at(bytes.len() / 2);
    let group = Cid::of(Codec::DagCbor, b"a group");
    assert!(Admission::decode(&group, invite, redemption).is_none());
}

fn one<T: Message>(bytes: &[u8]) {
    if let Ok(message) = T::decode(bytes) {
        assert_eq!(message.encode(), bytes);
    }
}

fn message(bytes: &[u8]) {
    one::<Request>(bytes);
    one::<Response>(bytes);
    one::<Gossip>(bytes);
    one::<Want>(bytes);
    one::<Answer>(bytes);
}

fn manifest(bytes: &[u8]) {
    if let Ok(manifest) = Manifest::decode(bytes) {
        assert_eq!(encode(&manifest), bytes);
        let _ = manifest.blobs();
    }
    if let Ok(rendition) = Rendition::decode(bytes) {
        assert_eq!(encode(&rendition), bytes);
    }
}

/// Random bytes never pass the authentication, so the contents are also decoded directly. A thief has the key to forge them.
fn encrypted(bytes: &[u8]) {
    one::<encrypted::message::Request>(bytes);
    one::<encrypted::message::Response>(bytes);
    let keys = || Keys::new(&NodeKey::from_secret(&[7; 32]));
    if let Ok(manifest) = EncryptedManifest::decode(bytes) {
        assert_eq!(manifest.encode(), bytes);
        assert!(manifest.open(&keys()).ok().is_none_or(|layout| layout.bytes() == manifest.bytes()));
    }
    let contents = decode::<Contents>(bytes, limits::MANIFEST_BYTES);
    let Some(layout) = contents.ok().and_then(|contents| Layout::new(contents).ok()) else { return };
    for blob in layout.contents().parts.iter().flatten() {
        let mut indexes = layout.indexes_of(&blob.cid).expect("each blob has a place");
        assert_eq!(indexes.is_empty(), blob.bytes == 0);
        assert!(indexes.all(|index| layout.sources(index).contains(blob)));
        assert!(layout.extract(&blob.cid, &[bytes, bytes]).ok().is_none_or(|data| blob.cid.matches(&data)));
    }
    let cids: Vec<_> = (0..layout.count()).map(|index| Cid::of(Codec::Raw, &index.to_be_bytes())).collect();
    let block = EncryptedManifest::new(&keys(), &layout, &cids).encode();
    let opened = EncryptedManifest::decode(&block).and_then(|manifest| manifest.open(&keys()));
    assert_eq!(opened.expect("a valid layout has a valid manifest").contents(), layout.contents());
}

/// What members say of themselves and their work.
fn said(bytes: &[u8]) {
    let _ = (Presence::decode(bytes), CaptureProgress::decode(bytes), Holdings::decode(bytes));
    let _ = (Claim::decode(bytes), Granted::decode(bytes));
    let (number, rest) = bytes.split_first().unwrap_or((&0, &[]));
    let _ = horahora_protocol::holdings::read(usize::from(*number), rest);
}

/// Texts that people paste and pages send.
fn text(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    if let Ok(cid) = text.parse::<Cid>() {
        assert_eq!(cid.to_string().parse(), Ok(cid));
    }
    if let Ok(video) = text.parse::<VideoId>() {
        assert_eq!(video.to_string().parse(), Ok(video));
    }
    let _ = (text.parse::<NodeId>(), text.parse::<Ticket>(), text.parse::<Exception>());
    let _ = toml::from_str::<RunOptions>(text);
    let _ = horahora_sources::last_expiry(text);
    let _ = (horahora_import_readers::read_links(bytes), horahora_import_readers::read_history(bytes));
}

fn car(bytes: &[u8]) {
    let mut reader = car::Reader::default();
    for piece in bytes.chunks(PIECE) {
        reader.push(piece);
        while let Ok(Some(_)) = reader.next_part() {}
    }
    let _ = reader.end();
}

fn mp4(bytes: &[u8]) {
    let mut splitter = Splitter::default();
    for piece in bytes.chunks(PIECE) {
        if splitter.push(piece).is_err() {
            break;
        }
    }
    let _ = codec::read_init(bytes);
}

fn comments(bytes: &[u8]) {
    if let Some(comments) = danmaku::read(bytes) {
        let _ = danmaku::merge(vec![comments]);
    }
    let _ = horahora_subtitles::replies::read(&[bytes.to_vec()]);
}

fn range(bytes: &[u8]) {
    let (length, header) = bytes.split_first().unwrap_or((&0, &[]));
    if let Ok(header) = std::str::from_utf8(header)
        && let byte_range::RequestedRange::Part(part) = byte_range::parse(header, u64::from(*length))
    {
        assert!(part.start < part.end && part.end <= u64::from(*length));
    }
}
