//! The file of a pack: a signature, the maps, a record with the header and the list of blobs, and the position of that record.

use std::{
    fs::File,
    io::{self, BufReader, Read, Seek, SeekFrom, Write},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

use horahora_protocol::{Cid, manifest::Blob};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tempfile::NamedTempFile;

use super::{HashedFiles, Header, JoinedFiles, Map, hashed::changed};
use crate::blobs::Buffer;

const SIGNATURE: &[u8; 16] = b"horahora pack 1\n";

/// A blob, and the position and length of its map.
type Entry = (Blob, u64, u32);

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Contents {
    /// Sorted by address.
    entries: Vec<Entry>,
    /// The media, if it consists of chunks.
    chunks: Vec<Blob>,
}

impl Contents {
    fn entry(&self, cid: &Cid) -> Option<&Entry> {
        self.entries.binary_search_by_key(cid, |(blob, ..)| blob.cid).ok().map(|at| &self.entries[at])
    }

    /// `file` has the maps.
    fn encoded_map(&self, cid: &Cid, file: &File) -> io::Result<(Blob, Vec<u8>)> {
        let (blob, start, length) = self.entry(cid).ok_or(io::ErrorKind::NotFound)?;
        let mut encoded = vec![0; *length as usize];
        file.read_exact_at(&mut encoded, *start)?;
        Ok((*blob, encoded))
    }

    fn map(&self, cid: &Cid, file: &File) -> io::Result<Map> {
        let (blob, encoded) = self.encoded_map(cid, file)?;
        Ok(Map::decode(&encoded, blob.bytes).ok_or(io::ErrorKind::InvalidData)?)
    }
}

/// An open pack.
#[derive(Debug)]
pub struct Pack {
    pub header: Header,
    contents: Contents,
    pub(super) file: File,
    maps_end: u64,
}

impl Pack {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let (mut file, mut position) = (File::open(path)?, [0; 8]);
        file.seek(SeekFrom::End(-8))?;
        file.read_exact(&mut position)?;
        let maps_end = file.seek(SeekFrom::Start(u64::from_le_bytes(position)))?;
        let (header, contents) = read_record(&mut BufReader::new(&file))?;
        Ok(Self { header, contents, file, maps_end })
    }

    pub fn blobs(&self) -> impl Iterator<Item = Blob> {
        self.contents.entries.iter().map(|(blob, ..)| *blob)
    }

    #[must_use]
    pub fn size_of(&self, cid: &Cid) -> Option<u64> {
        self.contents.entry(cid).map(|(blob, ..)| blob.bytes)
    }

    /// Size of the pack and of the files that the node wrote for it.
    #[must_use]
    pub fn bytes_on_disk(&self) -> u64 {
        let files = self.header.media.own().into_iter().flat_map(|own| own.files.iter().chain(&own.sidecars));
        self.file.metadata().map_or(0, |found| found.len()) + files.map(|(_, bytes)| bytes).sum::<u64>()
    }

    /// Whether these files give a blob of the pack.
    #[must_use]
    pub fn is_intact_in(&self, cid: &Cid, media: &JoinedFiles) -> bool {
        self.map(cid).and_then(|map| map.apply(media)).is_ok_and(|bytes| cid.matches(&bytes))
    }

    /// A byte on the disk without which a blob cannot be read. `blobs` is the blob folder.
    #[must_use]
    pub fn locate(&self, cid: &Cid, blobs: &Path) -> Option<(PathBuf, u64)> {
        let ((_, start, _), map, files) =
            (self.contents.entry(cid)?, self.map(cid).ok()?, self.header.media.files(blobs));
        let last = map.spans(0, 0).pop().map_or(0..0, |span| span.range);
        Some(match super::joined::overlaps(files.iter().map(|(_, bytes)| *bytes), last).pop() {
            Some((number, range)) => (files[number].0.clone(), range.start.midpoint(range.end)),
            None => (blobs.join(self.header.id.path()), *start),
        })
    }

    /// A blob with arbitrary bytes in the places that come from the media, which is not read.
    #[must_use]
    pub fn outline(&self, cid: &Cid) -> Option<Buffer> {
        self.map(cid).ok().map(|map| map.outline())
    }

    pub(super) fn chunks(&self) -> &[Blob] {
        &self.contents.chunks
    }

    pub(super) fn map(&self, cid: &Cid) -> io::Result<Map> {
        self.contents.map(cid, &self.file)
    }

    pub(super) fn encoded_map(&self, cid: &Cid) -> io::Result<(Blob, Vec<u8>)> {
        self.contents.encoded_map(cid, &self.file)
    }
}

/// A pack that is being written. Dropping it leaves nothing.
#[derive(Debug)]
pub struct PackWriter {
    file: NamedTempFile,
    contents: Contents,
    /// The blobs that were added from their stored form, and not taken over from the previous pack.
    pub(super) added: Vec<Cid>,
    pub(super) is_continued: bool,
}

