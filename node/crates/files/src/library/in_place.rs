//! Notices when the files of videos change or disappear, and finds those again that a user has moved.

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use horahora_ledger::events::Event;
use horahora_protocol::{Cid, manifest::Manifest};
use horahora_storage::{
    blobs::packs::{Header, JoinedFiles, Media, NewPack, PackId, PackWriter, UserFile, VideosByFolder},
    db::{Batch, Store, StoreError, Table},
    tables::Failure,
};
use horahora_system::{boxed, clock};

use super::{Library, builder::in_place, files::blocking, stored_manifests};

/// The path of each import whose files stay in place, by its request.
const IMPORTS: Table<OsString> = Table::named("in_place_imports");
/// The kernel answers a check of the mounts from its cache, so no disk wakes.
const MOUNT_CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// Number of blobs that are compared if a file at another path has the size and the time of a missing one.
const SAMPLE: usize = 8;

pub fn set_import(request: &Cid, path: Option<&Path>, batch: &mut Batch) {
    match path {
        Some(path) => batch.put(&IMPORTS, &request.to_bytes(), &path.into()),
        None => batch.remove(&IMPORTS, &request.to_bytes()),
    }
}

/// The path of an import, if its files stay in place.
pub fn import_of(store: &Store, request: &Cid) -> Result<Option<PathBuf>, StoreError> {
    Ok(store.get(&IMPORTS, &request.to_bytes())?.map(PathBuf::from))
}

/// Checks all files at the start, once a day, and when a disk returns.
pub(super) async fn watch(library: &Library) {
    let mut last = None;
    loop {
        let now = Some((
            clock::maintenance_day(clock::now()),
            unmounted(library).await.into_keys().collect::<Vec<_>>(),
        ));
        if now != last {
            library.deps.events.emit(Event::Copies(None));
            if let Err(failure) = check_files(library).await {
                tracing::error!("could not check the files of the videos: {failure}");
            }
        }
        last = now;
        tokio::time::sleep(MOUNT_CHECK_INTERVAL).await;
    }
}

/// The imported folders that are missing now.
#[boxed]
pub async fn unmounted(library: &Library) -> VideosByFolder {
    let catalogue = library.deps.catalogue.clone();
    blocking(move || Ok(catalogue.holdings.check_mounts())).await.unwrap_or_default()
}

/// Stops waiting for the missing folders. Their videos come back from other members or from their sites.
#[boxed]
pub async fn give_up_unmounted(library: &Library) -> Result<(), Failure> {
    let (packs, folders) = (library.deps.blobs.packs(), unmounted(library).await);
    for header in packs.index().headers() {
        if header.media.import_folder().is_some_and(|folder| folders.contains_key(folder.path()))
            && !packs.has_files(&header)
        {
            packs.change().await.dissolve(&header.id, &BTreeSet::new()).await?;
            recount(library, &header).await?;
        }
    }
    unmounted(library).await;
    Ok(())
}

/// Prepares the import of a folder with these videos: moved files are found again, and missing ones stop counting.
#[boxed]
pub async fn find_moved(library: &Library, videos: &[Vec<PathBuf>], imported: &Path) -> Result<(), Failure> {
    let mut wanted = BTreeMap::<Vec<u64>, Vec<_>>::new();
    let damaged: BTreeSet<_> = library
        .deps
        .catalogue
        .damage
        .all()?
        .into_iter()
        .filter(|copy| !copy.is_repaired)
        .map(|copy| copy.video)
        .collect();
    for header in
        select(library, move |header| damaged.contains(&header.video) || has_changed(header)).await?
    {
        if let Media::InPlace { files, .. } = &header.media {
            wanted
                .entry(files.iter().map(|file| file.bytes).collect())
                .or_default()
                .push(Arc::clone(&header));
        }
    }
    if wanted.is_empty() {
        return Ok(());
    }
    for paths in videos {
        let (paths, imported) = (paths.clone(), imported.to_owned());
        let Ok(media) = blocking(move || in_place(&paths, &imported)).await else { continue };
        let sizes: Vec<_> =
            media.files(library.deps.blobs.dir()).into_iter().map(|(_, bytes)| bytes).collect();
        for header in wanted.get(&sizes).into_iter().flatten() {
            relink(library, header, media.clone()).await?;
        }
    }
    check_files(library).await
}

