//! The files of a copy while its chunks arrive: the originals, or the merged file that a hint describes. A pack of their own lists
//! the chunks that are on the disk, so those are read, counted and deleted like all other blobs.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    os::unix::fs::FileExt,
    path::PathBuf,
    sync::Arc,
};

use bytes::Bytes;
use horahora_protocol::{
    Cid, Codec,
    manifest::{Blob, Manifest},
};
use horahora_system::{boxed, disk, file_name, file_system};
use parking_lot::Mutex;

use super::{
    FOLDER, Header, Hint, JoinedFiles, Map, Media, OwnFiles, PackId, PackWriter, VIDEOS,
    merge::{MergePlan, Merger},
};
use crate::blobs::{BlobError, Blobs, Buffer, blocking, damage};

/// The folder of these files in [`VIDEOS`]. They get their final name by a hard link, so it must be on the same disk.
const INCOMPLETE: &str = ".incomplete";
/// The pack is written again after this many bytes, or after this fraction of a large video. A power cut loses at most that.
const SAVE_BYTES: u64 = 64 << 20;
const SAVE_DIVISOR: u64 = 50;

/// The packs whose files are being written.
#[derive(Debug, Default)]
pub(super) struct OpenPartials(Mutex<BTreeSet<PackId>>);

/// The exclusive right to write the files of a capture.
#[derive(Debug)]
pub struct PartialFiles(Arc<Inner>);

/// A complete file with all originals, and the verified maps of its blobs. Neither is synced.
#[derive(Debug)]
pub struct MappedFile {
    pub path: PathBuf,
    pub merged_hash: Option<String>,
    pub writer: PackWriter,
}

#[derive(Debug)]
struct Inner {
    claim: Claim,
    files: Vec<File>,
    /// A file can have the same chunk several times.
    places: BTreeMap<Cid, Vec<Place>>,
    /// Writes the only file, if that is a merged one.
    merger: Option<Mutex<Merger>>,
    /// Chunks that were verified and written since the files were opened.
    written: Mutex<BTreeSet<Cid>>,
    /// Chunks that are in the files, but not yet in the pack.
    unsaved: Mutex<Vec<Blob>>,
    save_bytes: u64,
}

#[derive(Debug, Clone, Copy)]
struct Place {
    file: usize,
    in_file: u64,
    in_media: u64,
    bytes: u64,
}

/// Deletes the files when it is dropped, unless a pack names them.
#[derive(Debug)]
struct Claim {
    blobs: Blobs,
    header: Header,
}

impl PartialFiles {
    /// Starts or continues the files. `None` if another job writes them, or if they are not [possible](are_possible). Without a
    /// hint, a merged file cannot be continued, and is left for an attempt that has one.
    #[boxed]
    pub async fn open(
        blobs: &Blobs,
        manifest: &Manifest,
        hint: Option<&Hint>,
    ) -> Result<Option<Self>, BlobError> {
        let plan = hint.and_then(|hint| hint.merge.clone());
        let header = header_of(manifest, plan.as_deref());
        let earlier = blobs.packs.index.header(&header.id);
        if !are_possible(blobs)
            || (plan.is_none() && earlier.as_deref().is_some_and(is_merged))
            || !blobs.packs.partials.0.lock().insert(header.id.clone())
        {
            return Ok(None);
        }
        let claim = Claim { blobs: blobs.clone(), header };
        let changes = blobs.packs().change().await;
        if blobs.is_disk_missing() {
            return Err(BlobError::Unmounted);
        }
        // The pack would otherwise list chunks that the new, empty file lacks.
        if !blobs.packs().has_files(&claim.header)
            || earlier.is_some_and(|old| old.media != claim.header.media)
        {
            changes.dissolve(&claim.header.id, &BTreeSet::new()).await?;
        }
        let files = claim.open_files()?;
        drop(changes);
        let bytes: u64 = manifest.original.iter().map(|file| file.bytes).sum();
        let save_bytes = SAVE_BYTES.max(bytes / SAVE_DIVISOR);
        let merger = plan.map(|plan| Merger::new(plan, &blobs.dir.join("tmp"))).transpose()?.map(Mutex::new);
        let (places, written, unsaved) = (places_of(manifest), Mutex::default(), Mutex::default());
        let partial = Self(Arc::new(Inner { claim, files, places, merger, written, unsaved, save_bytes }));
        if partial.0.merger.is_none() {
            partial.recover().await?;
        }
        Ok(Some(partial))
    }

