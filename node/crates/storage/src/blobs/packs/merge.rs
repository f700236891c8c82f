//! Writes the merged file of another node again, from the chunks of the originals as they arrive.
//!
//! One map describes that file as ranges of the originals, with the container's bytes as literals. Its ranges cannot overlap, so
//! the inverse maps give the chunks back, whatever the other node has sent.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{self, BufWriter, IntoInnerError, Write},
    ops::Range,
    os::unix::fs::FileExt,
    path::Path,
    sync::Arc,
};

use bytes::Bytes;
use horahora_protocol::{Cid, manifest::Blob, maps::MergedFile};

use super::{JoinedFiles, Map, Pack, PackWriter, map::Run};

/// Maximum number of chunks that a place of the file needs in memory. Usually it is one for each original.
const MAX_OPEN_CHUNKS: usize = 12;
/// Size of a write. It fits into the processor's cache, from which it is also hashed.
const WRITE_BYTES: usize = 256 << 10;

/// A description of a merged file that is within all bounds.
#[derive(Debug)]
pub(super) struct MergePlan {
    pub(super) bytes: u64,
    pub(super) hash: blake3::Hash,
    /// Equal only for plans that write the same bytes.
    pub(super) name: String,
    map: Map,
    /// In the order of the originals.
    parts: Vec<Part>,
}

#[derive(Debug)]
struct Part {
    chunk: Blob,
    /// The position in the originals.
    start: u64,
    /// The places of the chunk's bytes in the merged file.
    runs: Vec<Run>,
    /// From the first to the last of these places.
    extent: Range<usize>,
}

impl MergePlan {
    /// `max_bytes` bounds the map, and the bytes of the originals that the file lacks.
    pub(super) fn new(file: &MergedFile, chunks: &[Blob], max_bytes: u64) -> Option<Self> {
        let map = Map::decode_within(&file.map, file.bytes, max_bytes)?;
        let (mut parts, mut total) = (Vec::new(), 0);
        for &chunk in chunks {
            parts.push(Part { chunk, start: total, runs: Vec::new(), extent: 0..0 });
            total += chunk.bytes;
        }
        for run in map.runs() {
            let number = number_at(&parts, run.in_media);
            let part = parts.get_mut(number)?;
            if run.length == 0 || run.media_end() > part.start + part.chunk.bytes {
                return None;
            }
            let first = if part.runs.is_empty() { run.in_blob } else { part.extent.start };
            part.extent = first..run.blob_end();
            let in_blob = (run.in_media - part.start) as usize;
            part.runs.push(Run { in_blob, in_media: run.in_blob as u64, length: run.length });
        }
        for part in &mut parts {
            part.runs.sort_by_key(|run| run.in_blob);
        }
        let are_disjoint =
            parts.iter().all(|part| part.runs.is_sorted_by(|one, next| one.blob_end() <= next.in_blob));
        // A pack has only one map for each address.
        let are_distinct =
            chunks.iter().map(|chunk| chunk.cid).collect::<BTreeSet<_>>().len() == chunks.len();
        let lacking_bytes = total.saturating_sub(file.bytes - map.literal_bytes() as u64);
        (are_disjoint && are_distinct && lacking_bytes <= max_bytes && max_open(&parts) <= MAX_OPEN_CHUNKS)
            .then(|| Self {
                bytes: file.bytes,
                hash: blake3::Hash::from_bytes(*file.hash),
                name: blake3::hash(&file.map).to_hex()[..32].to_owned(),
                map,
                parts,
            })
    }

    /// The chunks in the order in which the file needs them.
    pub(super) fn order(&self) -> Vec<Blob> {
        let mut parts: Vec<_> = self.parts.iter().collect();
        parts.sort_by_key(|part| part.extent.start);
        parts.into_iter().map(|part| part.chunk).collect()
    }
}

/// Writes a merged file from its start to its end.
#[derive(Debug)]
pub(super) struct Merger {
    pub(super) plan: Arc<MergePlan>,
    /// The maps of the chunks that are completely in the file.
    pub(super) maps: PackWriter,
    /// The chunks that are not, by their addresses.
    waiting: BTreeMap<Cid, (usize, Bytes)>,
    runs_done: usize,
    literals_done: usize,
    /// Hashes all written bytes.
    hasher: blake3::Hasher,
}

impl Merger {
    /// `folder` is for temporary files.
    pub(super) fn new(plan: Arc<MergePlan>, folder: &Path) -> io::Result<Self> {
        Ok(Self {
            plan,
            maps: PackWriter::new(folder, Vec::new())?,
            waiting: BTreeMap::new(),
            runs_done: 0,
            literals_done: 0,
            hasher: blake3::Hasher::new(),
        })
    }

