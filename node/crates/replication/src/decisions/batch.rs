//! A batch of records, its encrypted form, and the union of several.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{BufWriter, Read},
};

use anyhow::{Context, Result, anyhow, ensure};
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce, aead::Aead};
use flate2::{Compression, read::ZlibDecoder, write::ZlibEncoder};
use horahora_archive::safety::unshared::UnsharedVideo;
use horahora_protocol::{Cid, NodeKey, Timestamp, encrypted::padded, step_limit::StepLimit};
use horahora_storage::db::{Record, RowId};
use horahora_system::clock;
use serde::{Deserialize, Serialize};
use serde_ipld_dagcbor::de::Deserializer;

const VERSION: u8 = 2;
const PURPOSE: &str = "horahora 2026-12-18 backup that members keep";
const NONCE_BYTES: usize = 24;
const TAG_BYTES: usize = 16;
/// A batch of the log ends with the record that reaches this size.
const BATCH_BYTES: StepLimit = StepLimit::new("bytes of a log batch", 1 << 20, 4_000..=16_000);
/// Maximum size after decompression.
pub(super) const MAX_BYTES: u64 = 1 << 30;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RecordBatch {
    v: u8,
    /// The time at which it was written.
    pub at: Timestamp,
    /// Shows a reader that a batch is missing. A snapshot begins without one.
    pub previous: Option<Cid>,
    /// With those before it, it has all decisions up to this time.
    pub until: Timestamp,
    /// See [`horahora_storage::db::Decisions::snapshot_at`].
    pub snapshot_at: Timestamp,
    /// They follow the other fields one by one, because the encoder keeps each field in memory three times.
    #[serde(default, skip_serializing)]
    pub records: Vec<Record>,
    /// The videos that a restore without their entries must name as lost.
    pub names: Vec<UnsharedVideo>,
}

impl RecordBatch {
    #[must_use]
    pub fn new(at: Timestamp, records: Vec<Record>) -> Self {
        let none = Timestamp::default();
        Self { v: VERSION, at, previous: None, until: none, snapshot_at: none, records, names: Vec::new() }
    }

    /// The encoded and compressed batch.
    pub(crate) fn pack(&self) -> Result<Vec<u8>> {
        let mut out = BufWriter::new(ZlibEncoder::new(Vec::new(), Compression::default()));
        serde_ipld_dagcbor::to_writer(&mut out, self)?;
        for record in &self.records {
            serde_ipld_dagcbor::to_writer(&mut out, record)?;
        }
        Ok(out.into_inner()?.finish()?)
    }

    /// Zeros may follow the compressed data.
    pub(super) fn unpack(packed: &[u8]) -> Result<Self> {
        let mut encoded = Vec::new();
        ZlibDecoder::new(packed).take(MAX_BYTES).read_to_end(&mut encoded)?;
        ensure!((encoded.len() as u64) < MAX_BYTES, "the records are too large");
        Self::decode(&encoded).context("a later version has written these records; update Horahora")
    }

    fn decode(encoded: &[u8]) -> Option<Self> {
        let mut values = Deserializer::from_slice(encoded);
        let mut batch = Self::deserialize(&mut values).ok().filter(|batch| batch.v == VERSION)?;
        for record in values.into_iter::<Record>() {
            batch.records.push(record.ok()?);
        }
        Some(batch)
    }

    /// Decrypts a batch of the log.
    pub fn open(key: &NodeKey, sealed: &[u8]) -> Result<Self> {
        Self::unpack(&unseal(key, sealed)?)
    }

    /// One batch with the record that counts for each row. `batches` come with their addresses.
    #[must_use]
    pub fn union(mut batches: Vec<(Cid, Self)>) -> Self {
        batches.sort_by_key(|(cid, batch)| (batch.at, *cid));
        let complete = complete(&batches);
        let mut union = Self::new(Timestamp::default(), Vec::new());
        let mut records = BTreeMap::<RowId, Record>::new();
        for (cid, batch) in batches {
            union.at = batch.at;
            // A part of a snapshot does not show which rows the whole one lacks.
            if complete.contains(&cid) {
                union.until = union.until.max(batch.until);
                union.snapshot_at = union.snapshot_at.max(batch.snapshot_at);
            }
            if !batch.names.is_empty() {
                union.names = batch.names;
            }
            for record in batch.records {
                let id = record.id();
                if records.get(&id).is_none_or(|known| known.rank() <= record.rank()) {
                    records.insert(id, record);
                }
            }
        }
        Self { records: records.into_values().collect(), ..union }
    }
}

/// The batches that have all their predecessors.
#[must_use]
pub fn complete(batches: &[(Cid, RecordBatch)]) -> BTreeSet<Cid> {
    let mut ordered: Vec<_> = batches.iter().collect();
    ordered.sort_by_key(|(_, batch)| batch.at);
    let mut complete = BTreeSet::new();
    for (cid, batch) in ordered {
        if batch.previous.is_none_or(|previous| complete.contains(&previous)) {
            complete.insert(*cid);
        }
    }
    complete
}

