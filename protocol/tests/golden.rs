//! Golden vectors: the exact bytes that this version writes, with one file per format and version in `testdata/`.
//!
//! Formats that are stored or sent never change. If a test here fails, nodes could no longer understand each other or
//! read their own disks. Instead of changing a format, add a new version, and keep the old file and the code that
//! decodes it.
//!
//! After adding a format or a case, write the files again and review the difference before you commit:
//! `HORAHORA_WRITE_GOLDEN=1 cargo test -p horahora-protocol --test golden`.

use std::{
    collections::BTreeSet,
    fmt::{Debug, Write},
    fs,
    path::PathBuf,
};

use horahora_protocol::codec;
use serde::{Serialize, de::DeserializeOwned};

#[path = "golden/claims.rs"]
mod claims;
#[path = "golden/community.rs"]
mod community;
#[path = "golden/encrypted.rs"]
mod encrypted;
#[path = "golden/groups.rs"]
mod groups;
#[path = "golden/keeping.rs"]
mod keeping;
#[path = "golden/sent.rs"]
mod sent;
#[path = "golden/stored.rs"]
mod stored;
#[path = "golden/values.rs"]
mod values;

/// One line of a file: `name address hex`.
struct Case {
    name: &'static str,
    address: String,
    bytes: Vec<u8>,
}

/// A file: its name, the description in its first line, and its cases.
type Vectors = (&'static str, &'static str, Vec<Case>);

#[test]
fn encodings_and_addresses_never_change() {
    let write = std::env::var_os("HORAHORA_WRITE_GOLDEN").is_some_and(|value| value == "1");
    let mut stored = BTreeSet::new();
    for (file, about, cases) in forms() {
        stored.insert(file.to_owned());
        let mut text = format!("# {about}\n");
        for case in &cases {
            writeln!(text, "{} {} {}", case.name, case.address, hex(&case.bytes)).unwrap();
        }
        let path = testdata().join(file);
        if write {
            fs::write(&path, &text).unwrap();
        }
        let kept = fs::read_to_string(&path).unwrap_or_else(|error| {
            panic!("testdata/{file}: {error}; see the comment at the start of golden.rs")
        });
        assert_eq!(
            kept.lines().count(),
            text.lines().count(),
            "testdata/{file} has a different number of lines"
        );
        for (number, (kept, now)) in kept.lines().zip(text.lines()).enumerate() {
            assert_eq!(kept, now, "testdata/{file}:{} differs from what this version writes", number + 1);
        }
    }
    let found: BTreeSet<String> = fs::read_dir(testdata())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    assert_eq!(found, stored, "testdata/ and forms() in golden.rs list different files");
}

/// All formats that are stored or sent. Each case is encoded from its value and decoded again.
fn forms() -> Vec<Vectors> {
    first_forms().into_iter().chain(later_forms()).collect()
}

fn first_forms() -> Vec<Vectors> {
    vec![
        ("node-id-1.txt", "what, text form, hex of the stored form", stored::node_ids()),
        ("video-id-1.txt", "what, form in a URL's path, hex of the stored form", stored::video_ids()),
        ("cid-1.txt", "what, text form, hex of the binary form", stored::cids()),
        ("genesis-1.cbor.hex", "signed genesis: what, group id, hex of the block", stored::genesis()),
        ("entry-1.cbor.hex", "signed entry: what, address, hex of the block", stored::entries()),
        ("profile-1.cbor.hex", "body of a profile: what, address, hex of the block", stored::profiles()),
        ("request-1.cbor.hex", "body of a request: what, address, hex of the block", stored::requests()),
        (
            "request-change-1.cbor.hex",
            "body of a change of a request: what, address, hex of the block",
            stored::request_changes(),
        ),
        (
            "group-1.cbor.hex",
            "body of a change of a group: what, address, hex of the block",
            groups::changes(),
        ),
        ("invite-1.cbor.hex", "signed invitation: what, address, hex of the block", groups::invites()),
        (
            "redemption-1.cbor.hex",
            "signed redemption: what, address, hex of the block",
            groups::redemptions(),
        ),
        ("ticket-1.txt", "what, text form, hex of what is in it", groups::tickets()),
        ("fork-1.cbor.hex", "proof of a fork: what, address, hex of the block", groups::forks()),
        ("capture-1.cbor.hex", "body of a capture: what, address, hex of the block", stored::captures()),
        ("capture-2.cbor.hex", "body of a capture: what, address, hex of the block", stored::captures_2()),
        (
            "capture-start-1.cbor.hex",
            "capture start: what, capture id, hex of the block",
            stored::capture_starts(),
        ),
        ("manifest-1.cbor.hex", "manifest: what, address, hex of the block", stored::manifests()),
        ("feed-id-1.cbor.hex", "feed id: what, address, hex of the block", stored::feed_ids()),
        ("head-1.cbor.hex", "head of a feed: what, address, hex of the block", stored::heads()),
        (
            "growing-1.cbor.hex",
            "signed record of a capture in the making: what, address, hex of the block",
            sent::growing(),
        ),
        ("listing-1.cbor.hex", "body of a listing: what, address, hex of the block", claims::listings()),
        ("failure-1.cbor.hex", "body of a failure: what, address, hex of the block", claims::failures()),
        (
            "confirmation-1.cbor.hex",
            "body of a confirmation: what, address, hex of the block",
            claims::confirmations(),
        ),
        ("verdict-1.cbor.hex", "body of a verdict: what, address, hex of the block", claims::verdicts()),
        (
            "rendition-1.cbor.hex",
            "body of a rendition by another member: what, address, hex of the block",
            claims::renditions(),
        ),
        ("said-1.cbor.hex", "body of what a person says: what, address, hex of the block", community::said()),
        ("removal-1.cbor.hex", "body of a removal: what, address, hex of the block", community::removals()),
        (
            "charter-1.cbor.hex",
            "body of a clause of a charter: what, address, hex of the block",
            keeping::charters(),
        ),
        (
            "succession-1.cbor.hex",
            "body of a decision about a former member: what, address, hex of the block",
            keeping::successions(),
        ),
        (
            "viewers-1.cbor.hex",
            "body of a choice about viewers: what, address, hex of the block",
            keeping::viewers(),
        ),
        (
            "owners-1.cbor.hex",
            "body of a limit to owners: what, address, hex of the block",
            keeping::owners(),
        ),
        ("accepted-loss-1.cbor.hex", "body of a loss: what, address, hex of the block", keeping::losses()),
        (
            "void-copy-1.cbor.hex",
            "body about a void copy: what, address, hex of the block",
            keeping::void_copies(),
        ),
        ("recall-1.cbor.hex", "body of a recall: what, address, hex of the block", keeping::recalls()),
        ("private-mark-1.cbor.hex", "body of a mark: what, address, hex of the block", keeping::marks()),
        ("handover-1.cbor.hex", "body of a handover: what, address, hex of the block", keeping::handovers()),
        ("mirror-1.cbor.hex", "body of a mirror entry: what, address, hex of the block", keeping::mirrors()),
        (
            "withdrawal-1.cbor.hex",
            "body of a withdrawal: what, address, hex of the block",
            keeping::withdrawals(),
        ),
        (
            "missing-parts-1.cbor.hex",
            "body of missing parts: what, address, hex of the block",
            keeping::missing_parts(),
        ),
    ]
}

