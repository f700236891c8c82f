//! Adds, replaces and deletes packs. After a crash at any point, every needed blob is still loose or packed.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_protocol::Cid;
use horahora_system::{boxed, file_system};
use tokio::sync::OwnedMutexGuard;

use super::{FOLDER, Header, Media, Pack, PackId, PackWriter, VIDEOS, edits};
use crate::blobs::{BlobError, Blobs, blocking, damage, journal::Journal, sizes};

/// Size of the shared blobs that a deletion may write on a disk without free space. Otherwise a low disk could not be freed.
const MAX_UNRESERVED_BYTES: u64 = 16 << 20;

/// A pack and its files, ready to take their places.
#[derive(Debug)]
pub struct NewPack {
    pub header: Header,
    pub writer: PackWriter,
    /// Temporary files, with their suffixes in the header.
    pub files: Vec<(PathBuf, String)>,
}

/// The exclusive right to change packs. Blocking work keeps it even if its caller is cancelled.
#[derive(Debug, Clone)]
pub struct PackChanges {
    blobs: Blobs,
    _lock: Arc<OwnedMutexGuard<()>>,
}

impl PackChanges {
    pub(super) fn new(blobs: Blobs, lock: OwnedMutexGuard<()>) -> Self {
        Self { blobs, _lock: Arc::new(lock) }
    }

    /// Stores a pack, and then deletes the loose form of the blobs that were added to it. A capture that is not published yet
    /// passes its `journal`. Without one, nothing happens if the video was deleted meanwhile.
    #[boxed]
    pub async fn store(&self, new: NewPack, journal: Option<&Journal>) -> Result<(), BlobError> {
        let (NewPack { header, writer, files }, blobs) = (new, &self.blobs);
        let (added, previous) = (writer.added.clone(), blobs.packs.index.get(&header.id));
        if let Some(journal) = journal {
            added.iter().try_for_each(|cid| journal.note(cid).map(|()| blobs.unmark(cid)))?;
        } else if (writer.is_continued && previous.is_none()) || !added.iter().all(|cid| blobs.has(cid)) {
            return Ok(());
        }
        // A pack and its media cannot be replaced in one step.
        if let Some(previous) = previous.filter(|_| !writer.is_continued) {
            self.loosen(&previous, &BTreeSet::new()).await?;
        }
        let (file, header) = blocking(move || Ok((writer.finish(&header)?, header))).await?;
        if let (Some(bucket), Media::Chunks) = (&blobs.bucket, &header.media) {
            bucket.packs().upload(&header.id, fs::read(&file)?).await?;
        }
        let changes = self.clone();
        blocking(move || {
            changes.place(&header, &file, &files)?;
            // This lists a thousand folders, and a copy has no loose blobs that a neighbour could need.
            if added.iter().any(|cid| changes.blobs.found(cid).is_ok()) {
                changes.blobs.neighbours().read_users()?;
            }
            added.iter().try_for_each(|cid| changes.remove_loose(cid))
        })
        .await
    }

    /// Deletes the loose form of the blobs that a pack has intact. Returns false if it lacks one.
    #[boxed]
    pub async fn remove_duplicates(&self, id: &PackId) -> Result<bool, BlobError> {
        let Some(pack) = self.blobs.packs.index.get(id) else { return Ok(false) };
        let duplicates = sizes::not_only_packed(&self.blobs, &pack);
        for cid in &duplicates {
            match self.blobs.packs().read_from(Arc::clone(&pack), *cid).await {
                Err(error) if error.is_loss() => return Ok(false),
                read => drop(read?),
            }
        }
        if !duplicates.is_empty() {
            // The node may have been killed before it synced the pack.
            self.blobs.sync().await?;
        }
        let changes = self.clone();
        blocking(move || duplicates.iter().try_for_each(|cid| changes.remove_loose(cid)).map(|()| true)).await
    }

    /// Deletes the packs of deleted videos, and those with a blob that is marked for deletion. Their other blobs stay stored.
    /// Returns the number of bytes freed.
    #[boxed]
    pub async fn delete(&self, mut ids: BTreeSet<PackId>, garbage: &BTreeSet<Cid>) -> Result<u64, BlobError> {
        let (blobs, mut freed) = (&self.blobs, 0);
        let mut garbage: BTreeSet<_> = blobs.marked.lock().intersection(garbage).copied().collect();
        if !blobs.neighbours().read_users()?.is_empty() {
            ids.clear();
            garbage.retain(|cid| blobs.neighbours().have_all_left(cid));
        }
        ids.extend(
            garbage
                .iter()
                .flat_map(|cid| blobs.packs.index.containing(*cid))
                .map(|pack| pack.header.id.clone()),
        );
        for id in &ids {
            freed += self.dissolve(id, &garbage).await?;
        }
        let changes = self.clone();
        if !ids.is_empty()
            && let Err(error) = blocking(move || Ok(changes.blobs.packs.index.prune_cache()?)).await
        {
            tracing::warn!("could not remove deleted videos from the index of the videos: {error}");
        }
        Ok(freed)
    }

