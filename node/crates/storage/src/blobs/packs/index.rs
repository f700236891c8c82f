//! Finds the packs that contain a blob. Memory has only four bytes of each address, and the pack itself has the rest.
//!
//! A file beside the packs caches the index, because a hard disk needs minutes to open ten thousand packs.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{self, BufRead, BufReader, BufWriter, Write},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_protocol::Cid;
use lru::LruCache;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{
    FOLDER, Header, Pack, PackId,
    file::{read_record, write_record},
};

const CACHE_FILE: &str = "index";
const MAX_OPEN_PACKS: usize = 32;

type Prefix = [u8; 4];
/// Size of a file and the time of its last change.
type Version = (u64, i64, i64);

/// A pack in the cache file.
#[derive(Serialize, Deserialize)]
struct Record {
    version: Version,
    header: Header,
    prefixes: ByteBuf,
}

impl Record {
    fn of(pack: &Pack) -> io::Result<Self> {
        let prefixes = ByteBuf::from(pack.blobs().flat_map(|blob| prefix(&blob.cid)).collect::<Vec<_>>());
        Ok(Self { version: version(&pack.file.metadata()?), header: pack.header.clone(), prefixes })
    }

    fn keys(&self, number: u32) -> impl Iterator<Item = (Prefix, u32)> {
        self.prefixes.as_chunks().0.iter().map(move |prefix| (*prefix, number))
    }
}

/// The packs of a blob folder.
#[derive(Debug)]
pub struct PackIndex {
    /// The blob folder.
    pub dir: PathBuf,
    folder_version: Option<Version>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    numbers: BTreeMap<PackId, u32>,
    /// By number. `None` after a deletion.
    headers: Vec<Option<Arc<Header>>>,
    /// The stems of the node's own files, in lower case.
    names: BTreeSet<(String, u32)>,
    /// May also name packs that no longer have the blob.
    blobs: BTreeSet<(Prefix, u32)>,
    open: LruCache<u32, Arc<Pack>>,
}

impl State {
    fn set_header(&mut self, number: u32, header: Option<Header>) {
        if let Some(key) = self.headers[number as usize].as_ref().and_then(|old| name_key(old, number)) {
            self.names.remove(&key);
        }
        self.names.extend(header.as_ref().and_then(|new| name_key(new, number)));
        self.headers[number as usize] = header.map(Arc::new);
        self.open.pop(&number);
    }
}

impl PackIndex {
    /// Reads the packs of another node. Nothing is written.
    pub fn read_only(dir: &Path) -> io::Result<Self> {
        let folder_version = folder_version(dir);
        Ok(Self { folder_version, ..Self::new(dir, read_records(dir)?.0) })
    }

    pub(in crate::blobs) fn load(dir: &Path) -> io::Result<Self> {
        let (records, is_cached) = read_records(dir)?;
        if !is_cached && let Err(error) = write_cache(dir, &records) {
            tracing::warn!("could not save the index of the videos, so the next start takes longer: {error}");
        }
        Ok(Self::new(dir, records))
    }

    fn new(dir: &Path, records: Vec<Record>) -> Self {
        let state = State {
            blobs: records.iter().zip(0..).flat_map(|(record, number)| record.keys(number)).collect(),
            names: records
                .iter()
                .zip(0..)
                .filter_map(|(record, number)| name_key(&record.header, number))
                .collect(),
            numbers: records.iter().map(|record| record.header.id.clone()).zip(0..).collect(),
            headers: records.into_iter().map(|record| Some(Arc::new(record.header))).collect(),
            open: LruCache::unbounded(),
        };
        Self { dir: dir.to_owned(), folder_version: None, state: Mutex::new(state) }
    }

    /// Whether the other node has changed its packs since they were read.
    pub(in crate::blobs) fn is_outdated(&self) -> bool {
        self.folder_version != folder_version(&self.dir)
    }

    pub fn headers(&self) -> Vec<Arc<Header>> {
        self.state.lock().headers.iter().flatten().cloned().collect()
    }

    pub fn header(&self, id: &PackId) -> Option<Arc<Header>> {
        let state = self.state.lock();
        state.headers[*state.numbers.get(id)? as usize].clone()
    }

    /// Whether another pack names the same files. A backup can keep the pack of a deleted video whose name was used again.
    pub fn shares_name(&self, header: &Header) -> bool {
        let Some(own) = header.media.own() else { return false };
        self.named(&own.stem).iter().any(|other| {
            other.id != header.id && other.media.own().is_some_and(|other| other.stem == own.stem)
        })
    }

    /// The packs whose own files have this stem, if case is ignored.
    pub fn named(&self, stem: &str) -> Vec<Arc<Header>> {
        let name = stem.to_lowercase();
        let state = self.state.lock();
        let found = state.names.range((name.clone(), 0)..=(name, u32::MAX));
        found.filter_map(|(_, number)| state.headers[*number as usize].clone()).collect()
    }

    /// Whether a pack exists, even if it is unreadable.
    pub fn has_file(&self, id: &PackId) -> bool {
        self.dir.join(id.path()).exists()
    }

    /// `None` also if the pack is unreadable.
    pub fn get(&self, id: &PackId) -> Option<Arc<Pack>> {
        let number = *self.state.lock().numbers.get(id)?;
        self.open(number)
    }