impl PackWriter {
    /// Starts a pack in a folder for temporary files. `chunks` are the media, unless it is in files.
    pub fn new(folder: &Path, chunks: Vec<Blob>) -> io::Result<Self> {
        // The default permissions of temporary files would keep a backup's user from reading the pack.
        let mut file = tempfile::Builder::new().make_in(folder, |path| File::create_new(path))?;
        file.as_file_mut().write_all(SIGNATURE)?;
        Ok(Self {
            file,
            contents: Contents { entries: Vec::new(), chunks },
            added: Vec::new(),
            is_continued: false,
        })
    }

    /// Starts with the maps of an existing pack.
    pub fn continuing(folder: &Path, pack: &Pack) -> io::Result<Self> {
        const STEP: usize = 1 << 20;
        let mut writer = Self::new(folder, Vec::new())?;
        for start in (SIGNATURE.len() as u64..pack.maps_end).step_by(STEP) {
            let mut bytes = vec![0; (pack.maps_end - start).min(STEP as u64) as usize];
            pack.file.read_exact_at(&mut bytes, start)?;
            writer.file.as_file_mut().write_all(&bytes)?;
        }
        Ok(Self { contents: pack.contents.clone(), is_continued: true, ..writer })
    }

    #[must_use]
    pub fn has(&self, cid: &Cid) -> bool {
        self.contents.entry(cid).is_some()
    }

    /// Adds a blob, after checking that the stored form of its map gives exactly this blob.
    pub fn add(&mut self, blob: Blob, map: &Map, media: &HashedFiles) -> io::Result<()> {
        let encoded = map.encode()?;
        let built = Map::decode(&encoded, blob.bytes).map(|map| map.apply_hashed(media)).transpose()?;
        if !built.is_some_and(|bytes| blob.cid.matches(&bytes)) {
            return Err(changed());
        }
        self.append(blob, &encoded)
    }

    /// Adds a chunk, after checking that the media has it at this position.
    pub fn add_chunk(&mut self, chunk: Blob, start: u64, media: &HashedFiles) -> io::Result<()> {
        media.check(chunk, start)?;
        self.append(chunk, &Map::of_range(start, chunk.bytes).encode()?)
    }

    /// Declares that some added blobs have no stored form which the pack replaces.
    pub fn set_new(&mut self, is_new: impl Fn(&Cid) -> bool) {
        self.added.retain(|cid| !is_new(cid));
    }

    /// Adds a verified map.
    pub(super) fn append(&mut self, blob: Blob, encoded: &[u8]) -> io::Result<()> {
        let Err(at) = self.contents.entries.binary_search_by_key(&blob.cid, |(blob, ..)| blob.cid) else {
            return Ok(());
        };
        // A manifest can name one of its chunks as a segment. That chunk must stay loose.
        if self.contents.chunks.contains(&blob) {
            return Ok(());
        }
        let file = self.file.as_file_mut();
        let start = file.stream_position()?;
        file.write_all(encoded)?;
        self.contents.entries.insert(at, (blob, start, encoded.len() as u32));
        self.added.push(blob.cid);
        Ok(())
    }

    pub(super) fn map(&self, cid: &Cid) -> io::Result<Map> {
        self.contents.map(cid, self.file.as_file())
    }

    pub(super) fn encoded_map(&self, cid: &Cid) -> io::Result<(Blob, Vec<u8>)> {
        self.contents.encoded_map(cid, self.file.as_file())
    }

    /// Returns the complete file. The caller syncs it before it gets its name.
    pub(super) fn finish(mut self, header: &Header) -> io::Result<tempfile::TempPath> {
        let file = self.file.as_file_mut();
        let position = file.stream_position()?;
        write_record(file, &(header, &self.contents))?;
        file.write_all(&position.to_le_bytes())?;
        Ok(self.file.into_temp_path())
    }
}

/// Writes a value as its length, its hash and its DAG-CBOR form.
pub(super) fn write_record(out: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    let body = serde_ipld_dagcbor::to_vec(value).map_err(io::Error::other)?;
    out.write_all(&[&(body.len() as u32).to_le_bytes()[..], blake3::hash(&body).as_bytes(), &body].concat())
}

pub(super) fn read_record<T: DeserializeOwned>(from: &mut impl Read) -> io::Result<T> {
    let (mut length, mut hash, mut body) = ([0; 4], [0; 32], Vec::new());
    from.read_exact(&mut length)?;
    from.read_exact(&mut hash)?;
    from.take(u32::from_le_bytes(length).into()).read_to_end(&mut body)?;
    let value = (blake3::hash(&body) == hash).then(|| serde_ipld_dagcbor::from_slice(&body).ok());
    Ok(value.flatten().ok_or(io::ErrorKind::InvalidData)?)
}