    /// The order of the chunks, if the file needs one. Chunks that come early wait in memory.
    #[must_use]
    pub fn order(&self) -> Option<Vec<Blob>> {
        self.0.merger.as_ref().map(|merger| merger.lock().plan.order())
    }

    /// Whether this is a chunk that has to be written. A merged file is always written from its start.
    #[must_use]
    pub fn lacks(&self, cid: &Cid) -> bool {
        let Claim { blobs, header } = &self.0.claim;
        let is_listed = || blobs.packs.index.get(&header.id).is_some_and(|pack| pack.size_of(cid).is_some());
        self.0.places.contains_key(cid) && (self.0.merger.is_some() || !(is_listed() && blobs.has(cid)))
    }

    /// Writes a chunk that was checked against its address.
    #[boxed]
    pub async fn write(&self, cid: Cid, bytes: Bytes) -> Result<(), BlobError> {
        let inner = Arc::clone(&self.0);
        let is_due = blocking(move || inner.write(cid, &bytes)).await?;
        if is_due { self.save().await } else { Ok(()) }
    }

    /// Syncs the chunks that were written, and lists them in the pack. From then on they count as stored.
    #[boxed]
    pub async fn save(&self) -> Result<(), BlobError> {
        let chunks = std::mem::take(&mut *self.0.unsaved.lock());
        if chunks.is_empty() {
            return Ok(());
        }
        let inner = Arc::clone(&self.0);
        blocking(move || Ok(inner.files.iter().try_for_each(File::sync_data)?)).await?;
        let changes = self.0.claim.blobs.packs().change().await;
        let inner = Arc::clone(&self.0);
        blocking(move || {
            let _changes = changes;
            Ok(inner.list(&chunks)?)
        })
        .await
    }

    /// Checks the complete file against the hint with which it was opened. `None` if any hash differs.
    #[boxed]
    pub async fn verify(&self, hint: Hint) -> Result<Option<MappedFile>, BlobError> {
        let Claim { blobs, header } = &self.0.claim;
        if self.0.merger.as_ref().is_some_and(|merger| !merger.lock().is_intact()) {
            return Ok(None);
        }
        let mut writer = PackWriter::new(&blobs.dir.join("tmp"), Vec::new())?;
        for (&cid, places) in &self.0.places {
            let (inner, is_written) = (Arc::clone(&self.0), self.0.written.lock().contains(&cid));
            // The file may have been damaged since an earlier run wrote this chunk.
            if !is_written && (inner.merger.is_some() || !blocking(move || Ok(inner.is_intact(cid))).await?) {
                return Ok(None);
            }
            writer.append(Blob { cid, bytes: places[0].bytes }, &self.0.encoded_map(&cid)?)?;
        }
        let mut files = header.media.files(&blobs.dir);
        let writer = hint.verify(JoinedFiles::open(&files)?, writer).await?;
        let merged_hash = header.media.own().and_then(|own| own.merged_hash.clone());
        Ok(writer.zip(files.pop()).map(|(writer, (path, _))| MappedFile { path, merged_hash, writer }))
    }

    /// Finds the chunks that an earlier run wrote after its last save.
    async fn recover(&self) -> Result<(), BlobError> {
        for (&cid, places) in &self.0.places {
            let is_inside = |place: &Place| {
                self.0.files[place.file]
                    .metadata()
                    .is_ok_and(|found| found.len() >= place.in_file + place.bytes)
            };
            if places.iter().all(is_inside) && self.lacks(&cid) {
                let inner = Arc::clone(&self.0);
                blocking(move || {
                    if inner.is_intact(cid) {
                        inner.unsaved.lock().push(Blob { cid, bytes: inner.places[&cid][0].bytes });
                    }
                    Ok(())
                })
                .await?;
            }
        }
        self.save().await
    }
}