/// Ends every use of these files in place, because their user may delete them after an import as a copy. A file that has
/// grown by a tag still holds its earlier version, which can be another video.
pub async fn release(
    library: &Library,
    videos: &[Vec<PathBuf>],
    report: impl Fn(usize, usize) + Send,
) -> Result<(), Failure> {
    let paths: BTreeSet<PathBuf> = videos.iter().flatten().cloned().collect();
    let is_used = move |header: &Header| match &header.media {
        Media::InPlace { files, .. } => files.iter().any(|file| paths.contains(file.path())),
        Media::Own(_) | Media::Chunks => false,
    };
    let headers = select(library, is_used).await?;
    for (done, header) in headers.iter().enumerate() {
        report(done, headers.len());
        for (cid, manifest) in complete_copies(library, header).await? {
            library.copy_in(cid, &manifest).await?;
        }
    }
    Ok(())
}

async fn check_files(library: &Library) -> Result<(), Failure> {
    unmounted(library).await;
    let blobs = library.deps.blobs.clone();
    let is_suspect = move |header: &Header| {
        !blobs.packs().is_unmounted(&header.video)
            && (has_changed(header) || !header.media.files(blobs.dir()).iter().all(has_size))
    };
    for header in select(library, is_suspect).await? {
        for (cid, manifest) in complete_copies(library, &header).await? {
            // A program may have changed only the time of the file.
            if let Media::InPlace { folder, files } = &header.media
                && let Ok(files) = files.iter().map(|file| UserFile::of(file.path())).collect()
                && relink(library, &header, Media::InPlace { folder: folder.clone(), files }).await?
            {
                break;
            }
            let all: Vec<_> = manifest.blobs().iter().map(|blob| blob.cid).collect();
            library.deps.catalogue.damage.record(&cid, &all).await?;
            library.queue(&header.video, false)?;
        }
    }
    Ok(())
}

/// Points a pack to other files, if they have the same content.
async fn relink(library: &Library, header: &Header, media: Media) -> Result<bool, Failure> {
    let (_builder, blobs) = (library.builder.lock().await, &library.deps.blobs);
    let Some(pack) = blobs.packs().index().get(&header.id).filter(|pack| pack.header == *header) else {
        return Ok(false);
    };
    let (Media::InPlace { files: old, .. }, Media::InPlace { files: new, .. }) = (&header.media, &media)
    else {
        return Ok(false);
    };
    let Ok(files) = JoinedFiles::open(&media.files(blobs.dir())).map(Arc::new) else { return Ok(false) };
    let is_moved =
        old.iter().zip(new).all(|(old, new)| old.path() != new.path() && old.modified == new.modified);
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
    recount(library, header).await.map(|()| true)
}

async fn recount(library: &Library, header: &Header) -> Result<(), Failure> {
    for (cid, _) in stored_manifests(&library.deps.catalogue, &header.video).await? {
        library.deps.catalogue.damage.recount(&cid).await?;
    }
    Ok(())
}

async fn complete_copies(library: &Library, header: &Header) -> Result<Vec<(Cid, Manifest)>, Failure> {
    let catalogue = &library.deps.catalogue;
    let mut all = stored_manifests(catalogue, &header.video).await?;
    all.retain(|(cid, manifest)| {
        PackId::of(manifest) == header.id && catalogue.holdings.get(cid).is_ok_and(|stored| stored.is_whole())
    });
    Ok(all)
}

async fn select(
    library: &Library,
    keep: impl Fn(&Header) -> bool + Send + 'static,
) -> Result<Vec<Arc<Header>>, Failure> {
    let headers = library.deps.blobs.packs().index().headers();
    blocking(move || Ok(headers.into_iter().filter(|header| keep(header)).collect())).await
}

pub(super) fn has_size((path, bytes): &(PathBuf, u64)) -> bool {
    path.metadata().is_ok_and(|found| found.len() == *bytes)
}

fn has_changed(header: &Header) -> bool {
    matches!(&header.media, Media::InPlace { files, .. } if !files.iter().all(UserFile::is_unchanged))
}
