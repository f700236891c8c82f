//! A short version of the fuzz tests: decodes the stored inputs, and damaged variants of them.

use std::{fs, path::Path, process::Command};

#[expect(unreachable_pub, reason = "to the fuzzer this is a crate")]
#[path = "../../../fuzz/src/lib.rs"]
mod decoders;

/// Number of damaged variants of each input. `testnet/test.sh --long` has an optimised build, and tries more.
const DAMAGED: usize = if cfg!(debug_assertions) { 10 } else { 100 };

fn damage(bytes: &mut Vec<u8>, chance: &mut fastrand::Rng) {
    for _ in 0..chance.usize(1..4) {
        let (at, to) = (chance.usize(..=bytes.len()), chance.usize(..=bytes.len()));
        let (at, to) = (at.min(to), at.max(to));
        match chance.u8(..4) {
            0 if at < bytes.len() => bytes[at] = chance.u8(..),
            1 => bytes.truncate(to),
            2 => drop(bytes.drain(at..to.min(at + 8))),
            _ => drop(bytes.splice(at..at, bytes[at..to.min(at + 64)].to_vec())),
        }
    }
}

#[test]
fn decoders_do_not_panic_on_damaged_input() {
    let corpora = Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/corpus");
    let unpacked = tempfile::tempdir().unwrap();
    let mut chance = fastrand::Rng::with_seed(1);
    for (name, decode) in decoders::DECODERS {
        let archive = corpora.join(format!("{name}.tar.gz"));
        let status = Command::new("tar").arg("-xzf").arg(&archive).arg("-C").arg(unpacked.path()).status();
        assert!(status.unwrap().success(), "could not unpack {}", archive.display());
        let pieces: Vec<_> = fs::read_dir(unpacked.path().join(name)).unwrap().flatten().collect();
        assert!(!pieces.is_empty(), "{name} has a corpus");
        for piece in pieces {
            let bytes = fs::read(piece.path()).unwrap();
            decode(&bytes);
            for _ in 0..DAMAGED {
                let mut damaged = bytes.clone();
                damage(&mut damaged, &mut chance);
                decode(&damaged);
            }
        }
    }
}