impl Inner {
    /// Returns whether it is time to save. The first chunk is saved at once, because files without a pack are not continued.
    /// The last one is not, because the video may get its final pack instead.
    fn write(&self, cid: Cid, bytes: &Bytes) -> Result<bool, BlobError> {
        let Claim { blobs, header } = &self.claim;
        let blob = Blob { cid, bytes: bytes.len() as u64 };
        let places = self.places.get(&cid).filter(|places| places[0].bytes == blob.bytes);
        let mut complete = vec![blob];
        for place in places.ok_or(BlobError::Damaged(cid))? {
            blobs.check_disk_space(Codec::Raw, bytes.len())?;
            match &self.merger {
                Some(merger) => {
                    complete = merger.lock().add(place.in_media, bytes.clone(), &self.files[0])?
                }
                None => self.files[place.file].write_all_at(bytes, place.in_file)?,
            }
        }
        let (mut written, mut unsaved) = (self.written.lock(), self.unsaved.lock());
        written.extend(complete.iter().map(|chunk| chunk.cid));
        unsaved.extend(complete);
        let unsaved_bytes: u64 = unsaved.iter().map(|chunk| chunk.bytes).sum();
        Ok(written.len() < self.places.len()
            && (unsaved_bytes >= self.save_bytes || blobs.packs.index.header(&header.id).is_none()))
    }

    /// Whether the originals have a chunk at all of its places.
    fn is_intact(&self, cid: Cid) -> bool {
        let places = &self.places[&cid];
        let mut bytes = Buffer::new(places[0].bytes as usize);
        places.iter().all(|place| {
            self.files[place.file].read_exact_at(&mut bytes, place.in_file).is_ok() && cid.matches(&bytes)
        })
    }

    /// The map of a chunk that is in the files.
    fn encoded_map(&self, cid: &Cid) -> io::Result<Vec<u8>> {
        let place = self.places[cid][0];
        match &self.merger {
            Some(merger) => merger.lock().maps.encoded_map(cid).map(|(_, encoded)| encoded),
            None => Map::of_range(place.in_media, place.bytes).encode(),
        }
    }

    /// The caller has the right to change packs.
    fn list(&self, chunks: &[Blob]) -> io::Result<()> {
        let Claim { blobs, header } = &self.claim;
        // The video was deleted, or has got its file in another way.
        if !blobs.packs().has_files(header) {
            return Ok(());
        }
        let folder = blobs.dir.join("tmp");
        let mut writer = match blobs.packs.index.get(&header.id) {
            Some(pack) => PackWriter::continuing(&folder, &pack)?,
            None => PackWriter::new(&folder, Vec::new())?,
        };
        for chunk in chunks {
            writer.append(*chunk, &self.encoded_map(&chunk.cid)?)?;
        }
        let file = writer.finish(header)?;
        File::open(&file)?.sync_data()?;
        fs::create_dir_all(blobs.dir.join(FOLDER))?;
        file_system::move_file(&file, &blobs.dir.join(header.id.path()))?;
        blobs.packs.index.add(&header.id)?;
        for chunk in chunks {
            damage::remove_aside(&blobs.path(&chunk.cid));
            blobs.findings.forget(&chunk.cid);
        }
        Ok(())
    }
}

impl Claim {
    fn open_files(&self) -> io::Result<Vec<File>> {
        let _folders = self.blobs.packs.partials.0.lock();
        let open = |(path, _): (PathBuf, u64)| {
            path.parent().map(fs::create_dir_all).transpose()?;
            File::options().read(true).write(true).create(true).truncate(false).open(path)
        };
        self.header.media.files(&self.blobs.dir).into_iter().map(open).collect()
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let mut open = self.blobs.packs.partials.0.lock();
        open.remove(&self.header.id);
        remove_if_unlisted(&self.blobs, &self.header.id);
    }
}