    pub fn containing(&self, cid: Cid) -> impl Iterator<Item = Arc<Pack>> {
        let keys = (prefix(&cid), 0)..=(prefix(&cid), u32::MAX);
        let numbers: Vec<u32> = self.state.lock().blobs.range(keys).map(|(_, number)| *number).collect();
        numbers
            .into_iter()
            .filter_map(|number| self.open(number))
            .filter(move |pack| pack.size_of(&cid).is_some())
    }

    /// Reads a pack whose file is new or was replaced.
    pub(in crate::blobs) fn add(&self, id: &PackId) -> io::Result<()> {
        let record = Record::of(&Pack::open(&self.dir.join(id.path()))?)?;
        // The next start reads the pack itself if this fails.
        if !id.is_partial() {
            let cache =
                File::options().append(true).create(true).open(self.dir.join(FOLDER).join(CACHE_FILE));
            let _ = cache.and_then(|mut cache| write_record(&mut cache, &record));
        }
        let state = &mut *self.state.lock();
        let number = *state.numbers.entry(id.clone()).or_insert_with(|| {
            state.headers.push(None);
            state.headers.len() as u32 - 1
        });
        state.blobs.extend(record.keys(number));
        state.set_header(number, Some(record.header));
        Ok(())
    }

    pub(super) fn remove(&self, id: &PackId) {
        let mut state = self.state.lock();
        if let Some(number) = state.numbers.remove(id) {
            state.set_header(number, None);
        }
    }

    /// Writes the cache again without the deleted packs, because their records have the titles of their videos.
    pub(super) fn prune_cache(&self) -> io::Result<()> {
        let mut records: Vec<_> = read_cache(&self.dir).0.into_values().collect();
        records.retain(|record| self.header(&record.header.id).is_some());
        match write_cache(&self.dir, &records) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            written => written,
        }
    }

    fn open(&self, number: u32) -> Option<Arc<Pack>> {
        let (known, header) = {
            let mut state = self.state.lock();
            (state.open.get(&number).cloned(), state.headers[number as usize].clone()?)
        };
        // Somebody may have deleted the file without this program.
        if let Some(pack) = known.filter(|pack| pack.file.metadata().is_ok_and(|found| found.nlink() > 0)) {
            return Some(pack);
        }
        let pack = Arc::new(Pack::open(&self.dir.join(header.id.path())).ok()?);
        let mut state = self.state.lock();
        if state.headers[number as usize].as_ref().is_some_and(|now| Arc::ptr_eq(now, &header)) {
            state.open.put(number, Arc::clone(&pack));
            if state.open.len() > MAX_OPEN_PACKS {
                state.open.pop_lru();
            }
        }
        Some(pack)
    }
}

/// Returns the latest record of each pack in the cache file, and whether it has nothing else.
fn read_cache(dir: &Path) -> (BTreeMap<PackId, Record>, bool) {
    let (mut cached, mut is_cached) = (BTreeMap::new(), true);
    if let Ok(mut cache) = File::open(dir.join(FOLDER).join(CACHE_FILE)).map(BufReader::new) {
        while !cache.fill_buf().is_ok_and(<[u8]>::is_empty) {
            let Ok(record) = read_record::<Record>(&mut cache) else {
                is_cached = false;
                break;
            };
            is_cached &= cached.insert(record.header.id.clone(), record).is_none();
        }
    }
    (cached, is_cached)
}

/// Returns the records of all readable packs, and whether the cache has exactly these.
fn read_records(dir: &Path) -> io::Result<(Vec<Record>, bool)> {
    let ((mut cached, mut is_cached), mut records) = (read_cache(dir), Vec::new());
    let entries = match fs::read_dir(dir.join(FOLDER)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok((records, true)),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        let Some(id) = entry.file_name().to_str().and_then(PackId::from_file_name) else { continue };
        let known = cached
            .remove(&id)
            .filter(|record| entry.metadata().is_ok_and(|found| version(&found) == record.version));
        is_cached &= known.is_some();
        match known.map_or_else(|| Record::of(&Pack::open(&entry.path())?), Ok) {
            Ok(record) => records.push(record),
            Err(error) => tracing::error!(
                "could not read {}, so its video counts as damaged: {error}",
                entry.path().display()
            ),
        }
    }
    Ok((records, is_cached && cached.is_empty()))
}

fn write_cache(dir: &Path, records: &[Record]) -> io::Result<()> {
    let mut out = BufWriter::new(File::create(dir.join(FOLDER).join(CACHE_FILE))?);
    records.iter().try_for_each(|record| write_record(&mut out, record))?;
    out.flush()
}

fn name_key(header: &Header, number: u32) -> Option<(String, u32)> {
    Some((header.media.own()?.stem.to_lowercase(), number))
}

fn prefix(cid: &Cid) -> Prefix {
    std::array::from_fn(|at| cid.hash()[at])
}

fn version(found: &fs::Metadata) -> Version {
    (found.len(), found.mtime(), found.mtime_nsec())
}

fn folder_version(dir: &Path) -> Option<Version> {
    fs::metadata(dir.join(FOLDER)).ok().as_ref().map(version)
}
