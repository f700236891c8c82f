//! Finds the moved files of a video by their sizes, and points its pack to them.

use std::{
    collections::HashMap,
    path::{Path, PathBuf},
    sync::{Arc, atomic::Ordering},
};

use horahora_storage::{
    blobs::packs::{
        Header, JoinedFiles, Media, NewPack, OwnFiles, PackWriter, UserFile, VIDEOS, belongs_to_a_node,
    },
    tables::Failure,
};

use super::{Library, builder::in_place, files::blocking, in_place::has_size, stored_manifests};
use crate::folders::{self, ImportedFolder, Tree};

/// Number of blobs that are compared if a file at another path has the name, size and time of a missing one.
const SAMPLE: usize = 8;
/// Some recorders give all their files one size. The likeliest are tried first.
const MAX_CANDIDATES: usize = 8;

/// One search. It reads each folder at most once.
#[derive(Debug)]
pub(super) struct Search<'a> {
    library: &'a Library,
    records: Vec<ImportedFolder>,
    /// The files of each folder by their sizes.
    listings: HashMap<PathBuf, HashMap<u64, Vec<PathBuf>>>,
}

impl<'a> Search<'a> {
    pub(super) fn new(library: &'a Library) -> Result<Self, Failure> {
        Ok(Self { library, records: folders::all(&library.deps.store)?, listings: HashMap::new() })
    }

    /// Whether a file belongs to an import that the node has a record of.
    pub(super) fn is_recorded(&self, file: &Path) -> bool {
        self.records.iter().any(|record| file.starts_with(&record.path))
    }