/// Whether copies are written into partial files. They are not if their chunks can be linked from shared folders.
#[must_use]
pub fn are_possible(blobs: &Blobs) -> bool {
    blobs.shared.is_empty()
}

/// The partial files of a capture, if they are its originals and have every chunk. Only a read shows whether they are intact.
#[must_use]
pub fn complete_files(blobs: &Blobs, manifest: &Manifest) -> Option<Vec<PathBuf>> {
    let pack = blobs.packs.index.get(&PackId::of(manifest).partial())?;
    let mut chunks = manifest.original.iter().flat_map(|file| &file.chunks);
    let is_complete = !is_merged(&pack.header)
        && blobs.packs().has_files(&pack.header)
        && chunks.all(|chunk| pack.size_of(&chunk.cid).is_some() && !blobs.packs().is_set_aside(&chunk.cid));
    is_complete.then(|| pack.header.media.files(&blobs.dir).into_iter().map(|(path, _)| path).collect())
}

/// Deletes the files that a crash left without a pack.
#[boxed]
pub async fn remove_unlisted(blobs: &Blobs) -> Result<(), BlobError> {
    let blobs = blobs.clone();
    blocking(move || {
        // A neighbour's packs are not in this node's index.
        if !blobs.neighbours().read_users()?.is_empty() {
            return Ok(());
        }
        let open = blobs.packs.partials.0.lock();
        for folder in disk::entries(&blobs.dir.join(VIDEOS).join(INCOMPLETE)) {
            let name = folder.file_name().unwrap_or_default().to_string_lossy();
            if let Some(id) = PackId::from_file_name(&format!("{name}.pack")).filter(|id| !open.contains(id))
            {
                remove_if_unlisted(&blobs, &id);
            }
        }
        Ok(())
    })
    .await
}

/// The caller holds the lock of [`OpenPartials`].
fn remove_if_unlisted(blobs: &Blobs, id: &PackId) {
    if blobs.packs.index.header(id).is_none() {
        let folder = blobs.dir.join(VIDEOS).join(INCOMPLETE);
        let _ = fs::remove_file(blobs.dir.join(id.path()));
        let _ = fs::remove_dir_all(folder.join(&id.0));
        // This fails while it has other files.
        let _ = fs::remove_dir(folder);
    }
}

fn is_merged(header: &Header) -> bool {
    header.media.own().is_some_and(|own| own.merged_hash.is_some())
}

fn header_of(manifest: &Manifest, plan: Option<&MergePlan>) -> Header {
    let id = PackId::of(manifest).partial();
    // The names stay, because they show the formats and the languages of audio files.
    let files = manifest.original.iter().enumerate();
    let files =
        files.map(|(number, file)| (format!("/{number}/{}", file_name::portable(&file.name)), file.bytes));
    let own = OwnFiles {
        stem: format!("{INCOMPLETE}/{}", id.0),
        files: plan.map_or_else(|| files.collect(), |plan| vec![(format!("/{}", plan.name), plan.bytes)]),
        merged_hash: plan.map(|plan| plan.hash.to_string()),
        sidecars: Vec::new(),
    };
    Header { id, video: manifest.video.clone(), media: Media::Own(own), renditions: BTreeSet::new() }
}

fn places_of(manifest: &Manifest) -> BTreeMap<Cid, Vec<Place>> {
    let mut places = BTreeMap::<_, Vec<_>>::new();
    let mut in_media = 0;
    for (file, original) in manifest.original.iter().enumerate() {
        let mut in_file = 0;
        for chunk in &original.chunks {
            places.entry(chunk.cid).or_default().push(Place { file, in_file, in_media, bytes: chunk.bytes });
            in_file += chunk.bytes;
            in_media += chunk.bytes;
        }
    }
    places
}
