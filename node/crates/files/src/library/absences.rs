//! Decides what becomes of a video whose file has changed or vanished: it is found again, replaced by a new version, repaired,
//! or the admin is asked.

use std::{
    collections::BTreeSet,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::{Arc, atomic::Ordering},
};

use horahora_ledger::events::Event;
use horahora_protocol::{Timestamp, manifest::Manifest};
use horahora_storage::{
    blobs::{
        Blobs,
        packs::{Absence, Header, ImportFolder, Media, PackId, UserFile},
    },
    tables::Failure,
};
use horahora_system::{
    boxed,
    clock::{self, DAY_MS},
};

use super::{
    Deps, Library,
    in_place::{complete_copies, has_size, select, unmounted},
    moved::{Search, relink},
};
use crate::folders::{
    self,
    rules::{FILE_QUIET_MS, is_mass_change},
};

/// The occasion of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Occasion {
    /// Nobody waits for the result, so a file that is being written is left alone.
    Routine,
    Request,
    /// The admin has confirmed the changes.
    Confirmed,
    /// A repair or a scrub is about to read a video. It records the damage itself.
    Repair,
    /// An import that a user has started is about to take in the changed files.
    Import,
    /// An import has ended, so it has given up the changed files that are left.
    Imported,
}

/// Looks for the files of a video before anything is fetched for it.
#[boxed]
pub async fn find_files(library: &Library, manifest: &Manifest) -> Result<(), Failure> {
    let blobs = &library.deps.blobs;
    let packs = blobs.packs();
    let Some(header) = packs.index().header(&PackId::of(manifest)) else { return Ok(()) };
    if packs.awaited().absence(&header).is_none()
        && !packs.is_unmounted(&header.video)
        && is_suspect(blobs, &header)
    {
        check(library, None, Occasion::Repair).await?;
    }
    Ok(())
}

/// Whether files were found again since the last call, so that the work which failed without them can continue.
pub fn take_found(library: &Library) -> bool {
    library.has_found.swap(false, Ordering::Relaxed)
}

/// Lets the repairs continue that began before this start.
pub(super) fn release_damaged(deps: &Deps) {
    let open = deps.catalogue.damage.all().unwrap_or_default().into_iter().filter(|copy| !copy.is_repaired);
    let videos: BTreeSet<_> = open.map(|copy| copy.video).collect();
    let packs = deps.blobs.packs();
    for header in packs.index().headers() {
        if header.media.import_folder().is_some() && videos.contains(&header.video) {
            packs.awaited().set(&header, Absence::Released);
        }
    }
}

/// Checks the files in one folder, or all. Returns those that are being written, and that need a later check.
pub(crate) async fn check(
    library: &Library,
    folder: Option<&Path>,
    occasion: Occasion,
) -> Result<BTreeSet<PathBuf>, Failure> {
    let blobs = &library.deps.blobs;
    let packs = blobs.packs();
    unmounted(library).await;
    // A network share can hang at any file, so other checks must not wait for the pass over all files.
    let found = suspects(library, folder, None).await?.iter().map(|header| header.id.clone()).collect();
    let mut released_at = library.released_at.lock().await;
    let before = packs.unreleased();
    let mut search = Search::new(library)?;
    let (mut lost, mut absent, mut written) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    for header in suspects(library, folder, Some(found)).await? {
        let absence = packs.awaited().absence(&header);
        let has_files = packs.has_files(&header);
        let is_here = is_within(blobs, &header, folder)
            && (has_files || !header.media.import_folder().is_some_and(ImportFolder::is_missing));
        let is_open = is_here && absence != Some(Absence::Released);
        if is_open
            && has_files
            && occasion == Occasion::Routine
            && let Some(file) = first_file(&header).filter(|file| is_being_written(file, clock::now()))
        {
            written.insert(file.to_owned());
            absent.insert(header.id.clone());
            continue;
        }
        // Other disks wake only for a file that has just gone.
        let within = folder.filter(|_| !is_here || absence.is_some());
        if (is_open && has_files && accept_new_time(library, &header).await?)
            || search.find(&header, within).await?
        {
            continue;
        }
        absent.insert(header.id.clone());
        if is_open && has_files && awaits_import(library, &header, occasion)? {
            packs.awaited().set(&header, Absence::Replaced);
        } else if is_here {
            lost.push(header);
        }
    }
    // Files that were not checked keep their results. Otherwise each repair would check all folders again.
    let mut unchecked = packs.index().headers();
    unchecked.retain(|header| {
        packs.awaited().absence(header).is_some()
            && (packs.hangs(header) || (folder.is_some() && header.media.own().is_some()))
    });
    absent.extend(unchecked.iter().map(|header| header.id.clone()));
    packs.awaited().retain(&absent);
    let is_new = |header: &&Arc<Header>| {
        packs.awaited().absence(header) != Some(Absence::Released)
            && first_file(header).is_some_and(|file| search.is_recorded(file))
    };
    let new: Vec<_> = lost.iter().filter(is_new).cloned().collect();
    let now = clock::steady();
    released_at.retain(|at| now.ms_since(*at) < DAY_MS && occasion != Occasion::Confirmed);
    let is_asked = new.iter().any(|header| packs.awaited().absence(header) == Some(Absence::InQuestion));
    if occasion != Occasion::Confirmed && (is_asked || is_mass_change(new.len() + released_at.len())) {
        new.iter().for_each(|header| packs.awaited().set(header, Absence::InQuestion));
        lost.retain(|header| packs.awaited().absence(header) != Some(Absence::InQuestion));
    } else if occasion != Occasion::Confirmed {
        released_at.extend(new.iter().map(|_| now));
    }
    lost.iter().for_each(|header| packs.awaited().set(header, Absence::Released));
    unmounted(library).await;
    if packs.unreleased() != before {
        library.deps.events.emit(Event::Copies(None));
    }
    for header in lost.iter().filter(|_| occasion != Occasion::Repair) {
        record_damage(library, header).await?;
    }
    Ok(written)
}