    /// Returns whether the pack has its files again. Files in place are searched `within` one folder, or else in all.
    pub(super) async fn find(&mut self, header: &Header, within: Option<&Path>) -> Result<bool, Failure> {
        let candidates = match &header.media {
            Media::InPlace { files, .. } => self.in_imported_folders(files, within).await?,
            Media::Own(own) => self.among_own_files(own).await?,
            Media::Chunks => Vec::new(),
        };
        for media in candidates {
            if relink(self.library, header, media).await? {
                tracing::info!(video = %header.video, "found the moved file of a video");
                // The side files of a renamed video are written again.
                if header.media.own().is_some() {
                    self.library.queue(&header.video)?;
                }
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn in_imported_folders(
        &mut self,
        files: &[UserFile],
        within: Option<&Path>,
    ) -> Result<Vec<Media>, Failure> {
        let Some(first) = files.first() else { return Ok(Vec::new()) };
        let mut roots: Vec<PathBuf> = Vec::new();
        for record in self.records.iter().filter(|record| record.is_in_place) {
            if within.is_none_or(|within| record.path.starts_with(within))
                && !roots.iter().any(|root| record.path.starts_with(root))
            {
                roots.push(record.path.clone());
            }
        }
        let mut paths = Vec::new();
        roots.retain(|root| !self.library.deps.blobs.packs().hanging().contains(root));
        for root in &roots {
            paths.extend(self.with_size(root, first.bytes).await?);
        }
        let mut found = Vec::new();
        for path in paths.into_iter().filter(|path| path != first.path()) {
            // The user may delete the files of a folder that was copied.
            let closest = self.records.iter().rfind(|record| path.starts_with(&record.path));
            found.extend(
                closest.filter(|record| record.is_in_place).map(|record| (path, record.path.clone())),
            );
        }
        let files = files.to_vec();
        blocking(move || Ok(likeliest(&files, found))).await
    }

    async fn among_own_files(&mut self, own: &OwnFiles) -> Result<Vec<Media>, Failure> {
        let library = self.library;
        let blobs = &library.deps.blobs;
        let Some((suffix, bytes)) = own.files.first() else { return Ok(Vec::new()) };
        if blobs.is_disk_missing() || own.path(blobs.dir(), suffix).exists() {
            return Ok(Vec::new());
        }
        let top = blobs.dir().join(VIDEOS);
        let mut found = Vec::new();
        let mut paths = self.with_size(&top, *bytes).await?;
        let old = own.path(blobs.dir(), suffix);
        paths.sort_by_key(|path| path.file_name() != old.file_name());
        for path in paths.into_iter().take(MAX_CANDIDATES) {
            let inside = path.strip_prefix(&top).ok().and_then(Path::to_str);
            let Some(stem) = inside.and_then(|inside| inside.strip_suffix(suffix.as_str())) else { continue };
            let is_used = |header: &Arc<Header>| header.media.own().is_some_and(|other| other.stem == stem);
            // A link leads to a file that is not the node's, and that it must never delete.
            let is_real = path.canonicalize().ok()
                == top.canonicalize().ok().map(|top| top.join(format!("{stem}{suffix}")));
            if is_real && !blobs.packs().index().headers().iter().any(is_used) {
                let mut moved = OwnFiles { stem: stem.to_owned(), ..own.clone() };
                let is_there =
                    |(suffix, bytes): &&(String, u64)| has_size(&(moved.path(blobs.dir(), suffix), *bytes));
                let sidecars = own.sidecars.iter().filter(is_there).cloned().collect();
                moved.sidecars = sidecars;
                found.push(Media::Own(moved));
            }
        }
        Ok(found)
    }

    async fn with_size(&mut self, root: &Path, bytes: u64) -> Result<Vec<PathBuf>, Failure> {
        if !self.listings.contains_key(root) {
            let folder = root.to_owned();
            let mut listing = HashMap::<u64, Vec<PathBuf>>::new();
            for (path, bytes) in blocking(move || Ok(Tree::walk(&folder).unwrap_or_default().files)).await? {
                listing.entry(bytes).or_default().push(path);
            }
            self.listings.insert(root.to_owned(), listing);
        }
        Ok(self.listings.get(root).and_then(|listing| listing.get(&bytes)).cloned().unwrap_or_default())
    }
}

/// The media for the best candidates of a video's first file, each of which comes with its imported folder. Further files
/// must lie beside the first one.
fn likeliest(files: &[UserFile], mut found: Vec<(PathBuf, PathBuf)>) -> Vec<Media> {
    let Some((first, others)) = files.split_first() else { return Vec::new() };
    found.retain(|(path, _)| !belongs_to_a_node(path));
    found.sort_by_cached_key(|(path, _)| {
        let has_time = UserFile::of(path).is_ok_and(|file| file.modified == first.modified);
        (!has_time, path.file_name() != first.path().file_name())
    });
    let media = found.into_iter().take(MAX_CANDIDATES).filter_map(|(path, imported)| {
        let beside = others.iter().filter_map(|file| Some(path.with_file_name(file.path().file_name()?)));
        let paths: Vec<_> = std::iter::once(path.clone()).chain(beside).collect();
        in_place(&paths, &imported).ok()
    });
    media.collect()
}

/// Points a pack to other files, if they have the same content.
pub(super) async fn relink(library: &Library, header: &Header, media: Media) -> Result<bool, Failure> {
    let _builder = library.builder.lock().await;
    let blobs = &library.deps.blobs;
    let Some(pack) = blobs.packs().index().get(&header.id).filter(|pack| pack.header == *header) else {
        return Ok(false);
    };
    let Ok(files) = JoinedFiles::open(&media.files(blobs.dir())).map(Arc::new) else { return Ok(false) };
    let is_moved = match (&header.media, &media) {
        (Media::InPlace { files: old, .. }, Media::InPlace { files: new, .. }) => {
            old.iter().zip(new).all(|(old, new)| {
                old.path() != new.path()
                    && old.path().file_name() == new.path().file_name()
                    && old.modified == new.modified
            })
        }
        (Media::Own(old), Media::Own(new)) => old.stem.rsplit('/').next() == new.stem.rsplit('/').next(),
        _ => return Ok(false),
    };
    let checked: Vec<_> = pack.blobs().take(if is_moved { SAMPLE } else { usize::MAX }).collect();
    for blob in checked {
        let (pack, files) = (Arc::clone(&pack), Arc::clone(&files));
        if !blocking(move || Ok(pack.is_intact_in(&blob.cid, &files))).await? {
            return Ok(false);
        }
    }
    let scratch = blobs.scratch().map_err(Failure::local)?;
    let writer = PackWriter::continuing(scratch.path(), &pack).map_err(Failure::local)?;
    let changes = blobs.packs().change().await;
    changes
        .store(NewPack { header: Header { media, ..header.clone() }, writer, files: Vec::new() }, None)
        .await?;
    changes.remove_duplicates(&header.id).await?;
    drop(changes);
    library.has_found.store(true, Ordering::Relaxed);
    for (cid, manifest) in stored_manifests(&library.deps.catalogue, &header.video).await? {
        library.deps.catalogue.damage.note_moved(&manifest.capture)?;
        library.deps.catalogue.damage.recount(&cid).await?;
    }
    Ok(true)
}