    /// Replaces a pack by loose blobs. Fails, and deletes nothing, unless all of them are readable.
    #[boxed]
    pub async fn unpack(&self, id: &PackId) -> Result<(), BlobError> {
        let pack = self
            .blobs
            .packs
            .index
            .get(id)
            .ok_or_else(|| io::Error::other("the video's pack is unreadable"))?;
        let cids: BTreeSet<_> = pack.blobs().map(|blob| blob.cid).collect();
        for cid in &cids {
            self.blobs.put_fetched(*cid, self.blobs.read_verified(*cid).await?).await?;
        }
        self.blobs.sync().await?;
        let dir = Arc::clone(&self.blobs.dir);
        blocking(move || Ok(edits::move_aside(&dir, &pack.header, &[], &[])?)).await?;
        self.dissolve(id, &cids).await.map(drop)
    }

    /// Deletes a pack and the files that the node wrote for it. Readable blobs stay stored unless they are `garbage`.
    #[boxed]
    pub async fn dissolve(&self, id: &PackId, garbage: &BTreeSet<Cid>) -> Result<u64, BlobError> {
        let Some(header) = self.blobs.packs.index.header(id) else { return Ok(0) };
        let freed = match self.blobs.packs.index.get(id) {
            Some(pack) => pack.bytes_on_disk().saturating_sub(self.loosen(&pack, garbage).await?),
            None => 0,
        };
        let changes = self.clone();
        blocking(move || {
            let blobs = &changes.blobs;
            // The pack goes last, because only it names the files.
            changes.remove_files(&header, &[])?;
            blobs.packs.index.remove(&header.id);
            remove_file(&blobs.dir.join(header.id.path()))?;
            if let Some(bucket) = &blobs.bucket {
                bucket.packs().forget(header.id.clone());
            }
            Ok(freed)
        })
        .await
    }

    /// Stores the readable blobs that only this pack has as loose ones. Returns their size.
    async fn loosen(&self, pack: &Arc<Pack>, except: &BTreeSet<Cid>) -> Result<u64, BlobError> {
        let (blobs, mut written) = (&self.blobs, 0);
        for cid in pack.blobs().map(|blob| blob.cid).filter(|cid| !except.contains(cid)) {
            if blobs.read_loose(cid, 0, u64::MAX).await.is_ok_and(|bytes| cid.matches(&bytes))
                || blobs.packs().read(cid, Some(&pack.header.id)).await.is_ok()
            {
                continue;
            }
            match blobs.packs().read_from(Arc::clone(pack), cid).await {
                Ok(bytes) => {
                    written += bytes.len() as u64;
                    let needs_space =
                        except.is_empty() || written > MAX_UNRESERVED_BYTES || blobs.is_disk_missing();
                    let space = blobs.space.clone().filter(|_| needs_space);
                    Blobs { space, ..blobs.clone() }.put_fetched(cid, bytes).await?;
                }
                Err(BlobError::Missing(_) | BlobError::Damaged(_) | BlobError::Unmounted) => {}
                Err(error) => return Err(error),
            }
        }
        if pack.blobs().any(|blob| !except.contains(&blob.cid)) {
            blobs.sync().await?;
        }
        Ok(written)
    }

    fn place(&self, header: &Header, file: &Path, files: &[(PathBuf, String)]) -> Result<(), BlobError> {
        let (blobs, index) = (&self.blobs, &self.blobs.packs.index);
        if blobs.is_disk_missing() {
            return Err(BlobError::Unmounted);
        }
        if files.is_empty() {
            fs::File::open(file)?.sync_data()?;
        } else {
            blobs.write_out.sync(&blobs.dir)?;
        }
        if let Some(previous) = index.header(&header.id) {
            let staying = self.own_paths(header);
            edits::move_aside(&blobs.dir, &previous, files, &staying)?;
            self.remove_files(&previous, &staying)?;
        }
        // The pack comes first, so that a crash leaves no file that nothing names.
        fs::create_dir_all(blobs.dir.join(FOLDER))?;
        file_system::move_file(file, &blobs.dir.join(header.id.path()))?;
        index.add(&header.id)?;
        if let Some(own) = header.media.own() {
            own.path(&blobs.dir, "").parent().map(fs::create_dir_all).transpose()?;
            files
                .iter()
                .try_for_each(|(path, suffix)| file_system::move_file(path, &own.path(&blobs.dir, suffix)))?;
            // A move to another disk gives a file a new time. A failure costs only one more check of the file.
            let _ = edits::accept_times(&blobs.dir, header);
        }
        Ok(blobs.write_out.sync(&blobs.dir)?)
    }

    fn remove_loose(&self, cid: &Cid) -> Result<(), BlobError> {
        // A node that has begun to use this folder does not know the new pack.
        if self.blobs.neighbours().are_known() {
            return Ok(());
        }
        damage::remove_aside(&self.blobs.path(cid));
        self.blobs.remove(cid)
    }

    fn remove_files(&self, header: &Header, except: &[PathBuf]) -> io::Result<()> {
        if self.blobs.packs.index.shares_name(header) {
            return Ok(());
        }
        let top = self.blobs.dir.join(VIDEOS);
        for path in self.own_paths(header).iter().filter(|path| !except.contains(path)) {
            remove_file(path)?;
            // This fails at the first folder that is not empty.
            let _ = path.ancestors().skip(1).take_while(|folder| *folder != top).try_for_each(fs::remove_dir);
        }
        Ok(())
    }

    fn own_paths(&self, header: &Header) -> Vec<PathBuf> {
        let Some(own) = header.media.own() else { return Vec::new() };
        own.files.iter().chain(&own.sidecars).map(|(suffix, _)| own.path(&self.blobs.dir, suffix)).collect()
    }
}

fn remove_file(path: &Path) -> io::Result<()> {
    fs::remove_file(path)
        .or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}