    /// Takes the verified chunk at this position of the originals. Returns the chunks that the file now has completely.
    pub(super) fn add(&mut self, start: u64, bytes: Bytes, file: &File) -> io::Result<Vec<Blob>> {
        let plan = Arc::clone(&self.plan);
        let number = number_at(&plan.parts, start);
        self.waiting.insert(plan.parts[number].chunk.cid, (number, bytes));
        self.write(&plan, file)?;
        let (end, mut complete) = (self.hasher.count() as usize, Vec::new());
        for (_, (number, bytes)) in self.waiting.extract_if(.., |_, one| plan.parts[one.0].extent.end <= end)
        {
            let part = &plan.parts[number];
            self.maps.append(part.chunk, &Map::new(&bytes, part.runs.clone()).encode()?)?;
            complete.push(part.chunk);
        }
        Ok(complete)
    }

    /// Whether the file is complete, and has the hash that the other node has named.
    pub(super) fn is_intact(&self) -> bool {
        self.hasher.count() == self.plan.bytes && self.hasher.finalize() == self.plan.hash
    }

    /// Writes until a chunk is missing. After a failure, the next call writes the same bytes again.
    fn write(&mut self, plan: &MergePlan, file: &File) -> io::Result<()> {
        let mut out = BufWriter::with_capacity(WRITE_BYTES, Output { file, hasher: self.hasher.clone() });
        let (mut runs_done, mut end) = (self.runs_done, self.hasher.count() as usize);
        let mut literals = &plan.map.literals()[self.literals_done..];
        for run in &plan.map.runs()[self.runs_done..] {
            let part = &plan.parts[number_at(&plan.parts, run.in_media)];
            let Some((_, chunk)) = self.waiting.get(&part.chunk.cid) else { break };
            let (before, later) = literals.split_at(run.in_blob - end);
            out.write_all(before)?;
            out.write_all(&chunk[(run.in_media - part.start) as usize..][..run.length])?;
            (literals, end) = (later, run.blob_end());
            runs_done += 1;
        }
        if runs_done == plan.map.runs().len() {
            out.write_all(std::mem::take(&mut literals))?;
        }
        self.hasher = out.into_inner().map_err(IntoInnerError::into_error)?.hasher;
        (self.runs_done, self.literals_done) = (runs_done, plan.map.literal_bytes() - literals.len());
        Ok(())
    }
}

/// Continues a file after the bytes that its hasher has had.
struct Output<'a> {
    file: &'a File,
    hasher: blake3::Hasher,
}

impl Write for Output<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write_all_at(bytes, self.hasher.count())?;
        self.hasher.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The map that builds the merged media of a pack from its `chunks`. Fails if it needs more than `max_bytes` of literals.
pub(super) fn invert(pack: &Pack, chunks: &[Blob], media: &JoinedFiles, max_bytes: u64) -> io::Result<Map> {
    let (mut found, mut start) = (Vec::new(), 0);
    for chunk in chunks {
        let map = pack.map(&chunk.cid)?;
        found.extend(map.runs().iter().map(|run| Run {
            in_blob: run.in_media as usize,
            in_media: start + run.in_blob as u64,
            length: run.length,
        }));
        start += chunk.bytes;
    }
    found.sort_by_key(|run| run.in_blob);
    found.push(Run { in_blob: media.bytes() as usize, in_media: 0, length: 0 });
    let (mut runs, mut gaps, mut end, mut literal_bytes) = (Vec::new(), Vec::new(), 0_usize, 0);
    for Run { in_blob, in_media, length } in found {
        if in_blob > end {
            gaps.push(Run { in_blob: literal_bytes, in_media: end as u64, length: in_blob - end });
            literal_bytes += in_blob - end;
        }
        // Equal packets, and equal bytes around packets, can have one place.
        let shared = end.saturating_sub(in_blob);
        if shared < length {
            let in_media = in_media + shared as u64;
            runs.push(Run { in_blob: in_blob + shared, in_media, length: length - shared });
        }
        end = end.max(in_blob + length);
    }
    if literal_bytes as u64 > max_bytes {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    let literals = Map::of_parts(gaps, Vec::new()).apply(media)?;
    Ok(Map::of_parts(runs, literals.to_vec()))
}

/// The part that has this position of the originals, or the last one.
fn number_at(parts: &[Part], position: u64) -> usize {
    parts.partition_point(|part| part.start <= position).saturating_sub(1)
}

/// The largest number of extents that have one place in common.
fn max_open(parts: &[Part]) -> usize {
    let (mut starts, mut ends): (Vec<_>, Vec<_>) =
        parts.iter().map(|part| (part.extent.start, part.extent.end)).unzip();
    starts.sort_unstable();
    ends.sort_unstable();
    let open = starts.iter().zip(1_usize..);
    open.map(|(start, begun)| begun.saturating_sub(ends.partition_point(|end| end <= start)))
        .max()
        .unwrap_or(0)
}
