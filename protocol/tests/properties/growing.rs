//! Records of captures in progress are rejected if a field exceeds its limit.

use std::collections::BTreeMap;

use horahora_protocol::{
    codec::CodecError,
    growing::{CaptureProgress, GrowingError, Grown},
    limits,
    manifest::{MediaKind, Segment},
};
use proptest::{collection::btree_map, prelude::any, prop_assert_eq, proptest, sample::select};

use crate::{caps::filled, said, values};

type Change = fn(&mut CaptureProgress);

#[test]
fn the_size_limit_of_records_is_exact() {
    let of = |length: usize| {
        let mut record = said::growing_sample();
        record.rungs[0].head.recipe.args = vec!["x".repeat(length)];
        values::key().sign(record).block().1
    };
    let [full, over] = filled(limits::GROWING_BYTES, of);
    assert!(CaptureProgress::decode(&full).is_ok());
    for over in [over, vec![0xff; limits::GROWING_BYTES + 1]] {
        match CaptureProgress::decode(&over) {
            Err(GrowingError::Codec(CodecError::TooLarge { cap, .. })) => {
                assert_eq!(cap, limits::GROWING_BYTES)
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn records_at_their_limits_are_accepted() {
    let changes: [(&str, Change); 11] = [
        ("complete", |r| r.permille = 1_000),
        ("just started", |r| r.permille = 0),
        ("a long URL", |r| r.source_url = "u".repeat(limits::URL_BYTES)),
        ("a long title", |r| r.summary.title = "t".repeat(limits::NAME_BYTES)),
        ("nothing to play", |r| r.rungs.clear()),
        ("all renditions", |r| {
            let rung = |number| said::grown_sample(&format!("v{number}"), MediaKind::Video, 0);
            r.rungs = (0..limits::RUNGS).map(rung).collect();
        }),
        ("a large init", |r| r.rungs[0].head.init.bytes = limits::BLOB_BYTES as u64),
        ("a large segment", |r| r.rungs[0].segments[1].bytes = limits::BLOB_BYTES as u64),
        ("a long segment", |r| r.rungs[0].segments[1].duration = u64::from(u32::MAX)),
        ("the last segment", |r| r.rungs[1].from = most() - 2),
        ("no segment after the last", |r| {
            r.rungs[1].segments.clear();
            r.rungs[1].from = most();
        }),
    ];
    for (what, change) in changes {
        let read = decode(change);
        assert!(read.is_ok(), "refused: {what}: {read:?}");
    }
}

#[test]
fn records_beyond_their_limits_are_rejected() {
    let changes: [(&str, &str, Change); 27] = [
        ("version 0", "version", |r| r.v = 0),
        ("version 2", "version", |r| r.v = 2),
        ("more than complete", "progress", |r| r.permille = 1_001),
        ("the largest progress", "progress", |r| r.permille = u16::MAX),
        ("a long URL", "description", |r| r.source_url = "u".repeat(limits::URL_BYTES + 1)),
        ("a long title", "description", |r| r.summary.title = "t".repeat(limits::NAME_BYTES + 1)),
        ("many tags", "description", |r| r.summary.tags = vec![String::new(); limits::TAGS + 1]),
        ("many renditions", "number of renditions", |r| {
            r.rungs = vec![said::grown_sample("v720", MediaKind::Video, 0); limits::RUNGS + 1];
        }),
        ("a large init", RENDITION, |r| r.rungs[0].head.init.bytes = limits::BLOB_BYTES as u64 + 1),
        ("the largest init", RENDITION, |r| r.rungs[0].head.init.bytes = u64::MAX),
        ("a structured init", RENDITION, |r| r.rungs[0].head.init.cid = values::linked("init")),
        ("a large segment", RENDITION, |r| r.rungs[1].segments[1].bytes = limits::BLOB_BYTES as u64 + 1),
        ("a structured segment", RENDITION, |r| r.rungs[1].segments[1].cid = values::linked("segment")),
        ("a long segment", RENDITION, |r| r.rungs[1].segments[1].duration = 1 << 32),
        ("segments in the head", RENDITION, |r| r.rungs[0].head.segments = r.rungs[0].segments.clone()),
        ("a segment after the last", RENDITION, |r| r.rungs[1].from = most() - 1),
        ("nothing after the last", RENDITION, |r| {
            r.rungs[1].segments.clear();
            r.rungs[1].from = most() + 1;
        }),
        ("an index that overflows", RENDITION, |r| r.rungs[1].from = u32::MAX),
        ("no name", RENDITION, |r| r.rungs[0].head.id.clear()),
        ("a folder as a name", RENDITION, |r| r.rungs[1].head.id = "../v720".to_owned()),
        ("a reserved folder as a name", RENDITION, |r| r.rungs[1].head.id = "original".to_owned()),
        ("a long name", RENDITION, |r| r.rungs[0].head.id = "v".repeat(33)),
        ("no codec", RENDITION, |r| r.rungs[0].head.codecs.clear()),
        ("a mark-up codec", RENDITION, |r| r.rungs[0].head.codecs = "\"/><x".to_owned()),
        ("a timescale of 0", RENDITION, |r| r.rungs[0].head.timescale = 0),
        ("a frame rate by zero", RENDITION, |r| r.rungs[0].head.frame_rate.1 = 0),
        ("a start that is too late", RENDITION, |r| r.rungs[0].head.start = (1 << 62) + 1),
    ];
    for (what, field, change) in changes {
        match decode(change) {
            Err(GrowingError::Field(found)) => assert_eq!(found, field, "{what}"),
            other => panic!("{what}: {other:?}"),
        }
    }
}

proptest! {
    #![proptest_config(values::tries(500))]

    #[test]
    fn beyond_detects_unknown_segments(
        from in 0..12_u32,
        segments in 0..6_usize,
        id in select(vec!["a0", "v720", "v1080"]),
        have in btree_map(select(vec!["a0", "v720", "other"]), 0..16_u32, 0..3),
    ) {
        let grown = grown(id, from, segments);
        let known = have.get(id).copied().unwrap_or(0);
        let have: BTreeMap<String, u32> = have.into_iter().map(|(id, known)| (id.to_owned(), known)).collect();
        let places = (from..).take(segments);
        prop_assert_eq!(grown.beyond(&have), places.into_iter().any(|place| place >= known));
    }

    #[test]
    fn beyond_is_false_if_all_segments_are_known(from in any::<u32>(), segments in 0..6_usize) {
        let grown = grown("v720", from, segments);
        let end = from.saturating_add(u32::try_from(segments).unwrap());
        // Valid records never reach the last position, but the calculation must not overflow there.
        let wraps = u64::from(end) < u64::from(from) + segments as u64;
        prop_assert_eq!(grown.beyond(&[("v720".to_owned(), end)].into()), wraps);
    }
}

const RENDITION: &str = "rendition";

fn most() -> u32 {
    u32::try_from(limits::SEGMENTS).expect("a number of segments")
}

fn grown(id: &str, from: u32, segments: usize) -> Grown {
    let segment = Segment { cid: values::raw("segment"), bytes: 1, duration: 1 };
    Grown { segments: vec![segment; segments], ..said::grown_sample(id, MediaKind::Video, from) }
}

fn decode(change: Change) -> Result<(), GrowingError> {
    let mut record = said::growing_sample();
    change(&mut record);
    CaptureProgress::decode(&values::key().sign(record).block().1).map(drop)
}