/// Divides records among batches. There is at least one.
pub(super) fn split(mut records: Vec<Record>) -> Vec<Vec<Record>> {
    Record::group_by_video(&mut records);
    let mut batches = Vec::new();
    let mut current = Vec::new();
    let mut bytes = 0;
    for record in records {
        if bytes >= BATCH_BYTES.get() {
            batches.push(std::mem::take(&mut current));
            bytes = 0;
        }
        bytes += record.bytes();
        current.push(record);
    }
    batches.push(current);
    batches
}

/// Adds zeros, so that the size of the encrypted form says little about the content.
pub(crate) fn pad(packed: &mut Vec<u8>) {
    let overhead = NONCE_BYTES + TAG_BYTES;
    packed.resize(padded((packed.len() + overhead) as u64) as usize - overhead, 0);
}

/// Encrypts with XChaCha20-Poly1305, under a key that is derived from the node's own.
pub(crate) fn seal(key: &NodeKey, bytes: &[u8]) -> Result<Vec<u8>> {
    let nonce: [u8; NONCE_BYTES] = clock::random();
    let sealed = cipher(key).encrypt(&XNonce::from(nonce), bytes);
    Ok([nonce.as_slice(), &sealed.map_err(|_| anyhow!("could not encrypt the backup"))?].concat())
}

pub(super) fn unseal(key: &NodeKey, sealed: &[u8]) -> Result<Vec<u8>> {
    let (nonce, sealed) = sealed.split_first_chunk::<NONCE_BYTES>().context("the backup is incomplete")?;
    let opened = cipher(key).decrypt(&XNonce::from(*nonce), sealed);
    opened.map_err(|_| anyhow!("the backup is damaged or belongs to another key"))
}

fn cipher(key: &NodeKey) -> XChaCha20Poly1305 {
    XChaCha20Poly1305::new(&blake3::derive_key(PURPOSE, &key.secret()).into())
}

#[cfg(test)]
mod tests {
    use horahora_ledger::audiences::{AUDIENCES, Facts};
    use horahora_protocol::{Codec, step_limit::shrink_in_thread};
    use horahora_storage::db::Batch;

    use super::*;

    #[test]
    fn a_batch_returns_all_its_records_or_an_error() {
        let mut rows = Batch::default();
        (0..100_u32).for_each(|number| rows.put(&AUDIENCES, &number.to_be_bytes(), &Facts::default()));
        rows.remove(&AUDIENCES, b"removed");
        let batch = RecordBatch::new(Timestamp(7), Record::all_in(rows, Timestamp(6)));
        let packed = batch.pack().unwrap();
        assert_eq!(RecordBatch::unpack(&packed).unwrap().records, batch.records);
        for length in 0..packed.len() {
            assert!(RecordBatch::unpack(&packed[..length]).is_err(), "{length}");
        }
    }

    #[test]
    fn batches_of_any_size_hold_all_records() {
        let mut rows = Batch::default();
        (0..2_000_u32).for_each(|number| rows.put(&AUDIENCES, &number.to_be_bytes(), &Facts::default()));
        let mut records = Record::all_in(rows, Timestamp(6));
        Record::group_by_video(&mut records);
        for seed in 0..8 {
            let _shrunk = shrink_in_thread(seed);
            let batches = split(records.clone());
            assert!(batches.len() > 1 && batches.concat() == records, "seed {seed}");
        }
    }

    #[test]
    fn only_the_same_key_opens_a_padded_batch() {
        let key = NodeKey::from_secret(&[1; 32]);
        let mut packed = RecordBatch::new(Timestamp(7), Vec::new()).pack().unwrap();
        pad(&mut packed);
        let mut sealed = seal(&key, &packed).unwrap();
        assert_eq!((sealed.len(), RecordBatch::open(&key, &sealed).unwrap().at), (64 << 10, Timestamp(7)));
        assert!(
            unseal(&NodeKey::from_secret(&[2; 32]), &sealed).is_err() && unseal(&key, &sealed[..9]).is_err()
        );
        *sealed.last_mut().unwrap() ^= 1;
        assert!(unseal(&key, &sealed).is_err());
    }

    #[test]
    fn a_snapshot_with_a_missing_part_removes_no_row() {
        let cid = |number: u8| Cid::of(Codec::Raw, &[number]);
        let first = (cid(1), RecordBatch::new(Timestamp(1), Vec::new()));
        let last = RecordBatch {
            previous: Some(cid(1)),
            snapshot_at: Timestamp(9),
            at: Timestamp(2),
            ..first.1.clone()
        };
        assert_eq!(RecordBatch::union(vec![(cid(2), last.clone())]).snapshot_at, Timestamp(0));
        assert_eq!(RecordBatch::union(vec![(cid(2), last), first]).snapshot_at, Timestamp(9));
    }
}