fn later_forms() -> Vec<Vectors> {
    vec![
        ("preview-1.cbor.hex", "preview of a group: what, address, hex of the message", keeping::previews()),
        ("volunteers-1.cbor.hex", "messages of volunteers: what, address, hex", keeping::volunteers()),
        ("encrypted-manifest-1.cbor.hex", "encrypted manifest: what, address, hex", encrypted::manifests()),
        (
            "encrypted-1.cbor.hex",
            "messages about encrypted copies: what, address, hex",
            encrypted::messages(),
        ),
        ("measure-1.cbor.hex", "body of a measure: what, address, hex of the block", community::measures()),
        ("tags-1.cbor.hex", "body of corrected tags: what, address, hex of the block", community::tags()),
        ("adult-mark-1.cbor.hex", "body of an adult mark: what, address, hex", community::adult_marks()),
        ("curation-1.cbor.hex", "body of a statement: what, address, hex", community::curation()),
        ("ratings-1.cbor.hex", "body with ratings: what, address, hex", community::ratings()),
        ("views-1.cbor.hex", "body of views: what, address, hex of the block", community::views()),
        ("request-filter-1.cbor.hex", "body with filters: what, address, hex", stored::request_filters()),
        ("list-count-1.cbor.hex", "body with the count of a list: what, address, hex", claims::list_counts()),
        ("list-position-1.cbor.hex", "body with a list position: what, address, hex", claims::positions()),
        ("block-1.cbor.hex", "body of a block: what, address, hex of the block", claims::blocks()),
        ("origin-1.cbor.hex", "body of an origin: what, address, hex of the block", claims::origins()),
        ("claim-1.cbor.hex", "signed claim: what, address, hex of the block", claims::claims()),
        ("granted-1.cbor.hex", "signed grant: what, address, hex of the block", claims::grants()),
        ("presence-2.cbor.hex", "signed presence: what, address, hex of the block", sent::presences()),
        ("gossip-1.cbor.hex", "gossip: what, address, hex of the message", sent::gossip()),
        ("sync-request-2.cbor.hex", "question: what, address, hex of the message", sent::questions()),
        ("sync-response-2.cbor.hex", "answer: what, address, hex of the message", sent::answers()),
        (
            "blob-frames-2.cbor.hex",
            "frame of the exchange of blobs: what, address, hex of the frame",
            sent::frames(),
        ),
        ("names-2.txt", "what, text form, hex of the name as it is sent or of the key", sent::names()),
    ]
}

fn block<T>(name: &'static str, value: &T, cap: usize) -> Case
where
    T: Serialize + DeserializeOwned + PartialEq + Debug,
{
    let (cid, bytes) = codec::block(value);
    assert_eq!(&codec::decode::<T>(&bytes, cap).expect("the encoded value should decode"), value, "{name}");
    Case { name, address: cid.to_string(), bytes }
}

fn testdata() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("testdata")
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        write!(text, "{byte:02x}").expect("text grows");
        text
    })
}