/// The packs in a folder whose files have changed or vanished, and those whose files may have moved into it. With the result of an
/// `earlier` call, only those packs and the absent ones are checked.
async fn suspects(
    library: &Library,
    folder: Option<&Path>,
    earlier: Option<BTreeSet<PackId>>,
) -> Result<Vec<Arc<Header>>, Failure> {
    let blobs = library.deps.blobs.clone();
    let folder = folder.map(Path::to_owned);
    select(library, move |header| {
        let packs = blobs.packs();
        let is_intact = |earlier: &BTreeSet<PackId>| {
            !earlier.contains(&header.id) && packs.awaited().absence(header).is_none()
        };
        if packs.hangs(header) || earlier.as_ref().is_some_and(is_intact) {
            return false;
        }
        let is_searched = header.media.import_folder().is_some()
            && (packs.is_unmounted(&header.video) || packs.awaited().absence(header).is_some());
        (is_searched || is_within(&blobs, header, folder.as_deref())) && is_suspect(&blobs, header)
    })
    .await
}

/// A program may have changed only the time of the files, or appended to them.
async fn accept_new_time(library: &Library, header: &Header) -> Result<bool, Failure> {
    let Media::InPlace { folder, files } = &header.media else { return Ok(false) };
    let Ok(files) = files.iter().map(|file| UserFile::of(file.path())).collect::<Result<Vec<_>, _>>() else {
        return Ok(false);
    };
    let bytes: u64 = files.iter().map(|file| file.bytes).sum();
    if !relink(library, header, Media::InPlace { folder: folder.clone(), files }).await? {
        return Ok(false);
    }
    let has_size =
        |manifest: &Manifest| manifest.original.iter().map(|file| file.bytes).sum::<u64>() == bytes;
    if complete_copies(library, header).await?.iter().any(|(_, manifest)| has_size(manifest)) {
        folders::note_unchanged(&library.deps.store, &paths(library, header))?;
    }
    Ok(true)
}

fn awaits_import(library: &Library, header: &Header, occasion: Occasion) -> Result<bool, Failure> {
    if header.media.import_folder().is_none() {
        return Ok(false);
    }
    let versions = library.deps.catalogue.captures.file_versions();
    // The capture of the new version may still be queued when the import has ended.
    if let Some(planned) = versions.pending(&header.video)?
        && versions.is_outdated(&header.video, &planned.base)?
    {
        return Ok(true);
    }
    let is_over = occasion == Occasion::Imported;
    Ok(occasion == Occasion::Import
        || folders::awaits_import(&library.deps.store, &paths(library, header), is_over)?)
}

async fn record_damage(library: &Library, header: &Header) -> Result<(), Failure> {
    for (cid, manifest) in complete_copies(library, header).await? {
        let all: Vec<_> = manifest.blobs().iter().map(|blob| blob.cid).collect();
        library.deps.catalogue.damage.record(&cid, &all).await?;
        library.queue(&header.video)?;
    }
    Ok(())
}

fn paths(library: &Library, header: &Header) -> Vec<PathBuf> {
    header.media.files(library.deps.blobs.dir()).into_iter().map(|(path, _)| path).collect()
}

/// The first of a pack's files in place.
pub(crate) fn first_file(header: &Header) -> Option<&Path> {
    if let Media::InPlace { files, .. } = &header.media { files.first().map(UserFile::path) } else { None }
}

fn is_within(blobs: &Blobs, header: &Header, folder: Option<&Path>) -> bool {
    folder
        .is_none_or(|folder| header.media.files(blobs.dir()).iter().any(|(path, _)| path.starts_with(folder)))
}

fn is_suspect(blobs: &Blobs, header: &Header) -> bool {
    match &header.media {
        Media::InPlace { files, .. } => !files.iter().all(UserFile::is_unchanged),
        // A copy that is still arriving has no complete file.
        _ if header.id.is_partial() => false,
        media => !media.files(blobs.dir()).iter().all(has_size),
    }
}

pub(super) fn is_being_written(file: &Path, now: Timestamp) -> bool {
    let changed = file.metadata().map(|found| found.ctime());
    let changed = Timestamp(u64::try_from(changed.unwrap_or(0)).unwrap_or(0).saturating_mul(1_000));
    now.0.abs_diff(changed.0) < FILE_QUIET_MS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_that_has_just_changed_delays_the_check() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let changed = Timestamp(u64::try_from(file.path().metadata().unwrap().ctime()).unwrap() * 1_000);
        assert!(is_being_written(file.path(), changed.plus_ms(FILE_QUIET_MS - 1)));
        assert!(!is_being_written(file.path(), changed.plus_ms(FILE_QUIET_MS)));
        assert!(!is_being_written(&file.path().with_extension("moved"), changed));
    }
}
